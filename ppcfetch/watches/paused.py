"""Find the paused brand alerts and watches of guests, for pages, feeds and commands.

`ppcfetch.guests` explains who is a guest, and why these are paused.
"""

from collections.abc import Sequence
from datetime import datetime
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.formatting import plural
from ppcfetch.guests import may_browse_sql
from ppcfetch.infrastructure.database.sql import run_sql


def _paused_sql() -> Template:
    """Return a query with one row per brand alert or watched advertiser of a guest."""
    return t"""
        SELECT user_id, domain FROM (
            SELECT user_id, domain FROM brand_alerts
            UNION ALL
            SELECT user_id, domain FROM watches WHERE NOT {is_domain_sql(t"domain")}
        ) followed
        WHERE NOT {may_browse_sql(t"followed.user_id")}
    """


def read_paused(connection: Connection, user_id: int) -> Sequence[str]:
    """Return the domains of a guest's brand alerts, and the IDs of the guest's advertisers."""
    query = t"SELECT domain FROM ({_paused_sql()}) paused WHERE user_id = {user_id} ORDER BY domain"
    return run_sql(connection, query).scalars().all()


def describe_paused(connection: Connection, user_id: int) -> list[str]:
    """Return a sentence for each kind of thing that is paused because the user is a guest."""
    targets = [DomainName(name) for name in read_paused(connection, user_id)]
    advertiser_count = sum(1 for target in targets if target.advertiser_id)
    alert_count = len(targets) - advertiser_count
    sentences = []
    if alert_count:
        sentences.append(
            plural(
                alert_count,
                "{} brand alert is paused while the user is a guest.",
                "{} brand alerts are paused while the user is a guest.",
            )
        )
    if advertiser_count:
        sentences.append(
            plural(
                advertiser_count,
                "{} watch of an advertiser is paused while the user is a guest.",
                "{} watches of advertisers are paused while the user is a guest.",
            )
        )
    return sentences


def read_paused_alerts(connection: Connection, user_id: int) -> dict[DomainName, datetime]:
    """Return the domains of a guest's brand alerts, each with the time when it was last active."""
    # Workers advance `planned_at` every hour, but not during a pause.
    query = t"""
        SELECT domain, coalesce(planned_at, changed_at) AS active_at FROM brand_alerts
        WHERE user_id = {user_id} AND NOT {may_browse_sql(user_id)}
        ORDER BY domain
    """
    return {DomainName(row.domain): row.active_at for row in run_sql(connection, query)}


def read_guests_with_paused(connection: Connection) -> Sequence[str]:
    """Return the e-mail addresses of enabled guests who have a paused brand alert or watch."""
    query = t"""
        SELECT email FROM users
        WHERE disabled_at IS NULL AND id IN (SELECT user_id FROM ({_paused_sql()}) paused)
        ORDER BY email
    """
    return run_sql(connection, query).scalars().all()
