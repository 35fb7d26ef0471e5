"""Words that change under one ID have a history, and events keep the words of their time."""

import json
from datetime import timedelta
from functools import partial

import pytest
from sqlalchemy import create_engine

from ppcfetch.ad_copy.postgres.detection import write_copy_changes
from ppcfetch.ad_copy.postgres.rules_upgrade import queue_outdated
from ppcfetch.events.day_queue import process_day_queue
from ppcfetch.infrastructure.database import migrate
from ppcfetch.news.grouping.ranking import merge
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.text.folding import wording_key
from tests.contract.events.events_rig import SHOES, Shop
from tests.contract.pages_rig import rows

pytestmark = pytest.mark.proof

NEWS = EventFilter(after=0)
CUT = "Tents From $60 (was: Tents From $80)"


def edit(shop, number, headline):
    shop.run(
        "UPDATE ad_content SET headline = :headline, wording = :key WHERE creative_id = :id",
        headline=headline,
        key=wording_key(headline, None),
        id=f"CR{number:04}",
    )


def told(shop, span=NEWS):
    """Return each move after a sweep with its label and its words, the most important first."""
    events, rows = read(shop, span, folds_changes=False), []
    for event, line in ((one, describe(one)) for one in events):
        was = f" (was: {event.old_phrase})" * bool(event.old_phrase)
        rows.append(f"{line.label}: {event.phrase or line.subject}{was}")
    return rows


def sentences(shop, span=NEWS):
    return [str(describe(one)) for one in read(shop, span, folds_changes=True)]


def read(shop, span, *, folds_changes):
    shop.sweep()
    with shop.engine.connect() as connection:
        events = [one for one in read_events(connection, [SHOES], span) if "word" in one.kind]
        return with_details(connection, merge(events, folds_changes=folds_changes))


def test_an_edit_is_news_on_the_day_of_its_check_and_leaves_earlier_events_their_words(shop):
    shop.check(-9, shop.ad(1, -900, -9))
    shop.says("Boots", 1)
    shop.check(-6, shop.ad(1, -900, -6), shop.ad(2, -6, -6))
    shop.says("Tents From $80", 2)
    shop.sweep()
    shop.events()
    shop.check(-3, shop.ad(1, -900, -3), shop.ad(2, -6, -3))

    edit(shop, 2, "Tents From $60")

    assert told(shop) == [f"Price cut: {CUT}", "Now advertises: Tents From $80"]
    assert shop.news("wording%") == [("wording_changed", -3)]


@pytest.mark.soak
def test_a_lower_price_becomes_a_cut_and_a_resumed_ad_brings_the_old_price_back(shop):
    shop.check(-12, shop.ad(1, -90, -12))
    shop.says("Tents From $80", 1)
    shop.check(-10, shop.ad(1, -90, -11), shop.ad(2, -10, -10))
    shop.says("Tents From $60", 2)
    assert told(shop) == [f"Now says: {CUT}"]

    shop.check(-6, shop.ad(1, -90, -11), shop.ad(2, -10, -6))
    assert told(shop) == [f"Price cut: {CUT}"]

    for day in (-1, 0):
        shop.check(day, shop.ad(1, -90, day), shop.ad(2, -10, -5))
        assert told(shop)[1:] == ["Price restored: Tents From $80 (was: Tents From $60)"]


def test_a_picture_that_is_read_better_is_no_news_and_corrects_the_offer(shop):
    shop.check(-3, shop.ad(1, -90, -3))
    shop.says("Tents From $20", 1, in_picture="a")
    shop.sweep()
    shop.check(0, shop.ad(1, -90, 0))

    edit(shop, 1, "Tents From $70")

    assert told(shop) == []
    shown = "SELECT text FROM ad_versions JOIN phrases ON phrases.id = ANY(offer_phrase_ids)"
    assert rows(shop.engine, shown) == [{"text": "Tents From $70"}]


