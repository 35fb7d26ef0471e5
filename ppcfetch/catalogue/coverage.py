"""Count the ads that match a period or platform filter, and the ads that lack the data for it.

A user filters a domain's 500 ads by the platform YouTube, and gets 12. But an ad's platforms are
known only after an extra search of Google's ad archive, which may have covered just 200 of the ads.
Likewise, some ads have no dates to compare with a period. Lists of ads use a `Coverage` to warn of
such gaps.

To stay fast on large domains, periods are counted from the table `ad_days`. It says how many ads
`started` and `ended` on each day, and has unknown dates under the day '-infinity'.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Any

from sqlalchemy import Connection, Row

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
        known_of_all = None
        if self.known is not None:
            known_of_all = (self.known, self.ads)
        sentences = list(describe_gaps(self.undated, platform=known_of_all))
        for absence in self.absences:
            sentences.append(describe_absence(absence))
        return sentences


def read_coverage(connection: Connection, query: DomainQuery, as_of: AsOf) -> Coverage:
    """Count the ads that match a query, ignoring its country and landing page filters."""
    by_format, is_cut = count_by_format(connection, query, as_of)
    if query.format is None:
        ad_count = sum(by_format.values())
    else:
        ad_count = by_format.get(query.format, 0)
    undated = count_undated(connection, query)
    if query.platform is None:
        return Coverage(matching=ad_count, ads=ad_count, undated=undated, is_cut=is_cut)

    platform = t"CAST({query.platform} AS text)"
    count_on_platform = t"""
        SELECT count(*) FILTER (WHERE {platform} = ANY(platforms)) AS matching,
            count(*) AS known
        FROM {from_content_sql(query, as_of)}  -- This ends in a WHERE clause.
            -- The ad was seen on the platform, or a search of that platform has covered it.
            AND {platform} = ANY(platforms || looked_up)
    """
    counts = run_sql(connection, count_on_platform).one()
    return Coverage(
        matching=counts.matching,
        ads=max(ad_count, counts.known),
        known=counts.known,
        undated=undated,
        is_cut=is_cut,
        absences=read_absences(connection, query, as_of),
    )


def count_by_format(
    connection: Connection, query: DomainQuery, as_of: AsOf
) -> tuple[Mapping[AdFormat, int], bool]:
    """Count the ads that match the query's time and advertiser filters.

    Return the counts by format, and whether counting stopped at the scan limit.
    """
    # The time filters are a date range (`period`), a category (`shown`) and a past day (`on`).
    if not query.period:
        advertiser_id = query.advertiser_id or ALL_ADVERTISERS
        figures = read_figures(connection, query.domain, as_of, advertiser_id)
        return {ad_format: counts.of(query.shown) for ad_format, counts in figures.items()}, False
    if query.shown is Shown.ALL and query.on is None:
        return _count_period_from_counters(connection, query), False
    # The daily counters cannot combine a period with another time filter.
    return _count_period_by_scan(connection, query, as_of)


def _count_period_from_counters(
    connection: Connection, query: DomainQuery
) -> Mapping[AdFormat, int]:
    advertiser_id = query.advertiser_id or ALL_ADVERTISERS
    first_day = query.period.first or date.min
    last_day = query.period.last or date.max
    # Per format: the ads that started by the period's end, minus those that ended before its start.
    # This is exact, because no ad both starts after a period and ends before it.
    count_ads = t"""
        SELECT format, CAST(
            coalesce(sum(started) FILTER (WHERE day <= {last_day}), 0)
                - coalesce(sum(ended) FILTER (WHERE day < {first_day} AND day > '-infinity'), 0)
        AS bigint) AS ads
        FROM ad_days
        WHERE domain = {query.domain.name} AND advertiser_id = {advertiser_id}
        GROUP BY format
    """
    return _ads_by_format(run_sql(connection, count_ads).all())


def _count_period_by_scan(
    connection: Connection, query: DomainQuery, as_of: AsOf
) -> tuple[Mapping[AdFormat, int], bool]:
    """Scan a limited number of ads that pass the other filters, and count those in the period."""
    without_period = DomainQuery(query.domain, query.shown, advertiser_id=query.advertiser_id)
    count_ads = t"""
        SELECT format, count(*) FILTER (WHERE {in_period_sql(query.period)}) AS ads,
            count(*) AS scanned
        FROM (
            SELECT * FROM ads
            WHERE domain = {query.domain.name} AND {ad_filter_sql(without_period, as_of)}
            LIMIT {MAX_SCANNED_ADS + 1:literal}
        ) ads
        GROUP BY format
    """
    rows = run_sql(connection, count_ads).all()
    is_cut = sum(row.scanned for row in rows) > MAX_SCANNED_ADS
    return _ads_by_format(rows), is_cut


def _ads_by_format(rows: Sequence[Row[Any]]) -> Mapping[AdFormat, int]:
    return {FORMATS_BY_CODE.get(row.format, AdFormat.UNKNOWN): row.ads for row in rows}


@dataclass(frozen=True, slots=True)
class StartedAds:
    """How many ads were first shown in a period."""

    by_format: Mapping[AdFormat, int]
    """Formats without such ads are left out."""
    undated: int
    """The ads whose first day is unknown. They are in no other count."""

    @property
    def total(self) -> int:
        """The ads of all formats."""
        return sum(self.by_format.values())


def count_started(connection: Connection, query: DomainQuery) -> StartedAds:
    """Count the ads of the query's format and advertiser that were first shown in its period."""
    first_day = query.period.first or date.min
    last_day = query.period.last or date.max
    count_ads = t"""
        SELECT format,
            CAST(sum(started) FILTER (WHERE day > '-infinity') AS bigint) AS ads,
            CAST(sum(started) FILTER (WHERE day = '-infinity') AS bigint) AS undated
        FROM ad_days
        WHERE domain = {query.domain.name}
            AND advertiser_id = {query.advertiser_id or ALL_ADVERTISERS}
            AND format = ANY(CAST({format_codes(query.format)} AS smallint[]))
            AND (day BETWEEN {first_day} AND {last_day} OR day = '-infinity')
        GROUP BY format
        ORDER BY format
    """
    rows = run_sql(connection, count_ads).all()
    by_format = _ads_by_format([row for row in rows if row.ads])
    return StartedAds(by_format, undated=sum(row.undated or 0 for row in rows))


