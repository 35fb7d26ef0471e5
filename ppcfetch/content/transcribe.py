"""Transcribe pictures: store the words that can be read in screenshots of text ads and in banners.

This needs no job: whatever process has time takes the most urgent picture. If the process dies, the
picture is taken once more and then never again, so that one on which the engine crashes cannot stop
the others. When no picture waits, kept ones are read again if the reader has improved.
"""

import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from statistics import fmean
from threading import Event, Thread
from typing import Any

import structlog
from sqlalchemy import Engine, Row, TextClause, text

from ppcfetch.archive.content import Words
from ppcfetch.catalogue.backlog import TRANSCRIBER
from ppcfetch.content.ocr.engine import Transcript
from ppcfetch.content.store import NEW_PICTURES
from ppcfetch.content.transcript import (
    IS_OUTDATED,
    TRIED,
    lock_picture,
    read_before,
    store_transcript,
)
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.notifications import wait_for_notification
from ppcfetch.infrastructure.database.releases import refuse_if_outdated

IDLE_SECONDS = 2.0
"""How long to wait without a database, or behind a pooler when there is nothing to do."""
REPORT_SECONDS = 15.0
REREAD_SECONDS = 3600.0
"""How often kept pictures are looked through: one that was deleted may have come back."""

_IS_FREE = "(transcribe_at IS NULL OR transcribe_at <= clock_timestamp())"
_RETRY_AT = "clock_timestamp() + interval '2 minutes'"

_TAKE = text(f"""
WITH next AS MATERIALIZED (
    SELECT picture FROM ad_content
    WHERE to_transcribe AND picture IS NOT NULL AND {_IS_FREE}
    ORDER BY priority, read_at LIMIT 1
    FOR UPDATE SKIP LOCKED
), taken AS (
    UPDATE ad_content SET to_transcribe = transcribe_at IS NULL, transcribe_at = {_RETRY_AT}
    WHERE (domain, advertiser_id, creative_id) IN (
        SELECT domain, advertiser_id, creative_id FROM ad_content
        WHERE picture = (SELECT picture FROM next) AND to_transcribe
        FOR UPDATE SKIP LOCKED
    )
)
SELECT hash, body FROM pictures JOIN next ON next.picture = pictures.hash
""")  # noqa: S608 -- our own names

# Returns the next picture to read again, or else how far it has looked.
_LOOK = text(f"""
WITH step AS NOT MATERIALIZED (
    SELECT picture, {IS_OUTDATED} AND {_IS_FREE} AS is_due FROM ad_content
    WHERE picture > :after ORDER BY picture LIMIT :step
)
(SELECT picture FROM step WHERE is_due ORDER BY picture LIMIT 1)
UNION ALL (SELECT picture FROM step ORDER BY picture DESC LIMIT 1)
LIMIT 1
""")  # noqa: S608 -- our own names

_TAKE_AGAIN = text(f"""
WITH due AS (
    SELECT domain, advertiser_id, creative_id, transcribe_at FROM ad_content
    WHERE picture = :hash AND {IS_OUTDATED} AND {_IS_FREE}
    FOR UPDATE SKIP LOCKED
), taken AS (
    UPDATE ad_content SET transcribe_at = {_RETRY_AT}
    WHERE (domain, advertiser_id, creative_id)
        IN (SELECT domain, advertiser_id, creative_id FROM due)
)
SELECT hash, body, EXISTS (SELECT FROM due WHERE transcribe_at IS NOT NULL) AS is_last_try
FROM pictures WHERE hash = :hash AND EXISTS (SELECT FROM due)
""")  # noqa: S608 -- our own names

_LAST_TRY = text(f"""
UPDATE ad_content SET {TRIED}
WHERE picture = :hash AND {IS_OUTDATED} AND transcribe_at IS NOT NULL
""")  # noqa: S608 -- our own names

