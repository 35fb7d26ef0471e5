"""The OCR process's main loop: transcribe stored screenshots of text ads and banners.

The ad archive shows many ads only as pictures. Workers store those pictures and set
`ad_content.to_transcribe`. An OCR process then reads the text in them, so that users can
search and compare the ads. When no new picture is waiting, stored pictures are transcribed again if
the OCR code or models have improved.

This does not use the job queue. Any idle process reserves the most urgent picture by setting
`transcribe_at`, the time at which others may retry it. If the process dies, the picture is retried
only once, so that a picture that crashes OCR cannot block the others.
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
    is_outdated_sql,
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

_GUESSED_SECONDS = 1.0
"""The time per picture that the heartbeat reports before any picture has been timed."""
_TIMED_PICTURES = 20
"""The heartbeat reports the mean time of this many recent pictures."""
_START_OF_SCAN = b""
"""Sorts before the hash of every picture."""

_UNRESERVED_SQL = t"(transcribe_at IS NULL OR transcribe_at <= clock_timestamp())"
_RETRY_AT_SQL = t"clock_timestamp() + interval '2 minutes'"


type Reader = Callable[[bytes], Words | None]
"""Returns the words in a picture, or None if they cannot be read."""
type AnyReader = Callable[[bytes], Transcript | Words | str | None]
"""Returns a picture's `Transcript`, or only its text: an ad's fields or a banner's words."""


def transcribe_all(
    engine: Engine,
    read: AnyReader,
    stopping: Event,
    *,
    name: str = "OCR",
    models: Callable[[], Sequence[str]] = lambda: (),
    when_idle: Callable[[], None] = lambda: None,
) -> None:
    """Transcribe pictures one at a time until `stopping` is set.

    A heartbeat shows `ppcfetch doctor` and the site that the OCR engine `name` is running, and how
    fast. `models` returns the OCR models that `read` can use now; without any, no picture is
    transcribed again. `when_idle` is called before each wait.
    """
    durations = deque([_GUESSED_SECONDS], maxlen=_TIMED_PICTURES)
    rereading = Rereading(engine, read)
    next_heartbeat_at = 0.0
    while not stopping.is_set():
        started_at = time.monotonic()
        usable_models = models()
        try:
            if started_at >= next_heartbeat_at:
                _change_heartbeat(engine, _upsert_heartbeat_sql(name, fmean(durations)))
                next_heartbeat_at = started_at + REPORT_SECONDS

            # New pictures come first, then stored pictures that may now be read better.
            if transcribe_next(engine, read, usable_models):
                durations.append(time.monotonic() - started_at)
                continue
            if usable_models and rereading.advance(usable_models):
                continue

            when_idle()
            timeout = next_heartbeat_at - started_at
            could_listen = wait_for_notification(engine, NEW_PICTURES, timeout, stopping)
            if not could_listen:
                stopping.wait(IDLE_SECONDS)
        except DatabaseUnavailable as error:
            structlog.get_logger().warning("transcribe.waits", error=str(error))
            when_idle()
            stopping.wait(IDLE_SECONDS)
    with suppress(DatabaseUnavailable):
        _change_heartbeat(engine, t"DELETE FROM facts WHERE name = 'transcriber'")


@contextmanager
def sending_heartbeats(engine: Engine, name: str) -> Iterator[None]:
    """Send heartbeats while the OCR engine is being set up, so that open pages wait for text."""
    done = Event()

    def report() -> None:
        while not done.is_set():
            with suppress(DatabaseUnavailable):
                _change_heartbeat(engine, _upsert_heartbeat_sql(name, _GUESSED_SECONDS))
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
    if picture is None:
        return False
    _transcribe(engine, read, picture, models)
    return True


def _reserve_next_picture(connection: Connection) -> Row[Any] | None:
    """Reserve the most urgent picture for every waiting ad that shows it, and return it."""
    reserve_picture = t"""
        WITH most_urgent AS MATERIALIZED (
            SELECT picture FROM ad_content
            WHERE to_transcribe AND picture IS NOT NULL AND {_UNRESERVED_SQL}
            ORDER BY priority, read_at
            LIMIT 1
            FOR UPDATE SKIP LOCKED
        ), reserved AS (
            UPDATE ad_content
            SET transcribe_at = {_RETRY_AT_SQL},
                -- On the first try, transcribe_at is still NULL, so the ad stays queued in case the
                -- process dies. The second try takes it out of the queue, so there is no third.
                to_transcribe = (transcribe_at IS NULL)
            WHERE (domain, advertiser_id, creative_id) IN (
                SELECT domain, advertiser_id, creative_id FROM ad_content
                WHERE picture = (SELECT picture FROM most_urgent) AND to_transcribe
                FOR UPDATE SKIP LOCKED
            )
        )
        SELECT hash, body FROM pictures JOIN most_urgent ON most_urgent.picture = pictures.hash
    """
    return run_sql(connection, reserve_picture).one_or_none()


