"""What is new on domains, on the real database."""

import re
from collections.abc import Sequence
from datetime import datetime, timedelta
from functools import cache
from typing import Any

import pytest
from sqlalchemy import Engine, text

from ppcfetch.archive.ad import Ad
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.days import PACIFIC
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.grouping.ranking import group_events, merge
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events
from ppcfetch.queue.job import JobState
from ppcfetch.text.folding import wording_key
from ppcfetch.watches.domain_status import DomainStatus
from tests.contract.pages_rig import ad, fetched, lease_of, page, walk
from tests.support.told import Told, read_told
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
SHOES = DomainName("shoes.example")
HATS = DomainName("hats.example")


@cache
def today() -> datetime:
    return datetime.now(PACIFIC)


@pytest.fixture(autouse=True)
def _own_today() -> None:
    today.cache_clear()


def ago(days: float) -> datetime:
    return today() - days * DAY


def started(days: float, number: int, **values: Any) -> Ad:
    """Return an ad that was first shown that many days ago, and last today."""
    return ad(number, **{"first_shown": ago(days), "last_shown": today(), **values})


def run(engine: Engine, statement: str, **values: object) -> None:
    with engine.begin() as connection:
        connection.execute(text(statement), values)


def checked(engine: Engine, days: float, *ads: Ad, domain: DomainName = SHOES) -> None:
    """Check a domain to its end, that many days ago."""
    fetched(engine, *ads, domain=domain.name, at=ago(days))


def half_checked(engine: Engine, days: float, *ads: Ad) -> None:
    """Begin a check that fails after its first page."""
    lease = lease_of(engine)
    walk(engine, lease, [page(*ads)])
    run(engine, "UPDATE jobs SET state = :dead WHERE id = :id", dead=JobState.DEAD, id=lease.job.id)
    run(
        engine,
        "UPDATE fetches SET state = 'partial', finished_at = :then WHERE job_id = :id",
        then=ago(days),
        id=lease.job.id,
    )
    run(engine, "UPDATE domains SET attempted_at = :then", then=ago(days))


def says(engine: Engine, headline: str, *numbers: int, domain: DomainName = SHOES) -> None:
    """Store what some ads say, and let a sweep pass."""
    run(
        engine,
        "INSERT INTO ad_content (domain, advertiser_id, creative_id, state, headline, wording)"
        " SELECT domain, advertiser_id, creative_id, 'read', :headline, :wording FROM ads"
        " WHERE domain = :domain AND creative_id = ANY(:ids)",
        headline=headline,
        wording=wording_key(headline, None),
        domain=domain.name,
        ids=[f"CR{number:04}" for number in numbers],
    )
    judge_now(engine)


def since(catalogue: Catalogue, days: float, domain: DomainName = SHOES) -> Told:
    return catalogue.read(read_told, domain, ago(days))


def numbers(news: Told) -> Sequence[int]:
    new = (key for one in news.events if one.new_ads for key in one.creative_ids)
    return sorted(int(key.removeprefix("CR")) for key in new)


def headline(news: Told) -> str:
    return str(next(iter(news.lines), "Nothing new"))


def test_every_new_ad_is_news_once_and_no_other(engine: Engine, catalogue: Catalogue) -> None:
    """However often somebody looks, and whatever the checks in between went through."""
    assert since(catalogue, 9).status == DomainStatus(SHOES, None, None)
    half_checked(engine, 30, started(60, 1))
    failing = since(catalogue, 40).status
    assert (failing.compared, failing.failing_since) == (None, ago(30))

    checked(engine, 20, started(60, 1), started(22, 2))
    first, _events, _lines, data = since(catalogue, 40)
    assert (first.checked_at, first.compared, data["new_ads"]) == (ago(20), None, 1)
    assert (first.active, first.failing_since) == (2, None)

    checked(engine, 10, started(11, 3), started(300, 4), started(9, 5, first_shown=None))
    half_checked(engine, 8, started(8, 6))
    checked(engine, 6, started(8, 6), started(7, 7))
    half_checked(engine, 4, started(5, 8))
    half_checked(engine, 3)
    walk(engine, lease_of(engine), [page(started(1, 9))])

    visits = [19, 9, 7, 5, 0]
    assert [numbers(since(catalogue, days)) for days in visits] == [
        [3, 6, 7],
        [6, 7],
        [6, 7],
        [],
        [],
    ]
    assert numbers(since(catalogue, 40)) == [2, 3, 6, 7]
    assert [since(catalogue, days).status.compared for days in visits[1:4]] == [
        ago(10),
        ago(10),
        ago(6),
    ]
    assert {since(catalogue, days).status.failing_since for days in visits} == {ago(4)}


def test_an_almost_empty_answer_is_no_news(engine: Engine, catalogue: Catalogue) -> None:
    checked(engine, 9, *(started(60, number) for number in range(40)))
    checked(engine, 3, started(4, 99))

    news = since(catalogue, 8)

    assert (news.status.checked_at, news.events, news.status.failing_since) == (ago(9), [], ago(3))


