"""Detect watched domains that were not checked on time, so that their watchers can be notified.

Ada's daily watch was last checked on Monday. After two intervals, on Wednesday, it is *late*, and
Ada is told. The rule ignores causes, so that it also catches unforeseen ones. A late watch is one
of two kinds:

- It is only *slowed* if the scheduler has *stretched* (lengthened) its interval on purpose, because
  Ada's part of the site's requests is too small for all her watches.
- It has *stopped* if two stretched intervals have passed too, if the domain is failing, or if a
  check has stopped at its ceiling since the last complete one.

Pages and alarms compute this on demand, so they need no worker. `notices` stores what notifications
must report once.
"""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.catalogue.failing import IS_FAILING_SQL
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import EXPECTED_CHECKS_SQL
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.share import stretch_factor_sql


class WatchConcern(StrEnum):
    """The kinds of notice about a watch itself, as opposed to news about the domain's ads."""

    STOPPED = "stopped"
    SLOWED = "slowed"
    POSTPONED = "postponed"
    """The rest of a first check costs more than the payer has left."""
    COST = "cost"
    """The domain has grown, so its checks cost more."""
    ASKING = "asking"
    """The first check waits for the watcher's agreement; see `agreements`."""
    RESUMED = "resumed"
    """The watch had stopped, and has been checked since."""


@dataclass(frozen=True, slots=True)
class WatchNotice:
    """A notice to a user about the state of one watch."""

    domain: DomainName
    kind: WatchConcern
    payer: int
    """The ID of the user who pays for the checks: the watcher, or the owner of a watched list."""
    since: datetime
    """For a late watch, the time of its last check or of its start, whichever is later."""
    reason: str = ""
    """For a watch that has resumed, why it had stopped."""
    chosen_interval: timedelta | None = None
    """The configured check interval, before any stretching."""


def read_late_watches(
    connection: Connection, user_id: int, watch_interval: timedelta | None
) -> list[WatchNotice]:
    """Return a user's late watches, the longest unchecked first."""
    late_watches = t"""
        SELECT domain, payer, waiting_since, chosen_interval,
            CASE WHEN is_stopped THEN 'stopped' ELSE 'slowed' END AS kind
        FROM ({watch_status_sql(watch_interval)}) statuses
        WHERE user_id = {user_id} AND is_late
        ORDER BY waiting_since, domain
    """
    return [
        WatchNotice(
            domain=DomainName(row.domain),
            kind=WatchConcern(row.kind),
            payer=row.payer,
            since=row.waiting_since,
            chosen_interval=row.chosen_interval,
        )
        for row in run_sql(connection, late_watches, plan_once=True)
    ]


def read_slowed_intervals(
    connection: Connection, user_id: int, watch_interval: timedelta | None, domains: Collection[str]
) -> dict[str, timedelta]:
    """Return the stretched check interval by domain, omitting domains that are not stretched."""
    query = t"""
        SELECT domain, chosen_interval * stretch AS stretched_interval
        FROM ({watch_status_sql(watch_interval)}) statuses
        WHERE user_id = {user_id}
            AND domain = ANY(CAST({list(domains)} AS text[]))
            AND is_stretched
            -- A shortcut: if no stretch factors are stored, PostgreSQL skips the rest of the query.
            AND EXISTS (SELECT FROM facts WHERE name = 'stretch' AND value <> '{{}}')
    """
    rows = run_sql(connection, query, plan_once=True)
    return {row.domain: row.stretched_interval for row in rows}


def count_stopped(
    connection: Connection, watch_interval: timedelta | None, *, is_for_alarm: bool = False
) -> tuple[int, str | None]:
    """Return the number of domains with a stopped watch, and the longest unchecked domain.

    For an alarm, a check that stopped at its spending ceiling counts for only a day. It may never
    fit its share, and a permanent alarm would hide the next problem.
    """
    query = t"""
        SELECT count(DISTINCT domain) AS domains,
            (array_agg(domain ORDER BY waiting_since))[1] AS oldest
        FROM ({watch_status_sql(watch_interval)}) statuses
        WHERE is_stopped AND NOT (
            {is_for_alarm} AND late_at < now() - interval '1 day'
            AND domain IN (SELECT domain FROM stopped_checks)
        )
    """
    row = run_sql(connection, query).one()
    return row.domains, row.oldest


def watch_status_sql(watch_interval: timedelta | None) -> Template:
    """Return a query with one row per user and watched domain, and the state of that watch."""
    timing = t"""
        SELECT
            -- Intervals count from the last check or the start of the watch, whichever is later.
            greatest(checked_at, partly_read_at, since) AS waiting_since,
            -- The last complete check or, until there is one, the last check of the newest ads.
            coalesce(checked_at, partly_read_at) AS last_success_at,
            -- `expected.every` is the interval of a list or an alert, and null for a plain watch.
            coalesce(expected.every, CAST({watch_interval} AS interval)) AS chosen_interval,
            {stretch_factor_sql(t"payer", t"expected.every", t"expected.domain")} AS stretch
    """
    is_at_ceiling = t"checked_at IS NOT NULL AND domain IN (SELECT domain FROM stopped_checks)"
    active_check = (
        t"SELECT FROM fetches WHERE fetches.domain = expected.domain AND state = 'active'"
    )

    # A first attempt that is running, as after a restart, gets an hour of grace.
    has_grace = t"""
        NOT {IS_FAILING_SQL}
        AND EXISTS ({active_check} AND asked_at > now() - interval '1 hour')
    """
    is_late = t"waiting_since + 2 * chosen_interval < now() AND NOT ({has_grace})"

    # Intervals shrink when a provider's plan renews (`quota.began_at`). A slowed watch then gets
    # one interval to catch up, unless it has already been reported as stopped.
    is_catching_up = t"""
        stretch > 1
        AND EXISTS (SELECT FROM quota WHERE began_at + chosen_interval * stretch > now())
        AND NOT EXISTS (
            SELECT FROM watch_notices notice
            WHERE kind = 'stopped'
                AND (notice.user_id, notice.domain) = (expected.user_id, expected.domain)
        )
    """
    is_more_than_slowed = t"""
        (waiting_since + 2 * chosen_interval * stretch < now() AND NOT ({is_catching_up}))
        OR ({IS_FAILING_SQL} AND NOT EXISTS ({active_check}))
        OR ({is_at_ceiling})
    """

    return t"""
        SELECT DISTINCT ON (user_id, domain)
            user_id, domain, payer, waiting_since, last_success_at, partly_read_at,
            chosen_interval, stretch,
            stretch > 1 AS is_stretched,
            -- Not yet late, but further behind than a punctual watch ever is.
            waiting_since + 1.5 * chosen_interval < now() AS is_behind,
            waiting_since + 1.5 * chosen_interval * stretch < now() AS is_behind_stretched,
            waiting_since + 2 * chosen_interval AS late_at,
            is_late,
            (is_late AND is_more_than_slowed) AS is_stopped
        FROM ({EXPECTED_CHECKS_SQL}) expected
        JOIN users ON users.id = user_id AND users.disabled_at IS NULL
        LEFT JOIN domains USING (domain)
        CROSS JOIN LATERAL ({timing}) timing
        CROSS JOIN LATERAL (
            SELECT ({is_late}) AS is_late, ({is_more_than_slowed}) AS is_more_than_slowed
        ) lateness
        WHERE chosen_interval IS NOT NULL
        -- A user may follow one domain through several lists. Keep the worst state.
        ORDER BY user_id, domain, is_stopped DESC, is_late DESC, is_behind DESC,
            waiting_since, payer
    """
