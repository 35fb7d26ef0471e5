"""`Catalogue`, through which the site and the CLI read stored domains, advertisers and ads.

For example, the view of a domain's page calls `catalogue.domain_page(query)`. Most methods only
open a database snapshot and call a function of this package. Nothing here writes; checks store the
ads.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from typing import Concatenate, overload

from sqlalchemy import Connection, Engine

from ppcfetch.catalogue.ads import list_ads
from ppcfetch.catalogue.coverage import Coverage, read_coverage
from ppcfetch.catalogue.domain_page import fill_domain_page, largest_advertisers
from ppcfetch.catalogue.export import ExportSelection, FileFormat, export_ads, export_gaps
from ppcfetch.catalogue.pages.ad import AdPage, read_ad
from ppcfetch.catalogue.pages.advertiser import AdvertiserPage, read_advertiser
from ppcfetch.catalogue.progress import read_progress, read_progress_with_preview_count
from ppcfetch.catalogue.running import read_as_of_for
from ppcfetch.catalogue.views import (
    AdList,
    AdQuery,
    CatalogueTotals,
    DomainPage,
    DomainQuery,
    DomainSummary,
)
from ppcfetch.catalogue.words import UNKNOWN_FILTER_REFUSAL, describe_gaps
from ppcfetch.checks.lifecycle.check import Check
from ppcfetch.checks.lifecycle.postgres.checks import find_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.infrastructure.database.snapshot import snapshot
from ppcfetch.infrastructure.database.sql import run_sql

SUMMARY_ADVERTISERS = 100


_EXACT_COUNT_LIMIT = 50_000
"""Tables with fewer rows are counted exactly."""


class Read:
    """Like `Catalogue.read`, but every call uses the same open snapshot."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def __call__[**P, R](
        self,
        query_function: Callable[Concatenate[Connection, P], R],
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> R:
        """Run a query function: `read(f, x)` returns `f(connection, x)`."""
        return query_function(self._connection, *args, **kwargs)


