"""What is new on one domain, as the inbox says it and as a webhook carries it."""

from typing import Any, NamedTuple

from ppcfetch.news.grouping.ranking import merge
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.notifications.webhook_data import read_domains_data
from ppcfetch.watches.domain_status import read_domain_statuses, read_now


class Told(NamedTuple):
    status: Any
    events: list
    """As they are stored."""
    lines: list
    """Of the merged events, the worst first."""
    data: dict


def read_told(connection, domain, since, viewer=0):
    [status] = read_domain_statuses(connection, [domain], since)
    events = read_events(connection, [domain], EventFilter(known_after=since), viewer)
    lines = [describe(one, read_now(connection)) for one in with_details(connection, merge(events))]
    [data] = read_domains_data(connection, [status], events, viewer, standing={})
    return Told(status, events, lines, data)
