"""Build the filters and the heading above the ads on a domain page, for `render`.

A facet is one filter, such as format or country; each of its options shows how many ads it would
match. `page.choice` holds the matching ads and these counts. An ad's placements (countries and
platforms) are unknown until they are looked up in Google's ad archive, so some counts are partial.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Any

from ppcfetch.archive.placements import COUNTRY_NAMES, PLATFORM_NAMES
from ppcfetch.catalogue.absence import describe_absence
from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.titles import id_first
from ppcfetch.catalogue.views import DomainPage, Facet
from ppcfetch.catalogue.words import FORMAT_LABELS, count_active, count_ads, describe_gaps
from ppcfetch.days import archive_day
from ppcfetch.formatting import _, day, number, plural
from web.domain_page.figures import day_if_past
from web.domain_page.selection import PageSelection

MAX_OPTIONS = 10
"""The default limit on the options listed for a facet."""
_MAX_ADVERTISERS = 50
_HOME_PAGE = _("Home page")
SHOWN_LABELS = {
    Shown.RUNNING: _("Running now"),
    Shown.ACTIVE: _("In the last 30 days"),
    Shown.NEW: _("New"),
    Shown.QUIET: _("Gone quiet"),
    Shown.EARLIER: _("Earlier"),
    Shown.ALL: _("All ads"),
}


@dataclass(frozen=True, slots=True)
class Option:
    """A link that selects a filter value, or deselects it if `is_on`. `words` is its label."""

    words: str
    address: str
    """The link's URL."""
    count: int | None
    """The number of matching ads; None if they were not counted."""
    is_on: bool = False
    value: str = ""
    """The value that a form submits for this option."""
    is_lower_bound: bool = False

    @property
    def figure(self) -> str:
        """The count as it is shown, such as "12" or "at least 12"."""
        return format_minimum(self.count, is_lower_bound=self.is_lower_bound)


@dataclass(frozen=True, slots=True)
class FacetGroup:
    """A facet with its label and options."""

    name: str
    options: Sequence[Option]
    note: str = ""
    is_main: bool = False
    """Whether the facet is always visible."""
    facet: Facet | None = None


def build_facets(
    page: DomainPage, selection: PageSelection, *, can_look_up: bool = True
) -> Sequence[FacetGroup]:
    """Return the main facets, and any other facet that offers a choice or is in use.

    Unless the visitor `can_look_up` platforms, only platforms with known ads are offered.
    """
    advertiser_names = {payer.advertiser_id: _advertiser_label(payer) for payer in page.payers}
    period_labels = dict(SHOWN_LABELS)
    counted_on = _day_of_count(page)
    if counted_on:
        period_labels[Shown.RUNNING] = _("Running on {}").format(day(counted_on))

    def group(name: str, facet: Facet, labels: Mapping[Any, str], *, is_main: bool) -> FacetGroup:
        options = _options(page, selection, facet, labels)
        if facet is Facet.PLATFORM and not can_look_up:
            options = [option for option in options if option.count or option.is_on]
        return FacetGroup(name, options, _coverage_note(page, facet), is_main, facet)

    groups = (
        group(_("Period"), Facet.SHOWN, period_labels, is_main=True),
        group(_("Format"), Facet.FORMAT, FORMAT_LABELS, is_main=True),
        group(_("Advertiser"), Facet.ADVERTISER, advertiser_names, is_main=True),
        group(_("Country"), Facet.COUNTRY, COUNTRY_NAMES, is_main=True),
        group(_("Platform"), Facet.PLATFORM, PLATFORM_NAMES, is_main=False),
        group(_("Landing page"), Facet.PLACE, {}, is_main=False),
    )
    return [candidate for candidate in groups if _is_worth_showing(candidate)]


def _advertiser_label(advertiser: PayingAdvertiser) -> str:
    if advertiser.twin_name:  # another advertiser has the same name
        return id_first(advertiser.name, advertiser.advertiser_id)
    return advertiser.label


def _is_worth_showing(group: FacetGroup) -> bool:
    if group.is_main or len(group.options) > 1:
        return True
    if not group.options:
        return False
    return bool(group.note) or group.facet is Facet.PLATFORM or group.options[0].is_on


def selected_options(groups: Sequence[FacetGroup]) -> Sequence[Option]:
    """Return the selected options as removal links, skipping the first facet ("Period")."""
    return [option for group in groups[1:] for option in group.options if option.is_on]


