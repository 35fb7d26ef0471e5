"""The words and shapes of a competitor report. They are for a client, who knows none of ours."""

import re
from collections.abc import Mapping, Sequence
from datetime import date
from functools import partial

from babel.dates import format_date
from babel.lists import format_list

from ppcfetch.catalogue.wordings import changes
from ppcfetch.reports.changes import ChangeKind
from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.period import Period
from ppcfetch.words import LOCALE, _, plural
from web.lists.overview import name_period
from web.rendering.charts import offer_bars, sparkline

_LABELS = {
    ChangeKind.TAKEDOWN: _("Ads removed"),
    ChangeKind.ADS_BACK: _("Ads are back"),
    ChangeKind.PRICE_CUT: _("Price cut"),
    ChangeKind.BIGGER_DISCOUNT: _("Bigger discount"),
    ChangeKind.PRICE_RISE: _("Price rise"),
    ChangeKind.SMALLER_DISCOUNT: _("Smaller discount"),
    ChangeKind.CHANGED_OFFER: _("Offer changed"),
    ChangeKind.NEW_OFFER: _("New offer"),
    ChangeKind.CHANGED_HEADLINE: _("Message changed"),
    ChangeKind.NEW_HEADLINE: _("New message"),
    ChangeKind.ENDED_OFFER: _("Offer ended"),
    ChangeKind.NEW_ADVERTISER: _("New advertiser"),
    ChangeKind.ENDED_HEADLINE: _("Message ended"),
    ChangeKind.RUNNING_OFFER: _("Still running"),
}


def words_of(report: CompetitorReport) -> Mapping[str, object]:
    """Return the values of `reports/competitors.html`."""
    brief, period = report.brief, report.brief.period
    usual = _("{} and its rivals on Google") if brief.rivals else _("Google ads to {}")
    return {
        "report_title": brief.title or usual.format(brief.client_name or brief.client.unicode),
        "period_name": name_period(period),
        "summary": _summary(report),
        "labels": _LABELS,
        "change_kinds": ChangeKind,
        "sparkline": partial(sparkline, period=period),
        "offer_bars": partial(offer_bars, period=period),
        "changes": changes,
        "short_day": partial(_short_day, period),
        "around": _around,
        "in_a_row": partial(format_list, locale=LOCALE),
    }


def _summary(report: CompetitorReport) -> Sequence[str]:
    counts, period = report.counts, report.brief.period
    raised = counts[ChangeKind.BIGGER_DISCOUNT]
    offers, cuts = counts[ChangeKind.NEW_OFFER], counts[ChangeKind.PRICE_CUT]
    rises, headlines = counts[ChangeKind.PRICE_RISE], counts[ChangeKind.NEW_HEADLINE]
    altered = counts[ChangeKind.SMALLER_DISCOUNT] + counts[ChangeKind.CHANGED_OFFER]
    ended = counts[ChangeKind.ENDED_OFFER]
    did = [
        offers and plural(offers, "launched {} offer", "launched {} offers"),
        cuts and plural(cuts, "cut {} price", "cut {} prices"),
        raised and plural(raised, "increased {} discount", "increased {} discounts"),
        rises and plural(rises, "raised {} price", "raised {} prices"),
        altered and plural(altered, "changed {} offer", "changed {} offers"),
    ]
    lesser = [
        headlines and plural(headlines, "tried {} new message", "tried {} new messages"),
        ended and plural(ended, "ended {} offer", "ended {} offers"),
    ]
    said = [one for one in did if one] or [one for one in lesser if one]
    removed = sum(
        first.kind is ChangeKind.TAKEDOWN and (first.day or date.min) >= period.first
        for first in (one.listed[0] for one in report.changes if one.listed)
    )
    moves = [one for rival in report.changes for one in rival.listed if one.sentence]
    biggest = min(moves, key=lambda one: one.place, default=None)
    is_only = len(moves) == counts.total() == 1
    used = sum(bool(one.ads) for one in report.brand_uses)
    gone = plural(
        removed, "The ads of {} rival were removed.", "The ads of {} rivals were removed."
    )
    brand = plural(
        used, "Your brand was used by {} advertiser.", "Your brand was used by {} advertisers."
    )
    in_all = _("In all, your rivals {}.") if biggest else _("Your rivals {}.")
    sentences = [
        biggest.sentence if biggest else "",
        in_all.format(format_list(said, locale=LOCALE)) if said and not is_only else "",
        gone if removed else "",
        brand if used else "",
    ]
    return [one for one in sentences if one] or [_own_ads(report)]


def _own_ads(report: CompetitorReport) -> str:
    own = report.compared.get(report.brief.client)
    if own is None:
        return _("There are no figures for your site in this period.")
    active = plural(own.trend.active, "{} active ad", "{} active ads")
    return _("At the end of the period, {} led to your site.").format(active)


def _short_day(period: Period, day: date) -> str:
    pattern = "d MMM" if day.year == period.first.year == period.last.year else "d MMM yy"
    return str(format_date(day, pattern, locale=LOCALE))


def _around(text: str, word: str) -> tuple[str, str, str]:
    """Return a text split around a brand word. One in another spelling is not found."""
    found = re.search(re.escape(word), text, re.IGNORECASE)
    return (text[: found.start()], found[0], text[found.end() :]) if found else (text, "", "")
