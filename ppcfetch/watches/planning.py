"""Choose which of the due domains are checked in one round of the scheduler.

After an outage, thousands of domains may be due at once. Automatic checks are limited by the
archive's rate limit or by a provider's plan of paid searches, and each user gets a *share* of those
requests (see `watches.budget`). Users take turns, so that nobody can fill the schedule, and a
domain that is not chosen stays due.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from math import inf
from string.templatelib import Template
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.archive.pace import Pace, read_pace
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.billing.domain_size import read_sizes
from ppcfetch.checks.billing.user_limits import checks_left, pages_used_sql
from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.agreements import record_agreement_prompts
from ppcfetch.watches.budget.attempts import record_attempts
from ppcfetch.watches.budget.check_plan import CheckBudget, CheckPlan, DueDomain
from ppcfetch.watches.budget.debts import Debts, update_stretches
from ppcfetch.watches.budget.fitting import fit_check
from ppcfetch.watches.budget.plan_share import update_plan_shares
from ppcfetch.watches.budget.selection import CheckSelection
from ppcfetch.watches.budget.share import record_deferred_users, total_daily_share
from ppcfetch.watches.budget.watch_cost import record_watch_costs
from ppcfetch.watches.due import due_times_sql
from ppcfetch.watches.stopped import read_stopped_due


class PlannedChecks(NamedTuple):
    """The checks to request now, split by whether they count against their user's share."""

    outside_share: Sequence[DueDomain] = ()
    within_share: Sequence[DueDomain] = ()


@dataclass(frozen=True, slots=True)
class RoundPlanner:
    """Plans one round, and stores the users' shares in the transaction of `connection`."""

    connection: Connection
    watch_interval: timedelta | None
    """The check interval of watches; None for never. Lists and alerts have their own."""
    count: int
    """The most domains that one query selects."""
    daily_pages: int | None
    """Each user's daily allowance of archive pages; None for unlimited."""
    depth: CheckDepth

    def plan(self, *, is_paced: bool) -> PlannedChecks:
        """Return the checks to request now.

        With a provider, every check is within the share. Otherwise the share limits only watches,
        and only if `is_paced`. It does not limit an explicitly chosen interval, such as a list's.
        """
        pace = read_pace(self.connection, is_automatic=True)
        if pace.quota:  # Only a paid provider has a quota.
            return PlannedChecks(within_share=self._plan_billed(pace, pace.quota))
        daily_share = total_daily_share(pace)
        stopped = self._plan_stopped_checks(daily_share)
        if is_paced and daily_share < inf:
            return self._plan_rate_limited(pace, daily_share, stopped)
        return self._plan_unlimited(stopped)

    def _plan_unlimited(self, stopped: Sequence[DueDomain]) -> PlannedChecks:
        """Select every due check, and record that no interval is lengthened and nobody waits."""
        update_stretches(self.connection, self.watch_interval, daily_share=inf)
        record_deferred_users(self.connection, (), self.daily_pages)
        due = read_due(self.connection, self.watch_interval, self.count, self.daily_pages)
        return PlannedChecks(outside_share=[*stopped, *due])

    def _plan_rate_limited(
        self, pace: Pace, daily_share: float, stopped: Sequence[DueDomain]
    ) -> PlannedChecks:
        """Lengthen watch intervals to fit `daily_share`, and select the checks that may start."""
        update_stretches(self.connection, self.watch_interval, daily_share)
        lists_and_alerts = read_due(
            self.connection, watch_interval=None, count=self.count, daily_pages=self.daily_pages
        )
        if pace.continues_at:  # All requests are suspended until that time.
            return PlannedChecks(outside_share=lists_and_alerts)
        watches = self._select_watches(daily_share, stopped, lists_and_alerts)
        return PlannedChecks(outside_share=lists_and_alerts, within_share=watches)

    def _plan_billed(self, pace: Pace, quota: Quota) -> Sequence[DueDomain]:
        connection = self.connection
        shares = update_plan_shares(connection, self.watch_interval, pace)
        selected: list[DueDomain] = []
        if not pace.continues_at:
            stopped = read_stopped_due(connection, self.watch_interval, shares.attempts)
            selection = CheckSelection(connection, shares, quota.days_left, self.daily_pages)
            due_reader = partial(
                read_due, connection, self.watch_interval, self.count, self.daily_pages
            )
            selected = selection.choose(due_reader, stopped, self.depth)

        # These writes come last, because they may block finishing checks until the commit.
        record_attempts(connection, shares.attempts, selected)
        record_watch_costs(connection)
        record_agreement_prompts(connection, self.watch_interval)
        return selected

    def _plan_stopped_checks(self, daily_share: float) -> list[DueDomain]:
        """Continue or replace the checks that stopped at a limit. Each may use a day's share."""
        stopped = read_stopped_due(self.connection, self.watch_interval)
        if not stopped:
            return []
        sizes = read_sizes(self.connection, {check.domain.name for check in stopped})
        selected: dict[DomainName, DueDomain] = {}
        for check in stopped:
            left_today = checks_left(self.connection, check.user_id, self.daily_pages)
            budget = CheckBudget(max(daily_share, 1), left_today=left_today)
            plan = fit_check(check, sizes[check.domain.name], self.depth, budget)
            if plan and check.domain not in selected:
                selected[check.domain] = replace(check, plan=plan)
        return list(selected.values())

    def _select_watches(
        self, daily_share: float, stopped: Sequence[DueDomain], already_chosen: Sequence[DueDomain]
    ) -> list[DueDomain]:
        chosen_domains = {check.domain for check in already_chosen}

        def read_candidates(skipped_users: Sequence[int] = ()) -> list[DueDomain]:
            due = read_due(
                self.connection,
                self.watch_interval,
                self.count,
                self.daily_pages,
                only_watches=True,
                skipped_users=skipped_users,
            )
            return [check for check in [*stopped, *due] if check.domain not in chosen_domains]

        candidates = read_candidates()
        if not candidates:
            record_deferred_users(self.connection, (), self.daily_pages)
            return []

        # A debt is what a user has requested ahead of their share.
        debts = Debts(self.connection, daily_share)
        record_deferred_users(self.connection, debts.debtors, self.daily_pages)
        if debts.large_debtors:
            # Leave out users far over their share, so that other watchers get their domains.
            candidates = read_candidates(skipped_users=debts.large_debtors)
        return debts.choose(candidates)


