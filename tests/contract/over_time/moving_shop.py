"""A large shop whose running ads are shown in turn around the clock, as real brands' ads are."""

from datetime import date, timedelta

from msgspec.structs import replace

from fixtures.emulator.listings import DomainListing
from ppcfetch.days import archive_day, start_of
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import MORNING, shop_ad
from tests.support.wordings import judge_now

RIVAL = "rival.example"
_REFRESH_INTERVAL = timedelta(seconds=20)
_GOLDEN_RATIO = 0.6180339887
"""Its multiples spread the ads' turns evenly, however many ads there are."""


def use_searches(site, searches):
    """Use up a part of the hourly limit, as other work would."""
    for _ in range(searches):
        site.postgres.run(
            "INSERT INTO spending (sent_at, purpose, searches) VALUES (now(), 'ordinary', 1)"
        )


def running_ads(numbers, headline="Outdoor Gear", first_day=date(2025, 6, 1)):
    return [shop_ad(number, first_day, headline=headline) for number in numbers]


class MovingShop:
    """Lets the archive list `ads` as of each search. Each ad is shown once in every `period`."""

    def __init__(self, site, ads, *, period=DAY, domain=RIVAL):
        self.site, self.ads, self.period, self.domain = site, ads, period, domain
        self._archive, self._shown_at = site.emulator.calls.archive, site.now - DAY
        self._answer, site.emulator.answer = site.emulator.answer, self._answer_as_of_now

    def _answer_as_of_now(self, request):
        # The site replaces its archive as time passes, but previews come from the first one.
        archive = self.site.emulator.calls.archive = self._archive
        now = self.site.now
        if self.domain in request.url and now - self._shown_at > _REFRESH_INTERVAL:
            self._shown_at = now
            listed = filter(None, (self._as_listed(ad, now) for ad in self.ads))
            archive.show_listing(DomainListing(domain=self.domain, ads=tuple(listed)))
        return self._answer(request)

    def _as_listed(self, ad, now):
        turn = MORNING + self.period * (ad.number * _GOLDEN_RATIO % 1)
        shown_at = now - (now - turn) % self.period
        day = archive_day(shown_at)
        if day < ad.first_day:
            return None
        if day > ad.last_day:
            return ad
        return replace(ad, last_day=day, last_second=(shown_at - start_of(day)).total_seconds())


def watch_a_growing_rival(site, *, period=DAY, days=30, first_pause=None):
    """Watch a rival that grows from 3,000 to 5,000 ads and cuts a price; return what was told.

    With `first_pause`, the computer sleeps for so long while the first check waits for the hour.
    """
    tents = running_ads(range(300), "Tents From $80")
    others = running_ads(range(300, 3000))
    shop = MovingShop(site, tents + others, period=period)
    if first_pause:
        use_searches(site, 40)
        site.look_up(RIVAL)
        site.worker.passes(first_pause)
    else:
        site.look_up(RIVAL)
        site.press(RIVAL)
    site.passes(6 * HOUR)
    site.watch([RIVAL])
    site.subscribe()
    told = []
    for day in range(days):
        if day == 3:
            today = archive_day(site.now)
            ended = [replace(ad, last_day=today - DAY) for ad in tents]
            cheaper = running_ads(range(3000, 3300), "Tents From $60", today)
            shop.ads = ended + others + cheaper + running_ads(range(3300, 5300), first_day=today)
        site.passes(DAY, step=6 * HOUR)
        judge_now(site.worker.engine)
        site.agree()
        told += [text for _name, text in site.notifications()]
    return "\n".join(told)
