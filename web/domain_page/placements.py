"""The form on a domain page that looks up in which countries and on which platforms ads ran.

A user who filters by Germany is offered "Look up Germany", because the archive does not list an
ad's countries. Each placement (a country or platform, such as `DE` or `youtube`) needs its own
requests ("searches") to the archive, so the form shows the cost first.
"""

from dataclasses import dataclass
from functools import cache

from flask import g, request

from ppcfetch.ad_content.placements import MAX_PLACEMENT_ADS, max_search_pages
from ppcfetch.archive.only_country import placement_restriction
from ppcfetch.archive.placements import COUNTRY_NAMES, PLATFORM_NAMES, parse_countries
from ppcfetch.archive.sources.source import Source
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter, NotAllowedNow, NotFound
from ppcfetch.formatting import _
from web.domain_page.selection import PageSelection, submitted_selection
from web.http.visitor import require_user, services, site
from web.rendering.formatting import options_of

MAX_LOOK_UP_COUNTRIES = 5
"""The maximum number of countries in one request."""
COUNTRY_OPTIONS = options_of(COUNTRY_NAMES)
"""The HTML options of a ``<select>``, rendered once because every domain page includes them."""


def country_options() -> str:
    """Return the HTML options for the countries that the site's archive source can search."""
    if site().source.is_billed:  # A provider may not support every country.
        return _options_for(site().source)
    return COUNTRY_OPTIONS


@cache
def _options_for(source: Source) -> str:
    return options_of(
        {code: name for code, name in COUNTRY_NAMES.items() if source.can_search(code)}
    )


@dataclass(frozen=True, slots=True)
class PlacementEstimate:
    """How many ads a look-up would cover, and its maximum cost."""

    ads: int
    """The number of ads, taken from the most recently shown."""
    is_all: bool
    """Whether these are all of the domain's ads."""
    is_recent: bool = False
    """Whether these are exactly the ads of the last 30 days."""

    @property
    def per_country(self) -> int:
        """Searches for each country."""
        return max_search_pages(self.ads)

    @property
    def for_platforms(self) -> int:
        """Searches for all platforms together."""
        return max_search_pages(self.ads) * len(PLATFORM_NAMES)


def estimate_look_up(page: DomainPage, selection: PageSelection) -> PlacementEstimate:
    """Estimate a look-up for the selected ads.

    The archive lists the most recently shown ads first. So if the user has selected only ads of the
    last 30 days ("active" ads), the look-up can stop after those, and costs less.
    """
    is_present = selection.query.on is None  # The user is not looking back at a past day.
    selects_active_ads = selection.query.shown in {Shown.RUNNING, Shown.ACTIVE, Shown.NEW}
    active_count = sum(figures.active for figures in page.figures.values())

    ad_count = page.ads
    if is_present and selects_active_ads and active_count:
        ad_count = active_count
    ad_count = min(ad_count, MAX_PLACEMENT_ADS)
    return PlacementEstimate(
        ad_count, is_all=ad_count == page.ads, is_recent=is_present and ad_count == active_count
    )


def request_placements(domain: DomainName) -> str:
    """Queue the look-up in the submitted form, and return the URL to redirect back to.

    Raises: InvalidFilter, NotAllowedNow, NotFound.
    """
    user, form = require_user(), request.form
    selection = submitted_selection(domain)
    g.back = selection.url("ads")  # An error page links to it.
    stored_count = services().catalogue.state(domain).ads
    if not stored_count:
        raise NotFound(f"there are no ads of {domain} here")

    asks_for_countries = "countries" in form
    if asks_for_countries:
        placements = _parse_searchable_countries(form["countries"])
    else:
        placements = list(PLATFORM_NAMES)
    # `count` is the number of ads for which the user was shown the cost.
    priced_count = max(form.get("count", 1, type=int), 1)
    ad_count = min(priced_count, stored_count, MAX_PLACEMENT_ADS)
    content, budget = services().content, site().pages_per_day
    if not content.request_placements(domain, placements, ad_count, user.id, pages_per_day=budget):
        raise NotAllowedNow(_("That was looked up already. Nothing was requested."))

    if not asks_for_countries:
        return selection.url("ads")
    # Filter by the first country, and leave the expanded section and the table's page as they were.
    return selection.link(
        country=placements[0], expanded=selection.expanded, payer_page=selection.payer_page
    )


def _parse_searchable_countries(text: str) -> list[str]:
    codes = parse_countries(text)
    if not 0 < len(codes) <= MAX_LOOK_UP_COUNTRIES:
        raise InvalidFilter(
            _("Enter 1 to {} countries, such as Germany, US.").format(MAX_LOOK_UP_COUNTRIES)
        )
    for code in codes:
        if reason := placement_restriction(site().only_country, code):
            raise InvalidFilter(reason)
    source = site().source
    if unsupported := [COUNTRY_NAMES[code] for code in codes if not source.can_search(code)]:
        raise InvalidFilter(
            _("{} cannot search in {}.").format(source.title, ", ".join(unsupported))
        )
    return list(codes)
