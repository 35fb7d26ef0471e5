"""A shop in which nothing ever happens, at an archive whose listing follows the database's clock.

The shop keeps some ads for good, and starts a few others each day, which run for twenty days. Any
launch, cutback, stop or takedown that ppcfetch reports for it is therefore invented.
"""

from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from functools import cache, partial

from msgspec.structs import replace

from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.listings import DomainListing, ListedAd, _row
from ppcfetch.ad_volume.store import read_activity
from ppcfetch.catalogue.pages.check import read_outcome
from ppcfetch.checks.lifecycle.check import CheckDepth, CheckReason
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.days import ARCHIVE_LAG, archive_day, end_of
from ppcfetch.domains.domain_name import DomainName
from tests.contract.over_time.billed_rig import DAY, HOUR, START
from tests.support.wordings import judge_now

SHOP = "oak.example"
MORNING = START - 200 * DAY - 5 * HOUR
"""Nine o'clock at the archive, when about half of the day's ads have been shown. The parser drops
dates in the real future, so this leaves room for months of pauses."""
_EPOCH, _LIFETIME, _MINUTE = date(2025, 1, 1), 19 * DAY, timedelta(minutes=1)
_MAX_WAITS = 12
"""After so many waits of one check, a fault ends by itself."""

NEWS = """
SELECT kind, day, ads FROM events
WHERE NOT is_withdrawn AND (act IS NOT NULL OR kind IN ('taken_down', 'advertiser_quiet')
    OR kind = 'advertiser_active' AND is_news)
"""
COUNT = """
SELECT domains.checked_at, checked_on, running_ads,
    stays_short OR gap_after IS NOT NULL AS is_minimum,
    early_count, early_count_day, is_early_count_exact
FROM domains LEFT JOIN domain_activity USING (domain) WHERE domain = :domain
"""


def shop_ad(number, first_day=_EPOCH, last_day=date.max, *, advertiser="Oak", **fields):
    """Return an ad that, by default, runs for good."""
    return ListedAd(
        number=number, advertiser=advertiser, first_day=first_day, last_day=last_day, **fields
    )


@cache
def time_of_day(number):
    """Return how long after the start of a day the emulator shows an ad."""
    ad = shop_ad(number, last_day=_EPOCH)
    return datetime.fromtimestamp(_row(ad, 0).last_us / 1e6, UTC) - end_of(_EPOCH - DAY)


@dataclass(frozen=True)
class SteadyShop:
    lasting: int
    daily: int
    others: tuple[ListedAd, ...] = ()
    """Further ads, such as ads with words. They too are listed only as far as they have run."""
    withheld: int = 0
    """How many ads the archive counts in its total, but does not list."""
    partner_ads: int = 3

    def listed(self, now):
        """Return the ads that the archive lists at a time."""
        today = archive_day(now)
        ads = [
            shop_ad(number, advertiser="Oak Partner" if number < self.partner_ads else "Oak")
            for number in range(self.lasting)
        ]
        for day in (today - age * DAY for age in range(385)):
            first = 10_000 + (day - _EPOCH).days * self.daily
            ads += [shop_ad(first + index, day, day + _LIFETIME) for index in range(self.daily)]
        elapsed = now - end_of(today - DAY)
        listed = []
        for ad in (*ads, *self.others):
            last_day = min(ad.last_day, today - DAY if time_of_day(ad.number) > elapsed else today)
            if last_day >= ad.first_day:
                listed.append(replace(ad, last_day=last_day))
        return listed

    def running(self, now):
        since = archive_day(now) - ARCHIVE_LAG
        return sum(ad.last_day >= since for ad in self.listed(now))


def _asks_for(request, target):
    return target in request.url or target.encode() in (request.form or b"")


def serve_shops(site, shops):
    """Let the archive list each of some shops, by domain, as it is at the time of each search."""
    answer = site.emulator.answer

    def answer_as_of_now(request):
        for domain, shop in shops.items():
            if _asks_for(request, domain):
                listing = DomainListing(domain=domain, ads=tuple(shop.listed(site.now)))
                site.emulator.calls.archive.show_listing(listing)
        return answer(request)

    site.emulator.answer = answer_as_of_now


class Checker:
    """Runs a shop's checks on a `BilledSite`, with faults and pauses."""

    def __init__(self, site, shop, *, by_advertiser=False):
        self.site, self.shop, self.searches = site, shop, 0
        self._pause, self._answer, self.shown_at = None, site.emulator.answer, None
        site.emulator.answer = self._answer_with_pause
        self.passes(timedelta(0))
        self.target = SHOP
        if by_advertiser:
            [ad] = site.emulator.calls.archive.page(SHOP, None, 1).ads
            self.target = ad.advertiser

    def passes(self, length):
        self.site.worker.passes(length)
        if self.shown_at is None or self.site.now - self.shown_at >= _MINUTE:
            self.shown_at = self.site.now
            self.show(self.shop.listed(self.site.now), self.shop.withheld)

    def show(self, ads, withheld=0):
        listing = DomainListing(domain=SHOP, ads=tuple(ads), withheld=withheld)
        self.site.emulator.calls.archive.show_listing(listing)

    def check(self, *, full=False, pause=None, **fault):
        """Run a check to its end, and return its row. `pause` is (after which search, how long)."""
        scope = CheckDepth(full=full, overlap=self.site.worker.settings.depth.overlap)
        request = CheckRequest(
            DomainName(self.target),
            CheckReason.COMMAND,
            force=True,
            limits=CheckLimits(depth=scope),
        )
        return self._run(partial(self.site.postgres.checks.request, request), pause, fault)

    def retry(self, **fault):
        """Let Ada press the page's button, and return the row of the latest check when it ends."""
        section = "advertisers" if DomainName(self.target).advertiser_id else "domains"
        return self._run(partial(self.site.press, self.target, section=section), None, fault)

    def _run(self, request_check, pause, fault):
        site, self.searches, self._pause = self.site, 0, pause
        site.emulator.calls.director.put(Behaviour(domain=self.target, **fault))
        site.read_account(force=True)
        request_check()
        for waits in range(10 * _MAX_WAITS):
            wait = site.worker.work()
            [check] = site.postgres.run("SELECT * FROM fetches ORDER BY id DESC LIMIT 1")
            if check.state != "active":
                break
            if waits == _MAX_WAITS:
                site.emulator.calls.behave_well()
            self.passes(max(wait or _MINUTE, timedelta(seconds=5)))
        site.emulator.calls.behave_well()
        site.worker.finish()
        judge_now(site.worker.engine)
        return check

    def _answer_with_pause(self, request):
        """Respond, and let the computer sleep just as the chosen response arrives."""
        reply = self._answer(request)
        if _asks_for(request, self.target):
            self.searches += 1
            if self._pause and self._pause[0] == self.searches:
                self.passes(self._pause[1])
        return reply

    @property
    def count(self):
        return self.site.postgres.run(COUNT, domain=self.target)[0]

    @property
    def activity(self):
        return self.site.site.services.catalogue.read(read_activity, [self.target])[self.target]

    def new_ads_of(self, check):
        """Return how many new ads the site announces for a check."""
        fetch = self.site.postgres.checks.get(check.id)
        return self.site.site.services.catalogue.read(read_outcome, fetch).new_ads

    @property
    def invented(self):
        """The events that are not true of a steady shop."""
        return self.site.postgres.run(NEWS)

    @property
    def first_new_day(self):
        """The earliest start of an ad that was announced as new."""
        query = "SELECT min(day) FROM events WHERE kind = 'new_ads' AND is_news"
        return self.site.postgres.run(query)[0][0]
