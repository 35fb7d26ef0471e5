"""Arrange the chosen news as a notification: its opening sentence, links and sections.

For example, Monday's e-mail opens with "Oak launched 25 ads on 15 May", followed by one of those
ads and a link to all of them. The other news follows in a section for each of the user's lists.

An *item* is one row of news (`item.row`) with its text (`item.line`). The *lead* is the item that
the notification opens with. A *routine* item only reports new ads. A *finding* is a brand alert's
report that somebody else uses the user's brand.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

from ppcfetch.brand_alerts.findings import Review
from ppcfetch.brand_alerts.news import BrandNews
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import landing_page
from ppcfetch.catalogue.words import count_ads
from ppcfetch.formatting import (
    _,
    isolate_bidi,
    number,
    plural,
    sanitise_text,
    with_one_full_stop,
)
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import (
    is_minor,
    is_price_feed,
    is_routine,
    is_update,
    is_warning,
)
from ppcfetch.news.sentences.descriptions import still_shows
from ppcfetch.news.sentences.line import DOUBT_MARK, DOUBT_NOTE
from ppcfetch.news.sentences.volume_changes import change_quoted_in_launch
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.entries import (
    defang,
    findings_path,
    supporting_text,
    to_entry,
    with_domain,
)
from ppcfetch.notifications.items import NotificationItem, ShownItem
from ppcfetch.notifications.notice import (
    MAX_AD_TEXT_LENGTH,
    AdText,
    Notice,
    NoticeLink,
    NoticeSection,
    SharedRow,
)
from ppcfetch.notifications.subject_line import write_subject_line
from ppcfetch.verdicts import Verdict

_THIRD_PARTY_VERDICTS = {Verdict.OTHER, None}
_KEYWORD_PATTERN = re.compile(r"\{keyword:([^{}]*)\}", re.IGNORECASE)
"""Google's placeholder for a search term, with the words that it shows by default."""


def has_lead(items: Sequence[NotificationItem], *, is_digest: bool) -> bool:
    """Return whether any item can be the lead. Routine items lead no daily or weekly digest."""
    rows = [item.row for item in items]
    if all(map(is_minor, rows)):
        return False
    return not (is_digest and all(map(is_routine, rows)))


def lay_out(items: Sequence[ShownItem], left_out: int = 0, *, is_digest: bool = False) -> Notice:
    """Build a notice from ranked items with their text. `left_out` counts the omitted updates.

    The first item is the lead. If it repeats an earlier warning, the first newly reported third
    party or takedown becomes a second lead and supplies the subject.
    """
    if not has_lead(items, is_digest=is_digest):
        return _base_notice(items, (), left_out)
    first = items[0]
    leads = _choose_leads(items)

    subject_item = leads[-1]  # The second lead if there is one, or else the first.
    other_updates = left_out
    for item in items:
        if item is not subject_item and not item.is_introduction and is_update(item.row):
            other_updates += 1
    subject = write_subject_line(subject_item)
    if other_updates:
        subject += ", " + plural(other_updates, "plus {} more update", "plus {} more updates")

    sentences = [_lead_sentence(lead, opening_list=first.list_name) for lead in leads]
    notice = replace(
        _base_notice(items, leads, left_out),
        subject=subject,
        lead=" ".join(sentences),
        is_warning=is_warning(first.row),
        ad=_lead_ad(first),
        evidence=supporting_text(first),
        links=_lead_links(first, items),
        list_name=isolate_bidi(first.list_name),
    )
    if len(leads) > 1:
        return _name_first_lead(notice, first)
    return notice


def _name_first_lead(notice: Notice, lead: ShownItem) -> Notice:
    """Say whom the ad and the evidence are about, because they follow a sentence about another."""
    name = isolate_bidi(defang(lead.line.subject))
    if notice.evidence:
        notice = replace(notice, evidence=f"{name}: {notice.evidence}")
    if notice.ad:
        notice = replace(notice, ad=replace(notice.ad, advertiser=name))
    return notice


def _choose_leads(items: Sequence[ShownItem]) -> list[ShownItem]:
    """Return the first item and, if it only repeats a warning, the top first-time report too."""
    first = items[0]
    is_repeated_warning = is_warning(first.row) and not _is_first_report(first)
    if is_repeated_warning:
        for item in items:
            if _is_first_report(item):
                return [first, item]
    return [first]


def _base_notice(items: Sequence[ShownItem], leads: Sequence[ShownItem], left_out: int) -> Notice:
    """Return a notice with the items' sections, and a generic subject and opening sentence."""
    advertiser_ids = set()
    for item in items:
        # Advertiser IDs begin with "AR". A followed advertiser has its ID in place of a domain.
        for name in (item.row.advertiser_id, item.row.domain.name):
            if name and name.startswith("AR"):
                advertiser_ids.add(name)
    notes = []
    if any(item.line.is_doubted for item in items):
        notes.append(DOUBT_NOTE)
    more_label = ""
    if left_out:
        more_label = plural(left_out, "See {} more update", "See {} more updates")
    return Notice(
        subject=_("Your update"),
        lead=_("Here is what the latest checks found."),
        sections=_sections(items, leads),
        notes=tuple(notes),
        more=more_label,
        advertisers=tuple(sorted(advertiser_ids)),
    )


def _is_first_report(item: ShownItem) -> bool:
    """Return whether an item reports a third party or a takedown of ads for the first time."""
    row = item.row
    if isinstance(row.finding, BrandNews):
        return row.finding.is_first
    is_third_party = row.kind is Kind.ADVERTISER_ACTIVE and row.verdict in _THIRD_PARTY_VERDICTS
    return (is_third_party or row.kind is Kind.TAKEN_DOWN) and not item.is_introduction


