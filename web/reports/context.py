"""Build the template context of a client report: summary, captions and sentences without jargon.

A row is one piece of news about a rival, which the author can untick, and facts are a domain's ad
counts and sample ads. Each part of the page lists its dependencies, the keys of the data that it
relies on (`event:12`), so that it can be removed from a shared report if that data is withdrawn.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import partial

from babel.dates import format_date
from babel.lists import format_list

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.words import AD_KIND_LABELS
from ppcfetch.days import ARCHIVE_LAG, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import LOCALE, _, isolate_bidi, number, plural, sanitise_text
from ppcfetch.formatting import day as format_day
from ppcfetch.news.sentences.clause import Clause
from ppcfetch.news_kinds import NEWS, Kind
from ppcfetch.reports.brand_use import BrandUse
from ppcfetch.reports.changes import RivalChange, keys_of_offers, unconfirmed_keys
from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.dependencies import FALL, IDLE
from ppcfetch.reports.mention_rows import is_mention
from ppcfetch.reports.offers import Offer
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.unticked import key_of_ad
from web.lists.overview import name_period
from web.rendering.facts import ShownFacts, axis_of_report, describe_top_rival, show_facts
from web.rendering.uncharted import Uncharted
from web.reports.chapters import chapters_of
from web.reports.clauses import (
    counted_dependencies,
    figures_clause,
    opening_dependencies,
    quoted_dependencies,
    row_clause,
    summary_clause,
)

_MAX_QUOTE_LENGTH = 50
_MAX_SUMMARY_RIVALS = 3
"""The summary describes the biggest change of this many rivals."""


def content_context(report: CompetitorReport, *, in_form: bool = False) -> Mapping[str, object]:
    """Return the context of `reports/competitors.html`. `in_form` adds the author's fields."""
    options, period = report.options, report.options.period
    default_title = _("{} and its rivals on Google") if options.rivals else _("Google ads to {}")
    names, client = dict(report.names), options.client
    names[client.name] = options.client_name or names.get(client.name) or client.unicode
    facts = _show_facts(report)
    counted = sorted([*facts, *report.early_counts], key=lambda domain: domain != client)
    ticked_ads = {
        domain: [ad for ad in entry.ads if _key_of_ad(report, ad) not in report.left_out]
        for domain, entry in report.facts.items()
    }
    return {
        "in_form": in_form,
        "report_title": options.title or default_title.format(names[client.name]),
        "names": names,
        "facts": facts,
        "counted": {domain: facts.get(domain) for domain in counted},
        "uncharted": {domain: Uncharted(count) for domain, count in report.early_counts.items()},
        "shops": sorted(
            report.shops, key=lambda shop: [client, *facts, shop.domain].index(shop.domain)
        ),
        "key_of_figures": _key_of_figures(report),
        "has_figures": _key_of_figures(report) not in report.left_out,
        "key_of_ad": partial(_key_of_ad, report),
        "ticked_ads": ticked_ads,
        # Whether to explain that the table's averages differ from the daily counts in the news.
        "has_daily_counts": any(
            facts[rival.domain].facts.numbers.is_average and facts[rival.domain].chart.events
            for rival in report.changes
            if rival.domain in facts
        ),
        "idle": {
            domain: shown.idle_dependency for domain, shown in facts.items() if shown.facts.is_idle
        },
        "chapters": chapters_of(report, ticked_ads, in_form=in_form),
        "without_rows": _describe_rivals_without_rows(report, facts),
        "uncounted": _uncounted_names(report),
        "caption": partial(_caption, period),
        "period_name": name_period(period),
        "rows": [row for rival in report.changes for row in (*rival.listed, *rival.further)],
        "unconfirmed": len(unconfirmed_keys(report.choices).intersection(report.left_out)),
        "offers_of_unticked_rows": keys_of_offers(report.choices, options.unticked),
        "summary": _summary(report, facts),
        # Functions that the template calls: first for formatting, then to list dependencies.
        "short_day": partial(_short_day, period),
        "around": _split_around,
        "in_a_row": partial(format_list, locale=LOCALE),
        "frame_of": row_clause,
        "quoted_dependencies": quoted_dependencies,
        "counted_dependencies": counted_dependencies,
        "dependencies_of_rows": _dependencies_of_rows,
        "offer_dependencies": partial(_offer_dependencies, report),
        "ad_dependencies": partial(_ad_dependencies, report),
        "use_dependencies": partial(_use_dependencies, report),
        "rivals_except": lambda shown: " ".join(_rivals_except(report, shown)),
    }


