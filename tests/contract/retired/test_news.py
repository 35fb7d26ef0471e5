"""`DomainNews` is read from the same events as today's news, and makes the same webhook."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.retired import following, offers, wordings
from ppcfetch.retired.inbox import read_followed, read_own_feed
from ppcfetch.retired.messages import domain_data
from ppcfetch.retired.news import Window, read_news
from ppcfetch.retired.news_words import headline, is_warning
from ppcfetch.tracking.events.kinds import ACT_KINDS, Kind
from ppcfetch.tracking.news.reading.selection import EventFilter, read_ads_by_key, read_events
from ppcfetch.tracking.watches.news import read_now
from tests.contract.catalogue.test_news import (
    SHOES,
    STRANGER,
    ago,
    checked,
    mark,
    run,
    says,
    started,
)
from tests.support.followed import store_followed
from tests.support.site import ADA
from tests.support.stored_events import store_event
from tests.support.told import read_told

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)


def test_the_old_form_of_a_webhook_equals_the_one_made_of_events(engine):
    own, old_price = started(60, 1), started(60, 2, last_shown=ago(9))
    gone = started(60, 3, advertiser_id="AR02", last_shown=ago(38))
    away = started(200, 4, advertiser_id="AR03", last_shown=ago(90))
    checked(engine, 10, own, old_price, gone, away, started(60, 5, **STRANGER))
    mark(engine)
    new = [started(8, 6), started(8, 7, **STRANGER), started(8, 8, advertiser_id="AR04")]
    checked(engine, 7, own, replace(away, last_shown=ago(7)), *new)
    says(engine, "Desk Lamps From $29", 2)
    says(engine, "Free Returns", 1, 3, 4, 5, 7)
    says(engine, "Desk Lamps From $24", 6)
    says(engine, "We Sell Gift Cards", 8)
    store_event(engine, SHOES, Kind.TAKEN_DOWN, days_ago=3, ads=9, day=ago(40).date())

    with engine.connect() as connection:
        old = [read_news(connection, [SHOES], ago(days))[0] for days in (20, 9, 5, 1)]
        data = [read_told(connection, SHOES, ago(days)).data for days in (20, 9, 5, 1)]

    moves = [said.pop("move") for one in data for said in one["new_wordings"]]
    added = ("ads_back", "more_ads_back", "ended_wordings", "more_ended_wordings")
    added += ("running_ads", *ACT_KINDS, *(f"more_{kind}" for kind in ACT_KINDS))
    assert all(said.pop("sentence") for one in data for said in one["new_wordings"])
    data = [{key: value for key, value in one.items() if key not in added} for one in data]
    assert (list(map(domain_data, old)), set(moves)) == (data, {"price_cut", "new_phrase"})
    unused = {"advertiser_id", "read_ads", "unreadable_since", "standing"}
    assert {key for key, value in data[1].items() if not value and "more" not in key} == unused
    assert [is_warning(news) for news in old] == [True, True, True, False]
    assert headline(old[3], ago(0)).startswith("Shoes cut a price from $29")


@pytest.mark.quick
def test_more_new_ads_than_are_looked_at_are_still_counted(engine):
    checked(engine, 10, started(60, 1), started(12, 2))
    checked(engine, 1, *(started(3, number) for number in range(3, 10)))

    with engine.connect() as connection:
        [news] = read_news(connection, [SHOES], ago(20), Window(recent=4, new=3))
        [without_first_check] = following.read_news(connection, [SHOES], ago(20))

    assert (len(news.ads), news.new, without_first_check.new) == (3, 8, 7)


def test_the_functions_that_releases_offered_read_the_same_events(site):
    store_followed(site, 120, ADA)
    read = site.services.catalogue.read
    since = read(read_now) - 7 * DAY

    pages = [read(read_followed, ADA.id, since, page).rows for page in (1, 2, 3)]
    entries = read(read_own_feed, ADA.id, 7 * DAY)

    assert [bool(news.newcomers) for news in pages[0]] == [True] * 20 + [False] * 10
    assert len({news.domain for rows in pages for news in rows}) == len(entries) == 40
    assert {(one.news.new, len(one.news.wordings)) for one in entries} == {(1, 1)}


def test_retired_statements_still_run(engine):
    asked = {"domains": ["shop.example"], "bases": [0], "latest": [1], "starts": [None]}
    with engine.connect() as connection:
        for statement in (following.OLD_WORDINGS, following.NOT_ALL_READ):
            found = connection.execute(statement, {**asked, "quiet": [None], "formats": [1]})
            assert found.all() == []


@pytest.mark.quick
def test_the_questions_about_one_headline_use_its_terms():
    discount, price = offers.amounts_of_offer(headline := "£10 off Boots From £59")

    assert [offers.is_discount(headline, one) for one in (discount, price)] == [True, False]


def test_the_steps_that_compared_headlines_write_moves(engine):
    checked(engine, 10, started(60, 1))
    says(engine, "Desk Lamps From $29", 1)
    checked(engine, 1, started(60, 1), started(3, 2))
    says(engine, "Desk Lamps From $24", 2)
    run(engine, "DELETE FROM ad_versions WHERE creative_id = 'CR0002'")
    run(engine, "DELETE FROM events WHERE kind = 'wording_changed'")

    with engine.begin() as connection:
        ads = read_ads_by_key(connection, [(SHOES.name, "AR01", "CR0002")]).values()
        wordings.write_past(
            connection, list(ads), {"domain": SHOES.name, "fetch": 1, "known_at": ago(0)}
        )
        changed = read_events(connection, [SHOES], EventFilter(), kinds=[Kind.WORDING_CHANGED])

    assert [one.move.kind for one in changed] == ["also_advertised"]
