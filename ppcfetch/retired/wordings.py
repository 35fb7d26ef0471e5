"""The steps that compared whole headlines. Those that wrote events now judge phrases."""

from collections.abc import Iterable, Mapping, Sequence
from copy import copy
from datetime import date
from typing import Any

from sqlalchemy import Connection

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds, wordings
from ppcfetch.days import archive_day
from ppcfetch.tracking.events.day_queue import QueuedDays
from ppcfetch.tracking.phrases.postgres.moves import write_moves
from ppcfetch.tracking.phrases.postgres.older_ads import NewAds, awaits_rereading
from ppcfetch.tracking.phrases.postgres.phrase_store import NewWords, ReportingMode, record_words


def write_news(connection: Connection, new: NewAds, columns: Mapping[str, Any]) -> None:
    """Write the moves of the new ads of the check `columns["fetch"]`."""
    _write(connection, new.ads, columns, "news")


def write_past(connection: Connection, ads: Sequence[StoredAd], columns: Mapping[str, Any]) -> None:
    """Write the moves of ads that were not new in their checks."""
    _write(connection, ads, columns, "past")


def write_endings(connection: Connection, queued: QueuedDays) -> date | None:
    """Write the phrases that have ended; return None while active ads are unread."""
    return write_moves(connection, queued)


def is_rereading(connection: Connection, new: NewAds) -> bool:
    """Return whether equal pictures of the domain may still have been read differently."""
    readers = {one.content.read_by for one in new.ads}
    models = [reader.partition("/")[0] for reader in readers if reader]
    return awaits_rereading(connection, new.domain, models)


def without(every: Sequence[SameAds], others: Iterable[StoredAd]) -> list[SameAds]:
    """Return the wordings that none of the other ads has."""
    # Copies, since the others may be among these ads.
    merged = wordings([*(same.ads[0] for same in every), *map(copy, others)])
    alone = {id(same.ads[0]) for same in merged if len(same.ads) == 1}
    return [same for same in every if id(same.ads[0]) in alone]


def _write(
    connection: Connection, ads: Sequence[StoredAd], columns: Mapping[str, Any], pending: str
) -> None:
    telling, day = ReportingMode(columns["fetch"], pending), archive_day(columns["known_at"])
    words = [
        NewWords(one.ad.advertiser_id, one.ad.creative_id, telling, telling, day) for one in ads
    ]
    record_words(connection, columns["domain"], words)
    write_moves(connection, QueuedDays(columns["domain"], day, day, None))
