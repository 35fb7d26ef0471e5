"""Reports how fast requests may currently be sent to the ad archive, for web pages and alarms.

A user who waits for 30 pages of ads wants to know how long they will take, and why nothing moves.
`read_pace` has the answer: for example, "one search every two seconds, after a wait of an hour".

Each kind of request, such as searches or pictures, has its own rate limit. Its *pace* is the rate
currently allowed, and any wait before requests resume. The pace depends on:

- the limits that workers store when they start, including a daily budget of requests;
- cooldowns of egresses (proxies, or the direct connection) that the archive has blocked;
- the quota left in our plan, if searches go through a paid provider such as SerpApi.

A provider's hourly limit is not part of the pace, because waiting for the next hour is no
stoppage. See `checks.permits.hourly_limit`.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from math import ceil

import msgspec
from sqlalchemy import Connection

from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.postgres.blocks import BlockStatus, read_block_statuses
from ppcfetch.archive.postgres.outages import describe_outage
from ppcfetch.archive.postgres.quota import Quota, QuotaPause, read_quota
from ppcfetch.archive.postgres.request_count import next_midnight, requests_today
from ppcfetch.formatting import _, format_moment
from ppcfetch.infrastructure.database.facts import read_fact, write_fact
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool

RATE_LIMITED_PREFIX = "the archive may be asked again in"
"""The prefix of a job's error message when our own rate limit has postponed the job."""

DEFAULT_SEARCH_CEILING = 20
"""The default number of paid searches that a job may use without a user's agreement."""

_SEARCH_BUDGET_PERCENT = {Pool.BULK: 80, Pool.INTERACTIVE: 100}
_PREVIEW_BUDGET_PERCENT = {Pool.BULK: 60, Pool.INTERACTIVE: 90}
_ADVICE_BY_PAUSE = {
    QuotaPause.KEY: Advice.KEY,
    QuotaPause.USED_UP: Advice.USED_UP,
    QuotaPause.HOURLY: Advice.HOURLY,
}


class RequestKind(StrEnum):
    """A kind of request that has its own host, and therefore its own rate limit."""

    SEARCHES = "searches"
    PICTURES = "pictures"
    SCRIPTS = "scripts"

    @property
    def is_preview(self) -> bool:
        """Whether these requests download the content of ads, rather than search for ads."""
        return self is not RequestKind.SEARCHES


