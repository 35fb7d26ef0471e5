"""Render `/domains/<domain>/ads`, the paginated list of all ads of a domain.

The domain page groups equal ads and shows a limited number. This list shows each ad separately and
uses page tokens, so it can reach them all. Besides the usual filters it accepts a cohort: the ads
that started or ended on given days, such as those of one launch.
"""

from collections.abc import Iterator
from dataclasses import replace

from flask import g, render_template, request, url_for

from ppcfetch.archive.placements import PLATFORM_NAMES
from ppcfetch.catalogue.backlog import describe_ad_backlog
from ppcfetch.catalogue.cohort import Cohort, count_cohort, count_resumed
from ppcfetch.catalogue.figures import Bounds, Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.running import read_as_of_for
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.catalogue.views import AdList, AdQuery, AdSort, DomainPage, DomainQuery
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.catalogue.words import FORMAT_LABELS, count_ads
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter
from ppcfetch.formatting import _, sanitise_text
from web.domain_page.facets import SHOWN_LABELS, Option, describe_matches
from web.domain_page.polling import page_poll_interval
from web.domain_page.reading import read_domain
from web.domain_page.selection import PageSelection, parse_enum, period_and_platform, selection_from
from web.domain_page.unread import reading_form
from web.http.visitor import services

ADS_ON_PAGE = 24
MAX_TOKEN_LENGTH = 200
SORTS = {AdSort.LAST_SHOWN: _("Last shown"), AdSort.FIRST_SHOWN: _("Newest")}
type _UrlArguments = dict[str, str | None]


def render(domain: DomainName) -> str:
    """Render one page of the list. Raises: InvalidFilter."""
    selection = selection_from(domain, request.args, archive_today())
    _require_supported_filters(selection)
    shown = selection.query.shown if request.args.get("shown") else Shown.ALL
    domain_query = replace(selection.query, shown=shown)
    query = _query_for_requested_page(domain_query)
    cohort = Cohort.parse(request.args)

    catalogue = services().catalogue
    state = catalogue.state(domain)  # first, so that the last update is not missed
    ad_list = catalogue.ads(cohort.narrow(query) if cohort else query, ADS_ON_PAGE)
    coverage = catalogue.coverage(domain_query)
    count = catalogue.read(count_cohort, cohort, query) if cohort else coverage.matching
    page = state
    if shown is Shown.RUNNING or not state.complete:  # The state lacks the count of running ads.
        page = read_domain(DomainQuery(domain, Shown.RUNNING), state)

    is_undercounted = coverage.is_cut and not query.platform
    heading = describe_matches(page, shown, count, count_ads(count), is_cut=is_undercounted)
    url_args = {
        "domain": domain.name,
        "shown": None if shown is Shown.ALL else shown,
        "format": query.format,
        "advertiser": query.advertiser_id,
        **period_and_platform(domain_query),
        **(cohort.arguments if cohort else {"sort": query.sort}),
    }
    advertiser_ids = {stored.ad.advertiser_id for stored in ad_list.ads}
    return render_template(
        "domain_page/every_ad.html",
        **_polling_context(state, query, ad_list, url_args),
        domain=domain.name,
        is_advertiser=bool(domain.advertiser_id),
        # Unique names for advertisers that share theirs.
        twins=catalogue.read(read_disambiguated_names, advertiser_ids),
        title=state.title,
        searched=domain.unicode,
        heading=heading[0].upper() + heading[1:],
        count=_("at least {}").format(count_ads(count)) if is_undercounted else count_ads(count),
        gaps=[note for note in (page.extent.note, *coverage.gaps) if note],
        may_still_run=page.extent.may_lack_running_ads,
        # Ads that have left a cohort of ended ads because they were shown again.
        resumed=catalogue.read(count_resumed, cohort, query) if cohort else 0,
        ads=[SameAds((stored,)) for stored in ad_list.ads],
        filters=list(_active_filters(query, cohort or shown, ad_list, url_args)),
        sorts=_sort_links(query.sort, url_args) if shown is Shown.ALL and not cohort else [],
        download=url_args,
        newer=ad_list.newer and _list_url(url_args, before=ad_list.newer),
        older=ad_list.older and _list_url(url_args, after=ad_list.older),
    )


