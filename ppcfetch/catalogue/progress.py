"""Read the live part of a domain's page: its totals, latest checks and position in the queue.

The page polls this during a check, which runs as a job in the interactive or the bulk pool of
workers. `lease` is how long a worker may go without a heartbeat before it counts as gone.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import read_pace
from ppcfetch.catalogue.backlog import read_backlog
from ppcfetch.catalogue.extent import EXTENT_COLUMNS, extent_of
from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.catalogue.views import DomainPage, PreviewProgress, WaitStatus
from ppcfetch.checks.lifecycle.check import Check, CheckReason, CheckState, Freshness
from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.checks.lifecycle.postgres.checks import CHECK_COLUMNS, check_from_row, total_of
from ppcfetch.checks.lifecycle.postgres.promotion import awaits_visit
from ppcfetch.checks.permits.forecast import read_forecast
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.pool import Pool
from ppcfetch.verdicts.store import verdicts_version_sql

MAX_LISTED_CHECKS = 10

# A revision is a string that changes with a domain's data, like an ETag. Storing a page of ads
# updates the domain's row, and so its `xmin` (PostgreSQL's row version). Triggers record other
# changes in `revisions`, where the domain '' stands for all domains.
_REVISION_SQL = f"""
concat(domains.xmin, ' ', domains.created_at, ' ', {verdicts_version_sql("domains.domain")}, ARRAY(
    SELECT mark FROM revisions WHERE domain IN (domains.domain, '') ORDER BY domain, mark
))
"""  # noqa: S608 -- our own text

_SELECT_REVISIONS = planned_once(f"""
SELECT domain, {_REVISION_SQL} FROM domains WHERE domain = ANY(CAST(:domains AS text[]))
""")  # noqa: S608 -- our own text

# One row: the domain's totals, revision and pending jobs. The left join returns the time even for
# an unknown domain. The redundant `kind <> 'walk'` matches a partial index.
_SELECT_DOMAIN = planned_once(f"""
SELECT clock.now, domains.domain, checked_at, attempted_at, complete_fetch_id, ads, advertisers,
    {EXTENT_COLUMNS},
    -- Pages link to other domains, so the revision includes a checksum of the unlisted ones.
    concat(
        {_REVISION_SQL}, (SELECT sum(hashtextextended(domain, 0)) FROM unlisted_domains)
    ) AS revision,
    (
        -- The job that downloads the texts and pictures of the ads.
        SELECT pool FROM jobs
        WHERE kind = 'previews' AND subject = :domain AND state IN ('queued', 'running')
            AND kind <> 'walk'
        LIMIT 1
    ) AS previews_pool,
    EXISTS (
        -- A job that looks up where ads ran counts only if a user has requested it.
        SELECT FROM jobs
        WHERE kind = 'countries' AND subject = :domain AND state IN ('queued', 'running')
            AND kind <> 'walk' AND task -> 'person' IS NOT NULL
    ) AS is_looking_up,
    EXISTS (SELECT FROM unlisted_domains WHERE domain = :domain) AS is_unlisted,
    (
        SELECT promoted_at FROM fetches WHERE domain = :domain AND state = 'active'
            AND promoted_at >= asked_at  -- else a watcher's schedule has continued it since
    ) AS promoted_at
FROM (SELECT clock_timestamp() AS now) clock
LEFT JOIN domains ON domain = :domain
""")  # noqa: S608 -- our own text

_SELECT_LATEST_CHECKS = planned_once(f"""
SELECT {CHECK_COLUMNS} FROM fetches WHERE domain = :domain ORDER BY id DESC LIMIT :count
""")  # noqa: S608 -- our own names

SELECT_CHECK = text(f"SELECT {CHECK_COLUMNS} FROM fetches WHERE id = :id")  # noqa: S608 -- our own names

_COUNT_READ_ADS = planned_once(
    "SELECT count(*) FROM ad_content WHERE domain = :domain AND state <> 'waiting'"
)

MAX_AHEAD = 1000
"""Counting the jobs ahead in the queue stops at this number."""

# The job, if it is waiting: either queued, or running under a worker whose lease has expired.
_SELECT_WAITING_JOB = text("""
SELECT id, pool, CASE state WHEN 'queued' THEN due_at ELSE beat_at + CAST(:lease AS interval) END
    AS due_at, error, wait_reason, admitted, turn, progressed_at, requester
