"""How fast the archive is read at the moment, and when work continues: for pages and alarms."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from math import ceil, inf

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.postgres.blocks import Standing, read_standings
from ppcfetch.archive.postgres.outages import describe_outage
from ppcfetch.archive.postgres.quota import Hold, Quota, read_quota
from ppcfetch.archive.postgres.request_count import next_midnight, requests_today
from ppcfetch.pool import Pool
from ppcfetch.words import _, moment

NOT_ITS_TURN = "the archive may be asked again in"
"""How the error of a job begins that our own rate limit has postponed."""

ORDINARY_SEARCHES = 20
"""What a look-up may use of a provider's plan without anybody's agreement, by default."""

_NOTE = text("""
INSERT INTO facts (name, value) VALUES ('pace', :plan)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")
_PLAN = text("SELECT value FROM facts WHERE name = 'pace'")
_PACE = text("""
SELECT value, clock_timestamp() AS now,
    (SELECT cause FROM outages WHERE lane = :lane AND expires_at > now()) AS outage
FROM facts WHERE name = 'pace'
""")

_SMALLEST_PLAN = 50
"""Searches an hour, assumed if a provider does not say."""
_MAX_BURST = 100
_KEPT_FOR_LOOK_UPS = 0.4
"""The part of a provider's burst that background work leaves."""
_ADVICE = {Hold.KEY: Advice.KEY, Hold.USED_UP: Advice.USED_UP, Hold.HOURLY: Advice.HOURLY}


class Lane(StrEnum):
    """A kind of request with a host, and so a rate, of its own."""

    SEARCHES = "searches"
    PICTURES = "pictures"
    SCRIPTS = "scripts"

    @property
    def is_preview(self) -> bool:
        """Whether it reads what ads say, and not which there are."""
        return self is not Lane.SEARCHES


