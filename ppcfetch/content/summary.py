"""What follows when a check has read a domain to its end."""

from dataclasses import asdict

from sqlalchemy import Connection, text

from ppcfetch.content.request import queue_content
from ppcfetch.following.summary import summarise

_STORE = text("""
INSERT INTO domain_summaries
    (domain, fetch_id, active, payers, advertiser_id, own, first_shown, last_shown)
VALUES (:domain, :fetch_id, :active, :payers, :advertiser_id, :own, :first_shown, :last_shown)
ON CONFLICT (domain) DO UPDATE SET
    fetch_id = excluded.fetch_id, active = excluded.active, payers = excluded.payers,
    advertiser_id = excluded.advertiser_id, own = excluded.own,
    first_shown = excluded.first_shown, last_shown = excluded.last_shown
""")


def finish_walk(
    connection: Connection, domain: str, *, previews: int, with_countries: bool
) -> None:
    """Store what lists show of the domain, and queue the reading of its newest ads."""
    store_summary(connection, domain)
    queue_content(connection, domain, previews=previews, with_countries=with_countries)


def store_summary(connection: Connection, domain: str) -> None:
    """Store the summary of a domain as of its last complete check."""
    for summary in summarise(connection, [domain]):
        if summary.fetch_id is not None:
            connection.execute(_STORE, asdict(summary))
