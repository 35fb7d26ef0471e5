"""Parse a domain page's query string into filters and display options, and build links from them.

For example, `?shown=new&format=video&sort=newest` selects the new video ads, newest first. `shown`
is a category such as running or new, `place` a landing page, `on` a past day to look back at, and
`all` the section to expand. A "bare" URL has none of these arguments, and shows the running ads.

The three parsers build on each other: `selection_from` reads the arguments, `selection_of_page`
adds the default for a bare URL, and `selection_or_problem` also survives invalid filters.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from enum import StrEnum
from functools import lru_cache
from typing import Any
from urllib.parse import parse_qsl, urlencode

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
    expanded: PageSection | None = None
    """The section that is expanded to its full length, if any. The URL calls it `all`."""
    problem: str = ""
    """The error message if one of the URL's filters was invalid and ignored."""
    is_bare: bool = False
    """Whether the URL has no options, so that the page picks the default view."""
    payer_page: int = 1
    """The page number in the table of advertisers."""

    @property
    def is_canonical(self) -> bool:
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
    def list_arguments(self) -> Mapping[str, str | None]:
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
        if self.is_bare:
            return ""
        return _encode(**self._arguments())

    def url(self, anchor: str | None = None, **extra_arguments: object) -> str:
        """Return the URL of exactly this selection, plus any extra arguments that are not None."""
        if self.is_bare:
            return self._url(extra_arguments, anchor)
        return self._url(self._arguments() | extra_arguments, anchor)

    @property
    def period_form_fields(self) -> Sequence[tuple[str, str]]:
        """The URL arguments that the date range form keeps: all but the time filters."""
        # The default order depends on the time filters, so the order is always named.
        return [*self.without("from", "to", "shown", "on", "sort"), ("sort", self.order)]

    def without(self, *names: str) -> Sequence[tuple[str, str]]:
        """Return the URL arguments except `names`, for a form that sets those itself."""
        arguments = self._arguments().items()
        return [(name, str(value)) for name, value in arguments if name not in names]

    def link(self, anchor: str | None = "ads", *, payer_page: int = 1, **changes: Any) -> str:
        """Return the page's URL with some changes, such as `link(format="video")`.

        A change names `order`, `expanded` or a field of `DomainQuery`. Unless `expanded` is
        given, an expanded section collapses again, but the tab of ad texts stays open.
        """
        open_tab = None
        if self.expanded is PageSection.WORDINGS:
            open_tab = self.expanded
        expanded = changes.pop("expanded", open_tab)
        order = changes.pop("order", self.order)
        query = replace(self.query, **changes)
        return self._url(_url_arguments(query, order, expanded, payer_page), anchor)

    def _arguments(self) -> dict[str, object]:
        return _url_arguments(self.query, self.order, self.expanded, self.payer_page)

    def _url(self, arguments: Mapping[str, object], anchor: str | None) -> str:
        url = url_for("domains.show", domain=self.query.domain.name)
        if query_string := _encode(**arguments):
            url += f"?{query_string}"
        if anchor:
            url += f"#{anchor}"
        return url


def _url_arguments(
    query: DomainQuery, order: Order, expanded: PageSection | None, payer_page: int
) -> dict[str, object]:
    """Return the URL arguments of a selection, without those that have their default value."""
    arguments: dict[str, object] = {
        "format": query.format,
        "advertiser": query.advertiser_id,
        "country": query.country,
        "place": query.place,
        "on": query.on,
        **period_and_platform(query),
    }
    if order is not _default_order(query.shown):
        arguments["sort"] = order
    arguments["all"] = expanded
    if payer_page != 1:
        arguments["page"] = payer_page

    # A bare URL shows running ads, whereas a URL with arguments defaults to `_default_shown`. So
    # `shown` may be left out only if another argument remains.
    would_be_bare = not any(arguments.values())
    if would_be_bare or query.shown is not _default_shown(query.period):
        arguments = {"shown": query.shown} | arguments
    return {name: value for name, value in arguments.items() if value is not None}


@lru_cache(maxsize=10_000)
def _encode(**arguments: object) -> str:
    """Encode a query string as `url_for` would. Cached, as most pages need the same few dozen."""
    present = {name: value for name, value in arguments.items() if value is not None}
    return urlencode(present, safe="!$'()*,/:;?@")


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
    page_text = arguments.get("page", "")[:_MAX_PAGE_DIGITS]
    payer_page = int(page_text) if page_text.isdecimal() else 1
    expanded = parse_enum(PageSection, arguments.get("all"))
    return PageSelection(query, order, expanded, payer_page=payer_page)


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
    problems = []
    if "started" in arguments or "ended" in arguments:
        problems.append(_("The filters “started” and “ended” work only in the list of every ad."))
    try:
        selection = selection_of_page(domain, arguments, today)
    except InvalidFilter:
        valid_arguments, errors = _drop_invalid_filters(domain, arguments, today)
        selection = selection_from(domain, valid_arguments, today)
        problems += errors
    return replace(selection, problem=" ".join(problems))


def _drop_invalid_filters(
    domain: DomainName, arguments: Mapping[str, str], today: date
) -> tuple[dict[str, str], list[str]]:
    """Try each filter on its own. Return the valid arguments, and a message for each error."""
    problems = []
    accepted = dict(arguments.items())
    for names in _STRICT_FILTERS:
        filter_args = {name: accepted.pop(name) for name in names if name in accepted}
        try:
            selection_from(domain, filter_args, today)
        except InvalidFilter as error:
            problems.append(str(error))
        else:
            accepted |= filter_args
    return accepted, problems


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
    if period:
        return Shown.ALL
    return Shown.ACTIVE


def _default_order(shown: Shown) -> Order:
    if shown is Shown.RUNNING:
        return Order.NEWEST
    return Order.LONGEST


def parse_enum[Enum: StrEnum](enum_type: type[Enum], text: str | None) -> Enum | None:
    """Return the enum member whose value is `text`, or None."""
    for member in enum_type:
        if member == text:
            return member
    return None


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
    if day and day < today:
        return day
    return None