def test_advertisers_come_and_go(engine: Engine, catalogue: Catalogue) -> None:
    """One that the archive lists late is new, although its ads are not."""
    gone = {"advertiser_id": "AR02", "last_shown": ago(35)}
    known = [started(60, 1), started(60, 2, **gone), started(12, 3, advertiser_id="AR03")]
    checked(engine, 10, *known)
    new = [
        started(3, 4, advertiser_id="AR03"),
        started(3, 5, advertiser_id="AR04", advertiser_name="Shoes Online Ltd"),
        started(3, 6, advertiser_id="AR05", advertiser_name="Summit Resale"),
        started(2, 7, advertiser_id="AR05", advertiser_name="Summit Resale"),
        started(3, 8, advertiser_id="AR06"),
        started(80, 9, advertiser_id="AR06"),
    ]
    checked(engine, 1, *new)

    news = since(catalogue, 5)

    assert [one["id"] for one in news.data["new_advertisers"]] == ["AR05", "AR04", "AR06"]
    assert news.data["new_advertisers"][0]["active_ads"] == 2
    assert [one["id"] for one in news.data["gone_quiet"]] == ["AR02"]
    assert (news.data["new_ads"], news.status.quiet, news.status.active) == (5, 1, 8)


@pytest.mark.soak
def test_a_wording_is_new_if_only_new_ads_have_it(engine: Engine, catalogue: Catalogue) -> None:
    checked(engine, 10, started(60, 1, last_shown=ago(4)), started(60, 2))
    checked(engine, 1, *(started(3, number) for number in range(3, 9)), started(300, 9))
    says(engine, "Desk Lamps From $29", 1)
    says(engine, "Free Returns", 2, 3)
    says(engine, "Winter Sale", 8, 9)
    says(engine, "Desk Lamps From $24", 4, 5)
    says(engine, "We Sell Gift Cards", 6)

    news = since(catalogue, 5)

    found = [(one["text"], one["replaces"]) for one in news.data["new_wordings"]]
    assert found == [("We Sell Gift Cards", None), ("Desk Lamps From $24", "Desk Lamps From $29")]
    assert [one["ads"] for one in news.data["new_wordings"]] == [1, 2]
    assert re.fullmatch(
        r"Shoes cut a price from \$29 to \$24 .*\(unconfirmed\)", str(news.lines[1])
    )


@pytest.mark.soak
def test_a_wording_is_no_news_while_an_older_active_ad_is_unread(engine, catalogue):
    checked(engine, 10, started(60, 1), started(300, 2, last_shown=ago(100)))
    checked(engine, 1, started(3, 3), started(3, 4), started(3, 5))
    says(engine, "Winter Coats", 3, 4)
    says(engine, "We Sell Gift Cards", 5)
    assert headline(since(catalogue, 5)) == "3 new ads"

    run(engine, "INSERT INTO pictures (hash, body, width, height) VALUES (sha256(''), '', 1, 1)")
    run(
        engine,
        "INSERT INTO ad_content (domain, advertiser_id, creative_id, state, to_transcribe, picture)"
        " SELECT domain, advertiser_id, creative_id, 'read', true, sha256('') FROM ads"
        " WHERE creative_id = 'CR0001'",
    )
    judge_now(engine)
    assert not since(catalogue, 5).data["new_wordings"]

    run(engine, "DELETE FROM ad_content WHERE to_transcribe")
    says(engine, "Winter Coats", 1)
    [new] = since(catalogue, 5).data["new_wordings"]
    assert new["text"] == "We Sell Gift Cards"


@pytest.mark.soak
def test_the_weightiest_news_come_first(engine: Engine, catalogue: Catalogue) -> None:
    """Each domain had one ad, and has another since."""
    stranger = {"advertiser_id": "AR07", "advertiser_name": "Summit Resale"}
    own = {"advertiser_id": "AR08", "advertiser_name": "Owner Ltd"}
    second: dict[str, Sequence[Ad]] = {
        "nothing.example": [],
        "ads.example": [started(2, 4), started(2, 3)],
        "words.example": [started(2, 2)],
        "owner.example": [started(2, 2, **own)],
        "unknown.example": [started(2, 2, **stranger)],
        "other.example": [started(2, 2, **stranger)],
    }
    for name, ads in second.items():
        checked(engine, 9, started(20, 1), domain=DomainName(name))
        checked(engine, 1, *ads, domain=DomainName(name))
    says(engine, "Free Returns", 1, domain=DomainName("words.example"))
    says(engine, "We Sell Gift Cards", 2, domain=DomainName("words.example"))
    says(engine, "Free Returns", 4, domain=DomainName("ads.example"))
    run(
        engine,
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, by_operator)"
        " VALUES ('other.example', 'AR07', 'other', 1, true),"
        " ('owner.example', 'AR08', 'own', 1, true)",
    )

    ranked = merge(catalogue.read(read_events, second, EventFilter(known_after=ago(5))))
    found = [since(catalogue, 5, DomainName(name)) for name in reversed(second)]

    assert list(group_events(ranked, lambda one: one.domain.name)) == list(reversed(second))[:5]
    assert [news.data["is_warning"] for news in found] == [True] + [False] * 5
    weekday = ago(2).strftime("%A")
    assert [headline(news) for news in found] == [
        f"Somebody else pays: Summit Resale, 1 ad since {weekday}",
        f"New advertiser: Summit Resale, 1 ad since {weekday}",
        f"New advertiser: Owner Ltd (own account), 1 ad since {weekday}",
        "words.example has a new message: “We Sell Gift Cards”, paid for by Shoes Ltd",
        "2 new ads",
        "Nothing new",
    ]


