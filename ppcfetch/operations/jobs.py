"""Read-only queries on the job queue, for the operators' CLI and web console.

`JobViews` returns one job by ID, or a filtered page of jobs. A lease is a worker's expiring right
to run a job, and a dead job has failed permanently; see `ppcfetch.queue`.
"""

from dataclasses import dataclass, fields
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Engine, Row

from ppcfetch.ad_content.request import PREVIEWS
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import join_sql, run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState

_KIND_LABELS = {CHECK_JOB: _("check"), PREVIEWS: _("words and pictures")}


def describe_kind(kind: str) -> str:
    """Return the display label of a job kind. JSON and logs keep the stored name."""
    return _KIND_LABELS.get(kind, kind)


@dataclass(frozen=True, slots=True)
class JobView:
    """A snapshot of a row in `jobs`. A timestamp is None until its event has happened."""

    id: int
    kind: str
    subject: str
    """What the job is about, such as a domain."""
    pool: Pool
    state: JobState
    created_at: datetime
    due_at: datetime
    starts: int = 0
    """Runs since the last saved page that reported no outcome, as after a crash."""
    attempts: int = 0
    """Runs since the last saved page that reported an error."""
    pages: int = 0
    fence: int = 0
    """The serial number of the job's latest lease; informational only."""
    holder: str | None = None
    """The worker with the last lease, which began at `taken_at` and was renewed at `beat_at`."""
    taken_at: datetime | None = None
    beat_at: datetime | None = None
    progressed_at: datetime | None = None
    """When the last page of results was saved."""
    finished_at: datetime | None = None
    error: str | None = None
    discarded_at: datetime | None = None
    """When an operator discarded the dead job."""
    fetch_id: int | None = None
    """The check that the job performs, if any."""
    domain: str | None = None
    """The domain in the job's task, if any."""
    needs_consent: bool = False
    """Whether the job stopped at its limit of paid searches."""
    wait_reason: str | None = None
    """The machine-readable code of `error`; see `WaitReason`."""


@dataclass(frozen=True, slots=True)
class JobFilter:
    """Which jobs to list."""

    states: frozenset[JobState] = frozenset()
    """The states to include; empty means all."""
    pool: Pool | None = None
    domain: DomainName | None = None
    after: int | None = None
    """The ID of the last job on the previous page."""
    error: str | None = None
    """Only jobs whose error contains this text."""
    since: datetime | None = None
    """Only jobs that ended at or after this time."""
    only_undecided: bool = False
    """Only dead jobs that are neither discarded nor superseded by newer work."""


VIEW_COLUMNS = t"""
jobs.id, jobs.kind, jobs.subject, jobs.pool, jobs.state, jobs.created_at, jobs.due_at, jobs.starts,
jobs.attempts, jobs.pages, jobs.fence, jobs.holder, jobs.taken_at, jobs.beat_at, jobs.progressed_at,
jobs.finished_at, jobs.error, jobs.discarded_at, jobs.needs_consent, jobs.wait_reason,
(SELECT fetches.id FROM fetches WHERE fetches.job_id = jobs.id) AS fetch_id,
jobs.task ->> 'domain' AS domain
"""
"""The columns that `job_view_from_row` needs."""


class JobViews:
    """Reads job rows."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def get(self, job_id: int) -> JobView:
        """Return one job. Raises: NotFound."""
        query = t"SELECT {VIEW_COLUMNS} FROM jobs WHERE id = {job_id}"
        with translate_db_errors(), self._engine.connect() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            raise NotFound(f"there is no job {job_id}")
        return job_view_from_row(row)

    def newest(self, wanted: JobFilter, count: int | None = None) -> list[JobView]:
        """Return the newest jobs that the filter selects, at most `count` if given."""
        condition = _filter_sql(wanted)
        query = t"SELECT {VIEW_COLUMNS} FROM jobs WHERE {condition} ORDER BY id DESC LIMIT {count}"
        with translate_db_errors(), self._engine.connect() as connection:
            return [job_view_from_row(row) for row in run_sql(connection, query)]


def _filter_sql(wanted: JobFilter) -> Template:
    """Return the condition that selects a filter's jobs."""
    conditions = []
    if wanted.pool is not None:
        conditions.append(t"pool = {wanted.pool}")
    if wanted.domain is not None:
        # The domain's checks and active downloads. `kind <> 'walk'` is there for a partial index.
        is_of_domain = t"""id IN (
            SELECT job_id FROM fetches WHERE domain = {wanted.domain.name}
            UNION ALL
            SELECT id FROM jobs
            WHERE kind IN ('previews', 'countries') AND subject = {wanted.domain.name}
                AND state IN ('queued', 'running') AND kind <> 'walk'
        )"""
        conditions.append(is_of_domain)
    if wanted.after is not None:
        conditions.append(t"id < {wanted.after}")
    if wanted.error is not None:
        conditions.append(t"strpos(error, {wanted.error}) > 0")
    if wanted.since is not None:
        conditions.append(t"finished_at >= {wanted.since}")
    if wanted.states:
        # Constants joined with OR, so that PostgreSQL can use a partial index for each.
        states = join_sql(t" OR ", [t"state = {state}" for state in sorted(wanted.states)])
        conditions.append(t"({states})")
    if wanted.only_undecided:
        conditions.append(t"id IN (SELECT id FROM undecided_jobs)")
    if not conditions:
        return t"true"
    return join_sql(t" AND ", conditions)


def job_view_from_row(row: Row[Any]) -> JobView:
    """Build a `JobView` from a row selected with `VIEW_COLUMNS`."""
    values = {field.name: getattr(row, field.name) for field in fields(JobView)}
    return JobView(**{**values, "pool": Pool(row.pool), "state": JobState(row.state)})
