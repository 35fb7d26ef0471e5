"""Enforce each user's limits on checks: pages per day, and checks at the same time.

The daily allowance is the number of ad archive pages, such as 200, that a user may cause to be read
in 24 hours. A *charge* is a number of pages with the time from which they count.

- If a paid provider reads the archive for us, each search that it bills is a charge.
- Otherwise each check, and each other search, is one charge, dated by its request. A look-up (a
  check that a user starts and waits for) then costs at most a quarter of the allowance: with 200
  pages a day, 251 pages count as 50.

A check names up to two users. `asked_by` requested it. `promoted_by` made it urgent while it was
background work, or pays for a part of it; `handover.py` explains how its pages are divided.
"""

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.lifecycle.request import TooManyActive
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, format_moment, plural
from ppcfetch.infrastructure.database.sql import run_sql

ALLOWANCE_RESERVED = _("Your waiting requests need the rest of your allowance. Try later.")


class BudgetUsed(NotAllowedNow):
    """The user's allowance is used up, or too small for the request."""


def pages_read(connection: Connection, user_id: int, per_day: int | None = None) -> int:
    """Return how many pages of the last 24 hours count against an allowance of `per_day`.

    Without `per_day`, every look-up counts in full.
    """
    query = t"""
        SELECT CAST(coalesce(sum(pages), 0) AS bigint)
        FROM ({_recent_charges_sql(user_id, per_day)}) today
    """
    pages: int = run_sql(connection, query).scalar_one()
    return pages


def pages_used_sql(person: int | Template, per_day: int | None) -> Template:
    """Return SQL that selects a user's number of `active` checks and of charged `pages`.

    `per_day` is the daily allowance. A check that has not begun counts as one page, its minimum.
    """
    return t"""
    SELECT count(*) FILTER (WHERE is_active) AS active,
        CAST(coalesce(sum(greatest(pages, CAST(reserves_page AS int))), 0) AS bigint) AS pages
    FROM ({_charges_sql(person, per_day)}) charges
    """


def checks_left(connection: Connection, user_id: int | None, per_day: int | None) -> int | None:
    """Return how many more one-page checks fit the daily allowance; None if unlimited."""
    if user_id is None or per_day is None:
        return None
    used: int = run_sql(connection, pages_used_sql(user_id, per_day)).one().pages
    return max(0, per_day - used)


def require_allowance(connection: Connection, user_id: int | None, per_day: int | None) -> None:
    """Raise BudgetUsed if the daily allowance is used up, or reserved by waiting searches.

    Running checks may exceed the allowance.
    """
    if user_id is None or per_day is None:
        return
    query = t"""
        SELECT coalesce(
            sum(pages) FILTER (WHERE pages > 0 AND charged_at > now() - interval '1 day'), 0
        )
            -- Searches by name, country or platform that a provider has yet to bill.
            + count(*) FILTER (WHERE reserves_page AND NOT is_active)
        FROM ({_charges_sql(user_id, per_day)}) charges
    """
    if run_sql(connection, query).scalar_one() >= per_day:
        message = describe_used_allowance(connection, user_id, per_day)
        raise BudgetUsed(message or ALLOWANCE_RESERVED)


def describe_used_allowance(
    connection: Connection, user_id: int | None, per_day: int | None
) -> str:
    """Return a message that the user's allowance is used up, and until when; "" if it is not."""
    if user_id is None or per_day is None or pages_read(connection, user_id, per_day) < per_day:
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
    query = _recent_charges_sql(user_id, per_day)
    charges: Iterable[tuple[datetime, int]] = run_sql(connection, query)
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
        require_allowance(connection, user_id, pages_per_day)
    except BudgetUsed as error:
        return error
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
    """Count the active checks that a user started, promoted or pays for."""
    query = t"""
        WITH requested AS (
            SELECT fetch_id FROM followers WHERE user_id = {user_id}
        ), candidates AS (
            SELECT fetch_id AS id FROM requested
            UNION
            SELECT id FROM fetches WHERE promoted_by = {user_id}
        )
        SELECT count(*) FROM candidates JOIN fetches USING (id) JOIN jobs ON jobs.id = job_id
        WHERE fetches.state = 'active'
            AND (asked_by = {user_id} AND reason = 'person' OR payer = {str(user_id)}
                -- If it was promoted earlier, a watcher has taken it over.
                OR promoted_by = {user_id} AND promoted_at >= asked_at)
            -- After the user has withdrawn, a check does not count, though its pages are still
            -- charged. But a promoted check continues for its list or import, so it counts while it
            -- is interactive.
            AND (fetches.id IN (SELECT fetch_id FROM requested) OR pool = 'interactive')
            -- The user cannot end a wait for the limit of another payer.
            AND {_waits_for_other_payer_sql(user_id)} IS NOT true
    """
    count: int = run_sql(connection, query).scalar_one()
    return count


def _charges_sql(person: int | Template, per_day: int | None) -> Template:
    """Return a query with one row (charged_at, is_active, pages, reserves_page) for each charge.

    A charge that `reserves_page` needs at least one page of the allowance, even if it has used none
    yet. In the query's parts, OFFSET 0 keeps the planner from merging a subquery, so that each job
    is found by its index.
    """
    # A row in `quota` shows that a provider bills us.
    return t"""
        SELECT * FROM ({_billed_charges_sql(person)}) billed WHERE EXISTS (SELECT FROM quota)
        UNION ALL
        SELECT *, is_active FROM (
            {_own_checks_sql(person, per_day)}
            UNION ALL {_other_searches_sql(person)}
            UNION ALL {_shared_checks_sql(person, per_day)}
        ) unbilled WHERE NOT EXISTS (SELECT FROM quota)
    """


