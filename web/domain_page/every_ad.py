"""Render `/domains/<domain>/ads`, the paginated list of all ads of a domain.

The domain page groups equal ads and shows a limited number. This list shows each ad separately and
uses page tokens, so it can reach them all. Besides the usual filters it accepts a cohort: the ads
that started or ended on given days, such as those of one launch.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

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
from web.domain_page.facets import SHOWN_LABELS, Option
from web.domain_page.headings import describe_matches
from web.domain_page.polling import page_poll_interval
from web.domain_page.reading import read_domain
from web.domain_page.selection import parse_enum, period_and_platform, selection_from
from web.domain_page.unread import reading_form
from web.http.visitor import services

ADS_ON_PAGE = 24
MAX_TOKEN_LENGTH = 200
SORTS = {AdSort.LAST_SHOWN: _("Last shown"), AdSort.FIRST_SHOWN: _("Newest")}
type _UrlArguments = dict[str, str | None]


@dataclass(frozen=True, slots=True)
class AdListing:
    """One page of the list, for the template."""

    heading: str
    total: str
    """The number of matching ads on all pages, such as "at least 120 ads"."""
    ads: Sequence[SameAds]
    """Each ad as a group of one, which is what a card displays."""
    active_filters: Sequence[Option]
    caveats: Sequence[str]
    """Sentences on why the list may lack ads."""
    resumed: int
    """How many ads have left a cohort of ended ads, because they were shown again."""
    sort_links: Sequence[tuple[str, str, bool]]
    """(label, URL, whether it is selected) for each sort order that is offered."""
    url_args: _UrlArguments
    """The filters as URL arguments, for the download links."""
    newer_url: str | None
    older_url: str | None


def render(domain: DomainName) -> str:
    """Render one page of the list. Raises: InvalidFilter."""
    filters = _requested_filters(domain)
    query = list_query(filters, parse_enum(AdSort, request.args.get("sort")))
    if after := _page_token("after"):
        query = replace(query, after=after)
    else:
        query = replace(query, before=_page_token("before"))
    cohort = Cohort.parse(request.args)

    # `state` has the progress of the domain's checks and downloads, and decides whether the page
    # polls for previews. Read it before the ads, or else the last preview could arrive between the
    # two reads, and the page would never show it.
    catalogue = services().catalogue
    state = catalogue.state(domain)
    ad_list = catalogue.ads(cohort.narrow(query) if cohort else query, ADS_ON_PAGE)
    page = _with_running_count(state, filters)
    listing = _build_listing(page, filters, query, ad_list, cohort=cohort)

    preview_form = reading_form(state, ad_list.ads)
    poll_url = None
    if preview_form or state.backlog or state.previews.pool:
        poll_url = _list_url(listing.url_args, after=query.after, before=query.before)
    advertiser_ids = {stored.ad.advertiser_id for stored in ad_list.ads}
    return render_template(
        "domain_page/every_ad.html",
        domain=domain.name,
        searched=domain.unicode,
        title=state.title,
        is_advertiser=bool(domain.advertiser_id),
        listing=listing,
        # Requesting missing previews, and polling for them.
        reading_form=preview_form,
        backlog=describe_ad_backlog(state.backlog) if state.backlog else None,
        poll_url=poll_url,
        poll_interval=page_poll_interval(state, awaits_previews=preview_form is not None),
        is_update="HX-Request" in request.headers,
        # What the ad cards read. `twins` has unique names for advertisers that share theirs.
        twins=catalogue.read(read_disambiguated_names, advertiser_ids),
        may_still_run=page.extent.may_lack_running_ads,
    )


def _with_running_count(state: DomainPage, filters: DomainQuery) -> DomainPage:
    """Load the whole domain page if the heading may need its count of running ads."""
    if filters.shown is Shown.RUNNING or not state.last_complete:
        return read_domain(DomainQuery(filters.domain, Shown.RUNNING), state)
    return state


def _build_listing(
    page: DomainPage,
    filters: DomainQuery,
    query: AdQuery,
    ad_list: AdList,
    *,
    cohort: Cohort | None,
) -> AdListing:
    """Count all matching ads, and build the links around the page of ads in `ad_list`."""
    catalogue = services().catalogue
    coverage = catalogue.coverage(filters)
    url_args: _UrlArguments = {
        "domain": filters.domain.name,
        "shown": None if filters.shown is Shown.ALL else filters.shown,
        "format": filters.format,
        "advertiser": filters.advertiser_id,
        **period_and_platform(filters),
    }
    sort_links = []
    if cohort:
        count = catalogue.read(count_cohort, cohort, query)
        resumed = catalogue.read(count_resumed, cohort, query)
        url_args.update(cohort.arguments)
    else:
        count, resumed = coverage.matching, 0
        url_args["sort"] = query.sort
        if filters.shown is Shown.ALL:
            sort_links = _sort_links(query.sort, url_args)

    # Counting stops at a limit (`is_cut`). That does not affect a platform's ads, which are counted
    # by a separate query.
    is_undercounted = coverage.is_cut and not filters.platform
    count_text = count_ads(count)
    heading = describe_matches(page, filters.shown, count, count_text, is_cut=is_undercounted)
    if is_undercounted:
        count_text = _("at least {}").format(count_text)
    newer_url = older_url = None
    if ad_list.newer:
        newer_url = _list_url(url_args, before=ad_list.newer)
    if ad_list.older:
        older_url = _list_url(url_args, after=ad_list.older)
    return AdListing(
        heading=heading[0].upper() + heading[1:],
        total=count_text,
        ads=[SameAds((stored,)) for stored in ad_list.ads],
        active_filters=list(_active_filters(filters, cohort, ad_list, url_args)),
        caveats=[note for note in (page.extent.note, *coverage.gaps) if note],
        resumed=resumed,
        sort_links=sort_links,
        url_args=url_args,
        newer_url=newer_url,
        older_url=older_url,
    )


def _requested_filters(domain: DomainName) -> DomainQuery:
    """Parse the URL's filters. Unlike the domain page, this list shows all ads by default."""
    selection = selection_from(domain, request.args, archive_today())
    if not selection.can_list:
        g.back = selection.url("ads")
        raise InvalidFilter(
            _(
                "The list of every ad cannot be filtered by country, by landing page or by a past"
                " day. The main page can: press “Back to the page” to see it with your filters."
            )
        )
    if request.args.get("shown"):
        return selection.query
    return replace(selection.query, shown=Shown.ALL)


