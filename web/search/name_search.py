"""The section of the search page that finds advertisers and domains in Google's ad archive.

A signed-in user submits a name, a worker requests the archive's suggestions for it, and the page
polls until they arrive. The rest of the search page, in `views`, covers only stored data.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from zlib import crc32

from flask import g, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.archive.suggestions import SUGGESTION_LIMIT, SuggestedAdvertiser
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.titles import short_id
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, country, number, sanitise_text
from ppcfetch.name_search.results import (
    InvalidName,
    NameSearch,
    read_checked_ad_counts,
    read_search,
    validate_search_text,
)
from ppcfetch.text.folding import fold_text
from web.http.requests import queue_name_search
from web.http.visitor import current_user, is_guest, require_user, services, site
from web.pages import blueprint


@dataclass(frozen=True, slots=True)
class SuggestionRow:
    """A suggested advertiser or domain."""

    target: str
    """The advertiser's ID or the domain name."""
    name: str
    details: str
    """An advertiser's country, number of ads and short ID, as one line; empty for a domain."""
    stored_ads: int | None
    """The number of ads stored here; None if the target has never been checked."""


@dataclass(frozen=True, slots=True)
class NameSearchSection:
    """A name search and its suggestions, prepared for the template."""

    search: NameSearch
    advertisers: tuple[SuggestionRow, ...] = ()
    domains: tuple[SuggestionRow, ...] = ()
    limit: int = SUGGESTION_LIMIT
    """The maximum number of advertisers, and of domains, that a search can return."""
    visible_rows: int = 15
    """How many rows of each list are visible before the user expands it."""

    @property
    def version(self) -> str:
        """A checksum of the search's progress, so that polling can detect changes."""
        row_count = len(self.advertisers) + len(self.domains)
        return str(crc32(f"{self.search.state} {self.search.reason} {row_count}".encode()))


def name_search_section(words: SearchWords) -> NameSearchSection | None:
    """Return the section, or None if the visitor cannot use it or the query cannot be a name."""
    if current_user() is None or is_guest() or words.filters or words.excluded:
        return None
    try:
        return _build_section(words.name)
    except InvalidName:
        return None


@blueprint.get("/search/archive")
def name_search() -> str | Response:
    """Show the section on its own. An htmx poll gets 204 if nothing has changed."""
    section = _build_section(request.args.get("q", ""))
    if "HX-Request" in request.headers and request.args.get("version") == section.version:
        return make_response("", HTTPStatus.NO_CONTENT)
    return render_template("search/name_search.html", archive=section, searched=section.search.text)


@blueprint.post("/search/archive")
def request_name_search() -> Response:
    """Queue a name search, and redirect to the page that waits for its result."""
    text = validate_search_text(request.form.get("q", ""))
    # If the search is refused, the error page links back to this URL.
    g.back = url_for("pages.name_search", q=text)
    queue_name_search(text, require_user().id)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


def _build_section(query: str) -> NameSearchSection:
    """Load the search for `query`. Best matches come first, then advertisers with more ads."""
    # `read(f, ...)` calls `f` with a database connection as its first argument.
    read = services().catalogue.read
    search = read(read_search, query, require_user().id)
    result = search.answer
    if result is None:
        return NameSearchSection(search)
    ids = [advertiser.advertiser_id for advertiser in result.advertisers]
    ad_counts = read(read_checked_ad_counts, [*ids, *result.domains])
    words = fold_text(search.text).split()
    advertisers = sorted(
        result.advertisers, key=lambda hit: (_missing_words(words, hit.name), -(hit.ads_max or 0))
    )
    domains = sorted(
        result.domains, key=lambda name: _missing_words(words, DomainName(name).unicode)
    )
    return NameSearchSection(
        search,
        advertisers=tuple(_advertiser_row(advertiser, ad_counts) for advertiser in advertisers),
        domains=tuple(_domain_row(name, ad_counts) for name in domains),
        limit=site().source.max_suggestions,
    )


def _domain_row(name: str, ad_counts: Mapping[str, int]) -> SuggestionRow:
    return SuggestionRow(name, DomainName(name).unicode, details="", stored_ads=ad_counts.get(name))


def _missing_words(words: Sequence[str], name: str | None) -> int:
    """Count the query words that do not occur in a suggested name."""
    folded = fold_text(name or "")
    return sum(word not in folded for word in words)


def _advertiser_row(advertiser: SuggestedAdvertiser, ad_counts: Mapping[str, int]) -> SuggestionRow:
    details = [country(advertiser.country)] if advertiser.country else []
    if advertiser.ads_min is not None and advertiser.ads_max is not None:
        upper = count_ads(advertiser.ads_max)
        if advertiser.ads_min == advertiser.ads_max:
            details.append(upper)
        else:
            details.append(_("{} to {}").format(number(advertiser.ads_min), upper))
    name = sanitise_text(advertiser.name) or advertiser.advertiser_id
    details.append(short_id(advertiser.advertiser_id))
    return SuggestionRow(
        advertiser.advertiser_id, name, " · ".join(details), ad_counts.get(advertiser.advertiser_id)
    )