def _dependencies_of_rows(domain: DomainName, rows: Iterable[RivalChange]) -> str:
    keys = (key for row in rows for key in opening_dependencies(domain, row))
    return " ".join(dict.fromkeys((domain.name, *keys)))


def _example_dependencies(domain: DomainName, row: RivalChange, words: str) -> str:
    """Return what an ad or offer depends on: the row's phrases in it, or else the opening claim.

    An offer's ending is no dependency, since withdrawing the ending leaves the example true.
    """
    quoted = () if row.under else quoted_dependencies(row, words)
    opening = () if row.is_ended_offer else opening_dependencies(domain, row)
    return " ".join(quoted or opening or [domain.name])


def _offer_dependencies(report: CompetitorReport, offer: Offer) -> str:
    """Tie an offer in the table to the rows that report it, since its price may be misread."""
    return " ".join(
        _example_dependencies(rival.domain, row, offer.headline)
        for rival in report.choices
        if rival.domain == offer.domain
        for parent in (*rival.listed, *rival.further)
        for row in parent.under or (parent,)
        if list(row.topics) == [offer.topic]
    )


def _ad_dependencies(report: CompetitorReport, stored: StoredAd) -> str:
    """Return the dependencies that an ad takes from the rows that it illustrates."""
    key = stored.domain.name, stored.ad.advertiser_id, stored.ad.creative_id
    rows = ((rival, row) for rival in report.changes for row in rival.listed if row.ad_key == key)
    headline = sanitise_text(stored.content.words.headline)
    return " ".join(_example_dependencies(rival.domain, row, headline) for rival, row in rows)


def _use_dependencies(report: CompetitorReport, use: BrandUse) -> list[str]:
    rivals = [rival for rival in _rivals_except(report, ()) if rival == use.target]
    return [f"use:{use.target}", *rivals]


def _rivals_except(report: CompetitorReport, shown: Collection[DomainName]) -> list[str]:
    return [rival.name for rival in report.options.rivals or () if rival not in shown]


def _key_of_figures(report: CompetitorReport) -> str:
    return f"{report.options.client.name}/figures"


def _key_of_ad(report: CompetitorReport, stored: StoredAd) -> str:
    """Return an ad's checkbox key. Duplicates share an unticked ad's, so one tick restores all."""
    return report.repeats.get(key_of_ad(stored), key_of_ad(stored))


def _show_facts(report: CompetitorReport) -> Mapping[DomainName, ShownFacts]:
    """Return the client's facts, and then those of the rivals with the most running ads.

    Charts mark only the period's events, since a client cannot open a mark without a label.
    Why a rival runs no ads is left to its row, which the author may have unticked.
    """
    today = archive_day(report.made_at)
    axis = axis_of_report(report.options.period, today)
    displays = {}
    with_ending = {rival.domain for rival in report.choices if any(map(_is_ending, rival.listed))}
    for domain, facts in report.facts.items():
        display = show_facts(facts, today, axis)
        since = display.none_since
        marks = [mark for mark in display.chart.events if mark.day >= facts.period.first]
        display = replace(
            display,
            is_for_client=True,
            chart=replace(display.chart, events=marks),
            fall_dependency=f"{FALL}:{domain.name}" if display.direction < 0 else "",
            idle_dependency=f"{IDLE}:{domain.name}/{since}/{facts.day}" if since else "",
        )
        # `rest` is the sentence after the count. Omit it where a row reports the stop.
        is_explained = domain in with_ending and facts.is_idle
        if is_explained or not report.options.with_volume_changes:
            display = replace(display, rest="")
        displays[domain] = display
    return displays


