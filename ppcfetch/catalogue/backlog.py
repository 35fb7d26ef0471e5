"""How many ads are still to be read, and how long that will take.

Previews are counted from one row for each domain, which the workers keep up to date.
"""

import json
from collections.abc import Collection
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.pace import Lane, Pace, read_pace
from ppcfetch.catalogue.unread import UNCLEAR, UNSUPPORTED
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.words import _, duration, moment, plural

TRANSCRIBER = "transcriber"
"""The fact with the last sign of life of a transcriber."""
UNLIMITED_RATE = 10.0
"""About as many previews a second are read without a rate limit."""
SILENCE = timedelta(minutes=2)
"""A transcriber that has not reported for this long is gone."""

_AWAITED = text(f"""
SELECT unread, count(DISTINCT picture) AS pictures FROM ad_content
WHERE unread NOT IN ('{UNCLEAR}', '{UNSUPPORTED}') AND picture IS NOT NULL
GROUP BY unread ORDER BY pictures DESC, unread
""")  # noqa: S608 -- our own names

_COUNTS = """
SELECT * FROM (
    SELECT coalesce(sum(ads), 0) AS ads, coalesce(max(pictures), 0) AS pictures,
        coalesce(max(scripts), 0) AS scripts
    FROM preview_backlog WHERE {chosen}
) previews, (
    SELECT count(*) AS words, count(DISTINCT picture) AS untranscribed FROM ad_content
    WHERE to_transcribe AND picture IS NOT NULL AND {chosen}
) words, (
    SELECT clock_timestamp() AS now,
        (SELECT value FROM facts WHERE name = :transcriber) AS transcriber
) facts
"""
_OF_ALL = text(_COUNTS.format(chosen="true"))
_OF_SOME = planned_once(_COUNTS.format(chosen="domain = ANY(CAST(:domains AS text[]))"))

# Domains take turns: until one is finished, each of the others gets as many requests.
_REQUESTS = text("""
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

_TRANSCRIBER = text("""
SELECT clock_timestamp() AS now, (SELECT value FROM facts WHERE name = :name) AS transcriber
""")


@dataclass(frozen=True, slots=True)
class Transcriber:
    """A running process that reads the words in pictures."""

    engine: str
    seconds: float
    """What a picture has lately taken."""


@dataclass(frozen=True, slots=True)
class Backlog:
    """What is still to be read. It is false if nothing more is going to be."""

    previews: int = 0
    """Ads whose preview is still to be requested."""
    words: int = 0
    """Ads whose picture is stored and not transcribed yet."""
    time: timedelta = timedelta(0)
    """An estimate of how long it takes from now."""
    resumes_at: datetime | None = None
    """When requests continue, if none may be sent at the moment."""
    is_transcribing: bool = False
    is_paused: bool = False
    outage: str = ""
    """In sentences, why previews cannot be read at the moment."""

    @property
    def ads(self) -> int:
        """How many ads are going to be read; without a transcriber, pictures are not."""
        return self.previews + (self.words if self.is_transcribing else 0)

    def __bool__(self) -> bool:
        return self.ads > 0


def read_backlog(connection: Connection, domains: Collection[str] | None = None) -> Backlog:
    """Return the backlog of these domains together, or of all."""
    values = {"domains": list(domains or ()), "transcriber": TRANSCRIBER}
    own = connection.execute(_OF_ALL if domains is None else _OF_SOME, values).one()
    transcriber = _transcriber(own)
    each = timedelta(seconds=transcriber.seconds if transcriber else 0)
    if not own.ads:
        return Backlog(0, own.words, each * own.untranscribed, None, transcriber is not None)
    line = connection.execute(_REQUESTS, {"pictures": own.pictures, "scripts": own.scripts}).one()
    pictures, scripts = (_pace(connection, lane) for lane in (Lane.PICTURES, Lane.SCRIPTS))
    resumes_at = pictures.continues_at or line.resumes_at
    # Both hosts and the transcriber work side by side.
    time = max(
        pictures.time_for(line.pictures) - pictures.wait,
        scripts.time_for(line.scripts) - scripts.wait,
        each * (own.untranscribed + line.pictures),
    )
    return Backlog(
        previews=own.ads,
        words=own.words,
        time=time + ((resumes_at or own.now) - own.now),
        resumes_at=resumes_at,
        is_transcribing=transcriber is not None,
        is_paused=line.is_paused,
        outage=(own.pictures and pictures.outage) or (own.scripts and scripts.outage) or "",
    )


def read_transcriber(connection: Connection) -> Transcriber | None:
    """Return the transcriber that reported last, or None if none is running."""
    return _transcriber(connection.execute(_TRANSCRIBER, {"name": TRANSCRIBER}).one())


def describe(backlog: Backlog) -> str:
    """Return what is still to be read and how long it takes, in whole sentences."""
    if not backlog:
        if not backlog.words:
            return _("No ads are waiting to be read.")
        return plural(
            backlog.words,
            "{} ad is a picture whose words nothing is reading at the moment.",
            "{} ads are pictures whose words nothing is reading at the moment.",
        )
    left = plural(
        backlog.ads,
        "The words and pictures of {} ad are still to be read.",
        "The words and pictures of {} ads are still to be read.",
    )
    if backlog.is_paused:
        then = _("Reading is paused.")
    elif backlog.outage:
        then = backlog.outage
    elif backlog.resumes_at:
        then = _("Reading continues on {}.").format(moment(backlog.resumes_at))
    elif backlog.time < timedelta(minutes=2):
        then = _("That takes a minute or two.")
    else:
        then = _("That takes about {}, longer if others add work.").format(duration(backlog.time))
    return f"{left} {then}"


def _pace(connection: Connection, lane: Lane) -> Pace:
    pace = read_pace(connection, lane)
    return replace(pace, per_second=pace.per_second or UNLIMITED_RATE)


def _transcriber(row: Row[Any]) -> Transcriber | None:
    said = json.loads(row.transcriber or "null")
    if said is None or row.now - datetime.fromisoformat(said["at"]) > SILENCE:
        return None
    return Transcriber(said["engine"], said["seconds"])


def read_awaited_models(connection: Connection) -> dict[str, int]:
    """Return how many kept pictures wait for the model of each writing system, most first."""
    return {row.unread: row.pictures for row in connection.execute(_AWAITED)}
