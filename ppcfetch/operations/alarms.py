"""Alarms: problems that last. The beginning and the end of each are logged and posted once.

The table `alarms` remembers what was said, so that neither a restart nor another process repeats
it. To add a cause, write a function that returns a problem or None, and list it in `causes`.
It runs after every sweep, so keep it cheap. Document it in docs/operations.md, and provoke it on
real servers in tests/contract/operations.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from shutil import disk_usage
from uuid import uuid4

from redis import Redis
from sqlalchemy import Engine, text

from ppcfetch.accounts.account_mail import ALARM_AFTER, lasting_failure
from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.pace import Lane, read_pace
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.postgres.quota import Hold, Quota, read_quota
from ppcfetch.errors import PpcFetchError, StreamUnavailable, WaitReason
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.certificate import SiteCertificate
from ppcfetch.operations.ledger import Kind, Ledger, read_books
from ppcfetch.operations.monitoring.alarm_news import (
    MAIL_DEADLINE,
    POST_DEADLINE,
    Post,
    log_alarm,
    news_of,
)
from ppcfetch.operations.plan import finding_of_plan
from ppcfetch.operations.planned_waiting import waits_as_planned
from ppcfetch.operations.running_releases import RunningReleases, read_running_releases
from ppcfetch.operations.servers import FULL, MAX_MEMORY_USED, REFUSALS, memory_used, require_writes
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.sweeper import failed_chores, sweeper_turn
from ppcfetch.operations.upkeep import read_backup_problem
from ppcfetch.operations.verification import last_verification
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Holder
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.queue.postgres.sweep import take_turn
from ppcfetch.queue.redis.stream import live_messages
from ppcfetch.reporting.evidence.kept import marked_for, read_kept_space
from ppcfetch.tracking.watches.lateness import count_stopped
from ppcfetch.words import duration


@dataclass(frozen=True, slots=True)
class Problem:
    """What is wrong now."""

    message: str
    lasted: timedelta = timedelta(0)
    """For how long at least, if that can be told; else it begins when it is first seen."""


Cause = Callable[[], Problem | None]
"""Returns what is wrong, or None. An error means that this cannot be said at the moment."""

STANDSTILL_LEASES = 1.5
"""A delivery is renewed four times a lease, or recovered by another worker after one."""
POSTING_TURN = 2 * (POST_DEADLINE + MAIL_DEADLINE)
"""How long news waits for a process that has died while posting."""
MAX_DELIVERIES = 5
MAX_DEAD_PER_HOUR = 5
MIN_FREE_BYTES = 2**30
_CATCHING_UP = timedelta(hours=3)
"""How long watched domains have for their checks after a pause, before they raise an alarm."""
_MIXED_RELEASES = "mixed_releases"
"""The one problem that is normal for a while, and becomes an alarm only after a day."""

# Admitted jobs are few, however many wait for their turn. Some of those that wait for a permit
# count too, since only a worker admits them. Whatever a job of any kind stores is progress, and so
# is its end.
_WORK = text("""
SELECT count(*) AS jobs, clock_timestamp() - max(beat_at) AS last_beat,
    clock_timestamp() - min(due_at) FILTER (WHERE state = 'queued') AS wait,
    clock_timestamp() - greatest(
        max(beat_at), max(due_at) FILTER (WHERE state = 'queued'), max(ended.at)
    ) AS silence,
    coalesce(greatest(max(progressed_at), max(ended.at))
        > clock_timestamp() - CAST(:limit AS interval), false) AS has_moved
