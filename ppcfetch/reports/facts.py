"""Read a domain's basic figures ("facts") for a period: running ads, chart markers, sample ads.

List pages, the inbox and client reports show these even for a domain without news. The markers are
volume changes, such as launches and stops (see `ppcfetch.ad_volume`). `viewer` is the ID of the
user whose verdicts apply, which say whether an advertiser belongs to a domain's owner.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from functools import cached_property
from math import ceil

from sqlalchemy import Connection, text

from ppcfetch.ad_volume.activity import Activity
from ppcfetch.ad_volume.busiest import read_busiest
from ppcfetch.ad_volume.comparison import (
    Comparison,
    compare,
    compare_with_start,
    is_short_period,
)
from ppcfetch.ad_volume.minimums import is_count_minimum
from ppcfetch.ad_volume.store import read_activity, read_each_activity
from ppcfetch.ad_volume.thresholds import HORIZON
from ppcfetch.catalogue.extent import Extent, read_extents
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import VOLUME_CHANGE_KINDS
from ppcfetch.lists.roles import Roles
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.grouping.ranking import group_events, is_minor
from ppcfetch.news.queries.selection import EventFilter, read_ads_by_key, read_events, with_details
from ppcfetch.news.queries.takedowns import read_takedowns
from ppcfetch.reports.card_candidates import read_candidates
from ppcfetch.reports.cards import add_longest_running, choose_cards, has_visible_content
from ppcfetch.reports.period import ReportPeriod

_PAGE_SIZE = 10

_SELECT_RUNNING_ADS = text("""
SELECT domain, running_ads FROM domain_activity WHERE domain = ANY(CAST(:domains AS text[]))
""")


@dataclass(frozen=True)
class Facts:
    """A domain's running ads in a period."""

    activity: Activity
    period: ReportPeriod
    volume_changes: Sequence[DetailedRow] = ()
    """Its launches, cutbacks, stops and returns in the year up to the period's end."""
    is_taken_down: bool = False
    ads: Sequence[StoredAd] = ()
    """Its newest distinct ads, if `with_newest_ads` has added them."""
    is_over: bool = False
    """Whether the period has ended for the reader. If so, pages show its average ad count."""
    payers: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The names to print beside `ads`, by advertiser ID."""
    longest_id: str = ""
    """The creative ID of its longest-running ad, which only a report looks for."""
    unread_ads: Sequence[StoredAd] = ()
    """The newest or longest-running ads for a report, if only their format and dates are known."""
    extent: Extent = Extent()  # noqa: RUF009 - frozen
    """Why the counts are minimums, if checks have missed ads."""
    is_compared_with_start: bool = False
    """Whether to compare its last count with the count before the period, as for a list's week."""

    @cached_property
    def numbers(self) -> Comparison:
        """The ad counts of this period and the previous one. Bars and sorting use the former."""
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
        return self.numbers.is_outdated


@dataclass(frozen=True, slots=True)
class _FactsPage:
    """One page of a list's domains: clients first, then the rivals with the most running ads."""

    domains: Sequence[DomainName]
    facts: Mapping[DomainName, Facts]
    page: int
    pages: int
    most: float
    """The highest ad count on any page, so that the bars of all pages share one scale."""


def read_facts_page(
    connection: Connection,
    roles: Roles,
    period: ReportPeriod,
    viewer: int,
    *,
    page: int,
    is_over: bool = False,
) -> _FactsPage:
    """Return one page of a list's facts. A page number out of range is clamped."""
    listed = [*roles.clients, *roles.rivals]
    ad_counts = _read_ad_counts(connection, listed, period, is_over=is_over)
    ranked = [
        *roles.clients,
        *sorted(roles.rivals, key=lambda rival: -ad_counts.get(rival.name, 0)),
    ]
    pages = max(1, ceil(len(ranked) / _PAGE_SIZE))
    page = min(max(1, page), pages)
    domains = ranked[(page - 1) * _PAGE_SIZE : page * _PAGE_SIZE]
    facts = read_facts(connection, domains, period, viewer, is_over=is_over)
    if is_short_period(period.first, period.last):
        facts = {domain: replace(own, is_compared_with_start=True) for domain, own in facts.items()}
    facts = with_newest_ads(connection, facts, domains, viewer, clients=roles.clients)
    return _FactsPage(domains, facts, page, pages, max(ad_counts.values(), default=0))


def read_facts_of_busiest(
    connection: Connection,
    domains: Sequence[str],
    period: ReportPeriod,
    viewer: int | None,
    *,
    most: int,
) -> Mapping[DomainName, Facts]:
    """Return the facts and newest ads of the domains with the most running ads, in that order."""
    busiest = read_busiest(connection, domains, period.last, most)
    facts = read_facts(connection, busiest, period, viewer) if busiest else {}
    return with_newest_ads(connection, facts, busiest, viewer)


