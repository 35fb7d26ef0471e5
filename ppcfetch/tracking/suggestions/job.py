"""The job that asks the archive for a name and keeps the answer."""

import json
from collections.abc import Iterator
from dataclasses import asdict
from functools import partial
from typing import Protocol

from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.suggestions import Suggestions
from ppcfetch.fetching.walk.fetch_page import ArchiveAccess, ask_archive
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.queue.postgres.kinds import Steps
from ppcfetch.queue.worker_ports import Run

_WANTED = text("""
SELECT text, advertisers <> '[]' OR cardinality(domains) > 0 AS had_some FROM suggestions
WHERE id = :id AND job_id = :job
""")

_STORE = text("""
UPDATE suggestions SET read_at = clock_timestamp(), truncated = :truncated,
    domains = CAST(:domains AS text[]), advertisers = CAST(:advertisers AS jsonb)
WHERE id = :id
""")


class Names(Protocol):
    """The archive's search by name."""

    def suggestions(self, text: str, *, via: str, expects_some: bool = False) -> Suggestions:
        """Return what the archive suggests. Raises: what `Archive.page` raises."""
        ...


def fetch_suggestions(
    run: Run, *, names: Names, access: ArchiveAccess, database: Engine, steps: Steps
) -> Iterator[None]:
    """Replace the kept answer, unless its text has been deleted or has a newer job.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    number = run.lease.job.task["id"]
    with translated(), database.connect() as connection:
        wanted = connection.execute(_WANTED, {"id": number, "job": run.lease.job.id}).one_or_none()
    if wanted is None:
        steps.save(run, {}, ended=True)
        return
    request = partial(names.suggestions, wanted.text, expects_some=wanted.had_some)
    found = yield from ask_archive(run, request, access=access)
    steps.save(run, {}, write=partial(_store, number=number, found=found), ended=True)


def _store(connection: Connection, number: int, found: Suggestions) -> None:
    values = {
        "id": number,
        "advertisers": json.dumps([asdict(one) for one in found.advertisers]),
        "domains": list(found.domains),
        "truncated": found.truncated,
    }
    connection.execute(_STORE, values)