FROM jobs
WHERE id = :id AND (state = 'queued' OR (
    state = 'running' AND beat_at <= clock_timestamp() - CAST(:lease AS interval)
))
""")

# Counts the queued jobs before job :id.
_COUNT_JOBS_AHEAD = text("""
SELECT (
    -- Admitted jobs, which are released to the workers, come first, by due time.
    SELECT count(*) FROM (
        SELECT id, due_at, state FROM jobs
        WHERE pool = :pool AND state IN ('queued', 'running') AND admitted
        ORDER BY id LIMIT :most
    ) ready
    WHERE state = 'queued' AND (NOT :admitted OR (due_at, id) < (:due_at, :id))
) + (
    -- The others follow by turn, their position in the round-robin among requesters. Jobs that need
    -- a permit wait for the rate limiter, and are not competing for a worker.
    SELECT count(*) FROM (
        SELECT FROM jobs
        WHERE NOT :admitted AND pool = :pool AND state = 'queued' AND NOT admitted
            AND NOT needs_permit AND (turn, id) < (:turn, :id)
        LIMIT :most
    ) waiting
)
""")

# A worker that has just started may not have registered yet, so holders of running jobs count too.
_COUNT_LIVE_WORKERS = text("""
SELECT count(*) FROM (
    SELECT holder FROM jobs
    WHERE pool = :pool AND state = 'running'
        AND beat_at > clock_timestamp() - CAST(:lease AS interval)
    UNION
    SELECT consumer FROM workers
    WHERE consumer LIKE :pool || '.%' AND expires_at > clock_timestamp()
) alive
""")

_COUNT_RUNNING_JOBS = text("""
SELECT count(*) FROM jobs
WHERE pool = :pool AND state = 'running'
    AND beat_at > clock_timestamp() - CAST(:lease AS interval)
