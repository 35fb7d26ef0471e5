"""The filters above the ads, each with the number of ads that it would give."""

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
from ppcfetch.catalogue.words import FORMATS, count_active, describe_gaps
from ppcfetch.days import LAG, archive_day
from ppcfetch.words import _, day, number, plural
from web.domain_page.figures import day_if_past, is_known
from web.domain_page.selection import Selection

MOST = 10
"""Values of a facet that are listed."""
_MOST_IN_SELECT = 50
_HOME_PAGE = _("Home page")
SHOWN = {
    Shown.RUNNING: _("Running now"),
    Shown.ACTIVE: _("In the last 30 days"),
    Shown.NEW: _("New"),
    Shown.QUIET: _("Gone quiet"),
    Shown.EARLIER: _("Earlier"),
    Shown.ALL: _("All ads"),
}


@dataclass(frozen=True, slots=True)
class Option:
    """A value as a link. The link of a chosen one removes it."""

    words: str
    address: str
    count: int | None
    """None if nobody has counted."""
    is_on: bool = False
    value: str = ""
    """What a form sends for it."""


@dataclass(frozen=True, slots=True)
class Group:
    """One facet."""

    name: str
    options: Sequence[Option]
    note: str = ""
    is_main: bool = False
    """Whether a domain's page has it in sight."""
    facet: Facet | None = None


def facets_of(
    page: DomainPage, selection: Selection, *, can_look_up: bool = True
) -> Sequence[Group]:
    """Return the facets that are in sight, and the others in which there is something to choose.

    A reader who cannot have platforms looked up is offered only those with known ads.
    """
    names = {
        one.advertiser_id: id_first(one.name, one.advertiser_id) if one.twin_name else one.label
        for one in page.payers
    }
    times = dict(SHOWN)
    if then := _day_of_count(page):
        times[Shown.RUNNING] = _("Running on {}").format(day(then))

    def group(name: str, facet: Facet, words: Mapping[Any, str] | None, *, is_main: bool) -> Group:
        options = _options(page, selection, facet, words)
        if facet is Facet.PLATFORM and not can_look_up:
            options = [option for option in options if option.count or option.is_on]
        return Group(name, options, _known(page, facet), is_main, facet)

    groups = (
        group(_("Period"), Facet.SHOWN, times, is_main=True),
        group(_("Format"), Facet.FORMAT, FORMATS, is_main=True),
        group(_("Advertiser"), Facet.ADVERTISER, names, is_main=True),
        group(_("Country"), Facet.COUNTRY, COUNTRY_NAMES, is_main=True),
        group(_("Platform"), Facet.PLATFORM, PLATFORM_NAMES, is_main=False),
        group(_("Landing page"), Facet.PLACE, None, is_main=False),
    )
    return [
        one
        for one in groups
        if one.is_main
        or len(one.options) > 1
        or (one.options and (one.note or one.facet is Facet.PLATFORM))
        or any(option.is_on for option in one.options)
    ]


def filters_of(groups: Sequence[Group]) -> Sequence[Option]:
    """Return what is chosen beside the time, so that it can be removed."""
    return [option for group in groups[1:] for option in group.options if option.is_on]


def period_filter(selection: Selection) -> Sequence[Option]:
    """Return the period, if one is chosen, so that it can be removed."""
    period = selection.query.period
    return (
        [Option(str(period), selection.link(period=Period()), None, is_on=True)] if period else []
    )


def gaps_of(page: DomainPage, selection: Selection) -> Sequence[str]:
    """Return a sentence for each chosen filter that is not known for all ads."""
    query, known = selection.query, page.choice.known
    platform = known.get(Facet.PLATFORM) if query.platform else None
    country = known.get(Facet.COUNTRY) if query.country else None
    gaps = describe_gaps(page.choice.undated, platform=platform, country=country)
    return [*gaps, *map(describe_absence, page.choice.absences)]


def has_unknown_placement(page: DomainPage, selection: Selection) -> bool:
    """Return whether a platform or a country is chosen that is not known for all ads."""
    return any(is_unknown(page, selection, facet) for facet in (Facet.PLATFORM, Facet.COUNTRY))


def is_unknown(page: DomainPage, selection: Selection, facet: str) -> bool:
    """Return whether a platform, or a country, is chosen that a look-up can tell more about."""
    chosen = getattr(selection.query, facet)
    outdated = [absence.placement for absence in page.choice.absences if absence.can_ask_again]
    return bool(chosen and (_known(page, Facet(facet)) or chosen in outdated))


