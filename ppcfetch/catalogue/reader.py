"""The catalogue: each call reads from one snapshot, and nothing is ever written."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Concatenate, ParamSpec, TypeVar, overload

from sqlalchemy import Connection, Engine, text

from ppcfetch.catalogue.ads import list_ads
from ppcfetch.catalogue.coverage import Coverage, read_coverage
from ppcfetch.catalogue.domain_page import largest_advertisers, read_details
from ppcfetch.catalogue.export import FileFormat, Selection, export_ads, export_gaps
from ppcfetch.catalogue.pages.ad import AdPage, read_ad
from ppcfetch.catalogue.pages.advertiser import AdvertiserPage, read_advertiser
from ppcfetch.catalogue.progress import FETCH, read_progress, read_state
from ppcfetch.catalogue.running import read_as_of_for
from ppcfetch.catalogue.views import (
    AdList,
    AdQuery,
    Counts,
    DomainPage,
    DomainQuery,
    DomainSummary,
)
from ppcfetch.catalogue.words import describe_gaps
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.errors import NotFound
from ppcfetch.fetching.refresh.fetch import Fetch
from ppcfetch.fetching.refresh.postgres.fetches import fetch_of
from ppcfetch.infrastructure.database.snapshot import snapshot

P = ParamSpec("P")
R = TypeVar("R")

SUMMARY_ADVERTISERS = 100

# Small tables are counted. For large ones the planner's estimate is good enough; in a partitioned
# table only the partitions have one.
_DOMAINS = f"domains WHERE {is_domain_sql('domain')}"
_COUNTS = text(f"""
WITH guessed AS MATERIALIZED (
    SELECT
        (SELECT reltuples FROM pg_class WHERE oid = CAST('domains' AS regclass)) AS domains,
        (SELECT reltuples FROM pg_class WHERE oid = CAST('advertisers' AS regclass)) AS advertisers,
        (
            SELECT sum(greatest(reltuples, 0)) FROM pg_class
            WHERE relkind = 'r' AND (oid = CAST('ads' AS regclass) OR oid IN (
                SELECT inhrelid FROM pg_inherits WHERE inhparent = CAST('ads' AS regclass)
            ))
        ) AS ads
)
SELECT
    CASE WHEN domains < :small
        THEN (SELECT count(*) FROM {_DOMAINS}) ELSE domains END AS domains,
    CASE WHEN advertisers < :small
        THEN (SELECT count(*) FROM advertisers) ELSE advertisers END AS advertisers,
    CASE WHEN domains < :small
        THEN (SELECT coalesce(sum(ads), 0) FROM {_DOMAINS}) ELSE ads END AS ads
