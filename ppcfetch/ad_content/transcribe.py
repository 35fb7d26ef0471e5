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
from string.templatelib import Template
from threading import Event, Thread
from typing import Any

import structlog
from sqlalchemy import Connection, Engine, Row

from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.ad_content.store import NEW_PICTURES
from ppcfetch.ad_content.transcript import (
    cached_transcript,
    is_outdated,
    lock_picture,
    set_tried_sql,
    store_transcript,
)
from ppcfetch.archive.content import Words
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import upsert_fact_sql
from ppcfetch.infrastructure.database.notifications import wait_for_notification
from ppcfetch.infrastructure.database.releases import refuse_if_outdated
from ppcfetch.infrastructure.database.sql import run_sql

IDLE_SECONDS = 2.0
"""The polling delay while the database is down, or a connection pooler prevents notifications."""
REPORT_SECONDS = 15.0
REREAD_SECONDS = 3600.0
"""The delay between scans of stored pictures: a deleted picture may have been downloaded again."""

_UNRESERVED_SQL = t"(transcribe_at IS NULL OR transcribe_at <= clock_timestamp())"
_RETRY_AT_SQL = t"clock_timestamp() + interval '2 minutes'"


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
                _write_heartbeat(engine, _upsert_heartbeat_sql(name, fmean(durations)))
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
        _write_heartbeat(engine, t"DELETE FROM facts WHERE name = 'transcriber'")


@contextmanager
def sending_heartbeats(engine: Engine, name: str) -> Iterator[None]:
    """Send heartbeats while the OCR engine is being set up, so that open pages wait for text."""
    done = Event()

    def report() -> None:
        while not done.is_set():
            with suppress(DatabaseUnavailable):
                _write_heartbeat(engine, _upsert_heartbeat_sql(name, 1))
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
        picture = _reserve_next_picture(connection)
    if picture is not None:
        _transcribe(engine, read, picture, models)
    return picture is not None


def _reserve_next_picture(connection: Connection) -> Row[Any] | None:
    # Picks the most urgent picture (`next`), reserves every waiting ad that shows it (`taken`), and
    # returns the picture. A second reservation clears `to_transcribe`, so there is no third.
    statement = t"""
        WITH next AS MATERIALIZED (
            SELECT picture FROM ad_content
            WHERE to_transcribe AND picture IS NOT NULL AND {_UNRESERVED_SQL}
            ORDER BY priority, read_at LIMIT 1
            FOR UPDATE SKIP LOCKED
        ), taken AS (
            UPDATE ad_content
            SET to_transcribe = transcribe_at IS NULL, transcribe_at = {_RETRY_AT_SQL}
            WHERE (domain, advertiser_id, creative_id) IN (
                SELECT domain, advertiser_id, creative_id FROM ad_content
                WHERE picture = (SELECT picture FROM next) AND to_transcribe
                FOR UPDATE SKIP LOCKED
            )
        )
        SELECT hash, body FROM pictures JOIN next ON next.picture = pictures.hash
    """
    return run_sql(connection, statement).one_or_none()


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
        with translate_db_errors(), self._engine.begin() as connection:
            picture = _scan_for_outdated(connection, models, self._cursor, self._step)
            lock_picture(connection, picture)
            row = _reserve_outdated(connection, picture, models)
            if row is not None and row.is_last_try:
                record_last_try = t"""
                    UPDATE ad_content SET {set_tried_sql(models)}
                    WHERE picture = {picture} AND {is_outdated(models)}
                        AND transcribe_at IS NOT NULL
                """
                run_sql(connection, record_last_try)
        self._cursor, self._rescan_at = picture, time.monotonic() + REREAD_SECONDS
        if row is not None:
            _transcribe(self._engine, self._read, row, models)
        return picture is not None


def _scan_for_outdated(
    connection: Connection, models: Sequence[str], after: bytes, step: int
) -> bytes | None:
    # Returns the hash of the first outdated picture among the next `step` ads: one read by older
    # OCR code, or that a new model may read. Otherwise returns their last hash, to advance the
    # cursor.
    statement = t"""
        WITH step AS NOT MATERIALIZED (
            SELECT picture, {is_outdated(models)} AND {_UNRESERVED_SQL} AS is_due FROM ad_content
            WHERE picture > {after} ORDER BY picture LIMIT {step}
        )
        (SELECT picture FROM step WHERE is_due ORDER BY picture LIMIT 1)
        UNION ALL (SELECT picture FROM step ORDER BY picture DESC LIMIT 1)
        LIMIT 1
    """
    return run_sql(connection, statement).scalar()


def _reserve_outdated(
    connection: Connection, picture: bytes | None, models: Sequence[str]
) -> Row[Any] | None:
    # Reserves and returns an outdated picture. `is_last_try` means that an earlier try never
    # finished.
    statement = t"""
        WITH due AS (
            SELECT domain, advertiser_id, creative_id, transcribe_at FROM ad_content
            WHERE picture = {picture} AND {is_outdated(models)} AND {_UNRESERVED_SQL}
            FOR UPDATE SKIP LOCKED
        ), taken AS (
            UPDATE ad_content SET transcribe_at = {_RETRY_AT_SQL}
            WHERE (domain, advertiser_id, creative_id)
                IN (SELECT domain, advertiser_id, creative_id FROM due)
        )
        SELECT hash, body, EXISTS (SELECT FROM due WHERE transcribe_at IS NOT NULL) AS is_last_try
        FROM pictures WHERE hash = {picture} AND EXISTS (SELECT FROM due)
    """
    return run_sql(connection, statement).one_or_none()


def read_sample(engine: Engine, read: Reader, count: int) -> list[Words | None]:
    """Run OCR on the newest `count` pictures of text ads, without storing the results."""
    with translate_db_errors(), engine.connect() as connection:
        # Format 1 is a text ad. The source 'script' means exact text, which needs no OCR.
        text_ad_pictures_query = t"""
            SELECT body FROM ad_content JOIN pictures ON pictures.hash = ad_content.picture
            WHERE source IS DISTINCT FROM 'script' AND EXISTS (
                SELECT FROM ads
                WHERE format = 1 AND (ads.domain, ads.advertiser_id, ads.creative_id)
                    = (ad_content.domain, ad_content.advertiser_id, ad_content.creative_id)
            )
            ORDER BY read_at DESC LIMIT {count}
        """
        bodies = run_sql(connection, text_ad_pictures_query).scalars().all()
    return [read(body) for body in bodies]


def _upsert_heartbeat_sql(name: str, seconds: float) -> Template:
    heartbeat = t"""json_build_object(
        'engine', CAST({name} AS text), 'seconds', CAST({seconds} AS float), 'at', clock_timestamp()
    )"""
    return upsert_fact_sql(t"'transcriber'", heartbeat)


def _write_heartbeat(engine: Engine, statement: Template) -> None:
    with translate_db_errors(), engine.begin() as connection:
        refuse_if_outdated(connection)
        run_sql(connection, statement)


def _transcribe(engine: Engine, read: AnyReader, picture: Row[Any], models: Sequence[str]) -> None:
    with translate_db_errors(), engine.begin() as connection:
        cached = cached_transcript(connection, picture.hash, models)
    result = cached or read(picture.body) or ""
    transcript = result if isinstance(result, Transcript) else Transcript(result)
    with translate_db_errors(), engine.begin() as connection:
        store_transcript(connection, picture.hash, transcript, models)
