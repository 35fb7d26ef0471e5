"""Whether the day on which a cut price went back up is known exactly."""

from dataclasses import replace

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.news.event import Event

# An edit is dated by its check, so its day is rough unless there was a check every other day.
_WITH_ROUGH_DAYS = planned_once("""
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
    """Return the events, where each restored price says whether its day is only roughly known."""
    ids = [
        one.id for one in events if one.is_restoration and one.old_creative_id in one.creative_ids
    ]
    rough = set(connection.scalars(_WITH_ROUGH_DAYS, {"ids": ids})) if ids else ()
    return [replace(one, has_rough_day=True) if one.id in rough else one for one in events]
