"""Single rows out of order and ads that are listed late cost a refresh nothing."""

from datetime import timedelta

import pytest

from fixtures.emulator.behaviour import Behaviour
from ppcfetch.archive.ad import Query
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.passes import checkpoint_after
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.settings import Settings
from tests.support.archives.emulated import NOW, InProcess
from tests.unit.checks.paging.test_checkpoint import after, at, down_to, page


def walk(until=None, fault=None):
    """Return when each ad that a check finds was last shown, and its number of requests."""
    emulator, found, checkpoint = InProcess(), {}, Checkpoint(until=until)
    emulator.calls.behave("searches", Behaviour(fault=fault))
    client = ArchiveClient("http://127.0.0.1", connect=emulator.connect, now=lambda: NOW)
    while not checkpoint.ended:
        one = client.page(Query(DomainName("ads-3000.example")), checkpoint.cursor)
        found |= {ad.creative_id: ad.last_shown for ad in one.ads}
        checkpoint = checkpoint_after(checkpoint, one)
    return found, len(emulator.requests)


@pytest.mark.parametrize("stray", [500, 0])
def test_a_stray_row_in_any_place_neither_ends_a_refresh_nor_makes_it_endless(stray):
    for place in range(20):
        ages = list(range(10, 30))
        ages[place] = stray

        checkpoint = after(page(ages[:10]), page(ages[10:]), start=down_to(100))

        assert (checkpoint.until, checkpoint.lap, checkpoint.ended) == (at(100), 0, False)


@pytest.mark.parametrize("ages", [range(200, 100, -1), [110, 120] * 50, range(100)])
def test_a_reversed_mixed_or_repeated_page_still_breaks_the_order(ages):
    assert after(page(range(100)), page(ages), start=down_to(900)).dirty


@pytest.mark.proof
@pytest.mark.parametrize("fault", ["stray_row", "stray_last_row"])
def test_stray_rows_change_neither_the_ads_nor_the_cost_of_a_refresh(fault):
    until = NOW - timedelta(days=3)
    (usual, cost), (found, requests) = walk(until), walk(until, fault)

    assert (found.keys(), requests) == (usual.keys(), cost)


@pytest.mark.proof
def test_the_default_overlap_finds_ads_that_were_listed_72_hours_late():
    known, _ = walk(fault="late_ads")
    mark = max(filter(None, known.values()))

    short, _ = walk(mark - timedelta(days=1))
    default, _ = walk(mark - Settings().depth.overlap)

    assert len(known | short) < len(known | default) == 3000
