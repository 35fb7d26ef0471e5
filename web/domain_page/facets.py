"""Build the filters above the ads on a domain page, such as "Format: video (12), image (30)".

A facet is one filter, and each of its options shows how many ads it would match. `page.matches`
holds the matching ads and these counts. An ad's placements (its countries and platforms) are
unknown until somebody has them looked up in Google's ad archive, so some counts are partial.

The facet that users see as "Period" chooses a category of ads, such as running or new. In the code,
a period is a range of dates, which is a separate filter.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ppcfetch.archive.placements import COUNTRY_NAMES, PLATFORM_NAMES
from ppcfetch.catalogue.absence import describe_absence
from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.titles import id_first
from ppcfetch.catalogue.views import DomainPage, Facet
from ppcfetch.catalogue.words import FORMAT_LABELS, describe_gaps
from ppcfetch.formatting import _, day, number
from web.domain_page.headings import day_of_count, may_lack_ads, may_still_run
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
    """A link that selects a filter value, or deselects it if `is_on`."""

    label: str
    url: str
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
    category_labels = dict(SHOWN_LABELS)
    counted_on = day_of_count(page)
    if counted_on:
        category_labels[Shown.RUNNING] = _("Running on {}").format(day(counted_on))

    def group(name: str, facet: Facet, labels: Mapping[Any, str], *, is_main: bool) -> FacetGroup:
        options = _options(page, selection, facet, labels, is_main=is_main)
        if facet is Facet.PLATFORM and not can_look_up:
            options = [option for option in options if option.count or option.is_on]
        return FacetGroup(name, options, _coverage_note(page, facet), is_main, facet)

    groups = (
        group(_("Period"), Facet.SHOWN, category_labels, is_main=True),
        group(_("Format"), Facet.FORMAT, FORMAT_LABELS, is_main=True),
        group(_("Advertiser"), Facet.ADVERTISER, advertiser_names, is_main=True),
        group(_("Country"), Facet.COUNTRY, COUNTRY_NAMES, is_main=True),
        group(_("Platform"), Facet.PLATFORM, PLATFORM_NAMES, is_main=False),
        group(_("Landing page"), Facet.PLACE, {}, is_main=False),
    )
    return [candidate for candidate in groups if _is_worth_showing(candidate)]


def _advertiser_label(advertiser: PayingAdvertiser) -> str:
    if advertiser.unique_name:  # Another advertiser has the same name.
        return id_first(advertiser.name, advertiser.advertiser_id)
    return advertiser.label


def _is_worth_showing(group: FacetGroup) -> bool:
    if group.is_main or len(group.options) > 1:
        return True
    if not group.options:
        return False
    # A single option offers no choice, unless it can be deselected or there may be others.
    may_have_other_values = bool(group.note) or group.facet is Facet.PLATFORM
    return may_have_other_values or group.options[0].is_on


def selected_options(groups: Sequence[FacetGroup]) -> Sequence[Option]:
    """Return the selected options, whose links remove them. A category cannot be removed."""
    selected: list[Option] = []
    for group in groups:
        if group.facet is not Facet.SHOWN:
            selected += [option for option in group.options if option.is_on]
    return selected


def period_filter(selection: PageSelection) -> Sequence[Option]:
    """Return a link that removes the date range, if one is selected."""
    period = selection.query.period
    if not period:
        return []
    return [Option(str(period), selection.link(period=Period()), count=None, is_on=True)]


def filter_caveats(page: DomainPage, selection: PageSelection) -> Sequence[str]:
    """Return a caveat for each active filter whose value is not known for all ads."""
    # Each coverage is (ads that were looked up, all ads).
    platform_coverage = country_coverage = None
    if selection.query.platform:
        platform_coverage = page.matches.coverage.get(Facet.PLATFORM)
    if selection.query.country:
        country_coverage = page.matches.coverage.get(Facet.COUNTRY)
    gaps = describe_gaps(page.matches.undated, platform=platform_coverage, country=country_coverage)
    return [*gaps, *map(describe_absence, page.matches.absences)]


def needs_look_up(page: DomainPage, facet: Facet, placement: str | None) -> bool:
    """Return whether the data on the selected country or platform is incomplete or outdated."""
    if not placement:
        return False
    looked_up, total = page.matches.coverage.get(facet, (0, 0))
    outdated = [absence.placement for absence in page.matches.absences if absence.can_ask_again]
    return looked_up != total or placement in outdated


def _options(
    page: DomainPage,
    selection: PageSelection,
    facet: Facet,
    labels: Mapping[Any, str],
    *,
    is_main: bool,
) -> Sequence[Option]:
    """Return a facet's options, which always include the selected value."""
    selected = _selected_value(selection, facet)
    counts = page.matches.counts.get(facet)
    values = _offered_values(selection, facet, counts, labels)
    if selected and selected not in values:
        values = [selected, *values]

    options = []
    for value in values:
        category = selection.query.shown
        change_on_click: dict[str, Any] = {facet.value: value}
        if facet is Facet.SHOWN:  # A category stays selected when it is clicked again.
            category = Shown(value)
        elif value == selected:
            change_on_click[facet.value] = None

        label = labels.get(value)
        if not label and value == "/":
            label = _HOME_PAGE
        # A main facet is a drop-down list. Only its selected value needs a link, to remove it.
        needs_link = value == selected or not is_main
        option = Option(
            label=label or value,
            url=selection.link(**change_on_click) if needs_link else "",
            count=_count_for_option(page, facet, value, category),
            is_on=value == selected,
            value=value,
            is_lower_bound=may_lack_ads(page, category),
        )
        options.append(option)
    return options


