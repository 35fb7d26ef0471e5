"""Divide the requests that automatic checks may send among the people who want those checks.

Everybody gets an equal part, and what some do not need goes to the others. Whoever needs more is
checked less often: their rhythm is stretched. `debts` applies this to the archive's pace, and
`plan_share` to a provider's plan.

Watches get only a quarter of the pace, so that they neither slow look-ups nor provoke a block.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from math import ceil, inf

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import Pace
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import Fetch
from ppcfetch.tracking.watches.due import DAY

SHARE = 0.25
_MAX_STRETCH = 365.0

_NOTE = text("""
INSERT INTO facts (name, value) SELECT 'stretch', CAST(:stretch AS text)
WHERE CAST(:stretch AS text) <> coalesce((SELECT value FROM facts WHERE name = 'stretch'), '{}')
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")


@dataclass(frozen=True, slots=True)
class Due:
    """A domain that is due, for a person who wants it."""

    domain: DomainName
    user_id: int
    requests: int = 1
    """What it adds to the queue: nothing if it already waits there for somebody else."""
    postpones_full: bool = False
    ceiling: int | None = None
    """The most requests that the check may send; None for those of any unattended check."""
    stopped: Fetch | None = None
    """The check to continue, in place of a new one."""
    was_continued: bool = False
    """Whether the schedule has continued that check before."""
    may_continue: bool = True
    """False if the domain has had its continuation in this interval, or lacks an agreement."""
    may_replace: bool = True
    """False if a new check would repeat what the stopped one has read within this interval."""
    is_first_stop: bool = True
    """Whether the schedule has continued no check of the domain since its last complete one."""
    replaces: Fetch | None = None
    """The stopped check that the new one takes the place of."""


def share_of(pace: Pace) -> float:
    """Return the requests a day that watches may use; with a provider, lists and alerts too."""
    by_rate = pace.per_second * DAY.total_seconds() if pace.per_second else inf
    most = min(by_rate, pace.per_day or inf)
    return min(pace.quota.automatic_per_day, most) if pace.quota else SHARE * most


def stretches(demands: Mapping[int, float], share: float) -> Mapping[int, float]:
    """Return by how much to stretch whose rhythm, so that all demands fit into the share."""
    return {
        person: min(ceil(demands[person] / part * 4) / 4, _MAX_STRETCH) if part else _MAX_STRETCH
        for person, part in divide(demands, share).items()
        if demands[person] > part
    }


def divide(demands: Mapping[int, float], total: float) -> dict[int, float]:
    """Give everybody an equal part of a total. What some do not need goes to the others."""
    parts = {}
    for place, person in enumerate(sorted(demands, key=demands.__getitem__)):
        parts[person] = min(demands[person], total / (len(demands) - place))
        total -= parts[person]
    return parts


def store_stretches(connection: Connection, found: Mapping[int, float]) -> None:
    """Store whose rhythm is stretched by how much, for the rule in `due` and for pages."""
    connection.execute(_NOTE, {"stretch": json.dumps(found, sort_keys=True)})
