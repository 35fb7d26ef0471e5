"""Arrange ranked events as a notification: its subject, opening sentence, links and sections.

`write_news_notice` uses `select_items`, `with_item_text` and `lay_out`, in that order. The
*lead* is the item that the notification opens with. An event is an *update* unless it is minor or
*routine* (merely new ads). It may carry a copy change, a volume change such as a launch, or a use
of the user's brand (`event.finding`).
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.brand_alerts.findings import Review
from ppcfetch.brand_alerts.news import BrandNews
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import DiffSegment, diff_words, landing_page
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import (
    _,
    isolate_bidi,
    number,
    plural,
    sanitise_text,
    shorten,
    with_one_full_stop,
)
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.ranking import (
    is_minor,
    is_price_feed,
    is_routine,
    is_update,
    is_warning,
    split_biggest,
)
from ppcfetch.news.grouping.volume_rows import is_third_party_volume_change
from ppcfetch.news.sentences.copy_changes import format_change_ads
from ppcfetch.news.sentences.descriptions import path_of, still_shows
from ppcfetch.news.sentences.line import DOUBT_MARK, DOUBT_NOTE, EventText
from ppcfetch.news.sentences.sentences import count_rows, describe_row
from ppcfetch.news.sentences.volume_changes import change_quoted_in_launch
from ppcfetch.news_kinds import CopyChangeKind, Kind
from ppcfetch.notifications.notice import (
    MAX_AD_TEXT_LENGTH,
    MAX_DOMAINS,
    MAX_NAMES,
    AdText,
    Notice,
    NoticeEntry,
    NoticeLink,
    NoticeSection,
    SharedRow,
)
from ppcfetch.verdicts import Verdict

_MAX_SUBJECT_LENGTH = 100
"""The length limit of a subject, excluding the list's name and the count of further updates."""
_MAX_STOP_SUBJECT_LENGTH = 140
"""A subject about stopped ads may be longer, because its source and date come last."""
_BEFORE_AMOUNT_PATTERN = re.compile(r"(“[^\d“”]*?) - [^\d“”]* - (?=[^“”]*\d)")
"""Matches the start of a quotation, to shorten “Tents - Shop Now - $80” to “Tents … $80”."""
_THIRD_PARTY_VERDICTS = {Verdict.OTHER, None}
_KEYWORD_PATTERN = re.compile(r"\{keyword:([^{}]*)\}", re.IGNORECASE)
"""Google's placeholder for a search term, with the words that it shows by default."""


@dataclass(frozen=True, slots=True)
class NotificationItem:
    """A row of news, or an introduction, that a notification may show or only count."""

    event: NewsRow
    list_name: str = ""
    """Empty for a domain in none of the user's watched lists."""
    is_introduction: bool = False
    """Whether the item introduces an existing advertiser of a domain new to the subscription."""

    @property
    def shared_label(self) -> str:
        """The label of the row shared with similar items; empty if the item has its own row."""
        if self.is_introduction and not is_warning(self.event):
            return _("Who pays for ads to these sites, for you to review")
        return _("New ads") if is_routine(self.event) else ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ShownItem(NotificationItem):
    """An item that the notification shows, with its details and its text."""

    event: DetailedRow
    line: EventText
    is_rival: bool
    """Whether the user follows the domain only as a rival, whose advertisers need no review."""


def with_item_text(
    item: NotificationItem, row: DetailedRow, now: datetime, *, is_rival: bool = False
) -> ShownItem:
    """Write the text of an item. `row` is the item's event with its details."""
    line = describe_row(row, now)
    if item.is_introduction and (label := item.shared_label):
        suffix = _(" runs {} for {}, and is not reviewed yet").format(
            count_ads(row.ads), isolate_bidi(row.title)
        )
        line = replace(line, event="", rest=suffix, label=label)
    return ShownItem(
        event=row,
        list_name=item.list_name,
        is_introduction=item.is_introduction,
        line=line,
        is_rival=is_rival,
    )


