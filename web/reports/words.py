"""The words and shapes of a competitor report. They are for a client, who knows none of ours."""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import partial

from babel.dates import format_date
from babel.lists import format_list

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.words import KINDS
from ppcfetch.days import LAG, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import NEWS
from ppcfetch.reporting.reports.brand_use import BrandUse
from ppcfetch.reporting.reports.changes import (
    Change,
    ChangeKind,
    keys_of_offers,
    unconfirmed_keys,
)
from ppcfetch.reporting.reports.competitor_report import CompetitorReport
from ppcfetch.reporting.reports.grounds import FALL, IDLE
from ppcfetch.reporting.reports.mention_rows import is_mention
from ppcfetch.reporting.reports.offers import Offer
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.unticked import key_of_ad
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.words.clause import Clause
from ppcfetch.words import LOCALE, _, isolate, number, plain, plural
from ppcfetch.words import day as format_day
from web.lists.overview import name_period
from web.rendering.facts import ShownFacts, axis_of_report, show_facts, tell_standout
from web.rendering.uncharted import Uncharted
from web.reports.chapters import chapters_of
from web.reports.clauses import (
    counted_grounds,
    frame_of,
    opening_grounds,
    quoted_grounds,
    tell_figures,
    tell_row,
)

_QUOTED = 50
_NAMED = 3
"""Rivals whose biggest change is among the first sentences."""


def words_of(report: CompetitorReport, *, in_form: bool = False) -> Mapping[str, object]:
    """Return the values of `reports/competitors.html`. `in_form` adds the author's fields."""
    brief, period = report.brief, report.brief.period
    usual = _("{} and its rivals on Google") if brief.rivals else _("Google ads to {}")
    names, client = dict(report.names), brief.client
    names[client.name] = brief.client_name or names.get(client.name) or client.unicode
    facts = _show_facts(report)
    counted = sorted([*facts, *report.early_counts], key=lambda domain: domain != client)
    ticked_ads = {
        domain: [one for one in own.ads if _key_of_ad(report, one) not in report.left_out]
        for domain, own in report.facts.items()
    }
    return {
        "in_form": in_form,
        "report_title": brief.title or usual.format(names[client.name]),
        "names": names,
        "facts": facts,
        "counted": {domain: facts.get(domain) for domain in counted},
        "uncharted": {domain: Uncharted(count) for domain, count in report.early_counts.items()},
        "shops": sorted(
            report.shops, key=lambda one: [client, *facts, one.domain].index(one.domain)
        ),
        "key_of_figures": _key_of_figures(report),
        "has_figures": _key_of_figures(report) not in report.left_out,
        "key_of_ad": partial(_key_of_ad, report),
        "ticked_ads": ticked_ads,
        "has_daily_counts": any(
            facts[rival.domain].facts.numbers.is_average and facts[rival.domain].chart.events
            for rival in report.changes
            if rival.domain in facts
        ),
        "idle": {
            domain: shown.idle_ground
            for domain, shown in facts.items()
            if shown.facts.running_ads == 0
        },
        "chapters": chapters_of(report, ticked_ads, in_form=in_form),
        "without_rows": _describe_rivals_without_rows(report, facts),
        "uncounted": _uncounted(report),
        "caption": partial(_caption, period),
        "period_name": name_period(period),
        "rows": [one for rival in report.changes for one in (*rival.listed, *rival.further)],
        "unconfirmed": len(unconfirmed_keys(report.choices).intersection(report.left_out)),
        "offers_of_unticked_rows": keys_of_offers(report.choices, brief.unticked),
        "summary": _summary(report, facts),
        "short_day": partial(_short_day, period),
        "around": _around,
        "in_a_row": partial(format_list, locale=LOCALE),
        "frame_of": frame_of,
        "quoted_grounds": quoted_grounds,
        "counted_grounds": counted_grounds,
        "grounds_of_rows": _grounds_of_rows,
        "grounds_of_offer": partial(_grounds_of_offer, report),
        "grounds_of_ad": partial(_grounds_of_ad, report),
        "grounds_of_use": partial(_grounds_of_use, report),
        "rivals_except": lambda shown: " ".join(_rivals_except(report, shown)),
    }


