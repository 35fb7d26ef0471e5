"""What changes on a domain's page while a fetch runs: its counters, its fetches and the queue."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import read_pace
from ppcfetch.catalogue.backlog import read_backlog
from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.catalogue.views import DomainPage, PreviewProgress, Waiting
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import WaitReason
from ppcfetch.fetching.permits.forecast import read_forecast
from ppcfetch.fetching.refresh.fetch import Fetch, FetchReason, FetchState, Freshness
from ppcfetch.fetching.refresh.postgres.fetches import FETCH_COLUMNS, fetch_of, total_of
from ppcfetch.fetching.refresh.postgres.hold import read_any_pause
from ppcfetch.fetching.refresh.postgres.promotion import awaits_visit
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.pool import Pool
from ppcfetch.verdicts.store import version_of

FETCHES = 10

# Every page of ads that is stored updates the domain's row, and so its xmin.
_REVISION = f"""
concat(domains.xmin, ' ', domains.created_at, ' ', {version_of("domains.domain")}, ARRAY(
    SELECT mark FROM revisions WHERE domain IN (domains.domain, '') ORDER BY domain, mark
))
"""  # noqa: S608 -- our own text

_REVISIONS = planned_once(f"""
SELECT domain, {_REVISION} FROM domains WHERE domain = ANY(CAST(:domains AS text[]))
""")  # noqa: S608 -- our own text

# The left join returns the time even if the domain is unknown. A page links to other domains, so
# its revision also has a checksum of the unlisted ones.
_DOMAIN = planned_once(f"""
SELECT clock.now, domains.domain, checked_at, attempted_at, complete_fetch_id, total_lower,
    total_upper, ads, advertisers,
    concat(
        {_REVISION}, (SELECT sum(hashtextextended(domain, 0)) FROM unlisted_domains)
    ) AS revision,
    (
        SELECT pool FROM jobs
        WHERE kind = 'previews' AND subject = :domain AND state IN ('queued', 'running')
            AND kind <> 'walk'
        LIMIT 1
    ) AS previews_pool,
    EXISTS (
        SELECT FROM jobs
        WHERE kind = 'countries' AND subject = :domain AND state IN ('queued', 'running')
            AND kind <> 'walk' AND task -> 'person' IS NOT NULL
    ) AS is_looking_up,
    EXISTS (SELECT FROM unlisted_domains WHERE domain = :domain) AS is_unlisted,
    (SELECT promoted_at FROM fetches WHERE domain = :domain AND state = 'active') AS promoted_at
FROM (SELECT clock_timestamp() AS now) clock
LEFT JOIN domains ON domain = :domain
""")  # noqa: S608 -- our own text

_FETCHES = planned_once(f"""
SELECT {FETCH_COLUMNS} FROM fetches WHERE domain = :domain ORDER BY id DESC LIMIT :count
""")  # noqa: S608 -- our own names

FETCH = text(f"SELECT {FETCH_COLUMNS} FROM fetches WHERE id = :id")  # noqa: S608 -- our own names

_READ = planned_once(
    "SELECT count(*) FROM ad_content WHERE domain = :domain AND state <> 'waiting'"
)

MAX_AHEAD = 1000
"""The most jobs that are counted to find a position in the queue."""

# A job whose worker has gone waits for another one.
_JOB = text("""
SELECT id, pool, CASE state WHEN 'queued' THEN due_at ELSE beat_at + CAST(:lease AS interval) END
    AS due_at, error, wait_reason, admitted, turn, progressed_at, requester
FROM jobs
WHERE id = :id AND (state = 'queued' OR (
    state = 'running' AND beat_at <= clock_timestamp() - CAST(:lease AS interval)
))
""")

# Admitted jobs come first, by the time they are due; the others follow in the order of their turns.
_AHEAD = text("""
SELECT (
    SELECT count(*) FROM (
        SELECT id, due_at, state FROM jobs
        WHERE pool = :pool AND state IN ('queued', 'running') AND admitted
        ORDER BY id LIMIT :most
    ) ready
    WHERE state = 'queued' AND (NOT :admitted OR (due_at, id) < (:due_at, :id))
) + (
    SELECT count(*) FROM (
        SELECT FROM jobs
        WHERE NOT :admitted AND pool = :pool AND state = 'queued' AND NOT admitted
            AND NOT needs_permit AND (turn, id) < (:turn, :id)
        LIMIT :most
    ) waiting
)
""")

# A worker that has just started may not have said so yet, but its jobs have.
_WORKERS = text("""
SELECT count(*) FROM (
    SELECT holder FROM jobs
    WHERE pool = :pool AND state = 'running'
        AND beat_at > clock_timestamp() - CAST(:lease AS interval)
    UNION
    SELECT consumer FROM workers
    WHERE consumer LIKE :pool || '.%' AND expires_at > clock_timestamp()
) alive
""")

_RUNNING = text("""
SELECT count(*) FROM jobs
WHERE pool = :pool AND state = 'running'
    AND beat_at > clock_timestamp() - CAST(:lease AS interval)
