"""Build the filters and the heading above the ads on a domain page, for `render`.

A facet is one filter, such as format or country; each of its options shows how many ads it would
match. `page.choice` holds the matching ads and these counts. An ad's placements (countries and
platforms) are unknown until they are looked up in Google's ad archive, so some counts are partial.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Any

from ppcfetch.archive.placements import COUNTRY_NAMES, PLATFORM_NAMES
from ppcfetch.catalogue.absence import describe_absence
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.titles import id_first
from ppcfetch.catalogue.views import DomainPage, Facet
from ppcfetch.catalogue.words import FORMAT_LABELS, count_active, describe_gaps
from ppcfetch.days import ARCHIVE_LAG, archive_day
from ppcfetch.words import _, day, number, plural
from web.domain_page.figures import day_if_past, is_complete_since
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


@dataclass(frozen=True, slots=True)
class FacetGroup:
    """A facet with its label and options."""

    name: str
    options: Sequence[Option]
    note: str = ""
    is_main: bool = False
    """Whether the facet is always visible."""
    facet: Facet | None = None


def facets_of(
    page: DomainPage, selection: PageSelection, *, can_look_up: bool = True
) -> Sequence[FacetGroup]:
    """Return the main facets, and any other facet that offers a choice or is in use.

    Unless the visitor `can_look_up` platforms, only platforms with known ads are offered.
    """
    # If advertisers share a name (`twin_name`), the label begins with the ID.
    advertiser_names = {
        advertiser.advertiser_id: id_first(advertiser.name, advertiser.advertiser_id)
        if advertiser.twin_name
        else advertiser.label
        for advertiser in page.payers
    }
    period_labels = dict(SHOWN_LABELS)
    if counted_on := _day_of_count(page):
        period_labels[Shown.RUNNING] = _("Running on {}").format(day(counted_on))

    def group(
        name: str, facet: Facet, labels: Mapping[Any, str] | None, *, is_main: bool
    ) -> FacetGroup:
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
        group(_("Landing page"), Facet.PLACE, None, is_main=False),
    )
    return [
        candidate
        for candidate in groups
        if candidate.is_main
        or len(candidate.options) > 1
        or (candidate.options and (candidate.note or candidate.facet is Facet.PLATFORM))
        or any(option.is_on for option in candidate.options)
    ]


def filters_of(groups: Sequence[FacetGroup]) -> Sequence[Option]:
    """Return the selected options as removal links, skipping the first facet ("Period")."""
    return [option for group in groups[1:] for option in group.options if option.is_on]


def period_filter(selection: PageSelection) -> Sequence[Option]:
    """Return a link that removes the date range, if one is selected."""
    period = selection.query.period
    return (
        [Option(str(period), selection.link(period=Period()), None, is_on=True)] if period else []
    )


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
    outdated = [absence.placement for absence in page.choice.absences if absence.can_ask_again]
    return bool(placement and (_coverage_note(page, Facet(facet)) or placement in outdated))


def heading_of(page: DomainPage, selection: PageSelection) -> str:
    """Return the heading, such as "12 running ads" or "Germany, at some time: 5 of 12 ads"."""
    # With a country or platform selected, say how much is known: `looked_up` of `total` ads.
    heading, placements = _format_count(page, selection), _placement_names(selection)
    for facet, placement_name in placements.items():
        looked_up, total = page.choice.known.get(facet, (0, 0))
        if total and not looked_up:
            return _("{}: not looked up yet").format(placement_name)
        if total and len(placements) == 1 and not selection.query.place:
            count, total_text = (
                count_matching_ads(page, selection),
                _format_count(page, selection, total),
            )
            if count:
                count_text = (
                    number(count) if looked_up == total else _("at least {}").format(number(count))
                )
                return _("{}, at some time: {} of {}").format(
                    placement_name, count_text, total_text
                )
            if looked_up == total:
                return _("{}, {}: none of {}").format(
                    placement_name, _describe_as_of(page), total_text
                )
            return _("{}: none found so far").format(placement_name)
    if placements:
        heading = _("{}, at some time: {}").format(", ".join(placements.values()), heading)
    if page.choice.is_undercounted and not selection.query.needs_content:
        return _("At least {}").format(heading)
    return heading if _is_complete(page, selection.query.shown) else _("{} so far").format(heading)


def _describe_as_of(page: DomainPage) -> str:
    when = next((absence.looked_up_at for absence in page.choice.absences), None)
    return _("as of {}").format(day(archive_day(when))) if when else _("when last looked up")


def count_matching_ads(page: DomainPage, selection: PageSelection) -> int:
    """Return how many stored ads match the filters."""
    count = page.choice.counts.get(Facet.SHOWN, {}).get(selection.query.shown)
    return sum(len(outline.ids) for outline in page.choice.outlines) if count is None else count


def _placement_names(selection: PageSelection) -> Mapping[Facet, str]:
    """Return the display names of the selected country and platform."""
    query, names = selection.query, {**COUNTRY_NAMES, **PLATFORM_NAMES}
    codes = {Facet.COUNTRY: query.country, Facet.PLATFORM: query.platform}
    return {facet: names.get(code, code) for facet, code in codes.items() if code}


def _format_count(page: DomainPage, selection: PageSelection, count: int | None = None) -> str:
    count = count_matching_ads(page, selection) if count is None else count
    match selection.query.shown:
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


def _is_complete(page: DomainPage, shown: Shown) -> bool:
    """Return whether all ads of a category, such as "new", have been downloaded."""
    as_of = page.as_of
    if as_of is None or page.complete is not None:
        return True
    # The most recently shown ads are downloaded first, so a category is complete once the download
    # has gone back past its cut-off day.
    cut_offs = {Shown.NEW: as_of.recent, Shown.ACTIVE: as_of.quiet, Shown.QUIET: as_of.quieter}
    cut_offs[Shown.RUNNING] = as_of.day - ARCHIVE_LAG - timedelta(days=1)
    return shown in cut_offs and is_complete_since(page, cut_offs[shown])


def _options(
    page: DomainPage, selection: PageSelection, facet: Facet, names: Mapping[Any, str] | None = None
) -> Sequence[Option]:
    """Return a facet's options: periods and platforms in fixed order, others by ad count."""
    selected = getattr(selection.query, facet.value)
    counts = page.choice.counts.get(facet)
    # Periods that are still being downloaded get no count, since it would be too low.
    incomplete = [
        shown for shown in Shown if facet is Facet.SHOWN and not _is_complete(page, shown)
    ]
    if facet is Facet.SHOWN:
        # Running ads cannot be listed when the user looks back at a past day (`on`).
        values: Sequence[str] = [
            shown for shown in Shown if shown is not Shown.RUNNING or selection.query.on is None
        ]
    elif facet is Facet.PLATFORM:
        values = list(PLATFORM_NAMES)
    elif counts is None:
        values = [] if facet is Facet.COUNTRY else list(names or ())[:MAX_OPTIONS]
    else:
        offered = [value for value, count in counts.items() if count or value == selected]
        values = sorted(offered, key=lambda value: (-counts[value], value))
        if facet is not Facet.COUNTRY:
            values = values[: _MAX_ADVERTISERS if facet is Facet.ADVERTISER else MAX_OPTIONS]
    # For these facets, a value without a count is unknown rather than zero.
    default = None if facet in {Facet.SHOWN, Facet.PLATFORM, Facet.COUNTRY} else 0
    if selected and selected not in values:
        values = [selected, *values]
    return [
        Option(
            words=(names or {}).get(value) or (_HOME_PAGE if value == "/" else value),
            address=selection.link(**{facet.value: _toggle(facet, value, selected)}),
            count=None if counts is None or value in incomplete else counts.get(value, default),
            is_on=value == selected,
            value=value,
        )
        for value in values
    ]


def _toggle(facet: Facet, value: str, selected: str | None) -> str | None:
    """Return the value after a click: None deselects, but a period always stays selected."""
    return None if value == selected and facet is not Facet.SHOWN else value


def _coverage_note(page: DomainPage, facet: Facet) -> str:
    """Return a note such as "known for 20 of 50 ads"; empty if the facet is known for all."""
    covered, total = page.choice.known.get(facet, (0, 0))
    return (
        ""
        if covered == total
        else _("known for {} of {} ads").format(number(covered), number(total))
    )
