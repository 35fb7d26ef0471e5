"""Which ads are candidates for a domain's examples, in a period from day 0 to day 29."""

from datetime import date, timedelta
from typing import NamedTuple

import pytest

from ppcfetch.reports.card_candidates import read_candidates
from ppcfetch.reports.period import ReportPeriod
from tests.support.rows import insert, insert_ad, insert_verdict

OAK = "oak.example"
JUNE = ReportPeriod(date(2026, 6, 1), date(2026, 6, 30))
OWNER, RESELLER = "AR1", "AR2"


class Ad(NamedTuple):
    first_day: int
    last_day: int
    headline: str | None = None
    advertiser: str = OWNER


def candidates(rig, ads, *, for_report):
    """Store the ads with the IDs a, b, c and so on, and return the candidates."""
    insert_verdict(rig, OAK, OWNER, "own")
    insert_verdict(rig, OAK, RESELLER, "other")
    for creative_id, ad in zip("abcdefghijk", ads, strict=False):
        first, last = (JUNE.start + timedelta(days=day) for day in (ad.first_day, ad.last_day))
        key = {"domain": OAK, "advertiser_id": ad.advertiser, "creative_id": creative_id}
        insert_ad(rig, **key, first_shown=first, last_shown=last)
        insert(rig, "ad_content", **key, headline=ad.headline)
    with rig.engine.connect() as connection:
        found = read_candidates(connection, [OAK], JUNE, None, clients=(), for_report=for_report)
    return found[OAK]


def ids(keys):
    return "".join(creative_id for _domain, _advertiser, creative_id in keys)


NEWEST = {
    "the newest comes first": ([Ad(1, 9, "A"), Ad(2, 9, "B")], "ba", "ba"),
    "one for each headline": ([Ad(1, 9, "A"), Ad(2, 9, "A")], "b", "b"),
    "only in the period": ([Ad(-9, -1, "A"), Ad(-9, 0, "B"), Ad(30, 31, "C")], "b", "b"),
    "only the owner's": ([Ad(1, 9, "A"), Ad(2, 9, "B", RESELLER)], "a", "a"),
    "content is preferred": ([Ad(1, 9, "A"), Ad(2, 9)], "a", "a"),
    "a report does without content": ([Ad(1, 9), Ad(2, 9)], "", "b"),
    "at most ten": ([Ad(-day, 9, f"A{day}") for day in range(11)], "abcdefghij", "abcdefghij"),
}


@pytest.mark.quick_cases("the newest comes first-False")
@pytest.mark.parametrize("for_report", [False, True])
@pytest.mark.parametrize(("ads", "on_page", "in_report"), NEWEST.values(), ids=NEWEST)
def test_the_newest(postgres, *, ads, on_page, in_report, for_report):
    found = candidates(postgres, ads, for_report=for_report)

    assert ids(found.newest) == (in_report if for_report else on_page)
    assert bool(found.longest_running) == for_report


LONGEST = {
    "the three longest": ([Ad(1, 9), Ad(1, 8), Ad(-50, 0), Ad(1, 7)], "cab"),
    "days after the period do not count": ([Ad(20, 90), Ad(0, 15)], "ba"),
    "content breaks a tie": ([Ad(1, 9), Ad(1, 9, "B")], "ba"),
    "only in the period": ([Ad(-90, -1), Ad(1, 2)], "b"),
    "only the owner's": ([Ad(1, 2), Ad(1, 9, advertiser=RESELLER)], "a"),
}


@pytest.mark.proof
@pytest.mark.parametrize(("ads", "expected"), LONGEST.values(), ids=LONGEST)
def test_the_longest_running(postgres, ads, expected):
    found = candidates(postgres, ads, for_report=True)

    assert (ids(found.longest_running), found.longest_id) == (expected, expected[0])


@pytest.mark.proof
@pytest.mark.parametrize(("domain_ads", "longest_id"), [(5_000, "a"), (5_001, "")])
def test_a_large_domains_longest_ad_is_unproven_behind_1000_ended_ads(
    postgres, domain_ads, longest_id
):
    insert(postgres, "domains", domain=OAK, ads=domain_ads)
    postgres.run("""
        INSERT INTO ads (domain, advertiser_id, creative_id, format, first_shown, last_shown,
            preview_kind, first_fetch_id, last_fetch_id)
        SELECT 'oak.example', 'AR1', n, 1, '2025-01-01', '2025-02-01', 0, 1, 1
        FROM generate_series(1, 1000) n
    """)

    found = candidates(postgres, [Ad(1, 9)], for_report=True)

    assert (ids(found.longest_running), found.longest_id) == ("a", longest_id)
