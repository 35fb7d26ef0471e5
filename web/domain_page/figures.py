"""Four numbers about a domain, each linked to what it counts. `/compare` shows the first three.

They are the active ads (shown within 30 days), their advertisers, the new ads (first shown within 7
days), and the ads gone quiet (became inactive within 7 days). A takedown, in which almost all
running ads leave Google's ad archive early, changes the labels.
"""

from dataclasses import dataclass
from datetime import date, timedelta

from ppcfetch.catalogue.figures import AsOf, Figures, Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.days import archive_day
from ppcfetch.words import _, day, number
from web.domain_page.selection import PageSelection


@dataclass(frozen=True, slots=True)
class Figure:
    """A number with its name, its qualifier and a link to what it counts."""

    name: str
    value: str
    note: str
    address: str | None = None
    """The link's URL; None if there is nothing to list."""


def figures_of(page: DomainPage, selection: PageSelection) -> tuple[Figure, ...]:
    """Return the four figures, or none for a domain without ads."""
    as_of = page.as_of
    if as_of is None:
        return ()
    total = sum(page.figures.values(), Figures())
    # Active ads count after the day `as_of.quiet`, new ads after `recent` and ads gone quiet after
    # `quieter`: 30, 7 and 37 days back, unless a takedown (`removed_on`) moved the cut-off.
    month_label, week_label = _period_label(as_of, 30, page), _period_label(as_of, 7, page)
    if as_of.quiet == as_of.removed_on:
        month_label = _("since the takedown")
    of_total = _("of {} in all") if page.complete else _("of {} so far")
    notes = {
        Shown.ACTIVE: of_total.format(number(total.held)) if page.complete else _("complete"),
        Shown.NEW: _top_advertiser_note(page, total.new) or _("shown for the first time"),
        Shown.QUIET: _("not shown for 30 days"),
    }

    if as_of.taken_down_on or (as_of.removed_on and as_of.removed_on >= as_of.quieter):
        notes[Shown.QUIET] = _("taken down, or not shown for 30 days")

    def figure(name: str, shown: Shown, since: date) -> Figure:
        count = total.of(shown)
        url = selection.link(shown=shown, period=Period()) if count else None
        # During the first download, a count is final only once it has gone back to `since`.
        if is_complete_since(page, since):
            return Figure(name, number(count), notes[shown], url)
        if shown is Shown.QUIET:
            return Figure(name, number(None), _("known once older ads are read"))
        return Figure(name, number(count), _("so far"), url)

    advertisers = Figure(
        _("Their advertisers"),
        number(page.active_payers),
        of_total.format(number(page.advertiser_count)),
        "#payers" if page.payers else None,
    )
    return (
        figure(_("Shown {}").format(month_label), Shown.ACTIVE, as_of.quiet),
        _domains_figure(page) if page.domain.advertiser_id else advertisers,
        figure(_("New {}").format(week_label), Shown.NEW, as_of.recent),
        figure(_("Gone quiet {}").format(week_label), Shown.QUIET, as_of.quieter),
    )


def _domains_figure(page: DomainPage) -> Figure:
    """Return the figure that replaces "Their advertisers" for an advertiser: its domains."""
    domains = page.named
    return Figure(
        _("Domains in those ads"),
        number(domains.active if domains.count else None),
        _("as far as they were read"),
        "#domains" if domains.count else None,
    )


def is_complete_since(page: DomainPage, since: date) -> bool:
    """Return whether all ads shown after `since` are stored.

    The most recently shown ads are downloaded first, so recent days are complete early on.
    """
    if page.complete is not None:
        return True
    in_order = page.latest is not None and page.latest.in_order
    return in_order and page.read_back_to is not None and page.read_back_to <= since


def day_if_past(page: DomainPage) -> date | None:
    """Return the day that a page's figures are about, unless that is today or yesterday."""
    as_of_day = page.as_of.day if page.as_of else None
    return (
        as_of_day if as_of_day and archive_day(page.now) - as_of_day > timedelta(days=1) else None
    )


def _period_label(as_of: AsOf, days: int, page: DomainPage) -> str:
    """Return the end of a figure's name, such as "in the last 30 days"."""
    if day_if_past(page) is None:
        return _("in the last {} days").format(days)
    return _("in the {} days to {}").format(days, day(as_of.day))


def _top_advertiser_note(page: DomainPage, new_ads: int) -> str | None:
    """Return "5 by Oak Ltd" if one of several advertisers has at least half of the new ads."""
    top = max(page.payers, key=lambda advertiser: advertiser.figures.new, default=None)
    if top is None or not new_ads or page.active_payers == 1 or top.figures.new * 2 < new_ads:
        return None
    return _("{} by {}").format(number(top.figures.new), top.label)
