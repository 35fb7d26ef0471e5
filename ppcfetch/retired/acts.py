"""What earlier releases offered about launches, cutbacks, stops and returns."""

from dataclasses import replace

from sqlalchemy import Connection

from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.act_reading import attribute_acts, without_third_parties


def without_strangers_acts(
    connection: Connection, events: list[Event], viewer: int | None
) -> list[Event]:
    """Return the events without the launches and cutbacks that are not the owner's to a viewer."""
    kept = {
        one.id: one.is_owners
        for one in without_third_parties(attribute_acts(connection, events, viewer))
    }
    return [replace(one, is_owners=kept[one.id]) for one in events if one.id in kept]
