"""One bad reply changes nothing: whichever it is, wherever it comes, in any check at any source.

`make soak` runs all cases.
"""

from itertools import product as cross
from random import Random
from typing import NamedTuple

import pytest

from ppcfetch.days import archive_day
from ppcfetch.events.activity import count_queued
from tests.contract.over_time.bad_replies import BAD_REPLIES, Spoiler
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account, ShopArchive
from tests.contract.over_time.test_watches import SHOP, grow
from tests.support.archives.emulated import SEED
from tests.support.archives.sources import REAL_SOURCES
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

SETTINGS = {
    "first": {},
    "read_all": {"ask_above_pages": 2},
    "short": {},
    "full": {"full_walk_days": 1},
}
PLACES = {"first": 0, "early": 1, "late": -2, "last": -1}
"""Among the requests of the clean check. The last is often the second look at the top."""
RESULT = {
    "ads": "SELECT creative_id, first_shown, last_shown, last_fetch_id FROM ads ORDER BY 1",
    "checks": "SELECT state, kind, found, new, unseen, is_doubted FROM fetches ORDER BY id",
    "domain": "SELECT ads, walked_ads, total_lower, total_upper, mark FROM domains",
    "count": "SELECT running_ads, checked_on FROM domain_activity",
    "news": "SELECT kind, day, ads, advertiser_id, is_news FROM events ORDER BY 1, 2, 3, 4",
}


class Case(NamedTuple):
    source: str
    check: str
    reply: str
    place: str
    pace: str


CASES = list(map(Case._make, cross(REAL_SOURCES, SETTINGS, BAD_REPLIES, PLACES, ("fast", "slow"))))
ALWAYS = [
    Case("serpapi", "first", "no_cursor", "early", "slow"),
    Case("serpapi", "read_all", "unknown_error", "first", "fast"),
    Case("google", "short", "no_results", "first", "slow"),
]
OTHERS = [case for case in CASES if case not in ALWAYS]
SAMPLE = sample(Random(1).sample(OTHERS, 4), soak=OTHERS)


def play(start, source, check, faults, *, is_slow=False, ads=550):
    """Run a check for up to an hour; return what is stored, and the `Spoiler` with its counts."""
    site = start(source, SETTINGS[check] | {"archive_requests_per_second": 1})
    site.shops[SHOP] = [Account(ads, min(ads, 350))]
    if check != "first":
        site.look_up(SHOP)
        finish(site)
    if check in {"short", "full"}:
        site.worker.passes(2 * DAY)
        site.emulator.calls.archive = ShopArchive(SEED, archive_day(site.now), site.shops)
        site.read_account()
        grow(site, 7)
    spoiler, billed = Spoiler(site, source, SHOP, faults, is_slow=is_slow), site.billed
    if check == "read_all":
        assert site.states() == {SHOP: "partial"}
        shown = site.press(SHOP)
    else:
        shown = site.look_up(SHOP)
    finish(site)
    assert shown is None or site.billed - billed <= shown
    if is_slow:
        assert site.postgres.run("""
            SELECT count(*) = count(DISTINCT fence) FROM page_log
            WHERE job_id = (SELECT max(job_id) FROM fetches)
        """) == [(True,)]
    return {name: site.postgres.run(query) for name, query in RESULT.items()}, spoiler


def finish(site):
    end = site.now + HOUR
    while (wait := site.worker.work()) is not None and site.now + wait < end:
        site.worker.passes(max(wait, HOUR / 120))
    count_queued(site.worker.engine, DAY)


@pytest.fixture(scope="module")
def clean_checks():
    return {}


@pytest.mark.ci_cases("serpapi-first-no_cursor-early-slow")
@pytest.mark.parametrize("case", [*ALWAYS, *SAMPLE], ids="-".join)
def test_one_bad_reply_changes_nothing_and_costs_at_most_two_searches(start, clean_checks, case):
    kind = case.source, case.check
    if kind not in clean_checks:
        clean_checks[kind] = play(start, *kind, {})
    expected, clean = clean_checks[kind]
    last_check = expected["checks"][-1]
    assert last_check[:2] == ("done", "refresh" if case.check == "short" else "full")
    assert all(expected.values())
    request = range(1, clean.for_domain + 1)[PLACES[case.place]]

    result, spoiled = play(start, *kind, {request: case.reply}, is_slow=case.pace == "slow")

    assert result["checks"] == expected["checks"]
    assert result == expected
    assert clean.searches <= spoiled.searches <= clean.searches + 2


@pytest.mark.ci_cases("100-2")
@pytest.mark.parametrize(("ads", "searches"), [(100, 2), (199, 2), (200, 3), (201, 3)])
def test_only_a_list_that_ends_on_a_full_page_costs_a_repeat(start, ads, searches):
    result, clean = play(start, "serpapi", "first", {}, is_slow=True, ads=ads)

    assert result["checks"][0][:4] == ("done", "full", ads, ads)
    assert result["domain"][0].mark is not None
    assert clean.searches == searches


def test_a_cursor_that_is_missing_twice_leaves_a_gap(start):
    result, spoiled = play(start, "serpapi", "first", dict.fromkeys((2, 3), "no_cursor"))

    assert (result["checks"][0][:3], spoiled.searches) == (("partial", "full", 200), 3)


@pytest.mark.soak
def test_a_cursor_that_is_missing_at_the_ceiling_is_asked_for_by_read_all(start):
    site = start("serpapi", SETTINGS["read_all"])
    site.shops[SHOP] = [Account(350, 50)]
    Spoiler(site, "serpapi", SHOP, {2: "no_cursor"})
    site.look_up(SHOP)
    assert site.postgres.run("SELECT state, found FROM fetches") == [("partial", 200)]

    site.press(SHOP)
    finish(site)

    assert site.postgres.run("SELECT state, found FROM fetches") == [("done", 350)]
    assert site.billed == 5
