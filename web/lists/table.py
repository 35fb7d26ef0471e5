"""The table of a list: which rows are chosen, in which order, and what is said about them all."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Any

from flask import url_for

from ppcfetch.catalogue.figures import RECENT
from ppcfetch.following.rows import (
    ListedDomain,
    ListRows,
    Standing,
    domains_shown_in,
    with_countries,
)
from ppcfetch.following.verdicts import Verdict
from ppcfetch.words import LOCALE, _, number, plural
from web.domain_page.selection import one_of
from web.http.visitor import services

PAGE = 100
"""Rows on a page."""
MAX_FILTER_LENGTH = 100
MAX_PAGE_DIGITS = 4


class Tab(StrEnum):
    """A choice of rows."""

    ALL = "all"
    ACTIVE = "active"
    OTHERS = "others"
    """Somebody else pays. They are active as well."""
    QUIET = "quiet"
    NONE = "none"
    FAILED = "failed"
    UNREAD = "unread"


class Sort(StrEnum):
    """A column that rows can be sorted by."""

    DOMAIN = "domain"
    PAYER = "payer"
    VERDICT = "verdict"
    ACTIVE = "active"
    ADS = "ads"
    SINCE = "since"
    LAST = "last"


TABS = {
    Tab.ALL: _("All"),
    Tab.ACTIVE: _("Active"),
    Tab.OTHERS: _("Somebody else pays"),
    Tab.QUIET: _("Quiet"),
    Tab.NONE: _("No ads"),
    Tab.FAILED: _("Failed"),
    Tab.UNREAD: _("Not read yet"),
}
COLUMNS = {
    Sort.DOMAIN: _("Domain"),
    Sort.PAYER: _("Who pays"),
    Sort.VERDICT: _("Whose account"),
    Sort.ACTIVE: _("Active"),
    Sort.ADS: _("Ads"),
    Sort.SINCE: _("First ad"),
    Sort.LAST: _("Last shown"),
}
_VERDICTS = (Verdict.OTHER, None, Verdict.PARTNER, Verdict.OWN)
"""What needs attention comes first."""
_KEYS: Mapping[Sort, Callable[[ListedDomain], Any]] = {
    Sort.DOMAIN: lambda row: row.domain.name,
    Sort.PAYER: lambda row: (row.advertiser or row.advertiser_id or "").casefold() or None,
    Sort.VERDICT: lambda row: _VERDICTS.index(row.verdict) if row.ads else None,
    Sort.ACTIVE: lambda row: row.active,
    Sort.ADS: lambda row: row.ads,
    Sort.SINCE: lambda row: row.first_shown,
    Sort.LAST: lambda row: row.last_shown,
}
_LARGEST_FIRST = frozenset({Sort.ACTIVE, Sort.ADS, Sort.SINCE, Sort.LAST})


@dataclass(frozen=True, slots=True)
class Choice:
    """What a person chose to see of a list."""

    list_id: int
    tab: Tab = Tab.ALL
    sort: Sort = Sort.ACTIVE
    reverse: bool = False
    """Against the column's usual order."""
    text: str = ""
    """Part of a domain's or an advertiser's name, or a country."""
    page: int = 1

    def link(self, **changes: Any) -> str:
        """Return the address of another choice, which begins with its first page."""
        other = replace(self, **{"page": 1, **changes})
        return url_for("lists.show", list_id=self.list_id, **other.query)

    def file(self, file_format: str) -> str:
        """Return the address of the chosen rows as a file."""
        return url_for(
            "lists.download", list_id=self.list_id, file_format=file_format, **self.query
        )

    @property
    def query(self) -> Mapping[str, Any]:
        """What the address says of it: nothing that is as usual."""
        return {
            "show": self.tab if self.tab is not Tab.ALL else None,
            "sort": self.sort if self.sort is not Sort.ACTIVE else None,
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
        sort=one_of(Sort, arguments.get("sort")) or Sort.ACTIVE,
        reverse=arguments.get("reverse") == "1",
        text=arguments.get("q", "").strip()[:MAX_FILTER_LENGTH],
        page=max(1, int(page)) if page.isascii() and page.isdigit() else 1,
    )


def chosen(rows: Sequence[ListedDomain], choice: Choice) -> Sequence[ListedDomain]:
    """Return all rows that a choice includes, in its order."""
    found = [row for row in rows if _is_in(row, choice.tab)]
    if choice.text:
        found = _matching(found, choice)
    key = _KEYS[choice.sort]
    known = [row for row in found if key(row) is not None]
    known.sort(key=key, reverse=(choice.sort in _LARGEST_FIRST) is not choice.reverse)
    return [*known, *(row for row in found if key(row) is None)]


def page_of(rows: Sequence[ListedDomain], choice: Choice) -> Sequence[ListedDomain]:
    """Return the rows of the chosen page, with countries."""
    start = (choice.page - 1) * PAGE
    return services().catalogue.read(with_countries, rows[start : start + PAGE])


def tabs_of(rows: Sequence[ListedDomain]) -> Mapping[Tab, int]:
    """Return how many rows each choice has. All but two are parts that make the whole."""
    counts = Counter(row.standing for row in rows)
    return {
        tab: len(rows)
        if tab is Tab.ALL
        else sum(row.is_warning for row in rows)
        if tab is Tab.OTHERS
        else counts[Standing(tab)]
        for tab in Tab
    }


def sentence_of(found: ListRows, counts: Mapping[Tab, int]) -> str:
    """Return what one would say first about a list; nothing before the first domain was read."""
    read = counts[Tab.ACTIVE] + counts[Tab.QUIET] + counts[Tab.NONE]
    if not read or found.now is None:
        return ""
    if _is_recent(found.rows, found.now):
        words = plural(
            counts[Tab.ACTIVE], "{} of the {{}} advertises now.", "{} of the {{}} advertise now."
        )
    else:
        words = plural(
            counts[Tab.ACTIVE],
            "{} of the {{}} advertised when it was last checked.",
            "{} of the {{}} advertised when they were last checked.",
        )
    so_far = number(read) if read == len(found.rows) else _("{} read so far").format(number(read))
    return words.format(so_far)


def _is_recent(rows: Sequence[ListedDomain], now: datetime) -> bool:
    return all(row.checked_at is None or now - row.checked_at <= RECENT for row in rows)


def _is_in(row: ListedDomain, tab: Tab) -> bool:
    if tab is Tab.OTHERS:
        return row.is_warning
    return tab is Tab.ALL or row.standing == tab.value


def _matching(rows: Sequence[ListedDomain], choice: Choice) -> list[ListedDomain]:
    """Return the rows that have the text in a name, or ads in the country that it names."""
    wanted = choice.text.casefold()
    country = _COUNTRIES.get(wanted)
    shown_there = (
        services().catalogue.read(domains_shown_in, choice.list_id, country)
        if country
        else frozenset[str]()
    )
    return [
        row
        for row in rows
        if row.domain.name in shown_there
        or wanted in (row.domain.title or row.domain.name).casefold()
        or wanted in (row.advertiser or "").casefold()
    ]


_COUNTRIES = {
    word: code
    for code, name in LOCALE.territories.items()
    if len(code) == len("GB") and code.isalpha()
    for word in (code.casefold(), name.casefold())
}
"""Country codes by themselves and by names."""
