"""Flag temporary price cuts whose end date is imprecise, so that news states no exact duration."""

from dataclasses import replace

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.news.event import Event

# An edit to an ad is dated by the check that finds it. This selects the restorations for which,
# since the cut, the domain was checked less often than every other day.
_SELECT_ROUGHLY_DATED = planned_once("""
SELECT back.id FROM events back
CROSS JOIN LATERAL (
    SELECT day, fetch_id FROM events
    WHERE domain || '' = back.domain AND advertiser_id = back.advertiser_id
        AND CAST(move ->> 'topic' AS integer) = CAST(back.move ->> 'old_topic' AS integer)
        AND move -> 'wording' IS NOT DISTINCT FROM back.move -> 'wording'
        AND day <= back.day AND NOT is_withdrawn
    ORDER BY day DESC, id DESC LIMIT 1
) cut
WHERE back.id = ANY(CAST(:ids AS bigint[])) AND back.day - cut.day > 2 * (
    SELECT count(*) FROM fetches
    WHERE domain = back.domain AND id > cut.fetch_id AND id <= back.fetch_id
)
""")


def with_restored_prices(connection: Connection, events: list[Event]) -> list[Event]:
    """Set `has_rough_day` where a price was restored by editing an ad between infrequent checks."""
    ids = [
        event.id
        for event in events
        if event.is_restoration and event.old_creative_id in event.creative_ids
    ]
    rough = set(connection.scalars(_SELECT_ROUGHLY_DATED, {"ids": ids})) if ids else ()
    return [replace(event, has_rough_day=True) if event.id in rough else event for event in events]
