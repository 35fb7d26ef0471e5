"""The words and shapes of a competitor report. They are for a client, who knows none of ours."""

import re
from collections.abc import Mapping, Sequence
from datetime import date
from functools import partial

from babel.dates import format_date
from babel.lists import format_list

from ppcfetch.reports.changes import ChangeKind, unconfirmed_keys
from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.period import Period
from ppcfetch.words import LOCALE, _, isolate, plural
from web.lists.overview import name_period
from web.rendering.charts import sparkline

_NAMED = 4
"""Further rivals that the first sentences name."""


def words_of(report: CompetitorReport) -> Mapping[str, object]:
    """Return the values of `reports/competitors.html`."""
    brief, period = report.brief, report.brief.period
    usual = _("{} and its rivals on Google") if brief.rivals else _("Google ads to {}")
    return {
        "report_title": brief.title
        or usual.format(
            brief.client_name or report.names.get(brief.client.name) or brief.client.unicode
        ),
        "period_name": name_period(period),
        "rows": [one for rival in report.changes for one in (*rival.listed, *rival.further)],
        "unconfirmed": len(unconfirmed_keys(report.choices).intersection(report.left_out)),
        "unsure": [
            one.domain for one in report.choices if all(row.is_doubted for row in one.listed)
        ],
        "summary": _summary(report),
        "sparkline": partial(sparkline, period=period),
        "short_day": partial(_short_day, period),
        "around": _around,
        "in_a_row": partial(format_list, locale=LOCALE),
    }


def _summary(report: CompetitorReport) -> Sequence[str]:
    period = report.brief.period
    removed = sum(
        first.kind is ChangeKind.TAKEDOWN and (first.day or date.min) >= period.first
        for first in (one.listed[0] for one in report.changes if one.listed)
    )
    moves = [one for rival in report.changes for one in rival.listed if one.sentence]
    biggest = min(moves, key=lambda one: one.place, default=None)
    busy = [rival for rival in report.changes if any(one.sentence for one in rival.listed)]
    used = sum(bool(one.ads) for one in report.brand_uses)
    gone = plural(
        removed, "The ads of {} rival were removed.", "The ads of {} rivals were removed."
    )
    brand = plural(
        used, "Your brand was used by {} advertiser.", "Your brand was used by {} advertisers."
    )
    others = [report.names[one.domain.name] for one in busy if biggest not in one.listed]
    sentences = [
        biggest.sentence if biggest else "",
        _others_moved(others),
        gone if removed else "",
        brand if used else "",
    ]
    return [one for one in sentences if one] or [_own_ads(report)]


def _others_moved(names: Sequence[str]) -> str:
    if len(names) > _NAMED:
        return plural(
            len(names), "{} other rival changed its ads.", "{} other rivals changed their ads."
        )
    said = format_list(list(map(isolate, names)), locale=LOCALE)
    return _("There is also news of {}.").format(said) if names else ""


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
