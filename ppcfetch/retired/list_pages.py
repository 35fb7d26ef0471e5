"""Retired names of `web.lists`."""

from collections.abc import Collection, Iterable, Mapping, Sequence

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.lists.choice import Tab
from ppcfetch.tracking.lists.rows import ListedDomain, ListRows, with_countries
from ppcfetch.tracking.lists.table import PAGE, totals_of
from web.http.requests import requests
from web.http.visitor import services
from web.lists.table import Choice
from web.rendering.costs import quote_for


def request_outdated(domains: Iterable[DomainName], user_id: int) -> str:
    """Request checks of the outdated ones among some domains.

    Return why not all are checked now, or nothing: the list is stored in any case.
    """
    return requests().check_in_bulk(domains, user_id)


def page_of(rows: Sequence[ListedDomain], choice: Choice) -> Sequence[ListedDomain]:
    """Return the rows of the chosen page, with countries."""
    start = (choice.page - 1) * PAGE
    return services().catalogue.read(with_countries, rows[start : start + PAGE])


def tabs_of(rows: Sequence[ListedDomain]) -> Mapping[Tab, int]:
    """Return how many rows each choice has."""
    return totals_of(ListRows(None, rows)).tabs


def cost_of_list(domains: Collection[DomainName]) -> str:
    """Return what it costs to check the outdated ones of these domains."""
    quote = quote_for(domains)
    return quote.sentence if quote else ""
