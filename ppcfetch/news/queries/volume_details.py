"""Add what depends on the viewer or on later checks to the volume changes that `selection` reads.

Whether a volume change (see `ppcfetch.ad_volume`) is the domain owner's depends on the viewer's
verdicts on the advertisers. A volume change can also *explain* other events, which then need no
news row of their own: when all ads stop, every offer ends too.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import date
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.credit import main_third_party
from ppcfetch.ad_volume.store import read_activity
from ppcfetch.ad_volume.thresholds import (
    LAUNCH_GROWTH,
    MAX_DELAY_DAYS,
    MIN_CHANGE_ADS,
    MIN_LAUNCH_ADS,
)
from ppcfetch.catalogue.extent import IS_LOWER_BOUND_SQL
from ppcfetch.days import ARCHIVE_LAG
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.grouping.volume_rows import is_third_party_volume_change
from ppcfetch.news.queries.launch_examples import distinct_ads, shared_words
from ppcfetch.news_kinds import CopyChangeKind, Kind
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import read_given_verdicts

_ENDING_KINDS = frozenset({Kind.ADVERTISER_QUIET, Kind.WORDING_ENDED})
_DOMAIN_WIDE_KINDS = frozenset({Kind.ADS_STOPPED, Kind.ADS_RESUMED})
"""These kinds say whether the domain has any ads at all, whoever the advertiser is."""


def attribute_volume_changes(
    connection: Connection, events: list[Event], viewer: int | None
) -> list[Event]:
    """Attribute each volume change that is mostly not the owner's to its largest third party."""
    changes = [(event.domain.name, event.volume_change) for event in events if event.volume_change]
    if not changes:
        return events
    keys = {(domain, share.advertiser_id) for domain, change in changes for share in change.shares}
    verdicts = defaultdict[str, dict[str, Verdict | None]](dict)
    for (domain, advertiser), verdict in read_given_verdicts(connection, keys, viewer).items():
        verdicts[domain][advertiser] = verdict

    def attribute(event: Event) -> Event:
        account = event.volume_change and main_third_party(
            event.volume_change.shares, verdicts[event.domain.name]
        )
        if not account:
            return event
        return replace(
            event,
            is_owners=False,
            advertiser_id=account,
            verdict=verdicts[event.domain.name].get(account),
            creative_ids=event.creative_ids if event.advertiser_id == account else (),
        )

    return [attribute(event) for event in events]


def without_third_parties[E: Event](events: Iterable[E]) -> list[E]:
    """Drop third parties' volume changes, for a report that must not show them.

    Stops and returns stay, but lose their advertiser and example ads.
    """
    remaining = []
    for event in events:
        if not is_third_party_volume_change(event):
            remaining.append(event)
        elif event.kind in _DOMAIN_WIDE_KINDS:
            remaining.append(replace(event, advertiser_id=None, creative_ids=()))
    return remaining


def read_stop_days(connection: Connection, domains: Sequence[str]) -> list[tuple[str, date, bool]]:
    """Return (domain, last day with ads, whether it was reported as news) for each stop.

    Unconfirmed stops are included, since confirming takes two weeks and an offer ends after one.
    """
    # One row per stored stop, plus a row without a day for each domain whose last ads ended
    # recently.
    query = t"""
        SELECT domain, day, is_news FROM events
        WHERE domain = ANY(CAST({domains} AS text[])) AND kind = {Kind.ADS_STOPPED}
            AND NOT is_withdrawn
        UNION ALL
        SELECT domain, NULL, false FROM domain_activity
        WHERE domain = ANY(CAST({domains} AS text[])) AND running_ads = 0
            AND checked_on - last_shown_on <= {MAX_DELAY_DAYS:literal}
    """
    rows = run_sql(connection, query, plan_once=True).all()
    stops = [(domain, day, is_news) for domain, day, is_news in rows if day]
    idle_domains = [domain for domain, day, _is_news in rows if day is None]
    if not idle_domains:
        return stops
    for domain, activity in read_activity(connection, idle_domains).items():
        last_day = activity.last_shown_on
        if last_day and (activity.running_on(last_day - ARCHIVE_LAG) or 0) >= MIN_CHANGE_ADS:
            stops.append((domain, last_day, False))
    return stops


