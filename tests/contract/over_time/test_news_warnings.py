"""Wherever people look for news, they are told whose news may be missing, and why."""

from dataclasses import replace

import pytest
from msgspec.structs import replace as replace_ad

from ppcfetch.days import archive_day
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.watches.known_days import MAX_WARNING_NAMES, read_news_limits
from tests.contract.over_time.billed_rig import DAY
from tests.contract.over_time.steady_shop import MORNING, SHOP, SteadyShop, shop_ad
from tests.contract.over_time.test_gap_words import FIRST
from tests.contract.over_time.test_partial_readers import (
    CLIENT,
    MOSTLY_OLD,
    MOSTLY_RUNNING,
    NO_CURSOR,
    PAGE,
    Readers,
    broke_off_twice,
    held_up_after_a_complete_check,
    whole,
)
from tests.support.links import store_as_earlier
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

BREAKS_OFF = "because the archive’s list of ads keeps breaking off."
HELD_UP = "because the last check was held up and may have missed ads."
NO_OFFERS = "Offers of {} cannot be compared and other news may be missing, " + BREAKS_OFF
NO_NEWS = "News about {} may be missing, "
TODAY = MORNING.date()


def plain(text):
    return text.replace("\u2068", "").replace("\u2069", "")


def places(readers, *, is_checked_again=False):
    """Return the text of each place that gives the shop's news."""
    site = readers.site
    site.postgres.run("DELETE FROM subscriptions")
    site.subscribe(frequency=Frequency.WEEKLY, even_if_nothing=True)
    readers.checker.passes(8 * DAY)
    site.look_up(CLIENT)
    if is_checked_again:
        readers.checker.check()
    judge_now(site.worker.engine)
    today = archive_day(site.now)
    texts = {
        "weekly": " ".join(text for _name, text in site.notifications()),
        "inbox": readers.text("/"),
        "list": readers.text(f"{readers.list}?from={today - 29 * DAY}&to={today}"),
        "history": readers.text(f"{PAGE}/history"),
        "report": readers.text(readers.report(), "//article"),
    }
    return {place: plain(text) for place, text in texts.items()}


@pytest.mark.ci_cases("among running ads")
@pytest.mark.parametrize(
    ("produce", "shop", "sentence"),
    [
        (broke_off_twice, MOSTLY_RUNNING, NO_OFFERS),
        (broke_off_twice, MOSTLY_OLD, NO_NEWS + BREAKS_OFF),
        (
            held_up_after_a_complete_check,
            MOSTLY_RUNNING,
            f"News about {{}} since {MORNING:%-d %B} may be missing, {HELD_UP}",
        ),
    ],
    ids=["among running ads", "among old ads", "held up"],
)
def test_every_place_names_the_domain_and_the_reason(start, produce, shop, sentence):
    texts = places(Readers(start, produce, shop), is_checked_again=shop is MOSTLY_OLD)

    expected = {place: sentence.format("Oak" if place == "report" else SHOP) for place in texts}
    assert [place for place, text in texts.items() if expected[place] not in text] == []


@pytest.mark.soak
def test_a_whole_domain_gets_no_such_sentence(start):
    texts = places(Readers(start, whole, MOSTLY_OLD), is_checked_again=True)

    assert [place for place, text in texts.items() if "may be missing, because" in text] == []


def test_a_legacy_link_gains_no_such_sentence(start):
    readers = Readers(start, broke_off_twice, MOSTLY_RUNNING)
    link = readers.report()
    assert "may be missing, because" in readers.text(link, "//article")

    store_as_earlier(readers.site.postgres)

    report = readers.text(link, "//article")
    assert ("Oak" in report, "may be missing, because" in report) == (True, False)


@pytest.mark.soak
def test_the_inbox_is_not_caught_up_during_a_first_check(start):
    site = start("emulator")
    site.watch([SHOP])
    site.ada.post(f"{PAGE}/refresh")

    inbox = plain(site.ada.get("/").text)

    assert f"News about {SHOP} may be missing, because no check is complete yet." in inbox
    assert "All caught up" not in inbox


@pytest.mark.soak
def test_nothing_promises_a_comparison_that_cannot_come(start):
    ad = shop_ad(FIRST, headline="Tents From £249")
    readers = Readers(start, lambda _checker: None, replace(MOSTLY_RUNNING, others=(ad,)))
    readers.site.start(previews=2000, ask_above_pages=1000)
    checker = readers.checker
    broke_off_twice(checker)
    checker.shop = SteadyShop(450, 1, (replace_ad(ad, headline="Tents From £249, Pegs Free"),))
    checker.passes(DAY)
    checker.check(**NO_CURSOR)
    assert readers.site.postgres.run("SELECT FROM ad_versions WHERE pending IS NOT NULL")

    everything = " ".join(places(readers).values())

    promises = ("still being read", "had not been read yet", "Not all ads are read", "caught up")
    assert [promise for promise in promises if promise in everything] == []
    assert "We found no offer in its ads" not in everything


def test_a_gap_matters_only_to_the_periods_that_it_can_affect(start):
    readers = Readers(start, held_up_after_a_complete_check, MOSTLY_RUNNING)

    def is_mentioned(first_day, last_day):
        read = readers.site.site.services.catalogue.read
        return bool(read(read_news_limits, [SHOP], first_day, last_day).warnings)

    assert not is_mentioned(TODAY - 30 * DAY, TODAY - DAY)
    assert is_mentioned(TODAY - 30 * DAY, TODAY)

    readers.checker.passes(150 * DAY)
    readers.checker.check()
    readers.site.postgres.run(
        "UPDATE domains SET stays_short = true, gap_before = :then", then=MORNING
    )
    assert is_mentioned(TODAY + 179 * DAY, TODAY + 200 * DAY)
    assert not is_mentioned(TODAY + 180 * DAY, TODAY + 200 * DAY)


def test_the_domains_that_a_sentence_does_not_name_are_counted(start):
    domains = [f"{letter}.example" for letter in "abcdefg"][: MAX_WARNING_NAMES + 1]

    read = start().site.services.catalogue.read

    [sentence] = read(read_news_limits, domains, TODAY, TODAY).warnings

    assert "d.example, e.example and 1 more may be missing" in plain(sentence)


def test_a_weekly_schedule_excuses_unread_days_but_not_a_cut_listing(start):
    readers = Readers(start, broke_off_twice, MOSTLY_OLD)
    readers.site.postgres.run("UPDATE lists SET refresh_every = '7 days'")

    def warnings():
        with readers.site.worker.engine.connect() as connection:
            limits = read_news_limits(connection, [SHOP], TODAY, TODAY + 6 * DAY)
        return list(map(plain, limits.warnings))

    readers.checker.passes(7 * DAY)
    before_next_check = warnings()
    readers.checker.check()

    assert [before_next_check, warnings()] == [[NO_NEWS.format(SHOP) + BREAKS_OFF]] * 2