def count_undated(connection: Connection, query: DomainQuery) -> int:
    """Count the ads of the query's format and advertiser that lack a date; 0 without a period."""
    if not query.period:
        return 0
    advertiser_id = query.advertiser_id or ALL_ADVERTISERS
    formats = format_codes(query.format)
    # The counters of the day '-infinity' say how many ads lack a first date (`started`), and how
    # many lack a last date (`ended`). An ad that lacks both is in both counters.
    count_lacking_both = t"""
        SELECT count(*) FROM ads
        WHERE domain = {query.domain.name} AND format = ANY(CAST({formats} AS smallint[]))
            AND last_shown IS NULL AND first_shown IS NULL
            AND {advertiser_id} IN ('', advertiser_id)  -- An empty ID matches all advertisers.
    """
    count_lacking_either = t"""
        SELECT CAST(CASE
            WHEN sum(started) > 0 AND sum(ended) > 0
                THEN sum(started) + sum(ended) - ({count_lacking_both})
            -- No ad can be in both counters, so the table of ads need not be read.
            ELSE coalesce(sum(started) + sum(ended), 0)
        END AS bigint)
        FROM ad_days
        WHERE domain = {query.domain.name} AND advertiser_id = {advertiser_id} AND day = '-infinity'
            AND format = ANY(CAST({formats} AS smallint[]))
    """
    count: int = run_sql(connection, count_lacking_either).scalar_one()
    return count
