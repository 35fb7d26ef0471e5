"""The share of the archive's pace that watches get unless the operator has chosen their rhythm.

Two things keep to it. The rhythm of those who watch the most is stretched until everything fits.
And a check only starts when the earlier ones are paid for, so a backlog never reaches the queue.

With a provider it is a share of the plan, and holds for every rhythm, of lists and alerts as well.
The period's automatic searches are divided equally among people, and what some do not need is
spare; the meter enforces each person's part. A full check that needs more than the spare searches,
and more than a tenth of its watcher's part, is postponed, and a short one runs instead.
"""

import json
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from itertools import zip_longest
from math import ceil, inf

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import Pace
from ppcfetch.archive.sources import SOURCES
from ppcfetch.archive.sources.source import Feature
from ppcfetch.domain_name import DomainName
from ppcfetch.following.due import DAY
from ppcfetch.following.scope import WANTED
from ppcfetch.refresh.fetch import IN_THE_FUTURE, WalkScope
from ppcfetch.refresh.postgres.spending import read_sizes
from ppcfetch.refresh.price import price_check

SHARE = 0.25
AHEAD = timedelta(minutes=10)
"""The share of this time may be requested at once."""
_MAX_LARGE_DEBTS = 10
"""With as many people in deep debt, everybody waits: the queue must stay short."""
_MAX_STRETCH = 365.0
_FULL_CHECK_PART = 0.1
_ROUNDING = 1e-6

# An empty response costs a control query as well.
_REQUESTS = "greatest(pages, 1) + CAST(found = 0 AND state = 'done' AS int)"


# People who watch the same domain share its cost. One that a list or an alert has checked daily
# costs them nothing.
_DEMANDS = text(f"""
SELECT user_id, CAST(sum(cost) AS float8) AS requests FROM (
    SELECT array_agg(DISTINCT user_id) FILTER (WHERE every IS NULL) AS watchers,
        coalesce((SELECT previous_requests FROM check_sizes WHERE domain = wanted.domain), 1)
            AS requests
    FROM ({WANTED}) wanted GROUP BY domain
    HAVING coalesce(min(every) > :every, true)
) watched, unnest(watchers) AS user_id,
    LATERAL (SELECT CAST(requests AS float8) / cardinality(watchers) AS cost) shared
GROUP BY user_id
""")

# Searches a day. The spread in `due` makes a rhythm an eighth longer on average.
_BILLED_DEMANDS = text(f"""
WITH wishes AS (
    SELECT user_id, domain, min(coalesce(every, CAST(:every AS interval))) AS every
    FROM ({WANTED}) wanted GROUP BY user_id, domain
), fastest AS (
    SELECT domain, every, array_agg(user_id) AS people FROM (
        SELECT *, min(every) OVER (PARTITION BY domain) AS shortest FROM wishes
    ) ranked
    WHERE every = shortest GROUP BY domain, every
), costs AS (
    SELECT people, every, coalesce(short_requests, 1) AS searches
    FROM fastest LEFT JOIN check_sizes USING (domain)
)
SELECT user_id, CAST(sum(per_day) AS float8) FROM (
    SELECT unnest(people) AS user_id,
        searches * 86400 / extract(epoch FROM every) / 1.125 / cardinality(people) AS per_day
    FROM costs
    UNION ALL
    SELECT user_id, cardinality(searches) FROM brand_alerts JOIN users ON users.id = user_id
    WHERE :names AND disabled_at IS NULL
) demands GROUP BY user_id
""")

_NOTE = text("""
INSERT INTO facts (name, value) SELECT 'stretch', CAST(:stretch AS text)
WHERE CAST(:stretch AS text) <> coalesce((SELECT value FROM facts WHERE name = 'stretch'), '{}')
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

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
    AND payer IS NULL AND NOT needs_consent
""")

_STRETCH = text("""
SELECT CAST(CAST(value AS jsonb) ->> :user AS float8) FROM facts, quota WHERE name = 'stretch'
""")

