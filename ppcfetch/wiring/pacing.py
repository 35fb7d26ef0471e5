"""Build a worker's rate limiters, so that Google's ad archive does not block it.

When a user checks a domain with 400 ads, its few searches should go out at once. A background job
that reads thousands of pages must instead keep to a steady rate, and leave room for that user.

So each limit is a token bucket in Redis. Its size (the *burst*) is how many requests may go out at
once, and background jobs leave a part of it (the *reserve*) to waiting users. There is one bucket
for each *egress* (a proxy or the direct connection) and each kind of request: searches, and the
pictures and scripts that are the *previews* of ads. After a block, an egress pauses for a cooldown.

At a paid provider (`is_billed`), the bucket only keeps a short gap between searches. The provider's
plan and its hourly limit decide how many are sent.
"""

from collections.abc import Mapping
from dataclasses import replace
from datetime import timedelta

from ppcfetch.archive.pace import (
    DEFAULT_SEARCH_CEILING,
    PaceLimits,
    RequestKind,
    record_pace_limits,
)
from ppcfetch.archive.postgres.blocks import forget_search_blocks
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.postgres.quota import choose_provider
from ppcfetch.archive.rate_limit.billed import BilledRateLimiter
from ppcfetch.archive.rate_limit.polite import PoliteRateLimiter
from ppcfetch.archive.rate_limit.shared import RateRules, RedisRateLimiter
from ppcfetch.checks.permits.gate import Gate
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.engine import Engine, translate_db_errors
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.infrastructure.redis.keys import PICTURE_KEYS, SCRIPT_KEYS, Keys
from ppcfetch.pool import Pool
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import find_source, is_invented

FIRST_BLOCK_COOLDOWN = timedelta(minutes=15)
SEARCH_BURST = 5
"""The burst size for searches at the default rate: enough for a domain with 400 ads."""
PICTURE_BURST = 24
"""The burst size for pictures: about one web page of ads."""
SEARCH_RESERVE = 0.75
PICTURE_RESERVE = 0.93
"""The fraction of a burst that background jobs leave for waiting users: 22 of 24 pictures."""
SCRIPT_RATE_FACTOR = 0.4
"""Scripts get this fraction of the picture rate. At two requests a second, their host blocks us
within minutes."""
MIN_SCRIPT_BURST = 1.1
"""The smallest bucket: one request, plus a fraction as users' head start over bulk jobs."""
FULL_BUCKET_RATE = 1000
"""At this many searches a second or more, a new bucket starts full so that no job waits for it."""

_REDIS_KEYS = {
    RequestKind.SEARCHES: Keys(),
    RequestKind.PICTURES: PICTURE_KEYS,
    RequestKind.SCRIPTS: SCRIPT_KEYS,
}

type Limiters = Mapping[RequestKind, PoliteRateLimiter]


def build_pace_limits(settings: Settings) -> PaceLimits:
    """Return the request rates and budgets that the settings specify."""
    first_cooldown = _first_block_cooldown(settings)
    search_rules = _bucket_rules(settings, RequestKind.SEARCHES, first_cooldown)
    return PaceLimits(
        egresses=settings.egresses,
        rates={kind: _rate(settings, kind) for kind in RequestKind},
        per_day=settings.requests_per_day,
        first_rest=first_cooldown,
        interactive_pages=settings.interactive_pages,
        bulk_pages=settings.budget_of(Pool.BULK).pages,
        is_billed=settings.is_billed,
        ordinary_searches=settings.ask_above_pages or DEFAULT_SEARCH_CEILING,
        reserve=search_rules.reserve_at(settings.requests_per_second or 0),
    )


def _rate(settings: Settings, kind: RequestKind) -> float | None:
    """Return the permitted requests per second over each egress, or None if there is no limit."""
    if kind is RequestKind.SEARCHES:
        return settings.requests_per_second
    picture_rate = settings.pictures_per_second
    if kind is RequestKind.SCRIPTS and picture_rate:
        return picture_rate * SCRIPT_RATE_FACTOR
    return picture_rate


def _first_block_cooldown(settings: Settings) -> timedelta | None:
    """Return the wait after a first block. None, as for an emulator, means only a short backoff."""
    if settings.block_rest_minutes is not None:
        return timedelta(minutes=settings.block_rest_minutes)
    # "Cautious" means that the archive may be Google's own and no rate is configured.
    if settings.uses_cautious_rate or (settings.source_address and not is_invented(settings)):
        return FIRST_BLOCK_COOLDOWN
    return None


