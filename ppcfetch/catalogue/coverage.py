"""Count the ads that match a period or platform filter, and the ads that lack the data for it.

Ad lists use this to warn that results may be incomplete: some ads have no dates, and an ad's
platforms are known only after an extra search of Google's ad archive. To stay fast on large
domains, periods are counted from `ad_days` (how many ads started and ended on each day, with
unknown dates under '-infinity'), and platforms only among the ads covered by such a search.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.catalogue.absence import describe_absence, read_absences
from ppcfetch.catalogue.figures import ALL_ADVERTISERS, AsOf, Shown, read_figures
from ppcfetch.catalogue.period import IN_PERIOD_SQL, MAX_SCANNED_ADS
from ppcfetch.catalogue.read_ads import FROM_CONTENT_SQL, ad_filter_sql, format_codes
from ppcfetch.catalogue.views import DomainQuery, PlacementAbsence
from ppcfetch.catalogue.words import describe_gaps

# Per format: the ads that started by the period's end, minus those that ended before its start.
# This is exact, because no ad both starts after a period and ends before it.
_COUNT_IN_PERIOD = text("""
SELECT format, CAST(
    coalesce(sum(started) FILTER (WHERE day <= :last), 0)
        - coalesce(sum(ended) FILTER (WHERE day < :first AND day > '-infinity'), 0)
AS bigint) AS ads
FROM ad_days WHERE domain = :domain AND advertiser_id = :advertiser
GROUP BY format
""")

# Per format: the ads in the period, among a limited number of scanned ads.
_SCAN_FOR_PERIOD = f"""
SELECT format, count(*) FILTER (WHERE {IN_PERIOD_SQL}) AS ads, count(*) AS looked_at
FROM (SELECT * FROM ads WHERE domain = :domain AND {{conditions}} LIMIT {MAX_SCANNED_ADS + 1}) ads
GROUP BY format
"""  # noqa: S608 -- our own text

# Ads without a first date (`started`), plus ads without a last date (`ended`), minus ads that lack
# both. The CASE skips that last count unless both kinds exist. An empty :advertiser means all.
_COUNT_UNDATED = text("""
SELECT CAST(CASE WHEN sum(started) > 0 AND sum(ended) > 0
    THEN sum(started) + sum(ended) - (
        SELECT count(*) FROM ads
        WHERE domain = :domain AND format = ANY(CAST(:formats AS smallint[]))
            AND last_shown IS NULL AND first_shown IS NULL AND :advertiser IN ('', advertiser_id)
    )
    ELSE coalesce(sum(started) + sum(ended), 0)
END AS bigint)
FROM ad_days
WHERE domain = :domain AND advertiser_id = :advertiser AND day = '-infinity'
    AND format = ANY(CAST(:formats AS smallint[]))
""")

# The answer for an ad is `known` if it was seen on the platform, or searched for (`looked_up`).
_COUNT_ON_PLATFORM = f"""
SELECT count(*) FILTER (WHERE CAST(:platform AS text) = ANY(platforms)) AS matching,
    count(*) AS known
FROM {FROM_CONTENT_SQL} AND CAST(:platform AS text) = ANY(platforms || looked_up)
"""  # noqa: S608 -- our own text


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
    conditions, parameters = ad_filter_sql(query, as_of)
    statement = text(_COUNT_ON_PLATFORM.format(conditions=conditions))
    row = connection.execute(statement, {**parameters, "platform": query.platform}).one()
    absences = read_absences(connection, query, as_of)
    return Coverage(row.matching, max(ad_count, row.known), row.known, undated, is_cut, absences)


def count_by_format(
    connection: Connection, query: DomainQuery, as_of: AsOf
) -> tuple[Mapping[AdFormat, int], bool]:
    """Count the ads that match the query's time and advertiser filters.

    Return the counts by format, and whether counting stopped at the scan limit.
    """
    # The time filters are a date range (`period`), a category (`shown`) and a past day (`on`).
    if not query.period:
        figures = read_figures(connection, query.domain, as_of, _counter_key(query)["advertiser"])
        return {ad_format: counts.of(query.shown) for ad_format, counts in figures.items()}, False
    if query.shown is Shown.ALL and query.on is None:
        days = {"first": query.period.first or date.min, "last": query.period.last or date.max}
        rows = connection.execute(_COUNT_IN_PERIOD, {**_counter_key(query), **days}).all()
        is_cut = False
    else:
        # The daily counters cannot combine a period with another time filter, so scan the ads.
        without_period = DomainQuery(query.domain, query.shown, advertiser_id=query.advertiser_id)
        conditions, parameters = ad_filter_sql(without_period, as_of)
        statement = text(_SCAN_FOR_PERIOD.format(conditions=conditions))
        rows = connection.execute(statement, {**parameters, **query.period.values}).all()
        is_cut = sum(row.looked_at for row in rows) > MAX_SCANNED_ADS
    return {FORMATS_BY_CODE.get(row.format, AdFormat.UNKNOWN): row.ads for row in rows}, is_cut


def count_undated(connection: Connection, query: DomainQuery) -> int:
    """Count the ads of the query's format and advertiser that lack a date; 0 without a period."""
    parameters = {**_counter_key(query), "formats": format_codes(query.format)}
    return connection.execute(_COUNT_UNDATED, parameters).scalar_one() if query.period else 0


def _counter_key(query: DomainQuery) -> dict[str, str]:
    return {"domain": query.domain.name, "advertiser": query.advertiser_id or ALL_ADVERTISERS}