@dataclass(frozen=True, slots=True)
class Plan:
    """The limits that the workers were started with."""

    egresses: tuple[str, ...]
    rates: Mapping[Lane, float | None]
    """Requests a second over each egress; None for no limit."""
    per_day: int | None = None
    """The budget for requests of all kinds together."""
    first_rest: timedelta | None = None
    """After a block; None if blocks only cause the short backoff of other failures."""
    interactive_pages: int = 20
    """How long a look-up comes before background work."""
    bulk_pages: int = 200
    """After as many, a bulk job goes behind the others of its requester."""
    reserve: float = 0.0
    """The searches that background work leaves in each bucket."""
    is_billed: bool = False
    """Whether searches go to a provider. Previews then count against no budget."""
    burst: float | None = None
    """How many searches each bucket of a provider holds."""
    ordinary_searches: int = ORDINARY_SEARCHES

    def within(self, quota: Quota) -> "Plan":
        """Return the limits under a provider's plan, whose hourly limit all egresses share.

        A burst and the hour after it stay within that limit, wherever the provider's hour begins.
        """
        per_hour = (quota.per_hour or _SMALLEST_PLAN) / len(self.egresses)
        burst = min(per_hour / 2, _MAX_BURST)
        rate = min((per_hour - burst) / 3600, self.rates.get(Lane.SEARCHES) or inf)
        burst = max(burst, 2)
        return replace(
            self,
            rates={**self.rates, Lane.SEARCHES: rate},
            burst=burst,
            reserve=burst * _KEPT_FOR_LOOK_UPS,
        )

    def allowance(self, lane: Lane, pool: Pool) -> int | None:
        """Return at how many requests of a day this work stops, to leave some to more urgent."""
        if self.per_day is None or (self.is_billed and lane.is_preview):
            return None
        previews, searches = (60, 80) if pool is Pool.BULK else (90, 100)
        return max(self.per_day * (previews if lane.is_preview else searches) // 100, 1)


@dataclass(frozen=True, slots=True)
class Pace:
    """What one kind of work can expect."""

    per_second: float | None = None
    """Over all egresses that can be used, after slowdowns; None for no limit."""
    continues_at: datetime | None = None
    """Set while no request may be sent, because of a block, the daily budget or the plan."""
    wait: timedelta = timedelta(0)
    block: str = ""
    """How the archive refused, if that is the cause."""
    is_slowed: bool = False
    per_day: int | None = None
    left_today: int = 0
    until_midnight: timedelta = timedelta(0)
    quota: Quota | None = None
    """The plan, if these requests are billed by a provider."""
    hold: Hold | None = None
    """Why the plan allows none now."""
    provider_would_help: bool = False
    """Whether these requests go to Google although a provider could send them."""
    outage: str = ""
    """In sentences, why all requests fail at the moment. No time can be promised then."""

    def time_for(self, requests: int) -> timedelta:
        """Return how long this many requests take from now, if no other work competes."""
        each = timedelta(seconds=1 / self.per_second if self.per_second else 0)
        time = self.wait + each * requests
        later = requests - self.left_today
        if self.per_day is None or later <= 0:
            return time
        days = ceil(later / self.per_day) - 1
        return max(
            time, self.until_midnight + timedelta(days) + each * (later - days * self.per_day)
        )

    @property
    def advice(self) -> Advice | None:
        """What an operator can do, if a block or the provider makes work wait."""
        if self.hold:
            return _ADVICE.get(self.hold)
        return advice_for(self.block, of_previews=not self.provider_would_help)

    @property
    def sentence(self) -> str:
        """Why work waits and until when, or why it is slow; else empty."""
        if self.quota and self.hold:
            return self.quota.explain(self.hold)
        if self.continues_at is None:
            slow = _("The archive is read more slowly, because it recently refused our requests.")
            return self.outage or (slow if self.is_slowed else "")
        words = _("Today’s budget of requests for this work is used up. It continues on {}.")
        if self.block:
            words = _(
                "The archive has blocked our requests. We leave it alone and try again on {}."
            )
            if self.provider_would_help:
                words += " " + _("The operator can wait for that, or switch to a provider.")
        return words.format(moment(self.continues_at))


def note_plan(connection: Connection, plan: Plan) -> None:
    """Store the workers' limits, which the site need not have in its own settings."""
    connection.execute(_NOTE, {"plan": msgspec.json.encode(plan).decode()})


def read_plan(connection: Connection) -> Plan | None:
    """Return the workers' limits, None before any has started."""
    stored: str | None = connection.scalar(_PLAN)
    return None if stored is None else _with_quota(connection, stored)[0]


def read_ordinary_searches(connection: Connection) -> int:
    """Return how many searches the workers allow a job that nobody has agreed to."""
    stored: str | None = connection.scalar(_PLAN)
    return msgspec.json.decode(stored, type=Plan).ordinary_searches if stored else ORDINARY_SEARCHES


def _with_quota(connection: Connection, stored: str) -> tuple[Plan, Quota | None]:
    plan = msgspec.json.decode(stored, type=Plan)
    quota = read_quota(connection) if plan.is_billed else None
    return plan.within(quota) if quota else plan, quota


def read_pace(
    connection: Connection,
    lane: Lane = Lane.SEARCHES,
    pool: Pool = Pool.BULK,
    *,
    is_automatic: bool = False,
) -> Pace:
    """Return the pace of a kind of request in a pool; no limit before any worker has started.

    Automatic work is that of watches, lists and alerts, which get only a share of a plan.
    """
    row = connection.execute(_PACE, {"lane": lane}).one_or_none()
    if row is None:
        return Pace()
    (plan, quota), now = _with_quota(connection, row.value), row.now
    quota = None if lane.is_preview else quota
    blocked = (
        read_standings(connection, now, of_previews=lane.is_preview) if plan.first_rest else {}
    )
    standings = [blocked.get(egress, Standing()) for egress in plan.egresses]
    first = min(standings, key=lambda one: one.rest)
    factors = sum(one.factor for one in standings if one.rest == first.rest)
    rate, allowance = plan.rates.get(lane), plan.allowance(lane, pool)
    left = max(allowance - requests_today(connection, now), 0) if allowance else 0
    until_midnight = next_midnight(now) - now
    wait = max(first.rest, until_midnight) if allowance and not left else first.rest
    hold = quota.hold(is_automatic=is_automatic) if quota else None
    if quota and hold:
        wait = max(wait, quota.end_of(hold) - now)
    return Pace(
        per_second=rate and rate * factors,
        continues_at=now + wait if wait else None,
        wait=wait,
        block=first.reason if first.rest else "",
        is_slowed=factors < len(standings),
        per_day=allowance,
        left_today=left,
        until_midnight=until_midnight,
        quota=quota,
        hold=hold,
        provider_would_help=not (lane.is_preview or plan.is_billed),
        outage=describe_outage(row.outage),
    )