def select_items(ranked: Iterable[NotificationItem]) -> list[NotificationItem]:
    """Select the items that fit into a notification, taking only each domain's biggest updates.

    Minor changes get no row, and ordinary new ads get one only if there is no update.
    """
    items = list(ranked)
    top_events, _further = split_biggest(item.event for item in items if not item.is_introduction)
    top_ids = set(map(id, _without_lesser_offers(top_events)))
    updates = [item for item in items if item.is_introduction or id(item.event) in top_ids]
    candidates = updates or [item for item in items if is_routine(item.event)]
    return _within_limits(candidates)


def _within_limits(items: Iterable[NotificationItem]) -> list[NotificationItem]:
    """Take up to `MAX_DOMAINS` items per label, and `MAX_NAMES` per shared row of one list."""
    chosen = []
    items_by_label = Counter[str]()  # Items with a row of their own have the label "".
    names_by_row = Counter[tuple[str, str]]()
    for item in items:
        label = item.shared_label
        is_shared_row_full = label and names_by_row[label, item.list_name] >= MAX_NAMES
        if is_shared_row_full or items_by_label[label] >= MAX_DOMAINS:
            continue
        items_by_label[label] += 1
        names_by_row[label, item.list_name] += 1
        chosen.append(item)
    return chosen


def _without_lesser_offers(ranked: Iterable[Event]) -> Iterator[Event]:
    """Yield the rows, without those that add little to a bigger new offer of the same domain.

    A grocer's weekly offer comes with further prices and slogans in single ads, and with older
    offers in more ads. A notification only counts those, and the inbox has their rows.
    """
    with_offer = set[DomainName]()
    for row in ranked:
        kind = row.copy_change.kind if row.copy_change else None
        is_in_one_ad = row.ads == 1 and kind in {
            CopyChangeKind.NEW_AMOUNT,
            CopyChangeKind.NEW_PHRASE,
        }
        adds_little = is_in_one_ad or kind is CopyChangeKind.OFFER_SPREAD
        if not (adds_little and row.domain in with_offer):
            yield row
        if kind is CopyChangeKind.NEW_OFFER:
            with_offer.add(row.domain)


def describe_minor_news(left_out: Sequence[NewsRow]) -> str:
    """Return a sentence that counts the omitted minor changes and new ads, or "" if none."""
    counts = count_rows([event for event in left_out if not is_update(event)])
    return _("Your inbox also has {}.").format(counts) if counts else ""


def describe_left_out(items: Sequence[NotificationItem]) -> Iterator[str]:
    """Yield sentences that count the omitted `items`: introductions, and updates per list."""
    introductions = [item.event for item in items if item.is_introduction]
    warnings = sum(map(is_warning, introductions))
    unreviewed = len(introductions) - warnings
    if warnings:
        yield plural(warnings, "{} more warning did not fit.", "{} more warnings did not fit.")
    if unreviewed:
        yield plural(
            unreviewed,
            "{} more advertiser is not reviewed.",
            "{} more advertisers are not reviewed.",
        )
    updates = [item for item in items if is_update(item.event) and not item.is_introduction]
    lists = Counter(item.list_name or _("Not in a list") for item in updates)
    if len(lists) > 1:
        names = [f"{isolate_bidi(name)} ({number(count)})" for name, count in lists.items()]
        if len(names) > MAX_DOMAINS:
            more = plural(len(names) - MAX_DOMAINS, "{} more list", "{} more lists")
            names = [*names[:MAX_DOMAINS], more]
        yield _("Updates that are only in your inbox: {}.").format("; ".join(names))


def has_lead(items: Sequence[NotificationItem], *, is_digest: bool) -> bool:
    """Return whether any item can be the lead. Routine items lead no daily or weekly digest."""
    events = [item.event for item in items]
    if all(map(is_minor, events)):
        return False
    return not (is_digest and all(map(is_routine, events)))


