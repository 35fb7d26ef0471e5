"""Filter and sort the table of a domain list in Python, for the list's page and its downloads.

A user may pick the tab of domains with new ads, search for "oak" and sort by the date of the last
ad; `RowChoice` holds that. `lists.table` implements the same tabs and most of the sort orders in
SQL.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from sqlalchemy import Connection

from ppcfetch.formatting import LOCALE
from ppcfetch.lists.list_domains import domains_shown_in
from ppcfetch.lists.rows import ListedDomain, Standing
from ppcfetch.verdicts import Verdict


class Tab(StrEnum):
    """A tab above the table, which filters its rows."""

    ALL = "all"
    ACTIVE = "active"
    OTHERS = "others"
    """Domains with active ads from an advertiser marked as neither the owner nor a partner."""
    UNREVIEWED = "unreviewed"
    NEW = "new"
    QUIET = "quiet"
    """Domains that have ads, but no active ones (shown within 30 days)."""
    NONE = "none"
    FAILED = "failed"
    UNREAD = "unread"
    """Domains whose ads have never been checked completely."""
    RUNNING = "running"
    """Domains with running ads (shown within 3 days of the last check)."""


class Sort(StrEnum):
    """A column that rows can be sorted by."""

    DOMAIN = "domain"
    PAYER = "payer"
    """The name of the advertiser with the most active ads."""
    VERDICT = "verdict"
    ACTIVE = "active"
    UNREVIEWED = "unreviewed"
    NEW = "new"
    ADS = "ads"
    SINCE = "since"
    LAST = "last"
    RUNNING = "running"


_VERDICT_ORDER = (Verdict.OTHER, None, Verdict.PARTNER, Verdict.OWN)
"""Advertisers that need attention sort first: somebody else's, then unreviewed ones (None)."""


def _advertiser_key(row: ListedDomain) -> str | None:
    if not row.largest_label:
        return None
    return row.largest_label.casefold()


def _verdict_key(row: ListedDomain) -> int | None:
    if not row.ads:
        return None
    return _VERDICT_ORDER.index(row.verdict)


def _unreviewed_key(row: ListedDomain) -> tuple[int | None, ...] | None:
    if row.checked_at is None:
        return None
    return row.to_decide, row.new, row.active


# A key is None if the row has nothing in that column.
_SORT_KEYS: Mapping[Sort, Callable[[ListedDomain], Any]] = {
    Sort.DOMAIN: lambda row: row.domain.name,
    Sort.PAYER: _advertiser_key,
    Sort.VERDICT: _verdict_key,
    Sort.ACTIVE: lambda row: row.active,
    Sort.UNREVIEWED: _unreviewed_key,
    Sort.RUNNING: lambda row: row.running_ads,
    Sort.NEW: lambda row: row.new,
    Sort.ADS: lambda row: row.ads,
    Sort.SINCE: lambda row: row.first_shown,
    Sort.LAST: lambda row: row.last_shown,
}
_DESCENDING_BY_DEFAULT = frozenset(
    {Sort.UNREVIEWED, Sort.NEW, Sort.RUNNING, Sort.ACTIVE, Sort.ADS, Sort.SINCE, Sort.LAST}
)
_STANDING_BY_TAB = {
    Tab.ACTIVE: Standing.ACTIVE,
    Tab.QUIET: Standing.QUIET,
    Tab.NONE: Standing.NONE,
    Tab.FAILED: Standing.FAILED,
    Tab.UNREAD: Standing.UNREAD,
}
_COUNTRY_CODE_LENGTH = 2
_COUNTRY_CODES = {
    word: code
    for code, name in LOCALE.territories.items()
    if len(code) == _COUNTRY_CODE_LENGTH and code.isalpha()  # Regions have numbers as their codes.
    for word in (code.casefold(), name.casefold())
}
"""Maps lower-case country codes and names to codes: "de" and "germany" to "DE"."""


@dataclass(frozen=True, slots=True)
class RowChoice:
    """The filter, sort order and page that a user has selected for a list's table."""

    list_id: int
    tab: Tab = Tab.ALL
    sort: Sort = Sort.UNREVIEWED
    reverse: bool = False
    """Whether to reverse the column's default direction."""
    text: str = ""
    """The search text: part of a domain's or an advertiser's name, or a country."""
    page: int = 1

    @property
    def is_descending(self) -> bool:
        """Whether the largest value comes first."""
        if self.reverse:
            return self.sort not in _DESCENDING_BY_DEFAULT
        return self.sort in _DESCENDING_BY_DEFAULT


def filter_and_sort(
    connection: Connection, rows: Sequence[ListedDomain], choice: RowChoice
) -> Sequence[ListedDomain]:
    """Filter and sort rows, without paginating. Rows with no value to sort by come last."""
    matches = [row for row in rows if is_in_tab(row, choice.tab)]
    if choice.text:
        matches = _filter_by_text(connection, matches, choice)
    key = _SORT_KEYS[choice.sort]
    with_value = [row for row in matches if key(row) is not None]
    without_value = [row for row in matches if key(row) is None]
    return sorted(with_value, key=key, reverse=choice.is_descending) + without_value


def is_in_tab(row: ListedDomain, tab: Tab) -> bool:
    """Return whether a tab shows a row."""
    match tab:
        case Tab.ALL:
            return True
        case Tab.OTHERS:
            return row.is_warning
        case Tab.UNREVIEWED:
            return bool(row.to_decide)
        case Tab.RUNNING:
            return bool(row.running_ads) and row.standing is not Standing.FAILED
        case Tab.NEW:
            return bool(row.new)
        case _:
            return row.standing is _STANDING_BY_TAB[tab]


def _filter_by_text(
    connection: Connection, rows: Sequence[ListedDomain], choice: RowChoice
) -> list[ListedDomain]:
    """Return the rows that have the text in a name, or ads in the country that it names."""
    search = choice.text.casefold()
    domains_in_country: frozenset[str] = frozenset()
    if country := _COUNTRY_CODES.get(search):
        domains_in_country = domains_shown_in(connection, choice.list_id, country)

    def has_matching_name(row: ListedDomain) -> bool:
        names = (row.domain.unicode, row.advertiser, row.largest_label, *row.unreviewed_names)
        return any(search in name.casefold() for name in names if name)

    return [row for row in rows if row.domain.name in domains_in_country or has_matching_name(row)]