# A check that is under way counts in full and as of now. One that is backing off, or that waits for
# consent or a plan, counts with what it has used: it must not hold up the others.
_SPENT = text(f"""
WITH spent AS (
    SELECT asked_by, finished_at AS at, {_REQUESTS} AS requests FROM fetches
    WHERE state <> 'active' AND finished_at > now() - interval '1 day' AND is_paced
        AND NOT finished_at {IN_THE_FUTURE}
    UNION ALL
    SELECT asked_by, CASE WHEN is_going THEN now() ELSE asked_at END,
        greatest(running.pages, CASE WHEN is_going THEN (
            SELECT previous_requests FROM check_sizes WHERE domain = running.domain
        ) ELSE 1 END)
    FROM fetches running JOIN jobs ON jobs.id = running.job_id, LATERAL (
        SELECT attempts = 0 AND NOT needs_consent
            AND NOT (due_at > now() AND EXISTS (SELECT FROM quota)) AS is_going
    ) judged
    WHERE running.state = 'active' AND is_paced
)
SELECT asked_by, CAST(sum(requests) AS bigint) AS requests,
    CAST(greatest(floor(extract(epoch FROM now() - at) / 60), 0) AS int) AS minutes_ago
FROM spent GROUP BY asked_by, minutes_ago ORDER BY minutes_ago DESC
""")


@dataclass(frozen=True, slots=True)
class Due:
    """A domain that is due, for a person who wants it."""

    domain: DomainName
    user_id: int
    requests: int = 1
    """What it adds to the queue: nothing if it already waits there for somebody else."""
    postpones_full: bool = False


@dataclass(frozen=True, slots=True)
class Shares:
    """The automatic searches for the rest of a provider's period."""

    left: Mapping[int, float]
    """By person, with an equal part of the spare ones."""
    spare: float
    """What nobody's short checks need."""

    @classmethod
    def divide(cls, left: float, needs: Mapping[int, float], used: Mapping[int, int]) -> "Shares":
        """Divide the searches that are left, counting what each person has used already."""
        totals = {one: needs.get(one, 0) + used.get(one, 0) for one in {*needs, *used}}
        parts = _divide(totals, left + sum(used.values()))
        kept = {one: max(part - used.get(one, 0), 0) for one, part in parts.items()}
        scale = min(left / (sum(kept.values()) or inf), 1)
        spare = max(left - sum(kept.values()), 0)
        return cls({one: part * scale + spare / len(kept) for one, part in kept.items()}, spare)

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
    ) -> list[Due]:
        """Return the checks that start now: each person's, up to a day's part of their share."""
        today = {one: (left + self.spare) / days_left for one, left in self.left.items()}
        for row in connection.execute(_SPENT):
            if row.asked_by in today and timedelta(minutes=row.minutes_ago) < DAY:
                today[row.asked_by] -= row.requests
        due = read_due(without=[*self.used_up, *(one for one in today if today[one] <= 0)])
        if not due:
            return due
        sizes = read_sizes(connection, [one.domain.name for one in due])
        spare = self.spare - connection.execute(_RUNNING_FULL_CHECKS).scalar_one()
        chosen = [one for one in due if not one.requests]
        for one in due:
            if not one.requests or today.get(one.user_id, 0) <= 0:
                continue
            price = price_check(sizes[one.domain.name], reach)
            short = price_check(sizes[one.domain.name], reach.without_full_checks)
            room = max(spare, self.left[one.user_id] * _FULL_CHECK_PART, 1)
            fits = price.estimate <= min(short.estimate + room, price.unattended)
            postpones = price.kind is not short.kind and not fits
            estimate = short.estimate if postpones else price.estimate
            spare -= estimate - short.estimate
            today[one.user_id] -= estimate
            chosen.append(replace(one, requests=estimate, postpones_full=postpones))
        return chosen


