"""Parse a domain page's query string into filters and display options, and build links from them.

For example, `?shown=new&format=video&sort=newest` selects the new video ads, newest first. `shown`
is a category such as running or new, `place` a landing page, `on` a past day to look back at, and
`all` the section to expand.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, fields, replace
from datetime import date
from enum import StrEnum
from functools import lru_cache
from typing import Any
from urllib.parse import parse_qsl, urlencode, urlsplit, urlunsplit

from flask import request, url_for

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.placements import parse_platform
from ppcfetch.archive.regions import parse_country
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.period import Period, parse_day
from ppcfetch.catalogue.views import DomainQuery
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter
from ppcfetch.formatting import _

MAX_ID_LENGTH = 64
MAX_PLACE_LENGTH = 100
_MAX_PAGE_DIGITS = 6
EARLIEST_DAY = date(2018, 1, 1)
"""The earliest day accepted for `on`. Google's ad archive began later."""


class Order(StrEnum):
    """The sort orders of ad cards and of the table of ad texts."""

    LONGEST = "longest"
    NEWEST = "newest"
    LAST = "last"


class PageSection(StrEnum):
    """Sections that are shortened or hidden until expanded: advertisers, ad texts, ad cards."""

    PAYERS = "payers"
    WORDINGS = "wordings"
    ADS = "ads"


ORDERS = {
    Order.NEWEST: _("Newest first"),
    Order.LONGEST: _("Longest running"),
    Order.LAST: _("Last shown"),
}


@dataclass(frozen=True, slots=True)
class PageSelection:
    """The filters, sort order and expanded section of a domain page."""

    query: DomainQuery
    order: Order = Order.LONGEST
    whole: PageSection | None = None
    """The section that is expanded to its full length, if any. The URL calls it `all`."""
    problem: str = ""
    """The error message if one of the URL's filters was invalid and ignored."""
    is_bare: bool = False
    """Whether the URL has no options, so that the page picks the default view."""
    payer_page: int = 1
    """The page number in the table of advertisers."""

    @property
    def is_plain(self) -> bool:
        """Whether this is the canonical, unfiltered page that search engines should index."""
        return self.is_bare or self == PageSelection(DomainQuery(self.query.domain))

    @property
    def can_list(self) -> bool:
        """Whether the paginated list of all ads (`every_ad`) supports these filters.

        Countries and landing pages are known only for ads whose content was downloaded, and only
        the domain page counts those.
        """
        query = self.query
        return query.country is None and query.place is None and query.on is None

    @property
    def chosen(self) -> Mapping[str, str | None]:
        """The filters as URL arguments for the list of all ads and for downloads."""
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
        """The query string from which `selection_of_page` rebuilds this selection."""
        link = self.link(None, whole=self.whole, payer_page=self.payer_page)
        return "" if self.is_bare else urlsplit(link).query

    def url(self, anchor: str | None = None, **arguments: object) -> str:
        """Return the URL of exactly this selection, plus any `arguments` that are not None."""
        path = url_for("domains.show", domain=self.query.domain.name)
        return path + _url_suffix(anchor, **(dict(parse_qsl(self.query_string)) | arguments))

    @property
    def beside_period(self) -> Sequence[tuple[str, str]]:
        """The URL arguments that the date range form keeps: all but the time filters."""
        # The default order depends on the time filters, so the order is always named.
        return [*self.without("from", "to", "shown", "on", "sort"), ("sort", self.order)]

    def without(self, *names: str) -> Sequence[tuple[str, str]]:
        """Return the URL arguments except `names`, for a form that sets those itself."""
        link = self.link(None, whole=self.whole, payer_page=self.payer_page)
        arguments = parse_qsl(urlsplit(link).query)
        return [(name, value) for name, value in arguments if name not in names]

    def link(self, anchor: str | None = "ads", **changes: object) -> str:
        """Return the page's URL with some fields of the selection or its query changed.

        An expanded section collapses again, except for the tab of ad texts (`WORDINGS`).
        """
        query_changes = {name: value for name, value in changes.items() if name in _QUERY_FIELDS}
        query = replace(self.query, **query_changes)  # type: ignore[arg-type]  # names of fields
        open_tab = self.whole if self.whole is PageSection.WORDINGS else None
        order = changes.get("order", self.order)
        page = changes.get("payer_page", 1)
        arguments = {
            "format": query.format,
            "advertiser": query.advertiser_id,
            "country": query.country,
            "place": query.place,
            "on": query.on and query.on.isoformat(),
            **period_and_platform(query),
            "sort": None if order is _default_order(query.shown) else order,
            "all": changes.get("whole", open_tab),
            "page": None if page == 1 else page,
        }
        # Omit a default `shown`, unless that leaves no arguments: a bare URL means running ads.
        is_implied = query.shown is _default_shown(query.period) and any(arguments.values())
        shown = None if is_implied else query.shown
        path = url_for("domains.show", domain=query.domain.name)
        return path + _url_suffix(anchor, shown=shown, **arguments)


@lru_cache(maxsize=10_000)
def _url_suffix(anchor: str | None, **arguments: object) -> str:
    """Encode query and anchor as `url_for` would. Cached, as most pages need the same few dozen."""
    present = {name: value for name, value in arguments.items() if value is not None}
    return urlunsplit(("", "", "", urlencode(present, safe="!$'()*,/:;?@"), anchor or ""))


