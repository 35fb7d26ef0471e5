"""What each kind of fault does to processes, servers and people's work."""

from collections.abc import Callable
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnreadable,
)
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState, NewJob
from ppcfetch.queue.pause import Pause
from tests.simulation.faults import Fault
from tests.simulation.process import Process
from tests.simulation.servers import cut_body
from tests.simulation.wires import Server
from tests.support.fakes.stream import show

if TYPE_CHECKING:
    from tests.simulation.fates import Fates


MAX_LAG_SECONDS = 3.0
"""How far a standby may be behind when it is promoted."""
RECONNECT_SECONDS = 0.6
HASTE = 0.02
"""By this factor the delays after errors are shorter, so that hours of them fit into a run."""


def pool_of(fault: Fault) -> Pool:
    """Return the pool that a fault strikes."""
    return list(Pool)[int(fault.pick * len(Pool))]


# ---- to processes


def kill(fates: Fates, fault: Fault, victim: Process) -> None:
    victim.die("killed")


def cut_power(fates: Fates, fault: Fault, victim: Process) -> None:
    victim.die("lost power", closes_sockets=False)


def lose_sessions(fates: Fates, fault: Fault, victim: Process) -> None:
    """It has no session, and goes on working, at once or after a freeze in which it looks dead."""
    world = fates.world
    busy = [process for process in world.processes if process.holds_work]
    victim = victim if victim.holds_work or not busy else busy[0]
    _look_absent(fates, victim, fault.length)
    if fault.pick < 0.7:
        victim.paused_until = world.scheduler.now + fault.length * fault.pick
    if sum(process.post.pool is victim.post.pool for process in world.processes) == 1:
        world.start(victim.post)


def cut_off(fates: Fates, fault: Fault, victim: Process, *, server: Server) -> None:
    """The proxy before one server is down for a busy worker, and a new worker starts beside it."""
    busy = [process for process in fates.world.processes if process.holds_work]
    victim = victim if victim.holds_work or not busy else busy[0]
    wire = victim.wires[server]
    wire.sends = False
    if server is Server.DATABASE:
        _look_absent(fates, victim, fault.length)
    if sum(process.post.pool is victim.post.pool for process in fates.world.processes) == 1:
        fates.world.start(victim.post)

    def heal() -> None:
        wire.sends = True

    fates.lasts(fault.length, heal)


def lose_sessions_briefly(fates: Fates, fault: Fault, victim: Process) -> None:
    """A proxy cuts its connections, and it is back with its next poll."""
    _look_absent(fates, victim, RECONNECT_SECONDS * fault.pick)


def _look_absent(fates: Fates, victim: Process, seconds: float) -> None:
    database = fates.world.database
    database.absent.add(victim.name)
    victim.sessionless_until = max(victim.sessionless_until, fates.world.scheduler.now + seconds)

    def reconnect() -> None:
        if victim.alive:
            database.absent.discard(victim.name)

    fates.lasts(seconds, reconnect)


def pause(fates: Fates, fault: Fault, victim: Process) -> None:
    victim.paused_until = fates.world.scheduler.now + fault.length
    fates.lasts(fault.length, lambda: None)


def stop(fates: Fates, fault: Fault, victim: Process) -> None:
    victim.stop()


def stop_and_kill(fates: Fates, fault: Fault, victim: Process) -> None:
    victim.stop()
    fates.lasts(0.05 + fault.pick, lambda: victim.die("killed at the end of its grace"))


def partition(fates: Fates, fault: Fault, victim: Process) -> None:
    server = Server.REDIS if fault.pick < 0.5 else Server.DATABASE
    way = int(fault.pick * 1000) % 3
    wire = victim.wires[server]
    if way != 0:
        wire.sends = False
    if way != 1:
        wire.receives = False

    def heal() -> None:
        wire.sends = wire.receives = True

    fates.lasts(fault.length, heal)


