"""Retired names of `ppcfetch.catalogue`, `folding` and `suggestions`."""

from collections.abc import Sequence

from sqlalchemy import Connection

from ppcfetch.catalogue.figures import RECENT_PERIOD, AsOf
from ppcfetch.catalogue.read_ads import read_full_ads, read_outlines
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.search.results import Results, look_up_words
from ppcfetch.catalogue.several import _TAKEN_DOWN_ON, CHECKED_ON
from ppcfetch.catalogue.views import DomainQuery, StoredAd
from ppcfetch.text.comparing.index import index_words


def read_groups(
    connection: Connection, query: DomainQuery, as_of: AsOf, *, is_short: bool
) -> Sequence[StoredAd]:
    """Return the ads of `read_outlines` whole."""
    outlines = read_outlines(connection, query, as_of, is_short=is_short)
    return read_full_ads(connection, query.domain, outlines)


def look_up(connection: Connection, typed: str, count: int) -> Results:
    """Return what has these words: domains, advertisers and at most `count` ads."""
    return look_up_words(connection, SearchWords.parse(typed), count)


NEW_AFTER = f"greatest({CHECKED_ON} - {RECENT_PERIOD.days}, {_TAKEN_DOWN_ON})"
"""Likewise `AsOf.recent`."""


def searchable(*texts: str | None) -> str:
    """Return the words of an ad as search has them, without placeholders."""
    return " ".join(word for text in texts if text for word in index_words(text))


def without_hidden(advertisers: str) -> str:
    """Return the SQL of a JSON list without hidden advertisers, as every stored answer is."""
    return f"without_hidden({advertisers})"
