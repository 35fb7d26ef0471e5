"""Load the statistics, advertisers and ads that the site shows on a domain's page.

When somebody opens the page of oak.example, `Catalogue.domain_page` first reads the progress of its
checks into a `DomainPage`. `fill_domain_page` then adds the rest. The page calls the advertisers
whose ads lead to the domain its *payers*.

Numbers come from daily counters, and refer to the last complete check or to a chosen past day. The
cost grows only with the ads whose content was downloaded, not with all stored ads.
"""

from collections.abc import Mapping, Sequence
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
from ppcfetch.catalogue.views import AdQuery, AdSort, DomainPage, DomainQuery, StoredAd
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
    if query.on is None:
        as_of = _read_current_as_of(connection, page)
        max_advertisers = MAX_PAGE_ADVERTISERS
    else:
        as_of = AsOf.past(query.on)
        max_advertisers = MAX_HISTORY_ADVERTISERS

    newest_query = AdQuery(domain, sort=AdSort.FIRST_SHOWN)
    newest = newest_ads(connection, newest_query, MAX_NEWEST_ADS, before=end_of(as_of.until))
    advertisers = read_domain_advertisers(
        connection, domain, as_of, count=max_advertisers, also=_always_listed_ids(newest, as_of)
    )
    # Leave out the advertisers who had no ads yet on the page's day.
    payers = tuple(advertiser for advertiser in advertisers if advertiser.figures.total > 0)

    figures = read_figures(connection, domain, as_of)
    active_payers = count_active_payers(connection, domain, as_of, advertisers)
    months: Mapping[date, int] = {}
    if page.last_complete:  # The domain has a complete check.
        months = read_months(connection, domain, as_of)
    activity = read_activity(connection, [domain]).get(domain.name)

    # The progress omits counts of running ads that need a further query, such as the count that is
    # made during a domain's first check.
    extent = page.extent
    if extent.running is None:
        extent = read_extent(connection, domain)

    # Find the new ads that only repeat the text of an older ad.
    new_ads = [stored for stored in newest if as_of.is_new(stored.ad.first_shown)]
    new_since = start_of(as_of.new_cutoff + timedelta(days=1))
    repeats = read_repeats(connection, new_ads, new_since)

    page = replace(
        page,
        as_of=as_of,
        figures=figures,
        payers=payers,
        active_payers=active_payers,
        months=months,
        activity=activity,
        extent=extent,
        newest=tuple(newest),
        repeats=repeats,
    )

    # The page of an advertiser also lists the domains that its ads lead to.
    named_domains = page.named_domains
    if domain.advertiser_id:
        named_domains = read_named_domains(connection, domain.advertiser_id, as_of)

    # The ads that match the user's filters, which depend on the figures above.
    if outlined:
        matching_ads = read_matching_outlines(connection, page, query, count)
    else:
        matching_ads = read_matching_ads(connection, page, query, count)
    matching_ads = replace(matching_ads, absences=read_absences(connection, query, as_of))
    return replace(page, named_domains=named_domains, matches=matching_ads)


def _read_current_as_of(connection: Connection, page: DomainPage) -> AsOf:
    """Return the day of the page's numbers, with the domain's takedowns and running ads.

    A view of a past day has neither: which ads ran, and which were removed, is known only for now.
    """
    with_takedowns = read_as_of(connection, page.domain)
    on_page_day = replace(with_takedowns, day=as_of_page(page).day)
    return with_running(connection, page.domain, on_page_day)


def _always_listed_ids(newest: Sequence[StoredAd], as_of: AsOf) -> set[str]:
    """Return the advertisers with the newest or the most running ads, however small they are."""
    advertiser_ids = {stored.ad.advertiser_id for stored in newest}
    if as_of.running:
        advertiser_ids.update(islice(as_of.running.by_advertiser, _MAX_BUSIEST_ADVERTISERS))
    return advertiser_ids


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
    select_marked = t"""
        SELECT advertiser_id FROM domain_advertisers
        WHERE domain = {page.domain.name} AND last_shown > {end_of(as_of.active_cutoff)}
            AND advertiser_id <> ALL({listed_ids})
            AND advertiser_id = ANY(ARRAY(
                SELECT advertiser_id FROM ({MARKED_OTHER}) marked WHERE domain = {page.domain.name}
            ))
        ORDER BY last_shown DESC, advertiser_id LIMIT {MAX_PAGE_ADVERTISERS}
    """
    marked_ids = run_sql(connection, select_marked).scalars().all()
    if not marked_ids:
        return []
    # Load only these advertisers, and none of the largest. Each comes with the viewer's verdict.
    advertisers = read_domain_advertisers(
        connection, page.domain, as_of, count=0, also=marked_ids, viewer=viewer
    )
    third_parties = []
    for advertiser in advertisers:
        has_ads = advertiser.figures.total > 0
        if advertiser.verdict is Verdict.OTHER and has_ads:
            third_parties.append(advertiser)
    return third_parties


def read_recent_payer_ids(connection: Connection, domain: DomainName, as_of: AsOf) -> Sequence[str]:
    """Return the IDs of all advertisers of the last 30 days, most recently shown first."""
    select_active = t"""
        SELECT advertiser_id FROM domain_advertisers
        WHERE domain = {domain.name} AND last_shown > {end_of(as_of.active_cutoff)}
        ORDER BY last_shown DESC, advertiser_id
    """
    return run_sql(connection, select_active).scalars().all()


def as_of_page(page: DomainPage, on: date | None = None) -> AsOf:
    """Return the day that a page's numbers refer to: `on`, or that of the last complete check.

    Today is only the fallback: it would make ads look inactive merely because nobody has checked
    them since.
    """
    if on is not None:
        return AsOf.past(on)
    if page.last_complete and page.last_complete.checked_at:
        return AsOf(archive_day(page.last_complete.checked_at))
    return AsOf(archive_day(page.now))


def largest_advertisers(
    connection: Connection, domain: DomainName, count: int
) -> Sequence[tuple[str, str | None, int]]:
    """Return id, name and number of ads of a domain's advertisers, the largest first."""
    select_largest = t"""
        SELECT advertiser_id, advertisers.name, domain_advertisers.ads
        FROM domain_advertisers
        LEFT JOIN advertisers USING (advertiser_id)
        WHERE domain_advertisers.domain = {domain.name}
        ORDER BY domain_advertisers.ads DESC, advertiser_id
        LIMIT {count}
    """
    rows = run_sql(connection, select_largest)
    return [(row.advertiser_id, row.name, row.ads) for row in rows]
