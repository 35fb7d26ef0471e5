"""Detect an unreviewed restore, and a shortage of disk space or Redis memory.

`alarms.build_alarm_causes` registers these detectors. Each returns the current problem, or None.
"""

from datetime import timedelta
from pathlib import Path
from shutil import disk_usage

from redis import Redis
from sqlalchemy import Engine

from ppcfetch.errors import StreamUnavailable, WaitReason
from ppcfetch.evidence.kept import read_kept_space, read_marked_domain
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.restored import is_closed_after_restore
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.alarms.problem import AlarmProblem
from ppcfetch.operations.servers.redis import (
    ADVICE_BY_REFUSAL,
    MAX_MEMORY_USED,
    MEMORY_FULL,
    memory_used,
    require_writes,
)
from ppcfetch.pool import Pool

MIB = 2**20
MIN_FREE_BYTES = 1024 * MIB


def closed_site(engine: Engine, grace_period: timedelta) -> AlarmProblem | None:
    """Report that the site is closed after a restore.

    The problem will not fix itself, so it is backdated by the alarms' `grace_period`.
    """
    with translate_db_errors(), engine.connect() as connection:
        if not is_closed_after_restore(connection):
            return None
    return AlarmProblem(
        "the site is closed after a restore, so nobody gets in and no job runs; repeat the changes"
        " that ppcfetch doctor lists, and then run: ppcfetch db dismiss-restore",
        lasted=grace_period,
    )


def refusing_redis(redis: Redis) -> AlarmProblem | None:
    """Report that Redis refuses writes, or is nearly full."""
    try:
        require_writes(redis, Keys())
    except StreamUnavailable as refusal:
        return AlarmProblem(f"{refusal}, so no check can start; ppcfetch doctor says what to do")
    used = memory_used(redis)
    if used is None or used <= MAX_MEMORY_USED:
        return None
    return AlarmProblem(
        f"Redis has used {used:.0%} of its memory, and will refuse writes when it is full;"
        f" {ADVICE_BY_REFUSAL[MEMORY_FULL]}"
    )


def full_disk(engine: Engine, folder: Path | None) -> AlarmProblem | None:
    """Report that the database's disk is full, or nearly so."""
    if folder is not None:
        free_bytes = disk_usage(folder).free
        if free_bytes < MIN_FREE_BYTES:
            return AlarmProblem(
                f"only {free_bytes / MIB:,.0f} MiB of disk space are left in {folder}; make room"
            )
    with translate_db_errors(), engine.begin() as connection:
        pools = [str(pool) for pool in Pool]
        # A job that hit a full disk had already started, so searching the oldest jobs is enough.
        disk_full_error_query = t"""
            SELECT left(error, 200) FROM unnest(CAST({pools} AS text[])) AS pools (name)
            CROSS JOIN LATERAL (
                SELECT state, error, wait_reason FROM jobs
                WHERE pool = pools.name AND state IN ('queued', 'running') ORDER BY id LIMIT 1000
            ) oldest
            WHERE state = 'queued' AND wait_reason = {WaitReason.DISK_FULL.value} LIMIT 1
        """
        error = run_sql(connection, disk_full_error_query).scalar()
    if not error:
        return None
    return AlarmProblem(f"{error}; checks continue once there is room")


def large_evidence(engine: Engine, pictures_mb: int) -> AlarmProblem | None:
    """Report that pictures exempt from pruning (evidence, saved ads) alone exceed `pictures_mb`."""
    with translate_db_errors(), engine.connect() as connection:
        usage = read_kept_space(connection)
        if usage is None or usage.bytes <= pictures_mb * MIB:
            return None
        domain = read_marked_domain(connection, usage.largest)
    if domain is None:
        return AlarmProblem(
            f"pictures of saved ads and evidence take {usage.bytes / MIB:,.0f} MiB, the most for"
            f" saved ads of {usage.largest}; raise PPCFETCH_PICTURES_MB if the disk has room, or"
            " have people remove saved ads from their lists"
        )
    return AlarmProblem(
        f"pictures that are kept as evidence take {usage.bytes / MIB:,.0f} MiB, the most for"
        f" {usage.largest}, marked as somebody else for {domain}; raise PPCFETCH_PICTURES_MB if the"
        f" disk has room, or run `ppcfetch unmark {usage.largest}`"
    )
