"""Asking the archive by name, as a section of the search page."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from zlib import crc32

from flask import g, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.archive.suggestions import LIMIT, SuggestedAdvertiser
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.titles import short_id
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.text.folding import fold
from ppcfetch.tracking.suggestions.answers import (
    InvalidName,
    NameSearch,
    checked_text,
    read_checked,
    read_search,
)
from ppcfetch.words import _, country, number
from web.http.requests import ask_by_name
from web.http.visitor import current_user, require_user, services, site
from web.pages import blueprint
from web.rendering.formatting import plain


@dataclass(frozen=True, slots=True)
class Row:
    """A suggested advertiser or domain."""

    target: str
    name: str
    facts: str
    stored_ads: int | None
    """None if it has not been checked here."""


@dataclass(frozen=True, slots=True)
class Section:
    """A person's search, ready to be shown."""

    search: NameSearch
    advertisers: tuple[Row, ...] = ()
    domains: tuple[Row, ...] = ()
    limit: int = LIMIT
    in_sight: int = 15
    """Rows of a list that are shown at first."""

    @property
    def version(self) -> str:
        """Changes whenever a waiting page has something else to say."""
        found = len(self.advertisers) + len(self.domains)
        return str(crc32(f"{self.search.state} {self.search.reason} {found}".encode()))


def section_for(words: SearchWords) -> Section | None:
    """Return the section for a signed-in person whose search could be a name."""
    if current_user() is None or words.filters or words.excluded:
        return None
    try:
        return _section(words.name)
    except InvalidName:
        return None


@blueprint.get("/search/archive")
def name_search() -> str | Response:
    """Show the section on its own. A waiting page polls this."""
    section = _section(request.args.get("q", ""))
    if "HX-Request" in request.headers and request.args.get("version") == section.version:
        return make_response("", HTTPStatus.NO_CONTENT)
    return render_template("search/name_search.html", archive=section, searched=section.search.text)


@blueprint.post("/search/archive")
def request_name_search() -> Response:
    """Have the archive asked for a name, and show the answer when it comes."""
    text = checked_text(request.form.get("q", ""))
    g.back = url_for("pages.name_search", q=text)
    ask_by_name(text, require_user().id)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


def _section(typed: str) -> Section:
    read = services().catalogue.read
    search = read(read_search, typed, require_user().id)
    if (answer := search.answer) is None:
        return Section(search)
    ids = [one.advertiser_id for one in answer.advertisers]
    checked = read(read_checked, [*ids, *answer.domains])
    words = fold(search.text).split()
    largest = sorted(
        answer.advertisers, key=lambda one: (_lacking(words, one.name), -(one.ads_max or 0))
    )
    domains = sorted(answer.domains, key=lambda one: _lacking(words, DomainName(one).unicode))
    return Section(
        search,
        tuple(_advertiser_row(one, checked) for one in largest),
        tuple(Row(one, DomainName(one).unicode, "", checked.get(one)) for one in domains),
        site().source.max_suggestions,
    )


def _lacking(words: Sequence[str], name: str | None) -> int:
    """Return how many of the words that were typed a suggestion lacks."""
    folded = fold(name or "")
    return sum(word not in folded for word in words)


def _advertiser_row(one: SuggestedAdvertiser, checked: Mapping[str, int]) -> Row:
    facts = [country(one.country)] if one.country else []
    if one.ads_min is not None and one.ads_max is not None:
        most = count_ads(one.ads_max)
        is_exact = one.ads_min == one.ads_max
        facts.append(most if is_exact else _("{} to {}").format(number(one.ads_min), most))
    name = plain(one.name) or one.advertiser_id
    facts.append(short_id(one.advertiser_id))
    return Row(one.advertiser_id, name, " · ".join(facts), checked.get(one.advertiser_id))
