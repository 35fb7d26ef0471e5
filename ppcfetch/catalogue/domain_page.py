"""Load the statistics, advertisers and ads that the site shows on a domain's page.

`Catalogue.domain_page` calls this. Numbers come from daily counters and refer to the last complete
check. The cost grows only with the ads whose content was downloaded, not with all stored ads.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from itertools import islice

from sqlalchemy import Connection

from ppcfetch.ad_volume.store import read_activity
from ppcfetch.catalogue.absence import read_absences
from ppcfetch.catalogue.ads import newest_ads
from ppcfetch.catalogue.extent import read_extent
from ppcfetch.catalogue.figures import AsOf, read_as_of, read_figures, read_months
from ppcfetch.catalogue.matching_ads import (
    MAX_HISTORY_ADVERTISERS,
    MAX_PAGE_ADVERTISERS,
    read_matching_ads,
    read_matching_outlines,
)
from ppcfetch.catalogue.named_domains import read_named_domains
from ppcfetch.catalogue.payers import PayingAdvertiser, count_active_payers, read_domain_advertisers
from ppcfetch.catalogue.running import with_running
from ppcfetch.catalogue.same_wording import read_repeats
from ppcfetch.catalogue.views import AdQuery, AdSort, DomainPage, DomainQuery
from ppcfetch.days import archive_day, end_of, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.rule import Verdict
from ppcfetch.verdicts.store import MARKED_OTHER

MAX_NEWEST_ADS = 60
"""This many of the newest ads are loaded. Their advertisers are listed, however small they are."""

_MAX_BUSIEST_ADVERTISERS = 10
"""This many of the advertisers with the most running ads are also always listed."""


def fill_domain_page(
    connection: Connection,
    page: DomainPage,
    query: DomainQuery,
    count: int,
    *,
    outlined: bool = False,
) -> DomainPage:
    """Return a copy of `page` with its statistics, advertisers and up to `count` ads filled in.

    With `outlined`, most ads of a large domain are loaded only as lightweight `Outline` records.
    """
    domain = page.domain
    as_of = _read_page_as_of(connection, page, query.on)
    # List the largest advertisers ("payers"), plus those with the newest or most running ads.
    newest_query = AdQuery(domain, sort=AdSort.FIRST_SHOWN)
    newest = newest_ads(connection, newest_query, MAX_NEWEST_ADS, before=end_of(as_of.until))
    extra_ids = {stored.ad.advertiser_id for stored in newest}
    if as_of.running:
        extra_ids.update(islice(as_of.running.by_advertiser, _MAX_BUSIEST_ADVERTISERS))
    max_advertisers = MAX_PAGE_ADVERTISERS if query.on is None else MAX_HISTORY_ADVERTISERS
    advertisers = read_domain_advertisers(
        connection, domain, as_of, count=max_advertisers, also=extra_ids
    )
    new_ads = [stored for stored in newest if as_of.is_new(stored.ad.first_shown)]
    with_figures = replace(
        page,
        as_of=as_of,
        figures=read_figures(connection, domain, as_of),
        # `held` counts all ads that had started by the page's day.
        payers=tuple(advertiser for advertiser in advertisers if advertiser.figures.held),
        active_payers=count_active_payers(connection, domain, as_of, advertisers),
        months=read_months(connection, domain, as_of) if page.complete else {},
        activity=read_activity(connection, [domain]).get(domain.name),
        # The page's state lacks some counts, such as the early count before a complete check.
        extent=page.extent if page.extent.running else read_extent(connection, domain),
        newest=tuple(newest),
        repeats=read_repeats(connection, new_ads, start_of(as_of.recent + timedelta(days=1))),
    )
    named = page.named
    if domain.advertiser_id:
        named = read_named_domains(connection, domain.advertiser_id, as_of)
    read_matching = read_matching_outlines if outlined else read_matching_ads
    matching = read_matching(connection, with_figures, query, count)
    absences = read_absences(connection, query, as_of)
    return replace(with_figures, named=named, choice=replace(matching, absences=absences))


def _read_page_as_of(connection: Connection, page: DomainPage, past_day: date | None) -> AsOf:
    page_as_of = as_of_page(page, past_day)
    if past_day is not None:
        return page_as_of
    # Only the current view knows which ads are running, and which the archive has removed.
    stored = read_as_of(connection, page.domain)
    current = replace(stored, day=page_as_of.day, until=page_as_of.until)
    return with_running(connection, page.domain, current)


def read_extra_third_parties(
    connection: Connection, page: DomainPage, viewer: int | None
) -> Sequence[PayingAdvertiser]:
    """Return the active third-party advertisers that are missing from `page.payers`.

    These had ads in the page's 30 days, and are marked as "somebody else" (neither the domain's
    owner nor a partner) for the user whose ID is `viewer`.
    """
    as_of = page.as_of or as_of_page(page)
    listed_ids = [advertiser.advertiser_id for advertiser in page.payers]
    # The other active advertisers that any user marked as third parties.
    query = t"""
        SELECT advertiser_id FROM domain_advertisers
        WHERE domain = {page.domain.name} AND last_shown > {end_of(as_of.quiet)}
            AND advertiser_id <> ALL({listed_ids})
            AND advertiser_id = ANY(ARRAY(
                SELECT advertiser_id FROM ({MARKED_OTHER}) marked WHERE domain = {page.domain.name}
            ))
        ORDER BY last_shown DESC, advertiser_id LIMIT {MAX_PAGE_ADVERTISERS}
    """
    ids = run_sql(connection, query).scalars().all()
    if not ids:
        return []
    advertisers = read_domain_advertisers(
        connection, page.domain, as_of, count=0, also=ids, viewer=viewer
    )
    return [
        advertiser
        for advertiser in advertisers
        if advertiser.verdict is Verdict.OTHER and advertiser.figures.held
    ]


def read_recent_payer_ids(connection: Connection, domain: DomainName, as_of: AsOf) -> Sequence[str]:
    """Return the IDs of all advertisers of the last 30 days, most recently shown first."""
    query = t"""
        SELECT advertiser_id FROM domain_advertisers
        WHERE domain = {domain.name} AND last_shown > {end_of(as_of.quiet)}
        ORDER BY last_shown DESC, advertiser_id
    """
    return run_sql(connection, query).scalars().all()


def as_of_page(page: DomainPage, on: date | None = None) -> AsOf:
    """Return the day that a page's numbers refer to: `on`, or that of the last complete check.

    Today is only the fallback: it would make ads look inactive merely because nobody has checked
    them since.
    """
    if on is not None:
        return AsOf.past(on)
    checked_at = page.complete.checked_at if page.complete else None
    return AsOf(archive_day(checked_at or page.now))


def largest_advertisers(
    connection: Connection, domain: DomainName, count: int
) -> Sequence[tuple[str, str | None, int]]:
    """Return id, name and number of ads of a domain's advertisers, the largest first."""
    query = t"""
        SELECT payer.advertiser_id, advertisers.name, payer.ads
        FROM domain_advertisers payer LEFT JOIN advertisers USING (advertiser_id)
        WHERE payer.domain = {domain.name}
        ORDER BY payer.ads DESC, payer.advertiser_id LIMIT {count}
    """
    rows = run_sql(connection, query)
    return [(row.advertiser_id, row.name, row.ads) for row in rows]