FROM (
    SELECT state, due_at, beat_at, progressed_at FROM jobs
    WHERE pool = :pool AND state IN ('queued', 'running') AND admitted
    UNION ALL (
        SELECT state, due_at, beat_at, progressed_at FROM jobs
        WHERE pool = :pool AND state = 'queued' AND needs_permit AND NOT admitted
        ORDER BY requester, turn, id LIMIT 100
    )
) active LEFT JOIN (
    SELECT finished_at AS at FROM jobs
    WHERE state = 'done' AND pool = :pool
        AND finished_at > statement_timestamp() - CAST(:limit AS interval)
    ORDER BY finished_at DESC LIMIT 1
) ended ON true
WHERE state = 'running' OR due_at <= clock_timestamp()
""")

_RENEWED = text("""
SELECT id FROM jobs
WHERE id = ANY(CAST(:ids AS bigint[])) AND state = 'running'
    AND beat_at > clock_timestamp() - CAST(:lease AS interval)
""")

_DEAD = text("""
SELECT count(*) AS jobs, left(mode() WITHIN GROUP (ORDER BY error), 200) AS error FROM jobs
WHERE state = 'dead' AND discarded_at IS NULL
    AND finished_at > statement_timestamp() - interval '1 hour'
""")

# Jobs that were stopped by a full disk have begun, so they are among the oldest.
_FULL = text("""
SELECT left(error, 200) FROM unnest(CAST(:pools AS text[])) AS one (name)
CROSS JOIN LATERAL (
    SELECT state, error, wait_reason FROM jobs
    WHERE pool = one.name AND state IN ('queued', 'running') ORDER BY id LIMIT 1000
) oldest
WHERE state = 'queued' AND wait_reason = :reason LIMIT 1
""")

_WAITING_NOTIFICATION = text("""
SELECT left(jobs.error, 300) FROM subscriptions
JOIN jobs ON kind = 'message' AND subject = 'message ' || subscriptions.id AND kind <> 'walk'
WHERE mail_failing_since < now() - CAST(:age AS interval)
    AND state IN ('queued', 'running') AND jobs.error IS NOT NULL
LIMIT 1
""")
_TRY_MAIL = "ppcfetch mail test tries the settings"

_HAS_WORK = text("SELECT EXISTS (SELECT FROM jobs WHERE state IN ('queued', 'running'))")

_CURRENT = text("""
SELECT name, message, since FROM alarms WHERE began_at IS NOT NULL AND ended_at IS NULL
ORDER BY began_at, name
""")

# Problems that passed before they were an alarm, and alarms that are back before their end was
# posted: those begin again.
_FORGET = text("""
DELETE FROM alarms
WHERE (began_at IS NULL AND name <> ALL(CAST(:present AS text[]) || CAST(:unknown AS text[])))
    OR (ended_at IS NOT NULL AND name = ANY(CAST(:present AS text[])))
""")

_SEE = text("""
INSERT INTO alarms (name, message, since)
SELECT name, message, clock_timestamp() - lasted
FROM unnest(
    CAST(:present AS text[]), CAST(:messages AS text[]), CAST(:lasted AS interval[])
) AS seen (name, message, lasted)
ON CONFLICT (name) DO UPDATE SET message = excluded.message
""")

_BEGIN = text(f"""
UPDATE alarms SET began_at = clock_timestamp()
WHERE began_at IS NULL AND since <= clock_timestamp()
    - CASE name WHEN '{_MIXED_RELEASES}' THEN interval '1 day' ELSE CAST(:patience AS interval) END
RETURNING name, message, since
""")  # noqa: S608 -- our own name

_END = text("""
UPDATE alarms SET ended_at = clock_timestamp()
WHERE began_at IS NOT NULL AND ended_at IS NULL
    AND name <> ALL(CAST(:present AS text[]) || CAST(:unknown AS text[]))