def read_due(
    connection: Connection,
    watch_interval: timedelta | None,
    count: int,
    daily_pages: int | None,
    *,
    only_watches: bool = False,
    skipped_users: Sequence[int] = (),
    skipped_watches: Sequence[str] = (),
) -> list[DueDomain]:
    """Return up to `count` due domains, each with the user to charge and the expected requests.

    Without a `watch_interval`, only lists and alerts are due. `skipped_users` (IDs) and
    `skipped_watches` (see `watch_key`) have to wait.
    """
    # The watches are sent as the keys of a JSON object, which `?` searches faster than an array.
    skipped_json = json.dumps(dict.fromkeys(skipped_watches))
    is_not_skipped = t"""
        (user_id = ANY(CAST({list(skipped_users)} AS bigint[]))) IS NOT true
        AND NOT (CAST({skipped_json} AS jsonb) ? (user_id || ' ' || domain))
    """
    # `turn` numbers each user's domains, the longest overdue first. A domain that is already queued
    # for another user goes last, or it would crowd out the user's other domains.
    due = t"""
        SELECT *,
            row_number() OVER (PARTITION BY user_id ORDER BY is_queued, due_at, domain) AS turn
        FROM ({due_now_sql(watch_interval, only_watches=only_watches)}) due_now, LATERAL (
            SELECT EXISTS (SELECT FROM fetches WHERE domain = due_now.domain AND state = 'active')
        ) active (is_queued)
        WHERE is_queued OR ({is_not_skipped})  -- A queued check is free, so it need not wait.
    """
    # How many checks each user may start: one per page that is left of their daily allowance. The
    # cost of a check is known only at its end, so they also have at most `count` active checks.
    limit_by_user = t"""
        SELECT user_id,
            CASE WHEN CAST({daily_pages} AS bigint) IS NULL THEN {count} ELSE (
                SELECT least({daily_pages} - used.pages, {count} - used.active)
                FROM ({pages_used_sql(t"due.user_id", daily_pages)}) used
            ) END AS max_checks
        FROM due
        WHERE turn = 1  -- One row per user.
    """
    # A domain with several watchers is charged to the one with the earliest turn.
    with_payer = t"""
        SELECT DISTINCT ON (domain) *
        FROM due
        JOIN limit_by_user USING (user_id)
        WHERE turn <= max_checks
        ORDER BY domain, turn, max_checks DESC, user_id
    """
    last_cost = t"(SELECT previous_requests FROM check_sizes WHERE domain = with_payer.domain)"
    checks_to_start = t"""
        WITH due AS ({due}),
            limit_by_user AS MATERIALIZED ({limit_by_user}),
            with_payer AS ({with_payer})
        SELECT domain, user_id,
            CASE WHEN is_queued THEN 0 ELSE coalesce({last_cost}, 1) END AS requests
        FROM with_payer
        ORDER BY turn, due_at, domain
        LIMIT {count}
    """
    rows = run_sql(connection, checks_to_start)
    return [DueDomain(DomainName(row.domain), row.user_id, CheckPlan(row.requests)) for row in rows]


def due_now_sql(watch_interval: timedelta | None, *, only_watches: bool) -> Template:
    """Return a query with one row per user and domain that is due now."""
    return t"""
        SELECT user_id, domain, min(due_at) AS due_at
        FROM ({due_times_sql(watch_interval)}) times
        WHERE due_at <= clock_timestamp()
            AND (is_watch OR NOT {only_watches})
            -- A domain whose check waits in another user's background queue and has not begun stays
            -- due, so that it can move to a shorter queue.
            AND NOT EXISTS (
                SELECT FROM fetches
                WHERE fetches.domain = times.domain AND fetches.state = 'active'
                    AND (pages > 0 OR reason IN ('person', 'command') OR asked_by = times.user_id)
            )
            -- Stopped checks are left to `read_stopped_due`.
            AND domain NOT IN (SELECT domain FROM stopped_checks)
        GROUP BY user_id, domain
    """
