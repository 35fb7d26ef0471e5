"""The table of a list: its headings, the addresses of choices, and what is said about them all."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from flask import url_for

from ppcfetch.catalogue.figures import RECENT
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.lists.choice import RowChoice, Sort, Tab, choose
from ppcfetch.tracking.lists.rows import (
    ListedDomain,
    ListRows,
)
from ppcfetch.tracking.lists.table import Totals, totals_of
from ppcfetch.words import _, plural
from web.domain_page.selection import one_of
from web.http.visitor import services

MAX_FILTER_LENGTH = 100
MAX_PAGE_DIGITS = 4


TABS = {
    Tab.ALL: _("All"),
    Tab.RUNNING: _("Running ads"),
    Tab.ACTIVE: _("Shown in the last 30 days"),
    Tab.OTHERS: _("Somebody else pays"),
    Tab.UNREVIEWED: _("Not reviewed"),
    Tab.NEW: _("New ads"),
    Tab.QUIET: _("Quiet"),
    Tab.NONE: _("No ads"),
    Tab.FAILED: _("Failed"),
    Tab.UNREAD: _("Not checked yet"),
}
COLUMNS = {
    Sort.DOMAIN: _("Domain"),
    Sort.PAYER: _("Who pays"),
    Sort.VERDICT: _("Whose account"),
    Sort.UNREVIEWED: _("Not reviewed"),
    Sort.NEW: _("New ads"),
    Sort.RUNNING: _("Running"),
    Sort.ADS: _("Ads"),
    Sort.SINCE: _("First ad"),
    Sort.LAST: _("Last shown"),
}


@dataclass(frozen=True, slots=True)
class Choice(RowChoice):
    """What a person chose to see of a list, with the addresses of other choices."""

    def link(self, **changes: Any) -> str:
        """Return the address of another choice, which begins with its first page."""
        other = replace(self, **{"page": 1, **changes})
        return url_for("lists.show", list_id=self.list_id, **other.query)

    def file(self, file_format: str, period: Period | None = None) -> str:
        """Return the address of the chosen rows as a file, with the averages of a period."""
        query = {**self.query, **({"from": period.first, "to": period.last} if period else {})}
        return url_for("lists.download", list_id=self.list_id, file_format=file_format, **query)

    @property
    def query(self) -> Mapping[str, Any]:
        """What the address says of it: nothing that is as usual."""
        return {
            "show": self.tab if self.tab is not Tab.ALL else None,
            "sort": self.sort if self.sort is not Sort.UNREVIEWED else None,
            "reverse": 1 if self.reverse else None,
            "q": self.text or None,
            "page": self.page if self.page > 1 else None,
        }

    def sorted_by(self, sort: Sort) -> str:
        """Return the address of these rows in the order of a column, or in the opposite one."""
        return self.link(sort=sort, reverse=sort is self.sort and not self.reverse)


def choice_from(list_id: int, arguments: Mapping[str, str]) -> Choice:
    """Return what an address asks for. What it does not know is ignored."""
    page = arguments.get("page", "")[:MAX_PAGE_DIGITS]
    return Choice(
        list_id,
        tab=one_of(Tab, arguments.get("show")) or Tab.ALL,
        sort=one_of(Sort, arguments.get("sort")) or Sort.UNREVIEWED,
        reverse=arguments.get("reverse") == "1",
        text=arguments.get("q", "").strip()[:MAX_FILTER_LENGTH],
        page=max(1, int(page)) if page.isascii() and page.isdigit() else 1,
    )


def chosen(rows: Sequence[ListedDomain], choice: Choice) -> Sequence[ListedDomain]:
    """Return all rows that a choice includes, in its order."""
    return services().catalogue.read(choose, rows, choice)


def sentence_of(found: ListRows | Totals, counts: Mapping[Tab, int]) -> str:
    """Return what one would say first about a list; nothing before the first domain was read."""
    read = counts[Tab.ACTIVE] + counts[Tab.QUIET] + counts[Tab.NONE]
    if not read or found.now is None:
        return ""
    totals = totals_of(found) if isinstance(found, ListRows) else found
    oldest, running = totals.oldest, totals.tabs[Tab.RUNNING]
    if found.now - (oldest or found.now) <= RECENT:
        words = plural(running, "{} of {{}} has running ads.", "{} of {{}} have running ads.")
    else:
        words = plural(
            running,
            "{} of {{}} had running ads when it was last checked.",
            "{} of {{}} had running ads when they were last checked.",
        )
    if totals.uncounted:
        words += " " + plural(totals.uncounted, "{} is not counted yet.", "{} are not counted yet.")
    if read < counts[Tab.ALL]:
        return words.format(plural(read, "{} checked domain", "{} checked domains"))
    return words.format(plural(read, "{} domain", "{} domains"))