RETURNING name, message, since
""")

# An alarm whose end comes before its beginning could be posted is no news any more.
_FORGET_UNKNOWN = text("DELETE FROM alarms WHERE ended_at IS NOT NULL AND posted_at IS NULL")

_NEWS = text("""
SELECT name, message, since, ended_at FROM alarms
WHERE began_at IS NOT NULL AND (posted_at IS NULL OR ended_at IS NOT NULL)
ORDER BY began_at, name
""")

_BEGINNING_POSTED = text("UPDATE alarms SET posted_at = clock_timestamp() WHERE name = :name")
_END_POSTED = text("DELETE FROM alarms WHERE name = :name")


@dataclass(frozen=True, slots=True)
class Alarm:
    """A problem that operators must know about."""

    name: str
    message: str
    since: datetime | None = None
    """When it was first seen; None if no worker is there to remember it."""

    def __str__(self) -> str:
        """Return a sentence for people."""
        if self.since is None:
            return self.message
        return f"{self.message} (since {self.since:%Y-%m-%d %H:%M:%S} UTC)"


class Alarms:
    """The alarms of an installation."""

    def __init__(
        self,
        engine: Engine,
        causes: Mapping[str, Cause],
        *,
        patience: timedelta,
        post: Post | None = None,
        quiet: Callable[[], Collection[str]] = tuple,
    ) -> None:
        """Prepare to look at the causes; a problem that lasts longer than patience is an alarm.

        `quiet` names the causes that `watch` can skip, and none while any problem is stored.
        """
        self._quiet = quiet
        self._engine = engine
        self._causes = causes
        self._patience = patience
        self._post = post
        self._holder = Holder("alarms", uuid4().hex)

    def current(self) -> list[Alarm]:
        """Return the alarms that are on. Raises: DatabaseUnavailable.

        Workers look for problems. If none of them does, return what is wrong at this moment.
        """
        turn = sweeper_turn(self._engine)
        if turn is None or not turn.is_current:
            present, _ = self._look()
            if _MIXED_RELEASES not in {alarm.name for alarm in self.noted()}:
                present.pop(_MIXED_RELEASES, None)
            return [Alarm(name, problem.message) for name, problem in present.items()]
        return self.noted()

    @property
    def names(self) -> Collection[str]:
        """The names that alarms can have."""
        return self._causes.keys()

    def noted(self) -> list[Alarm]:
        """Return the alarms that were on when somebody last looked."""
        with translated(), self._engine.connect() as connection:
            return [Alarm(*row) for row in connection.execute(_CURRENT)]

    def watch(self) -> None:
        """Look at all causes, then log and post what has begun or ended."""
        quiet = self._quiet()
        present, unknown = self._look(quiet)
        if quiet and not present:
            return
        values = {
            "present": list(present),
            "messages": [problem.message for problem in present.values()],
            "lasted": [problem.lasted for problem in present.values()],
            "unknown": unknown,
            "patience": self._patience,
        }
        with translated(), self._engine.begin() as connection:
            connection.execute(_FORGET, values)
            connection.execute(_SEE, values)
            begun = connection.execute(_BEGIN, values).all()
            ended = connection.execute(_END, values).all()
        for state, rows in (("began", begun), ("ended", ended)):
            for row in rows:
                log_alarm(row.name, state, row.message, since=row.since.isoformat())
        self._post_news()

    def _look(self, skipped: Collection[str] = ()) -> tuple[dict[str, Problem], list[str]]:
        """Return all problems by name, and the causes that cannot be looked at now."""
        present, unknown = {}, []
        for name, cause in self._causes.items():
            try:
                if name not in skipped and (problem := cause()):
                    present[name] = problem
            except PpcFetchError:
                unknown.append(name)
        return present, unknown

    def _post_news(self) -> None:
        """Post in one process at a time: another may begin to watch while a receiver is slow."""
        with translated(), self._engine.connect() as connection:
            has_news = connection.execute(_NEWS).first() is not None
        if has_news and self._take_turn(POSTING_TURN):
            try:
                self._post_in_turn()
            finally:
                self._take_turn(timedelta(0))

    def _take_turn(self, length: timedelta) -> bool:
        return take_turn(self._engine, "alarm news", self._holder, length)

    def _post_in_turn(self) -> None:
        with translated(), self._engine.begin() as connection:
            connection.execute(_FORGET_UNKNOWN)
            news = connection.execute(_NEWS).all()
        for row in news:
            state = "began" if row.ended_at is None else "ended"
            message = news_of(row.name, state, row.message, row.since)
            if self._post is not None and not self._post(message):
                return  # All that is left is sent in the next round.
            done = _BEGINNING_POSTED if row.ended_at is None else _END_POSTED
            with translated(), self._engine.begin() as connection:
                connection.execute(done, {"name": row.name})
            if not self._take_turn(POSTING_TURN):
                return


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
        found[f"pending_{pool}"] = partial(_pending, engine, redis, pool, lease)
        found[f"stuck_{pool}"] = partial(_stuck, engine, inspector, pool, lease)
    found["ledger_differs"] = partial(
        _differing_ledger, engine, Ledger(partial(read_books, engine, redis)), lease
    )
    found["sweep_fails"] = partial(_failing_chores, engine)
    found["jobs_die"] = partial(_dying_jobs, engine)
    found["mail_fails"] = partial(_failing_mail, engine)
    found["backup_fails"] = partial(_failing_backup, engine, backup_overdue, lease)
    found["redis_away"] = partial(_refusing_redis, redis)
    found["disk_full"] = partial(_full_disk, engine, folder)
    found["evidence_large"] = partial(_large_evidence, engine, pictures_mb)
    found["archive_away"] = partial(_silent_archive, engine, inspector, egresses)
    found["plan_low"] = partial(_provider_problem, engine, _runs_out)
    found["provider_refuses"] = partial(_provider_problem, engine, _has_no_account, lease)
    found["archive_changed"] = partial(_changed_archive, engine)
    found["wrong_source"] = partial(_wrong_source, engine, lease)
    found[_MIXED_RELEASES] = partial(_release_problem, engine, lambda running: running.is_mixed)
    found["outdated_release"] = partial(_release_problem, engine, lambda running: running.is_urgent)
    found["watches_stopped"] = partial(_stopped_watches, engine, every)
    certificate = SiteCertificate(https_address) if https_address else None
    found["certificate_expires"] = partial(_expiring_certificate, engine, certificate, lease)
    return found


def _expiring_certificate(
    engine: Engine, certificate: SiteCertificate | None, patience: timedelta
) -> Problem | None:
    """Return the problem as having lasted long enough: renewals have been failing for days."""
    message = certificate.problem() if certificate and not is_drill(engine) else None
    return Problem(message, lasted=patience) if message else None


def _release_problem(engine: Engine, applies: Callable[[RunningReleases], bool]) -> Problem | None:
    with translated(), engine.connect() as connection:
        running = read_running_releases(connection)
    return Problem(f"{running.problem}; {running.advice}") if applies(running) else None


def _stopped_watches(engine: Engine, every: timedelta | None) -> Problem | None:
    with translated(), engine.connect() as connection:
        domains, oldest = count_stopped(connection, every, is_for_alarm=True)
        if not domains:
            return None
        is_on = "watches_stopped" in connection.scalars(_CURRENT).all()
    pauses = PostgresPauses(engine)
    pause = pauses.pause_of(Pool.BULK)
    is_endless = pause is not None and pause.ends_at is None
    if not (is_on or is_endless) and pauses.was_paused(Pool.BULK, _CATCHING_UP):
        return None
    return Problem(
        f"watched domains without a check for two intervals: {domains:,}, longest {oldest}; their"
        f" watchers are told why, and ppcfetch explain {oldest} shows its last check"
    )


def _pending(engine: Engine, redis: Redis, pool: Pool, lease: timedelta) -> Problem | None:
    problem = _unsettled(engine, redis, pool, lease)
    if problem and (PostgresPauses(engine).was_paused(pool, lease) or _wrong_source(engine, lease)):
        return None
    return problem


def _unsettled(engine: Engine, redis: Redis, pool: Pool, lease: timedelta) -> Problem | None:
    held = {one.job_id or 0: one.token.deliveries for one in live_messages(redis, Keys(), pool)}
    often = {job for job, deliveries in held.items() if deliveries > MAX_DELIVERIES}
    if often := often - _renewed(engine, often, lease):
        job = min(often)
        return Problem(
            f"job {job} of the pool {pool} was delivered {held[job]} times: its workers die, or"
            " take it from each other; ppcfetch status --workers shows who they are"
        )
    limit = lease * STANDSTILL_LEASES
    if count := RedisInspector(redis, Keys()).overdue(pool, limit):
        message = (
            f"deliveries of the pool {pool} that no worker has renewed or recovered for"
            f" {duration(limit)}: {count:,}; ppcfetch status --workers shows who holds them"
        )
        return Problem(message, lasted=limit)
    return None


def _renewed(engine: Engine, jobs: Collection[int], lease: timedelta) -> frozenset[int]:
    """Return which of these jobs a living worker of ours runs."""
    if not jobs:
        return frozenset()
    with translated(), engine.connect() as connection:
        return frozenset(connection.scalars(_RENEWED, {"ids": list(jobs), "lease": lease}))


def _stuck(
    engine: Engine, inspector: RedisInspector, pool: Pool, lease: timedelta
) -> Problem | None:
    limit = lease * STANDSTILL_LEASES
    with translated(), engine.connect() as connection:
        work = connection.execute(_WORK, {"pool": pool, "limit": limit}).one()
    if not work.jobs or _wrong_source(engine, lease) or is_drill(engine):
        return None
    pauses = PostgresPauses(engine)
    if pause := pauses.pause_of(pool):
        message = (
            f"the pool {pool} has work but is paused {pause.told}; to resume it:"
            f" ppcfetch resume {pool}"
        )
        return None if pause.ends_at else Problem(message)
    is_renewed = work.last_beat is not None and work.last_beat <= lease
    if not is_renewed and pool not in map(Keys.pool_of, inspector.owners()):
        return Problem(
            f"the pool {pool} has work but no worker; start one: ppcfetch worker --pool {pool}",
            lasted=work.silence,
        )
    is_still = work.wait is not None and work.wait > limit and not work.has_moved
    if is_still and not (
        pauses.was_paused(pool, limit) or waits_as_planned(engine, inspector, pool)
    ):
        message = (
            f"jobs of the pool {pool} wait, but its workers have saved nothing for"
            f" {duration(limit)}; ppcfetch status and ppcfetch explain say more"
        )
        return Problem(message, lasted=limit)
    return None


def _differing_ledger(engine: Engine, ledger: Ledger, lease: timedelta) -> Problem | None:
    turn = sweeper_turn(engine)
    # Without sweeps, or while they fail, messages are missing for a reason that has its own alarm.
    is_swept = turn is not None and turn.is_current and not failed_chores(engine)
    ignored = {Kind.STRAY} if is_swept else {Kind.STRAY, Kind.MISSING}
    found = [one for one in ledger.lasting() if one.kind not in ignored]
    # After Redis has lost its data, running jobs need no message before they end.
    missing = {one.job for one in found if one.job and one.kind is Kind.MISSING}
    needless = _renewed(engine, missing, lease)
    found = [one for one in found if one.kind is not Kind.MISSING or one.job not in needless]
    if not found:
        return None
    return Problem(
        f"jobs and messages do not match, in {len(found):,} cases: {found[0].kind}, such as job"
        f" {found[0].job}; does another program write to our streams? ppcfetch status --ledger"
        " lists them"
    )


def _failing_chores(engine: Engine) -> Problem | None:
    failed = failed_chores(engine)
    return Problem("; ".join(map(str, failed))) if failed else None


def _dying_jobs(engine: Engine) -> Problem | None:
    with translated(), engine.connect() as connection:
        dead = connection.execute(_DEAD).one()
    if dead.jobs <= MAX_DEAD_PER_HOUR:
        return None
    return Problem(
        f"jobs that died within the last hour: {dead.jobs:,}, most of them with: {dead.error};"
        " see ppcfetch dead list"
    )


def _failing_mail(engine: Engine) -> Problem | None:
    if error := lasting_failure(engine):
        return Problem(f"people wait for invitations or password links: {error}; {_TRY_MAIL}")
    with translated(), engine.connect() as connection:
        error = connection.scalar(_WAITING_NOTIFICATION, {"age": ALARM_AFTER})
    return Problem(f"people wait for notifications: {error}; {_TRY_MAIL}") if error else None


def _failing_backup(engine: Engine, overdue: timedelta, patience: timedelta) -> Problem | None:
    """Return the problem as having lasted long enough: it does not pass by itself."""
    with translated(), engine.connect() as connection:
        message = read_backup_problem(connection, overdue) if overdue else None
    return Problem(message, lasted=patience) if message else None


def _refusing_redis(redis: Redis) -> Problem | None:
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


def _full_disk(engine: Engine, folder: Path | None) -> Problem | None:
    if folder is not None and (free := disk_usage(folder).free) < MIN_FREE_BYTES:
        free_mib = free / 2**20
        return Problem(f"only {free_mib:,.0f} MiB of disk space are left in {folder}; make room")
    with translated(), engine.begin() as connection:
        refused: str | None = connection.scalar(
            _FULL, {"reason": str(WaitReason.DISK_FULL), "pools": list(map(str, Pool))}
        )
    return Problem(f"{refused}; checks continue once there is room") if refused else None


def _large_evidence(engine: Engine, pictures_mb: int) -> Problem | None:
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


def _silent_archive(
    engine: Engine, inspector: RedisInspector, egresses: Sequence[str]
) -> Problem | None:
    with translated(), engine.connect() as connection:
        for lane, what in ((Lane.SEARCHES, "the archive"), (Lane.PICTURES, "previews")):
            pace = read_pace(connection, lane, Pool.INTERACTIVE)
            if pace.block and pace.continues_at:
                advice = Advice.PREVIEWS_BLOCKED if lane.is_preview else Advice.BLOCKED
                return Problem(
                    f"{what} cannot be read, because we are blocked: {pace.block}; nothing is lost,"
                    f" and the next try is at {pace.continues_at:%Y-%m-%d %H:%M} UTC; {advice}"
                )
    found = inspector.egresses(egresses)
    if any(one.state not in {"resting", "on trial"} for one in found):
        return None
    with translated(), engine.connect() as connection:
        if not connection.scalar(_HAS_WORK):
            return None  # Nobody has tried again.
    what_helps = advice_for(found[0].why) or Advice.UNAVAILABLE
    return Problem(
        f"the archive cannot be read: {found[0].why}; checks wait until it answers,"
        f" and ppcfetch status --egresses says more; {what_helps}"
    )


def _wrong_source(engine: Engine, patience: timedelta) -> Problem | None:
    """Return it as having lasted long enough: it does not pass by itself."""
    with translated(), engine.begin() as connection:
        origin = read_origin(connection)
    return Problem(origin.warning, lasted=patience) if origin.problem and not origin.drill else None


def _provider_problem(
    engine: Engine, applies: Callable[[Quota], bool], patience: timedelta = timedelta(0)
) -> Problem | None:
    """Return a refused key as having lasted long enough: it does not pass by itself."""
    with translated(), engine.connect() as connection:
        quota = read_quota(connection)
    if quota is None or not applies(quota):
        return None
    finding = finding_of_plan(replace(quota, refused_until=None))
    lasted = patience if quota.hold() is Hold.KEY else timedelta(0)
    return Problem(f"{finding.found}; {finding.advice}", lasted)


def _runs_out(quota: Quota) -> bool:
    return quota.is_low and not _has_no_account(quota)


def _has_no_account(quota: Quota) -> bool:
    return quota.hold() in {Hold.KEY, Hold.UNREAD}


def _changed_archive(engine: Engine) -> Problem | None:
    with translated(), engine.connect() as connection:
        last = last_verification(connection)
    if last is None or not last.broken:
        return None
    return Problem(
        f"the archive does not answer as expected: {', '.join(last.broken)};"
        " ppcfetch archive verify says what that breaks"
    )
