"""Which ads a page is about: the query string, and the links that change it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields, replace
from datetime import date
from enum import StrEnum
from functools import lru_cache
from typing import Any, TypeVar
from urllib.parse import parse_qsl, urlencode, urlsplit, urlunsplit

from flask import url_for

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.placements import parse_platform
from ppcfetch.archive.regions import parse_country
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainQuery
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter
from ppcfetch.words import _

MAX_ID_LENGTH = 64
MAX_PLACE_LENGTH = 100
_MAX_PAGE_LENGTH = 6
EARLIEST = date(2018, 1, 1)
"""The archive began later."""

_Kind = TypeVar("_Kind", bound=StrEnum)


class Order(StrEnum):
    """The orders of ads and wordings."""

    LONGEST = "longest"
    NEWEST = "newest"
    LAST = "last"


class Section(StrEnum):
    """Parts of the page that are short or left out until somebody wants to see all of them."""

    PAYERS = "payers"
    WORDINGS = "wordings"
    ADS = "ads"


ORDERS = {
    Order.NEWEST: _("Newest first"),
    Order.LONGEST: _("Longest running"),
    Order.LAST: _("Last shown"),
}


@dataclass(frozen=True, slots=True)
class Selection:
    """What a person has chosen to see of a domain."""

    query: DomainQuery
    order: Order = Order.LONGEST
    whole: Section | None = None
    """The part of which everything is shown."""
    problem: str = ""
    """Why the period, platform or country in the address was not applied."""
    is_bare: bool = False
    """Whether the address chooses nothing, so that the page decides with which ads to start."""
    payer_page: int = 1
    """The page of the table of advertisers."""

    @property
    def is_plain(self) -> bool:
        """Whether this is the page that search engines should list."""
        return self.is_bare or self == Selection(DomainQuery(self.query.domain))

    @property
    def can_list(self) -> bool:
        """Whether every single ad that matches can be listed, however many there are.

        Countries and landing pages are known of read ads only, which the page itself counts.
        """
        query = self.query
        return query.country is None and query.place is None and query.on is None

    @property
    def chosen(self) -> Mapping[str, str | None]:
        """What is chosen, as arguments of the addresses of lists and files."""
        query = self.query
        return {
            "domain": query.domain.name,
            "shown": query.shown,
            "format": query.format,
            "advertiser": query.advertiser_id,
            "country": query.country,
            "place": query.place,
            **period_and_platform(query),
        }

    @property
    def query_string(self) -> str:
        """What `selection_of_page` makes this selection of again."""
        link = self.link(None, whole=self.whole, payer_page=self.payer_page)
        return "" if self.is_bare else urlsplit(link).query

    @property
    def beside_period(self) -> Sequence[tuple[str, str]]:
        """The arguments that stay when a period is entered; it replaces any other time."""
        return self.without("from", "to", "shown", "on")

    def without(self, *names: str) -> Sequence[tuple[str, str]]:
        """Return the other arguments of its address, for a form that sets these."""
        arguments = parse_qsl(urlsplit(self.link(None)).query)
        return [(name, value) for name, value in arguments if name not in names]

    def link(self, anchor: str | None = "ads", **changes: object) -> str:
        """Return the address of this selection with changes. Of the parts, only the tab stays."""
        of_query = {name: value for name, value in changes.items() if name in _QUERY}
        query = replace(self.query, **of_query)  # type: ignore[arg-type]  # names of fields
        tab = self.whole if self.whole is Section.WORDINGS else None
        order, page = changes.get("order", self.order), changes.get("payer_page", 1)
        others = {
            "format": query.format,
            "advertiser": query.advertiser_id,
            "country": query.country,
            "place": query.place,
            "on": query.on and query.on.isoformat(),
            **period_and_platform(query),
            "sort": None if order is _usual_order(query.shown) else order,
            "all": changes.get("whole", tab),
            "page": None if page == 1 else page,
        }
        is_implied = query.shown is _usual(query.period) and any(others.values())
        shown = None if is_implied else query.shown
        path = url_for("domains.show", domain=query.domain.name)
        return path + _after_path(anchor, shown=shown, **others)


@lru_cache(maxsize=10_000)
def _after_path(anchor: str | None, **arguments: object) -> str:
    """Return the query and anchor as `url_for` would. Most pages need the same few dozen."""
    given = {name: value for name, value in arguments.items() if value is not None}
    return urlunsplit(("", "", "", urlencode(given, safe="!$'()*,/:;?@"), anchor or ""))


_QUERY = frozenset(field.name for field in fields(DomainQuery))
_REFUSABLE = (("from", "to"), ("platform",), ("country",))
"""The arguments of each filter whose invalid value is an error."""
_ARGUMENTS = {"shown", "format", "advertiser", "place", "on", "sort", "all"}.union(*_REFUSABLE)


def selection_from(domain: DomainName, arguments: Mapping[str, str], today: date) -> Selection:
    """Read the query string. Other invalid values are ignored.

    Raises: InvalidFilter for a period, platform or country, since other ads would pass for them.
    """
    period = Period.parse(arguments.get("from"), arguments.get("to"))
    platform, country = arguments.get("platform"), arguments.get("country", "").strip()
    query = DomainQuery(
        domain=domain,
        shown=one_of(Shown, arguments.get("shown")) or _usual(period),
        format=one_of(AdFormat, arguments.get("format")),
        advertiser_id=arguments.get("advertiser", "")[:MAX_ID_LENGTH] or None,
        country=parse_country(country) if country else None,
        place=arguments.get("place", "")[:MAX_PLACE_LENGTH] or None,
        on=_past_day(arguments.get("on", ""), today),
        period=period,
        platform=parse_platform(platform) if platform else None,
    )
    if query.on and query.shown is Shown.RUNNING:  # Which ads ran is known only of the last check.
        query = replace(query, shown=Shown.ACTIVE)
    order = one_of(Order, arguments.get("sort")) or _usual_order(query.shown)
    page = arguments.get("page", "")[:_MAX_PAGE_LENGTH]
    whole = one_of(Section, arguments.get("all"))
    return Selection(query, order, whole, payer_page=int(page) if page.isdecimal() else 1)


def selection_of_page(domain: DomainName, arguments: Mapping[str, str], today: date) -> Selection:
    """Read the query string of a page, which without any choice has the running ads.

    Raises: InvalidFilter.
    """
    if any(name in arguments for name in _ARGUMENTS):
        return selection_from(domain, arguments, today)
    return Selection(DomainQuery(domain, Shown.RUNNING), Order.NEWEST, is_bare=True)


def selection_or_problem(
    domain: DomainName, arguments: Mapping[str, str], today: date
) -> Selection:
    """Read the query string for a page that can say why it leaves out an invalid filter."""
    try:
        return selection_of_page(domain, arguments, today)
    except InvalidFilter:
        rest, problems = dict(arguments.items()), []
    for names in _REFUSABLE:
        given = {name: rest.pop(name) for name in names if name in rest}
        try:
            selection_from(domain, given, today)
        except InvalidFilter as invalid:
            problems.append(str(invalid))
        else:
            rest |= given
    return replace(selection_from(domain, rest, today), problem=" ".join(problems))


def period_and_platform(query: DomainQuery) -> dict[str, Any]:
    """Return these two filters as arguments of an address."""
    return {"from": query.period.first, "to": query.period.last, "platform": query.platform}


def _usual(period: Period) -> Shown:
    """Return which ads are meant if the address does not say: all of a period, else active ones."""
    return Shown.ALL if period else Shown.ACTIVE


def _usual_order(shown: Shown) -> Order:
    return Order.NEWEST if shown is Shown.RUNNING else Order.LONGEST


def one_of(kinds: type[_Kind], text: str | None) -> _Kind | None:
    """Return the value with this text, None without one."""
    return next((one for one in kinds if one == text), None)


def _past_day(text: str, today: date) -> date | None:
    try:
        day = date.fromisoformat(text)
    except ValueError:
        return None
    return day if EARLIEST <= day < today else None