FROM guessed
""")  # noqa: S608 -- our own names

# Hiding a name takes a picture from its ads at once. Only a later sweep deletes it.
_PICTURE = text("""
SELECT body FROM pictures WHERE hash = :hash AND (
    EXISTS (SELECT FROM ad_content WHERE picture = pictures.hash OFFSET 0)
    OR EXISTS (SELECT FROM earlier_pictures WHERE picture = pictures.hash OFFSET 0)
    OR EXISTS (SELECT FROM report_pictures WHERE picture = pictures.hash OFFSET 0)
)
""")

_SMALL = 50_000
"""Tables with fewer rows are counted."""


class Catalogue:
    """What the site and the commands read. The figures of one call always agree with each other.

    A worker that was silent for longer than a lease counts as gone. Pages look at no more than
    `window` ads of a domain at once.
    Raises: DatabaseUnavailable from every method.
    """

    def __init__(
        self, engine: Engine, lease: timedelta = timedelta(seconds=60), window: int = 300
    ) -> None:
        self._engine = engine
        self._lease = lease
        self._window = window

    def read(
        self, look: Callable[Concatenate[Connection, P], R], *args: P.args, **kwargs: P.kwargs
    ) -> R:
        """Return what a function of this subject finds in one snapshot."""
        with snapshot(self._engine) as connection:
            return look(connection, *args, **kwargs)

    def domain_page(self, query: DomainQuery, *, outlined: bool = False) -> DomainPage:
        """Return a domain's page with its newest ads that match.

        If `outlined`, the other ads that were read are only in `Choice.outlines`, which is quicker.
        """
        query = replace(query, advertiser_id=_storable(query.advertiser_id))
        with snapshot(self._engine) as connection:
            page = read_progress(connection, query.domain, self._lease)
            if not page.ads:
                return page
            return read_details(connection, page, query, self._window, outlined=outlined)

    def ads(self, query: AdQuery, limit: int) -> AdList:
        """Return one page of all ads of a domain. An invalid page token is ignored."""
        query = replace(query, advertiser_id=_storable(query.advertiser_id))
        with snapshot(self._engine) as connection:
            return list_ads(connection, query, limit)

    def coverage(self, query: DomainQuery) -> Coverage:
        """Return how many ads a list has, and for how many its period and platform are known."""
        query = replace(query, advertiser_id=_storable(query.advertiser_id))
        with snapshot(self._engine) as connection:
            as_of = read_as_of_for(connection, query.domain, query.shown)
            return read_coverage(connection, query, as_of)

    def export(self, selection: Selection, file_format: FileFormat) -> Iterator[bytes]:
        """Yield a file with ads in parts, however many there are."""
        selection = replace(selection, advertiser_id=_storable(selection.advertiser_id))
        return export_ads(self._engine, selection, file_format)

    def export_gaps(self, selections: Iterable[Selection]) -> Sequence[str]:
        """Return, in sentences, for how many ads the filters of some exports are not known."""
        ads = known = undated = 0
        for one in selections:
            if one.period or one.platform:
                found = export_gaps(self._engine, one)
                ads, known = ads + found.ads, known + (found.known if one.platform else found.ads)
                undated += found.undated if one.period else 0
        return describe_gaps(undated, platform=(known, ads))

    def progress(self, domain: DomainName) -> DomainPage:
        """Return the part of that page that changes while a fetch runs. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            return _known(read_progress(connection, domain, self._lease))

    def state(self, domain: DomainName) -> DomainPage:
        """Return just enough of that page to know whether it has changed, also if it is unknown."""
        return self.read(read_state, domain, self._lease)

    def ad(self, advertiser_id: str, creative_id: str) -> AdPage:
        """Return an ad with every domain that it leads to. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            return read_ad(connection, _storable(advertiser_id), _storable(creative_id))

    def picture(self, digest: bytes) -> bytes:
        """Return the picture of an ad as WebP. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            found: bytes | None = connection.scalar(_PICTURE, {"hash": digest})
        if found is None:
            raise NotFound("there is no such picture")
        return found

    def advertiser(self, advertiser_id: str) -> AdvertiserPage:
        """Return an advertiser and the domains that it pays for. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            return read_advertiser(connection, _storable(advertiser_id))

    def fetch(self, fetch_id: int) -> Fetch:
        """Return one fetch. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            row = connection.execute(FETCH, {"id": fetch_id}).one_or_none()
        if row is None:
            raise NotFound(f"there is no fetch {fetch_id}")
        return fetch_of(row)

    def counts(self) -> Counts:
        """Return how much is stored altogether. Large numbers are estimates."""
        with snapshot(self._engine) as connection:
            row = connection.execute(_COUNTS, {"small": _SMALL}).one()
        return Counts(domains=int(row.domains), advertisers=int(row.advertisers), ads=int(row.ads))

    def summary(self, domain: DomainName) -> DomainSummary:
        """Return the domain's number of ads and its largest advertisers. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            page = _known(read_progress(connection, domain, self._lease))
            largest = largest_advertisers(connection, domain, SUMMARY_ADVERTISERS)
        return DomainSummary(page.ads, largest)


def _known(page: DomainPage) -> DomainPage:
    if not page.known:
        raise NotFound(f"nobody has looked up {page.domain} yet")
    return page


@overload
def _storable(text: str) -> str: ...
@overload
def _storable(text: str | None) -> str | None: ...
def _storable(text: str | None) -> str | None:
    """Return the text without the character that PostgreSQL refuses, so that it finds nothing."""
    return text and text.replace("\0", "\N{REPLACEMENT CHARACTER}")
