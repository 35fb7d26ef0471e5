"""The OCR process's main loop: transcribe stored screenshots of text ads and banners.

This does not use the job queue. Any idle process reserves the most urgent picture by setting
`transcribe_at`, the time at which others may retry it. If the process dies, the picture is retried
only once, so that a picture that crashes OCR cannot block the others. When no new picture is
waiting, stored pictures are transcribed again if the OCR code or models have improved.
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

from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.ad_content.store import NEW_PICTURES
from ppcfetch.ad_content.transcript import (
    IS_OUTDATED,
    SET_TRIED_SQL,
    cached_transcript,
    lock_picture,
    store_transcript,
)
from ppcfetch.archive.content import Words
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import upsert_fact_sql
from ppcfetch.infrastructure.database.notifications import wait_for_notification
from ppcfetch.infrastructure.database.releases import refuse_if_outdated

IDLE_SECONDS = 2.0
"""The polling delay while the database is down, or a connection pooler prevents notifications."""
REPORT_SECONDS = 15.0
REREAD_SECONDS = 3600.0
"""The delay between scans of stored pictures: a deleted picture may have been downloaded again."""

_UNRESERVED_SQL = "(transcribe_at IS NULL OR transcribe_at <= clock_timestamp())"
_RETRY_AT_SQL = "clock_timestamp() + interval '2 minutes'"

# Picks the most urgent picture (`next`), reserves every waiting ad that shows it (`taken`), and
# returns the picture. A second reservation clears `to_transcribe`, so there is no third.
_RESERVE_NEXT_PICTURE = text(f"""
WITH next AS MATERIALIZED (
    SELECT picture FROM ad_content
    WHERE to_transcribe AND picture IS NOT NULL AND {_UNRESERVED_SQL}
    ORDER BY priority, read_at LIMIT 1
    FOR UPDATE SKIP LOCKED
), taken AS (
    UPDATE ad_content SET to_transcribe = transcribe_at IS NULL, transcribe_at = {_RETRY_AT_SQL}
    WHERE (domain, advertiser_id, creative_id) IN (
        SELECT domain, advertiser_id, creative_id FROM ad_content
        WHERE picture = (SELECT picture FROM next) AND to_transcribe
        FOR UPDATE SKIP LOCKED
    )
)
SELECT hash, body FROM pictures JOIN next ON next.picture = pictures.hash
""")  # noqa: S608 -- our own names

# Returns the hash of the first outdated picture among the next `:step` ads: one read by older OCR
# code, or that a new model may read. Otherwise returns their last hash, to advance the cursor.
_SCAN_FOR_OUTDATED = text(f"""
WITH step AS NOT MATERIALIZED (
    SELECT picture, {IS_OUTDATED} AND {_UNRESERVED_SQL} AS is_due FROM ad_content
    WHERE picture > :after ORDER BY picture LIMIT :step
)
(SELECT picture FROM step WHERE is_due ORDER BY picture LIMIT 1)
UNION ALL (SELECT picture FROM step ORDER BY picture DESC LIMIT 1)
LIMIT 1
""")  # noqa: S608 -- our own names

# Reserves and returns an outdated picture. `is_last_try` means that an earlier try never finished.
_RESERVE_OUTDATED = text(f"""
WITH due AS (
    SELECT domain, advertiser_id, creative_id, transcribe_at FROM ad_content
    WHERE picture = :hash AND {IS_OUTDATED} AND {_UNRESERVED_SQL}
    FOR UPDATE SKIP LOCKED
), taken AS (
    UPDATE ad_content SET transcribe_at = {_RETRY_AT_SQL}
    WHERE (domain, advertiser_id, creative_id)
        IN (SELECT domain, advertiser_id, creative_id FROM due)
)
SELECT hash, body, EXISTS (SELECT FROM due WHERE transcribe_at IS NOT NULL) AS is_last_try
FROM pictures WHERE hash = :hash AND EXISTS (SELECT FROM due)
""")  # noqa: S608 -- our own names

_RECORD_LAST_TRY = text(f"""
UPDATE ad_content SET {SET_TRIED_SQL}
WHERE picture = :hash AND {IS_OUTDATED} AND transcribe_at IS NOT NULL
""")  # noqa: S608 -- our own names

_HEARTBEAT_SQL = """json_build_object(
    'engine', CAST(:engine AS text), 'seconds', CAST(:seconds AS float), 'at', clock_timestamp()
)"""
_UPSERT_HEARTBEAT = text(upsert_fact_sql("'transcriber'", _HEARTBEAT_SQL))
_DELETE_HEARTBEAT = text("DELETE FROM facts WHERE name = 'transcriber'")

# Format 1 is a text ad. The source 'script' means exact text, which needs no OCR.
_SELECT_TEXT_AD_PICTURES = text("""
SELECT body FROM ad_content JOIN pictures ON pictures.hash = ad_content.picture
WHERE source IS DISTINCT FROM 'script' AND EXISTS (
    SELECT FROM ads WHERE format = 1 AND (ads.domain, ads.advertiser_id, ads.creative_id)
        = (ad_content.domain, ad_content.advertiser_id, ad_content.creative_id)
)
ORDER BY read_at DESC LIMIT :count
""")


type Reader = Callable[[bytes], Words | None]
"""Returns the words in a picture, or None if they cannot be read."""
type AnyReader = Callable[[bytes], Transcript | Words | str | None]
"""Like `Reader`, but may also return a `Transcript`, or plain text for a banner."""


def transcribe_all(
    engine: Engine,
    read: AnyReader,
    stopping: Event,
    *,
    name: str = "OCR",
    models: Callable[[], Sequence[str]] = tuple,
    when_idle: Callable[[], None] = lambda: None,
) -> None:
    """Transcribe pictures one at a time until `stopping` is set.

    A heartbeat shows `ppcfetch doctor` and the site that the OCR engine `name` is running, and how
    fast. `models` returns the OCR models that `read` can use now; without any, no picture is
    transcribed again. `when_idle` is called before each wait.
    """
    wait, heartbeat_at = 0.0, 0.0
    # The heartbeat reports the mean time of the last 20 pictures, starting from a guess of 1 s.
    durations = deque([1.0], maxlen=20)
    rereading = Rereading(engine, read)
    while not stopping.wait(wait):
        start, usable_models, wait = time.monotonic(), models(), 0.0
        try:
            if start >= heartbeat_at:
                _write_heartbeat(
                    engine, _UPSERT_HEARTBEAT, {"engine": name, "seconds": fmean(durations)}
                )
                heartbeat_at = start + REPORT_SECONDS
            if transcribe_next(engine, read, usable_models):
                durations.append(time.monotonic() - start)
            elif not (usable_models and rereading.next(usable_models)):
                when_idle()
                if not wait_for_notification(engine, NEW_PICTURES, heartbeat_at - start, stopping):
                    wait = IDLE_SECONDS
        except DatabaseUnavailable as error:
            structlog.get_logger().warning("transcribe.waits", error=str(error))
            when_idle()
            wait = IDLE_SECONDS
    with suppress(DatabaseUnavailable):
        _write_heartbeat(engine, _DELETE_HEARTBEAT, {})


@contextmanager
def sending_heartbeats(engine: Engine, name: str) -> Iterator[None]:
    """Send heartbeats while the OCR engine is being set up, so that open pages wait for text."""
    done = Event()

    def report() -> None:
        while not done.is_set():
            with suppress(DatabaseUnavailable):
                _write_heartbeat(engine, _UPSERT_HEARTBEAT, {"engine": name, "seconds": 1})
            done.wait(REPORT_SECONDS)

    reporter = Thread(target=report, daemon=True)
    reporter.start()
    try:
        yield
    finally:
        done.set()
        reporter.join()


def transcribe_next(engine: Engine, read: AnyReader, models: Sequence[str] = ()) -> bool:
    """Transcribe the most urgent unreserved picture; return False if there is none.

    `models` names the OCR models that `read` can use.
    """
    with translate_db_errors(), engine.begin() as connection:
        picture = connection.execute(_RESERVE_NEXT_PICTURE).one_or_none()
    if picture is not None:
        _transcribe(engine, read, picture, models)
    return picture is not None


class Rereading:
    """Scans stored pictures in hash order, and redoes those that improved OCR may read better."""

    def __init__(self, engine: Engine, read: AnyReader, *, step: int = 1_000) -> None:
        """Scan up to `step` ads per call of `next`."""
        self._engine, self._read, self._step = engine, read, step
        self._models: Sequence[str] = ()
        self._cursor: bytes | None = None
        self._rescan_at = 0.0

    def next(self, models: Sequence[str]) -> bool:
        """Transcribe at most one picture again; return False if the scan has recently finished."""
        if models != self._models or (self._cursor is None and time.monotonic() >= self._rescan_at):
            self._models, self._cursor = models, b""
        if self._cursor is None:
            return False
        values = {"models": list(models), "after": self._cursor, "step": self._step}
        with translate_db_errors(), self._engine.begin() as connection:
            picture = connection.scalar(_SCAN_FOR_OUTDATED, values)
            lock_picture(connection, picture)
            row = connection.execute(_RESERVE_OUTDATED, values | {"hash": picture}).one_or_none()
            if row is not None and row.is_last_try:
                connection.execute(_RECORD_LAST_TRY, values | {"hash": picture})
        self._cursor, self._rescan_at = picture, time.monotonic() + REREAD_SECONDS
        if row is not None:
            _transcribe(self._engine, self._read, row, models)
        return picture is not None


def read_sample(engine: Engine, read: Reader, count: int) -> list[Words | None]:
    """Run OCR on the newest `count` pictures of text ads, without storing the results."""
    with translate_db_errors(), engine.connect() as connection:
        bodies = connection.scalars(_SELECT_TEXT_AD_PICTURES, {"count": count}).all()
    return [read(body) for body in bodies]


def _write_heartbeat(engine: Engine, statement: TextClause, values: dict[str, object]) -> None:
    with translate_db_errors(), engine.begin() as connection:
        refuse_if_outdated(connection)
        connection.execute(statement, values)


def _transcribe(engine: Engine, read: AnyReader, picture: Row[Any], models: Sequence[str]) -> None:
    with translate_db_errors(), engine.begin() as connection:
        cached = cached_transcript(connection, picture.hash, models)
    result = cached or read(picture.body) or ""
    transcript = result if isinstance(result, Transcript) else Transcript(result)
    with translate_db_errors(), engine.begin() as connection:
        store_transcript(connection, picture.hash, transcript, models)
