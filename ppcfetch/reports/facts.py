"""Read the basic figures ("facts") that a page shows about a domain even if it has no news.

For Oak in March, the facts may be: 45 running ads against 21 in February, a chart with a marker for
the launch on the 9th, and a few of its newest ads. List pages, the inbox and client reports first
call `read_facts` for the figures, and then `with_newest_ads` for the ads.

`viewer` is the ID of the user whose verdicts say which advertisers belong to a domain's owner.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from functools import cached_property
from math import ceil

from sqlalchemy import Connection

from ppcfetch.ad_volume.activity import Activity
from ppcfetch.ad_volume.busiest import read_busiest
from ppcfetch.ad_volume.comparison import Comparison, compare, compare_with_start, is_short_period
from ppcfetch.ad_volume.minimums import is_count_minimum
from ppcfetch.ad_volume.store import read_activity, read_each_activity
from ppcfetch.ad_volume.thresholds import HORIZON
from ppcfetch.catalogue.extent import Extent, read_extents
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.roles import Roles
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.grouping.ranking import group_events, is_minor
from ppcfetch.news.queries.details import read_ads_by_key, with_details
from ppcfetch.news.queries.selection import read_all_volume_changes
from ppcfetch.news.queries.takedowns import read_takedowns
from ppcfetch.reports.card_candidates import read_candidates
from ppcfetch.reports.cards import add_longest_running, choose_cards, has_visible_content
from ppcfetch.reports.period import ReportPeriod

_PAGE_SIZE = 10


@dataclass(frozen=True)
class Facts:
    """A domain's running ads in a period."""

    activity: Activity
    period: ReportPeriod
    volume_changes: Sequence[DetailedRow] = ()
    """Its launches, cutbacks, stops and returns in the year up to the period's end."""
    is_taken_down: bool = False
    extent: Extent = Extent()  # noqa: RUF009 - frozen
    """Why the counts are minimums, if checks have missed ads."""
    is_over: bool = False
    """Whether the period has ended for the reader. If so, pages show its average ad count."""
    is_compared_with_start: bool = False
    """Whether to compare its last count with the count before the period, as for a list's week."""

    # `with_newest_ads` adds these fields.
    ads: Sequence[StoredAd] = ()
    """Its newest distinct ads."""
    payers: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The names to print beside `ads`, by advertiser ID."""

    # It adds these only for a client report.
    longest_id: str = ""
    """The creative ID of its longest-running ad."""
    unread_ads: Sequence[StoredAd] = ()
    """Its newest or longest-running ads, if only their format and dates are known."""

    @cached_property
    def comparison(self) -> Comparison:
        """The period's ad count, which bars and sorting use, and the count to compare it with."""
        if self.is_compared_with_start:
            return compare_with_start(self.activity, self.period.first, self.period.last)
        return compare(self.activity, self.period.first, self.period.last, is_over=self.is_over)

    @property
    def day(self) -> date:
        """The day of `running_ads`: the period's end, or the last check if that was earlier."""
        return min(self.period.last, self.activity.checked_on)

    @property
    def running_ads(self) -> int | None:
        """The ad count on `day`; None if the archive has expired or removed that day's ads."""
        return self.activity.running_on(self.day)

    @property
    def is_idle(self) -> bool:
        """Whether the domain is known to have run no ads on `day`."""
        return self.running_ads == 0 and not is_count_minimum(self.activity, self.day)

    @property
    def is_outdated(self) -> bool:
        """Whether the last check is too old to say anything about the period."""
        return self.comparison.is_outdated

    def is_edited_later(self, stored: StoredAd) -> bool:
        """Return whether an ad was found to have its present words only after the period."""
        edited_at = stored.content.edited_at
        return edited_at is not None and archive_day(edited_at) > self.period.last


