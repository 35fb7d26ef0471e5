"""Prepare the inbox's links to the client reports that are due, which the weekly e-mail has too.

If a list with news has one client, the client's links are beside the list's heading. All other
clients are in a section below the news, so that a client with a quiet week is not forgotten.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from ppcfetch.catalogue.reader import Read
from ppcfetch.days import RollingPeriod
from ppcfetch.formatting import _
from ppcfetch.lists.due_reports import DueClient, due_periods, read_due_clients
from ppcfetch.reports.links import read_linked_reports
from web.http.visitor import require_user
from web.lists.periods import user_local_date

_LABELS = {
    RollingPeriod.LAST_WEEK: _("Last week’s report"),
    RollingPeriod.LAST_MONTH: _("Last month’s report"),
}


@dataclass(frozen=True, slots=True)
class FormLink:
    """A link to the form of one report."""

    label: str
    path: str
    remark: str
    """Says that the report already has a secret link; otherwise empty."""


@dataclass(frozen=True, slots=True)
class DueRow:
    """A client and the links to its reports."""

    client: DueClient
    links: Sequence[FormLink]


@dataclass(frozen=True, slots=True)
class DueSection:
    """The due reports, divided between the lists' headings and `inbox/due_reports.html`."""

    by_heading: Mapping[int, DueRow]
    """By the ID of the list."""
    others: Sequence[DueRow]
    has_more: bool


def read_due_section(
    read: Read, list_id: int | None, lists_with_news: Collection[int | None]
) -> DueSection:
    """Return the due reports of one list, or else of all lists whose news the user gets."""
    user_id, today = require_user().id, user_local_date()
    clients, has_more = read(read_due_clients, user_id, list_id)
    if not clients:
        return DueSection({}, (), has_more=False)
    periods = {_LABELS[period]: period.days_on(today) for period in due_periods(today)}
    client_counts = Counter(client.list_id for client in clients)
    last_days = [last for _first, last in periods.values()]
    linked = read(read_linked_reports, user_id, list(client_counts), last_days)

    by_heading, others = {}, []
    for client in clients:
        links = []
        for label, (first, last) in periods.items():
            path, remark = client.form_path(first, last), ""
            is_own = linked.get((client.list_id, client.domain, first, last))
            if is_own:
                path, remark = f"{path}&links=open", _("has a secret link")
            elif is_own is not None:
                remark = _("has a colleague’s secret link")
            links.append(FormLink(label, path, remark))
        if client.list_id in lists_with_news and client_counts[client.list_id] == 1:
            by_heading[client.list_id] = DueRow(client, links)
        else:
            others.append(DueRow(client, links))
    return DueSection(by_heading, others, has_more)
