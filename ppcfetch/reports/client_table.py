"""Build the short table that an agency hands to a client: one row for the client and each rival.

Oak's own spreadsheet loads last week's table every Monday, and nobody at the agency reads it first.
So it names only the rivals that reports to Oak name, and hides what they hide; see
`hidden_domains`. Each cell says in plain words what is a minimum, or unknown.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date

from sqlalchemy import Connection

from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, day_in_words, number
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.roles import Role, Roles, read_roles
from ppcfetch.reports.edits import without_hidden_names
from ppcfetch.reports.hidden_domains import HiddenDomains
from ppcfetch.reports.named_rivals import read_named_rivals
from ppcfetch.reports.offer_coverage import OfferCoverage, read_offer_coverage
from ppcfetch.reports.overview import compared_domains
from ppcfetch.reports.period import DAY
from ppcfetch.reports.period_changes import PeriodChanges, read_changes_for_client
from ppcfetch.reports.period_counts import PeriodCounts, read_period_counts
from ppcfetch.reports.period_texts import read_main_offer_texts
from ppcfetch.reports.redaction import redact_stored_page
from ppcfetch.reports.report import MAX_COMPARED, ReportOptions
from ppcfetch.reports.saved_form import read_presets
from ppcfetch.watches.known_days import read_known_days

HEADINGS = (
    _("Company"),
    _("Domain"),
    _("Role"),
    _("From"),
    _("To"),
    _("Running ads before"),
    _("Running ads after"),
    _("Main offers"),
    _("Changes"),
    _("Warnings"),
)
_UNKNOWN = _("unknown")
_NONE = _("none found")


def read_client_table(
    connection: Connection, options: ReportOptions, *, is_over: bool
) -> list[Sequence[object]]:
    """Return the cells of each row, in the order of `HEADINGS`. `options.rivals` is ignored."""
    client, period, author = options.client, options.period, options.user_id
    rivals = read_roles(connection, options.list_id).rivals
    named_rivals = read_named_rivals(connection, options.list_id, client, author)
    if named_rivals is not None:
        rivals = [rival for rival in rivals if rival.name in named_rivals]
    roles, domains = Roles([client], rivals), [client, *rivals]
    hidden = HiddenDomains(connection, replace(options, rivals=rivals))

    names = _read_names(connection, options, domains)
    counts = read_period_counts(connection, domains, period, is_over=is_over)
    offers = read_main_offer_texts(connection, roles, period, author)
    known_days = read_known_days(connection, names, period.first, period.last)
    changes = read_changes_for_client(
        connection, roles, hidden, names, is_over=is_over, known_days=known_days
    )
    coverages = read_offer_coverage(connection, compared_domains(roles), period, known_days)
    warnings = {}
    for warning in known_days.warnings:
        for name in warning.domains:
            warnings[name] = warning.describe(name, names[name])

    change_texts = []
    for domain in domains:
        remark = counts.get(domain.name, PeriodCounts()).running_ads_remark
        change_texts.append(_describe_changes(changes.get(domain.name), remark))

    rows: list[Sequence[object]] = []
    for domain, change_text in zip(domains, redact_stored_page(hidden, change_texts), strict=True):
        name = domain.name
        rows.append(
            (
                names[name],
                domain.unicode,
                Role.CLIENT if domain == client else Role.RIVAL,
                period.first,
                period.last,
                *_describe_counts(counts.get(name, PeriodCounts()), period.last),
                offers.get(name, _UNKNOWN) or _NONE,
                change_text,
                _describe_warnings(warnings.get(name, ""), coverages.get(name)),
            )
        )
    return rows


def _read_names(
    connection: Connection, options: ReportOptions, domains: Sequence[DomainName]
) -> Mapping[str, str]:
    """Return what the author's reports to the client call each of the domains."""
    list_id, author, client = options.list_id, options.user_id, options.client.name
    select_client_name = t"""
        SELECT client_name FROM report_choices
        WHERE user_id = {author} AND list_id = {list_id} AND client = {client}
    """
    presets = without_hidden_names(connection, list_id, read_presets(connection, list_id, author))
    chosen = {**presets.names, client: run_sql(connection, select_client_name).scalar()}
    brand_names = read_brand_names(connection, domains)
    return {domain: chosen.get(domain) or name for domain, name in brand_names.items()}


def _describe_counts(counts: PeriodCounts, last: date) -> tuple[int | str, int | str]:
    """Return the running ads before and after: a plain number where that says it all."""
    before = _describe_count(counts.running_ads_at_start, is_minimum=counts.is_start_minimum)
    after = _describe_count(counts.running_ads_at_end, is_minimum=counts.is_end_minimum)
    if after != _UNKNOWN and counts.counted_on and counts.counted_on < last - DAY:
        after = _("{} (on {})").format(after, day_in_words(counts.counted_on, last))
    return before, after


def _describe_count(ads: int | None, *, is_minimum: bool | None) -> int | str:
    if ads is None or (is_minimum and not ads):
        return _UNKNOWN
    if is_minimum:
        return format_minimum(ads, is_lower_bound=True)
    return ads


def _describe_changes(changes: PeriodChanges | None, remark: str | None) -> str:
    texts = []
    if remark:
        texts.append(_("Running ads: {}.").format(remark))
    if changes:
        texts += changes.texts
    elif remark:
        texts.append(_("Other changes are unknown."))
    else:
        return _UNKNOWN
    return " ".join(texts) or _NONE


def _describe_warnings(news_warning: str, coverage: OfferCoverage | None) -> str:
    sentence = ""
    if coverage is None:
        sentence = _("Only the first {} rows have offers and changes.").format(number(MAX_COMPARED))
    elif coverage.read_ads < coverage.ads:
        template = _("The words of only {} of {} have been read, so offers may be missing.")
        sentence = template.format(number(coverage.read_ads), count_ads(coverage.ads))
    return f"{news_warning} {sentence}".strip()
