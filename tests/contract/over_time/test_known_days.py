"""No reader says that nothing happened on a day that no check has read.

A rival launches ads and changes a price while its checks succeed, fail, break off or are held up.
Each reader's claims are compared with what the archive had listed at the last good check.
"""

import dataclasses
import json
import re
from dataclasses import dataclass, field
from datetime import date
from random import Random

import pytest
from msgspec.structs import replace

from ppcfetch.days import archive_day
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import Channel, SubscriptionOptions, read_subscription
from ppcfetch.notifications.writing import NoticeUrls, write_json, write_text
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import MORNING, SHOP, SteadyShop, serve_shops, shop_ad
from tests.contract.over_time.test_gap_words import FIRST
from tests.contract.over_time.test_partial_readers import CLIENT, NO_CURSOR, PAGE, PANEL, Readers
from tests.support.assistant import Assistant
from tests.support.tiers import sample
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

LASTING_ADS = 310
"""Enough for the archive's total to reveal a listing that ends after two pages."""
FAULTS = {
    "good": {},
    "refused": {"fault": "refused_cursor", "after_calls": 1},
    "broken": NO_CURSOR,
    "held up": {"pause": (1, DAY)},
}
WARNING = "may be missing, because"
OFFERS = "//table[@class='current']//tr[contains(th, 'Oak')]"
DATED_CLAIM_PATTERN = re.compile(
    r"(?:had listed no new ad by|had listed by|known until|fully read until) (\d+ \w{3})"
    r"|By (\d+ \w{3})\w*, Google had listed no"
)
UNDATED_CLAIM_PATTERN = re.compile(
    r"(?:No entries for th[^.]*|All caught up[^.]*|No new ads since[^.]*)\.(?! This covers)"
    r"|No new ad began"
)


def tent_ad(price):
    return shop_ad(FIRST, headline=f"Tents From £{price}")


def short(day):
    return f"{day:%-d %b}"


