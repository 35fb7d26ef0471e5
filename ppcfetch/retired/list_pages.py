"""Retired names of `web.lists`."""

from collections.abc import Collection, Iterable, Mapping, Sequence

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.lists.choice import Tab
from ppcfetch.tracking.lists.rows import ListedDomain, ListRows, with_countries
from ppcfetch.tracking.lists.table import LIST_PAGE_SIZE, totals_of
from web.http.requests import check_service
from web.http.visitor import services
from web.lists.table import LinkedRowChoice
from web.rendering.costs import estimate_check_cost


def request_outdated(domains: Iterable[DomainName], user_id: int) -> str:
    """Request checks of the outdated ones among some domains.

    Return why not all are checked now, or nothing: the list is stored in any case.
    """
    return check_service().check_in_bulk(domains, user_id)


def page_of(rows: Sequence[ListedDomain], choice: LinkedRowChoice) -> Sequence[ListedDomain]:
    """Return the rows of the chosen page, with countries."""
    start = (choice.page - 1) * LIST_PAGE_SIZE
    return services().catalogue.read(with_countries, rows[start : start + LIST_PAGE_SIZE])


def tabs_of(rows: Sequence[ListedDomain]) -> Mapping[Tab, int]:
    """Return how many rows each choice has."""
    return totals_of(ListRows(None, rows)).tabs


def cost_of_list(domains: Collection[DomainName]) -> str:
    """Return what it costs to check the outdated ones of these domains."""
    quote = estimate_check_cost(domains)
    return quote.sentence if quote else ""