def expire_name(fates: Fates, fault: Fault, victim: Process) -> None:
    """The lock is gone, and a deploy starts another process beside the first."""
    fates.world.redis.expire_name(victim.consumer)
    if fault.pick < 0.7:
        fates.world.start(victim.post)


# ---- to servers


def flush(fates: Fates, fault: Fault) -> None:
    fates.world.redis.flushall()


def rewind(fates: Fates, fault: Fault) -> None:
    backups = fates.world.backups
    fates.world.redis.rewind(backups[int(fault.pick * len(backups))])


def delete_stream(fates: Fates, fault: Fault) -> None:
    fates.world.redis.delete_stream(pool_of(fault))


def destroy_group(fates: Fates, fault: Fault) -> None:
    fates.world.redis.destroy_group(pool_of(fault))


def delete_consumer(fates: Fates, fault: Fault) -> None:
    holding = [
        (pool, entry.consumer)
        for pool, stream in fates.world.redis.state.streams.items()
        if stream.group
        for entry in stream.group.pending.values()
    ]
    if holding:
        fates.world.redis.delete_consumer(*holding[int(fault.pick * len(holding))])


def delete_entry(fates: Fates, fault: Fault) -> None:
    entries = [
        (pool, show(one))
        for pool, stream in fates.world.redis.state.streams.items()
        for one in stream.entries
    ]
    if entries:
        fates.world.redis.delete_entry(*entries[int(fault.pick * len(entries))])


def database_away(fates: Fates, fault: Fault) -> None:
    fates.is_out("database", fault.length)


def restart_database(fates: Fates, fault: Fault) -> None:
    """All locks are gone, and each process is absent until it next takes or renews a lease."""
    database = fates.world.database
    returning = {process.name for process in fates.world.processes} - database.absent
    database.server_run += 1
    database.absent |= returning
    database.returning |= returning


def database_read_only(fates: Fates, fault: Fault) -> None:
    fates.is_out("writes", fault.length)


def database_full(fates: Fates, fault: Fault) -> None:
    fates.is_out("space", fault.length)


def rewind_database(fates: Fates, fault: Fault) -> None:
    """A standby gets nothing more from now on, and is promoted a moment later."""
    world = fates.world
    backup, facts = world.database.backup(), world.ledger.backup()
    before = world.database.rewound

    def promote() -> None:
        if world.database.rewound != before:
            return  # another standby was promoted meanwhile, which this one does not follow
        world.log("the standby is promoted")
        world.database.rewind(backup)
        world.ledger.rewind(facts, world.database.checks)

    fates.lasts(fault.pick * MAX_LAG_SECONDS, promote)


def database_clock_back(fates: Fates, fault: Fault) -> None:
    """What the database believes to be recent, or not yet due, stays so for as much longer."""
    fates.world.database.advance(timedelta(seconds=-fault.length))
    fates.world.judge.patience += fault.length


def add_unknown_kind(fates: Fates, fault: Fault) -> None:
    """A newer release, running beside this one, queues a job of a kind that only it knows."""
    task, pool = {"since": "tomorrow"}, pool_of(fault)
    new = NewJob("recheck", task, subject="tomorrow", requester="newer release", pool=pool)
    fates.world.database.put(new)


def redis_away(fates: Fates, fault: Fault) -> None:
    fates.is_out("redis", fault.length)


def redis_full(fates: Fates, fault: Fault) -> None:
    fates.is_out("memory", fault.length)


def archive(fates: Fates, fault: Fault) -> None:
    rest = timedelta(seconds=int(4 + 9 * fault.pick) + 0.5)
    answers: dict[str, list[Exception]] = {
        "archive unavailable": [cut_body() for _ in range(1 + int(fault.pick * 7))],
        "archive throttled": [ArchiveThrottled("429", retry_after=rest)],
        "archive blocked": [ArchiveBlocked("captcha")] * 2,
        "archive rejects": [ArchiveRejected("400")],
        "archive unreadable": [ArchiveUnreadable("a damaged page", field="1")]
        * (1 + int(fault.pick * 3)),
    }
    fates.world.archive.answers += answers[fault.kind]


