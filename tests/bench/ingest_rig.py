"""Save archive answers from memory, compared with a plain COPY of the same rows."""

import json
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from itertools import islice
from time import perf_counter
from typing import Any

import psycopg
from sqlalchemy import Engine, text

from ppcfetch.archive.ad import Query
from ppcfetch.archive.ad_codes import FORMAT_CODES, PREVIEW_CODES
from ppcfetch.archive.wire.page import read_page
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.walk.checkpoint import Checkpoint, checkpoint_after
from ppcfetch.fetching.walk.postgres.page_write import PostgresPages
from tests.contract.pages_rig import lease_of
from tests.support.archives import emulated
from tests.support.archives.answers import NOW

DAY = timedelta(days=1)
TYPES = (
    *("text", "text", "text", "int2", "timestamptz", "timestamptz", "int4"),
    *("int2", "text", "int4", "int4", "int8", "int8", "int8", "timestamptz"),
)
"""The types of the columns of `ads`, in order."""


@dataclass(frozen=True, slots=True)
class Speed:
    """Rows per second of the product and of the plain COPY."""

    ours: float
    floor: float

    def __str__(self) -> str:
        """Return a line for the report."""
        rates = f"{self.ours:,.0f} against {self.floor:,.0f} rows a second"
        return f"{self.ours / self.floor:.2f} of a bare COPY ({rates})"


def answers(domain: str, count: int) -> list[bytes]:
    """Return the first pages of a domain as the archive sends them; none of them is the last."""
    return list(islice(emulated.answers(domain), count))


def a_day_before(body: bytes) -> bytes:
    """Return the answer of the day before: every ad was last shown a day earlier."""
    answer = json.loads(body)
    for row in answer["1"]:
        if "7" in row:
            row["7"]["1"] = str(int(row["7"]["1"]) - int(DAY.total_seconds()))
    return json.dumps(answer, separators=(",", ":")).encode()


class Pipeline:
    """One fetch of a domain, which reads and saves each answer in its own transaction."""

    def __init__(self, engine: Engine, domain: str) -> None:
        self._pages = PostgresPages(engine)
        self._lease = lease_of(engine, domain)
        self.new = 0

    def store(self, body: bytes) -> None:
        """Read an answer and save its page."""
        job = self._lease.job
        before = Checkpoint.from_json(job.checkpoint)
        page = read_page(body, now=NOW, query=Query(DomainName(job.subject)))
        progress = self._pages.write_page(self._lease, page, checkpoint_after(before, page))
        self._lease = replace(self._lease, job=progress.job)
        self.new += progress.new


class BareCopy:
    """Copies the same rows into a table with the same indexes, with one commit per page."""

    def __init__(self, connection: psycopg.Connection[Any]) -> None:
        self._connection = connection
        connection.execute("DROP TABLE IF EXISTS twin")
        connection.execute("CREATE TABLE twin (LIKE ads INCLUDING ALL)")
        connection.commit()

    def store(self, rows: Sequence[tuple[object, ...]]) -> None:
        """Copy a page of rows and commit."""
        with self._connection.cursor().copy("COPY twin FROM STDIN (FORMAT binary)") as copy:
            copy.set_types(TYPES)
            for row in rows:
                copy.write_row(row)
        self._connection.commit()


def rows_of(body: bytes, domain: str) -> list[tuple[object, ...]]:
    """Return the ads of an answer as rows of the table."""
    return [
        (
            *(domain, ad.advertiser_id, ad.creative_id, FORMAT_CODES[ad.format]),
            *(ad.first_shown, ad.last_shown, ad.days_shown),
            *(PREVIEW_CODES[ad.preview.kind], ad.preview.url),
            *(ad.preview.width, ad.preview.height, 1, 1, None, None),
        )
        for ad in read_page(body, now=NOW).ads
    ]


def race(pipeline: Pipeline, bare: BareCopy, bodies: Sequence[bytes], domain: str) -> Speed:
    """Save all answers both ways, page by page in turn, so that both are slowed down equally."""
    ours = floor = 0.0
    count = 0
    for body in bodies:
        rows = rows_of(body, domain)
        count += len(rows)
        begun = perf_counter()
        bare.store(rows)
        between = perf_counter()
        pipeline.store(body)
        floor += between - begun
        ours += perf_counter() - between
    return Speed(count / ours, count / floor)


def complete_fetches(engine: Engine) -> None:
    """End all fetches, so that the next one of a domain is new."""
    with engine.begin() as connection:
        connection.execute(text("UPDATE jobs SET state = 'done'"))
        connection.execute(text("UPDATE fetches SET state = 'done'"))
