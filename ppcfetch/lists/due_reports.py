"""Find the client reports that a user may want to send now, for the weekly e-mail and the inbox.

Ada watches a list with the client oak.example and its rivals. On Monday 3 May, Oak's report is
*due* for last week, and also for April, because the month has only just ended. Everybody who may
see a list may write its reports.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from urllib.parse import urlencode

from sqlalchemy import Connection

from ppcfetch.days import RollingPeriod
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import visible_lists_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.grouping import checked_lists_sql

MAX_CLIENTS_PER_LIST = 20
"""A list with more clients gets one entry for all, so that it crowds out no other list."""
MAX_DUE_CLIENTS = 50
_LAST_DAY_FOR_MONTH = 7
"""Last month's report is due until this day of the month, so that one weekly e-mail has it."""


@dataclass(frozen=True, slots=True)
class DueClient:
    """A client whose report is due."""

    list_id: int
    list_name: str
    domain: DomainName | None
    """None stands for all clients of a long list. The report's form lets the author choose one."""

    @property
    def title(self) -> str:
        """The client's name, to be shown with the list's name."""
        return self.domain.unicode if self.domain else _("Any client")

    def form_path(self, first: date, last: date) -> str:
        """Return the path of the report's form. It has dates, so that an old link stays right."""
        query = {"from": str(first), "to": str(last)}
        if self.domain:
            query = {"client": self.domain.name, **query}
        return f"/lists/{self.list_id}/report?{urlencode(query)}"


def due_periods(today: date) -> Sequence[RollingPeriod]:
    """Return the periods whose reports are due on the user's local date."""
    if today.day <= _LAST_DAY_FOR_MONTH:
        return RollingPeriod.LAST_WEEK, RollingPeriod.LAST_MONTH
    return (RollingPeriod.LAST_WEEK,)


def read_due_clients(
    connection: Connection, user_id: int, list_id: int | None
) -> tuple[Sequence[DueClient], bool]:
    """Return the clients of one list, or else of all lists whose news the user gets.

    The second value says whether more than `MAX_DUE_CLIENTS` are due, so that some are left out.
    """
    is_chosen = t"""
        id IN (SELECT id FROM ({checked_lists_sql(user_id)}) checked_lists)
        OR id IN (SELECT list_id FROM subscriptions WHERE user_id = {user_id})
    """
    if list_id is not None:
        is_chosen = t"id = {list_id}"
    select_lists = t"""
        SELECT id, name, ARRAY(
            SELECT domain FROM list_domains WHERE list_id = visible_lists.id AND NOT is_rival
            ORDER BY domain LIMIT {MAX_CLIENTS_PER_LIST + 1}
        ) AS clients
        FROM ({visible_lists_sql(user_id)}) visible_lists
        WHERE {is_chosen}
        ORDER BY name, id
    """
    clients = []
    for row in run_sql(connection, select_lists, plan_once=True):
        if len(row.clients) > MAX_CLIENTS_PER_LIST:
            clients.append(DueClient(row.id, row.name, None))
        else:
            clients += [DueClient(row.id, row.name, DomainName(name)) for name in row.clients]
    return clients[:MAX_DUE_CLIENTS], len(clients) > MAX_DUE_CLIENTS
