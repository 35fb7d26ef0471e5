"""JSON keys of version 0.1, which commands print beside today's for the scripts that read them."""

from collections.abc import Mapping, Sequence
from zlib import crc32

from ppcfetch.operations.jobs import JobView

RENAMED = {
    "paused_reason": "paused_for",
    "messages_held": "messages_in_hand",
    "paused_seconds": "rests_seconds",
    "rate_percent": "pace_percent",
    "problem": "odd",
    "action": "deed",
}
UNSPLIT_FETCH = {"parts": 0, "top_ups": 0}
"""What 0.1 said of a fetch with one job, as every fetch is."""
UNSPLIT_JOB = dict.fromkeys(("format", "first_day", "last_day", "parent_id", "incarnation"))


def with_earlier_names(rows: Sequence[Mapping[str, object]]) -> list[dict[str, object]]:
    """Return the rows with each renamed key under both of its names."""
    return [{**row, **{RENAMED[key]: row[key] for key in row if key in RENAMED}} for row in rows]


def job_keys(job: JobView) -> dict[str, object]:
    """Return a job's domain, None if it is about something else, and which of its ads it reads."""
    return {"domain": job.domain, "part": "all ads" if job.fetch_id else job.kind, "part_of": None}


def incarnation(process: str | None) -> int | None:
    """Return a number that changes when another process takes a consumer name."""
    return None if process is None else crc32(process.encode())
