"""An act that several checks find is one update, however many notifications lie between them.

A cut that reaches two more towns each day is an update on the day on which it has enough reach.
Its later towns are minor changes. So is a launch of ads whose offer, payer, return or format
was an update already, and an act that is found long after it could have been,
such as an old stop at a first check.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace

from sqlalchemy import Connection

from ppcfetch.activity.acts import established_on
from ppcfetch.activity.thresholds import SETTLED
from ppcfetch.days import RECENT, archive_day
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.news_kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import read_events_by_id
from ppcfetch.tracking.news.rows.act_rows import window_of
from ppcfetch.tracking.news.rows.ranking import is_update
from ppcfetch.tracking.news.rows.reach import reach_of
from ppcfetch.tracking.news.rows.stories import number_changes
from ppcfetch.tracking.phrases.moves import LEAST_REACH

_EARLIER = planned_once(f"""
SELECT DISTINCT earlier.id FROM events new
CROSS JOIN LATERAL (
    SELECT id, position, is_withdrawn FROM events
    WHERE domain || '' = new.domain AND day >= new.day - {RECENT.days}
        AND CAST(move ->> 'topic' AS integer) = CAST(new.move ->> 'topic' AS integer)
        AND move -> 'old_topic' = new.move -> 'old_topic'
    UNION ALL
    SELECT id, position, is_withdrawn FROM events
    WHERE new.act IS NOT NULL AND domain = new.domain AND is_offer AND 2 * ads > new.ads
        AND day BETWEEN new.day AND new.day + {RECENT.days}
    UNION ALL
    SELECT id, position, is_withdrawn FROM events
    WHERE new.act IS NOT NULL AND domain = new.domain AND 2 * ads > new.ads
        AND kind IN ('{Kind.ADVERTISER_ACTIVE}', '{Kind.ADS_RESUMED}', '{Kind.FORMAT_NEW}')
        AND day BETWEEN new.day - {RECENT.days} AND new.day + {RECENT.days}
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
    """Return the news after a position, with the events marked that continue an earlier update.

    Earlier wordings of a change are added if the change only now has enough reach.
    `adapt` marks earlier events as a client's or a rival's, to tell which ones were updates.
    """
    events = [replace(one, is_known=True) if _is_outdated(one) else one for one in events]
    ids = [one.id for one in events if one.kind is Kind.WORDING_CHANGED or _is_launch(one)]
    found = (
        connection.scalars(_EARLIER, {"ids": ids, "after": after}).all() if ids and after else ()
    )
    if not found:
        return list(events)
    earlier = read_events_by_id(connection, found, viewer)
    held_back = {event.id for event in events}
    told = list(filter(is_update, adapt([event for event in earlier if event.id not in held_back])))
    known = {event.id for event in events if _is_launch(event) and _was_told(event, told)}
    numbers, added = number_changes([*earlier, *events]), []
    sides = defaultdict[int, tuple[list[Event], list[Event]]](lambda: ([], []))
    for side, some in enumerate((earlier, events)):
        for one in (one for one in some if one.id in numbers):
            sides[numbers[one.id]][side].append(one)
    for old, new in sides.values():
        # The same words with the same cut again are a second cut, after a return to the old price.
        wordings = {one.move.wording for one in old if one.move}
        further = [one for one in new if one.move and one.move.wording not in wordings]
        if sum(map(reach_of, old)) >= LEAST_REACH:
            known.update(one.id for one in further)
        elif sum(map(reach_of, old + further)) >= LEAST_REACH:
            added += old
    return [replace(one, is_known=True) if one.id in known else one for one in (*events, *added)]


def _is_launch(event: Event) -> bool:
    return event.kind in {Kind.ADS_LAUNCHED, Kind.FORMAT_NEW}


def _is_outdated(event: Event) -> bool:
    if event.act is None or event.position is None:
        return False
    established = established_on(event.kind, event.day, event.act)
    return (archive_day(event.known_at) - established).days > SETTLED


def _was_told(launch: Event, updates: Sequence[Event]) -> bool:
    """Return whether an earlier update was about most of the ads of a launch."""
    window = window_of(launch)

    def has_same_ads(update: Event) -> bool:
        if update.move:
            return window is not None and window.includes(update)
        if update.act and launch.act:
            shares_format = not update.act.started.keys().isdisjoint(launch.act.started)
            return (
                shares_format
                and -launch.act.days < (launch.day - update.day).days < update.act.days
            )
        return (
            update.advertiser_id == launch.advertiser_id and abs(update.day - launch.day) <= RECENT
        )

    return any(
        update.domain == launch.domain and 2 * update.ads > launch.ads and has_same_ads(update)
        for update in updates
    )
