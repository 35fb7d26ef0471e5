"""When ads were found not to be shown in a country or on a platform.

A look-up lists the ads that were shown there at any time. So a "yes" stays true, but a "no" holds
only for the day of the look-up.
"""

from sqlalchemy import Connection, text

from ppcfetch.archive.placements import (
    ALL_COUNTRIES,
    ASK_AGAIN_AFTER,
    COUNTRY_NAMES,
    PLATFORM_NAMES,
    is_platform,
)
from ppcfetch.catalogue.figures import AsOf
from ppcfetch.catalogue.read_ads import FROM_CONTENT, conditions_of
from ppcfetch.catalogue.views import Absence, DomainQuery
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_day
from ppcfetch.words import _, day

_ABSENT = f"""
SELECT count(*) AS ads, CASE WHEN count(at) = count(*) THEN min(at) END AS oldest,
    bool_or((at > now() - CAST(:fresh AS interval)) IS NOT true) AS can_ask_again
FROM (
    SELECT (
        SELECT max(CAST(looked_up_at ->> name AS timestamptz))
        FROM unnest(CAST(:answering AS text[])) name
    ) AS at
    FROM {FROM_CONTENT} AND looked_up && CAST(:answering AS text[])
        AND (CAST(:placement AS text) = ANY(countries || platforms)) IS NOT true
    OFFSET 0
) absent
"""  # noqa: S608 -- our own text


def read_absences(connection: Connection, query: DomainQuery, as_of: AsOf) -> tuple[Absence, ...]:
    """Return the ads that a query's country and its platform rule out, where there are any."""
    absences = []
    for placement in filter(None, (query.country, query.platform)):
        chosen, values = conditions_of(query, as_of)
        answering = [str(placement)] if is_platform(placement) else [placement, ALL_COUNTRIES]
        values |= {"placement": placement, "answering": answering, "fresh": ASK_AGAIN_AFTER}
        found = connection.execute(text(_ABSENT.format(chosen=chosen)), values).one()
        if found.ads:
            absences.append(Absence(placement, found.ads, found.oldest, found.can_ask_again))
    return tuple(absences)


def describe_absence(absence: Absence) -> str:
    """Return a sentence with the day up to which the ads are known not to have been shown there."""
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
