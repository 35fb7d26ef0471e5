"""Enforce each user's limits on checks: pages per day, and checks at the same time.

Say the site allows each user 200 pages of the ad archive in 24 hours (the *daily allowance*), and
three checks at once. If Ada has used her 200 pages, her next check is refused, and she is told when
enough of them will be a day old. If three of her checks are running, she has to wait for one.
If she is outside the team, the joint limit in `outsiders` can refuse her check too.

A *charge* is a number of pages with the time from which they count. `charges` has the rules for
them. This module sums a user's charges for three purposes:

- `pages_read` is what the user has really used.
- `require_allowance` decides whether they may start anything. It adds one page for each search by
  advertiser name, country or platform that a provider has yet to bill.
- `checks_left` decides how many checks they may start. It also reserves a page for each check that
  has not begun, and counts an active check even after a day.
"""

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.billing.charges import charges_sql
from ppcfetch.checks.billing.outsiders import describe_outsiders_limit
from ppcfetch.checks.lifecycle.request import TooManyActive
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, format_moment, plural
from ppcfetch.infrastructure.database.sql import run_sql

ALLOWANCE_RESERVED = _("Your waiting requests need the rest of your allowance. Try later.")

_IS_RECENT_CHARGE = t"(pages > 0 AND charged_at > now() - interval '1 day')"


class BudgetUsed(NotAllowedNow):
    """The user's allowance is used up, or too small for the request."""


def pages_read(connection: Connection, user_id: int, per_day: int | None = None) -> int:
    """Return how many pages of the last 24 hours count against an allowance of `per_day`.

    A check that the user has started counts as at most a quarter of `per_day`, if that is given.
    """
    query = t"""
        SELECT CAST(coalesce(sum(pages), 0) AS bigint)
        FROM ({_recent_charges_sql(user_id, per_day)}) today
    """
    pages: int = run_sql(connection, query).scalar_one()
    return pages


def pages_used_sql(user_id: int | Template, per_day: int | None) -> Template:
    """Return SQL that selects a user's number of `active` checks and of charged `pages`.

    `per_day` is the daily allowance. A check that has not begun counts as one page, its minimum.
    """
    reserved_pages = t"CASE WHEN reserves_page THEN 1 ELSE 0 END"
    return t"""
        SELECT count(*) FILTER (WHERE is_active) AS active,
            CAST(coalesce(sum(greatest(pages, {reserved_pages})), 0) AS bigint) AS pages
        FROM ({charges_sql(user_id, per_day)}) charges
    """


def checks_left(connection: Connection, user_id: int | None, per_day: int | None) -> int | None:
    """Return how many more one-page checks fit the daily allowance; None if unlimited."""
    if user_id is None or per_day is None:
        return None
    used: int = run_sql(connection, pages_used_sql(user_id, per_day)).one().pages
    return max(0, per_day - used)


def require_outsiders_left(
    connection: Connection, user_id: int | None, per_day: int | None
) -> None:
    """Raise BudgetUsed if the user is outside the team, and the outsiders have no searches left.

    Call this before every look-up, but not before automatic work.
    """
    if message := describe_outsiders_limit(connection, user_id, per_day):
        raise BudgetUsed(message)


def require_allowance(connection: Connection, user_id: int | None, per_day: int | None) -> None:
    """Raise BudgetUsed if the daily allowance is used up, or reserved by waiting searches.

    Running checks may exceed the allowance.
    """
    if user_id is None or per_day is None:
        return
    sum_charges = t"""
        SELECT coalesce(sum(pages) FILTER (WHERE {_IS_RECENT_CHARGE}), 0) AS pages,
            -- Searches by name, country or platform that a provider has yet to bill.
            count(*) FILTER (WHERE reserves_page AND NOT is_active) AS waiting_searches
        FROM ({charges_sql(user_id, per_day)}) charges
    """
    used = run_sql(connection, sum_charges).one()
    if used.pages + used.waiting_searches >= per_day:
        message = describe_used_allowance(connection, user_id, per_day)
        raise BudgetUsed(message or ALLOWANCE_RESERVED)


def describe_used_allowance(
    connection: Connection, user_id: int | None, per_day: int | None
) -> str:
    """Return a message that the user's allowance is used up, and until when; "" if it is not."""
    if user_id is None or per_day is None:
        return ""
    if pages_read(connection, user_id, per_day) < per_day:
        return ""
    message = plural(
        per_day,
        "You have used {} page of the archive in 24 hours, the maximum.",
        "You have used {} pages of the archive in 24 hours, the maximum.",
    )
    return f"{message} {describe_next_check(connection, user_id, per_day)}".rstrip()


