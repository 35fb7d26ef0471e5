"""Build the report rows for mentions: ads in which a rival names the client.

A report includes such a row only if its author ticks it. Each quotation has its own checkbox,
because a client called Next matches both "Cheaper Than Next" and "Next Day Delivery". A shared link
therefore never shows text that its author has not seen.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from zlib import crc32

from sqlalchemy import Connection

from ppcfetch.brand_alerts.mentions import Mention, read_mentions_by_quote
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, isolate_bidi, sanitise_text
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.sentences.line import fill_template
from ppcfetch.reports.changes import ReportRow, RivalRows
from ppcfetch.reports.report import ReportOptions

_MENTION_RANK = -1
"""Mentions sort before all other rows, and are recognised by this rank."""
_MAX_ROWS = 20
"""The form offers this many quotations per rival, plus any that are already ticked."""


@dataclass(frozen=True, slots=True)
class MentionRows:
    """One rival's quotations, by descending ad count. `more` counts the omitted ones."""

    domain: DomainName
    rows: Sequence[ReportRow]
    more: int
    unticked: Collection[str] = ()
    """The quotations that the author has not ticked, including the omitted ones."""


def read_mentions_of_client(connection: Connection, options: ReportOptions) -> Sequence[Mention]:
    """Return each quotation in which any rival of the list named the client in the period."""
    span = EventFilter(first_day=options.period.first, last_day=options.period.last)
    mentions = read_mentions_by_quote(connection, options.user_id, span, options.list_id)
    return sorted(
        (mention for mention in mentions if mention.client == options.client),
        key=lambda mention: -mention.ads,
    )


def read_mention_rows(
    connection: Connection, options: ReportOptions, names: Mapping[str, str]
) -> Sequence[MentionRows]:
    """Return the mention rows of each rival in `names`, which maps domains to display names."""
    by_rival = defaultdict(list)
    for mention in read_mentions_of_client(connection, options):
        if mention.rival.name in names:
            by_rival[mention.rival].append(mention)
    ticked = options.confirmed or ()
    result = []
    for rival, mentions in by_rival.items():
        all_rows = [_build_row(mention, names[rival.name]) for mention in mentions]
        if options.is_sent:  # A legacy link is rebuilt, and keeps the order that its author saw.
            rows = _without_repeats_in_legacy_order(all_rows)
        else:
            rows = _without_repeats(all_rows)
        unticked = [row.subject for row in rows if row.key not in ticked]
        offered = rows[:_MAX_ROWS] + [row for row in rows[_MAX_ROWS:] if row.key in ticked]
        result.append(MentionRows(rival, offered, len(mentions) - len(offered), unticked))
    return result


def _without_repeats(rows: Sequence[ReportRow]) -> list[ReportRow]:
    """Keep only the first row of each quotation."""
    rows_by_key: dict[str, ReportRow] = {}
    for row in rows:
        rows_by_key.setdefault(row.key, row)
    return list(rows_by_key.values())


def _without_repeats_in_legacy_order(rows: Sequence[ReportRow]) -> list[ReportRow]:
    """Keep only the first row of each quotation, at the position of its last row."""
    rows_by_key: dict[str, ReportRow] = {}
    for row in rows:
        first_row = rows_by_key.pop(row.key, row)
        rows_by_key[row.key] = first_row
    return list(rows_by_key.values())


def with_mentions(
    changes: Sequence[RivalRows], mentions: Sequence[MentionRows], ticked: Collection[str]
) -> Sequence[RivalRows]:
    """Return the rivals' changes with the ticked mentions before all other rows."""
    changes_by_rival = {rival.domain: rival for rival in changes}
    mentioning = {}
    for rival in mentions:
        ticked_rows = [row for row in rival.rows if row.key in ticked]
        if not ticked_rows:
            continue
        no_changes = RivalRows(rival.domain, main_rows=(), more=0)
        rival_changes = changes_by_rival.get(rival.domain, no_changes)
        main_rows = [*ticked_rows, *rival_changes.main_rows]
        mentioning[rival.domain] = replace(rival_changes, main_rows=main_rows)
    other_rivals = [rival for rival in changes if rival.domain not in mentioning]
    return [*mentioning.values(), *other_rivals]


def is_mention(row: ReportRow) -> bool:
    """Return whether a row quotes an ad that names the client."""
    return row.rank == _MENTION_RANK


def find_quotation(key: str, texts: Sequence[str]) -> str:
    """Return the quotation among a stored page's `texts` that has the given row key, or "".

    A key holds only a checksum of its quotation, so each quoted text has to be tried.
    """
    rival = key.partition("/")[0]
    for text in texts:
        if not text.startswith("“"):
            continue
        without_quotation_marks = text[1:-1]
        quote = sanitise_text(without_quotation_marks, len(text))
        if _row_key(rival, quote) == key:
            return quote
    return ""


def _row_key(rival: str, quote: str) -> str:
    return f"{rival}/mention{crc32(quote.encode())}"


def _build_row(mention: Mention, name: str) -> ReportRow:
    quote = mention.quote.text
    sentence = _("{who} named you in {ads}: {what}")
    line = fill_template(sentence, f"“{isolate_bidi(quote)}”", who=name, ads=count_ads(mention.ads))
    return ReportRow(
        subject=quote,
        day=mention.since,
        ad_key=(mention.rival.name, mention.advertiser_id, mention.quote.creative_id),
        key=_row_key(mention.rival.name, quote),
        note=_("read from a picture") if mention.quote.from_picture else "",
        sentence=f"{line.sentence}.",
        rank=_MENTION_RANK,
        line=replace(line, is_sentence=True),
    )
