"""Present the table on a domain list's page: its labels, its links, and a summary sentence.

The selected tab, sort order, search text and page are kept in the URL's query string.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from flask import url_for

from ppcfetch.days import RECENT_PERIOD
from ppcfetch.formatting import _, plural
from ppcfetch.lists.choice import RowChoice, Sort, Tab
from ppcfetch.lists.table import Totals
from ppcfetch.reports.period import ReportPeriod
from web.domain_page.selection import parse_enum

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
class LinkedRowChoice(RowChoice):
    """The table's selected filter, order and page, with methods that build URLs for templates."""

    def link(self, **changes: Any) -> str:
        """Return the table's URL with the given fields changed, by default on the first page."""
        changed = replace(self, **{"page": 1, **changes})
        return url_for("lists.show", list_id=self.list_id, **changed.query)

    def file(self, file_format: str, period: ReportPeriod | None = None) -> str:
        """Return the download URL for the selected rows, with ad counts averaged over `period`."""
        query = dict(self.query)
        if period:
            query["from"] = period.first
            query["to"] = period.last
        return url_for("lists.download", list_id=self.list_id, file_format=file_format, **query)

    @property
    def query(self) -> Mapping[str, Any]:
        """The URL's query parameters. Default values are None, so that `url_for` omits them."""
        return {
            "show": self.tab if self.tab is not Tab.ALL else None,
            "sort": self.sort if self.sort is not Sort.UNREVIEWED else None,
            "reverse": 1 if self.reverse else None,
            "q": self.text or None,
            "page": self.page if self.page > 1 else None,
        }

    def sorted_by(self, sort: Sort) -> str:
        """Return the URL that sorts by a column, or reverses the order if already sorted by it."""
        return self.link(sort=sort, reverse=sort is self.sort and not self.reverse)


def parse_row_choice(list_id: int, arguments: Mapping[str, str]) -> LinkedRowChoice:
    """Parse the table's query parameters, using defaults in place of invalid values."""
    page_text = arguments.get("page", "")[:MAX_PAGE_DIGITS]
    page = 1
    if page_text.isascii() and page_text.isdigit():
        page = max(1, int(page_text))
    return LinkedRowChoice(
        list_id,
        tab=parse_enum(Tab, arguments.get("show")) or Tab.ALL,
        sort=parse_enum(Sort, arguments.get("sort")) or Sort.UNREVIEWED,
        reverse=arguments.get("reverse") == "1",
        text=arguments.get("q", "").strip()[:MAX_FILTER_LENGTH],
        page=page,
    )


def describe_list_totals(totals: Totals) -> str:
    """Summarise a list, as in "3 of 5 domains have running ads."; "" if none is checked yet."""
    counts = totals.tabs
    checked_count = counts[Tab.ACTIVE] + counts[Tab.QUIET] + counts[Tab.NONE]
    if not checked_count or totals.now is None:
        return ""
    # A domain without a count may or may not have running ads, so it is in neither number.
    known_count = checked_count - totals.uncounted
    if not known_count:
        return plural(
            totals.uncounted, "{} domain is not counted yet.", "{} domains are not counted yet."
        )
    oldest, running = totals.oldest, counts[Tab.RUNNING]
    # `plural` fills in `{}`, and leaves `{{}}` for the number of domains at the end.
    if oldest is None or totals.now - oldest <= RECENT_PERIOD:
        text = plural(running, "{} of {{}} has running ads.", "{} of {{}} have running ads.")
    else:
        text = plural(
            running,
            "{} of {{}} had running ads when it was last checked.",
            "{} of {{}} had running ads when they were last checked.",
        )
    if totals.uncounted:
        text += " " + plural(
            totals.uncounted, "{} more is not counted yet.", "{} more are not counted yet."
        )
    if known_count < counts[Tab.ALL]:
        return text.format(plural(known_count, "{} checked domain", "{} checked domains"))
    return text.format(plural(known_count, "{} domain", "{} domains"))
