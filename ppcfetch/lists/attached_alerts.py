"""Brand alerts that are attached to a domain list.

A brand alert finds other advertisers who use a domain's brand name. It is private to its author,
who can attach it to a list with that domain, so that the list's editors see the findings too.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import editable_lists_sql
from ppcfetch.guests import may_browse_sql
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class ListAlert:
    """A brand alert for one of a list's domains."""

    id: int
    domain: DomainName
    is_own: bool
    author: str
    """The e-mail address of the user who created the alert."""
    is_attached: bool


def read_list_alerts(connection: Connection, list_id: int, user_id: int) -> Sequence[ListAlert]:
    """Return a list's attached alerts, and the user's own for its domains. For editors only."""
    query = t"""
        SELECT brand_alerts.id, domain, user_id = {user_id} AS is_own, users.email,
            list_alerts.alert_id IS NOT NULL AS is_attached
        FROM brand_alerts
        JOIN users ON users.id = user_id
        JOIN list_domains USING (domain)
        LEFT JOIN list_alerts ON list_alerts.list_id = {list_id} AND alert_id = brand_alerts.id
        WHERE list_domains.list_id = {list_id} AND {may_browse_sql(user_id)}
            AND {list_id} IN (SELECT id FROM ({editable_lists_sql(user_id)}) edited)
            AND (user_id = {user_id} OR list_alerts.alert_id IS NOT NULL)
        ORDER BY domain, brand_alerts.id
    """
    return [
        ListAlert(row.id, DomainName(row.domain), row.is_own, row.email, row.is_attached)
        for row in run_sql(connection, query)
    ]


def detach_alerts_of(connection: Connection, user_id: int) -> None:
    """Detach a disabled user's alerts from team lists, where they would hide working alerts."""
    detach = t"""
        DELETE FROM list_alerts USING brand_alerts, lists
        WHERE brand_alerts.id = alert_id AND brand_alerts.user_id = {user_id} AND lists.id = list_id
            AND for_team
    """
    run_sql(connection, detach)
