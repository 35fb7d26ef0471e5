"""Events are selected, ranked and worded in one way for all their readers."""

from datetime import timedelta

import pytest

from ppcfetch.days import archive_today
from ppcfetch.news.grouping.ranking import merge
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events, read_last_position
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.news_kinds import Kind
from tests.support.site import ADA, BOB, DOMAIN, NAME, a_fetch, an_ad
from tests.support.stored_events import store_event

STRANGER = {"advertiser_id": f"AR{5:020}", "advertiser_name": "Summit Resale"}
OLD, NEW, THEIRS = an_ad(60), an_ad(1), an_ad(2, **STRANGER)


@pytest.fixture(autouse=True)
def _stored(site):
    site.store(a_fetch(), ads=[OLD, NEW, THEIRS], count=3)
    site.say(OLD, headline="Tents from £27")
    site.say(NEW, headline="Tents from £21")
    site.run("DELETE FROM events")


def store(site, kind, ad=NEW, **columns):
    named = {"advertiser_id": ad.advertiser_id, "creative_ids": [ad.creative_id]} if ad else {}
    store_event(site.engine, DOMAIN, kind, **named, **columns)


def sentences(site, span=None, viewer=None, **options):
    with site.engine.connect() as connection:
        events = merge(read_events(connection, [DOMAIN], span or EventFilter(), viewer, **options))
        return [str(describe(event)) for event in with_details(connection, events)]


@pytest.mark.proof
def test_verdicts_apply_when_events_are_read(site):
    store(site, Kind.NEW_ADS, THEIRS, days_ago=2)
    store(site, Kind.NEW_ADS, THEIRS, ads=2)
    store(site, Kind.NEW_ADS, ads=3_000)
    mark(site, THEIRS.advertiser_id)

    assert sentences(site, viewer=ADA.id) == [
        "Somebody else: Summit Resale has 3 new ads",
        "3,000 new ads",
    ]
    assert sentences(site, viewer=BOB.id) == sentences(site) == ["3,003 new ads"]


def test_every_kind_has_its_place_and_its_words(site):
    changed = {"old_creative_id": OLD.creative_id}
    store(site, Kind.NEW_ADS)
    store(site, Kind.NEW_ADS, THEIRS, ads=2)
    store(site, Kind.ADVERTISER_QUIET)
    store(site, Kind.WORDING_ENDED, OLD)
    store(site, Kind.WORDING_NEW, read_ads=1_000)
    store(site, Kind.WORDING_CHANGED, is_doubted=True, **changed)
    store(site, Kind.WORDING_CHANGED, ads=2, **changed)
    store(site, Kind.ADS_BACK, None, ads=90)
    store(site, Kind.ADVERTISER_ACTIVE, THEIRS, ads=2)
    store(site, Kind.TAKEN_DOWN, None, ads=93)
    store(site, Kind.TRACKING_BEGAN, None)
    store(site, "of_a_later_release")

    *found, quiet, routine = sentences(site)

    assert found == [
        "Takedown: 93 ads no longer in the archive",
        "New advertiser: Summit Resale, 2 ads",
        "Ads are back: 90 ads in the archive again",
        "Changed: Tents from £21 (was: Tents from £27), 2 ads",
        (
            "Perhaps changed: Tents from £21 (was: Tents from £27), 1 ad"
            " (a number was read from just one picture, and may be wrong)"
        ),
        "New wording: Tents from £21, 1 ad (only about 1,000 of the recent ads are read)",
        "Wording ended: Tents from £27",
    ]
    assert quiet.startswith(f"Gone quiet: {NAME}")
    assert routine == "1 new ad"


def mark(site, *advertisers):
    for advertiser in advertisers:
        site.run(
            "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)"
            " VALUES (:domain, :advertiser, 'other', :ada)",
            domain=DOMAIN.name,
            advertiser=advertiser,
            ada=ADA.id,
        )


def test_ads_that_are_back_stand_for_the_advertisers_that_returned_with_them(site):
    friday = archive_today() - timedelta(days=2)
    store(site, Kind.ADS_BACK, None, ads=90, away_since=friday)
    for ad in (NEW, THEIRS):
        store(site, Kind.ADVERTISER_ACTIVE, ad, ads=45, away_since=friday)
    store(site, Kind.NEW_ADS, ads=4)
    back = "Ads are back: 90 ads in the archive again"

    assert sentences(site) == [back, "4 new ads"]
    with site.engine.connect() as connection:
        assert [one.count for one in merge(read_events(connection, [DOMAIN], EventFilter()))] == [
            3,
            1,
        ]

    mark(site, THEIRS.advertiser_id)
    warning, *others = sentences(site, viewer=ADA.id)
    assert warning.startswith("Somebody else pays again: Summit Resale")
    assert others == [back, "4 new ads"]


@pytest.mark.proof
@pytest.mark.parametrize(("days_away", "fetch_id"), [(30, 1), (0, 2)])
def test_an_advertiser_with_a_pause_of_its_own_is_told_apart(site, days_away, fetch_id):
    today = archive_today()
    store(site, Kind.ADS_BACK, None, away_since=today)
    away_since = today - timedelta(days=days_away)
    store(site, Kind.ADVERTISER_ACTIVE, THEIRS, away_since=away_since, fetch_id=fetch_id)

    assert [one.partition(":")[0] for one in sentences(site)] == [
        "Advertiser is back",
        "Ads are back",
    ]


@pytest.mark.proof
@pytest.mark.parametrize(
    ("kind", "columns"),
    [
        (Kind.NEW_ADS, {}),
        (Kind.ADVERTISER_ACTIVE, {"days_ago": 4}),
        (Kind.ADVERTISER_ACTIVE, {"away_since": "2020-01-01"}),
    ],
)
def test_among_somebody_else_the_latest_newcomer_leads(site, kind, columns):
    store(site, kind, ads=14, **columns)
    store(site, Kind.ADVERTISER_ACTIVE, THEIRS)
    mark(site, NEW.advertiser_id, THEIRS.advertiser_id)

    assert sentences(site, viewer=ADA.id)[0] == "Somebody else pays: Summit Resale, 1 ad"


@pytest.mark.proof
def test_positions_select_news_and_days_also_the_past(site):
    store(site, Kind.NEW_ADS, days_ago=1)
    seen = site.services.catalogue.read(read_last_position)
    store(site, Kind.NEW_ADS, days_ago=9, ads=10)
    store(site, Kind.NEW_ADS, days_ago=3, ads=100, is_news=False)

    assert sentences(site, EventFilter(after=seen)) == ["10 new ads"]
    assert sentences(site, EventFilter(until=seen)) == ["1 new ad"]
    assert sentences(site, EventFilter(first_day=archive_today() - timedelta(days=5))) == [
        "101 new ads"
    ]


@pytest.mark.proof
def test_summing_in_the_database_changes_no_sentence(site):
    store(site, Kind.ADVERTISER_ACTIVE, THEIRS, days_ago=3)
    for days in range(4):
        store(site, Kind.NEW_ADS, days_ago=days, fetch_id=4 - days)
        store(site, Kind.NEW_ADS, THEIRS, days_ago=days, fetch_id=4 - days)

    assert sentences(site) == ["New advertiser: Summit Resale, 1 ad", "7 new ads"]
    assert sentences(site, sum_new_ads=True) == sentences(site)