def _is_ending(row: RivalChange) -> bool:
    return row.is_takedown or row.label == NEWS[Kind.ADS_STOPPED].label


def _summary(
    report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]
) -> Sequence[Sequence[Clause]]:
    """Return the summary's paragraphs: the top rivals' biggest changes, then counts of the rest."""
    top_rows = _top_rows(report)
    rivals = list(dict.fromkeys(domain for domain, _row in top_rows))
    described = rivals[:_MAX_SUMMARY_RIVALS]
    paragraphs = [
        [summary_clause(domain, row, report.options.edits.wording_of(row))]
        for domain, row in top_rows
        if domain in described
    ]
    if not paragraphs and _key_of_figures(report) not in report.left_out:
        paragraphs = [[_summarise_figures(report, facts)]]
    other_rows = [(domain, row) for domain, row in top_rows if domain not in described]
    counts = _count_clauses(report, other_rows)
    return [*paragraphs, counts] if counts else paragraphs


def _top_rows(report: CompetitorReport) -> list[tuple[DomainName, RivalChange]]:
    """Return each rival's top change and its top mention of the client, the lead first."""
    edits, began = report.options.edits, report.options.period.first
    rows = [(rival.domain, row) for rival in report.changes for row in rival.listed]
    rows.sort(key=lambda pair: (not edits.is_lead(pair[1]), pair[1].place))
    top_rows: dict[tuple[DomainName, bool], tuple[DomainName, RivalChange]] = {}
    for domain, row in rows:
        is_removal = row.is_takedown and (row.day or date.min) >= began
        if (row.sentence and not row.is_only_listed) or is_removal or edits.is_lead(row):
            top_rows.setdefault((domain, is_mention(row)), (domain, row))
    return list(top_rows.values())


def _count_clauses(
    report: CompetitorReport, other_rows: Sequence[tuple[DomainName, RivalChange]]
) -> list[Clause]:
    """Return the sentences that count the rivals of `other_rows`, and the uses of the brand."""
    counts = []
    if other_rows:
        rivals = {domain for domain, _row in other_rows}
        words = plural(
            len(rivals), "{} other rival changed its ads.", "{} other rivals changed their ads."
        )
        keys = [key for domain, row in other_rows for key in opening_dependencies(domain, row)]
        counts.append(Clause((words,), keys))
    uses = [use for use in report.brand_uses if use.ads]
    if uses:
        words = plural(
            len(uses),
            "Your brand was used by {} advertiser.",
            "Your brand was used by {} advertisers.",
        )
        keys = [key for use in uses for key in _use_dependencies(report, use)]
        counts.append(Clause((words,), keys))
    return counts


def _summarise_figures(report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]) -> Clause:
    """Return the figures of the rival that stands out, or else the client's.

    A rival with an unticked row is passed over, since its figures may tell the same story.
    """
    client, source = report.options.client, _("Our source is Google’s public archive.")
    passed_over = {client} | {
        rival.domain
        for rival in report.choices
        if any(row.key in report.left_out for row in rival.listed)
    }
    rivals = {domain: shown for domain, shown in facts.items() if domain not in passed_over}
    if report.options.with_volume_changes and (
        standout := describe_top_rival(rivals, report.names)
    ):
        domain, sentence = standout
        clause = figures_clause(f"{sentence} {source}", facts[domain])
        return replace(clause, dependencies=[domain.name, *clause.dependencies])
    if early := report.early_counts.get(client):
        ads = plural(early.ads, "{} running ad", "{} running ads")
        ads = ads if early.is_exact else _("at least {}").format(ads)
        sentence = _("Your site had {} on {}.").format(ads, format_day(early.day))
        return Clause((f"{sentence} {source}",))
    client_facts = facts.get(client)
    if client_facts is None or not client_facts.figure:
        return Clause((_("There are no figures for your site in this period."),))
    sentence = _("Your site had {}.") if client_facts.dated else _("Your site has {}.")
    return figures_clause(f"{sentence.format(client_facts.phrase)} {source}", client_facts)