_REPORT = text("""
INSERT INTO facts (name, value)
VALUES (:name, json_build_object(
    'engine', CAST(:engine AS text), 'seconds', CAST(:seconds AS float), 'at', clock_timestamp()
))
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

_LEAVE = text("DELETE FROM facts WHERE name = :name")

_SAMPLE = text("""
SELECT body FROM ad_content JOIN pictures ON pictures.hash = ad_content.picture
WHERE source IS DISTINCT FROM 'script' AND EXISTS (
    SELECT FROM ads WHERE format = 1 AND (ads.domain, ads.advertiser_id, ads.creative_id)
        = (ad_content.domain, ad_content.advertiser_id, ad_content.creative_id)
)
ORDER BY read_at DESC LIMIT :count
""")


Reader = Callable[[bytes], Words | None]
"""Returns the words in a picture, or None if they cannot be read."""
AnyReader = Callable[[bytes], Transcript | Words | str | None]
"""May also return a whole transcript, or plain text for what is not laid out as a text ad."""


def transcribe_all(
    engine: Engine,
    read: AnyReader,
    stopping: Event,
    *,
    name: str = "OCR",
    models: Callable[[], Sequence[str]] = tuple,
    when_idle: Callable[[], None] = lambda: None,
) -> None:
    """Transcribe one picture after the other until `stopping` is set.

    Meanwhile `doctor` and the site can see that the OCR engine of this name runs, and how fast.
    `models` returns those that `read` can use now; without any, no picture is read again.
    `when_idle` is called before each wait.
    """
    wait, report_at = 0.0, 0.0
    took = deque([1.0], maxlen=20)
    rereading = Rereading(engine, read)
    while not stopping.wait(wait):
        began, usable, wait = time.monotonic(), models(), 0.0
        try:
            if began >= report_at:
                _note(engine, _REPORT, {"engine": name, "seconds": fmean(took)})
                report_at = began + REPORT_SECONDS
            if transcribe_next(engine, read, usable):
                took.append(time.monotonic() - began)
            elif not (usable and rereading.next(usable)):
                when_idle()
                if not wait_for_notification(engine, NEW_PICTURES, report_at - began, stopping):
                    wait = IDLE_SECONDS
        except DatabaseUnavailable as silent:
            structlog.get_logger().warning("transcribe.waits", error=str(silent))
            when_idle()
            wait = IDLE_SECONDS
    with suppress(DatabaseUnavailable):
        _note(engine, _LEAVE, {})


@contextmanager
def announced(engine: Engine, name: str) -> Iterator[None]:
    """Count as a running transcriber while one is prepared, so that open pages wait for words."""
    done = Event()

    def report() -> None:
        while not done.is_set():
            with suppress(DatabaseUnavailable):
                _note(engine, _REPORT, {"engine": name, "seconds": 1})
            done.wait(REPORT_SECONDS)

    reporter = Thread(target=report, daemon=True)
    reporter.start()
    try:
        yield
    finally:
        done.set()
        reporter.join()


def transcribe_next(engine: Engine, read: AnyReader, models: Sequence[str] = ()) -> bool:
    """Transcribe the most urgent picture that nobody has taken; return False if there is none.

    `models` are those that `read` can use.
    """
    with translated(), engine.begin() as connection:
        taken = connection.execute(_TAKE).one_or_none()
    if taken is not None:
        _transcribe(engine, read, taken, models)
    return taken is not None


class Rereading:
    """Goes through the kept pictures for those that a better reader or a new model may read."""

    def __init__(self, engine: Engine, read: AnyReader, *, step: int = 1_000) -> None:
        """Look at up to `step` ads at a time."""
        self._engine, self._read, self._step = engine, read, step
        self._models: Sequence[str] = ()
        self._after: bytes | None = None
        self._again_at = 0.0

    def next(self, models: Sequence[str]) -> bool:
        """Read at most one picture again; return False if all have been looked at lately."""
        if models != self._models or (self._after is None and time.monotonic() >= self._again_at):
            self._models, self._after = models, b""
        if self._after is None:
            return False
        values = {"models": list(models), "after": self._after, "step": self._step}
        with translated(), self._engine.begin() as connection:
            picture = connection.scalar(_LOOK, values)
            lock_picture(connection, picture)
            taken = connection.execute(_TAKE_AGAIN, values | {"hash": picture}).one_or_none()
            if taken is not None and taken.is_last_try:
                connection.execute(_LAST_TRY, values | {"hash": picture})
        self._after, self._again_at = picture, time.monotonic() + REREAD_SECONDS
        if taken is not None:
            _transcribe(self._engine, self._read, taken, models)
        return picture is not None


def read_sample(engine: Engine, read: Reader, count: int) -> list[Words | None]:
    """Return what would be read in the newest pictures of text ads; store nothing."""
    with translated(), engine.connect() as connection:
        bodies = connection.scalars(_SAMPLE, {"count": count}).all()
    return [read(body) for body in bodies]


def _note(engine: Engine, statement: TextClause, values: dict[str, object]) -> None:
    with translated(), engine.begin() as connection:
        refuse_if_outdated(connection)
        connection.execute(statement, {**values, "name": TRANSCRIBER})


def _transcribe(engine: Engine, read: AnyReader, picture: Row[Any], models: Sequence[str]) -> None:
    with translated(), engine.begin() as connection:
        found = read_before(connection, picture.hash, models)
    said = found or read(picture.body) or ""
    transcript = said if isinstance(said, Transcript) else Transcript(said)
    with translated(), engine.begin() as connection:
        store_transcript(connection, picture.hash, transcript, models)
