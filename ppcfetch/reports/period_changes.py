"""Write each domain's changes in a period as sentences, for the rows of a list or a client's table.

An analyst downloads last week's rows every Monday. A change is reported in the week in which we
found it. If Oak's sale began on the 14th but Google listed it only on the 22nd, it belongs to the
week of the 22nd, because the analyst has already sent the table of the week before.
`news.queries.found_period` has that rule.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from functools import partial

from sqlalchemy import Connection

from ppcfetch.ad_volume.known_until import earliest_covering_day
from ppcfetch.brand_alerts.mentions import Mention, read_mentions
from ppcfetch.brand_alerts.news import as_brand_news
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, day_in_words, isolate_bidi, plural, with_one_full_stop
from ppcfetch.lists.roles import Roles
from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.grouping.ranking import split_biggest, with_clients
from ppcfetch.news.queries.event_filter import EventFilter, PeriodRule
from ppcfetch.news.queries.found_period import FoundPeriod
from ppcfetch.news.queries.ranked_news import BiggestEvents, read_ranked_news
from ppcfetch.news.queries.selection import read_tracking_began
from ppcfetch.news.sentences.sentences import describe_row
from ppcfetch.reports.change_ranking import events_for_client
from ppcfetch.reports.hidden_domains import HiddenDomains
from ppcfetch.reports.overview import compared_domains
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.period_knowledge import read_period_knowledge
from ppcfetch.reports.redaction import redact_events
from ppcfetch.reports.tense import in_tense_of
from ppcfetch.watches.known_days import KnownDays

MAX_CHANGES = 50
"""The sentences for this many changes fit into a spreadsheet's cell. Any more are only counted."""


@dataclass(frozen=True, slots=True)
class PeriodChanges:
    """What changed at one domain. If both fields are empty, the whole period was read."""

    sentences: Sequence[str] = ()
    """One for each update, the biggest first."""
    limit: str = ""
    """If there is no update, how far that is known: "No change was found until 18 January."."""

    @property
    def texts(self) -> Sequence[str]:
        """What a row says about the changes."""
        if self.limit:
            return [self.limit]
        return self.sentences


def read_period_changes(
    connection: Connection,
    roles: Roles,
    period: ReportPeriod,
    viewer: int,
    *,
    is_over: bool,
    mentions: Sequence[Mention],
    known_days: KnownDays,
) -> Mapping[str, PeriodChanges]:
    """Return the changes of each domain by name, but leave it out if they are unknown."""
    domains = compared_domains(roles)
    # Every domain that is not a rival is a client, whose warnings rank first.
    prepare = partial(with_clients, rivals=set(roles.rivals))
    rows, omitted_counts = _read_rows(connection, domains, period, viewer, prepare=prepare)

    sentences: dict[str, list[str]] = {domain.name: [] for domain in domains}
    for mention in mentions:
        sentences.setdefault(mention.rival.name, []).append(_describe_mention(mention, period.last))
    for row in rows:
        sentences[row.domain.name].append(_describe_change(row, period, is_over=is_over))
    for name, count in omitted_counts.items():
        sentences[name].append(
            plural(
                count, "{} more update is in its History.", "{} more updates are in its History."
            )
        )
    return _with_limits(connection, sentences, period, known_days)


def read_changes_for_client(
    connection: Connection,
    roles: Roles,
    hidden: HiddenDomains,
    names: Mapping[str, str],
    *,
    is_over: bool,
    known_days: KnownDays,
) -> Mapping[str, PeriodChanges]:
    """Return `read_period_changes` with only what a report may tell its client."""
    domains, period = compared_domains(roles), hidden.options.period

    def prepare(events: Sequence[Event]) -> Sequence[Event]:
        return events_for_client(redact_events(hidden, events))

    rows, omitted_counts = _read_rows(
        connection, domains, period, hidden.options.user_id, prepare=prepare
    )
    sentences: dict[str, list[str]] = {domain.name: [] for domain in domains}
    for row in rows:
        name = names[row.domain.name]
        for_client = replace(row, verdict=None, brand=name, title=name)
        sentences[row.domain.name].append(_describe_change(for_client, period, is_over=is_over))
    for name, count in omitted_counts.items():
        sentences[name].append(
            plural(count, "{} smaller change is left out.", "{} smaller changes are left out.")
        )
    return _with_limits(connection, sentences, period, known_days)