@dataclass
class Rival:
    """The shop in Ada's list, with a record of what its last good check could have seen."""

    readers: Readers
    price: int = 249
    launched: list = field(default_factory=list)
    known_until: date | None = None
    listed_starts: set = field(default_factory=set)
    """The first days of the ads that the archive listed at the last good check."""
    has_failed: bool = False
    good_days: list = field(default_factory=list)
    """The days of all good checks."""

    @classmethod
    def start(cls, start):
        shop = SteadyShop(LASTING_ADS, 0, (tent_ad(249),))
        readers = Readers(start, lambda _checker: None, shop)
        readers.site.start(previews=2000, ask_above_pages=1000)
        rival = cls(readers)
        rival.check("good")
        return rival

    @property
    def today(self):
        return archive_day(self.readers.site.now)

    def passes(self, length, *, withheld=0):
        checker = self.readers.checker
        checker.shop = SteadyShop(LASTING_ADS, 0, (tent_ad(self.price), *self.launched), withheld)
        checker.passes(length)

    def launch(self, count, *, days_late=0):
        first = 2000 + len(self.launched)
        self.launched += [shop_ad(first + n, self.today - days_late * DAY) for n in range(count)]

    def check(self, fault):
        """Run a check. It is good if the product trusts it, and must then have missed no ad."""
        checker, site = self.readers.checker, self.readers.site
        check = checker.check(**FAULTS[fault])
        is_good = check.state == "done" and not check.has_recent_gap
        assert is_good or fault != "good"
        self.has_failed = not is_good
        if is_good:
            checked_at = check.as_of or check.finished_at
            listed = checker.shop.listed(checked_at)
            assert len(site.postgres.run("SELECT FROM ads")) >= len(listed)
            self.known_until = archive_day(checked_at)
            self.good_days.append(self.known_until)
            self.listed_starts = {ad.first_day for ad in listed}

    def texts(self, first_day):
        """Return what each place for people says about the days from `first_day` until today."""
        readers, period = self.readers, f"from={first_day}&to={self.today}"
        return {
            "inbox": readers.text(f"/?since={first_day}"),
            "history": readers.text(f"{PAGE}/history?{period}"),
            "list": readers.text(f"{readers.list}?{period}"),
            "report": readers.text(f"{readers.list}/report?{period}", "//article"),
            "offers in the API": readers.json(f"{readers.list}/offers?{period}")["warning"] or "",
            "file of offers": readers.site.ada.get(f"{readers.list}/offers.csv?{period}").text,
            "news in the API": str(readers.json(f"/news?since={first_day}")["domains"]),
            "file of watched domains": readers.site.ada.get(f"/watch.csv?since={first_day}").text,
        }

    def weekly_notifications(self):
        """Return what each channel would be sent now, and then start the next week."""
        site, urls = self.readers.site, NoticeUrls("http://localhost", "http://localhost/stop")
        [(subscription_id,)] = site.postgres.run("SELECT id FROM subscriptions")
        stored = site.site.services.catalogue.read(read_subscription, subscription_id)

        def prepare(**changes):
            weekly = SubscriptionOptions(frequency=Frequency.WEEKLY, even_if_nothing=True)
            subscription = dataclasses.replace(stored, choice=weekly, **changes)
            return prepare_notification(site.worker.engine, subscription, is_test=False).notice

        mail, chat = prepare(channel=Channel.MAIL), prepare(address=f"{stored.address}#slack")
        webhook = json.loads(write_json(prepare(), urls, "localhost"))
        texts = {
            "e-mail": " ".join(write_text(mail, urls).split()),
            "chat": json.loads(write_json(chat, urls, "localhost"))["text"],
            "webhook": webhook["text"],
        }
        site.notifications()
        return texts, [entry for entry in webhook["domains"] if entry["domain"] == SHOP]

    def row(self, query=""):
        rows = self.readers.json(self.readers.list + query)["rows"]
        return next(row for row in rows if row["domain"] == SHOP)

    def known_days(self):
        """Return the `known_until` of each place for programs."""
        readers = self.readers

        def in_file(address):
            return next(row for row in readers.csv(address) if row["domain"] == SHOP)["known_until"]

        chart = readers.json(f"{PAGE}/running-ads?from={MORNING.date()}&to={self.today}")["days"]
        return {
            "domain": readers.json(PAGE)["known_until"],
            "row": self.row()["known_until"],
            "list's file": in_file(f"{readers.list}/domains.csv"),
            "file of watched domains": in_file("/watch.csv"),
            "chart": max(day["day"] for day in chart if day["running_ads"] is not None),
        }


def assert_claims_are_true(rival, first_day):
    readers, known_until = rival.readers, rival.known_until
    assert set(rival.known_days().values()) == {str(known_until)}

    texts = rival.texts(first_day)
    needs_warning = rival.has_failed or (rival.today - known_until).days > 2
    warning = re.compile(rf"(?:Oak|{SHOP}) \(?since {short(known_until)}[^:]*?{WARNING}")
    warned = {place for place, text in texts.items() if warning.search(text)}
    assert warned == (set(texts) if needs_warning else set())
    row = rival.row(f"?from={first_day}&to={rival.today}")
    assert not (needs_warning and row["are_offers_compared"])

    texts["page"] = readers.text(PAGE)
    texts["panel"] = readers.text(f"{readers.list}?from={first_day}&to={rival.today}", PANEL)
    for place, text in texts.items():
        assert not UNDATED_CLAIM_PATTERN.search(text), place
    for place in ("page", "history", "panel"):
        days = {"".join(match) for match in DATED_CLAIM_PATTERN.findall(texts[place])}
        assert days <= {short(known_until)}, place
    if "no new ad" in texts["panel"]:
        assert max(rival.listed_starts) < first_day


