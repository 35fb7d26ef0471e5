"""Store the domains that users watch, and select the due ones for the scheduler to check.

Automatic checks are limited by the archive's rate limit or by a provider's plan of paid searches.
Each user gets a *share* of those requests; see `watches.budget`. Throughout, `every` is the check
interval of watches (None for never), and `pages` is each user's daily allowance of archive pages
(None for unlimited).
"""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from math import inf
from string.templatelib import Template

from sqlalchemy import Connection, Engine

from ppcfetch.archive.pace import Pace, read_pace
from ppcfetch.checks.billing.domain_size import read_sizes
from ppcfetch.checks.billing.user_limits import checks_left, pages_used_sql
from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import WANTED_DOMAINS_SQL, WATCHED_SQL
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.database.user_limits import lock_user_limits
from ppcfetch.lists.cancelling import cancel_orphans
from ppcfetch.lists.losses import require_no_paid_check
from ppcfetch.lists.roles import Role, set_watch_role
from ppcfetch.watches.budget.agreements import agree_to_first_checks, record_agreement_prompts
from ppcfetch.watches.budget.attempts import record_attempts
from ppcfetch.watches.budget.check_plan import CheckBudget, CheckPlan, DueDomain
from ppcfetch.watches.budget.debts import Debts, update_stretches
from ppcfetch.watches.budget.fitting import fit_check
from ppcfetch.watches.budget.plan_share import update_plan_shares
from ppcfetch.watches.budget.selection import CheckSelection
from ppcfetch.watches.budget.share import record_deferred_users, total_daily_share
from ppcfetch.watches.budget.watch_cost import record_watch_costs
from ppcfetch.watches.due import due_times_sql
from ppcfetch.watches.lateness.standstills import record_standstill
from ppcfetch.watches.stopped import read_stopped_due


@dataclass(frozen=True, slots=True)
class WatchedDomain:
    """A domain on a user's watchlist."""

    domain: DomainName
    checked_at: datetime | None
    """The time of the last complete check; None if there was none."""
    ads: int
    is_active: bool = False
    """Whether a check is in progress."""


@dataclass(frozen=True, slots=True)
class WatchCounts:
    """How many domains are watched, and how many of them are due."""

    watched: int
    due: int | None
    """None while nothing is scheduled."""


MAX_WATCHES = 10_000
"""The maximum number of domains on one user's watchlist."""