def period_filter(selection: PageSelection) -> Sequence[Option]:
    """Return a link that removes the date range, if one is selected."""
    period = selection.query.period
    if not period:
        return []
    return [Option(str(period), selection.link(period=Period()), count=None, is_on=True)]


def filter_caveats(page: DomainPage, selection: PageSelection) -> Sequence[str]:
    """Return a caveat for each active filter whose value is not known for all ads."""
    query, coverage = selection.query, page.choice.known
    platform = coverage.get(Facet.PLATFORM) if query.platform else None
    country = coverage.get(Facet.COUNTRY) if query.country else None
    gaps = describe_gaps(page.choice.undated, platform=platform, country=country)
    return [*gaps, *map(describe_absence, page.choice.absences)]


def has_unknown_placement(page: DomainPage, selection: PageSelection) -> bool:
    """Return whether a look-up could find more ads for the selected platform or country."""
    return any(needs_look_up(page, selection, facet) for facet in (Facet.PLATFORM, Facet.COUNTRY))


def needs_look_up(page: DomainPage, selection: PageSelection, facet: str) -> bool:
    """Return whether the data for the selected placement is incomplete or outdated.

    `facet` is "platform" or "country".
    """
    placement = getattr(selection.query, facet)
    if not placement:
        return False
    is_incomplete = bool(_coverage_note(page, Facet(facet)))
    outdated = [absence.placement for absence in page.choice.absences if absence.can_ask_again]
    return is_incomplete or placement in outdated


def gallery_heading(page: DomainPage, selection: PageSelection) -> str:
    """Return the heading, such as "12 running ads" or "Germany, at some time: 5 of 12 ads"."""
    heading = _format_count(page, selection, count_matching_ads(page, selection))
    placements = _placement_names(selection)
    if not placements:
        return heading[0].upper() + heading[1:]
    has_single_filter = len(placements) == 1 and not selection.query.place  # no landing page
    for facet, placement_name in placements.items():
        looked_up, total = page.choice.known.get(facet, (0, 0))
        if total and not looked_up:
            return _("{}: not looked up yet").format(placement_name)
        if total and has_single_filter:
            return _placement_heading(
                page, selection, placement_name, looked_up=looked_up, total=total
            )
    return _("{}, at some time: {}").format(", ".join(placements.values()), heading)


def _placement_heading(
    page: DomainPage, selection: PageSelection, placement_name: str, *, looked_up: int, total: int
) -> str:
    """Return the heading for one placement, which is known for `looked_up` of `total` ads."""
    count = count_matching_ads(page, selection)
    total_text = _format_count(page, selection, total)
    if count:
        is_lower_bound = looked_up < total or page.extent.is_lower_bound
        count_text = format_minimum(count, is_lower_bound=is_lower_bound)
        return _("{}, at some time: {} of {}").format(placement_name, count_text, total_text)
    if looked_up == total:
        return _("{}, {}: none of {}").format(placement_name, _describe_as_of(page), total_text)
    return _("{}: none found so far").format(placement_name)


def _describe_as_of(page: DomainPage) -> str:
    looked_up_at = next((absence.looked_up_at for absence in page.choice.absences), None)
    if looked_up_at is None:
        return _("when last looked up")
    return _("as of {}").format(day(archive_day(looked_up_at)))


def count_matching_ads(page: DomainPage, selection: PageSelection) -> int:
    """Return how many stored ads match the filters."""
    count = page.choice.counts.get(Facet.SHOWN, {}).get(selection.query.shown)
    return sum(len(outline.ids) for outline in page.choice.outlines) if count is None else count


def _placement_names(selection: PageSelection) -> Mapping[Facet, str]:
    """Return the display names of the selected country and platform."""
    query, names = selection.query, {**COUNTRY_NAMES, **PLATFORM_NAMES}
    codes = {Facet.COUNTRY: query.country, Facet.PLATFORM: query.platform}
    return {facet: names.get(code, code) for facet, code in codes.items() if code}


def _format_count(page: DomainPage, selection: PageSelection, count: int) -> str:
    query = selection.query
    is_undercounted = page.choice.is_undercounted and not query.needs_content
    phrase = _count_in_category(page, query.shown, count)
    return describe_matches(page, query.shown, count, phrase, is_cut=is_undercounted)


