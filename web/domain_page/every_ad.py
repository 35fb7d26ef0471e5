"""The list of every single ad of a domain, which has no end for pages to reach."""

from collections.abc import Iterator

from flask import render_template, request, url_for

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.backlog import describe
from ppcfetch.catalogue.figures import ALL_ADVERTISERS, Bounds, Shown, read_as_of, read_figures
from ppcfetch.catalogue.views import AdList, AdQuery, AdSort
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.catalogue.words import FORMATS, count_ads
from ppcfetch.domain_name import DomainName
from ppcfetch.words import _
from web.domain_page.facets import SHOWN, Option
from web.domain_page.selection import MAX_ID_LENGTH, one_of
from web.domain_page.unread import is_missing, reading_form
from web.domain_page.watching import interval_of
from web.http.visitor import services
from web.rendering.formatting import plain

ADS_ON_PAGE = 24
MAX_TOKEN_LENGTH = 200
SORTS = {AdSort.LAST_SHOWN: _("Last shown"), AdSort.FIRST_SHOWN: _("Newest")}


def render(domain: DomainName) -> str:
    """Return a page of the list. Invalid arguments are ignored."""
    shown = one_of(Shown, request.args.get("shown")) or Shown.ALL
    sort = order_of(shown, one_of(AdSort, request.args.get("sort")) or AdSort.LAST_SHOWN)
    after = _token("after")
    query = AdQuery(
        domain=domain,
        format=one_of(AdFormat, request.args.get("format")),
        advertiser_id=request.args.get("advertiser", "")[:MAX_ID_LENGTH] or None,
        sort=sort,
        bounds=bounds_of(domain, shown),
        after=after,
        before=None if after else _token("before"),
    )
    state = services().catalogue.state(domain)  # first, so that the last update is not missed
    found = services().catalogue.ads(query, ADS_ON_PAGE)
    chosen = {
        "domain": domain.name,
        "shown": None if shown is Shown.ALL else shown,
        "format": query.format,
        "advertiser": query.advertiser_id,
        "sort": sort,
    }
    form = reading_form(state, found.ads)
    has_unread = any(map(is_missing, found.ads))
    is_live = form or state.backlog or state.previews.pool
    return render_template(
        "every_ad.html",
        reading_form=form,
        has_unread=has_unread,
        backlog=describe(state.backlog) if state.backlog else None,
        update=_address(chosen, after=query.after, before=query.before) if is_live else None,
        every=interval_of(state, has_asked=form is not None),
        is_update="HX-Request" in request.headers,
        domain=domain.name,
        is_advertiser=bool(domain.advertiser_id),
        title=state.title,
        searched=domain.unicode,
        count=count_ads(_count(query, shown)),
        ads=[SameAds((stored,)) for stored in found.ads],
        filters=[Option(*one, None) for one in _filters(query, shown, found, chosen)],
        sorts=[
            (words, _address(chosen, sort=one), one is sort)
            for one, words in SORTS.items()
            if shown is Shown.ALL
        ],
        download=chosen,
        newer=found.newer and _address(chosen, before=found.newer),
        older=found.older and _address(chosen, after=found.older),
    )


def order_of(shown: Shown, wanted: AdSort) -> AdSort:
    """Return the order of a list. The ads of a period are side by side in only one."""
    if shown is Shown.ALL:
        return wanted
    return AdSort.FIRST_SHOWN if shown is Shown.NEW else AdSort.LAST_SHOWN


def bounds_of(domain: DomainName, shown: Shown) -> Bounds:
    """Return when the ads were shown that a domain's page counts as something."""
    if shown is Shown.ALL:
        return Bounds()
    return services().catalogue.read(read_as_of, domain).bounds(shown)


def _count(query: AdQuery, shown: Shown) -> int:
    read, domain = services().catalogue.read, query.domain
    as_of = read(read_as_of, domain)
    figures = read(read_figures, domain, as_of, query.advertiser_id or ALL_ADVERTISERS)
    return sum(found.of(shown) for kind, found in figures.items() if query.format in {None, kind})


def _token(name: str) -> str | None:
    return request.args.get(name, "")[:MAX_TOKEN_LENGTH] or None


def _filters(
    query: AdQuery, shown: Shown, found: AdList, chosen: dict[str, str | None]
) -> Iterator[tuple[str, str]]:
    """Yield what is chosen, each with the address of the list without it."""
    if shown is not Shown.ALL:
        yield SHOWN[shown], _address(chosen, shown=None)
    if query.format is not None:
        yield FORMATS[query.format], _address(chosen, format=None)
    if query.advertiser_id is not None:
        name = plain(found.ads[0].ad.advertiser_name) if found.ads else None
        yield name or query.advertiser_id, _address(chosen, advertiser=None)


def _address(chosen: dict[str, str | None], **changes: str | None) -> str:
    return url_for("domains.list_ads", **(chosen | changes))  # type: ignore[arg-type]