def _billed_charges_sql(person: int | Template) -> Template:
    """Return a query of a user's charges at a provider, and of jobs that have more to charge."""
    return t"""
        SELECT sent_at AS charged_at, false AS is_active, searches AS pages, false AS reserves_page
        FROM spending
        WHERE spending.user_id = {person} AND sent_at BETWEEN now() - interval '1 day' AND now()
        UNION ALL
        -- An active check counts for the user who requested it, unless somebody has taken it over.
        SELECT asked_at, true, 0,
            searches = 0 OR state = 'queued'  -- a continued check inherits its earlier searches
        FROM (
            SELECT job_id, asked_at, asked_by, promoted_by FROM fetches
            WHERE asked_by = {person} AND state = 'active'
            UNION
            SELECT job_id, asked_at, asked_by, promoted_by FROM fetches
            WHERE promoted_by = {person} AND state = 'active'
        ) checks, LATERAL (
            SELECT payer, searches, state FROM jobs WHERE jobs.id = checks.job_id OFFSET 0
        ) job
        WHERE CASE payer
            WHEN 'command' THEN NULL
            WHEN CAST(promoted_by AS text) THEN promoted_by
            ELSE asked_by
        END = {person}
        UNION ALL
        -- Searches by name, country or platform that have not begun.
        SELECT created_at, false, 0, true FROM jobs
        WHERE pool IN ('interactive', 'bulk') AND state IN ('queued', 'running')
            AND requester IN (
                'suggestions:' || CAST({person} AS bigint), 'previews:' || CAST({person} AS bigint)
            )
            AND kind IN ('suggestions', 'countries') AND searches = 0
    """


def _own_checks_sql(person: int | Template, per_day: int | None) -> Template:
    """Return a query of the checks that a user requested in the last day, or still pays for."""
    cap = _look_up_cap_sql(per_day)
    return t"""
        SELECT asked_at AS charged_at, state = 'active' AND last_page IS NULL AS is_active,
            least(
                least(own.pages, last_page) - coalesce(earlier_pages, 0),
                CASE WHEN reason = 'person' THEN {cap} END
            ) AS pages
        FROM fetches AS own
        LEFT JOIN LATERAL (
            -- The user pays for the pages after earlier_pages, up to last_page. Both are usually
            -- null.
            SELECT CAST(task -> 'handover' ->> 'pages' AS bigint) AS last_page,
                CAST(task -> 'resumed' ->> 'pages' AS bigint) AS earlier_pages
            FROM jobs WHERE jobs.id = own.job_id OFFSET 0
        ) split ON true
        WHERE asked_by = {person} AND (state = 'active' OR asked_at > now() - interval '1 day')
            AND (last_page IS NULL OR asked_at > now() - interval '1 day')
    """


def _other_searches_sql(person: int | Template) -> Template:
    """Return a query of the last day's searches: by advertiser name, country or platform."""
    return t"""
        SELECT searched.asked_at, false, 1 FROM suggestion_requests AS searched
        WHERE searched.user_id = {person} AND charged
            AND searched.asked_at > now() - interval '1 day'
        UNION ALL
        SELECT search_job.created_at, false, greatest(search_job.pages, 1) FROM jobs AS search_job
        WHERE search_job.kind = 'countries'
            AND search_job.task ->> 'person' = CAST(CAST({person} AS bigint) AS text)
            AND search_job.created_at > now() - interval '1 day'
    """


def _shared_checks_sql(person: int | Template, per_day: int | None) -> Template:
    """Return a query of the checks that a user has promoted, or partly paid, in the last day."""
    cap = _look_up_cap_sql(per_day)
    return t"""
        SELECT promoted_at, false, CASE
            -- The user has taken the check over.
            WHEN task -> 'handover' ->> 'to' = CAST(promoted_by AS text) THEN least(
                greatest(pages - CAST(task -> 'handover' ->> 'pages' AS bigint), 1), {cap}
            )
            -- The user paid until the check was continued as a scheduled check.
            WHEN promoted_at < asked_at AND task -> 'resumed' ->> 'charge' IS NOT NULL THEN least(
                CAST(task -> 'resumed' ->> 'charge' AS bigint),
                CASE WHEN task -> 'resumed' ->> 'was_look_up' = 'true' THEN {cap} END
            )
            WHEN promoted_by = asked_by THEN 0  -- It is already charged as their own check.
            -- The user has promoted the check of somebody else, and cannot stop it.
            ELSE least(greatest(pages, 1), 20, {cap})
        END
        FROM fetches AS promoted
        LEFT JOIN LATERAL (
            SELECT task FROM jobs WHERE jobs.id = promoted.job_id OFFSET 0
        ) job ON true
        WHERE promoted_by = {person} AND promoted_at > now() - interval '1 day'
    """


def _look_up_cap_sql(per_day: int | None) -> Template:
    """Return SQL for the most that a look-up costs. Without an allowance, `least` ignores it."""
    return t"""(
        SELECT greatest(CAST({per_day} AS bigint) / 4, 1)
        WHERE CAST({per_day} AS bigint) IS NOT NULL
    )"""


def _recent_charges_sql(user_id: int, per_day: int | None) -> Template:
    """Return a query of the time and pages of each charge of the last day."""
    return t"""
        SELECT charged_at, pages FROM ({_charges_sql(user_id, per_day)}) charges
        WHERE pages > 0 AND charged_at > now() - interval '1 day'
    """


def _waits_for_other_payer_sql(user_id: int) -> Template:
    """Return the condition that a job is blocked by another user's spending limit; can be null."""
    return t"""(
        wait_reason = ANY(CAST({PAYER_LIMIT_CODES} AS text[]))
        AND coalesce(payer, CAST(asked_by AS text)) <> {str(user_id)}
    )"""
