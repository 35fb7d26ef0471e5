"""The worker job that searches the ad archive for a name and caches the suggestions."""

import json
from collections.abc import Iterator
from dataclasses import asdict
from functools import partial
from typing import Protocol

from sqlalchemy import Connection, Engine

from ppcfetch.archive.suggestions import Suggestions
from ppcfetch.checks.paging.fetch_page import ArchiveAccess, ask_archive
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.worker_ports import JobRun


class NameSearchPort(Protocol):
    """The archive's search by name."""

    def suggestions(self, text: str, *, via: str, expects_some: bool = False) -> Suggestions:
        """Return what the archive suggests. Raises: what `Archive.page` raises."""
        ...


def fetch_suggestions(
    run: JobRun,
    *,
    names: NameSearchPort,
    access: ArchiveAccess,
    database: Engine,
    steps: JobStepStore,
) -> Iterator[None]:
    """Update the cached suggestions, unless the search has been deleted or has a newer job.

    The task's only key is `id`, the search's ID in `suggestions`. The checkpoint stays empty.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    row_id = run.lease.job.task["id"]
    query = t"""
        SELECT text, advertisers <> '[]' OR cardinality(domains) > 0 AS had_results
        FROM suggestions
        WHERE id = {row_id} AND job_id = {run.lease.job.id}
    """
    with translate_db_errors(), database.connect() as connection:
        search = run_sql(connection, query).one_or_none()
    if search is None:
        steps.save(run, {}, ended=True)
        return
    request = partial(names.suggestions, search.text, expects_some=search.had_results)
    result = yield from ask_archive(run, request, access=access)
    steps.save(run, {}, write=partial(_store, row_id=row_id, result=result), ended=True)


def _store(connection: Connection, row_id: int, result: Suggestions) -> None:
    advertisers = json.dumps([asdict(advertiser) for advertiser in result.advertisers])
    statement = t"""
        UPDATE suggestions
        SET read_at = clock_timestamp(),
            truncated = {result.truncated},
            domains = CAST({list(result.domains)} AS text[]),
            advertisers = CAST({advertisers} AS jsonb)
        WHERE id = {row_id}
    """
    run_sql(connection, statement)
