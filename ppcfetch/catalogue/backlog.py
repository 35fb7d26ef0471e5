"""Count the ads whose content is still to be read, and estimate how long that will take.

The site and the status commands show the result. Reading an ad means downloading its preview (the
script or picture with its text) from Google. For a picture, the transcriber (our OCR process) then
extracts the text. Pending previews are counted in one row per domain, which the workers update.
"""

import json
from collections.abc import Collection
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.pace import Pace, RequestKind, read_pace
from ppcfetch.catalogue.unread import UNCLEAR, UNSUPPORTED
from ppcfetch.formatting import _, duration, format_moment, plural
from ppcfetch.infrastructure.database.cached_plans import planned_once

TRANSCRIBER_FACT = "transcriber"
"""The name of the row in the key-value table `facts` with the transcriber's last heartbeat."""
UNLIMITED_RATE = 10.0
"""Without a rate limit, about this many previews are downloaded per second."""
TRANSCRIBER_TIMEOUT = timedelta(minutes=2)
"""A transcriber counts as stopped after this long without a heartbeat."""

_COUNT_AWAITING_MODEL = text(f"""
SELECT unread, count(DISTINCT picture) AS pictures FROM ad_content
WHERE unread NOT IN ('{UNCLEAR}', '{UNSUPPORTED}') AND picture IS NOT NULL
GROUP BY unread ORDER BY pictures DESC, unread
""")  # noqa: S608 -- our own names

# One row about the domains that match {conditions}.
_BACKLOG_SQL = """
SELECT * FROM (
    -- The ads that wait for a download, and the most downloads of each kind that one domain needs.
    SELECT coalesce(sum(ads), 0) AS ads, coalesce(max(pictures), 0) AS pictures,
        coalesce(max(scripts), 0) AS scripts
    FROM preview_backlog WHERE {conditions}
) previews, (
    -- The ads that wait for OCR, and their distinct pictures.
    SELECT count(*) AS words, count(DISTINCT picture) AS untranscribed FROM ad_content
    WHERE to_transcribe AND picture IS NOT NULL AND {conditions}
) words, (
    SELECT clock_timestamp() AS now,
        (SELECT value FROM facts WHERE name = :transcriber) AS transcriber
) facts
"""
_COUNT_TOTAL_BACKLOG = text(_BACKLOG_SQL.format(conditions="true"))
_COUNT_DOMAINS_BACKLOG = planned_once(
    _BACKLOG_SQL.format(conditions="domain = ANY(CAST(:domains AS text[]))")
)

# Counts the downloads, over all domains, until a domain with :pictures and :scripts is finished.
# Domains take turns, so if ours needs 10, another that needs 500 adds only 10. `resumes_at` is set
# if no download job is due within a minute. The redundant `kind <> 'walk'` matches a partial index.
_COUNT_QUEUED_REQUESTS = text("""
SELECT coalesce(sum(least(pictures, :pictures)), 0) AS pictures,
    coalesce(sum(least(scripts, :scripts)), 0) AS scripts,
    EXISTS (SELECT FROM pauses WHERE pool = 'bulk') AS is_paused,
    (
        SELECT min(due_at) FROM jobs
        WHERE kind = 'previews' AND state IN ('queued', 'running') AND kind <> 'walk'
        HAVING min(due_at) > clock_timestamp() + interval '1 minute'
    ) AS resumes_at
FROM preview_backlog
""")

_SELECT_HEARTBEAT = text("""
SELECT clock_timestamp() AS now, (SELECT value FROM facts WHERE name = :name) AS transcriber
""")


@dataclass(frozen=True, slots=True)
class Transcriber:
    """A running OCR process."""

    engine: str
    seconds: float
    """The time that it has recently needed per picture."""


@dataclass(frozen=True, slots=True)
class Backlog:
    """The pending downloads and OCR work. It is falsy if no more ads are going to be read."""

    previews: int = 0
    """The number of ads whose preview is still to be downloaded."""
    words: int = 0
    """The number of ads whose picture is stored and waits for OCR."""
    time: timedelta = timedelta(0)
    """The estimated time until all of them are read."""
    resumes_at: datetime | None = None
    """When requests continue, if none may be sent at the moment."""
    is_transcribing: bool = False
    is_paused: bool = False
    outage: str = ""
    """A message for users on why previews cannot be downloaded now; empty if they can."""

    @property
    def ads(self) -> int:
        """How many ads will be read. Ads that wait for OCR count only if a transcriber runs."""
        return self.previews + (self.words if self.is_transcribing else 0)

    def __bool__(self) -> bool:
        return self.ads > 0


