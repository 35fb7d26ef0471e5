"""Watched domains: each person's list, and those that the schedule should request."""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import partial
from math import inf

from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.pace import Pace, read_pace
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.fetching.refresh.fetch import WalkScope
from ppcfetch.fetching.refresh.postgres.budget import checks_left, pages_used
from ppcfetch.fetching.refresh.postgres.spending import read_sizes
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.places import count_alone
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.lateness.standstills import note_standstill
from ppcfetch.tracking.lists.cancelling import cancel_orphans
from ppcfetch.tracking.lists.roles import SET_WATCH_ROLE, Role
from ppcfetch.tracking.scope import WANTED, WATCHED
from ppcfetch.tracking.shares.attempts import note_attempts
from ppcfetch.tracking.shares.consent import agree_to_first_checks, note_questions
from ppcfetch.tracking.shares.debts import Debts, note_stretch
from ppcfetch.tracking.shares.fitting import Room, fit_check
from ppcfetch.tracking.shares.plan_share import note_billed_stretch
from ppcfetch.tracking.shares.share import Due, note_held_back, share_of
from ppcfetch.tracking.shares.watch_cost import note_costs
from ppcfetch.tracking.watches.due import DUE_TIMES
from ppcfetch.tracking.watches.stopped import read_stopped_due
from ppcfetch.words import _, number


@dataclass(frozen=True, slots=True)
class WatchedDomain:
    """One line of a person's list."""

    domain: DomainName
    checked_at: datetime | None
    """When a fetch last read the domain to its end, None if none has."""
    ads: int
    is_active: bool = False
    """Whether a fetch is under way."""


@dataclass(frozen=True, slots=True)
class WatchFacts:
    """How many domains are watched, and how many of them are due."""

    watched: int
    due: int | None
    """None while nothing is scheduled."""


MAX_WATCHES = 10_000
"""Domains that one person may watch."""

_ADD = text("""
INSERT INTO watches (user_id, domain, is_rival)
SELECT :user, :domain, :is_rival WHERE (SELECT count(*) FROM watches WHERE user_id = :user) < :most
ON CONFLICT (user_id, domain) DO NOTHING
""")

_HAS = planned_once("SELECT true FROM watches WHERE user_id = :user AND domain = :domain")

_LIST_OF = planned_once(f"""
SELECT lists.id, lists.name FROM ({WATCHED}) watched JOIN lists ON lists.id = list_id
WHERE watched.user_id = :user AND domain = :domain ORDER BY lists.id LIMIT 1
""")

_REMOVE = text("DELETE FROM watches WHERE user_id = :user AND domain = :domain")

_LIST = planned_once("""
SELECT watches.domain, domains.checked_at, coalesce(domains.ads, 0) AS ads,
    EXISTS (
        SELECT FROM fetches WHERE fetches.domain = watches.domain AND fetches.state = 'active'
    ) AS active
FROM watches LEFT JOIN domains ON domains.domain = watches.domain
WHERE watches.user_id = :user
ORDER BY watches.domain LIMIT :count
""")

# One that has not begun in somebody else's line stays due, so that it can move to a shorter one.
# It comes last, or it would keep the person's other domains out. `stopped` finds the stopped ones.
_DUE_NOW = f"""
SELECT user_id, domain, min(due_at) AS due_at FROM ({DUE_TIMES}) times
WHERE due_at <= clock_timestamp() AND (is_watch OR NOT :only_watches) AND NOT EXISTS (
    SELECT FROM fetches WHERE fetches.domain = times.domain AND fetches.state = 'active'
        AND (pages > 0 OR reason IN ('person', 'command') OR asked_by = times.user_id)
) AND domain NOT IN (SELECT domain FROM stopped_checks)
GROUP BY user_id, domain
"""

