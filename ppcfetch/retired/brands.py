"""Retired names of `ppcfetch.tracking.brands`."""

from collections.abc import Mapping, Sequence
from datetime import datetime

from sqlalchemy import Connection

from ppcfetch.tracking.brands.news import BrandNews, _read_news
from ppcfetch.tracking.news.reading.selection import EventFilter


def read_brand_news(
    connection: Connection, since: Mapping[int, datetime | None]
) -> Sequence[BrandNews]:
    """Return the news of alerts, new ads first. Without a moment, that is all that stands."""
    spans = {alert: EventFilter(known_after=moment) for alert, moment in since.items()}
    return [news for _row, news in _read_news(connection, spans)]
