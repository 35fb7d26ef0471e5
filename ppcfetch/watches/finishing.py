"""Estimate when the checks of a domain list will finish, and explain any that are waiting."""

from dataclasses import replace
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.checks.permits.forecast import Forecast, read_forecast
from ppcfetch.checks.permits.room import read_room
from ppcfetch.checks.permits.rule import Urgency
from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.due import UNFINISHED_CHECKS_SQL
from ppcfetch.watches.next_check import describe_limits


def describe_waiting_checks(
    connection: Connection, list_id: int, *, with_stopped: bool = True
) -> str:
    """Describe a list's checks that are stopped or waiting at a spending limit; empty if none.

    A domain's stopped first check is omitted, because the domain's table row explains it.
    """
    query = t"""
        SELECT count(*) FILTER (WHERE needs_consent AND partly_read_at IS NULL),
            array_remove(array_agg(limited_by), NULL)
        FROM list_domains
        JOIN ({UNFINISHED_CHECKS_SQL}) running USING (domain) JOIN domains USING (domain)
        WHERE list_id = {list_id}
    """
    stopped_count, limits = run_sql(connection, query).one()
    return describe_limits(stopped_count if with_stopped else 0, limits or ())


def read_last_forecast(connection: Connection, list_id: int) -> Forecast | None:
    """Return the forecast of the list's check that ends last, if there is any.

    The earliest time in its `shortage` holds for all checks of the list.
    """
    # The two candidates to finish last: the last job in the queue, and the job with the most ads.
    slowest_jobs = t"""
        WITH checks AS MATERIALIZED (
            SELECT jobs.id, jobs.pool, jobs.turn, fetches.total_upper
            FROM list_domains
            JOIN fetches ON fetches.domain = list_domains.domain AND fetches.state = 'active'
            JOIN jobs ON jobs.id = fetches.job_id
            WHERE list_id = {list_id} AND (
                jobs.due_at <= statement_timestamp()
                -- A job is postponed if a provider's hour ends in the middle of a page.
                OR (jobs.wait_reason = {WaitReason.RATE_LIMIT} AND EXISTS (SELECT FROM quota))
            )
        )
        (SELECT id FROM checks ORDER BY pool = 'bulk' DESC, turn DESC, id DESC LIMIT 1)
        UNION
        (SELECT id FROM checks WHERE total_upper IS NOT NULL ORDER BY total_upper DESC LIMIT 1)
    """
    job_ids = run_sql(connection, slowest_jobs).scalars().all()
    forecasts = filter(None, [read_forecast(connection, job_id) for job_id in job_ids])
    last = max(forecasts, key=_lateness, default=None)
    if last is None or last.shortage is None or (quota := read_quota(connection)) is None:
        return last
    # Another check of the list may not have begun, and would go first if a user asked for it.
    earliest = read_room(connection, quota).earliest_search(Urgency.FIRST)
    return replace(last, shortage=replace(last.shortage, earliest=earliest))


def _lateness(forecast: Forecast) -> tuple[bool, int, timedelta]:
    if forecast.shortage:
        return True, forecast.shortage.searches or 0, timedelta(0)
    return False, 0, forecast.end or timedelta(0)