# Everybody's longest due domain comes first, then everybody's second: nobody can fill the schedule.
# A domain is charged to the person in whose turn it comes. What a check costs is known only at its
# end, so under a budget nobody has more than one round of them active.
_DUE = text(f"""
WITH due AS (
    SELECT *, row_number() OVER (PARTITION BY user_id ORDER BY is_queued, due_at, domain) AS turn
    FROM ({_DUE_NOW}) coming, LATERAL (
        SELECT EXISTS (SELECT FROM fetches WHERE domain = coming.domain AND state = 'active')
    ) active (is_queued)
    WHERE is_queued OR (user_id = ANY(CAST(:without AS bigint[]))) IS NOT true
        AND NOT CAST(:waiting AS jsonb) ? (user_id || ' ' || domain)
), room AS MATERIALIZED (
    SELECT user_id, CASE WHEN CAST(:pages AS bigint) IS NULL THEN :count ELSE (
        SELECT least(:pages - pages, :count - active)
        FROM ({pages_used("due.user_id", ":pages")}) used
    ) END AS checks
    FROM due WHERE turn = 1
), charged AS (
    SELECT DISTINCT ON (domain) * FROM due JOIN room USING (user_id) WHERE turn <= checks
    ORDER BY domain, turn, checks DESC, user_id
)
SELECT domain, user_id, CASE WHEN is_queued THEN 0 ELSE coalesce((
    SELECT previous_requests FROM check_sizes WHERE domain = charged.domain
), 1) END AS requests
FROM charged ORDER BY turn, due_at, domain LIMIT :count
""")

_FACTS = text(f"""
SELECT (SELECT count(DISTINCT domain) FROM ({WANTED}) wanted WHERE every IS NULL) AS watched,
    (SELECT count(DISTINCT domain) FROM ({_DUE_NOW}) coming) AS due
""")


class PostgresWatches:
    """Watched domains; reads go to an engine that may be unable to write."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def add(self, user_id: int, domain: DomainName, role: Role | None = None) -> None:
        """Add a domain to a person's list. Raises: NotAllowedNow when the list is full.

        Without a role, a new domain is a client, and one that is watched already keeps its role.
        """
        asked = {"user": user_id, "domain": domain.name, "is_rival": role is Role.RIVAL}
        with translated(), self._writing.begin() as connection:
            count_alone(connection, user_id)
            added = connection.execute(_ADD, asked | {"most": MAX_WATCHES}).rowcount
            if not added and connection.scalar(_HAS, asked) is None:
                sentence = _("You already watch {} domains, the maximum.")
                raise NotAllowedNow(sentence.format(number(MAX_WATCHES)))
            if role and not added:
                connection.execute(SET_WATCH_ROLE, asked)

    def agree(
        self,
        user_id: int,
        shown: Mapping[DomainName, int | None],
        maximums: Mapping[DomainName, int] | None = None,
    ) -> Sequence[DomainName]:
        """Do what `consent.agree_to_first_checks` says."""
        with translated(), self._writing.begin() as connection:
            return agree_to_first_checks(connection, user_id, shown, maximums)

    def note_standstill(self) -> None:
        """Store whether automatic checks can run now, to explain late watches afterwards."""
        with translated(), self._writing.begin() as connection:
            note_standstill(connection)

    def remove(self, user_id: int, domain: DomainName) -> None:
        """End a user's watch of a domain, and withdraw that watch from a check in progress."""
        with translated(), self._writing.begin() as connection:
            connection.execute(_REMOVE, {"user": user_id, "domain": domain.name})
        cancel_orphans(self._writing, user_id, [domain.name])

    def has(self, user_id: int, domain: DomainName) -> bool:
        """Return whether a domain is on a person's list."""
        with translated(), self._reading.begin() as connection:
            return bool(connection.scalar(_HAS, {"user": user_id, "domain": domain.name}))

    def list_of(self, user_id: int, domain: DomainName) -> tuple[int, str] | None:
        """Return number and name of a list with which a person watches a domain, if any."""
        with translated(), self._reading.begin() as connection:
            row = connection.execute(_LIST_OF, {"user": user_id, "domain": domain.name}).first()
        return None if row is None else (row.id, row.name)

    def of(self, user_id: int, count: int) -> Sequence[WatchedDomain]:
        """Return the first `count` domains of a person's list, by name."""
        with translated(), self._reading.begin() as connection:
            rows = connection.execute(_LIST, {"user": user_id, "count": count}).all()
        return [
            WatchedDomain(DomainName(row.domain), row.checked_at, row.ads, is_active=row.active)
            for row in rows
        ]

    def due(self, every: timedelta | None, count: int) -> Sequence[DomainName]:
        """Return domains that are due, longest first.

        Watched ones are due when their last check is older than `every`, None for never; those of a
        list that is refreshed regularly, at its own pace.
        """
        return list(self.due_for(every, count))

    def due_for(
        self, every: timedelta | None, count: int, pages: int | None = None
    ) -> Mapping[DomainName, int]:
        """Return the same as `due`, each with a person who wants it and has `pages` left today."""
        with translated(), self._reading.begin() as connection:
            due = _read_due(connection, every, count, pages)
        return {one.domain: one.user_id for one in due}

    def plan(
        self,
        every: timedelta | None,
        count: int,
        pages: int | None,
        *,
        is_paced: bool,
        reach: WalkScope | None = None,
    ) -> tuple[Sequence[Due], Sequence[Due]]:
        """Return what to check now: at a rhythm that somebody chose, and within the watches' share.

        Unless `is_paced`, the rhythm of watches is a chosen one too. With a provider, everything
        is within the share.
        """
        with translated(), self._writing.begin() as connection:
            read = partial(_read_due, connection, every, count, pages)
            pace, reach = read_pace(connection, is_automatic=True), reach or WalkScope()
            if pace.quota:
                return (), _plan_billed(
                    connection, pace, read, every=every, reach=reach, pages=pages
                )
            stopped = _fit_stopped(connection, every, reach, share=share_of(pace), pages=pages)
            pace = pace if is_paced else Pace()
            note_stretch(connection, every, share_of(pace))
            if share_of(pace) == inf:
                note_held_back(connection, (), pages)
                return [*stopped, *read()], ()
            chosen = _read_due(connection, None, count, pages)
            if pace.continues_at:
                return chosen, ()
            taken = {one.domain for one in chosen}

            def watched(without: Sequence[int] = ()) -> list[Due]:
                due = [*stopped, *read(only_watches=True, without=without)]
                return [one for one in due if one.domain not in taken]

            return chosen, _within_share(connection, watched, share_of(pace), pages)

    def facts(self, every: timedelta | None) -> WatchFacts:
        """Count the domains that are watched and due."""
        asked = {"every": every, "only_watches": False}
        with translated(), self._reading.begin() as connection:
            row = connection.execute(_FACTS, asked).one()
        return WatchFacts(row.watched, row.due if every else None)


