"""Keep watches within their share of the archive's pace, unless the operator chose their rhythm.

The rhythm of those who watch the most is stretched until everything fits. And a check only starts
when the earlier ones are paid for, so a backlog never reaches the queue.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from datetime import timedelta
from itertools import zip_longest
from math import inf

from sqlalchemy import Connection, text

from ppcfetch.fetching.refresh.fetch import IN_THE_FUTURE
from ppcfetch.tracking.scope import WANTED
from ppcfetch.tracking.shares.share import DAY, Due, divide, store_stretches, stretches

AHEAD = timedelta(minutes=10)
"""The share of this time may be requested at once."""
_MAX_LARGE_DEBTS = 10
"""With as many people in deep debt, everybody waits: the queue must stay short."""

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

# A check that is under way counts in full and as of now. One that is backing off, or that waits for
# a plan, counts with what it has used: it must not hold up the others.
SPENT = text(f"""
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
        SELECT attempts = 0
            AND NOT (due_at > now() AND EXISTS (SELECT FROM quota)) AS is_going
    ) judged
    WHERE running.state = 'active' AND is_paced
)
SELECT asked_by, CAST(sum(requests) AS bigint) AS requests,
    CAST(greatest(floor(extract(epoch FROM now() - at) / 60), 0) AS int) AS minutes_ago
FROM spent GROUP BY asked_by, minutes_ago ORDER BY minutes_ago DESC
""")
"""The requests of each person's automatic checks within a day, by minute, the oldest first."""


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
        rows = connection.execute(SPENT).all()
        for row, following in zip_longest(rows, rows[1:]):
            self._add(row.asked_by, row.requests)
            if minutes := row.minutes_ago - (following.minutes_ago if following else 0):
                paid = divide(self._owed, share * (timedelta(minutes=minutes) / DAY))
                left = {person: debt - paid[person] for person, debt in self._owed.items()}
                self._owed = {person: debt for person, debt in left.items() if debt > 0}

    @property
    def large_debtors(self) -> list[int]:
        """Those who wait on their own, without holding up anybody else."""
        return [person for person, debt in self._owed.items() if debt >= self._large]

    @property
    def debtors(self) -> list[int]:
        """Those whose next check may have to wait for their earlier ones to be paid off."""
        return self.large_debtors if self._has_room() else list(self._owed)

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


def note_stretch(connection: Connection, every: timedelta | None, share: float) -> None:
    """Store whose rhythm is stretched, for the rule in `due` and for pages."""
    found: Mapping[int, float] = {}
    if every and share < inf:
        demands = {row[0]: row[1] for row in connection.execute(_DEMANDS, {"every": every})}
        found = stretches(demands, share * (every / DAY))
    store_stretches(connection, found)
