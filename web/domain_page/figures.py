"""Three numbers about a domain for `/compare`, and the day to which a page's numbers refer.

The numbers are the active ads (shown within 30 days), their advertisers, and the new ads (first
shown within 7 days).
"""

from dataclasses import dataclass
from datetime import date, timedelta

from ppcfetch.catalogue.figures import Figures, Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.days import archive_day
from web.domain_page.selection import PageSelection


@dataclass(frozen=True, slots=True)
class Figure:
    """A formatted number, and the URL of what it counts if there is something to list."""

    value: str
    address: str | None = None


def comparison_figures(page: DomainPage, selection: PageSelection) -> tuple[Figure, ...]:
    """Return the three figures, or none for a domain without ads."""
    if page.as_of is None:
        return ()
    total = sum(page.figures.values(), Figures())

    def figure(shown: Shown) -> Figure:
        count = total.of(shown)
        url = selection.link(shown=shown, period=Period()) if count else None
        return Figure(page.extent.format_count(count), url)

    advertisers = Figure(page.extent.format_count(page.active_payers))
    return figure(Shown.ACTIVE), advertisers, figure(Shown.NEW)


def day_if_past(page: DomainPage) -> date | None:
    """Return the day that a page's figures are about, unless that is today or yesterday."""
    if page.as_of is None or archive_day(page.now) - page.as_of.day <= timedelta(days=1):
        return None
    return page.as_of.day
