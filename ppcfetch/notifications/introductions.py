"""Introduce the third parties that already advertise for a domain that is new to a subscription.

No event would ever report these advertisers, so a notification names them once. The user can then
give each a *verdict*: the domain's own account, a partner's, or somebody else's.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import datetime

from sqlalchemy import Connection

from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.lists.roles import read_rivals
from ppcfetch.lists.third_parties import read_third_parties
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import is_update, is_warning, rank
from ppcfetch.news_kinds import Kind
from ppcfetch.verdicts.names import Likeness

type AdvertisersByDomain = Mapping[DomainName, Sequence[PayingAdvertiser]]


def read_existing_advertisers(
    connection: Connection, user_id: int, domains: Collection[DomainName]
) -> AdvertisersByDomain:
    """Return the third parties to introduce to a user."""
    if not domains:
        return {}
    rivals = read_rivals(connection, user_id, [*domains])
    by_domain = defaultdict(list)
    for domain, advertiser in read_third_parties(connection, [*domains], user_id):
        # Nobody reviews a rival's advertisers, so only those already known as outsiders count.
        if advertiser.verdict or domain not in rivals:
            by_domain[domain].append(advertiser)
    return dict(by_domain)


def introduce(
    existing: AdvertisersByDomain, news: Sequence[Event], now: datetime, *, with_likely_owners: bool
) -> list[Event]:
    """Return an event for each advertiser that `news` does not name already.

    People need no e-mail about an account that is probably the owner's, but programs get it too.
    """
    # A launch or a stop (`volume_change`) is about ads, and does not say who the advertiser is.
    in_news = {
        (row.domain, row.advertiser_id) for row in news if is_update(row) and not row.volume_change
    }
    events = [
        introduction_event(domain, advertiser, now)
        for domain, advertisers in existing.items()
        for advertiser in advertisers
        if (domain, advertiser.advertiser_id) not in in_news
        if with_likely_owners or not _looks_like_owner(advertiser)
    ]
    # Warnings go first, then the newest: the largest advertiser is often a long-standing agency.
    return sorted(rank(events), key=lambda event: (is_warning(event), event.day), reverse=True)


def introduction_event(domain: DomainName, advertiser: PayingAdvertiser, now: datetime) -> Event:
    """Return a synthetic "became active" event that introduces an existing advertiser."""
    return Event(
        Kind.ADVERTISER_ACTIVE,
        domain,
        archive_day(advertiser.first_shown or now),
        now,
        advertiser_id=advertiser.advertiser_id,
        ads=advertiser.figures.active,
        verdict=advertiser.verdict,
    )


def _looks_like_owner(advertiser: PayingAdvertiser) -> bool:
    """Return whether an unreviewed advertiser is the main one, and named like the domain."""
    record = advertiser.account.record
    is_main = record.has_most_ads and record.is_established and not record.is_newcomer
    is_named_alike = record.likeness >= Likeness.BEGINS  # "Oak Furniture" for oak.example
    return advertiser.verdict is None and is_main and is_named_alike
