"""The words and shapes of a competitor report. They are for a client, who knows none of ours."""

import re
from collections.abc import Mapping, Sequence
from datetime import date
from functools import partial

from babel.dates import format_date
from babel.lists import format_list

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.words import KINDS
from ppcfetch.days import LAG, archive_day
from ppcfetch.domain_name import DomainName
from ppcfetch.reports.changes import Change, ChangeKind, keys_of_offers, unconfirmed_keys
from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.mention_rows import is_mention
from ppcfetch.reports.period import Period
from ppcfetch.words import LOCALE, _, isolate, number, plain, plural
from web.lists.overview import name_period
from web.rendering.facts import show_side_by_side, sum_up_rivals

_QUOTED = 50
_NAMED = 3
"""Rivals whose biggest change is among the first sentences."""


def words_of(report: CompetitorReport) -> Mapping[str, object]:
    """Return the values of `reports/competitors.html`."""
    brief, period = report.brief, report.brief.period
    usual = _("{} and its rivals on Google") if brief.rivals else _("Google ads to {}")
    names, client = dict(report.names), brief.client
    names[client.name] = brief.client_name or names.get(client.name) or client.unicode
    busy = {one.domain: one for one in report.changes}
    return {
        "report_title": brief.title or usual.format(names[client.name]),
        "names": names,
        "facts": show_side_by_side(report.facts, period.last, archive_day(report.made_at)),
        "chapters": {one: busy.get(one) for one in (*busy, *report.facts) if one != client},
        "uncounted": _uncounted(report),
        "caption": partial(_caption, period),
        "period_name": name_period(period),
        "rows": [one for rival in report.changes for one in (*rival.listed, *rival.further)],
        "unconfirmed": len(unconfirmed_keys(report.choices).intersection(report.left_out)),
        "offers_of_unticked_rows": keys_of_offers(report.choices, brief.unticked),
        "summary": _summary(report),
        "short_day": partial(_short_day, period),
        "around": _around,
        "in_a_row": partial(format_list, locale=LOCALE),
    }


def _summary(report: CompetitorReport) -> Sequence[str]:
    """Return the lead, the biggest change of each of the first rivals, and what is only counted."""
    edits, began = report.brief.edits, report.brief.period.first
    rows = [(rival.domain, one) for rival in report.changes for one in rival.listed]
    rows.sort(key=lambda pair: (not edits.is_lead(pair[1]), pair[1].place))
    biggest: dict[tuple[DomainName, bool], Change] = {}
    for domain, one in rows:
        is_removal = one.kind is ChangeKind.TAKEDOWN and (one.day or date.min) >= began
        if one.sentence or is_removal or edits.is_lead(one):
            biggest.setdefault((domain, is_mention(one)), one)
    rivals = list(dict.fromkeys(domain for domain, _is_mention in biggest))
    first = [
        edits.wording_of(one) or _tell(one, report.names[domain.name])
        for (domain, _is_mention), one in biggest.items()
        if domain in rivals[:_NAMED]
    ] or [_in_figures(report)]
    others, used = len(rivals[_NAMED:]), sum(bool(one.ads) for one in report.brand_uses)
    more = plural(others, "{} other rival changed its ads.", "{} other rivals changed their ads.")
    brand = plural(
        used, "Your brand was used by {} advertiser.", "Your brand was used by {} advertisers."
    )
    counted = " ".join(words for words, count in ((more, others), (brand, used)) if count)
    return [*first, counted] if counted else first


def _tell(row: Change, rival: str) -> str:
    if row.kind is ChangeKind.TAKEDOWN:
        return _("The ads of {} were removed from Google’s public archive.").format(isolate(rival))
    return row.sentence or f"{row.line}."


def _in_figures(report: CompetitorReport) -> str:
    """Return the first sentences of a report without a major change."""
    rivals = dict(report.facts)
    own = rivals.pop(report.brief.client, None)
    if summed := sum_up_rivals(list(rivals.values())):
        return summed
    if own is None or own.running_ads is None:
        return _("There are no figures for your site in this period.")
    running = plural(own.running_ads, "{} running ad", "{} running ads")
    return _("On {}, {} led to your site.").format(_short_day(own.period, own.day), running)


def _uncounted(report: CompetitorReport) -> Sequence[str]:
    """Return the names of the domains without facts, and how many more there are."""
    named = (*report.compared, *report.unchecked_names)
    names = [one.unicode for one in named if one not in report.facts]
    rest = report.unchecked - len(report.unchecked_names)
    return [*names, _("{} more").format(number(rest))] if rest else names


def _caption(period: Period, stored: StoredAd, until: date) -> str:
    """Return an ad's days, after its format or the headline that its picture hides."""
    ad = stored.ad
    if ad.first_shown is None or ad.last_shown is None:
        return KINDS[ad.format]
    first, last = archive_day(ad.first_shown), archive_day(ad.last_shown)
    ended = _("{}, on {}") if first == last else _("{}, {} to {}")
    words = _("{}, since {}") if last >= until - LAG else ended
    said = plain(stored.content.words.headline, _QUOTED)
    is_hidden = said and stored.content.picture and ad.format is not AdFormat.TEXT
    name = f"“{isolate(said)}”" if is_hidden else KINDS[ad.format]
    return words.format(name, _short_day(period, first), _short_day(period, last))


def _short_day(period: Period, day: date) -> str:
    pattern = "d MMM" if day.year == period.first.year == period.last.year else "d MMM yy"
    return str(format_date(day, pattern, locale=LOCALE))


def _around(text: str, word: str) -> tuple[str, str, str]:
    """Return a text split around a brand word. One in another spelling is not found."""
    found = re.search(re.escape(word), text, re.IGNORECASE)
    return (text[: found.start()], found[0], text[found.end() :]) if found else (text, "", "")