def _describe_rivals_without_rows(
    report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]
) -> Mapping[DomainName, Clause]:
    """Return a sentence for each rival that has no row. It reveals nothing that was unticked."""
    with_rows = {rival.domain for rival in report.changes if rival.listed}
    changed = {rival.domain for rival in report.choices}
    sentences = {}
    for domain in facts.keys() - with_rows - {report.options.client}:
        shown, name = facts[domain], isolate_bidi(report.names[domain.name])
        numbers = shown.facts.numbers
        if numbers.ads is None or numbers.is_outdated:
            words = _("We have no figures for {} in this period.").format(name)
        elif domain not in changed and _key_of_figures(report) not in report.left_out:
            words = _("{} had {}.").format(name, shown.phrase)
            if shown.formats:
                words += f" {shown.formats}"
        elif numbers.ads or shown.facts.ads or shown.facts.unread_ads:
            words = _("{} advertised in this period.").format(name)
        else:
            words = _("We have no ads of {} to show.").format(name)
        sentences[domain] = figures_clause(words, shown)
    return sentences


def _uncounted_names(report: CompetitorReport) -> Sequence[str]:
    """Return the names of the domains without facts, and how many more there are."""
    domains = (*report.compared, *report.unchecked_names)
    counted = {*report.facts, *report.early_counts}
    names = [domain.unicode for domain in domains if domain not in counted]
    unnamed = report.unchecked - len({*report.unchecked_names, *report.early_counts})
    return [*names, _("{} more").format(number(unnamed))] if unnamed else names


def _caption(period: ReportPeriod, stored: StoredAd, until: date) -> str:
    """Return a caption such as "“Spring Sale”, since 3 May", or with the ad's format as name.

    An edited ad shows its latest words, so the caption dates those apart from the ad itself.
    """
    ad = stored.ad
    if ad.first_shown is None or ad.last_shown is None:
        return AD_KIND_LABELS[ad.format]
    first, last = archive_day(ad.first_shown), archive_day(ad.last_shown)
    is_running = last >= until - ARCHIVE_LAG
    headline = sanitise_text(stored.content.words.headline, _MAX_QUOTE_LENGTH)
    is_picture_ad = stored.content.picture and ad.format is not AdFormat.TEXT
    name = (
        f"“{isolate_bidi(headline)}”" if headline and is_picture_ad else AD_KIND_LABELS[ad.format]
    )
    # If the years differ, both days get a year.
    last_period = period if first.year == last.year else ReportPeriod(first, last)
    days = _short_day(period, first), _short_day(last_period, last)
    if edited_at := stored.content.edited_at:
        edit = _("{}, first seen in this version on {}.")
        run = _("The ad itself began on {}") if is_running else _("The ad itself ran {} to {}")
        return (
            f"{edit.format(name, _short_day(period, archive_day(edited_at)))} {run.format(*days)}"
        )
    ended = _("{}, on {}") if first == last else _("{}, {} to {}")
    return (_("{}, since {}") if is_running else ended).format(name, *days)


def _short_day(period: ReportPeriod, day: date) -> str:
    pattern = "d MMM" if day.year == period.first.year == period.last.year else "d MMM yy"
    return str(format_date(day, pattern, locale=LOCALE))


def _split_around(text: str, word: str) -> tuple[str, str, str]:
    """Return (before, match, after) for a brand word, ignoring case but not other spellings."""
    match = re.search(re.escape(word), text, re.IGNORECASE)
    return (text[: match.start()], match[0], text[match.end() :]) if match else (text, "", "")
