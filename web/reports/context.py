"""Prepare a client report for its template: names, charts, captions and sentences.

The client, such as the owner of oak.example, reads what its rivals advertised in a period. A *row*
is one piece of news about a rival, which the author can untick. A domain's *facts* are its counts
of running ads, with a chart and sample ads.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import partial

from babel.lists import format_list

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.words import AD_KIND_LABELS
from ppcfetch.days import ARCHIVE_LAG, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import (
    LOCALE,
    _,
    day_in_pattern,
    isolate_bidi,
    name_days,
    number,
    sanitise_text,
)
from ppcfetch.news_kinds import NEWS, Kind
from ppcfetch.reports.changes import ReportRow, keys_of_offers, unconfirmed_keys
from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.dependencies import FALL, IDLE
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.unticked import key_of_ad
from web.rendering.facts import ShownFacts, axis_of_report, show_facts
from web.rendering.uncharted import Uncharted
from web.reports import dependencies
from web.reports.chapters import chapters_of
from web.reports.clauses import counted_dependencies, quoted_dependencies, row_clause
from web.reports.summary import describe_rivals_without_rows, key_of_figures, summarise

_MAX_QUOTE_LENGTH = 50


def content_context(report: CompetitorReport, *, in_form: bool = False) -> Mapping[str, object]:
    """Return the context of `reports/competitors.html`. `in_form` adds the author's fields."""
    options, period, client = report.options, report.options.period, report.options.client
    names = dict(report.names)
    names[client.name] = options.client_name or names.get(client.name) or client.unicode
    if options.rivals:
        default_title = _("{} and its rivals on Google")
    else:
        default_title = _("Google ads to {}")
    facts = _show_facts(report)
    ticked_ads = {}
    for domain, domain_facts in report.facts.items():
        ticked_ads[domain] = [
            ad for ad in domain_facts.ads if _key_of_ad(report, ad) not in report.left_out
        ]
    rows = [row for rival in report.ticked_changes for row in rival.rows]

    return {
        "in_form": in_form,
        "report_title": options.title or default_title.format(names[client.name]),
        "period_name": name_days(period.first, period.last),
        "names": names,
        "summary": summarise(report, facts),
        "chapters": chapters_of(report, ticked_ads, in_form=in_form),
        "rows": rows,
        "ticked_ads": ticked_ads,
        "without_rows": describe_rivals_without_rows(report, facts),
        "unconfirmed": len(unconfirmed_keys(report.all_changes).intersection(report.left_out)),
        "offers_of_unticked_rows": keys_of_offers(report.all_changes, options.unticked),
        **_comparison_context(report, facts),
        **_template_functions(report),
    }


def _comparison_context(
    report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]
) -> dict[str, object]:
    """Return the variables of the tables that compare the domains' figures and current offers."""
    client = report.options.client
    # The client comes first. A domain whose first check is unfinished has a provisional count
    # (`early_counts`), but no facts and no chart.
    with_figures = sorted([*facts, *report.early_counts], key=lambda domain: domain != client)
    # A shop is a domain's current offers. Shops follow the order of the facts; others come last.
    domain_order = list(dict.fromkeys([client, *facts]))
    positions = {domain: position for position, domain in enumerate(domain_order)}
    shops = sorted(report.shops, key=lambda shop: positions.get(shop.domain, len(positions)))
    idle_dependencies = {}
    for domain, shown in facts.items():
        if shown.facts.is_idle:
            idle_dependencies[domain] = shown.idle_dependency
    return {
        "facts": facts,
        "compared_facts": {domain: facts.get(domain) for domain in with_figures},
        "early_figures": {
            domain: Uncharted(count) for domain, count in report.early_counts.items()
        },
        "names_without_figures": _names_without_figures(report),
        "shops": shops,
        "idle_dependencies": idle_dependencies,
        "key_of_figures": key_of_figures(report),
        "has_figures": key_of_figures(report) not in report.left_out,
        "has_daily_counts": _mixes_averages_with_daily_counts(report, facts),
    }


def _template_functions(report: CompetitorReport) -> dict[str, object]:
    period = report.options.period
    return {
        "key_of_ad": partial(_key_of_ad, report),
        "caption": partial(_caption, period),
        "short_day": partial(_short_day, period),
        "split_around": _split_around,
        "format_list": partial(format_list, locale=LOCALE),
        "row_clause": row_clause,
        # These name the data that a part of the page relies on; see `dependencies`.
        "quoted_dependencies": quoted_dependencies,
        "counted_dependencies": counted_dependencies,
        "dependencies_of_rows": dependencies.of_rows,
        "offer_dependencies": partial(dependencies.of_offer, report),
        "ad_dependencies": partial(dependencies.of_ad, report),
        "use_dependencies": partial(dependencies.of_brand_use, report),
        "rivals_except": partial(dependencies.of_rivals_except, report),
    }


def _mixes_averages_with_daily_counts(
    report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]
) -> bool:
    """Return whether to explain that the table's averages differ from the counts in the news."""
    for rival in report.ticked_changes:
        shown = facts.get(rival.domain)
        if shown is not None and shown.facts.comparison.is_average and shown.chart.events:
            return True
    return False


