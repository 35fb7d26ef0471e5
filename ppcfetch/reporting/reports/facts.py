"""What can be said of every domain, with or without news: its running ads, and the newest ones."""

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from functools import cached_property

from sqlalchemy import Connection, text

from ppcfetch.activity.busiest import read_busiest
from ppcfetch.activity.comparison import Comparison, compare, days_before, rounded
from ppcfetch.activity.levels import Activity, Change
from ppcfetch.activity.store import read_activity, read_each_activity
from ppcfetch.activity.thresholds import HORIZON
from ppcfetch.catalogue.read_ads import format_codes
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import fold_ads, headline_key
from ppcfetch.days import LAG, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.events.kinds import ACTS
from ppcfetch.tracking.lists.roles import Roles
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import (
    Span,
    read_ads_by_key,
    read_events,
    with_details,
)
from ppcfetch.tracking.news.reading.takedowns import read_takedowns
from ppcfetch.tracking.news.rows.ranking import group, is_minor
from ppcfetch.verdicts.accounts import read_verdicts_and_owners

_PAGE = 10
_SHOWN = 3
"""Ads beside a domain's facts."""
_CANDIDATES = 10
"""Different ads of a domain that are read whole, to choose those."""
_LOOKED_AT = 100
"""The newest ads of each format, among which the candidates are."""

_NEWEST = text("""
SELECT asked.domain, different.*
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
CROSS JOIN LATERAL (
    SELECT DISTINCT ON (advertiser_id, face) advertiser_id, creative_id, first_shown
    FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT advertiser_id, creative_id, first_shown, last_shown FROM ads
        WHERE domain = asked.domain AND format = wanted.format AND first_shown < :end
        ORDER BY first_shown DESC NULLS LAST LIMIT :looked_at
    ) newest
    CROSS JOIN LATERAL (
        SELECT coalesce(headline, wording, encode(picture, 'hex')) AS face FROM ad_content
        WHERE domain = asked.domain AND advertiser_id = newest.advertiser_id
            AND creative_id = newest.creative_id
        OFFSET 0
    ) said
    WHERE face IS NOT NULL AND last_shown >= :start
    ORDER BY advertiser_id, face, first_shown DESC, creative_id
) different
ORDER BY first_shown DESC, creative_id
""")

_COUNTS = text("""
SELECT domain, running_ads FROM domain_activity WHERE domain = ANY(CAST(:domains AS text[]))
""")


@dataclass(frozen=True)
class Facts:
    """A domain's running ads in a period."""

    activity: Activity
    period: Period
    acts: Sequence[Event] = ()
    """Its launches, cutbacks, stops and returns in the year up to the period's end."""
    is_taken_down: bool = False
    ads: Sequence[StoredAd] = ()
    """Its newest distinct ads, if `with_newest_ads` has added them."""
    is_over: bool = False
    """Whether the period is over for its reader, so that its average describes it."""

    @cached_property
    def numbers(self) -> Comparison:
        """The two numbers that are shown. Bars and order follow the first."""
        return compare(self.activity, self.period.first, self.period.last, is_over=self.is_over)

    @property
    def day(self) -> date:
        """The day of `running_ads`: the period's last, or that of an earlier last check."""
        return min(self.period.last, self.activity.checked_on)

    @property
    def running_ads(self) -> int | None:
        """None beyond the archive's horizon, and where a removal has left the count unknown."""
        return self.activity.running_on(self.day)

    @property
    def is_outdated(self) -> bool:
        """Whether the last check is too old to say anything about the period."""
        return self.numbers.is_outdated

    @property
    def change(self) -> Change | None:
        """The change of the levels over the period, if it is known. Pages show `numbers`."""
        if self.is_outdated or self.is_taken_down:
            return None
        return self.activity.change(self.period.first, self.period.last)


@dataclass(frozen=True, slots=True)
class _FactsPage:
    """Some domains of a list: clients first, then the rivals with the most running ads."""

    domains: Sequence[DomainName]
    facts: Mapping[DomainName, Facts]
    page: int
    pages: int
    most: float
    """The highest first number on any page, which gives the bars of all pages one scale."""


