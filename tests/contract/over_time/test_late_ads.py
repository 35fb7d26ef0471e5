"""Ads that the archive lists late, through real checks and for every reader."""

import re
from datetime import date, timedelta

import pytest

from fixtures.emulator.listings import DomainListing, ListedAd
from tests.contract.over_time.year.installation import Person
from tests.support.replay.output import mail_text, page_text
from tests.support.replay.player import open_player

pytestmark = pytest.mark.proof

SHOP, OWNER, STRANGER = "fernhill.example", "Fernhill Ltd", "Magpie Media"
MONDAY = date(2025, 6, 30)
PAGE = f"/domains/{SHOP}"


def ad(number, age, by=OWNER, stopped=0, **words):
    days = {"first_day": MONDAY - timedelta(age), "last_day": MONDAY - timedelta(stopped)}
    return ListedAd(number=number, advertiser=by, **days, **words)


def check(player, days_ago, *late):
    old = [ad(n, 200, by, days_ago, headline="Sofas") for n, by in enumerate((OWNER, STRANGER))]
    listing = DomainListing(domain=SHOP, ads=(*old, *late))
    mails = player.play_day(MONDAY - timedelta(days_ago), [listing], client=SHOP)
    return " ".join(" ".join(map(mail_text, mails)).split())


def new_ads(person):
    events = person.get("/api/v1/news?after=0").json["events"]
    return sorted((one["day"], one["ads"]) for one in events if one["kind"] == "new_ads")


@pytest.fixture
def player(empty_database_url, redis_url):
    with open_player(empty_database_url, redis_url) as player:
        check(player, 1)
        query = "SELECT advertiser_id FROM advertisers WHERE name = :name"
        [(stranger,)] = player.site.run(query, name=STRANGER)
        player.person.post(f"{PAGE}/verdicts", advertiser=stranger, verdict="other")
        yield player


@pytest.mark.soak
@pytest.mark.parametrize("age", [100, 12])
def test_a_late_ad_of_somebody_else_warns_everywhere_with_its_true_date(player, age):
    outsider = Person(player.site, "bob", operator=False)
    outsider.post("/lists", name="His", domains=SHOP, watch=1)
    late = ad(7, age, STRANGER)

    mail = check(player, 0, late, ad(8, 100, STRANGER, stopped=5))

    warning = rf"{STRANGER},? has 1 new ad( for \S+)?, first shown on {late.first_day:%-d %b}"
    assert re.search(warning, mail)
    for path in ("/", PAGE, player.list_path):
        assert re.search(warning, page_text(player.person.get(path))), path
    assert "No new ads" not in page_text(player.person.get(f"{PAGE}/fetches/2"))
    assert new_ads(player.person) == [(str(late.first_day), 1)]
    assert new_ads(outsider) == ([(str(late.first_day), 1)] if age <= 30 else [])
    assert player.searches == {SHOP: 2}


def test_an_ad_is_new_for_30_days_and_those_that_have_stopped_make_one_row(player):
    stopped = [ad(10 + n, 20, stopped=10, headline=f"Rugs From £{40 + n}") for n in range(12)]
    edge = ad(7, 30, headline="Beds From £300"), ad(8, 31, headline="Desks From £200")

    mail = check(player, 0, *edge, *stopped)

    assert new_ads(player.person) == [("2025-05-31", 1), ("2025-06-10", 12)]
    assert "13 new ads" in page_text(player.person.get(f"{PAGE}/fetches/2"))
    assert re.findall("advertises: “(.*?)”", mail) == ["Beds From £300"]
    assert "launched 12 text ads on 10 June" in mail


@pytest.mark.soak
def test_a_list_that_breaks_off_still_warns_of_somebody_else(player):
    listing = DomainListing(domain=SHOP, ads=(ad(7, 100, STRANGER),), withheld=2)

    [mail] = player.play_day(MONDAY, [listing], client=SHOP)

    assert "list of ads keeps breaking off" in page_text(player.person.get(PAGE))
    for told in (" ".join(mail_text(mail).split()), page_text(player.person.get("/"))):
        assert re.search(rf"{STRANGER},? has 1 new ad", told)
        assert "left the archive" not in told