def _sort_links(current: AdSort, url_args: _UrlArguments) -> list[tuple[str, str, bool]]:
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
    filters: DomainQuery, cohort: Cohort | None, ad_list: AdList, url_args: _UrlArguments
) -> Iterator[Option]:
    """Yield a link for each active filter, which leads to the list without that filter."""

    def link(label: str, *removed_names: str) -> Option:
        kept_args = {name: value for name, value in url_args.items() if name not in removed_names}
        return Option(label, _list_url(kept_args), count=None)

    if cohort:
        yield link(str(cohort), "started", "ended")
    elif filters.shown is not Shown.ALL:
        yield link(SHOWN_LABELS[filters.shown], "shown")
    if filters.period:
        yield link(str(filters.period), "from", "to")
    if filters.platform is not None:
        yield link(PLATFORM_NAMES[filters.platform], "platform")
    if filters.format is not None:
        yield link(FORMAT_LABELS[filters.format], "format")
    if filters.advertiser_id is not None:
        name = None
        if ad_list.ads:
            name = sanitise_text(ad_list.ads[0].ad.advertiser_name)
        yield link(name or filters.advertiser_id, "advertiser")


def _list_url(url_args: _UrlArguments, **changes: str | None) -> str:
    return url_for("domains.list_ads", **(url_args | changes))  # type: ignore[arg-type]