def test_a_cut_whose_only_picture_is_read_better_does_not_stop_the_sweep(shop):
    shop.check(-12, shop.ad(1, -90, -12))
    shop.says("Tents From $80", 1)
    shop.check(-5, shop.ad(1, -90, -10), shop.ad(2, -9, -5))
    shop.says("Tents From $60", 2, in_picture="b")
    shop.sweep()

    edit(shop, 2, "Tents From $50")

    assert told(shop) == [f"Price cut: {CUT}"]
    assert rows(shop.engine, "SELECT FROM wording_queue") == []


def test_an_offer_that_returns_after_its_end_is_new_again(shop):
    shop.check(-25, shop.ad(1, -90, -25))
    shop.says("40% Off Sitewide", 1)
    shop.sweep()
    shop.check(-15, shop.ad(1, -90, -24))
    assert told(shop) == ["No longer advertises: 40% Off Sitewide"]

    shop.check(0, shop.ad(1, -90, -24), shop.ad(2, -1, 0))
    shop.says("40% Off Sitewide", 2)

    assert told(shop)[0] == "Now advertises: 40% Off Sitewide"


@pytest.mark.ci_cases("-8-news1")
@pytest.mark.parametrize(("last_day", "news"), [(-7, [f"Price cut: {CUT}"]), (-8, [])])
def test_an_edit_of_an_ad_that_has_stopped_is_no_news(shop, last_day, news):
    shop.check(-1, shop.ad(1, -90, last_day))
    shop.says("Tents From $80", 1)
    shop.sweep()
    shop.check(0, shop.ad(1, -90, last_day))

    edit(shop, 1, "Tents From $60")

    assert [one for one in told(shop) if "$60" in one] == news


@pytest.mark.parametrize("name", ["Jane Doe - Realtor", "Jane Doe Bros. Realtor"])
def test_a_hidden_name_that_was_split_into_two_phrases_is_erased_from_both(shop, name):
    shop.check(-5, shop.ad(1, -90, -5, advertiser_name=name))
    shop.says(f"Ask {name} Now", 1)
    shop.run("UPDATE ad_content SET description = :said", said=f"Call {name} for 20% off.")
    shop.sweep()

    shop.run("UPDATE advertisers SET hidden = true")

    assert told(shop, EventFilter(first_day=shop.at(-30).date())) == []
    assert not rows(shop.engine, "SELECT text FROM phrases WHERE text ~* 'jane|realtor'")


@pytest.mark.quick
def test_a_feed_and_a_slot_are_one_row_each_below_a_real_cut(shop):
    towns = ["Leeds", "Derby", "Exeter", "Truro", "Ely", "Bath", "York", "Wells"]
    old = [shop.ad(number, -90, 0) for number in range(1, 6)]
    shop.check(-3, *old)
    shop.says("Tents From $80", 1)
    shop.says("Visit Us in Hull", 2)
    for number in (3, 4, 5):
        shop.says(f"Model {number} Boots $200", number)
    shop.sweep()
    shop.check(0, *old, *(shop.ad(10 + place, 0, 0) for place in range(len(towns))))
    edit(shop, 1, "Tents From $60")
    for number in (3, 4, 5):
        edit(shop, number, f"Model {number} Boots $198.{number}0")
    for place, town in enumerate(towns):
        shop.says(f"Visit Us in {town}", 10 + place)

    cut, slot, feed = sentences(shop)

    assert cut == "Shoes cut a price from $80 to $60 (−25%): “Tents From $60”"
    assert feed.startswith("Shoes made 3 price changes, each small")
    assert slot.startswith("Shoes added a variant: “Visit Us in")
    assert (slot.count(", "), slot.endswith("and 2 more")) == (4, True)


def test_hiding_a_name_erases_it_from_events_and_makes_no_old_phrase_new(shop):
    name = {"advertiser_name": "Jane Doe"}
    shop.check(-20, shop.ad(1, -90, -20, **name))
    shop.says("Boots", 1)
    shop.check(-18, shop.ad(1, -90, -18, **name), shop.ad(2, -18, -18, **name))
    shop.says("Your Lessons With Jane Doe", 2)
    assert told(shop) == ["New message: Your Lessons With Jane Doe"]

    shop.run("UPDATE advertisers SET hidden = true")
    shop.check(0, *(shop.ad(number, first, 0) for number, first in ((1, -90), (2, -18), (3, 0))))
    shop.says("Your Lessons With Jane Doe", 3)

    assert told(shop) == ["New message: Your Lessons With […]"]
    assert not rows(shop.engine, "SELECT FROM phrases WHERE CAST(phrases AS text) ~* 'jane'")


