"""Create checks for many domains in one transaction, for imports, domain lists and the schedule.

Say Ada checks a list of 500 domains. The 300 that were checked recently (the *fresh* ones) are
skipped. Ten have an active check already, which her list joins. Each of the other 190 gets a new
check with a job in the bulk pool.

Each new check gets a *ceiling*, the most billed searches that it may use. A ceiling above the
default needs somebody's agreement; see `billing.price`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.checks.billing.domain_size import read_sizes
from ppcfetch.checks.billing.handover import record_allowance
from ppcfetch.checks.billing.price import CheckPrice, price_check
from ppcfetch.checks.billing.schedule_price import price_short_check
from ppcfetch.checks.billing.steps import Extension
from ppcfetch.checks.billing.user_limits import (
    BudgetUsed,
    checks_left,
    require_allowance,
    require_outsiders_left,
)
from ppcfetch.checks.lifecycle.check import (
    IN_THE_FUTURE,
    Check,
    CheckDepth,
    CheckReason,
    recently_stopped_sql,
)
from ppcfetch.checks.lifecycle.postgres.checks import POOLS, check_job
from ppcfetch.checks.lifecycle.postgres.continuing import continue_for_watcher, stop_if_waiting
from ppcfetch.checks.lifecycle.postgres.requesters import lock_requests
from ppcfetch.checks.lifecycle.postgres.shared_checks import (
    add_background_requester,
    read_shared_checks,
)
from ppcfetch.checks.lifecycle.shared_check import background_requester
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.admission import admit_committed
from ppcfetch.queue.postgres.kinds import enqueue_jobs

_BULK_LOCK_SQL = t"hashtextextended('ppcfetch.bulk', 0)"
"""The key of an advisory lock. Each request holds it in shared mode, from reading its wanted
domains until it commits. So whoever gets it exclusively knows that earlier requests have ended."""


@dataclass(frozen=True, slots=True)
class BulkRequest:
    """The options for all checks of a bulk request."""

    reason: CheckReason
    window: timedelta
    """A domain counts as fresh if its last complete check is younger than this."""
    requester: str
    """The name under which the jobs are queued, such as `lists:7` or `import:3fa9`."""
    depth: CheckDepth = field(default_factory=CheckDepth)  # How far back the checks read.
    asked_by: int | None = None
    pages_per_day: int | None = None
    """The user's daily allowance of archive pages; None for no limit."""
    is_paced: bool = False
    """Whether the checks share the part of our request rate that is set aside for the schedule."""
    is_unattended: bool = True
    """Whether the request comes from a program, so that no user can be shown the cost."""
    is_accepted: bool = False
    """Whether the user has been shown the sum of the checks' ceilings."""
    postpones_full: bool = False
    """Whether to read only recent ads, although full checks are due."""
    payer: int | None = None
    """The user who is charged, instead of `asked_by`, for checks above the default ceiling."""
    ceilings: Mapping[DomainName, int] = field(default_factory=dict, hash=False)
    """The ceilings that the schedule has set for these domains, out of the user's budget."""
    newest_page_only: frozenset[DomainName] = frozenset()
    rivals: frozenset[DomainName] = frozenset()
    """The domains marked as rivals in a list. They are queued after the list's client domains."""
    wanted: Template | None = field(default=None, compare=False)
    """A query of the domains that the requester wants, such as those of a list; None for all.

    Other domains are skipped like fresh ones, because the list may have changed or been deleted
    since the caller read it."""


@dataclass(frozen=True, slots=True)
class BulkResult:
    """How many domains were fresh or already being checked, and the jobs to publish."""

    fresh: int
    """The domains that were checked recently, or that the requester no longer wants."""
    active: int
    jobs: tuple[tuple[int, Pool], ...] = ()
    asking: int = 0
    """How many `active` checks have stopped at their ceiling, and ask for agreement to continue.

    Only `BulkChecks.count_skipped` counts them.
    """


@dataclass(frozen=True, slots=True)
class _Classified:
    """The domains of a request, divided by whether they need a new check."""

    fresh_count: int
    active_check_ids: list[int]
    unchecked: list[str]


def wait_for_bulk_requests(engine: Engine) -> None:
    """Wait until the bulk requests in progress have committed.

    Call this between committing a change to a list or watch, and cancelling the checks that it has
    made unwanted. Each request then either sees the change, or has its checks found and cancelled.
    """
    with translate_db_errors(), engine.begin() as connection:
        run_sql(connection, t"SELECT pg_advisory_xact_lock({_BULK_LOCK_SQL})")


