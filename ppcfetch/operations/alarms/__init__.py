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
from ppcfetch.operations.alarms import archive, deployment, people, queue, storage
from ppcfetch.operations.alarms.backups import FailingBackup
from ppcfetch.operations.alarms.lifecycle import MIXED_RELEASES, Alarm, Alarms, is_problem_stored
from ppcfetch.operations.alarms.problem import AlarmProblem, Cause, hourly_while_healthy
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
    has_automatic_backups: bool = False,
    every: timedelta | None = None,
    https_address: str | None = None,
    pages_per_day: int | None = None,
) -> dict[str, Cause]:
    """Return the function that detects each alarm's problem, keyed by alarm name.

    Args:
        lease: the duration of a job lease, which is also the alarms' grace period.
        egresses: the names of the routes to the ad archive.
        folder: the embedded database's directory; an external server's free space is unknown.
        has_automatic_backups: whether `ppcfetch up` runs, which makes backups by itself.
        every: the check interval of watched domains.
        pages_per_day: each user's daily allowance.
    """
    inspector = RedisInspector(redis, Keys())
    ledger = Ledger(partial(read_ledger_snapshot, engine, redis))
    certificate = SiteCertificate(https_address) if https_address else None
    provider_problem = partial(archive.provider_problem, engine)
    release_problem = partial(deployment.release_problem, engine)
    causes: dict[str, Cause] = {}
    for pool in Pool:
        causes[f"pending_{pool}"] = partial(queue.pending_deliveries, engine, redis, pool, lease)
        causes[f"stuck_{pool}"] = partial(queue.stuck_pool, engine, inspector, pool, lease)
    return causes | {
        "ledger_differs": partial(queue.differing_ledger, engine, ledger, lease),
        "sweep_fails": partial(queue.failing_maintenance, engine),
        "crash_loop": partial(queue.crash_loop, engine, lease),
        "jobs_die": partial(queue.dying_jobs, engine),
        "mail_fails": partial(people.failing_mail, engine),
        "backup_fails": FailingBackup(
            engine, backup_overdue, lease, is_automatic=has_automatic_backups
        ),
        "closed_after_restore": partial(storage.closed_site, engine, lease),
        "redis_away": partial(storage.refusing_redis, redis),
        "disk_full": partial(storage.full_disk, engine, folder),
        "evidence_large": hourly_while_healthy(
            partial(storage.large_evidence, engine, pictures_mb),
            is_stored=partial(is_problem_stored, engine, "evidence_large"),
        ),
        "archive_away": partial(archive.unreachable_archive, engine, inspector, egresses),
        "plan_low": partial(provider_problem, archive.is_quota_low),
        "outsiders_at_limit": partial(archive.outsiders_at_limit, engine, pages_per_day),
        "provider_refuses": partial(provider_problem, archive.is_account_unusable, lease),
        "archive_changed": partial(archive.changed_archive, engine),
        "wrong_source": partial(archive.wrong_source, engine, lease),
        MIXED_RELEASES: partial(release_problem, lambda running: running.is_mixed),
        "outdated_release": partial(release_problem, lambda running: running.is_all_outdated),
        "watches_stopped": partial(people.stopped_watches, engine, every),
        "certificate_expires": partial(deployment.expiring_certificate, engine, certificate, lease),
    }