def assert_notifications_are_true(rival):
    texts, webhook_entries = rival.weekly_notifications()
    assert {entry["known_until"] for entry in webhook_entries} <= {str(rival.known_until)}

    day, name = short(rival.known_until), f"(?:Oak|{SHOP})"
    names_the_day = re.compile(
        rf"{name} \(?since {day}|{name}, whose ads are known until {day}"
        rf"|checked (?:completely )?since {day}\w*: {name}"
    )
    for place, text in texts.items():
        is_day_named = bool(names_the_day.search(text))
        if rival.has_failed or (rival.today - rival.known_until).days > 2:
            assert is_day_named, place
        else:
            assert WARNING not in text, place
            assert "ould not be checked" not in text, place
        if "We checked" in text and not is_day_named:
            assert f"This covers what Google had listed by {day}" in text, place


def assert_past_period_is_true(rival, first_day, last_day):
    """Assert that no place presents a period's price as current, unless a check read it then."""
    readers, period = rival.readers, f"from={first_day}&to={last_day}"
    read_until = max(day for day in rival.good_days if day <= last_day)
    is_read = read_until >= max(first_day, last_day - 3 * DAY)
    row = rival.row(f"?{period}")
    list_id = int(readers.list.rpartition("/")[2])
    days = {"from": str(first_day), "to": str(last_day)}
    answer = Assistant(readers.site.site, readers.site.ada.key).ask(
        "get_list", list_id=list_id, **days
    )
    offers = {
        "row": row["main_offers"],
        "assistant": re.search(rf"(?s)- {SHOP}.*?Main offers: ([^\n]*)", answer)[1],
        "list": readers.text(f"{readers.list}?{period}", OFFERS),
        "report": readers.text(f"{readers.list}/report?{period}", OFFERS),
    }
    for place, text in offers.items():
        assert "£" in text, place
        names_a_day = re.search(r"(as of|fully read until|first seen on) \d", text)
        assert is_read or names_a_day, place
    if is_read:
        return
    assert (row["are_offers_compared"], row["changes"] == []) == (False, False)
    warning = re.compile(rf"(?:Oak|{SHOP}) \(?since {short(read_until)}[^:]*?{WARNING}")
    if (last_day - read_until).days > 3:
        for page in (readers.list, f"{readers.list}/report"):
            assert warning.search(readers.text(f"{page}?{period}")), page


def keep_client_checked(rival):
    rival.readers.site.look_up(CLIENT)
    judge_now(rival.readers.site.worker.engine)


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(sample(2, soak=20)))
def test_no_claim_reaches_beyond_the_last_good_check(start, seed):
    random, rival = Random(seed), Rival.start(start)
    periods = []
    for _week in range(3):
        monday = rival.today + DAY
        for _step in range(3):
            change = random.choice(["none", "none", "launch", "late listing", "price"])
            if change == "price":
                rival.price -= 30
            elif change != "none":
                rival.launch(8, days_late=10 if change == "late listing" else 0)
            rival.passes(random.choice([1, 2, 4]) * DAY)
            if fault := random.choice(["good", None, *FAULTS]):
                rival.check(fault)
        keep_client_checked(rival)

        assert_claims_are_true(rival, monday)
        assert_notifications_are_true(rival)
        periods.append((monday, rival.today))

    # The price is edited while nobody looks, and then the checks recover.
    rival.price -= 10
    rival.passes(6 * DAY)
    periods.append((rival.today - 5 * DAY, rival.today))
    for _check in range(2):
        rival.passes(DAY)
        rival.check("good")
    keep_client_checked(rival)
    for first_day, last_day in periods:
        assert_past_period_is_true(rival, first_day, last_day)


@pytest.mark.soak
def test_a_week_with_only_minor_news_says_until_when_it_is_known(start):
    rival = Rival.start(start)
    rival.readers.site.notifications()
    rival.launch(1)
    rival.passes(DAY)
    rival.check("good")
    keep_client_checked(rival)

    texts, _webhook_entries = rival.weekly_notifications()

    assert "We checked the 2 companies" in texts["e-mail"]
    assert f"This covers what Google had listed by {short(rival.known_until)}" in texts["e-mail"]