class BulkChecks:
    """Stores bulk requests. The domains passed to a method must be distinct."""

    def __init__(self, engine: Engine, admission_window: int) -> None:
        """`admission_window` is how many jobs the queue offers to the workers at a time."""
        self._engine = engine
        self._admission_window = admission_window

    def request_checks(self, domains: Sequence[DomainName], options: BulkRequest) -> BulkResult:
        """Create a check and its job for each domain that is neither fresh nor active.

        Raises: BudgetUsed, after committing the checks that fit the user's allowance.
        """
        with translate_db_errors(), self._engine.begin() as connection:
            wanted = _keep_wanted(connection, domains, options)
            classified = _classify_and_join(connection, wanted, options)

            # Create as many checks as the user's daily allowance covers, at one page each.
            unchecked = classified.unchecked
            if unchecked and options.reason is not CheckReason.SCHEDULE:
                require_outsiders_left(connection, options.asked_by, options.pages_per_day)
            if unchecked:
                require_allowance(connection, options.asked_by, options.pages_per_day)
            max_count = checks_left(connection, options.asked_by, options.pages_per_day)
            affordable = unchecked[:max_count]  # None sets no limit.
            created_count = 0
            if affordable:
                created_count = _create_checks(connection, affordable, options)

        if len(affordable) < len(unchecked):
            sentence = _(
                "Not all domains are being checked: your checks may read {} pages of the archive"
                " in 24 hours. Please check the rest later."
            )
            raise BudgetUsed(sentence.format(number(options.pages_per_day)))
        jobs = admit_committed(self._engine, self._admission_window)
        created_by_others = len(unchecked) - created_count
        unwanted_count = len(domains) - len(wanted)
        return BulkResult(
            fresh=classified.fresh_count + unwanted_count,
            active=len(classified.active_check_ids) + created_by_others,
            jobs=jobs,
        )

    def count_skipped(self, domains: Sequence[DomainName], options: BulkRequest) -> BulkResult:
        """Count the fresh and active domains that a request would skip, and change nothing."""
        with translate_db_errors(), self._engine.connect() as connection:
            classified = _classify(connection, domains, options)
            active_ids = classified.active_check_ids
            count_stopped = t"""
                SELECT count(*) FROM fetches
                WHERE id = ANY(CAST({active_ids} AS bigint[])) AND needs_consent
            """
            stopped_count = run_sql(connection, count_stopped).scalar_one()
        return BulkResult(classified.fresh_count, len(active_ids), asking=stopped_count)

    def resume(self, check: Check, user_id: int, options: BulkRequest) -> BulkResult:
        """Continue a stopped check for a user who has its domain checked regularly.

        `options.ceilings` limits how much more it reads. As always, the result counts the domains
        for which no work was started: `active` is 1 if the check could not be continued.
        """
        ceiling = options.ceilings[check.domain]
        extension = Extension(searches=ceiling, pages=ceiling)
        with translate_db_errors(), self._engine.begin() as connection:
            is_continued = False
            if _keep_wanted(connection, [check.domain], options):
                is_continued = continue_for_watcher(
                    connection,
                    check,
                    extension,
                    user_id,
                    requester=options.requester,
                    is_paced=options.is_paced,
                )
        jobs = admit_committed(self._engine, self._admission_window)
        return BulkResult(fresh=0, active=0 if is_continued else 1, jobs=jobs)

    def give_up(self, check: Check) -> None:
        """End a check that is blocked by its payer's limit, so that a new check can replace it."""
        with translate_db_errors(), self._engine.begin() as connection:
            stop_if_waiting(connection, check)

    def known_domains(self, domains: Sequence[DomainName]) -> set[DomainName]:
        """Return the given domains that are already in the database."""
        names = [domain.name for domain in domains]
        query = t"SELECT domain FROM domains WHERE domain = ANY(CAST({names} AS text[]))"
        with translate_db_errors(), self._engine.connect() as connection:
            return set(map(DomainName, run_sql(connection, query).scalars()))


def _keep_wanted(
    connection: Connection, domains: Sequence[DomainName], options: BulkRequest
) -> Sequence[DomainName]:
    """Return the domains that the requester still wants. Call this before taking any other lock."""
    if options.wanted is None:
        return domains
    run_sql(connection, t"SELECT pg_advisory_xact_lock_shared({_BULK_LOCK_SQL})")
    names = [domain.name for domain in domains]
    query = t"""
        SELECT domain FROM ({options.wanted}) wanted WHERE domain = ANY(CAST({names} AS text[]))
    """
    wanted_names = set(run_sql(connection, query).scalars())
    return [domain for domain in domains if domain.name in wanted_names]


