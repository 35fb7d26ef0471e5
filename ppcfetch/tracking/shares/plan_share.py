"""Each person's share of a provider's plan, which holds for watches, lists and alerts alike.

The period's automatic searches are divided equally among people, and what some do not need is
spare. The meter enforces each person's part, `domain_shares` divides it among the person's domains,
and `fitting` decides which checks fit into it.
"""

import json
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from math import ceil, inf

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import ORDINARY_SEARCHES, Pace, read_ordinary_searches
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import WalkScope
from ppcfetch.fetching.refresh.postgres.budget import checks_left
from ppcfetch.fetching.refresh.postgres.spending import read_sizes
from ppcfetch.tracking.shares.debts import SPENT
from ppcfetch.tracking.shares.demands import NAME_SEARCHES, read_domain_demands
from ppcfetch.tracking.shares.domain_shares import Demand, DomainShares
from ppcfetch.tracking.shares.fitting import Room, fit_check
from ppcfetch.tracking.shares.share import (
    DAY,
    Due,
    divide,
    note_held_back,
    share_of,
    store_stretches,
    watch_key,
)

_ROUNDING = 1e-6

_Demands = Mapping[int, Mapping[str, Demand]]

_NOTE_SHARES = text("""
INSERT INTO facts (name, value) VALUES ('shares', :shares)
ON CONFLICT (name) DO UPDATE SET value = excluded.value WHERE facts.value <> excluded.value
""")

_AUTOMATIC_SEARCHES = text("""
SELECT user_id, sum(searches) FROM spending
WHERE purpose = 'automatic' AND user_id IS NOT NULL AND sent_at BETWEEN :began AND :now
GROUP BY user_id
""")

_RUNNING_FULL_CHECKS = text("""
SELECT CAST(coalesce(sum(greatest(sizes.ads / 100 - jobs.pages, 0)), 0) AS bigint)
FROM fetches JOIN jobs ON jobs.id = job_id
JOIN check_sizes sizes ON sizes.domain = fetches.domain
WHERE fetches.state = 'active' AND reason = 'schedule' AND fetches.kind = 'full'
    AND payer IS NULL
""")

_PROMISED = text("""
SELECT asked_by, CAST(sum(max_searches - searches) AS bigint)
FROM fetches JOIN jobs ON jobs.id = job_id
WHERE fetches.state = 'active' AND reason = 'schedule' AND payer IS NULL
    AND max_searches > greatest(searches, :ordinary)
GROUP BY asked_by
""")

_STRETCH = text("""
SELECT CAST(coalesce(CAST(value AS jsonb) ->> :names, CAST(value AS jsonb) ->> :user) AS float8)
FROM facts, quota WHERE name = 'stretch'
""")