class Watches:
    """Stores users' watchlists. The `reading` engine may be read-only."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def add(self, user_id: int, domain: DomainName, role: Role | None = None) -> None:
        """Add a domain to a user's watchlist. Raises: NotAllowedNow when the list is full.

        Without a role, a new domain is a client, and one that is watched already keeps its role.
        """
        is_rival = role is Role.RIVAL
        insert = t"""
            INSERT INTO watches (user_id, domain, is_rival)
            SELECT {user_id}, {domain.name}, {is_rival}
            WHERE (SELECT count(*) FROM watches WHERE user_id = {user_id}) < {MAX_WATCHES}
            ON CONFLICT (user_id, domain) DO NOTHING
        """
        with translate_db_errors(), self._writing.begin() as connection:
            lock_user_limits(connection, user_id)
            added = run_sql(connection, insert).rowcount
            if not added and not _has_watch(connection, user_id, domain):
                sentence = _("You already watch {} domains, the maximum.")
                raise NotAllowedNow(sentence.format(number(MAX_WATCHES)))
            if role and not added:
                set_watch_role(connection, user_id, domain, role)

    def agree(
        self,
        user_id: int,
        shown: Mapping[DomainName, int | None],
        maximums: Mapping[DomainName, int] | None = None,
    ) -> Sequence[DomainName]:
        """Agree to the `shown` costs of first checks; return the domains whose cost rose."""
        with translate_db_errors(), self._writing.begin() as connection:
            return agree_to_first_checks(connection, user_id, shown, maximums)

    def record_current_standstill(self) -> None:
        """Store whether automatic checks can run now, to explain late watches afterwards."""
        with translate_db_errors(), self._writing.begin() as connection:
            record_standstill(connection)

    def remove(self, user_id: int, domain: DomainName, *, accepts_losses: bool = True) -> None:
        """End a user's watch of a domain, and withdraw that watch from a check in progress.

        Raises: UnacceptedLosses if that check has paid pages, and `accepts_losses` is false.
        """
        with translate_db_errors(), self._writing.begin() as connection:
            if not accepts_losses:
                require_no_paid_check(connection, user_id, domain)
            delete = t"DELETE FROM watches WHERE user_id = {user_id} AND domain = {domain.name}"
            run_sql(connection, delete)
        cancel_orphans(self._writing, user_id, [domain.name])

    def has(self, user_id: int, domain: DomainName) -> bool:
        """Return whether a domain is on a user's watchlist."""
        with translate_db_errors(), self._reading.begin() as connection:
            return _has_watch(connection, user_id, domain)

    def list_of(self, user_id: int, domain: DomainName) -> tuple[int, str] | None:
        """Return the ID and name of a list through which a user watches a domain, if any."""
        query = t"""
            SELECT lists.id, lists.name FROM ({WATCHED_SQL}) watched
            JOIN lists ON lists.id = list_id
            WHERE watched.user_id = {user_id} AND domain = {domain.name} ORDER BY lists.id LIMIT 1
        """
        with translate_db_errors(), self._reading.begin() as connection:
            row = run_sql(connection, query, plan_once=True).first()
        return None if row is None else (row.id, row.name)

    def of(self, user_id: int, count: int) -> Sequence[WatchedDomain]:
        """Return the first `count` domains of a user's watchlist, sorted by name."""
        query = t"""
            SELECT watches.domain, domains.checked_at, coalesce(domains.ads, 0) AS ads,
                EXISTS (
                    SELECT FROM fetches
                    WHERE fetches.domain = watches.domain AND fetches.state = 'active'
                ) AS active
            FROM watches LEFT JOIN domains ON domains.domain = watches.domain
            WHERE watches.user_id = {user_id}
            ORDER BY watches.domain LIMIT {count}
        """
        with translate_db_errors(), self._reading.begin() as connection:
            rows = run_sql(connection, query, plan_once=True).all()
        return [
            WatchedDomain(DomainName(row.domain), row.checked_at, row.ads, is_active=row.active)
            for row in rows
        ]

    def due(self, every: timedelta | None, count: int) -> Sequence[DomainName]:
        """Return up to `count` due domains, each user's longest overdue first.

        Watches are due after the interval `every`; a scheduled list has its own interval.
        """
        return list(self.due_for(every, count))

    def due_for(
        self, every: timedelta | None, count: int, pages: int | None = None
    ) -> Mapping[DomainName, int]:
        """Map each due domain to the ID of a user who wants it and has `pages` left today."""
        with translate_db_errors(), self._reading.begin() as connection:
            due = _read_due(connection, every, count, pages)
        return {check.domain: check.user_id for check in due}

    def plan(
        self,
        every: timedelta | None,
        count: int,
        pages: int | None,
        *,
        is_paced: bool,
        depth: CheckDepth | None = None,
    ) -> tuple[Sequence[DueDomain], Sequence[DueDomain]]:
        """Return the checks to request now, as (checks outside the share, checks within it).

        An explicitly chosen interval, such as a list's, is not limited by the share. Neither are
        watches, unless `is_paced`. With a provider, every check is within the share.
        """
        depth = depth or CheckDepth()
        with translate_db_errors(), self._writing.begin() as connection:
            read_due = partial(_read_due, connection, every, count, pages)
            pace = read_pace(connection, is_automatic=True)
            if pace.quota:  # Only a paid provider has a quota.
                return (), _plan_billed(
                    connection, pace, read_due, every=every, depth=depth, pages=pages
                )
            daily_share = total_daily_share(pace)
            stopped = _fit_stopped(connection, every, depth, share=daily_share, pages=pages)
            watch_share = daily_share if is_paced else inf
            update_stretches(connection, every, watch_share)
            if watch_share == inf:  # Nothing limits the watches.
                record_deferred_users(connection, (), pages)
                return [*stopped, *read_due()], ()
            # Without a watch interval, only lists and alerts are due.
            unpaced = _read_due(connection, None, count, pages)
            if pace.continues_at:  # All requests are suspended until that time.
                return unpaced, ()
            unpaced_domains = {check.domain for check in unpaced}

            def read_due_watches(without: Sequence[int] = ()) -> list[DueDomain]:
                due = [*stopped, *read_due(only_watches=True, without=without)]
                return [check for check in due if check.domain not in unpaced_domains]

            return unpaced, _select_within_share(connection, read_due_watches, watch_share, pages)

    def facts(self, every: timedelta | None) -> WatchCounts:
        """Count the domains that are watched and due."""
        due_now = _due_now_sql(every, only_watches=False)
        query = t"""
            SELECT (SELECT count(DISTINCT domain) FROM ({WANTED_DOMAINS_SQL}) wanted
                WHERE every IS NULL) AS watched,
                (SELECT count(DISTINCT domain) FROM ({due_now}) due_now) AS due
        """
        with translate_db_errors(), self._reading.begin() as connection:
            row = run_sql(connection, query).one()
        return WatchCounts(row.watched, row.due if every else None)


def _has_watch(connection: Connection, user_id: int, domain: DomainName) -> bool:
    query = t"SELECT true FROM watches WHERE user_id = {user_id} AND domain = {domain.name}"
    return bool(run_sql(connection, query, plan_once=True).scalar())


def _plan_billed(
    connection: Connection,
    pace: Pace,
    read_due: Callable[..., list[DueDomain]],
    *,
    every: timedelta | None,
    depth: CheckDepth,
    pages: int | None,
) -> Sequence[DueDomain]:
    """Select the checks that fit a provider's plan, and record shares and watchers' notices."""
    shares = update_plan_shares(connection, every, pace)
    selected: list[DueDomain] = []
    if pace.quota and not pace.continues_at:
        stopped = read_stopped_due(connection, every, shares.attempts)
        selection = CheckSelection(connection, shares, pace.quota.days_left, pages)
        selected = selection.choose(read_due, stopped, depth)
    # These writes come last, because they may block finishing checks until the commit.
    record_attempts(connection, shares.attempts, selected)
    record_watch_costs(connection)
    record_agreement_prompts(connection, every)
    return selected


