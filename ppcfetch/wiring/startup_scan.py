"""Look for dead workers while a new worker is still starting.

Confirming a death takes two looks, a second apart (see `workers.dead_workers`). `ppcfetch worker`
takes the first look here, and then uses that second to import its job handlers. Whatever this
module imports delays the look, so it does not use the factories in `wiring.connections`.
"""

from contextlib import ExitStack, suppress
from datetime import timedelta

from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from ppcfetch.queue.liveness import StartupScan, find_dead
from ppcfetch.queue.postgres.presence import PostgresPresence
from ppcfetch.queue.redis.signs_of_life import RedisSignsOfLife
from ppcfetch.queue.redis.stream import RedisDeliveries
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import find_addresses

_REDIS_TIMEOUT = timedelta(seconds=0.5)
_MAX_DELIVERIES = 1000
"""Any further deliveries get both their looks after the worker has started."""


def run_startup_scan(settings: Settings, pool: Pool) -> StartupScan | None:
    """Return the pool's leases whose workers seem dead, or None if there are none.

    This changes no job. It also returns None if a server or its address is unusable, and leaves it
    to `open_worker` to explain the problem.
    """
    limits, keys = settings.limits, Keys()
    with suppress(PpcFetchError), ExitStack() as stack:
        addresses = find_addresses(settings)
        redis = connect(addresses.redis, block=timedelta(0), answer=_REDIS_TIMEOUT)
        stack.callback(redis.close)
        stream = RedisDeliveries(redis, keys, pool=pool, consumer="", lease=limits.lease)
        deliveries = [entry.delivery for entry in stream.pending("0", _MAX_DELIVERIES)]
        job_ids = [delivery.job_id for delivery in deliveries if delivery.job_id is not None]
        if not job_ids:
            return None

        engine = make_engine(
            addresses.database, application=f"ppcfetch {pool}", pool_size=1, lease=limits.lease
        )
        stack.callback(engine.pool.dispose)
        absences = PostgresPresence(engine, limits).sessionless_leases(job_ids)
        # An expired lease needs no second look, so the worker must not wait for one.
        without_session = {absence.process_key for absence in absences if not absence.is_expired}
        dead = find_dead(without_session, RedisSignsOfLife(redis.general, keys))
        if leases := frozenset(absence for absence in absences if absence.process_key in dead):
            return StartupScan(leases, ended_at=SystemClock().monotonic())
    return None