_QUERY_FIELDS = frozenset(field.name for field in fields(DomainQuery))
_STRICT_FILTERS = (("from", "to"), ("platform",), ("country",), ("format",), ("shown",), ("on",))
"""The filters, as groups of argument names, for which an invalid value is an error."""
_ARGUMENTS = {"advertiser", "place", "sort", "all"}.union(*_STRICT_FILTERS)


def selection_from(domain: DomainName, arguments: Mapping[str, str], today: date) -> PageSelection:
    """Parse URL arguments, ignoring an invalid order, section or page.

    Raises: InvalidFilter for an invalid filter, because unfiltered ads would be mistaken for
    matches.
    """
    period = Period.parse(arguments.get("from"), arguments.get("to"))
    platform, country = arguments.get("platform"), arguments.get("country", "").strip()
    query = DomainQuery(
        domain=domain,
        shown=_parse_choice(Shown, arguments, "shown") or _default_shown(period),
        format=_parse_choice(AdFormat, arguments, "format"),
        advertiser_id=arguments.get("advertiser", "")[:MAX_ID_LENGTH] or None,
        country=parse_country(country) if country else None,
        place=arguments.get("place", "")[:MAX_PLACE_LENGTH] or None,
        on=_parse_past_day(arguments.get("on", ""), today),
        period=period,
        platform=parse_platform(platform) if platform else None,
    )
    if query.on and query.shown is Shown.RUNNING:  # Only the latest running ads can be listed.
        query = replace(query, shown=Shown.ACTIVE)
    order = parse_enum(Order, arguments.get("sort")) or _default_order(query.shown)
    page = arguments.get("page", "")[:_MAX_PAGE_DIGITS]
    expanded = parse_enum(PageSection, arguments.get("all"))
    return PageSelection(query, order, expanded, payer_page=int(page) if page.isdecimal() else 1)


def selection_of_page(
    domain: DomainName, arguments: Mapping[str, str], today: date
) -> PageSelection:
    """Parse URL arguments like `selection_from`, but default to running ads for a bare URL.

    Raises: InvalidFilter.
    """
    if any(name in arguments for name in _ARGUMENTS):
        return selection_from(domain, arguments, today)
    return PageSelection(DomainQuery(domain, Shown.RUNNING), Order.NEWEST, is_bare=True)


def selection_or_problem(
    domain: DomainName, arguments: Mapping[str, str], today: date
) -> PageSelection:
    """Parse URL arguments, dropping invalid filters and reporting them in `problem`."""
    accepted, problems = dict(arguments.items()), []
    if "started" in arguments or "ended" in arguments:
        problems.append(_("The filters “started” and “ended” work only in the list of every ad."))
    with suppress(InvalidFilter):
        return replace(selection_of_page(domain, arguments, today), problem=" ".join(problems))
    # Try each filter on its own, to keep the valid ones and report every invalid one.
    for names in _STRICT_FILTERS:
        filter_args = {name: accepted.pop(name) for name in names if name in accepted}
        try:
            selection_from(domain, filter_args, today)
        except InvalidFilter as error:
            problems.append(str(error))
        else:
            accepted |= filter_args
    return replace(selection_from(domain, accepted, today), problem=" ".join(problems))


def submitted_selection(domain: DomainName) -> PageSelection:
    """Return the selection of the page whose form was submitted, so that the user can return to it.

    Each form sends its page's query string in the field `view`. The return URL is built anew from
    the parsed filters, so it cannot lead to another page or site.
    """
    arguments = dict(parse_qsl(request.values.get("view", "")))
    return selection_or_problem(domain, arguments, archive_today())


def period_and_platform(query: DomainQuery) -> dict[str, Any]:
    """Return the query's date range and platform as URL arguments."""
    return {"from": query.period.first, "to": query.period.last, "platform": query.platform}


def _default_shown(period: Period) -> Shown:
    """Return the default category: all ads within a date range, and otherwise active ads."""
    return Shown.ALL if period else Shown.ACTIVE


def _default_order(shown: Shown) -> Order:
    return Order.NEWEST if shown is Shown.RUNNING else Order.LONGEST


def parse_enum[Enum: StrEnum](enum_type: type[Enum], text: str | None) -> Enum | None:
    """Return the enum member whose value is `text`, or None."""
    return next((member for member in enum_type if member == text), None)


def _parse_choice[Enum: StrEnum](
    enum_type: type[Enum], arguments: Mapping[str, str], name: str
) -> Enum | None:
    """Return the value of the filter `name`, or None if it is empty. Raises: InvalidFilter."""
    text = arguments.get(name, "").strip().lower()
    choice = parse_enum(enum_type, text)
    if text and choice is None:
        raise InvalidFilter(
            _("The filter “{}” must be one of: {}.").format(name, ", ".join(enum_type))
        )
    return choice


def _parse_past_day(text: str, today: date) -> date | None:
    """Return the day to look back at, or None for the present. Raises: InvalidFilter."""
    day = parse_day(text)
    if day and day < EARLIEST_DAY:
        raise InvalidFilter(_("The archive has no ads from before {}.").format(EARLIEST_DAY.year))
    return day if day and day < today else None
