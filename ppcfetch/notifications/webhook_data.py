"""Build the structured JSON that webhooks receive alongside a notification's text.

There is one object per domain with news, and one per result of a brand alert. Most arrays are cut
to `MAX_NAMES` entries: 13 new *wordings* (distinct ad texts) give ten `new_wordings` and
`"more_wordings": 3`. The key `move` has the kind of a copy change, such as a price cut.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sqlalchemy import Connection

from ppcfetch.brand_alerts.news import BrandNews
from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.days import RECORDS_BEGIN
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import MAX_AD_IDS
from ppcfetch.formatting import sanitise_text
from ppcfetch.lists.third_parties import read_advertisers_by_key
from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.grouping.ranking import group_events, is_warning, rank
from ppcfetch.news.grouping.volume_rows import is_third_party_volume_change
from ppcfetch.news.queries.selection import with_details
from ppcfetch.news.sentences.descriptions import describe, quote
from ppcfetch.news.sentences.volume_changes import volume_change_data
from ppcfetch.news_kinds import NEWS, CopyChangeKind, Kind
from ppcfetch.notifications.draft import Draft
from ppcfetch.notifications.introductions import introduction_event
from ppcfetch.notifications.notice import MAX_DOMAINS, MAX_FINDINGS, MAX_NAMES, Notice
from ppcfetch.watches.domain_status import DomainStatus, read_domain_statuses

_WORDINGS_FIELD = "new_wordings"
_CUSTOM_FIELDS = frozenset(
    {_WORDINGS_FIELD, "new_ads", "new_advertisers", "lost_ads", "gone_quiet"}
)
"""The fields that `_domain_data` builds. Other event fields are arrays of `_event_data` objects."""
_ADVERTISER_KINDS = frozenset({Kind.ADVERTISER_ACTIVE, Kind.ADVERTISER_QUIET})


def with_webhook_data(draft: Draft, notice: Notice) -> Notice:
    """Add the structured data to a notice, with counts of what exceeds the limits."""
    connection, subscription, period = draft.connection, draft.subscription, draft.period
    failing_since = draft.followed.failing_since.items()
    newly_failing = [
        domain for domain, began in failing_since if period.since < began <= period.now
    ]
    domains = list(dict.fromkeys([*draft.reported_domains, *newly_failing]))
    statuses = read_domain_statuses(connection, domains[:MAX_DOMAINS], period.since)
    members = (event for item in draft.items for event in item.event.members)
    findings = [event.finding for event in members if isinstance(event.finding, BrandNews)]
    omitted = {"domains": len(domains[MAX_DOMAINS:]), "findings": len(findings[MAX_FINDINGS:])}
    more_data = {**omitted, "api_url": f"/api/v1/news?{draft.query_string}"}
    subscribed_list = {"id": subscription.choice.list_id, "name": subscription.list_name}
    return replace(
        notice,
        data=read_domains_data(
            connection,
            statuses,
            draft.news.events,
            subscription.user_id,
            standing=draft.third_parties,
        ),
        findings=tuple(map(_finding_data, findings[:MAX_FINDINGS])),
        more_data=more_data if any(omitted.values()) else {},
        subscribed_list=subscribed_list if subscription.list_name else {},
    )


def read_domains_data(
    connection: Connection,
    statuses: Sequence[DomainStatus],
    events: Iterable[Event],
    viewer: int,
    *,
    standing: Mapping[DomainName, Sequence[PayingAdvertiser]],
) -> tuple[Mapping[str, Any], ...]:
    """Return a JSON object for each domain in `statuses`, built from its unmerged events.

    `viewer` is the subscriber's user ID. `standing` has the existing advertisers to introduce for
    domains that are new to the subscription.
    """
    domains = {status.domain for status in statuses}
    ranked = rank(event for event in events if event.domain in domains)
    advertiser_keys = {
        (event.domain.name, event.advertiser_id)
        for event in ranked
        if event.advertiser_id and (event.kind in _ADVERTISER_KINDS or is_warning(event))
    }
    advertisers = {
        (domain, advertiser.advertiser_id): advertiser
        for domain, advertiser in read_advertisers_by_key(
            connection, list(advertiser_keys), viewer, with_quiet=True
        )
    }
    wordings = _read_wordings(connection, ranked)
    by_domain = group_events(ranked, lambda event: event.domain)
    event_fields = _read_event_fields(connection, ranked, domains)
    return tuple(
        {
            **_domain_data(
                status,
                by_domain.get(status.domain, ()),
                advertisers,
                wordings.get(status.domain.name, ()),
                standing=standing.get(status.domain, ()),
            ),
            **event_fields[status.domain],
        }
        for status in statuses
    )


def _domain_data(
    status: DomainStatus,
    events: Sequence[Event],
    accounts: Mapping[tuple[DomainName, str], PayingAdvertiser],
    wordings: Sequence[Mapping[str, Any]],
    *,
    standing: Sequence[PayingAdvertiser],
) -> Mapping[str, Any]:
    """Return a domain's counts, advertisers and wordings. `accounts` is keyed by (domain, ID)."""

    def of_kind(kind: Kind) -> Sequence[Event]:
        return [event for event in events if event.kind is kind]

    def advertisers(selected: Iterable[Event]) -> list[dict[str, Any]]:
        keys = dict.fromkeys((event.domain, event.advertiser_id or "") for event in selected)
        return advertisers_data([accounts[key] for key in keys if key in accounts])

    arrivals = {event.advertiser_id: event for event in of_kind(Kind.ADVERTISER_ACTIVE)}
    other_new_ads = (
        event for event in of_kind(Kind.NEW_ADS) if event.advertiser_id not in arrivals
    )
    introduced = (introduction_event(status.domain, account, RECORDS_BEGIN) for account in standing)
    return {
        "domain": status.domain.name,
        "advertiser_id": status.domain.advertiser_id,
        "is_warning": any(map(is_warning, (*events, *introduced))),
        "checked_at": status.checked_at and status.checked_at.isoformat(),
        "new_ads": sum(event.new_ads for event in events),
        "running_ads": status.running_ads,
        "active_ads": status.active,
        **status.extent.fields,
        "new_advertisers": advertisers(arrivals.values()),
        "new_wordings": wordings[:MAX_NAMES],
        "more_wordings": len(wordings[MAX_NAMES:]),
        "returned": [key for key, event in arrivals.items() if event.away_since],
        "others_with_new_ads": advertisers(filter(is_warning, other_new_ads)),
        "lost_ads": max((event.ads for event in of_kind(Kind.TAKEN_DOWN)), default=0),
        "read_ads": next((event.read_ads for event in events if event.read_ads is not None), None),
        "standing": advertisers_data(standing[:MAX_NAMES]),
        "more_standing": len(standing[MAX_NAMES:]),
        "gone_quiet": advertisers(of_kind(Kind.ADVERTISER_QUIET)),
        "unreadable_since": status.failing_since and status.failing_since.isoformat(),
        "known_until": status.extent.known_until and status.extent.known_until.isoformat(),
    }