def _read_ad_counts(
    connection: Connection, domains: Sequence[DomainName], period: ReportPeriod, *, is_over: bool
) -> Mapping[str, float]:
    """Return each domain's ad count. Only a past period needs the whole year's daily series."""
    if not is_over:
        return dict(
            connection.execute(_SELECT_RUNNING_ADS, {"domains": list(map(str, domains))}).all()
        )
    # The page shows no average for a short period, but its last count.
    is_average = not is_short_period(period.first, period.last)
    return {
        domain: compare(activity, period.first, period.last, is_over=is_average).ads or 0
        for domain, activity in read_each_activity(connection, domains)
    }


def read_facts(
    connection: Connection,
    domains: Sequence[DomainName],
    period: ReportPeriod,
    viewer: int | None,
    *,
    is_over: bool = False,
) -> Mapping[DomainName, Facts]:
    """Return the facts of those domains whose ads have been counted, in the given order."""
    activity = read_activity(connection, domains)
    with_gap = [name for name, counts in activity.items() if counts.completeness.is_lower_bound]
    extents = read_extents(connection, list(map(DomainName, with_gap)))
    chart_events = read_chart_events(connection, domains, period.last, viewer)
    volume_changes = group_events(chart_events, lambda event: event.domain)
    taken_down = {
        event.domain for event in read_takedowns(connection, domains) if event.day <= period.last
    }
    return {
        domain: Facts(
            activity[domain.name],
            period,
            volume_changes.get(domain, ()),
            domain in taken_down,
            is_over=is_over,
            extent=extents.get(domain, Extent()),
        )
        for domain in domains
        if domain.name in activity
    }


def read_chart_events(
    connection: Connection, domains: Sequence[DomainName], last: date, viewer: int | None
) -> Sequence[DetailedRow]:
    """Return the major volume changes in the year up to `last`, which charts show as markers."""
    span = EventFilter(first_day=last - timedelta(days=HORIZON), last_day=last)
    events = read_events(connection, domains, span, viewer, kinds=VOLUME_CHANGE_KINDS)
    major = [event for event in events if not is_minor(event)]
    return with_details(connection, major, ads=0) if major else []


def with_newest_ads(  # noqa: PLR0913 - options with defaults
    connection: Connection,
    facts: Mapping[DomainName, Facts],
    rivals: Collection[DomainName],
    viewer: int | None,
    *,
    filter_ads: Callable[[Sequence[StoredAd]], Sequence[StoredAd]] = list,
    featured: Sequence[StoredAd] = (),
    clients: Collection[DomainName] | None = None,
    with_longest: bool = False,
) -> Mapping[DomainName, Facts]:
    """Return `facts` with the newest distinct ads of each of `rivals`, excluding resellers' ads.

    `filter_ads` gets the candidates of all rivals, and returns the ads that may be shown.
    `featured` ads come before the newest ones, even if they have ended.
    At `clients` (default: the viewer's), a new advertiser's ads need a verdict to be shown.
    """
    domains = [domain for domain in facts if domain in rivals and not facts[domain].is_taken_down]
    if not domains:
        return facts
    period, result = facts[domains[0]].period, dict(facts)
    names = [domain.name for domain in domains]
    pools = read_candidates(
        connection, names, period, viewer, clients=clients, for_report=with_longest
    )
    # Filter all domains' candidates in one call, then choose each domain's ads from what is left.
    keys = [key for pool in pools.values() for key in (*pool.newest, *pool.longest_running)]
    ads = read_ads_by_key(connection, set(keys))
    allowed_ads = filter_ads([*featured, *(ads[key] for key in keys)])
    allowed = {(card.domain, card.ad.creative_id) for card in allowed_ads}
    featured = [card for card in featured if (card.ad.last_shown or period.start) >= period.start]

    def only_allowed(cards: Iterable[StoredAd]) -> list[StoredAd]:
        return [card for card in cards if (card.domain, card.ad.creative_id) in allowed]

    for domain, pool in zip(domains, pools.values(), strict=True):
        featured_ads = only_allowed(card for card in featured if card.domain == domain)
        newest = only_allowed(ads[key] for key in pool.newest)
        cards = choose_cards(featured_ads, newest, facts[domain].day)
        if longest := only_allowed(ads[key] for key in pool.longest_running):
            cards = add_longest_running(cards, longest[0], featured_ads)
        result[domain] = replace(
            facts[domain],
            ads=list(filter(has_visible_content, cards)),
            unread_ads=[card for card in cards if not has_visible_content(card)],
            payers=pool.payers,
            longest_id=pool.longest_id,
        )
    return result
