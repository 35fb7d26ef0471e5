"""Alarms: problems that last.

To add a cause, write a function that returns a problem or None in its subject's module, and list it
in `causes`. It runs after every sweep, so keep it cheap, and give it a column in
`operations.idleness`. Document it in docs/operations.md, and provoke it on real servers in
tests/contract/operations.
"""

from collections.abc import Sequence
from datetime import timedelta
from functools import partial
from pathlib import Path

from redis import Redis
from sqlalchemy import Engine

from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.alarms.archive import (
    changed_archive,
    has_no_account,
    provider_problem,
    runs_out,
    silent_archive,
    wrong_source,
)
from ppcfetch.operations.alarms.deployment import expiring_certificate, release_problem
from ppcfetch.operations.alarms.lifecycle import MIXED_RELEASES, Alarm, Alarms, is_problem_stored
from ppcfetch.operations.alarms.people import failing_mail, stopped_watches
from ppcfetch.operations.alarms.problem import Cause, Problem, hourly_while_well
from ppcfetch.operations.alarms.queue import (
    crash_loop,
    differing_ledger,
    dying_jobs,
    failing_chores,
    pending_deliveries,
    stuck_pool,
)
from ppcfetch.operations.alarms.storage import (
    failing_backup,
    full_disk,
    large_evidence,
    refusing_redis,
)
from ppcfetch.operations.certificate import SiteCertificate
from ppcfetch.operations.ledger import Ledger, read_books
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.pool import Pool

__all__ = ["Alarm", "Alarms", "Cause", "Problem", "causes"]


def causes(  # noqa: PLR0913 - all but two are named
    engine: Engine,
    redis: Redis,
    *,
    lease: timedelta,
    egresses: Sequence[str],
    folder: Path | None = None,
    pictures_mb: int = 1024,
    backup_overdue: timedelta = timedelta(days=2),
    every: timedelta | None = None,
    https_address: str | None = None,
) -> dict[str, Cause]:
    """Return all causes by the names of their alarms.

    `folder` is that of an embedded database; no other server tells how much room it has left.
    `every` is the rhythm of watches.
    """
    inspector = RedisInspector(redis, Keys())
    found: dict[str, Cause] = {}
    for pool in Pool:
        found[f"pending_{pool}"] = partial(pending_deliveries, engine, redis, pool, lease)
        found[f"stuck_{pool}"] = partial(stuck_pool, engine, inspector, pool, lease)
    found["ledger_differs"] = partial(
        differing_ledger, engine, Ledger(partial(read_books, engine, redis)), lease
    )
    found["sweep_fails"] = partial(failing_chores, engine)
    found["crash_loop"] = partial(crash_loop, engine, lease)
    found["jobs_die"] = partial(dying_jobs, engine)
    found["mail_fails"] = partial(failing_mail, engine)
    found["backup_fails"] = partial(failing_backup, engine, backup_overdue, lease)
    found["redis_away"] = partial(refusing_redis, redis)
    found["disk_full"] = partial(full_disk, engine, folder)
    found["evidence_large"] = hourly_while_well(
        partial(large_evidence, engine, pictures_mb),
        partial(is_problem_stored, engine, "evidence_large"),
    )
    found["archive_away"] = partial(silent_archive, engine, inspector, egresses)
    found["plan_low"] = partial(provider_problem, engine, runs_out)
    found["provider_refuses"] = partial(provider_problem, engine, has_no_account, lease)
    found["archive_changed"] = partial(changed_archive, engine)
    found["wrong_source"] = partial(wrong_source, engine, lease)
    found[MIXED_RELEASES] = partial(release_problem, engine, lambda running: running.is_mixed)
    found["outdated_release"] = partial(release_problem, engine, lambda running: running.is_urgent)
    found["watches_stopped"] = partial(stopped_watches, engine, every)
    certificate = SiteCertificate(https_address) if https_address else None
    found["certificate_expires"] = partial(expiring_certificate, engine, certificate, lease)
    return found
