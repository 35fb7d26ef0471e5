"""Store the domains that users watch, and give the scheduler the due ones to check.

When Ada watches `oak.example`, its ads are checked regularly and the changes appear in her inbox.
`planning` decides which of the due checks start now. Throughout, `every` is the check interval of
watches (None for never), and `pages` is each user's daily allowance of archive pages (None for
unlimited).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection, Engine

from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.checks.lifecycle.postgres.forgotten import lock_against_forgetting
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
from ppcfetch.watches.budget.agreements import agree_to_first_checks
from ppcfetch.watches.lateness.standstills import record_standstill
from ppcfetch.watches.planning import PlannedChecks, RoundPlanner, due_now_sql, read_due


@dataclass(frozen=True, slots=True)
class WatchedDomain:
    """A domain on a user's watchlist."""

    domain: DomainName
    checked_at: datetime | None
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
            lock_against_forgetting(connection, [domain.name])
            added = run_sql(connection, insert).rowcount
            if not added and not has_watch(connection, user_id, domain):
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
            due = read_due(connection, every, count, pages)
        return {check.domain: check.user_id for check in due}

    def plan(
        self,
        every: timedelta | None,
        count: int,
        pages: int | None,
        *,
        is_paced: bool,
        depth: CheckDepth | None = None,
    ) -> PlannedChecks:
        """Return the checks to request now. `RoundPlanner` explains the arguments."""
        with translate_db_errors(), self._writing.begin() as connection:
            planner = RoundPlanner(connection, every, count, pages, depth or CheckDepth())
            return planner.plan(is_paced=is_paced)

    def facts(self, every: timedelta | None) -> WatchCounts:
        """Count the domains that are watched and due."""
        due_now = due_now_sql(every, only_watches=False)
        query = t"""
            SELECT (SELECT count(DISTINCT domain) FROM ({WANTED_DOMAINS_SQL}) wanted
                WHERE every IS NULL) AS watched,
                (SELECT count(DISTINCT domain) FROM ({due_now}) due_now) AS due
        """
        with translate_db_errors(), self._reading.begin() as connection:
            row = run_sql(connection, query).one()
        return WatchCounts(row.watched, row.due if every else None)


def read_watched_list(
    connection: Connection, user_id: int, domain: DomainName
) -> tuple[int, str] | None:
    """Return the ID and name of a list through which a user watches a domain, if any."""
    query = t"""
        SELECT lists.id, lists.name FROM ({WATCHED_SQL}) watched
        JOIN lists ON lists.id = list_id
        WHERE watched.user_id = {user_id} AND domain = {domain.name} ORDER BY lists.id LIMIT 1
    """
    row = run_sql(connection, query, plan_once=True).first()
    return (row.id, row.name) if row else None


def has_watch(connection: Connection, user_id: int, domain: DomainName) -> bool:
    """Return whether a domain is on a user's watchlist."""
    query = t"SELECT true FROM watches WHERE user_id = {user_id} AND domain = {domain.name}"
    return bool(run_sql(connection, query, plan_once=True).scalar())
