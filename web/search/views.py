"""The search page and the search box's autocompletion.

The site has one search box for everything. "oak.example" opens that domain's page, and an ID or URL
from Google's ad archive opens the advertiser or the ad. "oak tables" lists the stored domains,
advertisers and ads that have these words.

Visitors who may not see what others have looked up (`may_browse`) can only open a domain by name.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from http import HTTPStatus

from flask import Response, jsonify, redirect, render_template, request, url_for
from markupsafe import Markup
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.catalogue.search.ads import AdHits, ad_text_matches
from ppcfetch.catalogue.search.names import AdvertiserHit, DomainHit, find_parts
from ppcfetch.catalogue.search.query import IN_TEXT, SearchWords
from ppcfetch.catalogue.search.reference import ArchiveReference
from ppcfetch.catalogue.search.results import (
    Results,
    find_intended_domain,
    is_advertiser_name,
    resolve_reference,
    suggest,
)
from ppcfetch.catalogue.search.signs import signs_in
from ppcfetch.catalogue.titles import id_first, read_disambiguated_names, short_id
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import group_into_cards
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import InvalidDomain
from ppcfetch.formatting import _, number, plural, sanitise_text
from ppcfetch.lists.search import search_for
from web.domain_page.facets import FacetGroup, Option
from web.domain_page.redirects import with_subdomain_note
from web.http.long_lists import wait_for_search
from web.http.visitor import current_user, may_browse, services, site
from web.pages import blueprint
from web.rendering.formatting import ad_text, highlight_matches
from web.search.name_search import name_search_section

MAX_QUERY_CHARS = 200
MAX_PASTED_URL_CHARS = 800
SEARCH_AD_LIMIT = 300
"""A search considers at most this many matching ads, the most recently shown first."""
CARDS, EXPANDED_CARDS = 12, 60
"""How many cards (groups of identical ads) the page shows at first, and after "more"."""
MAX_FACET_VALUES = 10
SUGGEST_CACHE_CONTROL = "public, max-age=60"
MAX_SUGGESTION_CHARS = 80
_LINK_PATTERN = re.compile(
    r"""
    ["'<]?              # an opening quote or bracket that was pasted with the link
    (?:https?://)?
    \w[\w.-]*           # the host, up to its last dot
    \.[^\W\d][\w-]*     # the top-level domain, which does not begin with a digit
    (?::\d+)?           # a port
    [/?#]\S*            # the path, query or fragment
    """,
    re.IGNORECASE | re.VERBOSE,
)
"""Matches a domain with a path, query or fragment, such as `oak.example?campaign=big%20sale`."""


@blueprint.get("/search")
def search() -> str | BaseResponse:
    """Redirect to the domain, advertiser or ad that the query names, or show search results."""
    query = request.args.get("q", "")
    reference = ArchiveReference.parse(query[:MAX_PASTED_URL_CHARS], request.host)
    if not may_browse():
        if reference and reference.domain:
            return _open_domain(reference.domain)
        return _open_domain(query)
    if _has_search_syntax(query):
        return _render_results(_run_search(query))
    if reference is not None:
        return _open_reference(reference, sanitise_text(query, MAX_QUERY_CHARS))
    try:
        domain = _parse_query_target(query)
    except InvalidDomain as error:
        return _search_for_words(query, error)
    if _may_mean_something_else(query, domain):
        return _render_results(_run_search(query), offered_domain=domain)
    return _redirect_to_domain(domain, query)


@blueprint.get("/suggest")
def suggestions() -> Response:
    """Return the autocomplete options for a partial query, with their URLs, as JSON."""
    options: list[Mapping[str, str]] = []
    if may_browse():
        prefix = sanitise_text(request.args.get("q"), MAX_QUERY_CHARS)
        completions = services().catalogue.read(suggest, prefix)
        options += map(_domain_option, completions.domains)
        options += map(_advertiser_option, completions.advertisers)
        options += map(_ad_option, completions.ads)
    response = jsonify(options)
    if site().public:
        response.headers["Cache-Control"] = SUGGEST_CACHE_CONTROL
    return response


def _search_for_words(query: str, error: InvalidDomain) -> str:
    """Show the results for a query that is not a domain. `error` says why it is not one."""
    domain_error = ""
    # A single plain word, such as "oak", was not meant as a domain and needs no error.
    is_word = query.strip().isalpha() and len(query) <= MAX_QUERY_CHARS
    if not is_word:
        domain_error = _domain_error(query, error)
    results = _run_search(query)
    return _render_results(
        results, offered_domain=_guess_domain(results), domain_error=domain_error
    )


def _may_mean_something_else(query: str, domain: DomainName) -> bool:
    """Return whether the query seems to be a typo of a stored domain, or an advertiser's name."""
    read = services().catalogue.read
    if read(find_intended_domain, domain):
        return True
    return read(is_advertiser_name, sanitise_text(query, MAX_QUERY_CHARS), domain)


def _has_search_syntax(query: str) -> bool:
    """Return whether a query has filters, operators, or a percent or currency symbol."""
    if _LINK_PATTERN.fullmatch(query.strip()):
        return False
    words = SearchWords.parse(sanitise_text(query, MAX_QUERY_CHARS))
    if words.filters or words.excluded:
        return True
    if "/" in query:  # This suggests a URL, in which symbols and operators mean nothing.
        return False
    has_symbol = bool(signs_in(query[:MAX_QUERY_CHARS]))
    has_unknown_operator = bool(words.notes)
    return has_symbol or has_unknown_operator


def _redirect_to_domain(domain: DomainName, query: str) -> BaseResponse:
    response = redirect(url_for("domains.show", domain=domain.name), HTTPStatus.SEE_OTHER)
    return with_subdomain_note(response, query, domain)


def _parse_query_target(query: str) -> DomainName:
    """Parse the query as a domain or advertiser ID. Only a URL may have an unknown TLD.

    Raises: InvalidDomain, also for a name with a dot such as Dr.Fern.
    """
    target = parse_target(query)
    if target.advertiser_id or target.has_real_ending or "//" in query:
        return target
    tld = target.unicode.rpartition(".")[2]
    raise InvalidDomain(_("“.{}” is not a known ending of domains.").format(tld))


def _domain_error(query: str, error: InvalidDomain) -> str:
    """Return why the query is not a domain, or "" for several words, which are taken as a name."""
    if len(query.split()) > 1:
        return ""
    return str(error)


def _run_search(query: str) -> Results:
    """Search the stored data. `catalogue.read(f, ...)` calls `f` with a database connection."""
    user = current_user()
    user_id = user.id if user else None
    cleaned = sanitise_text(query, MAX_QUERY_CHARS)
    wait_for_search(cleaned)
    results = services().catalogue.read(search_for, user_id, cleaned, SEARCH_AD_LIMIT)
    if len(query.strip()) <= MAX_QUERY_CHARS:
        return results
    note = _("Only the first {} characters were used.").format(MAX_QUERY_CHARS)
    return replace(results, notes=[note, *results.notes])


def _open_domain(query: str) -> str | BaseResponse:
    """Redirect to the queried domain or show an error, for a visitor who may not search."""
    try:
        domain = _parse_query_target(query)
    except InvalidDomain as error:
        results = Results(SearchWords.parse(sanitise_text(query, MAX_QUERY_CHARS)))
        return _render_results(results, domain_error=_domain_error(query, error))
    return _redirect_to_domain(domain, query)


def _open_reference(reference: ArchiveReference, query: str) -> str | BaseResponse:
    """Redirect to our page for an ID or URL from the archive, or report that the ID is unknown."""
    match = services().catalogue.read(resolve_reference, reference)
    if match and match.creative_id:
        url = url_for("pages.ad", advertiser_id=match.advertiser_id, creative_id=match.creative_id)
    elif match and match.advertiser_id:
        url = url_for("pages.advertiser", advertiser_id=match.advertiser_id)
    elif match:
        url = url_for("pages.search", q=match.domain)
    elif reference.advertiser_id:
        url = url_for("pages.advertiser", advertiser_id=reference.advertiser_id)
    else:
        return render_template("search/unknown_id.html", searched=query)
    return redirect(url, HTTPStatus.SEE_OTHER)


def _guess_domain(results: Results) -> DomainName | None:
    """Guess a domain to offer: `oak.com` for "oak", or `oak.example` for "ann@oak.example".

    Return None if there is no good guess, or if that domain is already among the results.
    """
    search = results.search
    if search.written() != search.name:  # The query has filters, quotes or excluded words.
        return None
    if "@" in search.name:
        guess = search.name.rpartition("@")[2]
    elif "." in search.name:  # The query already has an ending.
        return None
    else:
        guess = f"{search.name}.com"
    try:
        domain = DomainName.parse(guess)
    except InvalidDomain:
        return None
    if any(hit.domain == domain for hit in results.domains):
        return None
    return domain


def _render_results(
    results: Results, *, offered_domain: DomainName | None = None, domain_error: str = ""
) -> str:
    """Render the search page, perhaps with a domain to look up, or why the query is not one."""
    hits = results.ads
    cards = group_into_cards(hits.ads)
    advertiser_ids = {hit.advertiser_id for hit in results.advertisers}
    advertiser_ids.update(stored.ad.advertiser_id for stored in hits.ads)
    namesakes = services().catalogue.read(read_disambiguated_names, advertiser_ids)
    limit = EXPANDED_CARDS if "more" in request.args else CARDS

    query_text = results.search.written()
    # The page says how many ads match only in their URL or name, and offers to leave those out.
    text_match_count = sum(ad_text_matches(stored, results.search) for stored in hits.ads)
    text_only_search = results.search.filtered([*results.search.filters, IN_TEXT])

    def highlight_text(text: str | None, longest: int = MAX_QUERY_CHARS) -> Markup:
        return highlight_matches(results.search.find_in(ad_text(text, longest)))

    def highlight_name(name: str | None) -> Markup:
        return highlight_matches(find_parts(sanitise_text(name), results.search.name))

    return render_template(
        "search/search.html",
        results=results,
        searched=query_text,
        archive=name_search_section(results.search),
        offered_domain=offered_domain,
        domain_error=domain_error,
        heading=_heading(results),
        facets=_facets(hits, results.search, namesakes),
        twins=namesakes,  # the names to show for advertisers that share a name
        filters=_active_filters(results.search),
        cards=cards[:limit],
        card_count=len(cards),
        more=url_for("pages.search", q=query_text, more=1, _anchor="ads"),
        is_cut=hits.is_cut,
        text_match_count=text_match_count,
        text_only_url=_search_url(text_only_search),
        mark_parts=highlight_name,
        ad_text=highlight_text,  # used by the ad cards to format their text
    )


def _heading(results: Results) -> str:
    hits = results.ads
    if results.stored_ads:
        return _("{} of {}").format(number(hits.count), count_ads(results.stored_ads))
    if hits.is_cut:  # The search stopped at its limit, so more ads may match.
        return _("At least {}").format(count_ads(hits.count))
    return count_ads(hits.count)


def _facets(
    hits: AdHits, search: SearchWords, namesakes: Mapping[str, str]
) -> Sequence[FacetGroup]:
    """Return the filters (domain, advertiser, country) that have several values among the ads.

    `namesakes` holds the advertisers that share a name with another, so their labels include IDs.
    """
    # Ads found by a check of an advertiser have that advertiser's ID in place of a domain.
    domains = Counter(stored.domain.name for stored in hits.ads if not stored.domain.advertiser_id)
    domain_labels = {name: DomainName(name).unicode for name in domains}
    advertisers = Counter(stored.ad.advertiser_id for stored in hits.ads)
    names = {
        stored.ad.advertiser_id: sanitise_text(stored.ad.advertiser_name) for stored in hits.ads
    }
    for advertiser_id in namesakes:
        if advertiser_id in names:
            names[advertiser_id] = id_first(names[advertiser_id], advertiser_id)
    countries: Counter[str] = Counter()
    for stored in hits.ads:
        countries.update(stored.content.countries or ())
    groups = [
        FacetGroup(_("Domain"), _facet_options(search, "domain", domains, domain_labels)),
        FacetGroup(_("Advertiser"), _facet_options(search, "advertiser", advertisers, names)),
        FacetGroup(_("Country"), _facet_options(search, "country", countries, labels={})),
    ]
    return [group for group in groups if len(group.options) > 1]


def _facet_options(
    search: SearchWords, filter_name: str, ad_counts: Mapping[str, int], labels: Mapping[str, str]
) -> list[Option]:
    """Return links for a filter's commonest values. A value without a label is shown as it is."""
    commonest = sorted(ad_counts, key=lambda value: (-ad_counts[value], value))
    options = []
    for value in commonest[:MAX_FACET_VALUES]:
        url = _search_url(search, **{filter_name: value})
        options.append(Option(labels.get(value) or value, url, ad_counts[value]))
    return options


def _active_filters(search: SearchWords) -> Sequence[Option]:
    """Return the query's filters, each with a link that removes it."""
    options = []
    for active in search.filters:
        others = [other for other in search.filters if other != active]
        options.append(Option(str(active), _search_url(search.filtered(others)), None, is_on=True))
    return options


def _search_url(search: SearchWords, **filters: str | None) -> str:
    """Return the URL of a search with changed filters. `written` turns it back into a query."""
    return url_for("pages.search", q=search.written(**filters), _anchor="ads")


def _domain_option(hit: DomainHit) -> Mapping[str, str]:
    return {
        "group": _("Domains"),
        "words": hit.domain.unicode,
        "note": hit.size,
        "address": url_for("domains.show", domain=hit.domain.name),
    }


def _advertiser_option(hit: AdvertiserHit) -> Mapping[str, str]:
    domains = plural(hit.domains, "{} domain", "{} domains")
    return {
        "group": _("Advertisers"),
        "words": sanitise_text(hit.name),
        "note": f"{domains} · {short_id(hit.advertiser_id)}",
        "address": url_for("pages.advertiser", advertiser_id=hit.advertiser_id),
    }


def _ad_option(stored: StoredAd) -> Mapping[str, str]:
    ad, words, domain = stored.ad, stored.content.words, stored.domain
    return {
        "group": _("Ads"),
        "words": ad_text(words.headline or words.description, MAX_SUGGESTION_CHARS),
        "note": sanitise_text(ad.advertiser_name) if domain.advertiser_id else domain.unicode,
        "address": url_for("pages.ad", advertiser_id=ad.advertiser_id, creative_id=ad.creative_id),
    }