def _grounds_of_rows(domain: DomainName, rows: Iterable[Change]) -> str:
    every = (ground for row in rows for ground in opening_grounds(domain, row))
    return " ".join(dict.fromkeys((domain.name, *every)))


def _grounds_of_example(domain: DomainName, row: Change, words: str) -> str:
    """An ad or an offer rests on the phrases of a row that it shows. An ending denies neither."""
    shown = () if row.under else quoted_grounds(row, words)
    opening = () if row.kind is ChangeKind.ENDED_OFFER else opening_grounds(domain, row)
    return " ".join(shown or opening or [domain.name])


def _grounds_of_offer(report: CompetitorReport, offer: Offer) -> str:
    """An offer in the table goes with the row that tells of it, since its price may be misread."""
    return " ".join(
        _grounds_of_example(own.domain, row, offer.headline)
        for own in report.choices
        if own.domain == offer.domain
        for top in (*own.listed, *own.further)
        for row in top.under or (top,)
        if list(row.topics) == [offer.topic]
    )


def _grounds_of_ad(report: CompetitorReport, stored: StoredAd) -> str:
    """An ad that illustrates a row goes with that row."""
    key = stored.domain.name, stored.ad.advertiser_id, stored.ad.creative_id
    rows = ((own, row) for own in report.changes for row in own.listed if row.ad_key == key)
    headline = plain(stored.content.words.headline)
    return " ".join(_grounds_of_example(own.domain, row, headline) for own, row in rows)


def _grounds_of_use(report: CompetitorReport, use: BrandUse) -> list[str]:
    rivals = [one for one in _rivals_except(report, ()) if one == use.target]
    return [f"use:{use.target}", *rivals]


def _rivals_except(report: CompetitorReport, shown: Collection[DomainName]) -> list[str]:
    return [one.name for one in report.brief.rivals or () if one not in shown]


def _key_of_figures(report: CompetitorReport) -> str:
    return f"{report.brief.client.name}/figures"


def _key_of_ad(report: CompetitorReport, stored: StoredAd) -> str:
    """An ad that repeats an unticked one has that ad's box, so that one tick lets both in again."""
    return report.repeats.get(key_of_ad(stored), key_of_ad(stored))


def _show_facts(report: CompetitorReport) -> Mapping[DomainName, ShownFacts]:
    """Return the client's facts, and then those of the rivals with the most running ads.

    Charts mark only the period's events, since a client cannot open a mark without a label.
    Why a rival runs no ads is left to its row, which the author may have unticked.
    """
    today = archive_day(report.made_at)
    axis, shown = axis_of_report(report.brief.period, today), {}
    told = {own.domain for own in report.choices if any(map(_is_ending, own.listed))}
    for domain, facts in report.facts.items():
        one = show_facts(facts, today, axis)
        since = one.none_since
        marks = [mark for mark in one.chart.events if mark.day >= facts.period.first]
        one = replace(
            one,
            chart=replace(one.chart, events=marks),
            fall_ground=f"{FALL}:{domain.name}" if one.direction < 0 else "",
            idle_ground=f"{IDLE}:{domain.name}/{since}/{facts.day}" if since else "",
        )
        is_told = domain in told and facts.running_ads == 0
        shown[domain] = replace(one, rest="") if is_told or not report.brief.with_acts else one
    return shown


def _is_ending(row: Change) -> bool:
    return row.kind is ChangeKind.TAKEDOWN or row.label == NEWS[Kind.ADS_STOPPED].label