@dataclass(frozen=True, slots=True)
class PaceLimits:
    """The limits that the workers were started with. The field names are stored JSON keys."""

    egresses: tuple[str, ...]
    rates: Mapping[RequestKind, float | None]
    """Requests per second for each egress; None for no limit."""
    per_day: int | None = None
    """The daily budget of requests, shared by all kinds of request."""
    first_rest: timedelta | None = None
    """The first cooldown after a block; None to use only the short backoff of other failures."""
    interactive_pages: int = 20
    """The number of pages for which an interactive job has priority over background jobs."""
    bulk_pages: int = 200
    """After this many pages, a background job is requeued behind its requester's other jobs."""
    reserve: float = 0.0
    """The number of searches that background jobs leave in each egress's token bucket."""
    is_billed: bool = False
    """Whether searches go to a provider. If so, previews are exempt from the daily budget."""
    ordinary_searches: int = DEFAULT_SEARCH_CEILING
    """The number of paid searches that a job may use without a user's agreement."""

    @property
    def search_rate(self) -> float:
        """The searches per second of each egress; 0 for no limit."""
        return self.rates.get(RequestKind.SEARCHES) or 0

    @property
    def total_search_rate(self) -> float:
        """The searches per second of all egresses together."""
        return self.search_rate * len(self.egresses)

    def allowance(self, request_kind: RequestKind, pool: Pool) -> int | None:
        """Return the daily request count at which a pool stops these requests; None if never.

        Less urgent work stops earlier: background previews at 60% of the budget, for example.
        """
        if self.per_day is None or (self.is_billed and request_kind.is_preview):
            return None
        if request_kind.is_preview:
            percent = _PREVIEW_BUDGET_PERCENT[pool]
        else:
            percent = _SEARCH_BUDGET_PERCENT[pool]
        return max(self.per_day * percent // 100, 1)


@dataclass(frozen=True, slots=True)
class Pace:
    """The current request rate and waiting time for one kind of request and worker pool."""

    # How fast requests go.
    per_second: float | None = None
    """The combined rate of all usable egresses, after slowdowns; None for no limit."""
    is_slowed: bool = False
    """Whether blocks keep the combined rate below its maximum."""
    outage: str = ""
    """A user-facing explanation if all requests are failing, which makes estimates unreliable."""

    # Whether they must wait first, for a block, the daily budget or the provider's quota.
    continues_at: datetime | None = None
    """When requests resume; None if they need not wait."""
    wait: timedelta = timedelta(0)
    """The time until `continues_at`."""

    # Blocks.
    block: str = ""
    """The error message of the block, if every egress is cooling down after one."""
    provider_would_help: bool = False
    """Whether these requests go to Google although a provider could send them."""

    # The daily budget.
    per_day: int | None = None
    """The daily request budget for this work, of which `left_today` remain; None if unlimited."""
    left_today: int = 0
    until_midnight: timedelta = timedelta(0)

    # The provider's quota.
    quota: Quota | None = None
    """The provider's quota, if these requests are billed."""
    quota_pause: QuotaPause | None = None
    """Why the quota allows no requests at the moment, if that is the case."""

    def time_for(self, requests: int) -> timedelta:
        """Return how long this many requests take from now, if no other work competes."""
        interval = timedelta(seconds=1 / self.per_second if self.per_second else 0)
        duration = self.wait + interval * requests
        overflow = requests - self.left_today
        if self.per_day is None or overflow <= 0:
            return duration
        # Requests beyond today's budget start at midnight, and continue at `per_day` a day.
        full_days = ceil(overflow / self.per_day) - 1
        last_day_requests = overflow - full_days * self.per_day
        until_last_day = self.until_midnight + timedelta(days=full_days)
        return max(duration, until_last_day + interval * last_day_requests)

    @property
    def advice(self) -> Advice | None:
        """What an operator can do, if a block or the provider makes work wait."""
        if self.quota_pause:
            return _ADVICE_BY_PAUSE.get(self.quota_pause)
        # A provider cannot download previews, so the advice for previews does not suggest one.
        return advice_for(self.block, of_previews=not self.provider_would_help)

    @property
    def sentence(self) -> str:
        """A user-facing explanation of why work is waiting or slow; empty if it is neither."""
        if self.quota and self.quota_pause:
            return self.quota.explain(self.quota_pause)

        if self.continues_at and self.block:
            template = _(
                "The archive has blocked our requests. We leave it alone and try again on {}."
            )
            if self.provider_would_help:
                template += " " + _("The operator can wait for that, or switch to a provider.")
            return template.format(format_moment(self.continues_at))

        if self.continues_at:
            template = _("Today’s budget of requests for this work is used up. It continues on {}.")
            return template.format(format_moment(self.continues_at))

        if self.outage:
            return self.outage
        if self.is_slowed:
            return _("The archive is read more slowly, because it recently refused our requests.")
        return ""


def record_pace_limits(connection: Connection, limits: PaceLimits) -> None:
    """Store the workers' limits, so that the web process does not need the same settings."""
    write_fact(connection, "pace", msgspec.json.encode(limits).decode())


def read_pace_limits(connection: Connection) -> PaceLimits | None:
    """Return the workers' limits, or None if no worker has started yet."""
    encoded = read_fact(connection, "pace")
    if not encoded:
        return None
    return msgspec.json.decode(encoded, type=PaceLimits)


def read_default_ceiling(connection: Connection) -> int:
    """Return how many paid searches the workers allow a job without a user's agreement."""
    limits = read_pace_limits(connection)
    return limits.ordinary_searches if limits else DEFAULT_SEARCH_CEILING


def read_pace(
    connection: Connection,
    request_kind: RequestKind = RequestKind.SEARCHES,
    pool: Pool = Pool.BULK,
    *,
    is_automatic: bool = False,
) -> Pace:
    """Return a pool's pace for one kind of request. It is unlimited until a worker has started.

    Set `is_automatic` for scheduled work (watches, lists, alerts), which gets only part of a quota.
    """
    limits_and_outage = t"""
        SELECT value AS limits, clock_timestamp() AS now,
            (SELECT cause FROM outages WHERE lane = {request_kind} AND expires_at > now()) AS outage
        FROM facts
        WHERE name = 'pace'
    """
    row = run_sql(connection, limits_and_outage, plan_once=True).one_or_none()
    if row is None:
        return Pace()
    now = row.now
    limits = msgspec.json.decode(row.limits, type=PaceLimits)

    quota = None
    if limits.is_billed and not request_kind.is_preview:
        quota = read_quota(connection)

    blocks: Mapping[str, BlockStatus] = {}
    if limits.first_rest:  # Blocks apply only if a cooldown after a block is configured.
        blocks = read_block_statuses(connection, now, of_previews=request_kind.is_preview)
    statuses = [blocks.get(egress, BlockStatus()) for egress in limits.egresses]

    # Only the egresses that are available soonest contribute to the rate.
    soonest = min(statuses, key=lambda status: status.cooldown)
    usable = [status for status in statuses if status.cooldown == soonest.cooldown]
    rate_multiple = sum(status.rate_fraction for status in usable)
    per_second = limits.rates.get(request_kind)
    if per_second is not None:
        per_second *= rate_multiple

    daily_limit = limits.allowance(request_kind, pool)
    left_today = 0
    if daily_limit:
        left_today = max(daily_limit - requests_today(connection, now), 0)
    until_midnight = next_midnight(now) - now

    # Requests wait for whichever ends last: the cooldown, a used-up budget or a pause of the quota.
    wait = soonest.cooldown
    if daily_limit and not left_today:
        wait = max(wait, until_midnight)
    quota_pause = None
    if quota:
        quota_pause = quota.hold(is_automatic=is_automatic)
        if quota_pause:
            wait = max(wait, quota.end_of(quota_pause) - now)

    return Pace(
        per_second=per_second,
        continues_at=now + wait if wait else None,
        wait=wait,
        block=soonest.reason if soonest.cooldown else "",
        is_slowed=rate_multiple < len(statuses),
        per_day=daily_limit,
        left_today=left_today,
        until_midnight=until_midnight,
        quota=quota,
        quota_pause=quota_pause,
        provider_would_help=not (request_kind.is_preview or limits.is_billed),
        outage=describe_outage(row.outage),
    )