class Catalogue:
    """Read-only queries. Each call uses one database snapshot, so its numbers are consistent.

    `lease` is how long a worker may go without a heartbeat before progress reports count it as
    gone. `window` is how many of a domain's newest ads a page loads at a time.
    Raises: DatabaseUnavailable from every method.
    """

    def __init__(
        self, engine: Engine, lease: timedelta = timedelta(seconds=60), window: int = 300
    ) -> None:
        self._engine = engine
        self._lease = lease
        self._window = window

    def read[**P, R](
        self,
        query_function: Callable[Concatenate[Connection, P], R],
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> R:
        """Run a query function in one snapshot: `read(f, x)` returns `f(connection, x)`."""
        with snapshot(self._engine) as connection:
            return query_function(connection, *args, **kwargs)

    @contextmanager
    def snapshot(self) -> Iterator[Read]:
        """Open one snapshot for several query functions, which then share the facts they read.

        Call no service inside the block. If every thread waited for a second connection, the pool
        would have none to give.
        """
        with snapshot(self._engine) as connection:
            yield Read(connection)

    def domain_page(self, query: DomainQuery, *, outlined: bool = False) -> DomainPage:
        """Return the data for a domain's page, with the newest ads that match the query.

        `outlined` is faster: further ads come only as lightweight `MatchingAds.outlines`.
        """
        query = replace(query, advertiser_id=_replace_nul(query.advertiser_id))
        with snapshot(self._engine) as connection:
            page = read_progress_with_preview_count(connection, query.domain, self._lease)
            if not page.ads:
                return page
            return fill_domain_page(connection, page, query, self._window, outlined=outlined)

    def ads(self, query: AdQuery, limit: int) -> AdList:
        """Return one page of all ads of a domain. An invalid page token is ignored."""
        query = replace(query, advertiser_id=_replace_nul(query.advertiser_id))
        with snapshot(self._engine) as connection:
            return list_ads(connection, query, limit)

    def coverage(self, query: DomainQuery) -> Coverage:
        """Count the matching ads, and how many have the dates and platforms to filter by."""
        query = replace(query, advertiser_id=_replace_nul(query.advertiser_id))
        with snapshot(self._engine) as connection:
            as_of = read_as_of_for(connection, query.domain, query.shown)
            return read_coverage(connection, query, as_of)

    def export(self, selection: ExportSelection, file_format: FileFormat) -> Iterator[bytes]:
        """Stream a file with the selected ads in chunks, however many there are."""
        selection = replace(selection, advertiser_id=_replace_nul(selection.advertiser_id))
        return export_ads(self._engine, selection, file_format)

    def export_gaps(self, selections: Iterable[ExportSelection]) -> Sequence[str]:
        """Return warnings about ads that lack the dates or platforms that exports filter by.

        Raises: NotAllowedNow if the platform is known for no ad, so that the file would be empty.
        """
        ads = known_ads = undated = 0
        for selection in selections:
            if not (selection.period or selection.platform):
                continue
            gaps = export_gaps(self._engine, selection)
            ads += gaps.ads
            if selection.platform:
                known_ads += gaps.known
            else:
                known_ads += gaps.ads  # Without a platform filter, no ad causes that warning.
            if selection.period:
                undated += gaps.undated
        if ads and not known_ads:
            raise NotAllowedNow(UNKNOWN_FILTER_REFUSAL)
        return describe_gaps(undated, platform=(known_ads, ads))

    def progress(self, domain: DomainName) -> DomainPage:
        """Return the part of a domain's page that changes during a check. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            return _require_known(read_progress_with_preview_count(connection, domain, self._lease))

    def require_checked(self, domain: DomainName) -> None:
        """Raise NotFound unless a check has found a target's ads, or has found that it has none."""
        page = self.state(domain)
        if page.ads or page.last_complete:
            return
        # The checks of domains may have found an advertiser's ads.
        if domain.advertiser_id and self.advertiser(domain.name).ads:
            return
        _require_known(page)  # Its message is more helpful if nobody has asked for a check.
        raise NotFound(f"no check of {domain} has had a result yet")

    def state(self, domain: DomainName) -> DomainPage:
        """Like `progress`, but cheaper, as it counts no previews. It accepts unknown domains."""
        return self.read(read_progress, domain, self._lease)

    def ad(
        self, advertiser_id: str, creative_id: str, stored_under: DomainName | None = None
    ) -> AdPage:
        """Return an ad with every domain that it leads to. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            return read_ad(
                connection, _replace_nul(advertiser_id), _replace_nul(creative_id), stored_under
            )

    def picture(self, digest: bytes) -> bytes:
        """Return the picture of an ad as WebP. Raises: NotFound."""
        # Only pictures in use are served. Hiding an advertiser's name detaches a picture from its
        # ads immediately, but the picture itself is deleted later. OFFSET 0 makes each test a
        # look-up of this one picture, whatever the planner estimates.
        query = t"""
            SELECT body FROM pictures WHERE hash = {digest} AND (
                EXISTS (SELECT FROM ad_content WHERE picture = pictures.hash OFFSET 0)
                OR EXISTS (SELECT FROM earlier_pictures WHERE picture = pictures.hash OFFSET 0)
                OR EXISTS (SELECT FROM report_pictures WHERE picture = pictures.hash OFFSET 0)
            )
        """
        with snapshot(self._engine) as connection:
            body: bytes | None = run_sql(connection, query).scalar()
        if body is None:
            raise NotFound("there is no such picture")
        return body

    def advertiser(self, advertiser_id: str) -> AdvertiserPage:
        """Return an advertiser and the domains that it pays for. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            return read_advertiser(connection, _replace_nul(advertiser_id))

    def check(self, check_id: int) -> Check:
        """Return a check by its ID. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            check = find_check(connection, check_id)
        if check is None:
            raise NotFound(f"there is no check {check_id}")
        return check

    def counts(self) -> CatalogueTotals:
        """Return how much is stored altogether. Large numbers are estimates."""
        return self.read(_read_totals)

    def summary(self, domain: DomainName) -> DomainSummary:
        """Return the domain's number of ads and its largest advertisers. Raises: NotFound."""
        with snapshot(self._engine) as connection:
            page = _require_known(read_progress_with_preview_count(connection, domain, self._lease))
            largest = largest_advertisers(connection, domain, SUMMARY_ADVERTISERS)
        return DomainSummary(page.ads, largest)


def _read_totals(connection: Connection) -> CatalogueTotals:
    # The table `domains` also has rows for advertisers that were checked by themselves.
    is_domain = is_domain_sql(t"domain")
    # Small tables are counted. For large ones the planner's estimate, `reltuples`, is good enough.
    query = t"""
        WITH estimated AS MATERIALIZED (
            SELECT
                (SELECT reltuples FROM pg_class WHERE oid = CAST('domains' AS regclass)) AS domains,
                (SELECT reltuples FROM pg_class WHERE oid = CAST('advertisers' AS regclass))
                    AS advertisers,
                (
                    -- If the table is partitioned, only the partitions have an estimate.
                    SELECT sum(greatest(reltuples, 0)) FROM pg_class
                    WHERE relkind = 'r' AND (oid = CAST('ads' AS regclass) OR oid IN (
                        SELECT inhrelid FROM pg_inherits WHERE inhparent = CAST('ads' AS regclass)
                    ))
                ) AS ads
        )
        SELECT
            CASE WHEN estimated.domains < {_EXACT_COUNT_LIMIT}
                THEN (SELECT count(*) FROM domains WHERE {is_domain})
                ELSE estimated.domains
            END AS domains,
            CASE WHEN estimated.advertisers < {_EXACT_COUNT_LIMIT}
                THEN (SELECT count(*) FROM advertisers)
                ELSE estimated.advertisers
            END AS advertisers,
            -- Each domain stores its number of ads, so the exact total is cheap for few domains.
            CASE WHEN estimated.domains < {_EXACT_COUNT_LIMIT}
                THEN (SELECT coalesce(sum(ads), 0) FROM domains WHERE {is_domain})
                ELSE estimated.ads
            END AS ads
        FROM estimated
    """
    row = run_sql(connection, query).one()
    return CatalogueTotals(
        domains=int(row.domains), advertisers=int(row.advertisers), ads=int(row.ads)
    )


def _require_known(page: DomainPage) -> DomainPage:
    if not page.is_looked_up:
        raise NotFound(f"nobody has looked up {page.domain} yet")
    return page


@overload
def _replace_nul(text: str) -> str: ...
@overload
def _replace_nul(text: str | None) -> str | None: ...
def _replace_nul(text: str | None) -> str | None:
    """Replace NUL characters, which PostgreSQL rejects, so that such an ID just finds nothing."""
    if text is None:
        return None
    return text.replace("\0", "\N{REPLACEMENT CHARACTER}")
