"""Avoid announcing one change twice when it is discovered bit by bit. Used by `ranked_news`.

An *update* is news that is important enough to announce. An event that adds little to what the user
has already been told is marked `is_known_to_viewer`, which demotes it to a minor change:

- A price cut spreads to the ads of two more towns each day. It is an update once, when its *impact*
  (size times fraction of ads) has become large enough. The later towns are known.
- Monday's e-mail announced a new offer in 20 ads, and on Friday they are confirmed as a launch.
  The launch is known. An earlier update about its advertiser or format, or about the domain
  advertising again, has the same effect.
- A volume change is detected very late, such as an old stop at a domain's first check.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.ad_copy.copy_changes import MIN_IMPACT
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS
from ppcfetch.ad_volume.volume_changes import established_on
from ppcfetch.days import RECENT_PERIOD, archive_day
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.impact import impact_of
from ppcfetch.news.grouping.ranking import group_events, is_update
from ppcfetch.news.grouping.stories import assign_change_ids
from ppcfetch.news.grouping.volume_rows import nesting_window
from ppcfetch.news.queries.selection import read_events_by_id
from ppcfetch.news_kinds import Kind


def with_follow_ups(
    connection: Connection,
    events: Sequence[Event],
    after: int | None,
    viewer: int,
    *,
    prepare: Callable[[Sequence[Event]], Sequence[Event]] = list,
) -> list[Event]:
    """Return the events, marking those that continue an earlier update as known to the viewer.

    `after` is the position (serial number) of the last news already reported. If a change only now
    has enough impact, its earlier events are added to the result. `prepare` marks earlier
    events as a client's or a rival's, which affects whether they were updates.
    """
    events = [_mark_if_late(event) for event in events]
    ids = [event.id for event in events if event.kind is Kind.WORDING_CHANGED or _is_launch(event)]
    if not ids or not after:
        return events
    earlier_ids = _read_earlier_ids(connection, ids, after)
    if not earlier_ids:
        return events
    earlier_events = read_events_by_id(connection, earlier_ids, viewer)

    current_ids = {event.id for event in events}
    reported_events = prepare([event for event in earlier_events if event.id not in current_ids])
    known_ids = _already_announced_launch_ids(events, reported_events)

    # A change that has spread is known if its earlier events had enough impact to be announced.
    # If it has enough only now, the earlier events are reported with the new ones.
    earlier_events_to_report = []
    for beginnings, follow_ups in _group_by_change(earlier_events, events):
        if sum(map(impact_of, beginnings)) >= MIN_IMPACT:
            known_ids.update(event.id for event in follow_ups)
        elif sum(map(impact_of, beginnings + follow_ups)) >= MIN_IMPACT:
            earlier_events_to_report += beginnings

    marked = []
    for event in events + earlier_events_to_report:
        if event.id in known_ids:
            marked.append(replace(event, is_known_to_viewer=True))
        else:
            marked.append(event)
    return marked


def _already_announced_launch_ids(events: Sequence[Event], reported: Sequence[Event]) -> set[int]:
    earlier_updates = [event for event in reported if is_update(event)]
    launch_ids = set()
    for event in events:
        if _is_launch(event) and any(_announces(update, event) for update in earlier_updates):
            launch_ids.add(event.id)
    return launch_ids


def _read_earlier_ids(connection: Connection, ids: list[int], after: int) -> Collection[int]:
    """Return the IDs of the events up to position `after` that the events `ids` may continue."""
    week = t"{RECENT_PERIOD.days:literal}"
    # The column `move` has a copy change as JSON, and `act` a volume change.
    statement = t"""
        SELECT DISTINCT earlier.id
        FROM events new
        CROSS JOIN LATERAL (
            -- A change between the same two amounts. A launch has no `move`, so it matches nothing.
            SELECT id, position, is_withdrawn
            FROM events
            WHERE domain || '' = new.domain  -- Hides the index by domain; the topic's is better.
                AND day >= new.day - {week}
                AND CAST(move ->> 'topic' AS integer) = CAST(new.move ->> 'topic' AS integer)
                AND move -> 'old_topic' = new.move -> 'old_topic'
            UNION ALL
            -- For a launch, which has an `act`: an offer in over half as many ads.
            SELECT id, position, is_withdrawn
            FROM events
            WHERE new.act IS NOT NULL
                AND domain = new.domain
                AND is_offer
                AND 2 * ads > new.ads
                AND day BETWEEN new.day AND new.day + {week}
            UNION ALL
            -- For a launch: a new advertiser, return or new format of that size.
            SELECT id, position, is_withdrawn
            FROM events
            WHERE new.act IS NOT NULL
                AND domain = new.domain
                AND 2 * ads > new.ads
                AND kind IN ({Kind.ADVERTISER_ACTIVE}, {Kind.ADS_RESUMED}, {Kind.FORMAT_NEW})
                AND day BETWEEN new.day - {week} AND new.day + {week}
            OFFSET 0  -- Keeps one look-up per new event.
        ) earlier
        WHERE new.id = ANY(CAST({ids} AS bigint[]))
            AND earlier.position <= {after}
            AND NOT earlier.is_withdrawn
    """
    return run_sql(connection, statement, plan_once=True).scalars().all()


def _group_by_change(
    earlier: Sequence[Event], current: Sequence[Event]
) -> Iterator[tuple[list[Event], list[Event]]]:
    """Yield (earlier events, their follow-ups) for each change of amounts, such as $80 to $60."""
    change_ids = assign_change_ids([*earlier, *current])
    earlier_by_change = group_events(earlier, lambda event: change_ids.get(event.id))
    current_by_change = group_events(current, lambda event: change_ids.get(event.id))
    for change_id, beginnings in earlier_by_change.items():
        if change_id is None:
            continue
        # Only other ad texts are follow-ups. If the same text is cut from $80 to $60 again, its
        # price must have gone back up in between, so the second cut is news.
        old_wordings = {event.copy_change.wording for event in beginnings if event.copy_change}
        follow_ups = [
            event
            for event in current_by_change.get(change_id, [])
            if event.copy_change and event.copy_change.wording not in old_wordings
        ]
        yield beginnings, follow_ups


def _is_launch(event: Event) -> bool:
    return event.kind in {Kind.ADS_LAUNCHED, Kind.FORMAT_NEW}


def _mark_if_late(event: Event) -> Event:
    if event.volume_change is None or event.is_backfilled:
        return event
    certain_on = established_on(event.kind, event.day, event.volume_change)
    if (archive_day(event.known_at) - certain_on).days > CONFIRM_DAYS:
        return replace(event, is_known_to_viewer=True)
    return event


def _announces(update: Event, launch: Event) -> bool:
    """Return whether an earlier update was about most of the ads of a launch."""
    if update.domain != launch.domain or 2 * update.ads <= launch.ads:
        return False

    # An offer has the same ads if it would be listed beneath the launch.
    if update.copy_change:
        window = nesting_window(launch)
        return window is not None and window.includes(update)

    # Two volume changes have the same ads if they share a format and their days overlap.
    if update.volume_change and launch.volume_change:
        shared_formats = update.volume_change.started.keys() & launch.volume_change.started.keys()
        update_end = update.day + timedelta(days=update.volume_change.days)
        launch_end = launch.day + timedelta(days=launch.volume_change.days)
        days_overlap = launch.day < update_end and update.day < launch_end
        return bool(shared_formats) and days_overlap

    # Otherwise the update is about a new advertiser.
    is_same_week = abs(update.day - launch.day) <= RECENT_PERIOD
    return is_same_week and update.advertiser_id == launch.advertiser_id
