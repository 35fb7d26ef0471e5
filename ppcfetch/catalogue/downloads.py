"""Estimate when a domain's previews (the scripts and pictures of its ads) will be downloaded.

Domains take turns. If ours needs 10 pictures and another needs 500, ours is finished after 20
downloads. Pictures and scripts have separate rate limits, and are downloaded in parallel.
"""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.archive.pace import Pace, RequestKind, read_pace
from ppcfetch.infrastructure.database.sql import run_sql

_DOWNLOADS_PER_SECOND_WITHOUT_LIMIT = 10.0


@dataclass(frozen=True, slots=True)
class DownloadEstimate:
    """Downloads start after `delay`, at `resumes_at`, and then take `duration`."""

    delay: timedelta = timedelta(0)
    resumes_at: datetime | None = None
    duration: timedelta = timedelta(0)
    all_pictures: int = 0
    """The number of pictures, of all domains, that are downloaded in that time."""
    is_paused: bool = False
    outage: str = ""
    """A message for users on why the downloads are failing; empty if they work."""


def estimate_downloads(
    connection: Connection, own_pictures: int, own_scripts: int
) -> DownloadEstimate:
    """Return the estimate for a domain that needs this many downloads of each kind."""
    select_queue = t"""
        SELECT clock_timestamp() AS now,
            coalesce(sum(least(pictures, {own_pictures})), 0) AS all_pictures,
            coalesce(sum(least(scripts, {own_scripts})), 0) AS all_scripts,
            EXISTS (SELECT FROM pauses WHERE pool = 'bulk') AS is_paused,
            (
                -- Null if any download job is due within a minute.
                SELECT min(due_at) FROM jobs
                WHERE kind = 'previews' AND state IN ('queued', 'running')
                    AND kind <> 'walk'  -- Redundant, but it lets the planner use a partial index.
                HAVING min(due_at) > clock_timestamp() + interval '1 minute'
            ) AS jobs_postponed_until
        FROM preview_backlog  -- One row per domain, with the downloads that it needs.
    """
    queue = run_sql(connection, select_queue).one()
    picture_pace = read_pace(connection, RequestKind.PICTURES)
    script_pace = read_pace(connection, RequestKind.SCRIPTS)
    picture_duration = _duration(picture_pace, queue.all_pictures)
    script_duration = _duration(script_pace, queue.all_scripts)
    picture_outage = picture_pace.outage if own_pictures else ""
    script_outage = script_pace.outage if own_scripts else ""
    # A block or a used-up daily budget stops both kinds alike, so either pace has the time.
    resumes_at = picture_pace.continues_at or queue.jobs_postponed_until
    delay = timedelta(0)
    if resumes_at:
        delay = resumes_at - queue.now
    return DownloadEstimate(
        delay=delay,
        resumes_at=resumes_at,
        duration=max(picture_duration, script_duration),
        all_pictures=queue.all_pictures,
        is_paused=queue.is_paused,
        outage=picture_outage or script_outage,
    )


def _duration(pace: Pace, downloads: int) -> timedelta:
    per_second = pace.per_second or _DOWNLOADS_PER_SECOND_WITHOUT_LIMIT
    time_from_now = replace(pace, per_second=per_second).time_for(downloads)
    return time_from_now - pace.wait  # The wait until downloads resume counts as `delay`.
