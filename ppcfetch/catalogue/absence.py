"""Count the ads that a country or platform filter excludes, and say how old that knowledge is.

A placement is a country or platform, such as `DE` or `youtube`. Searching Google's ad archive by
placement lists the ads that were ever shown there. So "shown in Germany" stays true, but "not shown
in Germany" is only known up to the day of the search.
"""

from sqlalchemy import Connection, text

from ppcfetch.archive.placements import (
    ALL_COUNTRIES,
    COUNTRY_NAMES,
    PLACEMENT_RECHECK_DELAY,
    PLATFORM_NAMES,
    is_platform,
)
from ppcfetch.catalogue.figures import AsOf
from ppcfetch.catalogue.read_ads import FROM_CONTENT_SQL, ad_filter_sql
from ppcfetch.catalogue.views import DomainQuery, PlacementAbsence
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_day
from ppcfetch.formatting import _, day

# Counts the ads that a search in :answering covered (`looked_up`), but did not find in :placement.
# `at` is an ad's latest such search, which may be repeated if undated or older than :fresh.
_COUNT_ABSENT_ADS = f"""
SELECT count(*) AS ads, CASE WHEN count(at) = count(*) THEN min(at) END AS oldest,
    bool_or((at > now() - CAST(:fresh AS interval)) IS NOT true) AS can_ask_again
FROM (
    SELECT (
        SELECT max(CAST(looked_up_at ->> name AS timestamptz))
        FROM unnest(CAST(:answering AS text[])) name
    ) AS at
    FROM {FROM_CONTENT_SQL} AND looked_up && CAST(:answering AS text[])
        AND (CAST(:placement AS text) = ANY(countries || platforms)) IS NOT true
    OFFSET 0
) absent
"""  # noqa: S608 -- our own text


def read_absences(
    connection: Connection, query: DomainQuery, as_of: AsOf
) -> tuple[PlacementAbsence, ...]:
    """Count the ads known to be absent from the query's country and platform, omitting zeros."""
    absences = []
    for placement in filter(None, (query.country, query.platform)):
        conditions, parameters = ad_filter_sql(query, as_of)
        covering_searches = (
            [str(placement)] if is_platform(placement) else [placement, ALL_COUNTRIES]
        )
        parameters |= {
            "placement": placement,
            "answering": covering_searches,
            "fresh": PLACEMENT_RECHECK_DELAY,
        }
        row = connection.execute(
            text(_COUNT_ABSENT_ADS.format(conditions=conditions)), parameters
        ).one()
        if row.ads:
            absences.append(PlacementAbsence(placement, row.ads, row.oldest, row.can_ask_again))
    return tuple(absences)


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
