"""People ask where a domain's ads are shown: the form with its cost, and its request."""

from dataclasses import dataclass
from functools import cache
from urllib.parse import parse_qsl

from flask import g, request

from ppcfetch.archive.only_country import why_no_look_up
from ppcfetch.archive.placements import COUNTRY_NAMES, PLATFORM_NAMES, parse_countries
from ppcfetch.archive.sources.source import Source
from ppcfetch.catalogue.figures import Figures, Shown
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.content.placements import MOST_ADS, most_pages
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter, NotAllowedNow, NotFound
from ppcfetch.words import _
from web.domain_page.selection import Selection, selection_from
from web.http.visitor import require_user, services, site
from web.rendering.formatting import options_of

MOST_COUNTRIES = 5
"""Of one request."""
COUNTRY_OPTIONS = options_of(COUNTRY_NAMES)
"""For a ``<select>``. Written once, since every domain's page has it."""


def country_options() -> str:
    """Return the options of those countries that the site's source can search."""
    return _options_for(site().source) if site().source.is_billed else COUNTRY_OPTIONS


@cache
def _options_for(source: Source) -> str:
    return options_of(
        {code: name for code, name in COUNTRY_NAMES.items() if source.can_search(code)}
    )


@dataclass(frozen=True, slots=True)
class Offer:
    """What a person can have looked up, and what that costs at most."""

    ads: int
    """This many of the most recently shown."""
    is_all: bool
    """Whether the domain has no others."""
    most_countries: int = MOST_COUNTRIES
    is_recent: bool = False
    """Whether they are all those of the last 30 days."""

    @property
    def per_country(self) -> int:
        """Searches for each country."""
        return most_pages(self.ads)

    @property
    def for_platforms(self) -> int:
        """Searches for all platforms together."""
        return most_pages(self.ads) * len(PLATFORM_NAMES)


def offer_of(page: DomainPage, selection: Selection) -> Offer:
    """Return the offer for a view. Active ads are the most recently shown, so they cost least."""
    query = selection.query
    only_active = query.shown in {Shown.RUNNING, Shown.ACTIVE, Shown.NEW} and query.on is None
    active = sum(page.figures.values(), Figures()).active
    ads = min(active if only_active and active else page.ads, MOST_ADS)
    return Offer(ads, is_all=ads == page.ads, is_recent=ads == active and query.on is None)


def request_placements(domain: DomainName) -> str:
    """Have what the form names looked up; return the address of the view that it was sent from.

    Raises: InvalidFilter, NotAllowedNow, NotFound.
    """
    user, form = require_user(), request.form
    view = dict(parse_qsl(form.get("view", "")))
    selection = selection_from(domain, view, archive_today())
    g.back = selection.link()
    stored = services().catalogue.state(domain).ads
    if not stored:
        raise NotFound(f"there are no ads of {domain} here")
    placements = _countries(form["countries"]) if "countries" in form else list(PLATFORM_NAMES)
    # The form says for how many ads the person has seen the cost.
    ads = min(max(form.get("count", 1, type=int), 1), stored, MOST_ADS)
    content, budget = services().content, site().pages_per_day
    if not content.request_placements(domain, placements, ads, user.id, pages_per_day=budget):
        raise NotAllowedNow(_("That was looked up already. Nothing was requested."))
    return selection.link(country=placements[0]) if "countries" in form else selection.link()


def _countries(typed: str) -> list[str]:
    codes = parse_countries(typed)
    if not 0 < len(codes) <= MOST_COUNTRIES:
        raise InvalidFilter(
            _("Enter 1 to {} countries, such as Germany, US.").format(MOST_COUNTRIES)
        )
    for code in codes:
        if reason := why_no_look_up(site().only_country, code):
            raise InvalidFilter(reason)
    source = site().source
    if unlisted := [COUNTRY_NAMES[code] for code in codes if not source.can_search(code)]:
        raise InvalidFilter(_("{} cannot search in {}.").format(source.title, ", ".join(unlisted)))
    return list(codes)
