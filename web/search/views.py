"""Searching domains, advertisers and the words of ads, and suggestions while somebody types."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from http import HTTPStatus

from flask import Response, jsonify, redirect, render_template, request, url_for
from markupsafe import Markup
from werkzeug.wrappers import Response as Answer

from ppcfetch.catalogue.search.ads import AdHits, says
from ppcfetch.catalogue.search.names import AdvertiserHit, DomainHit, find_parts
from ppcfetch.catalogue.search.query import IN_TEXT, ArchiveReference, SearchWords
from ppcfetch.catalogue.search.results import (
    Results,
    is_advertiser_name,
    meant_instead,
    resolve,
    suggest,
)
from ppcfetch.catalogue.search.signs import signs_in
from ppcfetch.catalogue.titles import id_first, read_twins, short_id
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import fold_ads
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import InvalidDomain
from ppcfetch.tracking.lists.search import search_for
from ppcfetch.words import _, plural
from web.domain_page.facets import Group, Option
from web.domain_page.redirects import with_subdomain_note
from web.http.visitor import current_user, may_browse, services, site
from web.pages import blueprint
from web.rendering.formatting import (
    ad_text,
    marked,
    plain,
)
from web.search.name_search import section_for

MAX_TYPED = 200
WINDOW = 300
"""The most recently shown ads that are looked at."""
CARDS, MORE_CARDS = 12, 60
OPTIONS = 10
"""Values of a filter that are listed."""
SUGGESTIONS_KEPT = "public, max-age=60"


@blueprint.get("/search")
def search() -> str | Answer:
    """Open the page that was meant, or show everything that has these words."""
    typed = request.args.get("q", "")
    reference = ArchiveReference.parse(typed[: MAX_TYPED * 4])
    if not may_browse():
        return _open_domain((reference and reference.domain) or typed)
    catalogue = services().catalogue
    words = SearchWords.parse(plain(typed, MAX_TYPED))
    is_offer = signs_in(typed[:MAX_TYPED]) and "/" not in typed
    if is_offer or words.filters or words.excluded or (words.notes and "/" not in typed):
        return _page(_look_up(typed), check=None, why="")
    if reference is not None:
        return _of_archive(reference, plain(typed, MAX_TYPED))
    domain, why = None, ""
    try:
        domain = _parse_typed(typed)
    except InvalidDomain as invalid:
        is_word = typed.strip().isalpha() and len(typed) <= MAX_TYPED
        why = "" if is_word else _why_no_domain(typed, invalid)
    if domain and not (
        catalogue.read(meant_instead, domain)
        or catalogue.read(is_advertiser_name, plain(typed, MAX_TYPED), domain)
    ):
        return _redirect_to_domain(domain, typed)
    results = _look_up(typed)
    return _page(results, check=domain or _company(results), why=why)


def _redirect_to_domain(domain: DomainName, typed: str) -> Answer:
    response = redirect(url_for("domains.show", domain=domain.name), HTTPStatus.SEE_OTHER)
    return with_subdomain_note(response, typed, domain)


def _parse_typed(typed: str) -> DomainName:
    """Return the target of a search. Only a link may have an ending that we do not know.

    Raises: InvalidDomain, also for a name with a dot such as Dr.Fern.
    """
    target = parse_target(typed)
    if target.advertiser_id or target.has_real_ending or "//" in typed:
        return target
    ending = target.unicode.rpartition(".")[2]
    raise InvalidDomain(_("“.{}” is not a known ending of domains.").format(ending))


def _why_no_domain(typed: str, invalid: InvalidDomain) -> str:
    """Return what is wrong with a domain. Several words are a name, and nothing is wrong."""
    return "" if len(typed.split()) > 1 else str(invalid)


def _look_up(typed: str) -> Results:
    user = current_user()
    viewer = user.id if user else None
    results = services().catalogue.read(search_for, viewer, plain(typed, MAX_TYPED), WINDOW)
    if len(typed.strip()) <= MAX_TYPED:
        return results
    note = _("Only the first {} characters were used.").format(MAX_TYPED)
    return replace(results, notes=[note, *results.notes])


@blueprint.get("/suggest")
def suggestions() -> Response:
    """Return the few most likely results, with their addresses."""
    options: list[Mapping[str, str]] = []
    if may_browse():
        found = services().catalogue.read(suggest, plain(request.args.get("q"), MAX_TYPED))
        options += map(_domain_option, found.domains)
        options += map(_advertiser_option, found.advertisers)
        options += map(_ad_option, found.ads)
    response = jsonify(options)
    if site().public:
        response.headers["Cache-Control"] = SUGGESTIONS_KEPT
    return response


def _open_domain(typed: str) -> str | Answer:
    """Open the domain that a stranger has typed, who may not search what others looked up."""
    try:
        domain = _parse_typed(typed)
    except InvalidDomain as invalid:
        results = Results(SearchWords.parse(plain(typed, MAX_TYPED)))
        return _page(results, check=None, why=_why_no_domain(typed, invalid))
    return _redirect_to_domain(domain, typed)


def _of_archive(reference: ArchiveReference, typed: str) -> str | Answer:
    """Open our page of something that the archive has, or lead to the archive's own."""
    found = services().catalogue.read(resolve, reference)
    if found and found.creative_id:
        page = url_for("pages.ad", advertiser_id=found.advertiser_id, creative_id=found.creative_id)
    elif found and found.advertiser_id:
        page = url_for("pages.advertiser", advertiser_id=found.advertiser_id)
    elif found:
        page = url_for("pages.search", q=found.domain)
    elif reference.advertiser_id:
        page = url_for("pages.advertiser", advertiser_id=reference.advertiser_id)
    else:
        return render_template("search/unknown_id.html", searched=typed)
    return redirect(page, HTTPStatus.SEE_OTHER)


