"""The rate limits of a worker: one for each lane, as the settings say."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import timedelta
from functools import partial

from ppcfetch.archive.pace import ORDINARY_SEARCHES, Lane, Plan, note_plan
from ppcfetch.archive.postgres.blocks import forget_search_blocks
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.postgres.quota import choose_provider, read_quota
from ppcfetch.archive.rate_limit.billed import BilledRateLimiter
from ppcfetch.archive.rate_limit.polite import PoliteRateLimiter
from ppcfetch.archive.rate_limit.shared import RateRules, RedisRateLimiter
from ppcfetch.fetching.permits.gate import Gate
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.engine import Engine, translated
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.infrastructure.redis.keys import PICTURES, SCRIPTS, Keys
from ppcfetch.pool import Pool
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import find_source, is_invented

FIRST_REST = timedelta(minutes=15)
SEARCHES_AT_ONCE = 5
"""The burst of a look-up at the default rate: enough for a domain with 400 ads."""
PREVIEWS_AT_ONCE = 24
"""How many pictures can be requested in a row before their rate counts: about a page of ads."""
SCRIPTS_A_PICTURE = 0.4
"""Scripts are requested more slowly: their host blocks an egress after some minutes at two a
second."""
NO_BURST = 1.1
"""One request, and a head start for people over bulk work."""
NO_LIMIT = 1000
"""Searches a second from which no job should have to wait for a new bucket to fill."""

_KEYS = {Lane.SEARCHES: Keys(), Lane.PICTURES: PICTURES, Lane.SCRIPTS: SCRIPTS}

Limiters = Mapping[Lane, PoliteRateLimiter]


def plan_of(settings: Settings) -> Plan:
    """Return the limits. Long rests are for every archive that is not known to be an emulator."""
    first_rest = None
    if settings.block_rest_minutes is not None:
        first_rest = timedelta(minutes=settings.block_rest_minutes)
    elif settings.is_cautious or (settings.source_address and not is_invented(settings)):
        first_rest = FIRST_REST
    pictures = settings.pictures_per_second
    rates = {
        Lane.SEARCHES: settings.requests_per_second,
        Lane.PICTURES: pictures,
        Lane.SCRIPTS: pictures and pictures * SCRIPTS_A_PICTURE,
    }
    plan = Plan(
        settings.egresses,
        rates,
        settings.requests_per_day,
        first_rest,
        interactive_pages=settings.interactive_pages,
        bulk_pages=settings.budget_of(Pool.BULK).pages,
        is_billed=settings.is_billed,
        ordinary_searches=settings.ask_above_pages or ORDINARY_SEARCHES,
    )
    reserve = _rules(settings, plan, Lane.SEARCHES).reserve_at(settings.requests_per_second or 0)
    return replace(plan, reserve=reserve)


def publish_limits(
    settings: Settings, database: Engine, redis: Connections, clock: Clock, *, consumer: str
) -> None:
    """Make a worker's limits and provider those of the site and of all other workers.

    A worker with the wrong kind of source or country does no work, so it changes nothing.
    """
    plan = plan_of(settings)
    with translated(), database.begin() as connection:
        origin = read_origin(connection)
        if origin.kind and not origin.accepts(find_source(settings)):
            return
        note_plan(connection, plan)
        provider = settings.source if plan.is_billed else None
        key = settings.source_key and settings.source_key.get_secret_value()
        if is_changed := choose_provider(connection, provider, key or None):
            forget_search_blocks(connection)
    if is_changed:
        _buckets(settings, database, redis, clock, lane=Lane.SEARCHES, consumer=consumer).forget()


def open_limiters(
    settings: Settings, database: Engine, redis: Connections, clock: Clock, *, consumer: str
) -> Limiters:
    """Return the rate limiters, and tell the site about their limits."""
    publish_limits(settings, database, redis, clock, consumer=consumer)
    plan = plan_of(settings)
    buckets = partial(_buckets, settings, database, redis, clock, consumer=consumer)

    def limiter(lane: Lane) -> PoliteRateLimiter:
        if not plan.is_billed:
            return PoliteRateLimiter(buckets(lane=lane), database, lane, plan, clock=clock)
        if lane.is_preview:
            free = replace(plan, per_day=None)
            return PoliteRateLimiter(buckets(lane=lane), database, lane, free, clock=clock)
        return BilledRateLimiter(buckets(lane=lane), database, lane, plan, clock=clock)

    return {lane: limiter(lane) for lane in Lane}


def open_gate(
    settings: Settings, database: Engine, redis: Connections, clock: Clock, *, consumer: str
) -> Gate:
    """Return what shares out the rate of searches."""
    buckets = _buckets(settings, database, redis, clock, lane=Lane.SEARCHES, consumer=consumer)
    return Gate(database, buckets, plan_of(settings))


def _buckets(
    settings: Settings,
    database: Engine,
    redis: Connections,
    clock: Clock,
    *,
    lane: Lane,
    consumer: str,
) -> RedisRateLimiter:
    plan = plan_of(settings)
    rules = _rules(settings, plan, lane)
    is_billed = plan.is_billed and not lane.is_preview
    return RedisRateLimiter(
        redis.rest,
        _KEYS[lane],
        egresses=plan.egresses,
        rate_per_second=plan.rates[lane],
        clock=clock,
        asker=consumer,
        rules=rules,
        read_limits=partial(_provider_limits, database, plan, rules) if is_billed else None,
    )


def _provider_limits(
    database: Engine, plan: Plan, rules: RateRules
) -> tuple[float | None, RateRules]:
    """Return the rate and the rules of searches, as the provider's account allows them now.

    An unread account holds all searches. It gets no rate, since a guess would size the bucket.
    """
    with translated(), database.connect() as connection:
        quota = read_quota(connection)
    if quota is None or quota.ends_at is None:
        return None, rules
    plan = plan.within(quota)
    reserve = plan.reserve / (plan.burst or 1)
    rules = replace(rules, burst=plan.burst, reserve=reserve, starts_full=True)
    return plan.rates[Lane.SEARCHES], rules


def _rules(settings: Settings, plan: Plan, lane: Lane) -> RateRules:
    # With long rests the rate recovers by the day, not with each answer.
    rules = RateRules(recovery=0, longest_rest=plan.first_rest) if plan.first_rest else RateRules()
    # The worker that tries an egress may die, and then holds up everybody's work.
    rules = replace(rules, trial=min(rules.trial, settings.limits.lease / 2))
    if lane is Lane.SCRIPTS:
        return replace(rules, burst=max(NO_BURST, plan.rates[lane] or 0))
    if lane is Lane.PICTURES:
        rules = replace(rules, burst=PREVIEWS_AT_ONCE)
        is_default = settings.previews_per_second is None
        return replace(rules, reserve=0.93, starts_full=True) if is_default else rules
    if settings.is_cautious:
        return replace(rules, burst=SEARCHES_AT_ONCE, reserve=0.75, starts_full=True)
    return replace(rules, starts_full=(plan.rates[lane] or 0) >= NO_LIMIT)
