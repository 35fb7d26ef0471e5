"""Count the ads that match a period or platform filter, and the ads that lack the data for it.

Ad lists use this to warn that results may be incomplete: some ads have no dates, and an ad's
platforms are known only after an extra search of Google's ad archive. To stay fast on large
domains, periods are counted from `ad_days` (how many ads started and ended on each day, with
unknown dates under '-infinity'), and platforms only among the ads covered by such a search.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date

from sqlalchemy import Connection

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.catalogue.absence import describe_absence, read_absences
from ppcfetch.catalogue.figures import ALL_ADVERTISERS, AsOf, Shown, read_figures
from ppcfetch.catalogue.period import MAX_SCANNED_ADS, in_period_sql
from ppcfetch.catalogue.read_ads import ad_filter_sql, format_codes, from_content_sql
from ppcfetch.catalogue.views import DomainQuery, PlacementAbsence
from ppcfetch.catalogue.words import describe_gaps
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class Coverage:
    """How many ads match a query's filters, and how complete that count is."""

    matching: int
    ads: int
    """The number of ads that match if the platform filter is ignored."""
    known: int | None = None
    """With a platform filter: for how many of `ads` we know whether they were shown there."""
    undated: int = 0
    """With a period: how many ads of the selected format and advertiser lack a date."""
    is_cut: bool = False
    """Whether there may be more `ads` than were counted."""
    absences: tuple[PlacementAbsence, ...] = ()
    """Counts of the ads that are known not to have been shown in the country or on the platform."""

    @property
    def gaps(self) -> list[str]:
        """Sentences for the user on why the filtered list may be inaccurate."""
        platform = None if self.known is None else (self.known, self.ads)
        return [
            *describe_gaps(self.undated, platform=platform),
            *map(describe_absence, self.absences),
        ]


def read_coverage(connection: Connection, query: DomainQuery, as_of: AsOf) -> Coverage:
    """Count the ads that match a query, ignoring its country and landing page filters."""
    by_format, is_cut = count_by_format(connection, query, as_of)
    ad_count = sum(
        count for ad_format, count in by_format.items() if query.format in {None, ad_format}
    )
    undated = count_undated(connection, query)
    if query.platform is None:
        return Coverage(ad_count, ad_count, None, undated, is_cut)
    # The answer for an ad is `known` if it was seen on the platform, or searched for (`looked_up`).
    statement = t"""
        SELECT count(*) FILTER (WHERE CAST({query.platform} AS text) = ANY(platforms)) AS matching,
            count(*) AS known
        FROM {from_content_sql(query, as_of)}
            AND CAST({query.platform} AS text) = ANY(platforms || looked_up)
    """
    row = run_sql(connection, statement).one()
    absences = read_absences(connection, query, as_of)
    return Coverage(row.matching, max(ad_count, row.known), row.known, undated, is_cut, absences)


def count_by_format(
    connection: Connection, query: DomainQuery, as_of: AsOf
) -> tuple[Mapping[AdFormat, int], bool]:
    """Count the ads that match the query's time and advertiser filters.

    Return the counts by format, and whether counting stopped at the scan limit.
    """
    advertiser_id = query.advertiser_id or ALL_ADVERTISERS
    # The time filters are a date range (`period`), a category (`shown`) and a past day (`on`).
    if not query.period:
        figures = read_figures(connection, query.domain, as_of, advertiser_id)
        return {ad_format: counts.of(query.shown) for ad_format, counts in figures.items()}, False
    if query.shown is Shown.ALL and query.on is None:
        first, last = query.period.first or date.min, query.period.last or date.max
        # Per format: the ads that started by the period's end, minus those that ended before its
        # start. This is exact, because no ad both starts after a period and ends before it.
        statement = t"""
            SELECT format, CAST(
                coalesce(sum(started) FILTER (WHERE day <= {last}), 0)
                    - coalesce(sum(ended) FILTER (WHERE day < {first} AND day > '-infinity'), 0)
            AS bigint) AS ads
            FROM ad_days WHERE domain = {query.domain.name} AND advertiser_id = {advertiser_id}
            GROUP BY format
        """
        rows = run_sql(connection, statement).all()
        is_cut = False
    else:
        # The daily counters cannot combine a period with another time filter, so scan the ads.
        without_period = DomainQuery(query.domain, query.shown, advertiser_id=query.advertiser_id)
        # Per format: the ads in the period, among a limited number of scanned ads.
        statement = t"""
            SELECT format, count(*) FILTER (WHERE {in_period_sql(query.period)}) AS ads,
                count(*) AS looked_at
            FROM (
                SELECT * FROM ads
                WHERE domain = {query.domain.name} AND {ad_filter_sql(without_period, as_of)}
                LIMIT {MAX_SCANNED_ADS + 1:literal}
            ) ads
            GROUP BY format
        """
        rows = run_sql(connection, statement).all()
        is_cut = sum(row.looked_at for row in rows) > MAX_SCANNED_ADS
    return {FORMATS_BY_CODE.get(row.format, AdFormat.UNKNOWN): row.ads for row in rows}, is_cut


def count_undated(connection: Connection, query: DomainQuery) -> int:
    """Count the ads of the query's format and advertiser that lack a date; 0 without a period."""
    if not query.period:
        return 0
    advertiser_id = query.advertiser_id or ALL_ADVERTISERS
    formats = format_codes(query.format)
    # Ads without a first date (`started`), plus ads without a last date (`ended`), minus ads that
    # lack both. The CASE skips that last count unless both kinds exist. An empty ID means all.
    statement = t"""
        SELECT CAST(CASE WHEN sum(started) > 0 AND sum(ended) > 0
            THEN sum(started) + sum(ended) - (
                SELECT count(*) FROM ads
                WHERE domain = {query.domain.name} AND format = ANY(CAST({formats} AS smallint[]))
                    AND last_shown IS NULL AND first_shown IS NULL
                    AND {advertiser_id} IN ('', advertiser_id)
            )
            ELSE coalesce(sum(started) + sum(ended), 0)
        END AS bigint)
        FROM ad_days
        WHERE domain = {query.domain.name} AND advertiser_id = {advertiser_id} AND day = '-infinity'
            AND format = ANY(CAST({formats} AS smallint[]))
    """
    count: int = run_sql(connection, statement).scalar_one()
    return count
