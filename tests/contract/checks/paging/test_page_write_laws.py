"""Counters equal a recount, whatever the pages contain and however many jobs save at once."""

import random
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from threading import Barrier

import pytest
from sqlalchemy import Engine

from ppcfetch.archive.ad import Ad, AdFormat, ArchivePage, Preview, PreviewKind
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.queue.lease import Lease
from tests.contract.pages_rig import NOON, ad, lease_of, page, rows, walk, write
from tests.contract.recount import drift

DAY = timedelta(days=1)
PREVIEWS = [
    Preview(PreviewKind.NONE),
    Preview(PreviewKind.SCRIPT, "https://scripts.example/?sig=1"),
    Preview(PreviewKind.IMAGE, "https://pictures.example/1", 300, 200),
    Preview(PreviewKind.IMAGE, "https://pictures.example/2", 300, 250),
]


def any_ad(draw: random.Random, ads: int) -> Ad:
    """Return an ad that has probably been seen before, with other values."""
    number = draw.randrange(ads)
    first = draw.choice([None, NOON - draw.randrange(9) * DAY])
    last = draw.choice([None, NOON + draw.randrange(9) * DAY, NOON - draw.randrange(12) * DAY])
    return ad(
        number,
        advertiser_id=f"AR{number % 5:02}",
        advertiser_name=draw.choice([None, "Shoes Ltd", "Shoes & Sons"]),
        format=draw.choice(list(AdFormat)),
        first_shown=first,
        last_shown=last,
        days_shown=draw.choice([None, draw.randrange(9)]),
        preview=draw.choice(PREVIEWS),
    )


def any_pages(draw: random.Random, *, count: int, ads: int) -> list[ArchivePage]:
    """Return the pages of a check; ads can appear more than once."""
    made = [page(*(any_ad(draw, ads) for _ in range(draw.randrange(12)))) for _ in range(count)]
    return [*made[:-1], replace(made[-1], next_cursor=None)]


@pytest.mark.quick_cases("1")
@pytest.mark.ci_cases("0", "1")
@pytest.mark.parametrize("seed", range(12))
def test_counters_equal_a_recount(engine: Engine, seed: int) -> None:
    draw = random.Random(seed)

    for _ in range(4):
        for domain in ("shoes.example", "hats.example"):
            walk(engine, lease_of(engine, domain), any_pages(draw, count=4, ads=25))
            assert drift(engine) == {}


@pytest.mark.proof
def test_concurrent_writes_of_shared_advertisers_neither_deadlock_nor_miscount(
    engine: Engine,
) -> None:
    domains = ["shoes.example", "hats.example", "boots.example", "socks.example"]
    leases = [lease_of(engine, domain) for domain in domains]
    together = Barrier(len(leases))

    def write_all(number: int, lease: Lease) -> None:
        draw = random.Random(number)
        pages = PostgresPages(engine)
        together.wait()
        for each in any_pages(draw, count=30, ads=40):
            lease = replace(lease, job=write(pages, lease, each).job)

    with ThreadPoolExecutor(len(leases)) as threads:
        list(threads.map(write_all, range(len(leases)), leases))

    assert drift(engine) == {}
    assert {r["state"] for r in rows(engine, "SELECT state FROM fetches")} == {"done"}
    assert {r["pages"] for r in rows(engine, "SELECT pages FROM fetches")} == {30}