def lay_out(items: Sequence[ShownItem], left_out: int = 0, *, is_digest: bool = False) -> Notice:
    """Build a notice from ranked items with their text. `left_out` counts the omitted updates.

    The first item is the lead. If it repeats an earlier warning, the first newly reported third
    party or takedown becomes a second lead and supplies the subject.
    """
    if not has_lead(items, is_digest=is_digest):
        return _base_notice(items, (), left_out)
    first = items[0]
    leads = _choose_leads(items)
    subject_item = leads[-1]
    news = (item.event for item in items if item is not subject_item and not item.is_introduction)
    other_updates = sum(map(is_update, news)) + left_out
    subject = _subject_line(subject_item)
    if other_updates:
        more = plural(other_updates, "plus {} more update", "plus {} more updates")
        subject = f"{subject}, {more}"
    return replace(
        _base_notice(items, leads, left_out),
        subject=subject,
        lead=" ".join(
            _lead_sentence(item, in_other_list=item.list_name != first.list_name) for item in leads
        ),
        is_warning=is_warning(first.event),
        ad=_lead_ad(first),
        evidence=_supporting_text(first),
        links=_lead_links(first, items),
        list_name=isolate_bidi(first.list_name),
    )


def _choose_leads(items: Sequence[ShownItem]) -> list[ShownItem]:
    """Return the first item and, if it only repeats a warning, the top first-time report too."""
    first = items[0]
    is_repeated_warning = is_warning(first.event) and not _is_first_report(first)
    if is_repeated_warning:
        for item in items:
            if _is_first_report(item):
                return [first, item]
    return [first]


def _base_notice(items: Sequence[ShownItem], leads: Sequence[ShownItem], left_out: int) -> Notice:
    """Return a notice with the items' sections, and a generic subject and opening sentence."""
    names = (name for item in items for name in (item.event.advertiser_id, item.event.domain.name))
    return Notice(
        _("Your update"),
        _("Here is what the latest checks found."),
        sections=_sections(items, leads),
        notes=(DOUBT_NOTE,) if any(item.line.is_doubted for item in items) else (),
        more=plural(left_out, "See {} more update", "See {} more updates") if left_out else "",
        # Advertiser IDs begin with "AR". A followed advertiser has its ID in place of a domain.
        advertisers=tuple(sorted({name for name in names if name and name.startswith("AR")})),
    )


def _is_first_report(item: ShownItem) -> bool:
    """Return whether an item reports a third party or a takedown of ads for the first time."""
    event = item.event
    if isinstance(event.finding, BrandNews):
        return event.finding.is_first
    is_third_party = event.kind is Kind.ADVERTISER_ACTIVE and event.verdict in _THIRD_PARTY_VERDICTS
    return (is_third_party or event.kind is Kind.TAKEN_DOWN) and not item.is_introduction


def _subject_line(item: ShownItem) -> str:
    entry = _entry(item)
    subject = _with_domain(item, replace(entry, rest=_subject_suffix(item)))
    if item.list_name:
        subject = f"[{isolate_bidi(item.list_name)}] {subject}"
    is_stop = item.event.kind is Kind.ADS_STOPPED
    limit = _MAX_STOP_SUBJECT_LENGTH if is_stop else _MAX_SUBJECT_LENGTH
    max_length = limit + len(item.list_name)
    if len(subject) > max_length:
        subject = _BEFORE_AMOUNT_PATTERN.sub(r"\1 … ", subject, count=1)
    if len(subject) > max_length:
        subject = _truncate(subject, max_length)
    return subject + (_(" (unconfirmed)") if item.line.is_doubted else "")


def _truncate(text: str, length: int) -> str:
    """Truncate text without splitting an amount, and close any open quotation or bidi isolate."""
    # Drop the last word, which may be incomplete, or else trailing digits: "$80" must not be "$8".
    prefix = re.sub(r"\s\S{0,20}$|[\d.,]+$", "", text[:length])
    prefix = shorten(f"{text} ", len(prefix) + 1).removesuffix("…").rstrip(" -|,")
    pairs = (("\N{FIRST STRONG ISOLATE}", "\N{POP DIRECTIONAL ISOLATE}"), ("“", "”"))
    closing = "".join(end for start, end in pairs if prefix.count(start) > prefix.count(end))
    return f"{prefix}…{closing}"