def publish_limits(
    settings: Settings, database: Engine, redis: Connections, clock: Clock, *, consumer: str
) -> None:
    """Store this worker's limits and provider in the database, for the site and other workers.

    A new provider or key resets blocks and buckets. A worker whose source or country does not
    match the database runs no jobs, so it stores nothing.
    """
    limits = build_pace_limits(settings)
    with translate_db_errors(), database.begin() as connection:
        origin = read_origin(connection)
        if origin.kind and not origin.accepts(find_source(settings)):
            return
        record_pace_limits(connection, limits)
        provider = None
        if limits.is_billed:
            provider = settings.source
        api_key = None
        if settings.source_key:
            api_key = settings.source_key.get_secret_value()
        has_changed = choose_provider(connection, provider, api_key)
        if not has_changed:
            return
        forget_search_blocks(connection)
    # Reset the buckets in Redis only after the change has been committed.
    _buckets(settings, redis, clock, kind=RequestKind.SEARCHES, consumer=consumer).reset_all()


def open_limiters(
    settings: Settings, database: Engine, redis: Connections, clock: Clock, *, consumer: str
) -> Limiters:
    """Publish the limits, and return a limiter per kind of request for the worker `consumer`."""
    publish_limits(settings, database, redis, clock, consumer=consumer)
    limits = build_pace_limits(settings)

    def limiter(kind: RequestKind) -> PoliteRateLimiter:
        buckets = _buckets(settings, redis, clock, kind=kind, consumer=consumer)
        if not limits.is_billed:
            return PoliteRateLimiter(buckets, database, kind, limits, clock=clock)
        if kind.is_preview:
            # Providers do not bill previews, so the daily limit does not apply to them.
            uncapped = replace(limits, per_day=None)
            return PoliteRateLimiter(buckets, database, kind, uncapped, clock=clock)
        return BilledRateLimiter(buckets, database, kind, limits, clock=clock)

    return {kind: limiter(kind) for kind in RequestKind}


def open_gate(
    settings: Settings, database: Engine, redis: Connections, clock: Clock, *, consumer: str
) -> Gate:
    """Return the gate, which decides which waiting job may send the next search."""
    buckets = _buckets(settings, redis, clock, kind=RequestKind.SEARCHES, consumer=consumer)
    return Gate(database, buckets, build_pace_limits(settings))


def _buckets(
    settings: Settings, redis: Connections, clock: Clock, *, kind: RequestKind, consumer: str
) -> RedisRateLimiter:
    limits = build_pace_limits(settings)
    return RedisRateLimiter(
        redis.general,
        _REDIS_KEYS[kind],
        egresses=limits.egresses,
        rate_per_second=limits.rates[kind],
        clock=clock,
        process_name=consumer,
        rules=_bucket_rules(settings, kind, limits.first_rest),
    )


def _bucket_rules(
    settings: Settings, kind: RequestKind, first_cooldown: timedelta | None
) -> RateRules:
    """Return a bucket's burst size, its reserve, and its cooldowns after a block."""
    rules = RateRules()
    if first_cooldown:
        # With long cooldowns, a reduced rate recovers day by day instead of with each response.
        rules = RateRules(recovery=0, max_cooldown=first_cooldown)
    # Limit the trial request after a cooldown: if its worker dies, all others wait for it.
    rules = replace(rules, trial_timeout=min(rules.trial_timeout, settings.limits.lease / 2))

    rate = _rate(settings, kind) or 0
    if kind is RequestKind.SCRIPTS:
        # The bucket holds the requests of one second.
        return replace(rules, burst=max(MIN_SCRIPT_BURST, rate))

    if kind is RequestKind.PICTURES:
        if settings.previews_per_second is not None:  # The operator has chosen the rate.
            return replace(rules, burst=PICTURE_BURST)
        # At the default rate, keep nearly a whole page of pictures ready for a waiting user.
        return replace(rules, burst=PICTURE_BURST, reserve=PICTURE_RESERVE, starts_full=True)

    if settings.uses_cautious_rate:
        # The default search rate is slow, so keep a small domain's searches ready for a user.
        return replace(rules, burst=SEARCH_BURST, reserve=SEARCH_RESERVE, starts_full=True)
    # For any other search rate, the burst size follows from the rate.
    return replace(rules, starts_full=rate >= FULL_BUCKET_RATE or settings.is_billed)