def heading_of(page: DomainPage, selection: Selection) -> str:
    """Return how many ads are chosen, in words."""
    words, placements = _count(page, selection), _placements(selection)
    for facet, name in placements.items():
        known, ads = page.choice.known.get(facet, (0, 0))
        if ads and not known:
            return _("{}: not looked up yet").format(name)
        if ads and len(placements) == 1 and not selection.query.place:
            count, among = count_of(page, selection), _count(page, selection, ads)
            if count:
                some = number(count) if known == ads else _("at least {}").format(number(count))
                return _("{}, at some time: {} of {}").format(name, some, among)
            if known == ads:
                return _("{}, {}: none of {}").format(name, _as_of_look_up(page), among)
            return _("{}: none found so far").format(name)
    if placements:
        words = _("{}, at some time: {}").format(", ".join(placements.values()), words)
    if page.choice.is_undercounted and not selection.query.needs_content:
        return _("At least {}").format(words)
    return words if _is_known(page, selection.query.shown) else _("{} so far").format(words)


def _as_of_look_up(page: DomainPage) -> str:
    then = next((absence.looked_up_at for absence in page.choice.absences), None)
    return _("as of {}").format(day(archive_day(then))) if then else _("when last looked up")


def count_of(page: DomainPage, selection: Selection) -> int:
    """Return how many ads are chosen, as far as they are stored."""
    counted = page.choice.counts.get(Facet.SHOWN, {}).get(selection.query.shown)
    return sum(len(one.ids) for one in page.choice.outlines) if counted is None else counted


def _placements(selection: Selection) -> Mapping[Facet, str]:
    """Return the names of the chosen country and platform."""
    query, names = selection.query, {**COUNTRY_NAMES, **PLATFORM_NAMES}
    chosen = {Facet.COUNTRY: query.country, Facet.PLATFORM: query.platform}
    return {facet: names.get(one, one) for facet, one in chosen.items() if one}


def _count(page: DomainPage, selection: Selection, count: int | None = None) -> str:
    count = count_of(page, selection) if count is None else count
    match selection.query.shown:
        case Shown.RUNNING:
            ads, then = plural(count, "{} running ad", "{} running ads"), _day_of_count(page)
            return _("{} on {}").format(ads, day(then)) if then else ads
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
    """Return the day of the running ads, unless that is today or yesterday."""
    if page.activity is None:
        return day_if_past(page)
    then = page.activity.checked_on
    return then if (archive_day(page.now) - then).days > 1 else None


def _is_known(page: DomainPage, shown: Shown) -> bool:
    """Return whether all such ads are stored, or there are none."""
    as_of = page.as_of
    if as_of is None or page.complete is not None:
        return True
    since = {Shown.NEW: as_of.recent, Shown.ACTIVE: as_of.quiet, Shown.QUIET: as_of.quieter}
    since[Shown.RUNNING] = as_of.day - LAG - timedelta(days=1)
    return shown in since and is_known(page, since[shown])


def _options(
    page: DomainPage, selection: Selection, facet: Facet, names: Mapping[Any, str] | None = None
) -> Sequence[Option]:
    """Return the values of a facet: by time in their order, others by their number of ads."""
    chosen = getattr(selection.query, facet.value)
    counts = page.choice.counts.get(facet)
    unknown = [shown for shown in Shown if facet is Facet.SHOWN and not _is_known(page, shown)]
    if facet is Facet.SHOWN:
        values: Sequence[str] = [
            one for one in Shown if one is not Shown.RUNNING or selection.query.on is None
        ]
    elif facet is Facet.PLATFORM:
        values = list(PLATFORM_NAMES)
    elif counts is None:
        values = [] if facet is Facet.COUNTRY else list(names or ())[:MOST]
    else:
        found = [value for value, count in counts.items() if count or value == chosen]
        values = sorted(found, key=lambda value: (-counts[value], value))
        if facet is not Facet.COUNTRY:
            values = values[: _MOST_IN_SELECT if facet is Facet.ADVERTISER else MOST]
    missing = None if facet in {Facet.SHOWN, Facet.PLATFORM, Facet.COUNTRY} else 0
    if chosen and chosen not in values:
        values = [chosen, *values]
    return [
        Option(
            words=(names or {}).get(value) or (_HOME_PAGE if value == "/" else value),
            address=selection.link(**{facet.value: _other(facet, value, chosen)}),
            count=None if counts is None or value in unknown else counts.get(value, missing),
            is_on=value == chosen,
            value=value,
        )
        for value in values
    ]


def _other(facet: Facet, value: str, chosen: str | None) -> str | None:
    return None if value == chosen and facet is not Facet.SHOWN else value


def _known(page: DomainPage, facet: Facet) -> str:
    """Return for how many ads a value is known, unless it is for all."""
    known, ads = page.choice.known.get(facet, (0, 0))
    return "" if known == ads else _("known for {} of {} ads").format(number(known), number(ads))
