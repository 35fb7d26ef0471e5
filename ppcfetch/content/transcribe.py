"""Transcribe pictures: store the words that can be read in screenshots of text ads and in banners.

This needs no job: whatever process has time takes the most urgent picture. If the process dies, the
picture is taken once more and then never again, so that one on which the engine crashes cannot stop
the others.
"""

import json
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from statistics import fmean
from threading import Event, Thread
from typing import Any

import structlog
from sqlalchemy import Connection, Engine, TextClause, text

from ppcfetch.archive.content import Source, Words
from ppcfetch.catalogue.backlog import TRANSCRIBER
from ppcfetch.content.store import derived, named_domain, says_the_same, words_in
from ppcfetch.database.engine import translated
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.folding import distance

MAX_MISREAD = 2
"""Letters of a domain that may have been read wrong."""
IDLE_SECONDS = 2.0
"""How long to wait when there is nothing to do, or no database."""
REPORT_SECONDS = 15.0

_TAKE = text("""
WITH next AS MATERIALIZED (
    SELECT picture FROM ad_content
    WHERE to_transcribe AND picture IS NOT NULL
        AND (transcribe_at IS NULL OR transcribe_at <= clock_timestamp())
    ORDER BY priority, read_at LIMIT 1
    FOR UPDATE SKIP LOCKED
), taken AS (
    UPDATE ad_content SET to_transcribe = transcribe_at IS NULL,
        transcribe_at = clock_timestamp() + interval '2 minutes'
    WHERE (domain, advertiser_id, creative_id) IN (
        SELECT domain, advertiser_id, creative_id FROM ad_content
        WHERE picture = (SELECT picture FROM next) AND to_transcribe
        FOR UPDATE SKIP LOCKED
    )
)
SELECT hash, body FROM pictures JOIN next ON next.picture = pictures.hash
""")

_READ_BEFORE = text("""
SELECT source, headline, description, display_url, business, sitelinks, picture_text FROM ad_content
WHERE picture = :hash AND (source = 'picture' OR source IS NULL AND picture_text IS NOT NULL)
LIMIT 1
""")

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

_WITHOUT_WORDS = text("""
SELECT domain, advertiser_id, creative_id, earlier, landing_url FROM ad_content
WHERE picture = :hash AND source IS NULL
ORDER BY domain, advertiser_id, creative_id
FOR UPDATE
""")

_STORE = text("""
UPDATE ad_content SET source = :source, headline = :headline, description = :description,
    business = :business, display_url = :display_url, sitelinks = :sitelinks, wording = :wording,
    search = to_tsvector('simple', :search), earlier = :earlier, picture_text = :picture_text,
    to_transcribe = false, transcribe_at = NULL, named_domain = :named_domain
WHERE domain = :domain AND advertiser_id = :advertiser_id AND creative_id = :creative_id
""")


Reader = Callable[[bytes], Words | None]
"""Returns the words in a picture, or None if they cannot be read."""
AnyReader = Callable[[bytes], Words | str | None]
"""May also return plain text, for a picture without the layout of a text ad."""


def transcribe_all(engine: Engine, read: AnyReader, stopping: Event, *, name: str = "OCR") -> None:
    """Transcribe one picture after the other until `stopping` is set.

    Meanwhile `doctor` and the site can see that the OCR engine of this name runs, and how fast.
    """
    wait, report_at = 0.0, 0.0
    took = deque([1.0], maxlen=20)
    while not stopping.wait(wait):
        began = time.monotonic()
        try:
            if began >= report_at:
                _note(engine, _REPORT, {"engine": name, "seconds": fmean(took)})
                report_at = began + REPORT_SECONDS
            wait = 0.0 if transcribe_next(engine, read) else IDLE_SECONDS
        except DatabaseUnavailable as silent:
            structlog.get_logger().warning("transcribe.waits", error=str(silent))
            wait = IDLE_SECONDS
        if not wait:
            took.append(time.monotonic() - began)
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


def transcribe_next(engine: Engine, read: AnyReader) -> bool:
    """Transcribe the most urgent picture that nobody has taken; return False if there is none."""
    with translated(), engine.begin() as connection:
        taken = connection.execute(_TAKE).one_or_none()
        if taken is None:
            return False
        found = _read_before(connection, taken.hash)
    if found is None:
        found = read(taken.body) or ""
    with translated(), engine.begin() as connection:
        _store(connection, taken.hash, found)
    return True


def read_sample(engine: Engine, read: Reader, count: int) -> list[Words | None]:
    """Return what would be read in the newest pictures of text ads; store nothing."""
    with translated(), engine.connect() as connection:
        bodies = connection.scalars(_SAMPLE, {"count": count}).all()
    return [read(body) for body in bodies]


def corrected(address: str | None, domain: str) -> str | None:
    """Return the address that an ad shows, with its domain if that was nearly read."""
    host, slash, path = (address or "").partition("/")
    begin = "www." if host.startswith("www.") else ""
    if distance(host.removeprefix("www."), domain) > MAX_MISREAD:
        return address
    return f"{begin}{domain}{slash}{path}"


def _note(engine: Engine, statement: TextClause, values: dict[str, object]) -> None:
    with translated(), engine.begin() as connection:
        connection.execute(statement, {**values, "name": TRANSCRIBER})


def _read_before(connection: Connection, picture: bytes) -> Words | str | None:
    """Return what was read in this picture for another ad."""
    ad = connection.execute(_READ_BEFORE, {"hash": picture}).one_or_none()
    if ad is None:
        return None
    if ad.source is None:
        return str(ad.picture_text)
    links = tuple(ad.sitelinks)
    return Words(ad.headline, ad.description, ad.display_url, ad.business, sitelinks=links)


def _store(connection: Connection, picture: bytes, found: Words | str) -> None:
    """Store the words of a picture with every ad that shows it."""
    words, loose = (found, None) if isinstance(found, Words) else (Words(), found)
    source = Source.PICTURE if loose is None else None
    for ad in connection.execute(_WITHOUT_WORDS, {"hash": picture}).all():
        address = corrected(words.display_url, ad.domain)
        values = words_in(replace(words, display_url=address), source) | {"picture_text": loose}
        values |= derived(values)
        values["named_domain"] = named_domain(ad.domain, {**values, "landing_url": ad.landing_url})
        earlier: list[Any] = ad.earlier
        if earlier and _is_same(earlier[-1], values):
            earlier = earlier[:-1]  # only the picture has changed
        key = {
            "domain": ad.domain,
            "advertiser_id": ad.advertiser_id,
            "creative_id": ad.creative_id,
        }
        connection.execute(_STORE, {**values, **key, "earlier": json.dumps(earlier)})


def _is_same(before: dict[str, Any], now: dict[str, Any]) -> bool:
    if before.get("words_from") == Source.SCRIPT:
        return False  # exact words are better evidence, and may have more
    return says_the_same(before, {**now, "description": now["description"] or now["picture_text"]})