@pytest.fixture
def shop_of_0_5(empty_database_url):
    """An ad that was edited five days ago, and an event about its headline that is still owed."""
    migrate.upgrade(empty_database_url, to="0042")
    shop = Shop(create_engine(empty_database_url))
    said = {"headline": "Tents From $80", "words_from": "script", "until": shop.at(-5).isoformat()}
    for statement in (
        "INSERT INTO domains (domain, checked_at, complete_fetch_id) VALUES (:domain, now(), 1)",
        (
            "INSERT INTO fetches (domain, state, reason, finished_at)"
            " VALUES (:domain, 'done', 'schedule', now())"
        ),
        "INSERT INTO advertisers (advertiser_id) VALUES ('AR01')",
        "INSERT INTO domain_advertisers (domain, advertiser_id, ads) VALUES (:domain, 'AR01', 1)",
        (
            "INSERT INTO ads VALUES (:domain, 'AR01', 'CR0001', 1, now() - interval '900d',"
            " now(), 9,"
            " 0, NULL, NULL, NULL, 1, 1)"
        ),
        (
            "INSERT INTO ad_content (domain, advertiser_id, creative_id, state, source, headline,"
            " wording, earlier) VALUES (:domain, 'AR01', 'CR0001', 'read', 'script',"
            " 'Tents From $60', 'tents', CAST(:earlier AS jsonb))"
        ),
        (
            "INSERT INTO events (domain, kind, fetch_id, day, advertiser_id, creative_ids) VALUES"
            " (:domain, 'tracking_began', 1, current_date - 20, NULL, '{}'),"
            " (:domain, 'wording_new', 1, current_date - 9, 'AR01', '{CR0001}')"
        ),
    ):
        shop.run(statement, domain=SHOES, earlier=json.dumps([said]))
    yield shop
    shop.engine.dispose()


def test_an_upgrade_keeps_what_is_owed_notifies_nobody_and_rewrites_the_past(
    shop_of_0_5, empty_database_url
):
    migrate.upgrade(empty_database_url)
    month = EventFilter(first_day=shop_of_0_5.at(0).date() - timedelta(days=30))

    assert told(shop_of_0_5) == ["New wording: Tents From $60"]
    assert told(shop_of_0_5, month) == [f"Price cut: {CUT}"]
    assert shop_of_0_5.events("wording_changed") == [("wording_changed", -5)]


def test_an_ad_that_resumes_before_a_lower_price_is_settled_brings_the_old_price_back(shop):
    shop.check(-6, shop.ad(1, -90, -6))
    shop.says("Tents From $80", 1)
    shop.check(-5, shop.ad(1, -90, -6), shop.ad(2, -5, -5))
    shop.says("Tents From $60", 2)
    assert told(shop) == [f"Now says: {CUT}"]

    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, -5, -3))

    assert told(shop)[1].endswith(": Tents From $80 (was: Tents From $60)")


def test_a_domain_with_more_versions_than_one_step_takes_is_judged_in_several(shop):
    prices = [80, 70, 60, 50, 40]
    shop.check(0, *(shop.ad(at, 5 * at - 50, 5 * at - 46) for at in range(len(prices))))
    for at, price in enumerate(prices):
        shop.says(f"Tents From ${price}", at)
    shop.run("UPDATE ads SET last_shown = now() WHERE creative_id = 'CR0004'")
    shop.sweep()
    month = EventFilter(first_day=shop.at(-60).date())
    whole = told(shop, month)
    shop.run("UPDATE phrase_rules SET rules = 0")
    queue_outdated(shop.engine)

    steps = process_day_queue(
        shop.engine, "endings", timedelta(days=1), partial(write_copy_changes, limit=2)
    )

    assert steps > 4
    assert told(shop, month) == whole
    assert sum(line.startswith("Price cut") for line in whole) == 4
    assert rows(shop.engine, "SELECT FROM events WHERE move IS NOT NULL AND is_news") == []
