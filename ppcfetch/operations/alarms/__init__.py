"""Alarms: lasting problems that are reported to operators, such as workers that keep crashing.

Each alarm has a name, such as `crash_loop`, and a cause: a function that returns the current
problem, or None. Causes run after every sweep (a worker's periodic maintenance round), so they must
be cheap.

To add an alarm, write its cause in the matching submodule, register it in `build_alarm_causes`, and
give it a column in `operations.idleness`. Document it in docs/alarms.md, and trigger it on real
servers in tests/contract/operations.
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
    is_account_unusable,
    is_quota_low,
    provider_problem,
    unreachable_archive,
    wrong_source,
)
from ppcfetch.operations.alarms.deployment import expiring_certificate, release_problem
from ppcfetch.operations.alarms.lifecycle import MIXED_RELEASES, Alarm, Alarms, is_problem_stored
from ppcfetch.operations.alarms.people import failing_mail, stopped_watches
from ppcfetch.operations.alarms.problem import AlarmProblem, Cause, hourly_while_healthy
from ppcfetch.operations.alarms.queue import (
    crash_loop,
    differing_ledger,
    dying_jobs,
    failing_maintenance,
    pending_deliveries,
    stuck_pool,
)
from ppcfetch.operations.alarms.storage import (
    closed_site,
    failing_backup,
    full_disk,
    large_evidence,
    refusing_redis,
)
from ppcfetch.operations.certificate import SiteCertificate
from ppcfetch.operations.ledger import Ledger, read_ledger_snapshot
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.pool import Pool

__all__ = ["Alarm", "AlarmProblem", "Alarms", "Cause", "build_alarm_causes"]


def build_alarm_causes(  # noqa: PLR0913 - all but two are keyword-only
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
    """Return the function that detects each alarm's problem, keyed by alarm name.

    `lease` is the duration of a job lease, and `egresses` names the routes to the ad archive.
    `folder` is the embedded database's directory; an external server's free space is unknown.
    `every` is the check interval of watched domains.
    """
    inspector = RedisInspector(redis, Keys())
    causes: dict[str, Cause] = {}
    for pool in Pool:
        causes[f"pending_{pool}"] = partial(pending_deliveries, engine, redis, pool, lease)
        causes[f"stuck_{pool}"] = partial(stuck_pool, engine, inspector, pool, lease)
    causes["ledger_differs"] = partial(
        differing_ledger, engine, Ledger(partial(read_ledger_snapshot, engine, redis)), lease
    )
    causes["sweep_fails"] = partial(failing_maintenance, engine)
    causes["crash_loop"] = partial(crash_loop, engine, lease)
    causes["jobs_die"] = partial(dying_jobs, engine)
    causes["mail_fails"] = partial(failing_mail, engine)
    causes["backup_fails"] = partial(failing_backup, engine, backup_overdue, lease)
    causes["closed_after_restore"] = partial(closed_site, engine, lease)
    causes["redis_away"] = partial(refusing_redis, redis)
    causes["disk_full"] = partial(full_disk, engine, folder)
    causes["evidence_large"] = hourly_while_healthy(
        partial(large_evidence, engine, pictures_mb),
        partial(is_problem_stored, engine, "evidence_large"),
    )
    causes["archive_away"] = partial(unreachable_archive, engine, inspector, egresses)
    causes["plan_low"] = partial(provider_problem, engine, is_quota_low)
    causes["provider_refuses"] = partial(provider_problem, engine, is_account_unusable, lease)
    causes["archive_changed"] = partial(changed_archive, engine)
    causes["wrong_source"] = partial(wrong_source, engine, lease)
    causes[MIXED_RELEASES] = partial(release_problem, engine, lambda running: running.is_mixed)
    causes["outdated_release"] = partial(release_problem, engine, lambda running: running.is_urgent)
    causes["watches_stopped"] = partial(stopped_watches, engine, every)
    certificate = SiteCertificate(https_address) if https_address else None
    causes["certificate_expires"] = partial(expiring_certificate, engine, certificate, lease)
    return causes