def describe_next_check(connection: Connection, user_id: int | None, per_day: int | None) -> str:
    """Return a sentence on when the allowance permits the next check; "" if it does now.

    Checks that are still running can make the time later.
    """
    until = read_used_up_until(connection, user_id, per_day)
    if until is None:
        return ""
    next_minute = until + timedelta(minutes=1)  # `format_moment` drops the seconds.
    return _("The next check is possible on {}.").format(format_moment(next_minute))


def read_used_up_until(
    connection: Connection, user_id: int | None, per_day: int | None
) -> datetime | None:
    """Return when a user's unexpired charges fall below `per_day`; None if they already have."""
    if user_id is None or per_day is None:
        return None
    recent_charges = _recent_charges_sql(user_id, per_day)
    charges: Iterable[tuple[datetime, int]] = run_sql(connection, recent_charges)
    # Add up from the newest charge. The one that reaches the allowance has to expire.
    total = 0
    for charged_at, pages in sorted(charges, reverse=True):
        total += pages
        if total >= per_day:
            return charged_at.astimezone(UTC) + timedelta(days=1)
    return None


def waits_for_other_payer(connection: Connection, check_id: int, user_id: int) -> bool:
    """Return whether a check is blocked by the spending limit of a different user."""
    query = t"""
        SELECT {_waits_for_other_payer_sql(user_id)}
        FROM fetches JOIN jobs ON jobs.id = job_id WHERE fetches.id = {check_id}
    """
    return bool(run_sql(connection, query).scalar())


def limit_reached(
    connection: Connection, user_id: int | None, at_once: int | None, pages_per_day: int | None
) -> NotAllowedNow | None:
    """Return the error that bars a user from starting another interactive check, or None.

    `at_once` is the limit of concurrent checks.
    """
    try:
        require_outsiders_left(connection, user_id, pages_per_day)
        require_allowance(connection, user_id, pages_per_day)
    except BudgetUsed as error:
        return error
    return concurrency_refusal(connection, user_id, at_once)


def concurrency_refusal(
    connection: Connection, user_id: int | None, at_once: int | None
) -> TooManyActive | None:
    """Return an error if a user already runs `at_once` checks, or else None."""
    if at_once is None or user_id is None:
        return None
    active = _count_active_checks(connection, user_id)
    if active < at_once:
        return None
    return TooManyActive(
        plural(
            active,
            "You have {} check running, the maximum. This one can start when it has ended.",
            "You have {} checks running, the maximum. This one can start when one has ended.",
        )
    )


def _count_active_checks(connection: Connection, user_id: int) -> int:
    has_started = t"(asked_by = {user_id} AND reason = 'person')"
    is_payer = t"payer = {str(user_id)}"
    # A promotion before `asked_at` means that a watcher has taken the check over since.
    has_promoted = t"(promoted_by = {user_id} AND promoted_at >= asked_at)"
    count_checks = t"""
        WITH requested AS (
            SELECT fetch_id FROM followers WHERE user_id = {user_id}
        ), candidates AS (
            SELECT fetch_id AS id FROM requested
            UNION
            SELECT id FROM fetches WHERE promoted_by = {user_id}
        )
        SELECT count(*)
        FROM candidates
        JOIN fetches USING (id)
        JOIN jobs ON jobs.id = fetches.job_id
        WHERE fetches.state = 'active'
            AND ({has_started} OR {is_payer} OR {has_promoted})
            -- After the user has withdrawn, a check does not count, though its pages are still
            -- charged. But a promoted check continues for its list or import, so it counts while it
            -- is interactive.
            AND (fetches.id IN (SELECT fetch_id FROM requested) OR pool = 'interactive')
            -- The user cannot end a wait for the limit of another payer.
            AND {_waits_for_other_payer_sql(user_id)} IS NOT true
    """
    count: int = run_sql(connection, count_checks, plan_once=True).scalar_one()
    return count


def _recent_charges_sql(user_id: int, per_day: int | None) -> Template:
    return t"""
        SELECT charged_at, pages FROM ({charges_sql(user_id, per_day)}) charges
        WHERE {_IS_RECENT_CHARGE}
    """


def _waits_for_other_payer_sql(user_id: int) -> Template:
    """Return the condition that a job is blocked by another user's spending limit; can be null."""
    return t"""(
        wait_reason = ANY(CAST({PAYER_LIMIT_CODES} AS text[]))
        AND coalesce(payer, CAST(asked_by AS text)) <> {str(user_id)}
    )"""