def describe_matches(
    page: DomainPage, shown: Shown, count: int, phrase: str, *, is_cut: bool = False
) -> str:
    """Qualify a `phrase` for a `count` of ads, such as "12 new ads", if the count is not certain.

    `is_cut` means that counting stopped early.
    """
    if count and _may_still_run(page, shown):
        return _("{} not seen lately").format(count_ads(count))
    if is_cut or _is_lower_bound(page, shown):
        return _("at least {}").format(phrase) if count else _("no matching ads found so far")
    return phrase


def _count_in_category(page: DomainPage, shown: Shown, count: int) -> str:
    match shown:
        case Shown.RUNNING:
            ads, counted_on = plural(count, "{} running ad", "{} running ads"), _day_of_count(page)
            return _("{} on {}").format(ads, day(counted_on)) if counted_on else ads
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


def _day_of_count(page: DomainPage) -> date | None:
    """Return the day on which running ads were counted; None for today or yesterday."""
    if page.activity is None:
        return day_if_past(page)
    counted_on = page.activity.checked_on
    return counted_on if (archive_day(page.now) - counted_on).days > 1 else None


def _is_lower_bound(page: DomainPage, shown: Shown) -> bool:
    """Return whether more ads may belong to a category, such as "new", than are stored."""
    count = page.running_count if shown is Shown.RUNNING else None
    listed = page.as_of.running if page.as_of else None
    # A count made before the first check was complete may be of an earlier day than the listed
    # ads. It applies to them only if the totals agree.
    if count and listed and listed.total == count.ads:
        return count.is_lower_bound
    return page.extent.is_lower_bound


def _may_still_run(page: DomainPage, shown: Shown) -> bool:
    """Return whether a category says that ads have stopped, although they may still be running."""
    return shown in {Shown.QUIET, Shown.EARLIER} and page.extent.may_lack_running_ads


def _options(
    page: DomainPage, selection: PageSelection, facet: Facet, labels: Mapping[Any, str]
) -> Sequence[Option]:
    """Return a facet's options, which always include the selected value."""
    selected = getattr(selection.query, facet.value)
    counts = page.choice.counts.get(facet)
    values = _offered_values(selection, facet, counts, labels)
    if selected and selected not in values:
        values = [selected, *values]
    # For these facets, a value without a count is unknown rather than zero.
    default_count = None if facet in {Facet.SHOWN, Facet.PLATFORM, Facet.COUNTRY} else 0

    options = []
    for value in values:
        category = Shown(value) if facet is Facet.SHOWN else selection.query.shown
        count = None
        if counts is not None and not _may_still_run(page, category):
            count = counts.get(value, default_count)
        option = Option(
            words=labels.get(value) or (_HOME_PAGE if value == "/" else value),
            address=selection.link(**{facet.value: _toggle(facet, value, selected)}),
            count=count,
            is_on=value == selected,
            value=value,
            is_lower_bound=_is_lower_bound(page, category),
        )
        options.append(option)
    return options


def _offered_values(
    selection: PageSelection,
    facet: Facet,
    counts: Mapping[str, int] | None,
    labels: Mapping[Any, str],
) -> Sequence[str]:
    """Return a facet's values: periods and platforms in fixed order, others by ad count."""
    if facet is Facet.SHOWN:
        # Running ads cannot be listed when the user looks back at a past day (`on`).
        if selection.query.on is not None:
            return [shown for shown in Shown if shown is not Shown.RUNNING]
        return list(Shown)
    if facet is Facet.PLATFORM:
        return list(PLATFORM_NAMES)
    if counts is None:
        return [] if facet is Facet.COUNTRY else list(labels)[:MAX_OPTIONS]
    selected = getattr(selection.query, facet.value)
    values = [value for value, count in counts.items() if count or value == selected]
    values.sort(key=lambda value: (-counts[value], value))
    if facet is Facet.COUNTRY:
        return values
    limit = _MAX_ADVERTISERS if facet is Facet.ADVERTISER else MAX_OPTIONS
    return values[:limit]


def _toggle(facet: Facet, value: str, selected: str | None) -> str | None:
    """Return the value after a click: None deselects, but a period always stays selected."""
    return None if value == selected and facet is not Facet.SHOWN else value


def _coverage_note(page: DomainPage, facet: Facet) -> str:
    """Return a note such as "known for 20 of 50 ads"; empty if the facet is known for all."""
    covered, total = page.choice.known.get(facet, (0, 0))
    if covered == total:
        return ""
    return _("known for {} of {} ads").format(number(covered), number(total))
