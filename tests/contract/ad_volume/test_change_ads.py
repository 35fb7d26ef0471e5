"""Which advertisers a volume change of oak.example is attributed to."""

from datetime import date, timedelta

import pytest

from ppcfetch.ad_volume.change_ads import attribute_change
from ppcfetch.ad_volume.counts import TODAY_INDEX
from ppcfetch.ad_volume.volume_changes import Contribution, DatedVolumeChange, VolumeChange
from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import start_of
from ppcfetch.news_kinds import Kind
from tests.support.rows import insert, insert_ad

OAK, DAY = "oak.example", date(2026, 6, 1)
LAUNCH = VolumeChange(before=1, after=4, started={AdFormat.TEXT: 3})


def on(day):
    return start_of(DAY + timedelta(days=day))


def attribute(rig, kind, change, age_days=5):
    dated = DatedVolumeChange(kind, TODAY_INDEX - age_days, change)
    with rig.engine.connect() as connection:
        return attribute_change(connection, OAK, dated, DAY, max_examples=9)


def store_account(rig, key, name, *, new_ads, other_ads=0, since=-200):
    insert(rig, "advertisers", advertiser_id=key, name=name)
    history = {"ads": new_ads + other_ads, "first_shown": on(since), "last_shown": on(5)}
    insert(rig, "domain_advertisers", domain=OAK, advertiser_id=key, **history)
    for number in range(new_ads):
        insert_ad(rig, OAK, key, f"{key} {number}", first_shown=on(0), last_shown=on(5))


@pytest.mark.parametrize(
    ("kind", "change", "counted", "examples"),
    [
        (Kind.ADS_LAUNCHED, LAUNCH, 1, {"new"}),
        (Kind.ADS_RESUMED, LAUNCH, 1, {"new"}),
        (Kind.ADS_RESUMED, VolumeChange(before=0, after=3), 3, {"new", "new video", "old"}),
        (Kind.ADS_CUT_BACK, VolumeChange(before=9, after=3), 1, set()),
    ],
)
def test_which_ads_count(postgres, *, kind, change, counted, examples):
    for creative_id, code, first, last in [
        ("new", 1, 0, 5),
        ("new video", 3, 0, 5),
        ("old", 1, -50, 5),
        ("ended", 1, -50, -1),
        ("later", 1, 1, 5),
    ]:
        dates = {"first_shown": on(first), "last_shown": on(last)}
        insert_ad(postgres, OAK, "AR1", creative_id, format=code, **dates)

    shares, _advertiser, creative_ids = attribute(postgres, kind, change)

    assert (shares, set(creative_ids)) == ([("AR1", counted, True)], examples)


@pytest.mark.proof
@pytest.mark.parametrize(
    ("main_name", "name", "history", "age_days", "is_owners"),
    [
        pytest.param("Oak Ltd", "Oak UK", {}, 5, True, id="named like the domain"),
        pytest.param("Acme Ltd", "Acme Ltd", {}, 5, True, id="named like the main account"),
        pytest.param("Oak Ltd", "Deals", {"other_ads": 20}, 5, False, id="another name"),
        pytest.param("Acme", "Deals", {"other_ads": 20}, 5, True, id="large, no name fits"),
        pytest.param("Acme", "Deals", {"other_ads": 2}, 5, False, id="small, no name fits"),
        pytest.param("Oak Ltd", "Oak UK", {"since": 0}, 30, False, id="a newcomer's name"),
        pytest.param("Oak Ltd", "Oak UK", {"since": 0}, 31, True, id="counts after 30 days"),
        pytest.param("Oak Ltd", "Deals", {"other_ads": 51}, 5, True, id="it is the main account"),
        pytest.param("Oak Ltd", "Deals", {"other_ads": 51, "since": 1}, 5, False, id="too late"),
    ],
)
def test_whose_a_second_account_is(postgres, *, main_name, name, history, age_days, is_owners):
    store_account(postgres, "AR1", main_name, new_ads=0, other_ads=50)
    store_account(postgres, "AR2", name, new_ads=3, **history)

    assert attribute(postgres, Kind.ADS_LAUNCHED, LAUNCH, age_days).contributions == [
        ("AR2", 3, is_owners)
    ]


@pytest.mark.parametrize(
    ("third_party_ads", "stored", "examples_from"),
    [
        pytest.param(2, [], "AR1", id="half of the ads are the owner's"),
        pytest.param(3, [], "AR2", id="most are a third party's"),
        pytest.param(3, [Contribution("AR1", 2, is_owners=False)], "AR2", id="all are"),
        pytest.param(2, [Contribution("AR2", 2, is_owners=True)], "AR1", id="none are"),
    ],
)
def test_examples_come_from_the_majority(postgres, third_party_ads, stored, examples_from):
    store_account(postgres, "AR1", "Oak Ltd", new_ads=2, other_ads=50)
    store_account(postgres, "AR2", "Deals", new_ads=third_party_ads)
    change = VolumeChange(1, 4, LAUNCH.started, shares=stored)

    shares, advertiser_id, creative_ids = attribute(postgres, Kind.ADS_LAUNCHED, change)

    assert {advertiser_id, *(key.split()[0] for key in creative_ids)} == {examples_from}
    assert set(stored) <= set(shares)  # A stored classification is kept.
