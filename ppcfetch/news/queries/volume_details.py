"""Relate loaded events to their domain's volume changes, such as launches and stops.

`selection` calls these functions for what cannot be stored with an event, because it depends on the
viewer or on later checks:

- Whose change is it? If a reseller started most of the ads, Oak itself has launched nothing.
- Does it imply another event? When all of Oak's ads stop, its offers end too. Those endings are
  marked `is_side_effect`, and get no news rows of their own.
- What has happened since? A sentence can say how many ads run now, or when a stop ended.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date
from typing import NamedTuple

from sqlalchemy import Connection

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
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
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


_MIN_LAUNCH_FRACTION = 1 - 1 / LAUNCH_GROWTH
"""A launch takes 100 running ads to at least 150, so at least a third of the ads are new."""


class Stop(NamedTuple):
    """A time when all of a domain's ads ended."""

    domain: str
    last_day: date
    was_reported: bool


class DomainStatus(NamedTuple):
    """What a domain's ads have done since a volume change."""

    running_ads: int | None = None
    is_lower_bound: bool = False
    """Whether checks have missed ads, so that `running_ads` is a minimum."""
    return_days: Sequence[date] = ()
    """The days on which ads ran again after a stop, the earliest first."""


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
        if event.volume_change is None:
            return event
        domain_verdicts = verdicts[event.domain.name]
        third_party = main_third_party(event.volume_change.shares, domain_verdicts)
        if not third_party:
            return event
        has_same_advertiser = event.advertiser_id == third_party
        return replace(
            event,
            is_by_owner=False,
            advertiser_id=third_party,
            verdict=domain_verdicts.get(third_party),
            creative_ids=event.creative_ids if has_same_advertiser else (),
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


def read_stops(connection: Connection, domains: Sequence[str]) -> list[Stop]:
    """Return the domains' stops, including those that are not confirmed yet.

    Confirming a stop takes two weeks, but an offer counts as ended after only one.
    """
    statement = t"""
        SELECT domain, day, is_news, true AS is_confirmed
        FROM events
        WHERE domain = ANY(CAST({domains} AS text[]))
            AND kind = {Kind.ADS_STOPPED}
            AND NOT is_withdrawn
        UNION ALL
        -- The domains whose last ads have ended recently.
        SELECT domain, NULL, false, false
        FROM domain_activity
        WHERE domain = ANY(CAST({domains} AS text[]))
            AND running_ads = 0
            AND checked_on - last_shown_on <= {MAX_DELAY_DAYS:literal}
    """
    stops, idle_domains = [], []
    for row in run_sql(connection, statement, plan_once=True):
        if row.is_confirmed:
            stops.append(Stop(row.domain, row.day, was_reported=row.is_news))
        else:
            idle_domains.append(row.domain)
    if not idle_domains:
        return stops

    for domain, activity in read_activity(connection, idle_domains).items():
        last_day = activity.last_shown_on
        if last_day is None:
            continue
        ads_before = activity.running_on(last_day - ARCHIVE_LAG) or 0
        if ads_before >= MIN_CHANGE_ADS:
            stops.append(Stop(domain, last_day, was_reported=False))
    return stops


def with_running_ads(connection: Connection, events: list[Event]) -> list[Event]:
    """Set the domain's `running_ads` on each event about an advertiser that has gone quiet."""
    domains = {event.domain.name for event in events if event.kind is Kind.ADVERTISER_QUIET}
    if not domains:
        return events
    statuses = read_statuses(connection, domains)

    def add_running_ads(event: Event) -> Event:
        if event.kind is not Kind.ADVERTISER_QUIET or event.domain.advertiser_id:
            return event
        status = statuses.get(event.domain.name, DomainStatus())
        return replace(event, running_ads=status.running_ads)

    return [add_running_ads(event) for event in events]


def with_stop_endings_marked(connection: Connection, events: list[Event]) -> list[Event]:
    """Set `is_side_effect` where an advertiser or a phrase ended because all ads stopped."""
    domains = {event.domain.name for event in events if event.kind in _ENDING_KINDS}
    if not domains:
        return events
    stops_by_domain = defaultdict[str, list[Stop]](list)
    for stop in read_stops(connection, list(domains)):
        stops_by_domain[stop.domain].append(stop)
    if not stops_by_domain:
        return events

    def mark_if_ended_by_stop(event: Event) -> Event:
        last_shown = event.away_since
        if event.kind not in _ENDING_KINDS or last_shown is None:
            return event
        stops = stops_by_domain[event.domain.name]
        # A stop found during an upgrade was never reported, so it must not hide "Gone quiet" news.
        if event.kind is Kind.ADVERTISER_QUIET and not event.is_backfilled:
            stops = [stop for stop in stops if stop.was_reported]
        # The archive lags by a few days, so ads that stopped together may differ in their last day.
        if any(stop.last_day - ARCHIVE_LAG <= last_shown <= stop.last_day for stop in stops):
            return replace(event, is_side_effect=True)
        return event

    return [mark_if_ended_by_stop(event) for event in events]


def with_launch_phrases_marked(connection: Connection, events: list[Event]) -> list[Event]:
    """Set `is_side_effect` on new phrases that a launch will quote once it is confirmed."""
    candidates = [event for event in events if _is_phrase_of_launch_size(event)]
    if not candidates:
        return events
    activities = read_activity(connection, {event.domain for event in candidates})
    explained = {}
    for event in candidates:
        activity = activities.get(event.domain.name)
        if activity and activity.may_be_launching(event.day):
            explained[event.id] = replace(event, is_side_effect=True)
    return [explained.get(event.id, event) for event in events]


def _is_phrase_of_launch_size(event: Event) -> bool:
    """Return whether an event is a new phrase whose ads would make a launch by themselves."""
    change = event.copy_change
    if change is None or change.kind is not CopyChangeKind.NEW_PHRASE:
        return False
    return event.ads >= MIN_LAUNCH_ADS and change.share >= _MIN_LAUNCH_FRACTION


def with_volume_change_details(
    row: DetailedRow, statuses: Mapping[str, DomainStatus]
) -> DetailedRow:
    """Add what the sentence about a volume change needs. The `example_ads` must be loaded."""
    if row.volume_change is None:
        return row
    status = statuses.get(row.domain.name, DomainStatus())
    resumed_on = None
    if row.kind is Kind.ADS_STOPPED:
        resumed_on = min((day for day in status.return_days if day > row.day), default=None)

    # The example ads come from one advertiser, which may have only some of the change's ads.
    ads_by_advertiser = {share.advertiser_id: share.ads for share in row.volume_change.shares}
    advertiser_ads = ads_by_advertiser.get(row.advertiser_id or "", 0)
    advertiser_fraction = advertiser_ads / max(sum(ads_by_advertiser.values()), 1)
    return replace(
        row,
        example_ads=distinct_ads(row.example_ads),
        shared_words=shared_words(row.example_ads, row.brand, advertiser_fraction),
        running_ads=status.running_ads,
        is_lower_bound=status.is_lower_bound,
        resumed_on=resumed_on,
    )


@once_per_snapshot
def read_statuses(connection: Connection, domains: Collection[str]) -> Mapping[str, DomainStatus]:
    """Return the status of each of the domains whose running ads have been counted."""
    statement = t"""
        SELECT domain, running_ads, {IS_LOWER_BOUND_SQL} AS is_lower_bound,
            ARRAY(
                SELECT day
                FROM events
                WHERE domain = domain_activity.domain
                    AND kind = {Kind.ADS_RESUMED}
                    AND NOT is_withdrawn
                ORDER BY day
            ) AS return_days
        FROM domain_activity
        JOIN domains USING (domain)
        WHERE domain = ANY(CAST({domains} AS text[]))
    """
    return {
        row.domain: DomainStatus(row.running_ads, row.is_lower_bound, row.return_days)
        for row in run_sql(connection, statement, plan_once=True)
    }