def _fit_stopped(
    connection: Connection,
    every: timedelta | None,
    depth: CheckDepth,
    *,
    share: float,
    pages: int | None,
) -> list[DueDomain]:
    """Continue or replace stopped checks without a provider. Each may use a day's `share`."""
    stopped = read_stopped_due(connection, every)
    sizes = read_sizes(connection, {check.domain.name for check in stopped}) if stopped else {}
    selected: dict[DomainName, DueDomain] = {}
    for check in stopped:
        left_today = checks_left(connection, check.user_id, pages)
        budget = CheckBudget(max(share, 1), left_today=left_today)
        if plan := fit_check(check, sizes[check.domain.name], depth, budget):
            selected.setdefault(check.domain, replace(check, plan=plan))
    return list(selected.values())


def _select_within_share(
    connection: Connection,
    read_due: Callable[..., list[DueDomain]],
    share: float,
    pages: int | None,
) -> list[DueDomain]:
    """Return the checks that may start now without exceeding the share.

    Users far over their share are left out, so that their domains can be charged to other watchers.
    """
    due = read_due()
    if not due:
        record_deferred_users(connection, (), pages)
        return due
    debts = Debts(connection, share)
    record_deferred_users(connection, debts.debtors, pages)
    return debts.choose(read_due(without=debts.large_debtors) if debts.large_debtors else due)


def _read_due(
    connection: Connection,
    every: timedelta | None,
    count: int,
    pages: int | None,
    *,
    only_watches: bool = False,
    without: Sequence[int] = (),
    waiting: Sequence[str] = (),
) -> list[DueDomain]:
    """Return due domains, excluding the user IDs in `without` and the `watch_key`s in `waiting`."""
    due_now = _due_now_sql(every, only_watches=only_watches)
    waiting_json = json.dumps(dict.fromkeys(waiting))
    # One row per domain to check, with the user to charge and the expected requests. Users are
    # served round-robin, so that nobody can fill the schedule.
    query = t"""
        WITH due AS (
            -- `turn` numbers the domains of each user, the longest overdue first.
            SELECT *,
                row_number() OVER (PARTITION BY user_id ORDER BY is_queued, due_at, domain) AS turn
            FROM ({due_now}) due_now, LATERAL (
                SELECT EXISTS (
                    SELECT FROM fetches WHERE domain = due_now.domain AND state = 'active'
                )
            ) active (is_queued)
            -- Skip the users (`without`) and watches (`waiting`) that must wait, unless the check
            -- is free because it is already queued for another user.
            WHERE is_queued OR (user_id = ANY(CAST({list(without)} AS bigint[]))) IS NOT true
                AND NOT CAST({waiting_json} AS jsonb) ? (user_id || ' ' || domain)
        ), capacity AS MATERIALIZED (
            -- How many checks each user may start. The cost of a check is known only at its end, so
            -- a user with an allowance has at most `count` active checks.
            SELECT user_id, CASE WHEN CAST({pages} AS bigint) IS NULL THEN {count} ELSE (
                SELECT least({pages} - pages, {count} - active)
                FROM ({pages_used_sql(t"due.user_id", pages)}) used
            ) END AS checks
            FROM due WHERE turn = 1
        ), charged AS (
            -- A domain with several watchers goes to the one with the earliest turn.
            SELECT DISTINCT ON (domain) * FROM due JOIN capacity USING (user_id)
            WHERE turn <= checks
            ORDER BY domain, turn, checks DESC, user_id
        )
        SELECT domain, user_id, CASE WHEN is_queued THEN 0 ELSE coalesce((
            SELECT previous_requests FROM check_sizes WHERE domain = charged.domain
        ), 1) END AS requests
        FROM charged ORDER BY turn, due_at, domain LIMIT {count}
    """
    rows = run_sql(connection, query)
    return [DueDomain(DomainName(row.domain), row.user_id, CheckPlan(row.requests)) for row in rows]


def _due_now_sql(every: timedelta | None, *, only_watches: bool) -> Template:
    """Return a query with one row per user and domain that is due now."""
    # A domain whose check is queued for another user but has not begun stays due, so that it can
    # move to a shorter queue. It is sorted last, or it would crowd out the user's other domains.
    # Stopped checks are left to `read_stopped_due`.
    return t"""
        SELECT user_id, domain, min(due_at) AS due_at FROM ({due_times_sql(every)}) times
        WHERE due_at <= clock_timestamp() AND (is_watch OR NOT {only_watches}) AND NOT EXISTS (
            SELECT FROM fetches WHERE fetches.domain = times.domain AND fetches.state = 'active'
                AND (pages > 0 OR reason IN ('person', 'command') OR asked_by = times.user_id)
        ) AND domain NOT IN (SELECT domain FROM stopped_checks)
        GROUP BY user_id, domain
    """