class Rereading:
    """Scans stored pictures in hash order, and redoes those that improved OCR may read better."""

    def __init__(self, engine: Engine, read: AnyReader, *, step: int = 1_000) -> None:
        """Scan up to `step` ads per call of `advance`."""
        self._engine = engine
        self._read = read
        self._step = step
        self._models: Sequence[str] = ()
        self._is_scanning = False
        self._last_hash = _START_OF_SCAN
        self._rescan_at = 0.0

    def advance(self, models: Sequence[str]) -> bool:
        """Transcribe at most one picture again; return False if the scan has recently finished."""
        is_rescan_due = not self._is_scanning and time.monotonic() >= self._rescan_at
        if is_rescan_due or models != self._models:
            self._models = models
            self._is_scanning = True
            self._last_hash = _START_OF_SCAN
        if not self._is_scanning:
            return False

        with translate_db_errors(), self._engine.begin() as connection:
            picture_hash = _scan_for_outdated(connection, models, self._last_hash, self._step)
            picture = None
            if picture_hash is not None:
                picture = _reserve_if_outdated(connection, picture_hash, models)
        if picture_hash is None:
            self._is_scanning = False
            self._rescan_at = time.monotonic() + REREAD_SECONDS
            return False
        self._last_hash = picture_hash
        if picture is not None:
            _transcribe(self._engine, self._read, picture, models)
        return True


def _scan_for_outdated(
    connection: Connection, models: Sequence[str], after: bytes, step: int
) -> bytes | None:
    """Look at the next `step` ads, and return the hash at which the scan stops; None at the end.

    That is the first picture that older OCR code has read or that a new model may read. If there is
    no such picture, it is the last one looked at.
    """
    next_stop_query = t"""
        WITH next_ads AS NOT MATERIALIZED (
            SELECT picture, {is_outdated_sql(models)} AND {_UNRESERVED_SQL} AS is_due
            FROM ad_content
            WHERE picture > {after}
            ORDER BY picture
            LIMIT {step}
        )
        (SELECT picture FROM next_ads WHERE is_due ORDER BY picture LIMIT 1)
        UNION ALL
        (SELECT picture FROM next_ads ORDER BY picture DESC LIMIT 1)
        LIMIT 1 -- so the second SELECT runs only if the first finds nothing
    """
    return run_sql(connection, next_stop_query).scalar()


def _reserve_if_outdated(
    connection: Connection, picture_hash: bytes, models: Sequence[str]
) -> Row[Any] | None:
    """Reserve and return a picture, unless it is up to date or another process has reserved it."""
    lock_picture(connection, picture_hash)
    reserve_picture = t"""
        WITH due AS (
            SELECT domain, advertiser_id, creative_id, transcribe_at FROM ad_content
            WHERE picture = {picture_hash} AND {is_outdated_sql(models)} AND {_UNRESERVED_SQL}
            FOR UPDATE SKIP LOCKED
        ), reserved AS (
            UPDATE ad_content SET transcribe_at = {_RETRY_AT_SQL}
            WHERE (domain, advertiser_id, creative_id)
                IN (SELECT domain, advertiser_id, creative_id FROM due)
        )
        SELECT hash, body,
            -- An expired reservation means that an earlier try never finished.
            EXISTS (SELECT FROM due WHERE transcribe_at IS NOT NULL) AS is_last_try
        FROM pictures
        WHERE hash = {picture_hash} AND EXISTS (SELECT FROM due)
    """
    picture = run_sql(connection, reserve_picture).one_or_none()
    if picture is not None and picture.is_last_try:
        # Record this try in advance, so that there is no further try if it crashes too.
        record_last_try = t"""
            UPDATE ad_content SET {set_tried_sql(models)}
            WHERE picture = {picture_hash} AND {is_outdated_sql(models)}
                AND transcribe_at IS NOT NULL
        """
        run_sql(connection, record_last_try)
    return picture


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


def _change_heartbeat(engine: Engine, statement: Template) -> None:
    """Run a statement that writes or deletes the heartbeat, unless this release is outdated."""
    with translate_db_errors(), engine.begin() as connection:
        refuse_if_outdated(connection)
        run_sql(connection, statement)


def _transcribe(engine: Engine, read: AnyReader, picture: Row[Any], models: Sequence[str]) -> None:
    with translate_db_errors(), engine.begin() as connection:
        transcript = cached_transcript(connection, picture.hash, models)
    if transcript is None:
        result = read(picture.body)
        if isinstance(result, Transcript):
            transcript = result
        else:
            transcript = Transcript(result or "")
    with translate_db_errors(), engine.begin() as connection:
        store_transcript(connection, picture.hash, transcript, models)