def _selected_value(selection: PageSelection, facet: Facet) -> str | None:
    value: str | None = getattr(selection.query, facet.value)  # A facet names a field of the query.
    return value


def _count_for_option(page: DomainPage, facet: Facet, value: str, category: Shown) -> int | None:
    """Return how many ads an option would match; None if that is not known."""
    counts = page.matches.counts.get(facet)
    # If checks have missed running ads, nobody knows how many ads have stopped.
    if counts is None or may_still_run(page, category):
        return None
    if facet in {Facet.SHOWN, Facet.PLATFORM, Facet.COUNTRY}:
        return counts.get(value)  # These facets omit the values that were not counted.
    return counts.get(value, 0)


def _offered_values(
    selection: PageSelection,
    facet: Facet,
    counts: Mapping[str, int] | None,
    labels: Mapping[Any, str],
) -> Sequence[str]:
    """Return a facet's values: categories and platforms in fixed order, others by ad count."""
    if facet is Facet.SHOWN:
        # Running ads cannot be listed when the user looks back at a past day (`on`).
        if selection.query.on is not None:
            return [shown for shown in Shown if shown is not Shown.RUNNING]
        return list(Shown)
    if facet is Facet.PLATFORM:
        return list(PLATFORM_NAMES)
    if counts is None:  # The ads were not counted by this facet.
        if facet is Facet.COUNTRY:
            return []
        return list(labels)[:MAX_OPTIONS]

    selected = _selected_value(selection, facet)
    values = [value for value, count in counts.items() if count or value == selected]
    values.sort(key=lambda value: (-counts[value], value))
    if facet is Facet.COUNTRY:
        return values
    if facet is Facet.ADVERTISER:
        return values[:_MAX_ADVERTISERS]
    return values[:MAX_OPTIONS]


def _coverage_note(page: DomainPage, facet: Facet) -> str:
    """Return a note such as "known for 20 of 50 ads"; empty if the facet is known for all."""
    covered, total = page.matches.coverage.get(facet, (0, 0))
    if covered == total:
        return ""
    return _("known for {} of {} ads").format(number(covered), number(total))
