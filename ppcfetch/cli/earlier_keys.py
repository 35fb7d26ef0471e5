"""Legacy JSON keys of version 0.1, which `--json` still prints so that old scripts keep working."""

from collections.abc import Mapping, Sequence
from zlib import crc32

from ppcfetch.operations.jobs import JobView

LEGACY_KEY_NAMES = {
    "paused_reason": "paused_for",
    "messages_held": "messages_in_hand",
    "paused_seconds": "rests_seconds",
    "rate_percent": "pace_percent",
    "problem": "odd",
    "action": "deed",
}
"""Maps each current key to its name in version 0.1."""
LEGACY_FETCH_FIELDS = {"parts": 0, "top_ups": 0}
"""Version 0.1 could split a fetch into several jobs. These are its values for an unsplit fetch."""
LEGACY_JOB_FIELDS = dict.fromkeys(("format", "first_day", "last_day", "parent_id", "incarnation"))
"""Job fields that no longer exist, and are always printed as null."""


def with_legacy_keys(rows: Sequence[Mapping[str, object]]) -> list[dict[str, object]]:
    """Return the rows with each renamed key under both of its names."""
    return [
        {**row, **{LEGACY_KEY_NAMES[key]: row[key] for key in row if key in LEGACY_KEY_NAMES}}
        for row in rows
    ]


def legacy_job_keys(job: JobView) -> dict[str, object]:
    """Return a job's legacy keys. `domain` is None if the job is not about a domain."""
    return {"domain": job.domain, "part": "all ads" if job.fetch_id else job.kind, "part_of": None}


def incarnation(process: str | None) -> int | None:
    """Return a checksum of a worker's process name, so that scripts can detect a restart."""
    return None if process is None else crc32(process.encode())
