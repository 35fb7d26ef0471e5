"""Find the paused brand alerts and watches of guests, for the inbox and `ppcfetch doctor`.

`ppcfetch.guests` explains who is a guest, and why these are paused.
"""

from collections.abc import Sequence
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.domains.targets import is_domain_sql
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


def read_guests_with_paused(connection: Connection) -> Sequence[str]:
    """Return the e-mail addresses of enabled guests who have a paused brand alert or watch."""
    query = t"""
        SELECT email FROM users
        WHERE disabled_at IS NULL AND id IN (SELECT user_id FROM ({_paused_sql()}) paused)
        ORDER BY email
    """
    return run_sql(connection, query).scalars().all()