@dataclass(frozen=True, slots=True)
class FactsPage:
    """One page of a list's domains: clients first, then the rivals with the most running ads."""

    domains: Sequence[DomainName]
    facts: Mapping[DomainName, Facts]
    page: int
    pages: int
    max_ads: float
    """The highest ad count on any page, so that the bars of all pages share one scale."""


def read_facts_page(
    connection: Connection,
    roles: Roles,
    period: ReportPeriod,
    viewer: int,
    *,
    page: int,
    is_over: bool = False,
) -> FactsPage:
    """Return one page of a list's facts. A page number out of range is clamped."""
    all_domains = [*roles.clients, *roles.rivals]
    if is_over:
        ad_counts = _read_past_ad_counts(connection, all_domains, period)
    else:
        ad_counts = _read_running_ad_counts(connection, all_domains)
    busiest_rivals = sorted(roles.rivals, key=lambda rival: -ad_counts.get(rival.name, 0))
    ranked = [*roles.clients, *busiest_rivals]

    pages = max(1, ceil(len(ranked) / _PAGE_SIZE))
    page = min(max(1, page), pages)
    domains = ranked[(page - 1) * _PAGE_SIZE : page * _PAGE_SIZE]

    facts = read_facts(connection, domains, period, viewer, is_over=is_over)
    if is_short_period(period.first, period.last):
        facts = {domain: replace(facts[domain], is_compared_with_start=True) for domain in facts}
    facts = with_newest_ads(connection, facts, domains, viewer, clients=roles.clients)
    return FactsPage(domains, facts, page, pages, max(ad_counts.values(), default=0))


def _read_running_ad_counts(
    connection: Connection, domains: Sequence[DomainName]
) -> Mapping[str, float]:
    """Return each domain's latest ad count, without loading its daily counts for a whole year."""
    names = [domain.name for domain in domains]
    select_counts = t"""
        SELECT domain, running_ads FROM domain_activity WHERE domain = ANY(CAST({names} AS text[]))
    """
    return {
        row.domain: row.running_ads for row in run_sql(connection, select_counts, plan_once=True)
    }


def _read_past_ad_counts(
    connection: Connection, domains: Sequence[DomainName], period: ReportPeriod
) -> Mapping[str, float]:
    """Return the counts that the page shows: the average, or for a short period its last count."""
    is_average = not is_short_period(period.first, period.last)
    ad_counts = {}
    for name, activity in read_each_activity(connection, domains):
        # `compare` gives the average for a period that is over, and otherwise the last count.
        comparison = compare(activity, period.first, period.last, is_over=is_average)
        ad_counts[name] = comparison.ads or 0
    return ad_counts


def read_facts_of_busiest(
    connection: Connection,
    domains: Sequence[str],
    period: ReportPeriod,
    viewer: int | None,
    *,
    most: int,
) -> Mapping[DomainName, Facts]:
    """Return the facts and newest ads of up to `most` domains, by descending running ads."""
    busiest = read_busiest(connection, domains, period.last, most)
    if not busiest:
        return {}
    facts = read_facts(connection, busiest, period, viewer)
    return with_newest_ads(connection, facts, busiest, viewer)


def read_facts(
    connection: Connection,
    domains: Sequence[DomainName],
    period: ReportPeriod,
    viewer: int | None,
    *,
    is_over: bool = False,
) -> Mapping[DomainName, Facts]:
    """Return the facts of those domains whose ads have been counted, in the given order."""
    activities = read_activity(connection, domains)
    with_missed_ads = []
    for name, activity in activities.items():
        if activity.completeness.is_lower_bound:
            with_missed_ads.append(DomainName(name))
    extents = read_extents(connection, with_missed_ads)
    chart_events = read_chart_events(connection, domains, period.last, viewer)
    volume_changes = group_events(chart_events, lambda event: event.domain)
    takedowns = read_takedowns(connection, domains)
    taken_down = {takedown.domain for takedown in takedowns if takedown.day <= period.last}

    facts = {}
    for domain in domains:
        if domain.name in activities:
            facts[domain] = Facts(
                activities[domain.name],
                period,
                volume_changes=volume_changes.get(domain, ()),
                is_taken_down=domain in taken_down,
                extent=extents.get(domain, Extent()),
                is_over=is_over,
            )
    return facts