def read_backlog(connection: Connection, domains: Collection[str] | None = None) -> Backlog:
    """Return the combined backlog of the given domains, or of all domains for None."""
    parameters = {"domains": list(domains or ()), "transcriber": TRANSCRIBER_FACT}
    counts = connection.execute(
        _COUNT_TOTAL_BACKLOG if domains is None else _COUNT_DOMAINS_BACKLOG, parameters
    ).one()
    transcriber = _live_transcriber(counts)
    time_per_picture = timedelta(seconds=transcriber.seconds if transcriber else 0)
    ocr_backlog = Backlog(
        words=counts.words,
        time=time_per_picture * counts.untranscribed,
        is_transcribing=transcriber is not None,
    )
    if not counts.ads:
        return ocr_backlog
    return _with_downloads(connection, ocr_backlog, counts, time_per_picture)


def _with_downloads(
    connection: Connection, ocr_backlog: Backlog, counts: Row[Any], time_per_picture: timedelta
) -> Backlog:
    """Add the downloads in `counts`, a row of `_BACKLOG_SQL`, and the OCR that they will need."""
    queue = connection.execute(
        _COUNT_QUEUED_REQUESTS, {"pictures": counts.pictures, "scripts": counts.scripts}
    ).one()
    picture_pace = _read_request_rate(connection, RequestKind.PICTURES)
    script_pace = _read_request_rate(connection, RequestKind.SCRIPTS)
    resumes_at = picture_pace.continues_at or queue.resumes_at
    # Picture downloads, script downloads and OCR run in parallel, so the slowest decides. The
    # `wait` until requests resume is subtracted here, because it is added once below.
    work_time = max(
        picture_pace.time_for(queue.pictures) - picture_pace.wait,
        script_pace.time_for(queue.scripts) - script_pace.wait,
        ocr_backlog.time + time_per_picture * queue.pictures,
    )
    delay = resumes_at - counts.now if resumes_at else timedelta(0)
    picture_outage = picture_pace.outage if counts.pictures else ""
    script_outage = script_pace.outage if counts.scripts else ""
    return replace(
        ocr_backlog,
        previews=counts.ads,
        time=work_time + delay,
        resumes_at=resumes_at,
        is_paused=queue.is_paused,
        outage=picture_outage or script_outage or "",
    )


def read_transcriber(connection: Connection) -> Transcriber | None:
    """Return the transcriber that reported last, or None if none is running."""
    return _live_transcriber(
        connection.execute(_SELECT_HEARTBEAT, {"name": TRANSCRIBER_FACT}).one()
    )


def describe_ad_backlog(backlog: Backlog, *, with_caveat: bool = True) -> str:
    """Tell the user how many ads are waiting, and how long they will take or what delays them.

    `with_caveat` adds that other people's requests can lengthen the estimate.
    """
    if not backlog:
        if not backlog.words:
            return _("No ads are waiting to be read.")
        return plural(
            backlog.words,
            "{} ad is a picture whose words nothing is reading at the moment.",
            "{} ads are pictures whose words nothing is reading at the moment.",
        )
    summary = plural(
        backlog.ads,
        "The words and pictures of {} ad are still to be read.",
        "The words and pictures of {} ads are still to be read.",
    )
    return f"{summary} {_describe_outlook(backlog, with_caveat=with_caveat)}"


def _describe_outlook(backlog: Backlog, *, with_caveat: bool) -> str:
    if backlog.is_paused:
        return _("Reading is paused.")
    if backlog.outage:
        return backlog.outage
    if backlog.resumes_at:
        return _("Reading continues on {}.").format(format_moment(backlog.resumes_at))
    if backlog.time < timedelta(minutes=2):
        return _("That takes a minute or two.")
    if with_caveat:
        return _("That takes about {}, longer if others add work.").format(duration(backlog.time))
    return _("That takes about {}.").format(duration(backlog.time))


def _read_request_rate(connection: Connection, request_kind: RequestKind) -> Pace:
    pace = read_pace(connection, request_kind)
    return replace(pace, per_second=pace.per_second or UNLIMITED_RATE)


def _live_transcriber(row: Row[Any]) -> Transcriber | None:
    heartbeat = json.loads(row.transcriber or "null")
    if heartbeat is None or row.now - datetime.fromisoformat(heartbeat["at"]) > TRANSCRIBER_TIMEOUT:
        return None
    return Transcriber(heartbeat["engine"], heartbeat["seconds"])


def read_awaited_models(connection: Connection) -> dict[str, int]:
    """Count the pictures that wait for an OCR model, by writing system, largest count first."""
    return {row.unread: row.pictures for row in connection.execute(_COUNT_AWAITING_MODEL)}