@pytest.mark.ci_cases("refused")
@pytest.mark.parametrize("fault", ["refused", "broken"])
def test_a_report_says_that_a_failing_rival_is_known_only_until_its_last_good_check(start, fault):
    rival = Rival.start(start)
    readers, known_day = rival.readers, f"{rival.known_until:%-d %B}"
    readers.site.notifications()
    rival.launch(170, days_late=-1)
    rival.passes(5 * DAY)
    rival.check(fault)
    keep_client_checked(rival)

    report = readers.text(readers.report(), "//article")
    [(_name, message)] = readers.site.product.deliver()

    assert f"Google had listed no new ad by {known_day}." in report
    assert f"News about Oak since {known_day} may be missing, because our later" in report
    assert f"{SHOP}, whose ads are known until {known_day}" in message["text"]
    assert message["domains"][0]["known_until"] == str(rival.known_until)
    assert_claims_are_true(rival, rival.today - 10 * DAY)


def test_a_secret_address_of_offers_warns_without_naming_a_domain(start):
    readers = Readers(start, lambda checker: checker.check(), SteadyShop(5, 0))
    ada = readers.site.ada
    ada.post(f"{readers.list}/offers/address")
    [address] = set(re.findall(r"/reports/[\w-]+/offers\.csv", ada.get(readers.list).text))
    readers.checker.passes(5 * DAY)

    file = ada.get(f"{address}?to={archive_day(readers.site.now)}").text

    assert f"News about 2 domains since {MORNING:%-d %B} {WARNING}" in file
    assert SHOP not in file


def test_a_list_without_rivals_warns_about_the_rows_that_it_shows(start):
    readers = Readers(start, lambda checker: checker.check(), SteadyShop(5, 0))
    readers.site.postgres.run("UPDATE list_domains SET is_rival = false")
    readers.checker.passes(5 * DAY)
    readers.site.look_up(CLIENT)

    warning = readers.text(readers.list, "//*[@id='missing-news']")

    assert warning.startswith(f"News about {SHOP} since {MORNING:%-d %B} {WARNING}")


@pytest.mark.soak
def test_a_doubted_check_does_not_advance_the_day_even_if_a_gap_follows(start):
    rival = Rival.start(start)
    checker = rival.readers.checker
    rival.passes(DAY)
    checker.show([shop_ad(1)])
    assert checker.check().is_doubted
    assert rival.row()["known_until"] == str(rival.known_until)

    for _check in range(2):
        rival.passes(DAY)
        rival.check("broken")

    assert rival.row()["known_until"] == str(rival.known_until)


@pytest.mark.soak
@pytest.mark.parametrize("headline", ["Tents From £149", "Tents For All"])
def test_a_price_that_an_incomplete_check_saw_replaced_is_not_current(start, headline):
    rival = Rival.start(start)
    readers, checker = rival.readers, rival.readers.checker
    unseen = shop_ad(3000, headline="20% Off Boots")
    checker.shop = SteadyShop(LASTING_ADS, 0, (tent_ad(249), unseen))
    checker.passes(HOUR)
    checker.check()
    checker.shop = SteadyShop(LASTING_ADS, 0, (replace(tent_ad(0), headline=headline),), 550)
    for days in (2, 1, 17):
        checker.passes(days * DAY)
        checker.check()

    for first_day in (rival.known_until - DAY, rival.known_until + DAY):
        address = f"{readers.list}/report?from={first_day}&to={rival.today}"
        offers = readers.text(address, OFFERS)
        assert "£249" not in offers
        assert ("£149" in offers) == ("£149" in headline)
        assert "20% Off Boots" in offers
        assert f"fully read until {short(rival.known_until)}" in offers
    assert "full check" not in readers.text(address, "//article")