STRANGER = {"advertiser_id": "AR07", "advertiser_name": "Summit Resale"}


def told(catalogue, days):
    return [f"{one.prefix} {one.subject}".strip() for one in since(catalogue, days).lines]


def mark(engine):
    run(
        engine,
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, by_operator)"
        " VALUES ('shoes.example', 'AR07', 'other', 1, true)",
    )


def test_somebody_else_who_resumes_an_old_ad_is_a_warning_once(engine, catalogue):
    checked(engine, 10, started(200, 1), started(200, 2, last_shown=ago(90), **STRANGER))
    mark(engine)
    checked(engine, 6, started(200, 1), started(200, 2, **STRANGER))
    checked(engine, 2, started(200, 1), started(200, 2, **STRANGER))

    assert told(catalogue, 8) == ["Somebody else pays again: Summit Resale"]
    assert since(catalogue, 8).data["is_warning"]
    assert not since(catalogue, 4).events


@pytest.mark.quick
def test_new_ads_of_somebody_else_are_a_warning_with_the_name(engine, catalogue):
    checked(engine, 10, started(200, 1), started(200, 2, **STRANGER))
    mark(engine)
    checked(engine, 2, started(3, 3, **STRANGER))

    assert told(catalogue, 8) == ["Somebody else: Summit Resale"]
    assert since(catalogue, 8).data["is_warning"]


@pytest.mark.ci_cases("3")
@pytest.mark.parametrize("count", [3, 40])
def test_a_takedown_is_believed_at_the_second_check_and_news_goes_on(engine, catalogue, count):
    checked(engine, 20, *(started(60, number, **STRANGER) for number in range(count)))
    checked(engine, 16)
    assert not since(catalogue, 18).data["lost_ads"]

    checked(engine, 12)
    assert told(catalogue, 14) == [f"Takedown: {count} ads"]
    assert since(catalogue, 14).data["is_warning"]
    checked(engine, 8)
    assert not since(catalogue, 10).events

    checked(engine, 4, started(5, 99, **STRANGER))
    assert told(catalogue, 6) == ["Ads are back: 1 ad", "1 new ad"]


def test_one_empty_answer_between_good_ones_is_no_takedown(engine, catalogue):
    ads = [started(60, number) for number in range(40)]
    for days, found in ((20, ads), (16, ()), (12, ads), (8, ()), (4, ads)):
        checked(engine, days, *found)

    assert not since(catalogue, 18).events


def test_a_large_domain_reports_new_wordings_and_what_they_rest_on(engine, catalogue):
    run(engine, """INSERT INTO facts VALUES ('settings of workers', '{"PPCFETCH_PREVIEWS": 10}')""")
    checked(engine, 10, *(started(60, number) for number in range(13)))
    checked(engine, 1, started(3, 20))
    says(engine, "We Sell Gift Cards", 20)
    assert not since(catalogue, 5).data["new_wordings"]

    says(engine, "Free Returns", *range(9))

    assert headline(since(catalogue, 5)) == (
        "Shoes has a new message: “We Sell Gift Cards” (only about 10 of the recent ads are read)"
    )


@pytest.mark.soak
def test_an_old_wording_is_known_in_another_spelling_and_not_by_its_beginning(engine, catalogue):
    checked(engine, 10, *(started(400, number, last_shown=ago(300)) for number in range(30)))
    checked(engine, 1, started(3, 40), started(3, 41))
    says(engine, "WINTER coats!", 0)
    says(engine, "Winter Coats And Hats", *range(1, 30))
    says(engine, "Winter Coats", 40)
    says(engine, "Winter", 41)

    assert told(catalogue, 5) == [
        "Advertiser is back: Shoes Ltd",
        "Shoes added a variant: “Winter”",
    ]


def test_a_price_has_changed_even_while_the_old_one_runs(engine, catalogue):
    checked(engine, 10, started(60, 1, last_shown=ago(4)), started(60, 2))
    checked(engine, 1, started(3, 3))
    says(engine, "Desk Lamps From $29", 1, 2)
    says(engine, "Desk Lamps From $24", 3)

    assert told(catalogue, 5) == ["Shoes now also advertises “Desk Lamps From $24”", "1 new ad"]