class Debts:
    """What each person's automatic checks have used, and how much of that is not paid off yet.

    The share pays off all debts in equal parts, so a large one delays only its owner.
    """

    def __init__(self, connection: Connection, share: float, ahead: timedelta = AHEAD) -> None:
        """Read the last day. The share of the time `ahead` may be requested at once."""
        self._room = share * (ahead / DAY)
        self._large = self._room + max(share * (AHEAD / DAY), 1)
        self._used = Counter[int]()
        self._owed: dict[int, float] = {}
        rows = connection.execute(_SPENT).all()
        for row, following in zip_longest(rows, rows[1:]):
            self._add(row.asked_by, row.requests)
            if minutes := row.minutes_ago - (following.minutes_ago if following else 0):
                paid = _divide(self._owed, share * (timedelta(minutes=minutes) / DAY))
                left = {person: debt - paid[person] for person, debt in self._owed.items()}
                self._owed = {person: debt for person, debt in left.items() if debt > 0}

    @property
    def large_debtors(self) -> list[int]:
        """Those who wait on their own, without holding up anybody else."""
        return [person for person, debt in self._owed.items() if debt >= self._large]

    def choose(self, due: Iterable[Due]) -> list[Due]:
        """Return the checks that may start now. Who has used the least within a day comes first."""
        waiting = list(due)
        chosen = [one for one in waiting if not one.requests]
        waiting = [one for one in waiting if one.requests]
        while self._has_room():
            large = self.large_debtors
            allowed = [one for one in waiting if one.user_id not in large]
            if not allowed:
                break
            first = min(allowed, key=lambda one: self._used[one.user_id])
            waiting.remove(first)
            chosen.append(first)
            self._add(first.user_id, first.requests)
        return chosen

    def _add(self, person: int, requests: int) -> None:
        self._used[person] += requests
        self._owed[person] = self._owed.get(person, 0) + requests

    def _has_room(self) -> bool:
        small = sum(debt for debt in self._owed.values() if debt < self._large)
        return small < self._room and len(self.large_debtors) < _MAX_LARGE_DEBTS


def share_of(pace: Pace) -> float:
    """Return the requests a day that watches may use; with a provider, lists and alerts too."""
    by_rate = pace.per_second * DAY.total_seconds() if pace.per_second else inf
    most = min(by_rate, pace.per_day or inf)
    return min(pace.quota.automatic_per_day, most) if pace.quota else SHARE * most


def stretches(demands: Mapping[int, float], share: float) -> Mapping[int, float]:
    """Return by how much to stretch whose rhythm, so that all demands fit into the share."""
    return {
        person: min(ceil(demands[person] / part * 4) / 4, _MAX_STRETCH) if part else _MAX_STRETCH
        for person, part in _divide(demands, share).items()
        if demands[person] > part
    }


def _divide(demands: Mapping[int, float], total: float) -> dict[int, float]:
    """Give everybody an equal part of a total. What some do not need goes to the others."""
    parts = {}
    for place, person in enumerate(sorted(demands, key=demands.__getitem__)):
        parts[person] = min(demands[person], total / (len(demands) - place))
        total -= parts[person]
    return parts


def note_stretch(connection: Connection, every: timedelta | None, share: float) -> None:
    """Store whose rhythm is stretched, for the rule in `due` and for pages."""
    found: Mapping[int, float] = {}
    if every and share < inf:
        demands = {row[0]: row[1] for row in connection.execute(_DEMANDS, {"every": every})}
        found = stretches(demands, share * (every / DAY))
    connection.execute(_NOTE, {"stretch": json.dumps(found, sort_keys=True)})


def note_billed_stretch(connection: Connection, every: timedelta | None, pace: Pace) -> Shares:
    """Store the same under a provider's plan, and each person's share; lists and alerts count."""
    if (quota := pace.quota) is None:
        return Shares({}, inf)
    source, days = SOURCES.get(quota.source), quota.days_left
    values = {"every": every, "names": source is not None and source.offers(Feature.NAME_SEARCH)}
    needs = {row[0]: row[1] * days for row in connection.execute(_BILLED_DEMANDS, values)}
    period = {"began": quota.began_at, "now": quota.now}
    used = {row[0]: row[1] for row in connection.execute(_AUTOMATIC_SEARCHES, period)}
    shares = Shares.divide(share_of(pace) * days, needs, used)
    found: dict[int, float] = {}
    for person in needs.keys() - shares.used_up:  # those wait for the next period instead
        found |= stretches({person: needs[person]}, shares.left[person] + _ROUNDING)
    limits = {one: used.get(one, 0) + _whole(left) for one, left in shares.left.items()}
    connection.execute(_NOTE, {"stretch": json.dumps(found, sort_keys=True)})
    connection.execute(_NOTE_SHARES, {"shares": json.dumps(limits, sort_keys=True)})
    return shares


def _whole(searches: float) -> int:
    return ceil(searches - _ROUNDING)


def read_billed_stretch(connection: Connection, user_id: int) -> float:
    """Return by how much a provider's plan stretches a person's rhythms; 1 without one."""
    return connection.scalar(_STRETCH, {"user": str(user_id)}) or 1.0