def _key_of_ad(report: CompetitorReport, stored: StoredAd) -> str:
    """Return the key of an ad's checkbox.

    An ad that duplicates an unticked ad gets that ad's key, so that one tick brings back both.
    """
    own_key = key_of_ad(stored)
    return report.repeats.get(own_key, own_key)


def _show_facts(report: CompetitorReport) -> Mapping[DomainName, ShownFacts]:
    """Return the client's facts, and then those of the rivals with the most running ads.

    The facts do not say why a rival runs no ads, because the author may have unticked that row.
    """
    today = archive_day(report.made_at)
    axis = axis_of_report(report.options.period, today)
    stopped_rivals = set()
    for rival in report.all_changes:
        if any(_reports_stop(row) for row in rival.main_rows):
            stopped_rivals.add(rival.domain)

    shown_by_domain = {}
    for domain, facts in report.facts.items():
        shown = show_facts(facts, today, axis)
        # Mark only the period's events. Earlier marks get no label, and a client cannot open them.
        marks = [mark for mark in shown.chart.events if mark.day >= facts.period.first]
        # These keys let a shared link drop "down from 40" or "none since May" if it proves false.
        fall_dependency = idle_dependency = ""
        if shown.direction < 0:
            fall_dependency = f"{FALL}:{domain.name}"
        if shown.none_since:
            idle_dependency = f"{IDLE}:{domain.name}/{shown.none_since}/{facts.day}"
        shown = replace(
            shown,
            is_for_client=True,
            chart=replace(shown.chart, events=marks),
            fall_dependency=fall_dependency,
            idle_dependency=idle_dependency,
        )
        # `explanation` follows the count. Omit it where a row reports the stop.
        row_reports_stop = domain in stopped_rivals and facts.is_idle
        if row_reports_stop or not report.options.with_volume_changes:
            shown = replace(shown, explanation="")
        shown_by_domain[domain] = shown
    return shown_by_domain


def _reports_stop(row: ReportRow) -> bool:
    """Return whether a row says that a rival's ads stopped, or were removed by Google."""
    return row.is_takedown or row.label == NEWS[Kind.ADS_STOPPED].label


def _names_without_figures(report: CompetitorReport) -> Sequence[str]:
    """Return the names of the domains without facts, and how many more there are."""
    domains = (*report.compared, *report.unchecked_names)
    with_figures = {*report.facts, *report.early_counts}
    names = [domain.unicode for domain in domains if domain not in with_figures]
    # `unchecked` counts all unchecked domains, but only some are named or have an early count.
    unnamed_count = report.unchecked - len({*report.unchecked_names, *report.early_counts})
    if unnamed_count:
        names.append(_("{} more").format(number(unnamed_count)))
    return names


def _caption(period: ReportPeriod, stored: StoredAd, until: date) -> str:
    """Return a caption such as "“Spring Sale”, since 3 May", or with the ad's format as name.

    An edited ad shows its latest words, so the caption dates those apart from the ad itself.
    """
    ad = stored.ad
    if ad.first_shown is None or ad.last_shown is None:
        return AD_KIND_LABELS[ad.format]
    first, last = archive_day(ad.first_shown), archive_day(ad.last_shown)
    is_running = last >= until - ARCHIVE_LAG
    name = _name_in_caption(stored)
    first_day = _short_day(period, first)
    if first.year == last.year:
        last_day = _short_day(period, last)
    else:
        last_day = _day_with_year(last)

    if stored.content.edited_at:
        edit_day = _short_day(period, archive_day(stored.content.edited_at))
        version = _("{}, first seen in this version on {}.").format(name, edit_day)
        if is_running:
            lifetime = _("The ad itself began on {}").format(first_day)
        else:
            lifetime = _("The ad itself ran {} to {}").format(first_day, last_day)
        return f"{version} {lifetime}"
    if is_running:
        return _("{}, since {}").format(name, first_day)
    if first == last:
        return _("{}, on {}").format(name, first_day)
    return _("{}, {} to {}").format(name, first_day, last_day)


def _name_in_caption(stored: StoredAd) -> str:
    """Return the quoted headline of an image or video ad, or else the name of the ad's format."""
    headline = sanitise_text(stored.content.words.headline, _MAX_QUOTE_LENGTH)
    if headline and stored.content.picture and stored.ad.format is not AdFormat.TEXT:
        return f"“{isolate_bidi(headline)}”"
    return AD_KIND_LABELS[stored.ad.format]


def _short_day(period: ReportPeriod, day: date) -> str:
    """Format a day as "3 May", adding the year unless the day and the whole period share one."""
    if day.year == period.first.year == period.last.year:
        return day_in_pattern(day, "d MMM")
    return _day_with_year(day)


def _day_with_year(day: date) -> str:
    return day_in_pattern(day, "d MMM yy")


def _split_around(text: str, word: str) -> tuple[str, str, str]:
    """Return (before, match, after) for a brand word, ignoring case but not other spellings."""
    match = re.search(re.escape(word), text, re.IGNORECASE)
    if match is None:
        return text, "", ""
    return text[: match.start()], match[0], text[match.end() :]
