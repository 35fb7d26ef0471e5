"""Each person's share of a provider's plan, which holds for watches, lists and alerts alike.

The period's automatic searches are divided equally among people, and what some do not need is
spare. The meter enforces each person's part, and `fitting` decides which checks fit into it.
"""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from math import ceil, inf

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import Pace
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.archive.sources import SOURCES
from ppcfetch.archive.sources.source import Feature
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import WalkScope
from ppcfetch.fetching.refresh.postgres.budget import checks_left
from ppcfetch.fetching.refresh.postgres.spending import read_sizes
from ppcfetch.tracking.lists.scope import WANTED
from ppcfetch.tracking.watches.debts import SPENT
from ppcfetch.tracking.watches.due import DAY, MEAN_SPREAD
from ppcfetch.tracking.watches.fitting import Room, fit_check
from ppcfetch.tracking.watches.late_reasons import note_held_back
from ppcfetch.tracking.watches.share import Due, divide, share_of, store_stretches, stretches

_ROUNDING = 1e-6

# A domain costs what its fastest rhythm needs. All who want it share that by how often they do, so
# each of them has searches for it. A short check that stays stopped is repeated, at the same cost.
_BILLED_DEMANDS = text(f"""
WITH wishes AS (
    SELECT user_id, domain,
        86400 / extract(epoch FROM min(coalesce(every, CAST(:every AS interval)))) AS checks
    FROM ({WANTED}) wanted GROUP BY user_id, domain
), costs AS (
    SELECT domain, max(checks) / sum(checks) / {MEAN_SPREAD} * coalesce((
        SELECT greatest(pages, 1) FROM fetches JOIN domains USING (domain)
        WHERE domain = wishes.domain AND needs_consent AND until IS NOT NULL
            AND reason = 'schedule' AND id > coalesce(complete_fetch_id, 0)
            AND (checked_at IS NULL OR finished_at < now() - interval '1 hour')
        ORDER BY id DESC LIMIT 1
    ), (
        SELECT short_requests FROM check_sizes WHERE domain = wishes.domain AND NOT EXISTS (
            SELECT FROM stopped_checks
            WHERE domain = wishes.domain AND finished_at < now() - interval '1 hour'
        )
    ), 1) AS searches
    FROM wishes GROUP BY domain
)
SELECT user_id, CAST(sum(per_day) AS float8) FROM (
    SELECT user_id, checks * searches AS per_day FROM wishes JOIN costs USING (domain)
    WHERE checks IS NOT NULL
    UNION ALL
    SELECT user_id, cardinality(searches) FROM brand_alerts JOIN users ON users.id = user_id
    WHERE :names AND disabled_at IS NULL
) demands GROUP BY user_id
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
    AND payer IS NULL
""")

_STRETCH = text("""
SELECT CAST(CAST(value AS jsonb) ->> :user AS float8) FROM facts, quota WHERE name = 'stretch'
""")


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
        parts = divide(totals, left + sum(used.values()))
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
        *,
        stopped: Sequence[Due] = (),
        per_day: int | None = None,
    ) -> list[Due]:
        """Return the checks that start or go on now: each person's, up to a day's part.

        `stopped` has each stopped check once for everybody who wants its domain now, and `per_day`
        is each person's daily allowance.
        """
        today = self._left_today(connection, days_left)
        without = [*self.used_up, *(one for one in today if today[one] <= 0)]
        note_held_back(connection, without, per_day)
        due = [*(one for one in stopped if one.user_id not in without), *read_due(without=without)]
        if not due:
            return due
        sizes = read_sizes(connection, {one.domain.name for one in due})
        spare = self.spare - connection.execute(_RUNNING_FULL_CHECKS).scalar_one()
        queued = {one.domain: one for one in due if not one.requests}
        chosen: dict[DomainName, Due] = {}
        for one in due:
            if not one.requests or one.domain in chosen or today.get(one.user_id, 0) <= 0:
                continue
            allowance = checks_left(connection, one.user_id, per_day) if one.stopped else None
            size = sizes[one.domain.name]
            room = Room(spare, self.left[one.user_id], allowance, per_day)
            if fitted := fit_check(one, size, reach, room):
                spare -= max(fitted.requests - size.short_requests, 0)
                today[one.user_id] -= fitted.requests
                chosen[one.domain] = fitted
        return list((queued | chosen).values())

    def _left_today(self, connection: Connection, days_left: float) -> dict[int, float]:
        today = {one: (left + self.spare) / days_left for one, left in self.left.items()}
        for row in connection.execute(SPENT):
            if row.asked_by in today and timedelta(minutes=row.minutes_ago) < DAY:
                today[row.asked_by] -= row.requests
        return today


def read_demands(
    connection: Connection, every: timedelta | None, quota: Quota
) -> Mapping[int, float]:
    """Return the searches a day that each person's short checks and alerts need."""
    source = SOURCES.get(quota.source)
    values = {"every": every, "names": source is not None and source.offers(Feature.NAME_SEARCH)}
    return {row[0]: row[1] for row in connection.execute(_BILLED_DEMANDS, values)}


def note_billed_stretch(connection: Connection, every: timedelta | None, pace: Pace) -> Shares:
    """Store each person's share of a provider's plan, and whose rhythm it stretches."""
    if (quota := pace.quota) is None:
        return Shares({}, inf)
    days = quota.days_left
    needs = {one: daily * days for one, daily in read_demands(connection, every, quota).items()}
    period = {"began": quota.began_at, "now": quota.now}
    used = {row[0]: row[1] for row in connection.execute(_AUTOMATIC_SEARCHES, period)}
    shares = Shares.divide(share_of(pace) * days, needs, used)
    found: dict[int, float] = {}
    for person in needs.keys() - shares.used_up:  # those wait for the next period instead
        found |= stretches({person: needs[person]}, shares.left[person] + _ROUNDING)
    limits = {one: used.get(one, 0) + _whole(left) for one, left in shares.left.items()}
    store_stretches(connection, found)
    connection.execute(_NOTE_SHARES, {"shares": json.dumps(limits, sort_keys=True)})
    return shares


def _whole(searches: float) -> int:
    return ceil(searches - _ROUNDING)


def read_billed_stretch(connection: Connection, user_id: int) -> float:
    """Return by how much a provider's plan stretches a person's rhythms; 1 without one."""
    return connection.scalar(_STRETCH, {"user": str(user_id)}) or 1.0
