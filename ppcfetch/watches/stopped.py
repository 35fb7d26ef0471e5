"""Find the stopped checks that the scheduler may now continue, or replace with a new check.

Bob looked up a large domain, and his check stopped after 20 pages, at its *ceiling* (the most
searches that it may spend). Ada watches the same domain. When her watch is due, the scheduler may
continue Bob's check at her cost, or give it up for a new one; `budget.fitting` chooses. The same
goes for a check that waits at one of Bob's spending limits, which do not apply to Ada.

Per interval, a domain gets at most one continuation and one repeat. A first check that the watcher
has agreed to pay for is limited by the agreed maximum instead; see `budget.attempts`.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.checks.lifecycle.check import Check, CheckReason
from ppcfetch.checks.lifecycle.postgres.checks import CHECK_COLUMNS, check_from_row
from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.agreements import read_watches_without_agreement
from ppcfetch.watches.budget.attempts import AgreedAttempt
from ppcfetch.watches.budget.check_plan import DueDomain
from ppcfetch.watches.due import UNFINISHED_CHECKS_SQL, due_times_sql

_MAX_JITTER_FACTOR = 1.25


class _StoppedCheck(NamedTuple):
    check: Check
    limited_by: str | None
    """The spending limit at which the check waits; None if it has stopped at its ceiling."""
    payer: str | None
    is_read_all: bool | None
    """Whether a user has accepted the check's cost by clicking "Read all"."""
    stopped_at: datetime


class _DueWatch(NamedTuple):
    user_id: int
    domain: str
    interval_ago: datetime
    longest_interval_ago: datetime
    """The time one interval ago, if the interval had the greatest jitter."""
    may_continue: bool
    """Whether no check of the domain has been continued within the last interval."""
    has_short_checks: bool
    """Whether a new check could read just the recent ads."""


def read_stopped_due(
    connection: Connection, watch_interval: timedelta | None, attempts: Iterable[AgreedAttempt] = ()
) -> list[DueDomain]:
    """Return an entry for each watcher of each due domain that has a stopped check.

    Continuable entries come first, then the longest overdue.
    """
    stopped_by_domain = _read_stopped_checks(connection)
    if not stopped_by_domain:
        return []
    without_agreement = read_watches_without_agreement(connection, stopped_by_domain)
    attempt_by_watch = {(attempt.user_id, attempt.check.domain): attempt for attempt in attempts}
    candidates = []
    for watch in _read_due_watches(connection, watch_interval, list(stopped_by_domain)):
        stopped = stopped_by_domain[watch.domain]
        check = stopped.check
        # Skip a watcher whose own limit blocks the check: a scheduled check would be blocked too.
        is_watch_limit = stopped.limited_by in {WaitReason.SHARE, WaitReason.DAILY_ALLOWANCE}
        if is_watch_limit and stopped.payer == str(watch.user_id):
            continue

        attempt = attempt_by_watch.get((watch.user_id, check.domain))
        if (watch.user_id, watch.domain) in without_agreement:
            may_continue = False
        elif attempt:
            may_continue = attempt.may_continue(check)
        else:
            may_continue = watch.may_continue

        candidate = DueDomain(
            domain=check.domain,
            user_id=watch.user_id,
            agreed_requests=attempt.searches_left if attempt else None,
            stopped=check,
            may_continue=may_continue,
            may_replace=_may_replace(stopped, watch),
        )
        if candidate.may_continue or candidate.may_replace:
            candidates.append(candidate)
    return sorted(candidates, key=lambda candidate: not candidate.may_continue)


def _read_stopped_checks(connection: Connection) -> dict[str, _StoppedCheck]:
    query = t"""
        SELECT {CHECK_COLUMNS}, limited_by,
            coalesce((SELECT payer FROM jobs WHERE id = job_id), CAST(asked_by AS text)) AS payer,
            (SELECT task ? 'confirmed_by' FROM jobs WHERE id = job_id) AS is_read_all,
            -- A waiting check has not finished. It stopped at its last page, or when "Read all"
            -- renewed it.
            coalesce(
                finished_at,
                (SELECT greatest(created_at, progressed_at) FROM jobs WHERE id = job_id)
            ) AS stopped_at
        FROM ({UNFINISHED_CHECKS_SQL}) unfinished (name, is_at_ceiling, limited_by, fetch_id)
        JOIN fetches ON id = fetch_id
        WHERE is_at_ceiling OR limited_by IS NOT NULL
    """
    checks = {}
    for row in run_sql(connection, query):
        checks[row.domain] = _StoppedCheck(
            check_from_row(row), row.limited_by, row.payer, row.is_read_all, row.stopped_at
        )
    return checks


def _read_due_watches(
    connection: Connection, watch_interval: timedelta | None, domains: list[str]
) -> Sequence[_DueWatch]:
    """Return each watch of a domain that is due, or whose first check is unfinished."""
    query = t"""
        SELECT user_id, domain,
            clock_timestamp() - min(every) AS interval_ago,
            clock_timestamp() - min(every) * {_MAX_JITTER_FACTOR:literal} AS longest_interval_ago,
            bool_or(
                continued_at IS NULL OR continued_at <= clock_timestamp() - every
            ) AS may_continue,
            bool_or(
                -- All ads were read once, and the stored ones are complete up to `mark`.
                (walked_at IS NOT NULL AND mark IS NOT NULL)
                -- Or checks need only look for the ads that seem to have vanished.
                OR doubted_from IS NOT NULL
            ) AS has_short_checks
        FROM ({due_times_sql(watch_interval)}) times
        JOIN domains USING (domain)
        WHERE domain = ANY(CAST({domains} AS text[]))
            AND (due_at <= clock_timestamp() OR partly_read_at IS NOT NULL)
        GROUP BY user_id, domain
        ORDER BY min(due_at), domain, user_id
    """
    return [_DueWatch(*row) for row in run_sql(connection, query)]


def _may_replace(stopped: _StoppedCheck, watch: _DueWatch) -> bool:
    """Return whether a new check may take the place of the stopped one now."""
    check = stopped.check
    is_scheduled = check.reason == CheckReason.SCHEDULE
    is_waiting = bool(stopped.limited_by)
    is_short = check.until is not None  # A short check reads only the ads shown after `until`.

    if is_scheduled and stopped.limited_by == WaitReason.DAILY_ALLOWANCE:
        return False  # The check resumes by itself within a day.
    if is_waiting and not is_scheduled and not stopped.is_read_all:
        return True  # It waits before its ceiling, so it has cost less than an ordinary look-up.

    is_first_check = not watch.has_short_checks and not is_short
    is_waiting_read_all = is_waiting and stopped.is_read_all
    if (is_first_check or is_waiting_read_all) and check.pages > 1:
        # A replacement would waste these paid pages, and somebody may agree to the rest the next
        # morning. Count from when the check stopped, because only then could anybody be asked.
        return stopped.stopped_at <= watch.longest_interval_ago

    # A new check that would read the same pages again has to wait for one interval.
    would_repeat = not watch.has_short_checks or (is_scheduled and is_short)
    if would_repeat:
        return check.asked_at <= watch.interval_ago
    return True