def lose_domain(fates: Fates, fault: Fault) -> None:
    """From now on the archive fails for a domain, which takes hours to use up a job's attempts."""
    world = fates.world
    domains = list(world.archive.pages)
    world.archive.lost.add(domains[int(fault.pick * len(domains))])
    world.haste = HASTE


def repeat_ads(fates: Fates, fault: Fault) -> None:
    """From now on the archive lists the ads of a domain again and again, under new cursors."""
    domains = list(fates.world.archive.pages)
    fates.world.archive.endless.add(domains[int(fault.pick * len(domains))])


def cancel(fates: Fates, fault: Fault) -> None:
    checks = fates.world.database.checks.values()
    active = [one.id for one in checks if one.state is CheckState.ACTIVE]
    if active:
        fetch_id = active[int(fault.pick * len(active))]
        fates.later(0, lambda: fates.world.site_database.cancel(fetch_id))


def retry(fates: Fates, fault: Fault) -> None:
    def retry() -> None:
        for job_id, row in sorted(fates.world.database.jobs.items()):
            if row.job.state is JobState.DEAD:
                fates.world.ledger.retried(job_id)
                revived = fates.world.site_database.retry(job_id)
                fates.world.site_redis.publish(revived.jobs)

    fates.later(0, retry)


def pause_pool(fates: Fates, fault: Fault) -> None:
    database, pool = fates.world.database, pool_of(fault)
    if pool not in database.pauses:
        database.pauses[pool] = Pause(pool, database.moment(), "operator")
        fates.lasts(fault.length, lambda: database.pauses.pop(pool))


def rubbish(fates: Fates, fault: Fault) -> None:
    fates.world.redis.add_rubbish(pool_of(fault), b"{not json")


def redis_clock_back(fates: Fates, fault: Fault) -> None:
    """Set the clock of the Redis host back by up to nine leases; all others are right."""
    fates.world.redis.advance(timedelta(seconds=-3 * fault.length))


def redis_clock_forward(fates: Fates, fault: Fault) -> None:
    """Set it forward by more than three leases: every name lock expires at once."""
    fates.world.redis.advance(timedelta(seconds=30))


BY_PROCESS: dict[str, Callable[[Fates, Fault, Process], None]] = {
    "kill": kill,
    "power cut": cut_power,
    "sessions lost": lose_sessions,
    "sessions lost for a moment": lose_sessions_briefly,
    "cut off from the database": partial(cut_off, server=Server.DATABASE),
    "cut off from redis": partial(cut_off, server=Server.REDIS),
    "pause": pause,
    "stop": stop,
    "stop and kill": stop_and_kill,
    "partition": partition,
    "name expired": expire_name,
}
BY_SERVER: dict[str, Callable[[Fates, Fault], None]] = {
    "flush": flush,
    "rewind": rewind,
    "stream deleted": delete_stream,
    "group destroyed": destroy_group,
    "consumer deleted": delete_consumer,
    "entry deleted": delete_entry,
    "database away": database_away,
    "database restarted": restart_database,
    "database read-only": database_read_only,
    "database full": database_full,
    "database rewound": rewind_database,
    "database clock back": database_clock_back,
    "redis away": redis_away,
    "redis full": redis_full,
    "archive unavailable": archive,
    "archive throttled": archive,
    "archive blocked": archive,
    "archive rejects": archive,
    "archive unreadable": archive,
    "archive unavailable for a domain": lose_domain,
    "archive repeats itself": repeat_ads,
    "cancel": cancel,
    "retry": retry,
    "pool paused": pause_pool,
    "rubbish": rubbish,
    "redis clock back": redis_clock_back,
    "redis clock forward": redis_clock_forward,
    "unknown kind": add_unknown_kind,
}
