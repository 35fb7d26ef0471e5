"""The list of every single ad of a domain, which has no end for pages to reach."""

from collections.abc import Iterator
from dataclasses import replace

from flask import render_template, request, url_for

from ppcfetch.archive.placements import PLATFORM_NAMES
from ppcfetch.catalogue.backlog import describe
from ppcfetch.catalogue.cohort import Cohort, count_cohort, count_resumed
from ppcfetch.catalogue.figures import Bounds, Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.running import read_as_of_for
from ppcfetch.catalogue.titles import read_twins
from ppcfetch.catalogue.views import AdList, AdQuery, AdSort, DomainQuery
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.catalogue.words import FORMATS, count_ads
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.words import _
from web.domain_page.facets import SHOWN, Option
from web.domain_page.selection import one_of, period_and_platform, selection_from
from web.domain_page.unread import reading_form
from web.domain_page.watching import interval_of
from web.http.visitor import services
from web.rendering.formatting import plain

ADS_ON_PAGE = 24
MAX_TOKEN_LENGTH = 200
SORTS = {AdSort.LAST_SHOWN: _("Last shown"), AdSort.FIRST_SHOWN: _("Newest")}


def render(domain: DomainName) -> str:
    """Return a page of the list. Raises: InvalidFilter; other invalid arguments are ignored."""
    given = selection_from(domain, request.args, archive_today()).query
    shown = one_of(Shown, request.args.get("shown")) or Shown.ALL
    asked = replace(given, shown=shown, country=None, place=None, on=None)
    after = _token("after")
    query = replace(
        list_query(asked, one_of(AdSort, request.args.get("sort"))),
        after=after,
        before=None if after else _token("before"),
    )
    sort, cohort = query.sort, Cohort.parse(request.args)
    state = services().catalogue.state(domain)  # first, so that the last update is not missed
    found = services().catalogue.ads(cohort.narrow(query) if cohort else query, ADS_ON_PAGE)
    coverage = services().catalogue.coverage(asked)
    read = services().catalogue.read
    count = count_ads(read(count_cohort, cohort, query) if cohort else coverage.matching)
    chosen = {
        "domain": domain.name,
        "shown": None if shown is Shown.ALL else shown,
        "format": query.format,
        "advertiser": query.advertiser_id,
        **period_and_platform(asked),
        **(cohort.arguments if cohort else {"sort": sort}),
    }
    form = reading_form(state, found.ads)
    is_live = form or state.backlog or state.previews.pool
    return render_template(
        "domain_page/every_ad.html",
        reading_form=form,
        backlog=describe(state.backlog) if state.backlog else None,
        update=_address(chosen, after=query.after, before=query.before) if is_live else None,
        every=interval_of(state, has_asked=form is not None),
        is_update="HX-Request" in request.headers,
        domain=domain.name,
        is_advertiser=bool(domain.advertiser_id),
        twins=read(read_twins, {one.ad.advertiser_id for one in found.ads}),
        title=state.title,
        searched=domain.unicode,
        count=_("At least {}").format(count) if coverage.is_cut and not query.platform else count,
        gaps=coverage.gaps,
        resumed=read(count_resumed, cohort, query) if cohort else 0,
        ads=[SameAds((stored,)) for stored in found.ads],
        filters=[Option(*one, None) for one in _filters(query, cohort or shown, found, chosen)],
        sorts=[
            (words, _address(chosen, sort=one), one is sort)
            for one, words in SORTS.items()
            if shown is Shown.ALL and not cohort
        ],
        download=chosen,
        newer=found.newer and _address(chosen, before=found.newer),
        older=found.older and _address(chosen, after=found.older),
    )


def order_of(shown: Shown, wanted: AdSort) -> AdSort:
    """Return the order of a list. The ads of a period are side by side in only one."""
    if shown is Shown.ALL:
        return wanted
    return AdSort.natural(shown, Period())


def list_query(asked: DomainQuery, sort: AdSort | None) -> AdQuery:
    """Return what lists the ads that were asked for, if possible in the wanted order."""
    return AdQuery(
        domain=asked.domain,
        format=asked.format,
        advertiser_id=asked.advertiser_id,
        sort=order_of(asked.shown, sort or AdSort.natural(asked.shown, asked.period)),
        bounds=bounds_of(asked.domain, asked.shown),
        period=asked.period,
        platform=asked.platform,
    )


def bounds_of(domain: DomainName, shown: Shown) -> Bounds:
    """Return when the ads were shown that a domain's page counts as something."""
    if shown is Shown.ALL:
        return Bounds()
    return services().catalogue.read(read_as_of_for, domain, shown).bounds(shown)


def _token(name: str) -> str | None:
    return request.args.get(name, "")[:MAX_TOKEN_LENGTH] or None


def _filters(
    query: AdQuery, shown: Shown | Cohort, found: AdList, chosen: dict[str, str | None]
) -> Iterator[tuple[str, str]]:
    """Yield what is chosen, each with the address of the list without it."""
    if isinstance(shown, Cohort):
        yield str(shown), _address(chosen, started=None, ended=None)
    elif shown is not Shown.ALL:
        yield SHOWN[shown], _address(chosen, shown=None)
    if query.period:
        yield str(query.period), _address(chosen, **{"from": None, "to": None})
    if query.platform is not None:
        yield PLATFORM_NAMES[query.platform], _address(chosen, platform=None)
    if query.format is not None:
        yield FORMATS[query.format], _address(chosen, format=None)
    if query.advertiser_id is not None:
        name = plain(found.ads[0].ad.advertiser_name) if found.ads else None
        yield name or query.advertiser_id, _address(chosen, advertiser=None)


def _address(chosen: dict[str, str | None], **changes: str | None) -> str:
    return url_for("domains.list_ads", **(chosen | changes))  # type: ignore[arg-type]