@dataclass(frozen=True, slots=True)
class Shares:
    """The automatic searches for the rest of a provider's period."""

    left: Mapping[int, float]
    """By person, with an equal part of the spare ones."""
    spare: float
    """What nobody's short checks need."""
    assured: Mapping[int, float] = field(default_factory=dict)
    """By person, what is left of an equal part, which the person gets on needing it."""
    demands: _Demands = field(default_factory=dict)
    slower: Mapping[tuple[int, str], float] = field(default_factory=dict)
    """The stretch of each domain that is slower than the others of the same person."""
    ordinary: int = ORDINARY_SEARCHES

    @classmethod
    def divide(cls, left: float, needs: Mapping[int, float], used: Mapping[int, int]) -> "Shares":
        """Divide the searches that are left, counting what each person has used already."""
        totals = {one: needs.get(one, 0) + used.get(one, 0) for one in {*needs, *used}}
        parts = divide(totals, left + sum(used.values()))
        kept = {one: max(part - used.get(one, 0), 0) for one, part in parts.items()}
        scale = min(left / (sum(kept.values()) or inf), 1)
        spare = max(left - sum(kept.values()), 0)
        own = {one: part * scale + spare / len(kept) for one, part in kept.items()}
        equal = divide(dict.fromkeys(totals, inf), left + sum(used.values()))
        return cls(own, spare, {one: (equal[one] - used.get(one, 0)) * scale for one in totals})

    @property
    def used_up(self) -> list[int]:
        """The people who have no search left."""
        return [person for person, left in self.left.items() if not _whole(left)]

    def choose(
        self,
        connection: Connection,
        read_due: Callable[..., list[Due]],
        reach: WalkScope,
        days_left: float,
        *,
        stopped: Sequence[Due] = (),
        per_day: int | None = None,
    ) -> list[Due]:
        """Return the checks that start or go on now: each person's, up to a day's part.

        `stopped` has each stopped check once for everybody who wants its domain now, and `per_day`
        is each person's daily allowance.
        """
        today = self._left_today(connection, days_left)
        for_small = self._left_for_small(today)
        without = [*self.used_up, *(one for one in today if for_small[one] <= 0)]
        note_held_back(connection, without, per_day)
        waiting = [watch_key(person, name) for person, name in self.slower if today[person] <= 0]
        due = [one for one in stopped if one.user_id not in without]
        due += read_due(without=without, waiting=waiting) if waiting else read_due(without=without)
        if not due:
            return due
        sizes = read_sizes(connection, {one.domain.name for one in due})
        spare = self.spare - connection.execute(_RUNNING_FULL_CHECKS).scalar_one()
        ordinary = self.ordinary
        under_way = connection.execute(_PROMISED, {"ordinary": ordinary})
        promised = Counter[int]({row[0]: row[1] for row in under_way})
        queued = {one.domain: one for one in due if not one.requests}
        chosen: dict[DomainName, Due] = {}
        for one in due:
            person, name = one.user_id, one.domain.name
            is_slower = (person, name) in self.slower
            left_today = (today if is_slower else for_small).get(person, 0)
            if not one.requests or one.domain in chosen or left_today <= 0:
                continue
            allowance = checks_left(connection, person, per_day) if one.stopped else None
            available = partial(self.of_domains(person, days_left, spare).available_for, name)
            room = Room(spare, self.left[person], allowance, per_day, available, promised[person])
            if fitted := fit_check(one, sizes[name], reach, room):
                spare -= max(fitted.requests - sizes[name].short_requests, 0)
                promised[person] += fitted.requests if fitted.requests > ordinary else 0
                today[person] -= fitted.requests
                for_small[person] -= 0 if is_slower else fitted.requests
                chosen[one.domain] = fitted
        return list((queued | chosen).values())

    def of_domains(self, person: int, days_left: float, spare: float) -> DomainShares:
        """Return a person's domains with the most that they can get, while so much is `spare`."""
        own = self.left[person] - self.spare / len(self.left)
        most = max(own + max(spare, 0), self.assured.get(person, 0))
        return DomainShares(self.demands.get(person, {}), most, days_left, self.ordinary)

    def _left_today(self, connection: Connection, days_left: float) -> dict[int, float]:
        today = {one: (left + self.spare) / days_left for one, left in self.left.items()}
        for row in connection.execute(SPENT):
            if row.asked_by in today and timedelta(minutes=row.minutes_ago) < DAY:
                today[row.asked_by] -= row.requests
        return today

    def _left_for_small(self, today: Mapping[int, float]) -> dict[int, float]:
        """Return the day's parts without the checks of slower domains, which save up for days."""
        left = dict(today)
        for person, name in self.slower:
            left[person] += self.demands[person][name].used_today
        return left


def note_billed_stretch(connection: Connection, every: timedelta | None, pace: Pace) -> Shares:
    """Store each person's share of a provider's plan, and which rhythms it stretches."""
    if (quota := pace.quota) is None:
        return Shares({}, inf)
    days, ordinary = quota.days_left, read_ordinary_searches(connection)
    period = {"began": quota.began_at, "now": quota.now}
    used = {row[0]: row[1] for row in connection.execute(_AUTOMATIC_SEARCHES, period)}

    def divide_for(demands: _Demands) -> Shares:
        needs = {
            person: days * sum(one.checks_a_day * one.cost for one in own.values())
            for person, own in demands.items()
        }
        divided = Shares.divide(share_of(pace) * days, needs, used)
        return replace(divided, demands=demands, ordinary=ordinary)

    shares = divide_for(read_domain_demands(connection, every, quota))
    if too_large := _too_large_for_all(shares, days):
        shares = divide_for(_with_newest_page(shares.demands, too_large))
    found, slower = dict[int, float](), dict[tuple[int, str], float]()
    for person in shares.demands.keys() - shares.used_up:  # those wait for the next period instead
        factors = shares.of_domains(person, days, shares.spare).stretch_by_domain()
        least = min(factors.values())
        found |= {person: least} if least > 1 else {}
        slower |= {(person, name): factor for name, factor in factors.items() if factor > least}
    limits = {one: used.get(one, 0) + _whole(left) for one, left in shares.left.items()}
    store_stretches(connection, found, slower)
    connection.execute(_NOTE_SHARES, {"shares": json.dumps(limits, sort_keys=True)})
    return replace(shares, slower=slower)


def _too_large_for_all(shares: Shares, days: float) -> set[str]:
    """Return the domains above an ordinary look-up whose check fits into no watcher's share."""
    large, affordable = set[str](), set[str]()
    for person, own in shares.demands.items():
        if names := {name for name, one in own.items() if one.cost > shares.ordinary}:
            large |= names
            affordable |= names - shares.of_domains(person, days, shares.spare).too_large()
    return large - affordable


def _with_newest_page(demands: _Demands, domains: Collection[str]) -> _Demands:
    return {
        person: {
            name: replace(one, cost=1) if name in domains else one for name, one in own.items()
        }
        for person, own in demands.items()
    }


def _whole(searches: float) -> int:
    return ceil(searches - _ROUNDING)


def read_billed_stretch(connection: Connection, user_id: int) -> float:
    """Return by how much a provider's plan slows a person's searches by name; 1 without one."""
    keys = {"user": str(user_id), "names": watch_key(user_id, NAME_SEARCHES)}
    return connection.scalar(_STRETCH, keys) or 1.0
