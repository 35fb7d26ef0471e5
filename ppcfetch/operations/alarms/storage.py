"""Causes of alarms about backups, and about room in Redis and on the disk."""

from datetime import timedelta
from pathlib import Path
from shutil import disk_usage

from redis import Redis
from sqlalchemy import Engine, text

from ppcfetch.errors import StreamUnavailable, WaitReason
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.alarms.problem import Problem
from ppcfetch.operations.servers import FULL, MAX_MEMORY_USED, REFUSALS, memory_used, require_writes
from ppcfetch.operations.upkeep import read_backup_problem
from ppcfetch.pool import Pool
from ppcfetch.reporting.evidence.kept import marked_for, read_kept_space

MIN_FREE_BYTES = 2**30

# Jobs that were stopped by a full disk have begun, so they are among the oldest.
_FULL = text("""
SELECT left(error, 200) FROM unnest(CAST(:pools AS text[])) AS one (name)
CROSS JOIN LATERAL (
    SELECT state, error, wait_reason FROM jobs
    WHERE pool = one.name AND state IN ('queued', 'running') ORDER BY id LIMIT 1000
) oldest
WHERE state = 'queued' AND wait_reason = :reason LIMIT 1
""")


def failing_backup(engine: Engine, overdue: timedelta, patience: timedelta) -> Problem | None:
    """Return the problem as having lasted long enough: it does not pass by itself."""
    with translated(), engine.connect() as connection:
        message = read_backup_problem(connection, overdue) if overdue else None
    return Problem(message, lasted=patience) if message else None


def refusing_redis(redis: Redis) -> Problem | None:
    """Report that Redis refuses writes, or is nearly full."""
    try:
        require_writes(redis, Keys())
    except StreamUnavailable as refusal:
        return Problem(f"{refusal}, so no check can start; ppcfetch doctor says what to do")
    used = memory_used(redis)
    if used is None or used <= MAX_MEMORY_USED:
        return None
    return Problem(
        f"Redis has used {used:.0%} of its memory, and will refuse writes when it is full;"
        f" {REFUSALS[FULL]}"
    )


def full_disk(engine: Engine, folder: Path | None) -> Problem | None:
    """Report that the database's disk is full, or nearly so."""
    if folder is not None and (free := disk_usage(folder).free) < MIN_FREE_BYTES:
        free_mib = free / 2**20
        return Problem(f"only {free_mib:,.0f} MiB of disk space are left in {folder}; make room")
    with translated(), engine.begin() as connection:
        refused: str | None = connection.scalar(
            _FULL, {"reason": str(WaitReason.DISK_FULL), "pools": list(map(str, Pool))}
        )
    return Problem(f"{refused}; checks continue once there is room") if refused else None


def large_evidence(engine: Engine, pictures_mb: int) -> Problem | None:
    """Report that the pictures which are never pruned exceed the limit for all pictures."""
    with translated(), engine.connect() as connection:
        kept = read_kept_space(connection)
        if kept is None or kept.bytes <= pictures_mb * 2**20:
            return None
        domain = marked_for(connection, kept.largest)
    if domain is None:
        return Problem(
            f"pictures of saved ads and evidence take {kept.bytes / 2**20:,.0f} MiB, the most for"
            f" saved ads of {kept.largest}; raise PPCFETCH_PICTURES_MB if the disk has room, or"
            " have people remove saved ads from their lists"
        )
    return Problem(
        f"pictures that are kept as evidence take {kept.bytes / 2**20:,.0f} MiB, the most for"
        f" {kept.largest}, marked as somebody else for {domain}; raise PPCFETCH_PICTURES_MB if the"
        f" disk has room, or run `ppcfetch unmark {kept.largest}`"
    )
