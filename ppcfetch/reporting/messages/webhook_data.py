"""The news of a notification as JSON, for the programs behind webhooks."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from sqlalchemy import Connection

from ppcfetch.catalogue.payers import Payer
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.days import RECORDS_BEGIN
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import NEWS, MoveKind
from ppcfetch.reporting.messages.layout import standing_event
from ppcfetch.reporting.messages.notice import MAX_NAMES
from ppcfetch.tracking.brands.news import BrandNews
from ppcfetch.tracking.events.kinds import SHOWN, Kind
from ppcfetch.tracking.lists.strangers import read_chosen_payers
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import with_details
from ppcfetch.tracking.news.rows.act_rows import is_of_others
from ppcfetch.tracking.news.rows.ranking import group, is_warning, rank
from ppcfetch.tracking.news.words.act_words import act_data
from ppcfetch.tracking.news.words.descriptions import describe, quote
from ppcfetch.tracking.watches.news import DomainStatus
from ppcfetch.words import plain

_WORDINGS = "new_wordings"
_OF_THEIR_OWN = frozenset({_WORDINGS, "new_ads", "new_advertisers", "lost_ads", "gone_quiet"})
"""Fields with a shape of their own. Every other field lists its events in one way."""
_ARRIVALS = frozenset({Kind.ADVERTISER_ACTIVE, Kind.ADVERTISER_QUIET})


def read_domains_data(
    connection: Connection,
    statuses: Sequence[DomainStatus],
    events: Iterable[Event],
    viewer: int,
    *,
    standing: Mapping[DomainName, Sequence[Payer]],
) -> tuple[Mapping[str, Any], ...]:
    """Return the facts about each domain, from its events as they are stored.

    `standing` are the advertisers that the notification introduces, although they are not new.
    """
    domains = {status.domain for status in statuses}
    ranked = rank(one for one in events if one.domain in domains)
    named = {
        (one.domain.name, one.advertiser_id)
        for one in ranked
        if one.advertiser_id and (one.kind in _ARRIVALS or is_warning(one))
    }
    payers = {
        (domain, payer.advertiser_id): payer
        for domain, payer in read_chosen_payers(connection, list(named), viewer, with_quiet=True)
    }
    wordings, by_domain = _read_wordings(connection, ranked), group(ranked, lambda one: one.domain)
    listed = _read_listed(connection, ranked, domains)
    return tuple(
        {
            **_domain_data(
                status,
                by_domain.get(status.domain, ()),
                payers,
                wordings.get(status.domain.name, ()),
                standing=standing.get(status.domain, ()),
            ),
            **listed[status.domain],
        }
        for status in statuses
    )


def _domain_data(
    status: DomainStatus,
    events: Sequence[Event],
    payers: Mapping[tuple[DomainName, str], Payer],
    wordings: Sequence[Mapping[str, Any]],
    *,
    standing: Sequence[Payer],
) -> Mapping[str, Any]:
    def of_kind(kind: Kind) -> Sequence[Event]:
        return [one for one in events if one.kind is kind]

    def advertisers(some: Iterable[Event]) -> list[dict[str, Any]]:
        keys = dict.fromkeys((one.domain, one.advertiser_id or "") for one in some)
        return advertisers_data([payers[key] for key in keys if key in payers])

    came = {one.advertiser_id: one for one in of_kind(Kind.ADVERTISER_ACTIVE)}
    others = (one for one in of_kind(Kind.NEW_ADS) if one.advertiser_id not in came)
    introduced = (standing_event(status.domain, one, RECORDS_BEGIN) for one in standing)
    return {
        "domain": status.domain.name,
        "advertiser_id": status.domain.advertiser_id,
        "is_warning": any(map(is_warning, (*events, *introduced))),
        "checked_at": status.checked_at and status.checked_at.isoformat(),
        "new_ads": sum(one.new_ads for one in events),
        "running_ads": status.running_ads,
        "active_ads": status.active,
        "new_advertisers": advertisers(came.values()),
        "new_wordings": wordings[:MAX_NAMES],
        "more_wordings": len(wordings[MAX_NAMES:]),
        "returned": [key for key, one in came.items() if one.away_since],
        "others_with_new_ads": advertisers(filter(is_warning, others)),
        "lost_ads": max((one.ads for one in of_kind(Kind.TAKEN_DOWN)), default=0),
        "read_ads": next((one.read_ads for one in events if one.read_ads is not None), None),
        "standing": advertisers_data(standing[:MAX_NAMES]),
        "more_standing": len(standing[MAX_NAMES:]),
        "gone_quiet": advertisers(of_kind(Kind.ADVERTISER_QUIET)),
        "unreadable_since": status.failing_since and status.failing_since.isoformat(),
    }


def _read_listed(
    connection: Connection, events: Sequence[Event], domains: Iterable[DomainName]
) -> Mapping[DomainName, Mapping[str, Any]]:
    """Return each domain's fields that list events, each with a count of those that are cut."""
    fields = sorted({row.webhook_field for row in NEWS.values()} - _OF_THEIR_OWN - {""})
    found = group(events, lambda one: (one.domain, one.row.webhook_field))
    every = {(one, field): found.get((one, field), []) for one in domains for field in fields}
    first = [one for own in every.values() for one in own[:MAX_NAMES]]
    detailed = iter(with_details(connection, first))
    listed: dict[DomainName, dict[str, Any]] = defaultdict(dict)
    for (domain, field), own in every.items():
        listed[domain][field] = [_event_data(next(detailed)) for _ in own[:MAX_NAMES]]
        listed[domain][f"more_{field}"] = len(own[MAX_NAMES:])
    return listed


def _event_data(event: Event) -> Mapping[str, Any]:
    return {
        **(act_data(event, event.act) if event.act else {}),
        **({"paid_by": event.advertiser_id} if is_of_others(event) else {}),
        "day": event.day.isoformat(),
        "ads": event.ads,
        "text": event.phrase or quote(next(iter(event.shown), None)) or None,
        "move": event.move and event.move.kind.value,
        "sentence": str(describe(event)),
    }


def _read_wordings(
    connection: Connection, events: Sequence[Event]
) -> Mapping[str, Sequence[Mapping[str, Any]]]:
    """Return the new and changed wordings of each domain, with what they have replaced."""
    worded = with_details(
        connection, [one for one in events if one.row.webhook_field == _WORDINGS], SHOWN
    )
    by_domain = group((one for one in worded if one.shown), lambda one: one.domain.name)
    return {
        name: [
            {
                "text": one.phrase or quote(SameAds(tuple(one.shown)).face),
                "replaces": _replaced(one),
                "ads": len(one.shown),
                "move": one.move and one.move.kind.value,
                "sentence": str(describe(one)),
            }
            for one in own
        ]
        for name, own in by_domain.items()
    }


def _replaced(event: Event) -> str | None:
    """Return the words before a change, unless those are still shown beside the new ones."""
    if event.move and event.move.kind is MoveKind.ALSO_ADVERTISED:
        return None
    return event.old_phrase or quote(event.old) or None


def finding_data(news: BrandNews) -> Mapping[str, Any]:
    """Return the facts about one finding of a brand alert."""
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


def advertisers_data(found: Sequence[Payer]) -> list[dict[str, Any]]:
    """Return the facts about some advertisers of a domain."""
    return [
        {
            "id": one.advertiser_id,
            "name": plain(one.name) or None,
            "account": one.verdict or "unknown",
            "active_ads": one.figures.active,
        }
        for one in found
    ]
