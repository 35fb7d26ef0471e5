"""What reading adds to stored acts: whose they are, what a stop explains, and what came after."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import date

from sqlalchemy import Connection

from ppcfetch.activity.credit import other_payer
from ppcfetch.activity.store import read_activity
from ppcfetch.activity.thresholds import FEW_ADS, LAUNCH_GROWTH, MANY_ADS, STALL
from ppcfetch.days import LAG
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.news_kinds import Kind, MoveKind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.act_examples import distinct_ads, shared_words
from ppcfetch.tracking.news.rows.act_rows import is_of_others
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import read_given_verdicts

_ENDINGS = frozenset({Kind.ADVERTISER_QUIET, Kind.WORDING_ENDED})
_OF_ANYBODY = frozenset({Kind.ADS_STOPPED, Kind.ADS_RESUMED})
"""These say whether the archive shows any ad at all, whoever pays."""

_STOPS = planned_once(f"""
SELECT domain, day, is_news FROM events
WHERE domain = ANY(CAST(:domains AS text[])) AND kind = '{Kind.ADS_STOPPED}' AND NOT is_withdrawn
UNION ALL
SELECT domain, NULL, false FROM domain_activity
WHERE domain = ANY(CAST(:domains AS text[])) AND running_ads = 0
    AND checked_on - last_shown_on <= {STALL}
""")

_SINCE = planned_once(f"""
SELECT domain, running_ads, ARRAY(
    SELECT day FROM events
    WHERE domain = domain_activity.domain AND kind = '{Kind.ADS_RESUMED}' AND NOT is_withdrawn
    ORDER BY day
) AS returns
FROM domain_activity WHERE domain = ANY(CAST(:domains AS text[]))
""")


def with_payers(connection: Connection, events: list[Event], viewer: int | None) -> list[Event]:
    """Return the events, where an act that is not the owner's to a viewer has its main payer."""
    acts = [(one.id, one.domain.name, one.act) for one in events if one.act]
    if not acts:
        return events
    keys = {(domain, share.advertiser_id) for _id, domain, act in acts for share in act.shares}
    verdicts = defaultdict[str, dict[str, Verdict | None]](dict)
    for (domain, advertiser), verdict in read_given_verdicts(connection, keys, viewer).items():
        verdicts[domain][advertiser] = verdict
    payers = {key: other_payer(act.shares, verdicts[domain]) for key, domain, act in acts}

    def paid_by(event: Event, payer: str) -> Event:
        return replace(
            event,
            is_owners=False,
            advertiser_id=payer,
            verdict=verdicts[event.domain.name].get(payer),
            creative_ids=event.creative_ids if event.advertiser_id == payer else (),
        )

    return [paid_by(one, payer) if (payer := payers.get(one.id)) else one for one in events]


def without_payers(events: Iterable[Event]) -> list[Event]:
    """Return the events as earlier links had them: no launch or cutback of others, and no payer."""
    return [
        replace(one, advertiser_id=None, creative_ids=()) if is_of_others(one) else one
        for one in events
        if not is_of_others(one) or one.kind in _OF_ANYBODY
    ]


def read_stop_days(connection: Connection, domains: Sequence[str]) -> list[tuple[str, date, bool]]:
    """Return the domain and the last day of each stop, and whether that stop was news.

    An offer ends after one week and a stop takes two, so stops that are still awaited count too.
    """
    stops = connection.execute(_STOPS, {"domains": domains}).all()
    silent = [domain for domain, day, _is_news in stops if day is None]
    awaited = (
        (domain, last, False)
        for domain, one in (read_activity(connection, silent) if silent else {}).items()
        if (last := one.last_shown_on) and (one.running_on(last - LAG) or 0) >= FEW_ADS
    )
    return [*((domain, day, is_news) for domain, day, is_news in stops if day), *awaited]


def with_running_ads(connection: Connection, events: list[Event]) -> list[Event]:
    """Return the events, where an account that has gone quiet has its domain's running ads."""
    domains = list({one.domain.name for one in events if one.kind is Kind.ADVERTISER_QUIET})
    if not domains:
        return events
    running = {row[0]: row[1] for row in connection.execute(_SINCE, {"domains": domains})}
    return [
        replace(one, running_ads=running.get(one.domain.name))
        if one.kind is Kind.ADVERTISER_QUIET and not one.domain.advertiser_id
        else one
        for one in events
    ]


def with_explained_endings(connection: Connection, events: list[Event]) -> list[Event]:
    """Return the events, with the advertisers and phrases marked that ended with a stop."""
    domains = list({one.domain.name for one in events if one.kind in _ENDINGS})
    stops = defaultdict[str, list[tuple[date, bool]]](list)
    for domain, day, is_news in read_stop_days(connection, domains) if domains else ():
        stops[domain].append((day, is_news))
    if not stops:
        return events

    def is_explained(event: Event) -> bool:
        last = event.away_since if event.kind in _ENDINGS else None
        # Nobody has heard of a stop that an upgrade found, so Gone quiet must still tell it.
        needs_told_stop = event.kind is Kind.ADVERTISER_QUIET and event.position is not None
        return last is not None and any(
            day - LAG <= last <= day and (is_news or not needs_told_stop)
            for day, is_news in stops[event.domain.name]
        )

    return [replace(one, is_explained=True) if is_explained(one) else one for one in events]


def with_explained_messages(connection: Connection, events: list[Event]) -> list[Event]:
    """Return the events, with those new messages marked that an awaited launch will quote."""
    messages = [
        one
        for one in events
        if one.move and one.move.kind is MoveKind.NEW_PHRASE and one.ads >= MANY_ADS
        if one.move.share >= 1 - 1 / LAUNCH_GROWTH
    ]
    if not messages:
        return events
    counted = read_activity(connection, {one.domain for one in messages})
    awaiting = {
        one.id
        for one in messages
        if (own := counted.get(one.domain.name)) and own.may_be_launching(one.day)
    }
    return [replace(one, is_explained=True) if one.id in awaiting else one for one in events]


def with_act_details(connection: Connection, events: Sequence[Event]) -> list[Event]:
    """Return events that have their stored ads, with all that the sentence of an act needs."""
    domains = list({one.domain.name for one in events if one.act})
    rows = connection.execute(_SINCE, {"domains": domains}) if domains else ()
    since = {domain: (running_ads, returns) for domain, running_ads, returns in rows}

    def detailed(event: Event) -> Event:
        running_ads, returns = since.get(event.domain.name, (None, ()))
        later = (day for day in returns if day > event.day)
        return replace(
            event,
            shown=distinct_ads(event.shown),
            shared_words=shared_words(event.shown, event.brand, _sampled_share(event)),
            running_ads=running_ads,
            resumed_on=next(later, None) if event.kind is Kind.ADS_STOPPED else None,
        )

    return [detailed(one) if one.act else one for one in events]


def _sampled_share(event: Event) -> float:
    """Return the share of an act's ads that belongs to the account of its examples."""
    ads = {one.advertiser_id: one.ads for one in event.act.shares} if event.act else {}
    return ads.get(event.advertiser_id or "", 0) / max(sum(ads.values()), 1)