def _read_event_fields(
    connection: Connection, events: Sequence[Event], domains: Iterable[DomainName]
) -> Mapping[DomainName, Mapping[str, Any]]:
    """Return each domain's generic event arrays, with their `more_*` counts."""
    # `NEWS` assigns each kind of event to a JSON field.
    fields = sorted({row.webhook_field for row in NEWS.values()} - _CUSTOM_FIELDS - {""})
    grouped = group_events(events, lambda event: (event.domain, event.news_kind.webhook_field))
    by_field = {
        (domain, field): grouped.get((domain, field), []) for domain in domains for field in fields
    }
    included = [event for matches in by_field.values() for event in matches[:MAX_NAMES]]
    # Load all details in one batch. The loop below consumes them in the same order.
    detailed = iter(with_details(connection, included))
    result: dict[DomainName, dict[str, Any]] = defaultdict(dict)
    for (domain, field), matches in by_field.items():
        result[domain][field] = [_event_data(next(detailed)) for _ in matches[:MAX_NAMES]]
        result[domain][f"more_{field}"] = len(matches[MAX_NAMES:])
    return result


def _event_data(event: DetailedRow) -> Mapping[str, Any]:
    return {
        **(volume_change_data(event, event.volume_change) if event.volume_change else {}),
        **({"paid_by": event.advertiser_id} if is_third_party_volume_change(event) else {}),
        "day": event.day.isoformat(),
        "ads": event.ads,
        "text": event.phrase or quote(next(iter(event.shown), None)) or None,
        "move": event.copy_change and event.copy_change.kind.value,
        "sentence": str(describe(event)),
    }


def _read_wordings(
    connection: Connection, events: Sequence[Event]
) -> Mapping[str, Sequence[Mapping[str, Any]]]:
    """Return the new and changed wordings of each domain, with what they have replaced."""
    detailed = with_details(
        connection,
        [event for event in events if event.news_kind.webhook_field == _WORDINGS_FIELD],
        MAX_AD_IDS,
    )
    by_domain = group_events(
        (event for event in detailed if event.shown), lambda event: event.domain.name
    )
    return {name: list(map(_wording_data, changes)) for name, changes in by_domain.items()}


def _wording_data(event: DetailedRow) -> Mapping[str, Any]:
    return {
        # `shown` has the event's example ads, and `face` is the one that represents them.
        "text": event.phrase or quote(SameAds(tuple(event.shown)).face),
        "replaces": _replaced_text(event),
        "ads": len(event.shown),
        "move": event.copy_change and event.copy_change.kind.value,
        "sentence": str(describe(event)),
    }


def _replaced_text(event: DetailedRow) -> str | None:
    """Return the ad text before a change, or None if there is none or it is still advertised."""
    if event.copy_change and event.copy_change.kind is CopyChangeKind.ALSO_ADVERTISED:
        return None
    return event.old_phrase or quote(event.old) or None


def _finding_data(news: BrandNews) -> Mapping[str, Any]:
    """Return the JSON object for an advertiser or domain that a brand alert has found."""
    advertiser = news.target.advertiser_id
    return {
        "brand": news.domain.name,
        "advertiser_id": advertiser,
        "domain": None if advertiser else news.target.name,
        "is_warning": True,
        "name": news.name,
        "review": news.review.value,
        "word": news.word,
        "ads": news.ads,
        "new_ads": news.new_ads,
        "creative_id": news.quote and news.quote.creative_id,
        "quote": news.quote and news.quote.text,
        **({"rival": news.rival.name} if news.rival else {}),
    }


def advertisers_data(found: Sequence[PayingAdvertiser]) -> list[dict[str, Any]]:
    """Return a JSON object per advertiser. `account` is its relation to the domain's owner."""
    return [
        {
            "id": advertiser.advertiser_id,
            "name": sanitise_text(advertiser.name) or None,
            "account": advertiser.verdict or "unknown",
            "active_ads": advertiser.figures.active,
        }
        for advertiser in found
    ]