def _lead_sentence(lead: ShownItem, *, opening_list: str) -> str:
    """Return a lead's sentence. It names its list unless that is `opening_list`, named already."""
    # An entry's own ending may have the mark of doubt, which here must follow the full stop.
    entry = replace(to_entry(lead), rest=lead.line.suffix)
    sentence = with_one_full_stop(f"{with_domain(lead, entry)}.")
    if lead.line.is_doubted:
        sentence += DOUBT_MARK
    if lead.list_name and lead.list_name != opening_list:
        return f"[{isolate_bidi(lead.list_name)}] {sentence}"
    return sentence


def _lead_links(lead: ShownItem, items: Sequence[ShownItem]) -> tuple[NoticeLink, ...]:
    """Return the links below the opening sentence: to its ads, and to any review that it needs."""
    row = lead.row
    if isinstance(row.finding, BrandNews):
        same_domain = [item.row for item in items if item.row.domain == row.domain]
        return (_finding_link(row.finding, same_domain),)
    entry = to_entry(lead)
    links = [NoticeLink(_lead_link_label(lead), entry.path)]
    if entry.action:
        links.append(entry.action)
    for part in row.parts:
        if isinstance(part.finding, BrandNews):
            links.append(NoticeLink(_("Review the findings"), findings_path(part.finding)))
    return tuple(links)


def _lead_link_label(lead: ShownItem) -> str:
    """Name what the lead's link opens: several ads, one ad, or an advertiser's or domain's page."""
    row = lead.row
    if lead.line.advertiser_id and row.ads:
        return _("See the {}").format(count_ads(row.ads + row.later_ads))
    if row.volume_change:
        return _("See the ads")
    if row.example_ads and not is_routine(row) and not is_price_feed(row):
        return _("See the ad")
    if row.domain.advertiser_id:
        return _("See the advertiser")
    return _("See the domain")


def _finding_link(lead: BrandNews, domain_rows: Sequence[Event]) -> NoticeLink:
    """Link to a rival's ad, or to the brand's findings, preferring those that need a review."""
    if lead.rival:
        return NoticeLink(_("See the ad"), lead.path)
    for row in domain_rows:
        finding = row.finding
        if (
            isinstance(finding, BrandNews)
            and finding.review is Review.UNKNOWN
            and not finding.rival
        ):
            return NoticeLink(_("Review the findings"), findings_path(finding))
    return NoticeLink(_("Review the findings"), findings_path(lead))


def _sections(items: Sequence[ShownItem], leads: Sequence[ShownItem]) -> tuple[NoticeSection, ...]:
    """Group the items into a section per domain list, ordered by each list's top item."""
    items_by_list: dict[str, list[tuple[int, ShownItem]]] = {}
    for rank, item in enumerate(items):
        items_by_list.setdefault(item.list_name, []).append((rank, item))
    default_title = _("What is new")
    if len(items_by_list) > 1:
        default_title = _("Not in a list")

    sections = []
    for list_name, ranked_items in items_by_list.items():
        entries = []
        shared_rows: dict[str, SharedRow] = {}  # Such as "New ads: Oak +3; Elm +1".
        for rank, item in ranked_items:
            is_lead = any(item is lead for lead in leads)
            label = item.shared_label
            if label and not is_lead:
                shared = shared_rows.get(label, SharedRow(label, (), rank))
                shared_rows[label] = replace(shared, links=(*shared.links, _shared_link(item)))
            else:
                entries.append(replace(to_entry(item), rank=rank, is_lead=is_lead))
        title = isolate_bidi(list_name) or default_title
        sections.append(NoticeSection(title, tuple(entries), tuple(shared_rows.values())))
    return tuple(sections)


def _shared_link(item: ShownItem) -> NoticeLink:
    row, domain = item.row, isolate_bidi(item.row.title)
    if item.is_introduction:
        return NoticeLink(f"{isolate_bidi(row.advertiser)} ({domain})", item.line.path)
    return NoticeLink(f"{domain} +{number(row.ads)}{item.line.suffix}", item.line.path)


def _lead_ad(lead: ShownItem) -> AdText | None:
    row = lead.row
    # In these cases, the lead already quotes the words of an ad.
    if row.copy_change or change_quoted_in_launch(row) or lead.line.evidence:
        return None
    if row.finding and row.finding.quotation:
        return None
    if isinstance(row.finding, BrandNews):
        return _suspect_ad_text(row.finding)
    # Routine new ads get no example. Nor does an ad that has since been edited to say other things.
    for ad in row.example_ads:
        if ad.content.words.headline and not is_routine(row) and still_shows(row, ad):
            return _ad_text(ad)
    return None


def _suspect_ad_text(finding: BrandNews) -> AdText | None:
    """Return the ad in which somebody else uses the user's brand, if it can be quoted."""
    quote = finding.quote
    if quote is None:
        return None
    return AdText(
        advertiser=isolate_bidi(defang(finding.label)),
        place=_("Read from a picture") if quote.from_picture else "",
        headline=defang(quote.text),
        description="",
        path=f"/ads/{finding.target.name}/{quote.creative_id}",
    )


def _ad_text(stored: StoredAd) -> AdText:
    caption = landing_page(stored) or ""
    if stored.leads_to and (not caption or caption.startswith("/")):
        caption = stored.leads_to.unicode + caption
    words = stored.content.words
    return AdText(
        place=caption,
        headline=_KEYWORD_PATTERN.sub(r"\1", sanitise_text(words.headline, MAX_AD_TEXT_LENGTH)),
        description=sanitise_text(words.description, MAX_AD_TEXT_LENGTH),
        path=f"/ads/{stored.ad.advertiser_id}/{stored.ad.creative_id}",
    )