def _classify_and_join(
    connection: Connection, domains: Sequence[DomainName], options: BulkRequest
) -> _Classified:
    before_locking = _classify(connection, domains, options)
    if not before_locking.active_check_ids:
        return before_locking
    lock_requests(connection, _not_yet_joined(connection, before_locking.active_check_ids, options))

    # Until they were locked, checks could be cancelled or joined, so both are read again.
    classified = _classify(connection, domains, options)
    _join_checks(connection, classified.active_check_ids, options)
    return classified


def _classify(
    connection: Connection, domains: Sequence[DomainName], options: BulkRequest
) -> _Classified:
    names = [domain.name for domain in domains]
    is_recent = t"known.checked_at > clock_timestamp() - CAST({options.window} AS interval)"
    is_clock_error = t"known.checked_at {IN_THE_FUTURE}"
    # One row per domain. OFFSET 0 forces one index lookup per domain: an import grows the tables,
    # so table scans would make each batch slower.
    select_domains = t"""
        SELECT asked.domain,
            active.id AS active_check_id,
            ({is_recent} AND NOT {is_clock_error}) IS true AS is_fresh
        FROM unnest(CAST({names} AS text[])) AS asked (domain)
        LEFT JOIN LATERAL (
            SELECT fetches.id FROM fetches
            WHERE fetches.domain = asked.domain AND fetches.state = 'active'
            UNION ALL
            -- A check that recently stopped at its ceiling counts too, except for the schedule.
            SELECT id FROM ({recently_stopped_sql(options.window)}) stopped
            WHERE domain = asked.domain AND {options.reason} <> 'schedule'
            OFFSET 0
        ) active ON true
        LEFT JOIN LATERAL (
            SELECT domains.checked_at FROM domains WHERE domains.domain = asked.domain
            OFFSET 0
        ) known ON true
    """
    fresh_count = 0
    active_check_ids = []
    unchecked = []
    for row in run_sql(connection, select_domains).all():
        if row.active_check_id is not None:
            active_check_ids.append(row.active_check_id)
        elif row.is_fresh:
            fresh_count += 1
        else:
            unchecked.append(row.domain)
    return _Classified(fresh_count, active_check_ids, unchecked)


def _not_yet_joined(
    connection: Connection, check_ids: Sequence[int], options: BulkRequest
) -> list[int]:
    requester = background_requester(options.requester)
    checks = read_shared_checks(connection, check_ids, with_ended=True)
    return [check.check_id for check in checks if requester not in check]


def _join_checks(connection: Connection, check_ids: Sequence[int], options: BulkRequest) -> None:
    new_ids = _not_yet_joined(connection, check_ids, options)
    record_allowance(connection, new_ids, options.pages_per_day)
    add_background_requester(connection, new_ids, background_requester(options.requester))
    _move_jobs_ahead(connection, check_ids, options.requester)


def _move_jobs_ahead(connection: Connection, check_ids: Sequence[int], requester: str) -> None:
    """Move each check's job to the end of `requester`'s queue, if fewer jobs are ahead there.

    Each requester has a queue of jobs, in which `turn` is the position. Say Ada's list of three
    domains joins a check that is number 9,000 in the queue of an import. That job moves to Ada's
    queue, so that she need not wait for the import.
    """
    move_jobs = t"""
        WITH own_queue AS MATERIALIZED (
            -- The end of the requester's queue.
            SELECT next_turn('bulk', {requester}, 0) AS first_free_turn, count(*) AS length
            FROM jobs
            WHERE pool = 'bulk' AND requester = {requester} AND state IN ('queued', 'running')
        ), shared_jobs AS MATERIALIZED (
            -- The jobs of the given checks that wait in other queues.
            SELECT jobs.id, requester, turn
            FROM fetches
            JOIN jobs ON jobs.id = fetches.job_id
            WHERE fetches.id = ANY(CAST({check_ids} AS bigint[])) AND pool = 'bulk'
                AND jobs.state = 'queued' AND requester <> {requester}
        ), other_queues AS MATERIALIZED (
            -- The front of each such queue is computed once, because that may need a full scan.
            SELECT requester, (
                SELECT min(turn) FROM jobs
                WHERE pool = 'bulk' AND requester = shared_jobs.requester
                    AND state IN ('queued', 'running')
            ) AS first_turn
            FROM shared_jobs
            GROUP BY requester
        ), positions AS MATERIALIZED (
            -- How many jobs are ahead of each shared job now, and how many may move before it.
            SELECT id,
                turn - first_turn AS jobs_ahead_now,
                row_number() OVER (ORDER BY id) - 1 AS shared_jobs_ahead
            FROM shared_jobs
            JOIN other_queues USING (requester)
        ), gaining_jobs AS (
            -- The jobs that would be nearer to the front in the requester's queue.
            SELECT jobs.id, own_queue.first_free_turn + shared_jobs_ahead AS new_turn
            FROM own_queue, positions JOIN jobs USING (id)
            WHERE jobs_ahead_now > own_queue.length + shared_jobs_ahead
                AND state = 'queued' AND pool = 'bulk'
            FOR UPDATE OF jobs SKIP LOCKED
        )
        UPDATE jobs SET requester = {requester}, turn = gaining_jobs.new_turn
        FROM gaining_jobs
        WHERE jobs.id = gaining_jobs.id
    """
    run_sql(connection, move_jobs)


