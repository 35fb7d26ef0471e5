"""How many ads a period and a platform leave, and for how many ads each of them is known.

A period is counted from the counters of days, and a platform among the ads that were looked up. So
ads that are only stored add nothing to the cost.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMATS
from ppcfetch.catalogue.absence import describe_absence, read_absences
from ppcfetch.catalogue.figures import ALL_ADVERTISERS, AsOf, Shown, read_figures
from ppcfetch.catalogue.period import LOOKED_AT, OVERLAPS
from ppcfetch.catalogue.read_ads import FROM_CONTENT, conditions_of, format_codes
from ppcfetch.catalogue.views import Absence, DomainQuery
from ppcfetch.catalogue.words import describe_gaps

# No ad both starts after a period and ends before it.
_IN_PERIOD = text("""
SELECT format, CAST(
    coalesce(sum(started) FILTER (WHERE day <= :last), 0)
        - coalesce(sum(ended) FILTER (WHERE day < :first AND day > '-infinity'), 0)
AS bigint) AS ads
FROM ad_days WHERE domain = :domain AND advertiser_id = :advertiser
GROUP BY format
""")

_SOME_IN_PERIOD = f"""
SELECT format, count(*) FILTER (WHERE {OVERLAPS}) AS ads, count(*) AS looked_at
FROM (SELECT * FROM ads WHERE domain = :domain AND {{chosen}} LIMIT {LOOKED_AT + 1}) ads
GROUP BY format
"""  # noqa: S608 -- our own text

_UNDATED = text("""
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

_ON_PLATFORM = f"""
SELECT count(*) FILTER (WHERE CAST(:platform AS text) = ANY(platforms)) AS matching,
    count(*) AS known
FROM {FROM_CONTENT} AND CAST(:platform AS text) = ANY(platforms || looked_up)
"""  # noqa: S608 -- our own text


@dataclass(frozen=True, slots=True)
class Coverage:
    """What the filters of a list of ads leave."""

    matching: int
    ads: int
    """Those that match in everything but the platform."""
    known: int | None = None
    """With a platform: of how many of `ads` it is known whether they were shown there."""
    undated: int = 0
    """With a period: ads of the format and the advertiser that lack a first or a last day."""
    is_cut: bool = False
    """Whether there may be more `ads` than were counted."""
    absences: tuple[Absence, ...] = ()

    @property
    def gaps(self) -> list[str]:
        """What the filters cannot tell, in sentences."""
        platform = None if self.known is None else (self.known, self.ads)
        return [
            *describe_gaps(self.undated, platform=platform),
            *map(describe_absence, self.absences),
        ]


def read_coverage(connection: Connection, query: DomainQuery, as_of: AsOf) -> Coverage:
    """Return how many ads match a query, apart from its country and landing page."""
    by_format, is_cut = count_by_format(connection, query, as_of)
    ads = sum(count for kind, count in by_format.items() if query.format in {None, kind})
    undated = count_undated(connection, query)
    if query.platform is None:
        return Coverage(ads, ads, None, undated, is_cut)
    chosen, values = conditions_of(query, as_of)
    statement = text(_ON_PLATFORM.format(chosen=chosen))
    found = connection.execute(statement, {**values, "platform": query.platform}).one()
    absences = read_absences(connection, query, as_of)
    return Coverage(found.matching, max(ads, found.known), found.known, undated, is_cut, absences)


def count_by_format(
    connection: Connection, query: DomainQuery, as_of: AsOf
) -> tuple[Mapping[AdFormat, int], bool]:
    """Return the ads of a query's time and advertiser by format, and whether there may be more."""
    if not query.period:
        figures = read_figures(connection, query.domain, as_of, _account(query)["advertiser"])
        return {kind: found.of(query.shown) for kind, found in figures.items()}, False
    if query.shown is Shown.ALL and query.on is None:
        days = {"first": query.period.first or date.min, "last": query.period.last or date.max}
        rows, is_cut = connection.execute(_IN_PERIOD, {**_account(query), **days}).all(), False
    else:
        # Counters cannot combine two conditions on time.
        others = DomainQuery(query.domain, query.shown, advertiser_id=query.advertiser_id)
        chosen, values = conditions_of(others, as_of)
        statement = text(_SOME_IN_PERIOD.format(chosen=chosen))
        rows = connection.execute(statement, {**values, **query.period.values}).all()
        is_cut = sum(row.looked_at for row in rows) > LOOKED_AT
    return {FORMATS.get(row.format, AdFormat.UNKNOWN): row.ads for row in rows}, is_cut


def count_undated(connection: Connection, query: DomainQuery) -> int:
    """Return for how many ads of a query's format and advertiser its period lacks a date."""
    values = {**_account(query), "formats": format_codes(query.format)}
    return connection.execute(_UNDATED, values).scalar_one() if query.period else 0


def _account(query: DomainQuery) -> dict[str, str]:
    return {"domain": query.domain.name, "advertiser": query.advertiser_id or ALL_ADVERTISERS}