def _summary(
    report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]
) -> Sequence[Sequence[Clause]]:
    """Return the lead, the biggest change of each of the first rivals, and what is only counted."""
    edits, began = report.brief.edits, report.brief.period.first
    rows = [(rival.domain, one) for rival in report.changes for one in rival.listed]
    rows.sort(key=lambda pair: (not edits.is_lead(pair[1]), pair[1].place))
    biggest: dict[tuple[DomainName, bool], Change] = {}
    for domain, one in rows:
        is_removal = one.kind is ChangeKind.TAKEDOWN and (one.day or date.min) >= began
        if (one.sentence and not one.is_only_listed) or is_removal or edits.is_lead(one):
            biggest.setdefault((domain, is_mention(one)), one)
    rivals = list(dict.fromkeys(domain for domain, _is_mention in biggest))
    first = [
        tell_row(domain, one, edits.wording_of(one))
        for (domain, _is_mention), one in biggest.items()
        if domain in rivals[:_NAMED]
    ]
    if not first and _key_of_figures(report) not in report.left_out:
        first = [_in_figures(report, facts)]
    others, used = rivals[_NAMED:], [one for one in report.brand_uses if one.ads]
    more = (
        plural(
            len(others), "{} other rival changed its ads.", "{} other rivals changed their ads."
        ),
        [
            ground
            for (domain, _is_mention), row in biggest.items()
            if domain in others
            for ground in opening_grounds(domain, row)
        ],
    )
    brand = (
        plural(
            len(used),
            "Your brand was used by {} advertiser.",
            "Your brand was used by {} advertisers.",
        ),
        [ground for one in used for ground in _grounds_of_use(report, one)],
    )
    counted = [
        Clause((words,), grounds)
        for (words, grounds), members in ((more, others), (brand, used))
        if members
    ]
    return [*([one] for one in first), *filter(None, [counted])]


def _in_figures(report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]) -> Clause:
    """Return the figures of the rival that stands out, or else the client's.

    A rival with an unticked row is passed over, since its figures may tell the same story.
    """
    client, source = report.brief.client, _("Our source is Google’s public archive.")
    passed_over = {client} | {
        rival.domain
        for rival in report.choices
        if any(row.key in report.left_out for row in rival.listed)
    }
    rivals = {domain: shown for domain, shown in facts.items() if domain not in passed_over}
    if report.brief.with_acts and (standout := tell_standout(rivals, report.names)):
        domain, sentence = standout
        told = tell_figures(f"{sentence} {source}", facts[domain])
        return replace(told, grounds=[domain.name, *told.grounds])
    if early := report.early_counts.get(client):
        ads = plural(early.ads, "{} running ad", "{} running ads")
        ads = ads if early.is_exact else _("at least {}").format(ads)
        sentence = _("Your site had {} on {}.").format(ads, format_day(early.day))
        return Clause((f"{sentence} {source}",))
    own = facts.get(client)
    if own is None or not own.figure:
        return Clause((_("There are no figures for your site in this period."),))
    sentence = _("Your site had {}.") if own.dated else _("Your site has {}.")
    return tell_figures(f"{sentence.format(own.phrase)} {source}", own)


def _describe_rivals_without_rows(
    report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]
) -> Mapping[DomainName, Clause]:
    """Return a sentence for each rival that has no row. It tells nothing that was unticked."""
    told = {rival.domain for rival in report.changes if rival.listed}
    changed = {rival.domain for rival in report.choices}
    sentences = {}
    for domain in facts.keys() - told - {report.brief.client}:
        shown, name = facts[domain], isolate(report.names[domain.name])
        numbers = shown.facts.numbers
        if numbers.ads is None or numbers.is_outdated:
            words = _("We have no figures for {} in this period.").format(name)
        elif domain not in changed and _key_of_figures(report) not in report.left_out:
            words = _("{} had {}.").format(name, shown.phrase) + (
                shown.formats and f" {shown.formats}"
            )
        elif numbers.ads or shown.facts.ads or shown.facts.unread_ads:
            words = _("{} advertised in this period.").format(name)
        else:
            words = _("We have no ads of {} to show.").format(name)
        sentences[domain] = tell_figures(words, shown)
    return sentences


def _uncounted(report: CompetitorReport) -> Sequence[str]:
    """Return the names of the domains without facts, and how many more there are."""
    named = (*report.compared, *report.unchecked_names)
    counted = {*report.facts, *report.early_counts}
    names = [domain.unicode for domain in named if domain not in counted]
    rest = report.unchecked - len({*report.unchecked_names, *report.early_counts})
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
    years = period if first.year == last.year else Period(first, last)  # Both days get a year.
    return words.format(name, _short_day(period, first), _short_day(years, last))


def _short_day(period: Period, day: date) -> str:
    pattern = "d MMM" if day.year == period.first.year == period.last.year else "d MMM yy"
    return str(format_date(day, pattern, locale=LOCALE))


def _around(text: str, word: str) -> tuple[str, str, str]:
    """Return a text split around a brand word. One in another spelling is not found."""
    found = re.search(re.escape(word), text, re.IGNORECASE)
    return (text[: found.start()], found[0], text[found.end() :]) if found else (text, "", "")
