"""Word the heading that counts the ads which match a domain page's filters.

The plain heading is "12 running ads". It becomes "at least 12 running ads" if checks may have
missed some, and "Germany, at some time: 5 of 12 running ads" if the reader has chosen a country.
Countries and platforms are called placements, and are known only once they have been looked up.
"""

from datetime import date

from ppcfetch.archive.placements import COUNTRY_NAMES, PLATFORM_NAMES
from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.views import DomainPage, Facet
from ppcfetch.catalogue.words import count_active, count_ads
from ppcfetch.days import archive_day
from ppcfetch.formatting import _, day, plural
from web.domain_page.figures import day_if_past
from web.domain_page.selection import PageSelection


def gallery_heading(page: DomainPage, selection: PageSelection) -> str:
    """Return the heading above the ads."""
    query = selection.query
    count = count_matching_ads(page, selection)
    heading = _describe_count(page, selection, count)

    placement_names: dict[Facet, str] = {}
    if query.country:
        placement_names[Facet.COUNTRY] = COUNTRY_NAMES.get(query.country, query.country)
    if query.platform:
        placement_names[Facet.PLATFORM] = PLATFORM_NAMES.get(query.platform, query.platform)
    if not placement_names:
        return heading[0].upper() + heading[1:]

    landing_page = query.place
    has_single_filter = len(placement_names) == 1 and not landing_page
    for facet, name in placement_names.items():
        looked_up, total = page.matches.coverage.get(facet, (0, 0))
        if total and not looked_up:
            return _("{}: not looked up yet").format(name)
        if total and has_single_filter:
            return _placement_heading(page, selection, name, looked_up=looked_up, total=total)
    return _("{}, at some time: {}").format(", ".join(placement_names.values()), heading)


def _placement_heading(
    page: DomainPage, selection: PageSelection, name: str, *, looked_up: int, total: int
) -> str:
    """Return the heading for one placement, which is known for `looked_up` of `total` ads."""
    count = count_matching_ads(page, selection)
    total_text = _describe_count(page, selection, total)
    if count:
        is_lower_bound = looked_up < total or page.extent.is_lower_bound
        count_text = format_minimum(count, is_lower_bound=is_lower_bound)
        return _("{}, at some time: {} of {}").format(name, count_text, total_text)
    if looked_up != total:
        return _("{}: none found so far").format(name)

    as_of = _("when last looked up")
    absences = page.matches.absences
    if absences and absences[0].looked_up_at is not None:
        as_of = _("as of {}").format(day(archive_day(absences[0].looked_up_at)))
    return _("{}, {}: none of {}").format(name, as_of, total_text)


def count_matching_ads(page: DomainPage, selection: PageSelection) -> int:
    """Return how many stored ads match the filters."""
    counts_by_category = page.matches.counts.get(Facet.SHOWN, {})
    if selection.query.shown in counts_by_category:
        return counts_by_category[selection.query.shown]
    return sum(len(outline.ids) for outline in page.matches.outlines)


def _describe_count(page: DomainPage, selection: PageSelection, count: int) -> str:
    query = selection.query
    is_undercounted = page.matches.is_undercounted and not query.needs_content
    phrase = _count_in_category(page, query.shown, count)
    return describe_matches(page, query.shown, count, phrase, is_cut=is_undercounted)


def describe_matches(
    page: DomainPage, shown: Shown, count: int, phrase: str, *, is_cut: bool = False
) -> str:
    """Qualify a `phrase` for a `count` of ads, such as "12 new ads", if the count is not certain.

    `is_cut` means that counting stopped early.
    """
    if count and may_still_run(page, shown):
        return _("{} not seen lately").format(count_ads(count))
    if is_cut or may_lack_ads(page, shown):
        if not count:
            return _("no matching ads found so far")
        return _("at least {}").format(phrase)
    return phrase


def _count_in_category(page: DomainPage, shown: Shown, count: int) -> str:
    match shown:
        case Shown.RUNNING:
            ads = plural(count, "{} running ad", "{} running ads")
            if counted_on := day_of_count(page):
                return _("{} on {}").format(ads, day(counted_on))
            return ads
        case Shown.ACTIVE:
            return count_active(count, day_if_past(page))
        case Shown.NEW:
            return plural(count, "{} new ad", "{} new ads")
        case Shown.QUIET:
            return plural(count, "{} ad gone quiet", "{} ads gone quiet")
        case Shown.EARLIER:
            return plural(count, "{} earlier ad", "{} earlier ads")
        case Shown.ALL:
            return plural(count, "{} ad", "{} ads")


def day_of_count(page: DomainPage) -> date | None:
    """Return the day on which running ads were counted; None for today or yesterday."""
    if page.activity is None:
        return day_if_past(page)
    counted_on = page.activity.checked_on
    if (archive_day(page.now) - counted_on).days > 1:
        return counted_on
    return None


def may_lack_ads(page: DomainPage, shown: Shown) -> bool:
    """Return whether more ads may belong to a category, such as "new", than are stored."""
    if shown is Shown.RUNNING and page.as_of:
        counted, listed = page.running_count, page.as_of.running
        # The count of running ads knows whether it is a minimum. But if it was made before the
        # first check was complete, it may be of an earlier day. So use it only if the totals agree.
        if counted and listed and listed.total == counted.ads:
            return counted.is_lower_bound
    return page.extent.is_lower_bound


def may_still_run(page: DomainPage, shown: Shown) -> bool:
    """Return whether a category says that ads have stopped, although they may still be running."""
    return shown in {Shown.QUIET, Shown.EARLIER} and page.extent.may_lack_running_ads