def scheduled_list(start, shop, every, source="serpapi"):
    """Return the readers of a list whose checks are left to the scheduler."""
    readers = Readers(start, lambda _checker: None, shop, source=source)
    serve_shops(readers.site, {SHOP: shop})
    readers.site.postgres.run("UPDATE lists SET refresh_every = :every", every=every)
    readers.site.passes(6 * HOUR, step=3 * HOUR)
    return readers


@pytest.mark.soak
@pytest.mark.parametrize(("every", "days", "slack"), [(DAY, 4, 2), (7 * DAY, 12, 11)], ids=str)
def test_a_list_gets_a_warning_only_if_its_schedule_does_not_explain_the_day(
    start, every, days, slack
):
    readers = scheduled_list(start, SteadyShop(5, 0), every)
    site = readers.site
    site.subscribe(frequency=Frequency.DAILY, even_if_nothing=True)

    def says():
        judge_now(site.worker.engine)
        period = f"{readers.list}?to={archive_day(site.now)}"
        sent = [text for _name, text in site.notifications()]
        return " ".join([readers.text("/"), readers.text(period), *sent])

    for _day in range(days):
        site.passes(DAY, step=6 * HOUR)
        assert WARNING not in says()

    known_until = date.fromisoformat(readers.json(PAGE)["known_until"])
    site.worker.passes(known_until + slack * DAY - archive_day(site.now))
    assert not re.search(rf"{SHOP}[^:]*{WARNING}", readers.text(f"{PAGE}/history"))
    site.worker.passes(DAY)
    assert "because we have not read all the ads" in readers.text(f"{PAGE}/history")


@pytest.mark.soak
@pytest.mark.parametrize(("days", "ads", "source"), [(1, 100, "emulator"), (7, 200, "serpapi")])
def test_a_scheduled_check_settles_a_round_hundred_within_three_days(start, days, ads, source):
    ended = [shop_ad(500 + n, last_day=MORNING.date() - 20 * DAY) for n in range(ads - 60)]
    readers = scheduled_list(start, SteadyShop(60, 0, tuple(ended)), days * DAY, source)
    assert readers.json(PAGE)["partial_reason"] == "may_be_cut"

    readers.site.passes(3 * DAY - 6 * HOUR, step=6 * HOUR)

    assert readers.json(PAGE)["partial_reason"] is None
    assert [check.kind for check in readers.site.checks(SHOP)].count("full") == 2


@pytest.mark.soak
def test_a_look_up_does_not_put_off_the_settling_of_a_round_hundred(start):
    ended = [shop_ad(500 + n, last_day=MORNING.date() - 20 * DAY) for n in range(140)]
    readers = scheduled_list(start, SteadyShop(60, 0, tuple(ended)), 7 * DAY)
    site = readers.site
    site.passes(30 * HOUR, step=6 * HOUR)
    site.look_up(SHOP)

    site.passes(36 * HOUR, step=6 * HOUR)
    assert readers.json(PAGE)["partial_reason"] is None

    site.passes(2 * DAY, step=12 * HOUR)
    assert [check.kind for check in site.checks(SHOP)] == ["full", "refresh", "full"]


def test_a_list_s_chat_is_not_told_the_text_of_an_error(start):
    readers = scheduled_list(start, SteadyShop(250, 0), DAY)
    site = readers.site
    list_id = int(readers.list.rpartition("/")[2])
    site.postgres.run("DELETE FROM subscriptions")
    site.subscribe(list_id=list_id)
    site.worker.passes(3 * DAY)
    readers.checker.check(**FAULTS["refused"])
    [(error,)] = site.postgres.run("SELECT error FROM fetches WHERE error IS NOT NULL")

    chat = " ".join(text for _name, text in site.notifications())

    assert "The last attempt failed." in chat
    assert error not in chat
    assert "The last attempt failed: " in site.late()