""")

# Whether an open alarm, even one that is not raised yet, shows that the pool cannot start jobs.
_SELECT_IS_POOL_BLOCKED = text("""
SELECT EXISTS (
    SELECT FROM alarms WHERE name IN ('redis_away', 'stuck_' || :pool) AND ended_at IS NULL
)
""")

# The median duration of the pool's last 50 checks. Only 400 jobs are scanned, to bound the cost.
_SELECT_MEDIAN_DURATION = text("""
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY took) FROM (
    SELECT ended.finished_at - fetches.started_at AS took
    FROM (
        SELECT id, finished_at, pool FROM jobs
        WHERE state = 'done'
        ORDER BY finished_at DESC LIMIT 400
    ) ended
    JOIN fetches ON fetches.job_id = ended.id
    WHERE ended.pool = :pool AND fetches.started_at IS NOT NULL
    ORDER BY ended.finished_at DESC LIMIT 50
) last
""")


def read_progress(connection: Connection, domain: DomainName, lease: timedelta) -> DomainPage:
    """Return the result of `read_state`, plus the number of ads whose content has been read."""
    page = read_state(connection, domain, lease)
    read_count = connection.scalar(_COUNT_READ_ADS, {"domain": domain.name}) if page.known else 0
    return replace(page, previews=replace(page.previews, read=read_count))


def read_state(connection: Connection, domain: DomainName, lease: timedelta) -> DomainPage:
    """Return a page with only its live fields set. The cost is the same for any domain."""
    row = connection.execute(_SELECT_DOMAIN, {"domain": domain.name}).one()
    advertiser_ids = [domain.name] if domain.advertiser_id else []
    advertiser = read_profiles(connection, advertiser_ids).get(domain.name)
    if row.domain is None:
        return DomainPage(domain, row.now, known=False, advertiser=advertiser)
    checks = _read_latest_checks(connection, domain, row.now)
    complete = _find_check(connection, row.complete_fetch_id, checks)
    return DomainPage(
        domain=domain,
        now=row.now,
        freshness=Freshness(row.checked_at, row.attempted_at),
        total=total_of(row),
        extent=extent_of(row),
        ads=row.ads,
        advertiser_count=row.advertisers,
        checks=tuple(checks),
        complete=complete,
        waiting=_read_wait_status(connection, checks[0] if checks else None, row.now, lease),
        previews=PreviewProgress(
            pool=Pool(row.previews_pool) if row.previews_pool else None,
            is_looking_up=row.is_looking_up,
        ),
        backlog=read_backlog(connection, [domain.name]),
        revision=row.revision,
        advertiser=advertiser,
        is_unlisted=row.is_unlisted,
        promoted_at=row.promoted_at,
    )


def _read_latest_checks(connection: Connection, domain: DomainName, now: datetime) -> list[Check]:
    parameters = {"domain": domain.name, "count": MAX_LISTED_CHECKS}
    checks = map(check_from_row, connection.execute(_SELECT_LATEST_CHECKS, parameters))
    # Sort by end time: a retried check has an older ID, but is the one that users want to see.
    return sorted(checks, key=lambda check: check.finished_at or now, reverse=True)


def _find_check(connection: Connection, check_id: int | None, loaded: list[Check]) -> Check | None:
    """Return a check by its ID, with a query only if it is not among those `loaded`."""
    if check_id is None:
        return None
    for check in loaded:
        if check.id == check_id:
            return check
    row = connection.execute(SELECT_CHECK, {"id": check_id}).one_or_none()
    return check_from_row(row) if row else None


def read_revisions(connection: Connection, domains: Sequence[str]) -> Mapping[str, str]:
    """Map each stored domain to a string that changes with its ads, counts and news."""
    return dict(connection.execute(_SELECT_REVISIONS, {"domains": list(domains)}).all())


def _read_wait_status(
    connection: Connection, check: Check | None, now: datetime, lease: timedelta
) -> WaitStatus:
    """Return what a check waits for: a user's agreement to spend more, a retry, or a worker."""
    if check and check.needs_consent:
        pace = read_pace(connection, pool=Pool.INTERACTIVE)
        return WaitStatus(for_agreement=True, stored_at=check.finished_at, pace=pace)
    if check is None or check.state is not CheckState.ACTIVE:
        return WaitStatus()
    job_key = {"id": check.job_id, "lease": lease}
    job = connection.execute(_SELECT_WAITING_JOB, job_key).one_or_none()
    forecast = read_forecast(connection, check.job_id) if check.job_id else None
    if job is None:  # the job is not waiting for a worker
        return WaitStatus(pace=read_pace(connection, pool=Pool.INTERACTIVE), forecast=forecast)
    pool = Pool(job.pool)
    is_automatic = check.reason is CheckReason.SCHEDULE and job.requester.startswith("schedule")
    status = WaitStatus(
        error=job.error,
        pause=read_any_pause(connection, pool),
        pace=read_pace(connection, pool=pool, is_automatic=is_automatic),
        awaits_visit=pool is Pool.BULK and awaits_visit(connection, check.id),
    )
    if job.due_at > now:  # the job was postponed, for example for a retry
        reason = WaitReason.of(job.wait_reason)
        return replace(status, resumes_at=job.due_at, reason=reason, stored_at=job.progressed_at)
    # The job is due, so report its queue position and how busy the workers are.
    parameters = {**job._asdict(), "lease": lease, "most": MAX_AHEAD}
    return replace(
        status,
        since=job.due_at,
        ahead=connection.execute(_COUNT_JOBS_AHEAD, parameters).scalar_one(),
        running=connection.execute(_COUNT_RUNNING_JOBS, parameters).scalar_one(),
        workers=connection.execute(_COUNT_LIVE_WORKERS, parameters).scalar_one(),
        is_blocked=connection.execute(_SELECT_IS_POOL_BLOCKED, parameters).scalar_one(),
        typical=connection.execute(_SELECT_MEDIAN_DURATION, parameters).scalar_one(),
        forecast=forecast,
    )
