"""Build the structured JSON that webhooks receive alongside a notification's text.

An agency's program may want to open a ticket when a stranger advertises for a client. It reads one
object per domain with news, and one per finding of a brand alert. Most arrays are cut to
`MAX_NAMES` entries: 13 new *wordings* (distinct ad texts) give ten `new_wordings` and
`"more_wordings": 3`.

Two keys have names that need explaining. `move` is the kind of a copy change, such as a price cut.
`standing` lists the third parties that already advertised when a domain joined the subscription.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Sized
from dataclasses import replace
from datetime import date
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
from ppcfetch.news.queries.details import with_details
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
"""The fields with a shape of their own, which `_domain_data` builds.

`NEWS` names a field for each kind of event. All other fields are arrays of `_event_data` objects.
"""
_ADVERTISER_KINDS = frozenset({Kind.ADVERTISER_ACTIVE, Kind.ADVERTISER_QUIET})

type _Json = dict[str, Any]
type _AdvertisersByKey = Mapping[tuple[DomainName, str], PayingAdvertiser]


def with_webhook_data(draft: Draft, notice: Notice) -> Notice:
    """Add the structured data to a notice, with counts of what exceeds the limits."""
    connection, subscription, period = draft.connection, draft.subscription, draft.period
    domains = list(draft.reported_domains)
    for domain, failing_since in draft.followed.failing_since.items():
        if period.since < failing_since <= period.now:
            domains.append(domain)
    domains = list(dict.fromkeys(domains))
    statuses = read_domain_statuses(connection, domains[:MAX_DOMAINS], period.since)
    domains_data = read_domains_data(
        connection, statuses, draft.news.events, subscription.user_id, standing=draft.third_parties
    )

    findings = []
    for item in draft.items:
        for event in item.row.single_events:
            if isinstance(event.finding, BrandNews):
                findings.append(event.finding)

    more_data: _Json = {}
    if len(domains) > MAX_DOMAINS or len(findings) > MAX_FINDINGS:
        more_data = {
            "domains": _count_omitted(domains, MAX_DOMAINS),
            "findings": _count_omitted(findings, MAX_FINDINGS),
            "api_url": f"/api/v1/news?{draft.query_string}",
        }
    subscribed_list: _Json = {}
    if subscription.list_name:
        subscribed_list = {"id": subscription.choice.list_id, "name": subscription.list_name}
    return replace(
        notice,
        data=domains_data,
        findings=tuple(_finding_data(finding) for finding in findings[:MAX_FINDINGS]),
        more_data=more_data,
        subscribed_list=subscribed_list,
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
    advertisers = _read_advertisers(connection, ranked, viewer)
    wordings = _read_wordings(connection, ranked)
    event_arrays = _read_event_arrays(connection, ranked, domains)
    events_by_domain = group_events(ranked, lambda event: event.domain)

    objects = []
    for status in statuses:
        data = _domain_data(
            status,
            events_by_domain.get(status.domain, ()),
            advertisers,
            wordings.get(status.domain.name, ()),
            standing=standing.get(status.domain, ()),
        )
        objects.append(data | event_arrays[status.domain])
    return tuple(objects)


def _read_advertisers(
    connection: Connection, events: Sequence[Event], viewer: int
) -> _AdvertisersByKey:
    """Load the advertisers that have arrived, have gone quiet or are the subject of a warning."""
    keys = set()
    for event in events:
        if event.advertiser_id and (event.kind in _ADVERTISER_KINDS or is_warning(event)):
            keys.add((event.domain.name, event.advertiser_id))
    pairs = read_advertisers_by_key(connection, list(keys), viewer, with_quiet=True)
    return {(domain, advertiser.advertiser_id): advertiser for domain, advertiser in pairs}


def _domain_data(
    status: DomainStatus,
    events: Sequence[Event],
    advertisers: _AdvertisersByKey,
    wordings: Sequence[_Json],
    *,
    standing: Sequence[PayingAdvertiser],
) -> _Json:
    events_by_kind = group_events(events, lambda event: event.kind)
    arrivals = {
        event.advertiser_id: event for event in events_by_kind.get(Kind.ADVERTISER_ACTIVE, ())
    }
    departures = events_by_kind.get(Kind.ADVERTISER_QUIET, ())
    takedowns = events_by_kind.get(Kind.TAKEN_DOWN, ())
    new_ad_warnings = []
    for event in events_by_kind.get(Kind.NEW_ADS, ()):
        if event.advertiser_id not in arrivals and is_warning(event):
            new_ad_warnings.append(event)
    introductions = [
        introduction_event(status.domain, advertiser, RECORDS_BEGIN) for advertiser in standing
    ]
    read_ads = None  # How many ads had their text read, if not all did.
    for event in events:
        if event.read_ads is not None:
            read_ads = event.read_ads
            break
    return {
        "domain": status.domain.name,
        "advertiser_id": status.domain.advertiser_id,
        "is_warning": any(is_warning(event) for event in [*events, *introductions]),
        "checked_at": _isoformat(status.checked_at),
        "new_ads": sum(event.new_ads for event in events),
        "running_ads": status.running_ads,
        "active_ads": status.active,
        **status.extent.fields,
        "new_advertisers": _advertisers_of(arrivals.values(), advertisers),
        "new_wordings": wordings[:MAX_NAMES],
        "more_wordings": _count_omitted(wordings, MAX_NAMES),
        "returned": [event.advertiser_id for event in arrivals.values() if event.away_since],
        "others_with_new_ads": _advertisers_of(new_ad_warnings, advertisers),
        "lost_ads": max((takedown.ads for takedown in takedowns), default=0),
        "read_ads": read_ads,
        "standing": [_advertiser_data(advertiser) for advertiser in standing[:MAX_NAMES]],
        "more_standing": _count_omitted(standing, MAX_NAMES),
        "gone_quiet": _advertisers_of(departures, advertisers),
        "unreadable_since": _isoformat(status.failing_since),
        "known_until": _isoformat(status.extent.known_until),
    }


def _advertisers_of(events: Iterable[Event], advertisers: _AdvertisersByKey) -> list[_Json]:
    keys = dict.fromkeys((event.domain, event.advertiser_id or "") for event in events)
    return [_advertiser_data(advertisers[key]) for key in keys if key in advertisers]


def _advertiser_data(advertiser: PayingAdvertiser) -> _Json:
    return {
        "id": advertiser.advertiser_id,
        "name": sanitise_text(advertiser.name) or None,
        "account": advertiser.verdict or "unknown",  # Its relation to the domain's owner.
        "active_ads": advertiser.figures.active,
    }


def _read_event_arrays(
    connection: Connection, events: Sequence[Event], domains: Iterable[DomainName]
) -> Mapping[DomainName, _Json]:
    """Return each domain's arrays of events, with their `more_*` counts. Arrays may be empty."""
    fields = sorted({kind.webhook_field for kind in NEWS.values()} - _CUSTOM_FIELDS - {""})
    grouped = group_events(events, lambda event: (event.domain, event.news_kind.webhook_field))
    arrays: dict[DomainName, _Json] = defaultdict(dict)
    included = []
    for domain in domains:
        for field in fields:
            field_events = grouped.get((domain, field), [])
            included += field_events[:MAX_NAMES]
            arrays[domain][field] = []
            arrays[domain][f"more_{field}"] = _count_omitted(field_events, MAX_NAMES)
    # Fill the arrays afterwards, so that the details of all events are loaded in one batch.
    for event, detailed in zip(included, with_details(connection, included), strict=True):
        arrays[event.domain][event.news_kind.webhook_field].append(_event_data(detailed))
    return arrays