def _subject_suffix(item: ShownItem) -> str:
    """Return the part of a sentence's ending that the subject needs in order to be accurate."""
    event = item.event
    if biggest := change_quoted_in_launch(event):
        return _(", with “{}”").format(isolate_bidi(biggest.phrase))
    if is_third_party_volume_change(event) and event.kind not in FALL_KINDS:
        # The subject names the advertiser already, so add the domain.
        return _(" for {}").format(isolate_bidi(event.title))
    # If the row merges changes of one kind in several ads, give the number of ads.
    is_one_kind = event.parts and all(part.news_kind is event.news_kind for part in event.parts)
    if event.old_phrase and is_one_kind and event.ads > 1 and not event.steps:
        return _(" ({})").format(count_ads(event.ads))
    is_single_change = event.volume_change or (event.copy_change and not event.steps)
    if is_single_change or not item.line.is_sentence:
        return ""
    return item.line.rest


def _lead_sentence(item: ShownItem, *, in_other_list: bool) -> str:
    entry = replace(_entry(item), rest=item.line.rest)
    text = with_one_full_stop(f"{_with_domain(item, entry)}.")
    if item.line.is_doubted:
        text += DOUBT_MARK
    return f"[{isolate_bidi(item.list_name)}] {text}" if in_other_list and item.list_name else text


def _with_domain(item: ShownItem, entry: NoticeEntry) -> str:
    """Return an entry's text, adding the domain unless the text already names the company."""
    if is_routine(item.event):
        template = _("{} by {}") if item.event.domain.advertiser_id else _("{} for {}")
        return template.format(replace(entry, rest=""), entry.place) + entry.rest
    names_domain = entry.is_sentence or item.line.subject == item.event.title
    return str(entry) if names_domain else f"{entry} ({entry.place})"


def _supporting_text(item: ShownItem) -> str:
    """Return the line below a sentence: quoted ad text, related events, ad count and domain."""
    event, line = item.event, item.line
    if not line.is_sentence:
        return ""
    related = "" if event.copy_change else line.folded_label
    ad_count = format_change_ads(event) if line.note else ""
    domain = "" if event.title in line.sentence else isolate_bidi(event.title)
    return " · ".join(filter(None, (line.evidence, related, ad_count, domain)))


def _lead_links(lead: ShownItem, items: Sequence[ShownItem]) -> tuple[NoticeLink, ...]:
    """Return the links below the opening sentence: to its ads, and to any review that it needs."""
    event = lead.event
    if isinstance(event.finding, BrandNews):
        same_domain = [item.event for item in items if item.event.domain == event.domain]
        return (_finding_link(event.finding, same_domain),)
    entry = _entry(lead)
    if lead.line.advertiser_id and event.ads:
        label = _("See the {}").format(count_ads(event.ads + event.later_ads))
    elif event.volume_change:
        label = _("See the ads")
    elif event.shown and not is_routine(event) and not is_price_feed(event):
        label = _("See the ad")
    else:
        label = _("See the advertiser") if event.domain.advertiser_id else _("See the domain")
    links = [NoticeLink(label, entry.path)]
    if entry.action:
        links.append(entry.action)
    findings = [part.finding for part in event.parts if isinstance(part.finding, BrandNews)]
    links += [NoticeLink(_("Review the findings"), _findings_path(news)) for news in findings]
    return tuple(links)


def _finding_link(lead: BrandNews, domain_events: Sequence[Event]) -> NoticeLink:
    """Link to a rival's ad, or to the brand's findings, preferring those that need a review."""
    if lead.rival:
        return NoticeLink(_("See the ad"), lead.path)
    findings = (event.finding for event in domain_events if isinstance(event.finding, BrandNews))
    unreviewed = (news for news in findings if news.review is Review.UNKNOWN and not news.rival)
    return NoticeLink(_("Review the findings"), _findings_path(next(unreviewed, lead)))


def _sections(items: Sequence[ShownItem], leads: Sequence[ShownItem]) -> tuple[NoticeSection, ...]:
    """Group the items into a section per domain list, ordered by each list's top item."""
    lists: dict[str, list[tuple[int, ShownItem]]] = {}
    for rank, item in enumerate(items):
        lists.setdefault(item.list_name, []).append((rank, item))
    unlisted = _("Not in a list") if len(lists) > 1 else _("What is new")
    sections = []
    for name, ranked_items in lists.items():
        news = []
        shared: dict[str, SharedRow] = {}
        for rank, item in ranked_items:
            is_lead = any(item is lead for lead in leads)
            label = item.shared_label
            if label and not is_lead:
                row = shared.get(label, SharedRow(label, (), rank))
                shared[label] = replace(row, links=(*row.links, _shared_link(item)))
            else:
                news.append(replace(_entry(item), rank=rank, is_lead=is_lead))
        sections.append(
            NoticeSection(isolate_bidi(name) or unlisted, tuple(news), tuple(shared.values()))
        )
    return tuple(sections)