def read_chart_events(
    connection: Connection, domains: Sequence[DomainName], last: date, viewer: int | None
) -> Sequence[DetailedRow]:
    """Return the major volume changes in the year up to `last`, which charts show as markers."""
    first = last - timedelta(days=HORIZON)
    events = read_all_volume_changes(connection, domains, viewer)
    major = [event for event in events if first <= event.day <= last and not is_minor(event)]
    if not major:
        return []
    return with_details(connection, major, ads=0)


def with_newest_ads(  # noqa: PLR0913 - options with defaults
    connection: Connection,
    facts: Mapping[DomainName, Facts],
    domains: Collection[DomainName],
    viewer: int | None,
    *,
    filter_ads: Callable[[Sequence[StoredAd]], Sequence[StoredAd]] = list,
    featured: Sequence[StoredAd] = (),
    clients: Collection[DomainName] | None = None,
    with_longest: bool = False,
) -> Mapping[DomainName, Facts]:
    """Return `facts` with the newest distinct ads of each of `domains`, excluding resellers' ads.

    Args:
        filter_ads: Gets the candidates of all domains at once, and returns those that may be shown.
        featured: Ads to put before the newest ones, even if they ended during the period.
        clients: The domains at which a new advertiser's ads need a verdict to be shown. By default,
            these are the viewer's clients.
        with_longest: Whether to add the longest-running ad and unread ads, as a report does.
    """
    eligible = [domain for domain in facts if domain in domains and not facts[domain].is_taken_down]
    if not eligible:
        return facts
    period = facts[eligible[0]].period
    names = [domain.name for domain in eligible]
    shortlists = read_candidates(
        connection, names, period, viewer, clients=clients, for_report=with_longest
    )

    # Load and filter the shortlisted ads of all domains in one batch.
    ad_keys = []
    for shortlist in shortlists.values():
        ad_keys += [*shortlist.newest, *shortlist.longest_running]
    ads_by_key = read_ads_by_key(connection, set(ad_keys))
    shortlisted_ads = [ads_by_key[key] for key in ad_keys]
    allowed_ads = filter_ads([*featured, *shortlisted_ads])
    allowed_ids = {(stored.domain, stored.ad.creative_id) for stored in allowed_ads}

    def only_allowed(ads: Sequence[StoredAd]) -> list[StoredAd]:
        return [stored for stored in ads if (stored.domain, stored.ad.creative_id) in allowed_ids]

    facts_with_ads = dict(facts)
    for domain in eligible:
        shortlist = shortlists[domain.name]
        featured_ads = only_allowed(_ads_in_period(featured, domain, period))
        newest_ads = only_allowed([ads_by_key[key] for key in shortlist.newest])
        longest_ads = only_allowed([ads_by_key[key] for key in shortlist.longest_running])

        chosen_ads = choose_cards(featured_ads, newest_ads, facts[domain].day)
        if longest_ads:
            chosen_ads = add_longest_running(chosen_ads, longest_ads[0], featured_ads)
        facts_with_ads[domain] = replace(
            facts[domain],
            ads=[stored for stored in chosen_ads if has_visible_content(stored)],
            unread_ads=[stored for stored in chosen_ads if not has_visible_content(stored)],
            payers=shortlist.payers,
            longest_id=shortlist.longest_id,
        )
    return facts_with_ads


def _ads_in_period(
    ads: Sequence[StoredAd], domain: DomainName, period: ReportPeriod
) -> list[StoredAd]:
    """Return a domain's ads among `ads`, except those that ended before the period."""
    in_period = []
    for stored in ads:
        last_shown = stored.ad.last_shown
        if stored.domain == domain and (last_shown is None or last_shown >= period.start):
            in_period.append(stored)
    return in_period
