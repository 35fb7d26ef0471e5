"""Count the ads that a country or platform filter excludes, and say how old that knowledge is.

A placement is a country or platform, such as `DE` or `youtube`. Searching Google's ad archive by
placement lists the ads that were ever shown there. So "shown in Germany" stays true, but "not shown
in Germany" is only known up to the day of the search.
"""

from sqlalchemy import Connection

from ppcfetch.archive.placements import (
    ALL_COUNTRIES,
    COUNTRY_NAMES,
    PLACEMENT_RECHECK_DELAY,
    PLATFORM_NAMES,
    is_platform,
)
from ppcfetch.catalogue.figures import AsOf
from ppcfetch.catalogue.read_ads import from_content_sql
from ppcfetch.catalogue.views import DomainQuery, PlacementAbsence
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_day
from ppcfetch.formatting import _, day
from ppcfetch.infrastructure.database.sql import run_sql


def read_absences(
    connection: Connection, query: DomainQuery, as_of: AsOf
) -> tuple[PlacementAbsence, ...]:
    """Count the ads known to be absent from the query's country and platform, omitting zeros."""
    absences = []
    for placement in filter(None, (query.country, query.platform)):
        absence = _read_absence(connection, query, as_of, placement)
        if absence.ads:
            absences.append(absence)
    return tuple(absences)


def _read_absence(
    connection: Connection, query: DomainQuery, as_of: AsOf, placement: str
) -> PlacementAbsence:
    """Count the ads that a search covered (`looked_up`), but did not find in a placement."""
    covering_searches = [str(placement)] if is_platform(placement) else [placement, ALL_COUNTRIES]
    # `at` is an ad's latest such search, which may be repeated if it is undated or old enough.
    statement = t"""
        SELECT count(*) AS ads, CASE WHEN count(at) = count(*) THEN min(at) END AS oldest,
            bool_or((at > now() - CAST({PLACEMENT_RECHECK_DELAY} AS interval)) IS NOT true)
                AS can_ask_again
        FROM (
            SELECT (
                SELECT max(CAST(looked_up_at ->> name AS timestamptz))
                FROM unnest(CAST({covering_searches} AS text[])) name
            ) AS at
            FROM {from_content_sql(query, as_of)}
                AND looked_up && CAST({covering_searches} AS text[])
                AND (CAST({placement} AS text) = ANY(countries || platforms)) IS NOT true
            OFFSET 0
        ) absent
    """
    row = run_sql(connection, statement).one()
    return PlacementAbsence(placement, row.ads, row.oldest, row.can_ask_again)


def describe_absence(absence: PlacementAbsence) -> str:
    """Return a sentence such as "3 ads had not been shown in Germany by <date>"."""
    if is_platform(absence.placement):
        where = _("on {}").format(PLATFORM_NAMES[absence.placement])
    else:
        where = _("in {}").format(COUNTRY_NAMES[absence.placement])
    ads = count_ads(absence.ads)
    if absence.looked_up_at is None:
        return _("{} had not been shown {} at a look-up of unknown date.").format(ads, where)
    return _("{} had not been shown {} by {}.").format(
        ads, where, day(archive_day(absence.looked_up_at))
    )