def _create_checks(connection: Connection, domains: Sequence[str], options: BulkRequest) -> int:
    _add_domains(connection, domains)
    sizes = read_sizes(connection, domains)
    prices = {}
    for domain, size in sizes.items():
        if options.postpones_full:
            prices[domain] = price_short_check(size, options.depth)
        else:
            prices[domain] = price_check(size, options.depth)

    jobs = []
    costly_job_ids = []
    for row in _insert_checks(connection, prices, options):
        name = DomainName(row.domain)
        price = prices[row.domain]
        ceiling = _choose_ceiling(name, price, options)
        job = check_job(
            row,
            POOLS[options.reason],
            options.requester,
            is_first=sizes[row.domain].checked_at is None,
            max_searches=ceiling,
            is_newest_page=name in options.newest_page_only,
        )
        jobs.append(job)
        if price.needs_agreement and ceiling > price.default_ceiling:
            costly_job_ids.append(row.job_id)
    enqueue_jobs(connection, jobs)
    if costly_job_ids and options.payer:
        set_payer = t"""
            UPDATE jobs SET payer = {str(options.payer)}
            WHERE id = ANY(CAST({costly_job_ids} AS bigint[]))
        """
        run_sql(connection, set_payer)
    return len(jobs)


def _choose_ceiling(domain: DomainName, price: CheckPrice, options: BulkRequest) -> int:
    if domain in options.ceilings:
        return options.ceilings[domain]
    if options.is_accepted:
        return price.ceiling_for(agreed=price.ceiling)
    return price.ceiling_for(agreed=None, is_unattended=options.is_unattended)


def _add_domains(connection: Connection, domains: Sequence[str]) -> None:
    titles = [DomainName(domain).title for domain in domains]
    insert = t"""
        INSERT INTO domains (domain, title)
        SELECT * FROM unnest(CAST({domains} AS text[]), CAST({titles} AS text[]))
            AS asked (domain, title)
        ORDER BY domain
        ON CONFLICT (domain) DO NOTHING
    """
    run_sql(connection, insert)

    # Waits for any concurrent pruning of domains. A domain deleted meanwhile must be added again.
    lock = t"""
        SELECT locked.domain FROM unnest(CAST({domains} AS text[])) AS asked (domain)
        CROSS JOIN LATERAL (
            SELECT domain FROM domains WHERE domains.domain = asked.domain OFFSET 0 FOR KEY SHARE
        ) locked
    """
    if len(run_sql(connection, lock).all()) < len(domains):
        run_sql(connection, insert)


def _insert_checks(
    connection: Connection, prices: Mapping[str, CheckPrice], options: BulkRequest
) -> Sequence[Row[Any]]:
    """Insert and return one check per domain, unless a concurrent request has just done so."""
    rivals = [domain for domain in prices if DomainName(domain) in options.rivals]
    kinds = [str(price.kind) for price in prices.values()]
    read_back_to = [price.until for price in prices.values()]
    # Job IDs decide the queue order, so rivals are numbered last; rows are still locked in the
    # order of their domains.
    insert_checks = t"""
        WITH numbered AS MATERIALIZED (
            SELECT *, nextval('jobs_id_seq') AS job_id
            FROM unnest(
                CAST({list(prices)} AS text[]), CAST({kinds} AS text[]),
                CAST({read_back_to} AS timestamptz[])
            ) AS wanted (domain, kind, until)
            ORDER BY domain = ANY(CAST({rivals} AS text[])), domain
        )
        INSERT INTO fetches (
            domain, reason, asked_by, asked_at, kind, until, job_id, is_paced, postpones_full
        )
        SELECT domain, {options.reason}, CAST({options.asked_by} AS bigint), clock_timestamp(),
            kind, until, job_id, {options.is_paced}, {options.postpones_full}
        FROM numbered
        ORDER BY domain
        ON CONFLICT (domain) WHERE state = 'active' DO NOTHING
        RETURNING id, job_id, domain, until
    """
    return run_sql(connection, insert_checks).all()
