"""Avoid announcing one change twice when it is discovered bit by bit. Used by `ranked_news`.

An *update* is news important enough to announce. A price cut that spreads to the ads of two more
towns each day is an update once: when its *impact* (size times fraction of ads) is large enough.
The later towns are marked `is_known`, which demotes them to minor changes.

Also demoted are a launch whose offer, advertiser, return or format was already an update, and a
volume change that is detected very late, such as an old stop at a first check.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from sqlalchemy import Connection

from ppcfetch.ad_copy.copy_changes import MIN_IMPACT
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS
from ppcfetch.ad_volume.volume_changes import established_on
from ppcfetch.days import RECENT_PERIOD, archive_day
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.impact import impact_of
from ppcfetch.news.grouping.ranking import group_events, is_update
from ppcfetch.news.grouping.stories import assign_change_ids
from ppcfetch.news.grouping.volume_rows import nesting_window
from ppcfetch.news.queries.selection import read_events_by_id
from ppcfetch.news_kinds import Kind

# The IDs of the already reported events that the new events may continue. `|| ''` and `OFFSET 0`
# only steer the planner: the first matches the index by topic, and the second keeps one look-up per
# event.
_SELECT_EARLIER_IDS = planned_once(f"""
SELECT DISTINCT earlier.id FROM events new
CROSS JOIN LATERAL (
    -- A change between the same two amounts.
    SELECT id, position, is_withdrawn FROM events
    WHERE domain || '' = new.domain AND day >= new.day - {RECENT_PERIOD.days}
        AND CAST(move ->> 'topic' AS integer) = CAST(new.move ->> 'topic' AS integer)
        AND move -> 'old_topic' = new.move -> 'old_topic'
    UNION ALL  -- An offer in over half as many ads as a launch.
    SELECT id, position, is_withdrawn FROM events
    WHERE new.act IS NOT NULL AND domain = new.domain AND is_offer AND 2 * ads > new.ads
        AND day BETWEEN new.day AND new.day + {RECENT_PERIOD.days}
    UNION ALL  -- A new advertiser, return or new format of that size.
    SELECT id, position, is_withdrawn FROM events
    WHERE new.act IS NOT NULL AND domain = new.domain AND 2 * ads > new.ads
        AND kind IN ('{Kind.ADVERTISER_ACTIVE}', '{Kind.ADS_RESUMED}', '{Kind.FORMAT_NEW}')
        AND day BETWEEN new.day - {RECENT_PERIOD.days} AND new.day + {RECENT_PERIOD.days}
    OFFSET 0
) earlier
WHERE new.id = ANY(CAST(:ids AS bigint[]))
    AND earlier.position <= :after AND NOT earlier.is_withdrawn
""")


def with_follow_ups(
    connection: Connection,
    events: Sequence[Event],
    after: int | None,
    viewer: int,
    *,
    adapt: Callable[[Sequence[Event]], Sequence[Event]] = list,
) -> list[Event]:
    """Return the events, with `is_known` set on those that continue an earlier update.

    `after` is the position (serial number) of the last news already reported. If a change only now
    has enough impact, its earlier events are added to the result. `adapt` marks earlier events as a
    client's or a rival's, which affects whether they were updates.
    """
    events = [replace(event, is_known=True) if _is_late(event) else event for event in events]
    ids = [event.id for event in events if event.kind is Kind.WORDING_CHANGED or _is_launch(event)]
    if not ids or not after:
        return list(events)
    earlier_ids = connection.scalars(_SELECT_EARLIER_IDS, {"ids": ids, "after": after}).all()
    if not earlier_ids:
        return list(events)
    earlier = read_events_by_id(connection, earlier_ids, viewer)
    current_ids = {event.id for event in events}
    adapted = adapt([event for event in earlier if event.id not in current_ids])
    updates = [event for event in adapted if is_update(event)]
    known_ids = {
        event.id for event in events if _is_launch(event) and _was_announced(event, updates)
    }
    added = []
    for old, follow_ups in _group_by_change(earlier, events):
        if sum(map(impact_of, old)) >= MIN_IMPACT:
            known_ids.update(event.id for event in follow_ups)
        elif sum(map(impact_of, old + follow_ups)) >= MIN_IMPACT:
            added += old
    return [
        replace(event, is_known=True) if event.id in known_ids else event
        for event in (*events, *added)
    ]


def _group_by_change(
    earlier: Sequence[Event], current: Sequence[Event]
) -> Iterator[tuple[list[Event], list[Event]]]:
    """Yield (earlier events, their follow-ups) for each change of amounts, such as $80 to $60."""
    change_ids = assign_change_ids([*earlier, *current])
    old_by_change = group_events(earlier, lambda event: change_ids.get(event.id))
    new_by_change = group_events(current, lambda event: change_ids.get(event.id))
    for change_id, old in old_by_change.items():
        if change_id is None:
            continue
        new = new_by_change.get(change_id, [])
        # A wording that repeats its cut is no follow-up: the price went back up and was cut again.
        old_wordings = {event.copy_change.wording for event in old if event.copy_change}
        yield (
            old,
            [
                event
                for event in new
                if event.copy_change and event.copy_change.wording not in old_wordings
            ],
        )


def _is_launch(event: Event) -> bool:
    return event.kind in {Kind.ADS_LAUNCHED, Kind.FORMAT_NEW}


def _is_late(event: Event) -> bool:
    """Return whether a volume change was reported over two weeks after it became certain."""
    if event.volume_change is None or event.position is None:
        return False
    established = established_on(event.kind, event.day, event.volume_change)
    return (archive_day(event.known_at) - established).days > CONFIRM_DAYS


def _was_announced(launch: Event, updates: Sequence[Event]) -> bool:
    """Return whether an earlier update was about most of the ads of a launch."""
    window = nesting_window(launch)

    def has_same_ads(update: Event) -> bool:
        if update.copy_change:
            return window is not None and window.includes(update)
        if update.volume_change and launch.volume_change:
            # Two volume changes have the same ads if they share a format and their days overlap.
            shares_format = not update.volume_change.started.keys().isdisjoint(
                launch.volume_change.started
            )
            days_later = (launch.day - update.day).days
            return (
                shares_format
                and -launch.volume_change.days < days_later < update.volume_change.days
            )
        is_same_week = abs(update.day - launch.day) <= RECENT_PERIOD
        return is_same_week and update.advertiser_id == launch.advertiser_id

    return any(
        update.domain == launch.domain and 2 * update.ads > launch.ads and has_same_ads(update)
        for update in updates
    )
