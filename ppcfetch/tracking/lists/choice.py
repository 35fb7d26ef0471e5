"""Which rows of a list a person has chosen, and in which order."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from sqlalchemy import Connection

from ppcfetch.tracking.lists.rows import ListedDomain, Standing, domains_shown_in
from ppcfetch.verdicts import Verdict
from ppcfetch.words import LOCALE


class Tab(StrEnum):
    """A choice of rows."""

    ALL = "all"
    ACTIVE = "active"
    OTHERS = "others"
    """Somebody else pays."""
    UNREVIEWED = "unreviewed"
    NEW = "new"
    QUIET = "quiet"
    NONE = "none"
    FAILED = "failed"
    UNREAD = "unread"
    RUNNING = "running"


class Sort(StrEnum):
    """A column that rows can be sorted by."""

    DOMAIN = "domain"
    PAYER = "payer"
    VERDICT = "verdict"
    ACTIVE = "active"
    UNREVIEWED = "unreviewed"
    NEW = "new"
    ADS = "ads"
    SINCE = "since"
    LAST = "last"
    RUNNING = "running"


_VERDICTS = (Verdict.OTHER, None, Verdict.PARTNER, Verdict.OWN)
"""What needs attention comes first."""
_KEYS: Mapping[Sort, Callable[[ListedDomain], Any]] = {
    Sort.DOMAIN: lambda row: row.domain.name,
    Sort.PAYER: lambda row: (row.largest_label or "").casefold() or None,
    Sort.VERDICT: lambda row: _VERDICTS.index(row.verdict) if row.ads else None,
    Sort.ACTIVE: lambda row: row.active,
    Sort.UNREVIEWED: lambda row: row.checked_at and (row.to_decide, row.new, row.active),
    Sort.RUNNING: lambda row: row.running_ads,
    Sort.NEW: lambda row: row.new,
    Sort.ADS: lambda row: row.ads,
    Sort.SINCE: lambda row: row.first_shown,
    Sort.LAST: lambda row: row.last_shown,
}
_LARGEST_FIRST = frozenset(
    {Sort.UNREVIEWED, Sort.NEW, Sort.RUNNING, Sort.ACTIVE, Sort.ADS, Sort.SINCE, Sort.LAST}
)
_COUNTRIES = {
    word: code
    for code, name in LOCALE.territories.items()
    if len(code) == len("GB") and code.isalpha()
    for word in (code.casefold(), name.casefold())
}
"""Country codes by themselves and by names."""


@dataclass(frozen=True, slots=True)
class RowChoice:
    """What a person chose to see of a list."""

    list_id: int
    tab: Tab = Tab.ALL
    sort: Sort = Sort.UNREVIEWED
    reverse: bool = False
    """Against the column's usual order."""
    text: str = ""
    """Part of a domain's or an advertiser's name, or a country."""
    page: int = 1

    @property
    def is_descending(self) -> bool:
        """Whether the largest comes first."""
        return (self.sort in _LARGEST_FIRST) is not self.reverse


def choose(
    connection: Connection, rows: Sequence[ListedDomain], choice: RowChoice
) -> Sequence[ListedDomain]:
    """Return all rows that a choice includes, in its order. Unknown values come last."""
    found = [row for row in rows if is_in(row, choice.tab)]
    if choice.text:
        found = _matching(connection, found, choice)
    key = _KEYS[choice.sort]
    known = sorted(
        (row for row in found if key(row) is not None), key=key, reverse=choice.is_descending
    )
    return [*known, *(row for row in found if key(row) is None)]


def is_in(row: ListedDomain, tab: Tab) -> bool:
    """Return whether a tab shows a row."""
    match tab:
        case Tab.OTHERS:
            return row.is_warning
        case Tab.UNREVIEWED:
            return bool(row.to_decide)
        case Tab.RUNNING:
            return bool(row.running_ads) and row.standing is not Standing.FAILED
        case Tab.NEW:
            return bool(row.new)
    return tab is Tab.ALL or row.standing == tab.value


def _matching(
    connection: Connection, rows: Sequence[ListedDomain], choice: RowChoice
) -> list[ListedDomain]:
    """Return the rows that have the text in a name, or ads in the country that it names."""
    wanted = choice.text.casefold()
    country = _COUNTRIES.get(wanted)
    shown_there = (
        domains_shown_in(connection, choice.list_id, country) if country else frozenset[str]()
    )
    return [
        row
        for row in rows
        if row.domain.name in shown_there
        or any(
            wanted in name.casefold()
            for name in (
                row.domain.unicode,
                row.advertiser or "",
                row.largest_label or "",
                *row.unreviewed_names,
            )
        )
    ]
