"""Turn one item of news into a line of a notification, a `NoticeEntry`.

An item's text (`item.line`) has three parts: `prefix` ("Oak launched"), `subject` ("25 ads") and
`suffix` (" on 15 May"). The entry keeps them apart, because an e-mail makes the middle part a link.
"""

import re
from dataclasses import replace

from ppcfetch.brand_alerts.news import BrandNews
from ppcfetch.catalogue.wordings import DiffSegment, diff_words
from ppcfetch.formatting import (
    _,
    isolate_bidi,
)
from ppcfetch.news.grouping.ranking import (
    is_routine,
)
from ppcfetch.news.sentences.copy_changes import format_change_ads
from ppcfetch.news.sentences.descriptions import path_of
from ppcfetch.news.sentences.line import DOUBT_MARK
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.items import ShownItem
from ppcfetch.notifications.notice import (
    NoticeEntry,
    NoticeLink,
)

_DOT_IN_DOMAIN_PATTERN = re.compile(r"(?<=\w)\.(?=[^\W\d]{2})")
"""Matches a dot inside a word if two letters follow, as in `oak.example` but not in `4.99`."""


def to_entry(item: ShownItem) -> NoticeEntry:
    """Return an item's entry, with a link to review its advertiser if that is needed."""
    row, line = item.row, item.line
    link_text, ending = line.subject, line.suffix
    path = line.path or path_of(row)
    review_link = None
    is_unreviewed = row.kind is Kind.ADVERTISER_ACTIVE and row.verdict is None
    if isinstance(row.finding, BrandNews):  # Somebody else uses the user's brand.
        link_text = defang(link_text)
        ending = f" {row.finding.claim}"
        if row.finding.quote:
            ending += f": “{isolate_bidi(defang(row.finding.quote.text))}”"
        path = findings_path(row.finding)
    elif is_unreviewed and not item.is_rival and not row.domain.advertiser_id:
        verdict_path = f"{path_of(row)}/verdicts/{row.advertiser_id}"
        review_link = NoticeLink(_("Whose account is it?"), verdict_path)
    if line.is_doubted:
        ending += DOUBT_MARK

    pieces: tuple[DiffSegment, ...] = ()
    if line.was:  # The link text has replaced older text, so show the difference.
        pieces = tuple(diff_words(line.was, link_text))
    elif link_text:
        pieces = (DiffSegment(link_text, was=True, now=True),)
    return NoticeEntry(
        event=line.prefix,
        pieces=pieces,
        rest=ending,
        is_sentence=line.is_sentence,
        evidence=supporting_text(item),
        label=line.label,
        path=path,
        place=isolate_bidi(row.title),
        action=review_link,
        is_warning=line.is_warning,
    )


def with_domain(item: ShownItem, entry: NoticeEntry) -> str:
    """Return an entry's text, adding the domain unless the text already names the company."""
    if is_routine(item.row):
        beginning = replace(entry, rest="")
        if item.row.domain.advertiser_id:
            return _("{} by {}").format(beginning, entry.place) + entry.rest
        return _("{} for {}").format(beginning, entry.place) + entry.rest
    if entry.is_sentence or item.line.subject == item.row.title:
        return str(entry)
    return f"{entry} ({entry.place})"


def supporting_text(item: ShownItem) -> str:
    """Return the line below a sentence: quoted ad text, related events, ad count and domain."""
    row, line = item.row, item.line
    if not line.is_sentence:
        return ""
    details = [line.evidence]
    if not row.copy_change:
        details.append(line.folded_label)  # Counts the related events, such as "42 wordings".
    if line.note:
        details.append(format_change_ads(row))
    if row.title not in line.sentence:
        details.append(isolate_bidi(row.title))
    return " · ".join(detail for detail in details if detail)


def findings_path(finding: BrandNews) -> str:
    """Return the page for a brand alert's finding: a rival's ad, or the findings to review."""
    if finding.rival:
        return finding.path
    return f"/brands/{finding.domain.name}?review={finding.review}"


def defang(text: str) -> str:
    """Turn `oak.example` into `oak[.]example`, so mail and chat apps do not link or fetch it."""
    return _DOT_IN_DOMAIN_PATTERN.sub("[.]", text)