""")

# An alarm, or a problem that may become one, says that no job of the pool can start.
_IS_BLOCKED = text("""
SELECT EXISTS (
    SELECT FROM alarms WHERE name IN ('redis_away', 'stuck_' || :pool) AND ended_at IS NULL
)
""")

_TYPICAL = text("""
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
    """Return what changes on a domain's page while a fetch runs."""
    page = read_state(connection, domain, lease)
    read = connection.scalar(_READ, {"domain": domain.name}) if page.known else 0
    return replace(page, previews=replace(page.previews, read=read))


def read_state(connection: Connection, domain: DomainName, lease: timedelta) -> DomainPage:
    """Return the progress without the number of read ads, so at the same cost for any domain."""
    row = connection.execute(_DOMAIN, {"domain": domain.name}).one()
    ids = [domain.name] if domain.advertiser_id else []
    advertiser = read_profiles(connection, ids).get(domain.name)
    if row.domain is None:
        return DomainPage(domain, row.now, known=False, advertiser=advertiser)
    found = connection.execute(_FETCHES, {"domain": domain.name, "count": FETCHES})
    # A retried fetch is older than the last one, and still the one that people want to see.
    fetches = sorted(map(fetch_of, found), key=lambda one: one.finished_at or row.now, reverse=True)
    complete = next((one for one in fetches if one.id == row.complete_fetch_id), None)
    if complete is None and row.complete_fetch_id is not None:
        older = connection.execute(FETCH, {"id": row.complete_fetch_id})
        complete = next(map(fetch_of, older), None)
    return DomainPage(
        domain=domain,
        now=row.now,
        freshness=Freshness(row.checked_at, row.attempted_at),
        total=total_of(row),
        ads=row.ads,
        advertiser_count=row.advertisers,
        fetches=tuple(fetches),
        complete=complete,
        waiting=_waiting_of(connection, fetches[0] if fetches else None, row.now, lease),
        previews=PreviewProgress(
            pool=row.previews_pool and Pool(row.previews_pool), is_looking_up=row.is_looking_up
        ),
        backlog=read_backlog(connection, [domain.name]),
        revision=row.revision,
        advertiser=advertiser,
        is_unlisted=row.is_unlisted,
        promoted_at=row.promoted_at,
    )


def read_revisions(connection: Connection, domains: Sequence[str]) -> Mapping[str, str]:
    """Return for each stored domain a text that changes with its ads, its counts and its news."""
    return dict(connection.execute(_REVISIONS, {"domains": list(domains)}).all())


def _waiting_of(
    connection: Connection, fetch: Fetch | None, now: datetime, lease: timedelta
) -> Waiting:
    """Return what a fetch waits for: nothing, unless it has stopped or its job is queued."""
    if fetch and fetch.needs_consent:
        pace = read_pace(connection, pool=Pool.INTERACTIVE)
        return Waiting(for_consent=True, stored_at=fetch.finished_at, pace=pace)
    if fetch is None or fetch.state is not FetchState.ACTIVE:
        return Waiting()
    found = connection.execute(_JOB, {"id": fetch.job_id, "lease": lease}).mappings().one_or_none()
    forecast = read_forecast(connection, fetch.job_id) if fetch.job_id else None
    if found is None:
        return Waiting(pace=read_pace(connection, pool=Pool.INTERACTIVE), forecast=forecast)
    job = dict(found)
    pause = read_any_pause(connection, Pool(job["pool"]))
    is_automatic = fetch.reason is FetchReason.SCHEDULE and job["requester"].startswith("schedule")
    pace = read_pace(connection, pool=Pool(job["pool"]), is_automatic=is_automatic)
    is_promotable = job["pool"] == Pool.BULK and awaits_visit(connection, fetch.id)
    if job["due_at"] > now:
        return Waiting(
            resumes_at=job["due_at"],
            reason=WaitReason.of(job["wait_reason"]),
            stored_at=job["progressed_at"],
            error=job["error"],
            pause=pause,
            pace=pace,
            awaits_visit=is_promotable,
        )
    alive = {"pool": job["pool"], "lease": lease}
    return Waiting(
        since=job["due_at"],
        ahead=connection.execute(_AHEAD, {**job, "most": MAX_AHEAD}).scalar_one(),
        running=connection.execute(_RUNNING, alive).scalar_one(),
        workers=connection.execute(_WORKERS, alive).scalar_one(),
        is_blocked=connection.execute(_IS_BLOCKED, job).scalar_one(),
        typical=connection.execute(_TYPICAL, job).scalar_one(),
        error=job["error"],
        pause=pause,
        pace=pace,
        forecast=forecast,
        awaits_visit=is_promotable,
    )