def read_found_mentions(
    connection: Connection, list_id: int, period: ReportPeriod, viewer: int
) -> Sequence[Mention]:
    """Return the rivals that were found to name a client in a period, if the viewer may know."""
    found_in = FoundPeriod.of_user(connection, viewer, period.first, period.last)
    return read_mentions(connection, viewer, EventFilter(found_in=found_in), list_id)


def _read_rows(
    connection: Connection,
    domains: Sequence[DomainName],
    period: ReportPeriod,
    viewer: int,
    *,
    prepare: Callable[[Sequence[Event]], Sequence[Event]],
) -> tuple[Sequence[DetailedRow], Counter[str]]:
    """Return each domain's biggest updates, and by domain name how many others it has."""
    limits = dict.fromkeys(domains, MAX_CHANGES)
    request = BiggestEvents(limits, period.first, period.last, rule=PeriodRule.FOUND)
    news = read_ranked_news(connection, request, viewer, prepare=prepare)
    biggest_rows, omitted_rows = split_biggest(news.rows, MAX_CHANGES)
    [rows_with_text] = news.detailed(biggest_rows, ads=0)  # A sentence needs no example ads.

    omitted_counts = Counter(row.domain.name for row in omitted_rows)
    # `news.unloaded_row_counts` counts the smaller changes that were not even loaded.
    for (name, _kind), count in news.unloaded_row_counts.items():
        omitted_counts[name] += count
    return rows_with_text, omitted_counts


def _with_limits(
    connection: Connection,
    sentences: Mapping[str, Sequence[str]],
    period: ReportPeriod,
    known_days: KnownDays,
) -> dict[str, PeriodChanges]:
    """Keep the domains that have changes, and say of the others how far their calm is known."""
    changes = {name: PeriodChanges(texts) for name, texts in sentences.items() if texts}
    calm_names = [name for name in sentences if name not in changes]
    knowledge = read_period_knowledge(connection, calm_names, period)
    first_check_days = read_tracking_began(connection, calm_names)
    with_unknown_days = known_days.with_unknown_days
    with_warning = {name for warning in known_days.warnings for name in warning.domains}

    for name, known in knowledge.items():
        if known.ads_until is None:
            continue
        # On a site that reads no words, only launches and stops are expected here.
        read_until = known.offers_until or known.ads_until
        first_check_day = first_check_days.get(name, date.min)
        if first_check_day > period.last:
            if name not in with_warning:
                template = _(
                    "Our first check on {} found no launch or confirmed stop in this period. The"
                    " ads’ words before that check are unknown."
                )
                limit = template.format(day_in_words(first_check_day, period.last))
                changes[name] = PeriodChanges(limit=limit)
        elif read_until >= earliest_covering_day(period.first, period.last):
            changes[name] = PeriodChanges()
        elif read_until >= period.first and name not in with_unknown_days:
            # The schedule explains the unread days, as when a weekly check falls on Mondays.
            day = day_in_words(read_until, period.last)
            changes[name] = PeriodChanges(limit=_("No change was found until {}.").format(day))
    return changes


def _describe_change(row: DetailedRow, period: ReportPeriod, *, is_over: bool) -> str:
    """Return a row as one sentence, including its day."""
    line = describe_row(in_tense_of(period, row, is_over=is_over))
    sentence = str(line)
    if not line.has_days:
        sentence += f" ({day_in_words(row.day, period.last)})"
    if line.folded:  # The items that a page shows only when the row is expanded.
        sentence += _("; {}, including {}").format(line.folded_label, ", ".join(line.folded))
    return with_one_full_stop(f"{sentence}.")


def _describe_mention(mention: Mention, last: date) -> str:
    """Return a sentence such as "Elm uses “Oak” in 3 ads: “Cheaper Than Oak” (14 January)."."""
    news = as_brand_news(mention)
    sentence = f"{isolate_bidi(news.label)} {news.claim}: “{isolate_bidi(news.quotation)}”"
    if mention.since:
        sentence += f" ({day_in_words(mention.since, last)})"
    return f"{sentence}."
