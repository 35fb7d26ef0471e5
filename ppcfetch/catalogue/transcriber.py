"""Read the state of the transcriber, the OCR process that extracts the text of ads from pictures.

`ppcfetch.ad_content.transcribe` is that process, and writes the rows that are read here.
"""

from dataclasses import dataclass
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.catalogue.unread import UNCLEAR, UNSUPPORTED
from ppcfetch.infrastructure.database.sql import run_sql

_HEARTBEAT_TIMEOUT = timedelta(minutes=2)


@dataclass(frozen=True, slots=True)
class Transcriber:
    """A running OCR process, with the name of its OCR engine and its recent speed."""

    engine: str
    time_per_picture: timedelta


def read_transcriber(connection: Connection) -> Transcriber | None:
    """Return the transcriber that sent the last heartbeat, or None if none is running."""
    query = t"""
        SELECT engine, seconds AS seconds_per_picture
        FROM json_to_record((SELECT CAST(value AS json) FROM facts WHERE name = 'transcriber'))
            AS heartbeat (engine text, seconds float, at timestamptz)
        WHERE at >= clock_timestamp() - CAST({_HEARTBEAT_TIMEOUT} AS interval)
    """
    heartbeat = run_sql(connection, query, plan_once=True).one_or_none()
    if heartbeat is None:
        return None
    return Transcriber(heartbeat.engine, timedelta(seconds=heartbeat.seconds_per_picture))


def count_pictures_awaiting_models(connection: Connection) -> dict[str, int]:
    """Count the pictures that wait for an OCR model, by writing system, largest count first."""
    query = t"""
        SELECT unread AS writing_system, count(DISTINCT picture) AS pictures
        FROM ad_content
        -- `unread` says why OCR failed. Any value but these is a writing system without a model.
        WHERE unread NOT IN ({UNCLEAR:literal}, {UNSUPPORTED:literal}) AND picture IS NOT NULL
        GROUP BY unread
        ORDER BY pictures DESC, unread
    """
    rows = run_sql(connection, query)
    return {row.writing_system: row.pictures for row in rows}
