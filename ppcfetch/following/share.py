"""The share of the archive's pace that watches get unless the operator has chosen their rhythm.

Two things keep to it. The rhythm of those who watch the most is stretched until everything fits.
And a check only starts when the earlier ones are paid for, so a backlog never reaches the queue.
"""

import json
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import timedelta
from math import ceil, inf

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import Pace
from ppcfetch.domain_name import DomainName
from ppcfetch.following.due import DAY
from ppcfetch.following.scope import WANTED

SHARE = 0.25
AHEAD = timedelta(minutes=10)
"""The share of this time may be requested at once."""

# An empty response costs a control query as well.
_REQUESTS = "greatest(pages, 1) + CAST(found = 0 AND state = 'done' AS int)"


def cost_sql(domain: str) -> str:
    """Return SQL for the requests that a domain's next check will take: as many as the last."""
    return f"""coalesce((
        SELECT {_REQUESTS} FROM domains known JOIN fetches ON fetches.id = known.complete_fetch_id
        WHERE known.domain = {domain}
    ), 1)"""


# People who watch the same domain share its cost. One that a list or an alert has checked daily
# costs them nothing.
_DEMANDS = text(f"""
SELECT user_id, CAST(sum(cost) AS float8) AS requests FROM (
    SELECT array_agg(DISTINCT user_id) FILTER (WHERE every IS NULL) AS watchers,
        {cost_sql("wanted.domain")} AS requests
    FROM ({WANTED}) wanted GROUP BY domain
    HAVING coalesce(min(every) > :every, true)
) watched, unnest(watchers) AS user_id,
    LATERAL (SELECT CAST(requests AS float8) / cardinality(watchers) AS cost) shared
GROUP BY user_id
""")

_NOTE = text("""
INSERT INTO facts (name, value) SELECT 'stretch', CAST(:stretch AS text)
WHERE CAST(:stretch AS text) <> coalesce((SELECT value FROM facts WHERE name = 'stretch'), '{}')
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

# A check that is under way counts in full and as of now. One that is backing off, or that waits for
# somebody's consent, counts with what it has used: it must not hold up the others.
_DEBT = text(f"""
WITH spent AS (
    SELECT asked_by, finished_at AS at, {_REQUESTS} AS requests FROM fetches
    WHERE state <> 'active' AND finished_at > now() - interval '1 day' AND is_paced
    UNION ALL
    SELECT asked_by, CASE WHEN is_going THEN now() ELSE asked_at END,
        greatest(running.pages, CASE WHEN is_going THEN {cost_sql("running.domain")} ELSE 1 END)
    FROM fetches running JOIN jobs ON jobs.id = running.job_id, LATERAL (
        SELECT attempts = 0 AND NOT needs_consent AS is_going
    ) judged
    WHERE running.state = 'active' AND is_paced
)
SELECT asked_by, CAST(sum(requests) AS bigint) AS requests, CAST(max(debt) AS float8) AS debt FROM (
    SELECT *, sum(requests) OVER (ORDER BY at DESC)
        - :per_second * extract(epoch FROM now() - at) AS debt
    FROM spent
) paid GROUP BY asked_by
""")


@dataclass(frozen=True, slots=True)
class Due:
    """A domain that is due, for a person who wants it."""

    domain: DomainName
    user_id: int
    requests: int = 1
    """What it adds to the queue: nothing if it already waits there for somebody else."""


def share_of(pace: Pace) -> float:
    """Return the requests a day that watches may use."""
    by_rate = pace.per_second * DAY.total_seconds() if pace.per_second else inf
    return SHARE * min(by_rate, pace.per_day or inf)


def stretches(demands: Mapping[int, float], share: float) -> Mapping[int, float]:
    """Return by how much to stretch whose rhythm, so that all demands fit into the share.

    Everybody gets an equal part, and what some do not need goes to the others.
    """
    left, found = share, {}
    for place, person in enumerate(sorted(demands, key=demands.__getitem__)):
        part = left / (len(demands) - place)
        if demands[person] > part:
            found[person] = ceil(demands[person] / part * 4) / 4
        left -= min(demands[person], part)
    return found


def note_stretch(connection: Connection, every: timedelta | None, share: float) -> None:
    """Store whose rhythm is stretched, for the rule in `due` and for pages."""
    found: Mapping[int, float] = {}
    if every and share < inf:
        demands = {row[0]: row[1] for row in connection.execute(_DEMANDS, {"every": every})}
        found = stretches(demands, share * (every / DAY))
    connection.execute(_NOTE, {"stretch": json.dumps(found, sort_keys=True)})


def affordable(connection: Connection, due: Iterable[Due], share: float) -> list[Due]:
    """Return the checks that may start now. Who has used the least within a day comes first."""
    waiting = list(due)
    if not waiting or share == inf:
        return waiting
    rows = connection.execute(_DEBT, {"per_second": share / DAY.total_seconds()}).all()
    used = Counter({row.asked_by: row.requests for row in rows})
    room = share * (AHEAD / DAY) - max([0, *(row.debt for row in rows)])
    chosen = [one for one in waiting if not one.requests]
    waiting = [one for one in waiting if one.requests]
    while waiting and room > 0:
        first = min(waiting, key=lambda one: used[one.user_id])
        waiting.remove(first)
        chosen.append(first)
        used[first.user_id] += first.requests
        room -= first.requests
    return chosen
