"""The ads in which a rival names the client, as rows that a report has only once they are ticked.

Each quotation has its own box, because a client called Next is in "Cheaper Than Next" and in
"Next Day Delivery" alike. A link therefore never shows words that its author has not seen.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from zlib import crc32

from sqlalchemy import Connection

from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.changes import Change, ChangeKind, Changes
from ppcfetch.reporting.reports.report import Brief
from ppcfetch.tracking.brands.mentions import Mention, read_mentions
from ppcfetch.tracking.news.reading.selection import Span
from ppcfetch.tracking.news.words.line import fill_in
from ppcfetch.words import _, isolate, plain

_PLACE = -1
"""Before all changes."""
_OFFERED = 20
"""Quotations of one rival that have a box, besides the ticked ones."""


@dataclass(frozen=True, slots=True)
class MentionRows:
    """The quotations of one rival, those in most ads first."""

    domain: DomainName
    rows: Sequence[Change]
    more: int


def read_mentions_of_client(connection: Connection, brief: Brief) -> Sequence[Mention]:
    """Return each quotation in which any rival of the list named the client in the period."""
    span = Span(first_day=brief.period.first, last_day=brief.period.last)
    found = read_mentions(connection, brief.user_id, span, brief.list_id, by_quote=True)
    return sorted((one for one in found if one.client == brief.client), key=lambda one: -one.ads)


def read_mention_rows(
    connection: Connection, brief: Brief, names: Mapping[str, str]
) -> Sequence[MentionRows]:
    """Return the rows of those rivals that have one of the report's `names`."""
    found, offered = defaultdict(list), []
    for one in read_mentions_of_client(connection, brief):
        if one.rival.name in names:
            found[one.rival].append(one)
    for rival, own in found.items():
        rows = [_row(one, names[rival.name]) for one in own]
        rows = list({one.key: one for one in reversed(rows)}.values())[::-1]  # equal excerpts
        rows[_OFFERED:] = [one for one in rows[_OFFERED:] if one.key in (brief.ticked or ())]
        offered.append(MentionRows(rival, rows, len(own) - len(rows)))
    return offered


def with_mentions(
    changes: Sequence[Changes], mentions: Sequence[MentionRows], ticked: Collection[str]
) -> Sequence[Changes]:
    """Return the rivals' changes with the ticked mentions before all other rows."""
    others, first = {one.domain: one for one in changes}, []
    for rival in mentions:
        if rows := [one for one in rival.rows if one.key in ticked]:
            own = others.pop(rival.domain, Changes(rival.domain, (), {}, 0))
            first.append(replace(own, listed=[*rows, *own.listed]))
    return [*first, *others.values()]


def is_mention(row: Change) -> bool:
    """Return whether a row quotes an ad that names the client."""
    return row.place == _PLACE


def find_quotation(key: str, texts: Sequence[str]) -> str:
    """Return the words of the row with a key from the texts of a page; nothing once they differ."""
    quoted = (plain(words[1:-1], len(words)) for words in texts if words.startswith("“"))
    return next((said for said in quoted if _key(key.partition("/")[0], said) == key), "")


def _key(rival: str, said: str) -> str:
    return f"{rival}/mention{crc32(said.encode())}"


def _row(mention: Mention, name: str) -> Change:
    said = mention.quote.text
    sentence = _("{who} named you in {ads}: {what}")
    line = fill_in(sentence, f"“{isolate(said)}”", who=name, ads=count_ads(mention.ads))
    return Change(
        ChangeKind.OTHER,
        said,
        mention.since,
        ad_key=(mention.rival.name, mention.advertiser_id, mention.quote.creative_id),
        key=_key(mention.rival.name, said),
        note=_("read from a picture") if mention.quote.from_picture else "",
        sentence=f"{line.sentence}.",
        place=_PLACE,
        line=replace(line, is_sentence=True),
    )