def _plan_billed(
    connection: Connection,
    pace: Pace,
    read: Callable[..., list[Due]],
    *,
    every: timedelta | None,
    reach: WalkScope,
    pages: int | None,
) -> Sequence[Due]:
    shares, chosen = note_billed_stretch(connection, every, pace), list[Due]()
    if pace.quota and not pace.continues_at:
        stopped, days = read_stopped_due(connection, every, shares.attempts), pace.quota.days_left
        chosen = shares.choose(connection, read, reach, days, stopped=stopped, per_day=pages)
    # Last, because the ends of checks may have to wait for the commit.
    note_attempts(connection, shares.attempts, chosen)
    note_costs(connection)
    note_questions(connection, every)
    return chosen


def _fit_stopped(
    connection: Connection,
    every: timedelta | None,
    reach: WalkScope,
    *,
    share: float,
    pages: int | None,
) -> list[Due]:
    """Return what follows stopped checks without a provider: a rest may take a day's `share`."""
    stopped = read_stopped_due(connection, every)
    sizes = read_sizes(connection, {one.domain.name for one in stopped}) if stopped else {}
    chosen: dict[DomainName, Due] = {}
    for one in stopped:
        room = Room(share, allowance=checks_left(connection, one.user_id, pages))
        if fitted := fit_check(one, sizes[one.domain.name], reach, room):
            chosen.setdefault(one.domain, fitted)
    return list(chosen.values())


def _within_share(
    connection: Connection, read: Callable[..., list[Due]], share: float, pages: int | None
) -> list[Due]:
    """Return what may start now. A domain that others want too does not wait for a large debt."""
    if not (due := read()):
        note_held_back(connection, (), pages)
        return due
    debts = Debts(connection, share)
    note_held_back(connection, debts.debtors, pages)
    return debts.choose(read(without=debts.large_debtors) if debts.large_debtors else due)


def _read_due(
    connection: Connection,
    every: timedelta | None,
    count: int,
    pages: int | None,
    *,
    only_watches: bool = False,
    without: Sequence[int] = (),
    waiting: Sequence[str] = (),
) -> list[Due]:
    """Return the due domains, but none for the people `without` or with a `watch_key` `waiting`."""
    values = {"every": every, "count": count, "pages": pages, "only_watches": only_watches}
    left_out = {"without": list(without), "waiting": json.dumps(dict.fromkeys(waiting))}
    rows = connection.execute(_DUE, {**values, **left_out})
    return [Due(DomainName(row.domain), row.user_id, row.requests) for row in rows]
