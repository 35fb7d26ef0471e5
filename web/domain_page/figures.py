"""The four numbers by which domains are compared. Each leads to what it counts."""

from dataclasses import dataclass
from datetime import date, timedelta

from ppcfetch.catalogue.figures import AsOf, Figures, Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.days import archive_day
from ppcfetch.words import _, day, number
from web.domain_page.selection import Selection


@dataclass(frozen=True, slots=True)
class Figure:
    """A number with its name, its qualifier and a link to what it counts."""

    name: str
    value: str
    note: str
    address: str | None = None
    """None if there is nothing to see."""


def figures_of(page: DomainPage, selection: Selection) -> tuple[Figure, ...]:
    """Return the figures of a domain that has ads."""
    as_of = page.as_of
    if as_of is None:
        return ()
    total = sum(page.figures.values(), Figures())
    month, week = _period(as_of, 30, page), _period(as_of, 7, page)
    if as_of.quiet == as_of.removed_on:
        month = _("since the takedown")
    in_all = _("of {} in all") if page.complete else _("of {} so far")
    notes = {
        Shown.ACTIVE: in_all.format(number(total.held)) if page.complete else _("complete"),
        Shown.NEW: _newcomer(page, total.new) or _("shown for the first time"),
        Shown.QUIET: _("not shown for 30 days"),
    }

    if as_of.taken_down_on or (as_of.removed_on and as_of.removed_on >= as_of.quieter):
        notes[Shown.QUIET] = _("taken down, or not shown for 30 days")

    def figure(name: str, shown: Shown, since: date) -> Figure:
        count = total.of(shown)
        address = selection.link(shown=shown, period=Period()) if count else None
        if is_known(page, since):
            return Figure(name, number(count), notes[shown], address)
        if shown is Shown.QUIET:
            return Figure(name, number(None), _("known once older ads are read"))
        return Figure(name, number(count), _("so far"), address)

    payers = Figure(
        _("Their advertisers"),
        number(page.active_payers),
        in_all.format(number(page.advertiser_count)),
        "#payers" if page.payers else None,
    )
    return (
        figure(_("Shown {}").format(month), Shown.ACTIVE, as_of.quiet),
        _named_domains(page) if page.domain.advertiser_id else payers,
        figure(_("New {}").format(week), Shown.NEW, as_of.recent),
        figure(_("Gone quiet {}").format(week), Shown.QUIET, as_of.quieter),
    )


def _named_domains(page: DomainPage) -> Figure:
    named = page.named
    return Figure(
        _("Domains in those ads"),
        number(named.active if named.count else None),
        _("as far as they were read"),
        "#domains" if named.count else None,
    )


def is_known(page: DomainPage, since: date) -> bool:
    """Return whether all ads that were shown after a day are stored.

    A first check reads the most recently shown ads first, so it knows the newest ones early.
    """
    if page.complete is not None:
        return True
    in_order = page.latest is not None and page.latest.in_order
    return in_order and page.read_back_to is not None and page.read_back_to <= since


def day_if_past(page: DomainPage) -> date | None:
    """Return the day that a page's figures are about, unless that is today or yesterday."""
    then = page.as_of.day if page.as_of else None
    return then if then and archive_day(page.now) - then > timedelta(days=1) else None


def _period(as_of: AsOf, days: int, page: DomainPage) -> str:
    """Return the days that a figure is about, as the end of its name."""
    if day_if_past(page) is None:
        return _("in the last {} days").format(days)
    return _("in the {} days to {}").format(days, day(as_of.day))


def _newcomer(page: DomainPage, new: int) -> str | None:
    """Return how many of the new ads one advertiser has, if it is worth saying."""
    most = max(page.payers, key=lambda payer: payer.figures.new, default=None)
    if most is None or not new or page.active_payers == 1 or most.figures.new * 2 < new:
        return None
    return _("{} by {}").format(number(most.figures.new), most.label)