def _shared_link(item: ShownItem) -> NoticeLink:
    event, domain = item.event, isolate_bidi(item.event.title)
    if item.is_introduction:
        return NoticeLink(f"{isolate_bidi(event.advertiser)} ({domain})", item.line.path)
    return NoticeLink(f"{domain} +{number(event.ads)}{item.line.rest}", item.line.path)


def _entry(item: ShownItem) -> NoticeEntry:
    """Convert an item to its stored entry, with a review link if its advertiser is unclassified.

    The text has three parts: `line.event` ("Oak launched"), `line.subject` ("25 ads") and
    `line.rest` (" on 15 May"). If the subject replaced older text (`line.was`), it becomes a diff.
    """
    event, line = item.event, item.line
    subject, suffix = line.subject, line.rest
    path = line.path or path_of(event)
    action = None
    is_unreviewed = event.kind is Kind.ADVERTISER_ACTIVE and event.verdict is None
    if isinstance(finding := event.finding, BrandNews):
        subject, suffix, path = _defang(subject), f" {finding.claim}", _findings_path(finding)
        if finding.quote:
            suffix += f": “{isolate_bidi(_defang(finding.quote.text))}”"
    elif is_unreviewed and not item.is_rival and not event.domain.advertiser_id:
        verdict_path = f"{path_of(event)}/verdicts/{event.advertiser_id}"
        action = NoticeLink(_("Whose account is it?"), verdict_path)
    unchanged = [DiffSegment(subject, was=True, now=True)] if subject else []
    return NoticeEntry(
        line.event,
        tuple(diff_words(line.was, subject) if line.was else unchanged),
        suffix + (DOUBT_MARK if line.is_doubted else ""),
        is_sentence=line.is_sentence,
        evidence=_supporting_text(item),
        label=line.label,
        path=path,
        place=isolate_bidi(event.title),
        action=action,
        is_warning=line.is_warning,
    )


def _findings_path(news: BrandNews) -> str:
    return news.path if news.rival else f"/brands/{news.domain.name}?review={news.review}"


def _defang(text: str) -> str:
    """Turn `oak.example` into `oak[.]example`, so mail and chat apps do not link or fetch it."""
    return re.sub(r"(?<=\w)\.(?=[^\W\d]{2})", "[.]", text)


def _lead_ad(lead: ShownItem) -> AdText | None:
    """Return an example ad to show below the lead, unless it quotes one or none is suitable."""
    event = lead.event
    if event.copy_change or change_quoted_in_launch(event) or lead.line.evidence:
        return None
    if event.finding and event.finding.quotation:
        return None
    if isinstance(event.finding, BrandNews):
        return _suspect_ad_text(event.finding)
    for ad in event.shown:
        if ad.content.words.headline and not is_routine(event) and still_shows(event, ad):
            return _ad_text(ad)
    return None


def _suspect_ad_text(finding: BrandNews) -> AdText | None:
    quote = finding.quote
    if quote is None:
        return None
    return AdText(
        place=_("Read from a picture") if quote.from_picture else _defang(finding.label),
        headline=_defang(quote.text),
        description="",
        path=f"/ads/{finding.target.name}/{quote.creative_id}",
    )


def _ad_text(stored: StoredAd) -> AdText:
    words, page = stored.content.words, landing_page(stored) or ""
    domain = stored.leads_to.unicode if stored.leads_to else ""
    return AdText(
        place=f"{domain}{page}" if page.startswith("/") else page or domain,
        headline=_KEYWORD_PATTERN.sub(r"\1", sanitise_text(words.headline, MAX_AD_TEXT_LENGTH)),
        description=sanitise_text(words.description, MAX_AD_TEXT_LENGTH),
        path=f"/ads/{stored.ad.advertiser_id}/{stored.ad.creative_id}",
    )
