"""Shortlist the ads that may be shown as a domain's examples: the newest and longest-running.

Anybody can run ads to a domain. Only those of its owner, or of the owner's agency, are candidates.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.queries.owner_advertisers import read_period_advertisers
from ppcfetch.news.queries.rough_days import AdKey
from ppcfetch.reports.ad_samples import SampledAd, read_longest_running, read_newest
from ppcfetch.reports.period import ReportPeriod

# More ads are shortlisted than shown, because a report's author may exclude some.
_MAX_NEWEST = 10
_MAX_LONGEST = 3


class Candidates(NamedTuple):
    """One domain's shortlists, the best ad first."""

    newest: Sequence[AdKey]
    longest_running: Sequence[AdKey]
    longest_id: str
    """The creative ID of the longest-running ad; empty if the sample may have missed that ad."""
    payers: Mapping[str, str]
    """The owner's advertisers: the name to print beside their ads, by advertiser ID."""


def read_candidates(
    connection: Connection,
    domains: Sequence[str],
    period: ReportPeriod,
    viewer: int | None,
    *,
    clients: Collection[DomainName] | None,
    for_report: bool,
) -> dict[str, Candidates]:
    """Return each domain's candidates among the ads that ran in the period.

    The user `viewer` may have classified advertisers as the owner's or not. At the domains in
    `clients` (by default the viewer's), a new advertiser counts only once it is classified.
    """
    newest = read_newest(connection, domains, period)
    if for_report:
        longest = read_longest_running(connection, domains, period, _MAX_LONGEST)
    else:  # Other pages show no longest-running ad, and no ad without content.
        newest, longest = [ad for ad in newest if ad.has_content], []

    advertisers = {(ad.domain, ad.advertiser_id) for ad in newest + longest}
    days = period.first, period.last
    names = read_period_advertisers(connection, advertisers, days, viewer, clients=clients)
    payers: dict[str, dict[str, str]] = {domain: {} for domain in domains}
    for (domain, advertiser_id), name in names.items():
        payers[domain][advertiser_id] = name

    own_newest, own_longest = _owners_ads(newest, payers), _owners_ads(longest, payers)
    return {
        domain: _shortlist(own_newest[domain], own_longest[domain], payers[domain])
        for domain in domains
    }


def _owners_ads(
    ads: list[SampledAd], payers: Mapping[str, Collection[str]]
) -> defaultdict[str, list[SampledAd]]:
    by_domain = defaultdict(list)
    for ad in ads:
        if ad.advertiser_id in payers[ad.domain]:
            by_domain[ad.domain].append(ad)
    return by_domain


def _shortlist(
    newest: list[SampledAd], longest: list[SampledAd], payers: Mapping[str, str]
) -> Candidates:
    # If no ad has content yet, a report still gives the format and dates of the newest one.
    with_content = [ad for ad in newest if ad.has_content]
    return Candidates(
        newest=_distinct_keys(with_content[:_MAX_NEWEST] or newest[:1]),
        longest_running=_distinct_keys(longest)[:_MAX_LONGEST],
        longest_id=longest[0].creative_id if longest and longest[0].is_among_oldest else "",
        payers=payers,
    )


def _distinct_keys(ads: list[SampledAd]) -> list[AdKey]:
    return list(dict.fromkeys((ad.domain, ad.advertiser_id, ad.creative_id) for ad in ads))