def _query_for_requested_page(filters: DomainQuery) -> AdQuery:
    query = list_query(filters, parse_enum(AdSort, request.args.get("sort")))
    after = _page_token("after")
    return replace(query, after=after, before=None if after else _page_token("before"))


def _require_supported_filters(selection: PageSelection) -> None:
    if selection.can_list:
        return
    g.back = selection.url("ads")
    raise InvalidFilter(
        _(
            "The list of every ad cannot be filtered by country, by landing page or by a past"
            " day. The main page can: press “Back to the page” to see it with your filters."
        )
    )


def _polling_context(
    state: DomainPage, query: AdQuery, ad_list: AdList, url_args: _UrlArguments
) -> dict[str, object]:
    """Return the template variables for requesting missing previews, and polling for them."""
    preview_form = reading_form(state, ad_list.ads)
    should_poll = preview_form or state.backlog or state.previews.pool
    poll_url = _list_url(url_args, after=query.after, before=query.before) if should_poll else None
    return {
        "reading_form": preview_form,
        "backlog": describe_ad_backlog(state.backlog) if state.backlog else None,
        "poll_url": poll_url,
        "poll_interval": page_poll_interval(state, awaits_previews=preview_form is not None),
        "is_update": "HX-Request" in request.headers,
    }


def _sort_links(current: AdSort, url_args: _UrlArguments) -> list[tuple[str, str, bool]]:
    """Return (label, URL, whether it is selected) for each sort order."""
    return [
        (label, _list_url(url_args, sort=sort), sort is current) for sort, label in SORTS.items()
    ]


def list_query(filters: DomainQuery, sort: AdSort | None) -> AdQuery:
    """Convert the domain page's filters to a query for this list, sorted by `sort` if possible."""
    if filters.shown is Shown.ALL:
        order = sort or AdSort.natural(filters.shown, filters.period)
    else:
        order = AdSort.natural(filters.shown, Period())  # keeps the category's ads contiguous
    return AdQuery(
        domain=filters.domain,
        format=filters.format,
        advertiser_id=filters.advertiser_id,
        sort=order,
        bounds=_date_bounds(filters.domain, filters.shown),
        period=filters.period,
        platform=filters.platform,
    )


def _date_bounds(domain: DomainName, shown: Shown) -> Bounds:
    """Return the date bounds that the domain page uses for a category, such as "new" ads."""
    if shown is Shown.ALL:
        return Bounds()
    return services().catalogue.read(read_as_of_for, domain, shown).bounds(shown)


def _page_token(name: str) -> str | None:
    return request.args.get(name, "")[:MAX_TOKEN_LENGTH] or None


def _active_filters(
    query: AdQuery, shown: Shown | Cohort, ad_list: AdList, url_args: _UrlArguments
) -> Iterator[Option]:
    """Yield a link for each active filter, which leads to the list without that filter."""

    def link(label: str, *removed_args: str) -> Option:
        return Option(label, _list_url(url_args, **dict.fromkeys(removed_args)), count=None)

    if isinstance(shown, Cohort):
        yield link(str(shown), "started", "ended")
    elif shown is not Shown.ALL:
        yield link(SHOWN_LABELS[shown], "shown")
    if query.period:
        yield link(str(query.period), "from", "to")
    if query.platform is not None:
        yield link(PLATFORM_NAMES[query.platform], "platform")
    if query.format is not None:
        yield link(FORMAT_LABELS[query.format], "format")
    if query.advertiser_id is not None:
        name = sanitise_text(ad_list.ads[0].ad.advertiser_name) if ad_list.ads else None
        yield link(name or query.advertiser_id, "advertiser")


def _list_url(url_args: _UrlArguments, **changes: str | None) -> str:
    return url_for("domains.list_ads", **(url_args | changes))  # type: ignore[arg-type]