def with_running_ads(connection: Connection, events: list[Event]) -> list[Event]:
    """Set the domain's `running_ads` on each event about an advertiser that has gone quiet."""
    domains = list({event.domain.name for event in events if event.kind is Kind.ADVERTISER_QUIET})
    if not domains:
        return events
    rows = _read_statuses(connection, domains)
    running = {row.domain: row.running_ads for row in rows}
    return [
        replace(event, running_ads=running.get(event.domain.name))
        if event.kind is Kind.ADVERTISER_QUIET and not event.domain.advertiser_id
        else event
        for event in events
    ]


def with_explained_endings(connection: Connection, events: list[Event]) -> list[Event]:
    """Set `is_explained` where an advertiser or a phrase ended because all ads stopped."""
    domains = list({event.domain.name for event in events if event.kind in _ENDING_KINDS})
    if not domains:
        return events
    stops = defaultdict[str, list[tuple[date, bool]]](list)
    for domain, day, is_news in read_stop_days(connection, domains):
        stops[domain].append((day, is_news))
    if not stops:
        return events

    def is_explained(event: Event) -> bool:
        last_shown = event.away_since
        if event.kind not in _ENDING_KINDS or last_shown is None:
            return False
        domain_stops = stops[event.domain.name]
        # A stop found during an upgrade was never reported, so it must not hide "Gone quiet" news.
        if event.kind is Kind.ADVERTISER_QUIET and event.position is not None:
            domain_stops = [(day, is_news) for day, is_news in domain_stops if is_news]
        return any(day - ARCHIVE_LAG <= last_shown <= day for day, _is_news in domain_stops)

    return [replace(event, is_explained=True) if is_explained(event) else event for event in events]


def with_explained_messages(connection: Connection, events: list[Event]) -> list[Event]:
    """Set `is_explained` on new phrases that a launch will quote once it is confirmed."""
    # A phrase qualifies only if its ads would make a launch by themselves. A launch adds at least
    # half as many ads again, so the phrase's `share` must be at least a third of the running ads.
    candidates = [
        event
        for event in events
        if event.copy_change
        and event.copy_change.kind is CopyChangeKind.NEW_PHRASE
        and event.ads >= MIN_LAUNCH_ADS
        if event.copy_change.share >= 1 - 1 / LAUNCH_GROWTH
    ]
    if not candidates:
        return events
    activities = read_activity(connection, {event.domain for event in candidates})
    explained = {
        event.id
        for event in candidates
        if (activity := activities.get(event.domain.name)) and activity.may_be_launching(event.day)
    }
    return [
        replace(event, is_explained=True) if event.id in explained else event for event in events
    ]


def with_volume_change_details(
    connection: Connection, events: Sequence[DetailedRow]
) -> list[DetailedRow]:
    """Add what the sentence about each volume change needs. The `shown` ads must be loaded."""
    domains = list({event.domain.name for event in events if event.volume_change})
    rows = _read_statuses(connection, domains) if domains else ()
    status_by_domain: dict[str, Sequence[Any]] = {row.domain: row[1:] for row in rows}

    def add_details(event: DetailedRow) -> DetailedRow:
        status = status_by_domain.get(event.domain.name, (None, False, ()))
        running_ads, is_lower_bound, return_days = status
        later_returns = (day for day in return_days if day > event.day)
        return replace(
            event,
            shown=distinct_ads(event.shown),
            shared_words=shared_words(event.shown, event.brand, _sampled_fraction(event)),
            running_ads=running_ads,
            is_lower_bound=is_lower_bound,
            resumed_on=next(later_returns, None) if event.kind is Kind.ADS_STOPPED else None,
        )

    return [add_details(event) if event.volume_change else event for event in events]


def _read_statuses(connection: Connection, domains: list[str]) -> Sequence[Row[Any]]:
    # One row per domain: its running ads, whether that is a minimum, and the days on which its ads
    # returned after a pause.
    query = t"""
        SELECT domain, running_ads, {IS_LOWER_BOUND_SQL}, ARRAY(
            SELECT day FROM events
            WHERE domain = domain_activity.domain AND kind = {Kind.ADS_RESUMED} AND NOT is_withdrawn
            ORDER BY day
        ) AS returns
        FROM domain_activity JOIN domains USING (domain)
        WHERE domain = ANY(CAST({domains} AS text[]))
    """
    return run_sql(connection, query, plan_once=True).all()


def _sampled_fraction(event: Event) -> float:
    """Return the fraction of a volume change's ads that the advertiser of its examples has."""
    ads = (
        {share.advertiser_id: share.ads for share in event.volume_change.shares}
        if event.volume_change
        else {}
    )
    return ads.get(event.advertiser_id or "", 0) / max(sum(ads.values()), 1)