def _event_data(event: DetailedRow) -> _Json:
    data: _Json = {}
    if event.volume_change:
        data.update(volume_change_data(event, event.volume_change))
    if is_third_party_volume_change(event):
        data["paid_by"] = event.advertiser_id
    example_ad = event.example_ads[0] if event.example_ads else None
    return data | {
        "day": event.day.isoformat(),
        "ads": event.ads,
        "text": event.phrase or quote(example_ad) or None,
        "move": _copy_change_kind(event),
        "sentence": str(describe(event)),
    }


def _read_wordings(connection: Connection, events: Sequence[Event]) -> Mapping[str, list[_Json]]:
    """Return the new and changed wordings by domain name, with what they have replaced."""
    wording_events = [event for event in events if event.news_kind.webhook_field == _WORDINGS_FIELD]
    wordings: dict[str, list[_Json]] = {}
    for event in with_details(connection, wording_events, MAX_AD_IDS):
        example_ads = tuple(event.example_ads)
        if not example_ads:
            continue
        wording = {
            "text": event.phrase or quote(SameAds(example_ads).representative),
            "replaces": _replaced_text(event),
            "ads": len(example_ads),
            "move": _copy_change_kind(event),
            "sentence": str(describe(event)),
        }
        wordings.setdefault(event.domain.name, []).append(wording)
    return wordings


def _copy_change_kind(event: Event) -> str | None:
    if not event.copy_change:
        return None
    return event.copy_change.kind.value


def _replaced_text(event: DetailedRow) -> str | None:
    """Return the ad text before a change, or None if there is none or it is still advertised."""
    if event.copy_change and event.copy_change.kind is CopyChangeKind.ALSO_ADVERTISED:
        return None
    return event.old_phrase or quote(event.old_ad) or None


def _finding_data(finding: BrandNews) -> _Json:
    """Return the JSON object for an advertiser or domain that a brand alert has found."""
    data: _Json = {
        "brand": finding.domain.name,
        "advertiser_id": finding.target.advertiser_id,
        "domain": None,
        "is_warning": True,
        "name": finding.name,
        "review": finding.review.value,
        "word": finding.word,
        "ads": finding.ads,
        "new_ads": finding.new_ads,
        "creative_id": None,
        "quote": None,
    }
    if not finding.target.advertiser_id:
        data["domain"] = finding.target.name
    if finding.quote:
        data["creative_id"] = finding.quote.creative_id
        data["quote"] = finding.quote.text
    if finding.rival:
        data["rival"] = finding.rival.name
    return data


def _count_omitted(items: Sized, limit: int) -> int:
    return max(len(items) - limit, 0)


def _isoformat(moment: date | None) -> str | None:
    if moment is None:
        return None
    return moment.isoformat()
