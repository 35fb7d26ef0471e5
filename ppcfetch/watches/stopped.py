"""Find the stopped checks that the scheduler may now continue, or replace with a new check.

Bob looked up a large domain, and his check stopped after 20 pages, at its *ceiling* (the most
searches that it may spend). Ada watches the same domain. When her watch is due, the scheduler may
continue Bob's check at her cost, or give it up for a new one; `budget.fitting` chooses. The same
goes for a check that waits at one of Bob's spending limits, which do not apply to Ada.

Per interval, a domain gets at most one continuation and one repeat. A first check that the watcher
has agreed to pay for is limited by the agreed maximum instead; see `budget.attempts`.
"""

from collections.abc import Iterable, Sequence
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.postgres.checks import CHECK_COLUMNS, check_from_row
from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.agreements import read_watches_without_agreement
from ppcfetch.watches.budget.attempts import AgreedAttempt
from ppcfetch.watches.budget.check_plan import DueDomain
from ppcfetch.watches.due import UNFINISHED_CHECKS_SQL, due_times_sql

_MAX_JITTER_FACTOR = 1.25
"""Jitter lengthens a check interval by at most this factor."""


def read_stopped_due(
    connection: Connection, every: timedelta | None, attempts: Iterable[AgreedAttempt] = ()
) -> list[DueDomain]:
    """Return an entry for each watcher of each due domain that has a stopped check.

    Continuable entries come first, then the longest overdue. `every` is the interval of watches.
    """
    stopped = {row.domain: row for row in _read_stopped_checks(connection)}
    if not stopped:
        return []
    unagreed = read_watches_without_agreement(connection, stopped)
    agreed = {(attempt.user_id, attempt.check.domain): attempt for attempt in attempts}
    watches = _read_due_watches(connection, every, list(stopped))
    candidates = []
    for watch in watches:
        row = stopped[watch.domain]
        # Skip a watcher whose own limit blocks the check: a scheduled check would be blocked too.
        is_watch_limit = row.limited_by in {WaitReason.SHARE, WaitReason.DAILY_ALLOWANCE}
        if is_watch_limit and row.payer == str(watch.user_id):
            continue
        check = check_from_row(row)
        attempt = agreed.get((watch.user_id, check.domain))
        may_continue = watch.may_continue
        agreed_requests = None
        if attempt:
            may_continue = attempt.may_continue(check)
            agreed_requests = attempt.searches_left
        if (watch.user_id, watch.domain) in unagreed:
            may_continue = False

        candidate = DueDomain(
            domain=check.domain,
            user_id=watch.user_id,
            agreed_requests=agreed_requests,
            stopped=check,
            may_continue=may_continue,
            may_replace=_may_replace(row, watch),
        )
        if candidate.may_continue or candidate.may_replace:
            candidates.append(candidate)
    return sorted(candidates, key=lambda candidate: not candidate.may_continue)


def _read_stopped_checks(connection: Connection) -> Sequence[Row[Any]]:
    """Return one row per stopped check. `limited_by` names the limit that it waits at, if any."""
    query = t"""
        SELECT {CHECK_COLUMNS}, limited_by,
            coalesce((SELECT payer FROM jobs WHERE id = job_id), CAST(asked_by AS text)) AS payer,
            -- A user has accepted the check's cost by clicking "Read all".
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
    return run_sql(connection, query).all()


def _read_due_watches(
    connection: Connection, every: timedelta | None, domains: list[str]
) -> Sequence[Row[Any]]:
    """Return one row per watcher of a domain that is due, or whose first check is unfinished."""
    query = t"""
        SELECT user_id, domain,
            clock_timestamp() - min(every) AS interval_ago,
            clock_timestamp() - min(every) * {_MAX_JITTER_FACTOR:literal} AS longest_interval_ago,
            -- No check of the domain has been continued within the last interval.
            bool_or((continued_at > clock_timestamp() - every) IS NOT true) AS may_continue,
            -- Earlier checks have left a time from which a check can read just the recent ads.
            bool_or(
                (mark IS NOT NULL AND walked_at IS NOT NULL) OR doubted_from IS NOT NULL
            ) AS has_short_checks
        FROM ({due_times_sql(every)}) times
        JOIN domains USING (domain)
        WHERE domain = ANY(CAST({domains} AS text[]))
            AND (due_at <= clock_timestamp() OR partly_read_at IS NOT NULL)
        GROUP BY user_id, domain
        ORDER BY min(due_at), domain, user_id
    """
    return run_sql(connection, query).all()


def _may_replace(check: Row[Any], watch: Row[Any]) -> bool:
    """Return whether a new check may take the place of the stopped one now.

    `check` is a row of `_read_stopped_checks`, and `watch` a row of `_read_due_watches`.
    """
    is_scheduled = check.reason == CheckReason.SCHEDULE
    is_waiting = bool(check.limited_by)
    is_short = check.until is not None  # A short check reads only the ads shown after `until`.

    if is_scheduled and check.limited_by == WaitReason.DAILY_ALLOWANCE:
        return False  # The check resumes by itself within a day.
    if is_waiting and not is_scheduled and not check.is_read_all:
        return True  # The check has not even had the searches of an ordinary look-up.

    is_first_check = not watch.has_short_checks and not is_short
    is_waiting_read_all = is_waiting and check.is_read_all
    if (is_first_check or is_waiting_read_all) and check.pages > 1:
        # A replacement would waste these paid pages, and somebody may agree to the rest the next
        # morning. Count from when the check stopped, because only then could anybody be asked.
        return bool(check.stopped_at <= watch.longest_interval_ago)

    # A new check that would read the same pages again has to wait for one interval.
    would_repeat = not watch.has_short_checks or (is_scheduled and is_short)
    if would_repeat:
        return bool(check.asked_at <= watch.interval_ago)
    return True