def _company(results: Results) -> DomainName | None:
    """Return the domain of an e-mail address, or that a company with this name probably has.

    There is none if it is listed.
    """
    search = results.search
    _person, at, name = search.name.rpartition("@")
    if search.written() != search.name or (not at and "." in name):
        return None  # it has filters, quotes or words to leave out, or an ending of its own
    try:
        domain = DomainName.parse(name if at else f"{name}.com")
    except InvalidDomain:
        return None
    return None if any(hit.domain == domain for hit in results.domains) else domain


def _page(results: Results, *, check: DomainName | None, why: str) -> str:
    found = results.ads
    cards = fold_ads(found.ads)
    ids = {hit.advertiser_id for hit in results.advertisers}
    ids.update(stored.ad.advertiser_id for stored in found.ads)
    twins = services().catalogue.read(read_twins, ids)
    limit = MORE_CARDS if "more" in request.args else CARDS

    def mark_words(text: str | None, longest: int = MAX_TYPED) -> Markup:
        return marked(results.search.find_in(ad_text(text, longest)))

    def mark_parts(name: str | None) -> Markup:
        return marked(find_parts(plain(name), results.search.name))

    return render_template(
        "search/search.html",
        results=results,
        searched=results.search.written(),
        archive=section_for(results.search),
        check=check,
        why=why,
        heading=_heading(found),
        facets=_facets(found, results.search, twins),
        twins=twins,
        filters=_filters(results.search),
        cards=cards[:limit],
        card_count=len(cards),
        more=url_for("pages.search", q=results.search.written(), more=1, _anchor="ads"),
        is_cut=found.is_cut,
        saying=sum(says(stored, results.search) for stored in found.ads),
        only_saying=_address(results.search.filtered([*results.search.filters, IN_TEXT])),
        mark_parts=mark_parts,
        ad_text=mark_words,  # the cards show their words with it
    )


def _heading(found: AdHits) -> str:
    if found.is_cut:
        return _("At least {}").format(count_ads(found.count))
    return count_ads(found.count)


def _facets(found: AdHits, search: SearchWords, twins: Mapping[str, str]) -> Sequence[Group]:
    """Return the filters by which the ads differ, with the number of ads that each would leave."""
    domains = Counter(stored.domain for stored in found.ads if not stored.domain.advertiser_id)
    advertisers = Counter(stored.ad.advertiser_id for stored in found.ads)
    names = {stored.ad.advertiser_id: plain(stored.ad.advertiser_name) for stored in found.ads}
    names |= {key: id_first(names[key], key) for key in twins if key in names}
    countries = Counter(one for stored in found.ads for one in stored.content.countries or ())
    groups = (
        ("domain", _("Domain"), {one.name: (one.unicode, n) for one, n in domains.items()}),
        ("advertiser", _("Advertiser"), {i: (names[i] or i, n) for i, n in advertisers.items()}),
        ("country", _("Country"), {one: (one, n) for one, n in countries.items()}),
    )
    return [
        Group(title, list(_options(search, name, values)))
        for name, title, values in groups
        if len(values) > 1
    ]


def _options(
    search: SearchWords, name: str, values: Mapping[str, tuple[str, int]]
) -> Iterator[Option]:
    largest = sorted(values.items(), key=lambda one: (-one[1][1], one[0]))[:OPTIONS]
    for value, (words, count) in largest:
        yield Option(words, _address(search, **{name: value}), count)


def _filters(search: SearchWords) -> Sequence[Option]:
    """Return the chosen filters. Their links remove them."""
    return [
        Option(str(one), _address(search.filtered(others)), None, is_on=True)
        for one in search.filters
        for others in [[other for other in search.filters if other != one]]
    ]


def _address(search: SearchWords, **filters: str | None) -> str:
    return url_for("pages.search", q=search.written(**filters), _anchor="ads")


def _domain_option(hit: DomainHit) -> Mapping[str, str]:
    return {
        "group": _("Domains"),
        "words": hit.domain.unicode,
        "note": count_ads(hit.ads),
        "address": url_for("domains.show", domain=hit.domain.name),
    }


def _advertiser_option(hit: AdvertiserHit) -> Mapping[str, str]:
    domains = plural(hit.domains, "{} domain", "{} domains")
    return {
        "group": _("Advertisers"),
        "words": plain(hit.name),
        "note": f"{domains} · {short_id(hit.advertiser_id)}",
        "address": url_for("pages.advertiser", advertiser_id=hit.advertiser_id),
    }


def _ad_option(stored: StoredAd) -> Mapping[str, str]:
    ad, words = stored.ad, stored.content.words
    return {
        "group": _("Ads"),
        "words": ad_text(words.headline or words.description, 80),
        "note": plain(ad.advertiser_name) if stored.domain.advertiser_id else stored.domain.unicode,
        "address": url_for("pages.ad", advertiser_id=ad.advertiser_id, creative_id=ad.creative_id),
    }