def read_facts_page(
    connection: Connection,
    roles: Roles,
    period: Period,
    viewer: int,
    *,
    page: int,
    is_over: bool = False,
) -> _FactsPage:
    """Return a page of a list's facts, or the nearest page that there is."""
    listed = [*roles.clients, *roles.rivals]
    running = _read_first_numbers(connection, listed, period, is_over=is_over)
    every = [*roles.clients, *sorted(roles.rivals, key=lambda one: -running.get(one.name, 0))]
    pages = max(1, -(-len(every) // _PAGE))
    page = min(max(1, page), pages)
    domains = every[(page - 1) * _PAGE : page * _PAGE]
    facts = read_facts(connection, domains, period, viewer, is_over=is_over)
    facts = with_newest_ads(connection, facts, domains, viewer)
    return _FactsPage(domains, facts, page, pages, max(running.values(), default=0))


def read_facts_of_busiest(
    connection: Connection, domains: Sequence[str], period: Period, viewer: int, *, most: int
) -> Mapping[DomainName, Facts]:
    """Return the facts and newest ads of the domains with the most running ads, in that order."""
    busiest = read_busiest(connection, domains, period.last, most)
    facts = read_facts(connection, busiest, period, viewer) if busiest else {}
    return with_newest_ads(connection, facts, busiest, viewer)


def _read_first_numbers(
    connection: Connection, domains: Sequence[DomainName], period: Period, *, is_over: bool
) -> Mapping[str, float]:
    """Return each domain's first number. Today's count needs no series of a whole year."""
    if not is_over:
        return dict(connection.execute(_COUNTS, {"domains": list(map(str, domains))}).all())
    return {
        domain: compare(activity, period.first, period.last, is_over=True).ads or 0
        for domain, activity in read_each_activity(connection, domains)
    }


def read_averages(
    connection: Connection, domains: Sequence[DomainName], period: Period, *, is_over: bool
) -> Mapping[str, Sequence[int | None]]:
    """Return each counted domain's rounded average of a period, and of the period before."""
    periods = (period.first, period.last), days_before(period.first, period.last, is_over=is_over)
    return {
        domain: [
            None if (ads := activity.average(*days)) is None else rounded(ads) for days in periods
        ]
        for domain, activity in read_each_activity(connection, domains)
    }


def read_facts(
    connection: Connection,
    domains: Sequence[DomainName],
    period: Period,
    viewer: int | None,
    *,
    is_over: bool = False,
) -> Mapping[DomainName, Facts]:
    """Return the facts of those domains whose ads have been counted, in the given order."""
    counted = read_activity(connection, domains)
    acts = group(read_marks(connection, domains, period.last, viewer), lambda one: one.domain)
    gone = {one.domain for one in read_takedowns(connection, domains) if one.day <= period.last}
    return {
        domain: Facts(
            counted[domain.name], period, acts.get(domain, ()), domain in gone, is_over=is_over
        )
        for domain in domains
        if domain.name in counted
    }


def read_marks(
    connection: Connection, domains: Sequence[DomainName], last: date, viewer: int | None
) -> Sequence[Event]:
    """Return the events that charts mark in the year up to a day."""
    span = Span(first_day=last - timedelta(days=HORIZON), last_day=last)
    found = read_events(connection, domains, span, viewer, kinds=ACTS)
    acts = [one for one in found if not is_minor(one)]
    return acts and with_details(connection, acts, ads=0)


def with_newest_ads(
    connection: Connection,
    facts: Mapping[DomainName, Facts],
    rivals: Collection[DomainName],
    viewer: int,
    *,
    sift: Callable[[Sequence[StoredAd]], Sequence[StoredAd]] = list,
    featured: Sequence[StoredAd] = (),
) -> Mapping[DomainName, Facts]:
    """Add the newest distinct ads that some rivals ran in the period, without resellers' ads.

    `sift` gets the candidates of all rivals, newest first, and returns those that may be shown.
    `featured` ads come before the newest ones, also if they have ended.
    """
    wanted = [one for one in facts if one in rivals and not facts[one].is_taken_down]
    if not wanted:
        return facts
    ads: dict[DomainName, list[StoredAd]] = {one: [] for one in wanted}
    newest = _read_candidates(connection, wanted, facts[wanted[0]].period, viewer)
    for stored in sift([*(one for one in featured if one.domain in ads), *newest]):
        ads[stored.domain].append(stored)
    return {**facts, **{one: _with_ads(facts[one], ads[one], featured) for one in wanted}}


def _with_ads(facts: Facts, ads: Sequence[StoredAd], featured: Sequence[StoredAd]) -> Facts:
    """Ads that have ended may show an old price, so they stand in only if none still runs."""
    since = start_of(facts.day - LAG)
    running = [one for one in ads if (one.ad.last_shown or since) >= since]
    first = [one for one in ads if one in featured]
    return replace(facts, ads=_distinct([*first, *(running or ads)])[:_SHOWN])


def _read_candidates(
    connection: Connection, domains: Sequence[DomainName], period: Period, viewer: int
) -> Sequence[StoredAd]:
    values = {
        "domains": [one.name for one in domains],
        "formats": format_codes(None),
        "start": period.start,
        "end": start_of(period.after),
        "looked_at": _LOOKED_AT,
    }
    rows = connection.execute(_NEWEST, values).all()
    _verdicts, owners = read_verdicts_and_owners(connection, {(r[0], r[1]) for r in rows}, viewer)
    own: dict[str, list[tuple[str, str, str]]] = {}
    for domain, advertiser, creative, _first_shown in rows:
        if (domain, advertiser) in owners or domain == advertiser:
            own.setdefault(domain, []).append((domain, advertiser, creative))
    keys = [key for every in own.values() for key in every[:_CANDIDATES]]
    stored = read_ads_by_key(connection, keys)
    return [stored[key] for key in keys]


def _distinct(ads: Sequence[StoredAd]) -> Sequence[StoredAd]:
    """Return the first ad of each headline or look.

    Headlines that begin like an earlier one come later, and raw placeholders such as {City} last.
    """
    ranked: dict[object, tuple[bool, bool, StoredAd]] = {}
    openings = set()
    for one in (same.ads[0] for same in fold_ads(ads)):
        headline = one.content.words.headline or one.ad.creative_id
        opening = re.split(" [-–|] ", headline)[0]
        ranked.setdefault(headline_key(headline), ("{" in headline, opening in openings, one))
        openings.add(opening)
    return [one for *_rank, one in sorted(ranked.values(), key=lambda one: one[:2])]
