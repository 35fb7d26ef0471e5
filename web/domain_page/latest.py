"""Build the cards under "Latest" on a domain page.

Each card describes one event, such as "Oak launched 25 ads" or a price cut, with an example ad. An
event may stand for a series of similar ones, of which `event.latest` is the last.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date

from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.reader import Read
from ppcfetch.catalogue.views import DomainPage, StoredAd
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, plural
from ppcfetch.lists.roles import read_rivals
from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.grouping.ranking import is_update
from ppcfetch.news.queries.history import first_day_of, start_of_30_days
from ppcfetch.news.queries.timeline import read_latest
from ppcfetch.news.sentences.descriptions import describe, still_shows
from ppcfetch.news.sentences.line import EventText
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.facts import read_chart_events
from web.http.visitor import site

_MAX_CARDS = 3


@dataclass(frozen=True, slots=True)
class NewsCard:
    """One card, for the template."""

    line: EventText
    """The sentence about the event, in parts."""
    label: str
    """The kind of event, such as "Removal"."""
    first_day: date
    last_day: date
    address: str
    """The URL of the page that lists the event's ads; empty if there is none."""
    ad: StoredAd | None
    """An example ad with a picture or text."""
    is_major: bool
    """Whether the card is important enough to lead the section."""


@dataclass(frozen=True, slots=True)
class LatestNews:
    """What has happened at a domain."""

    chart_events: Sequence[DetailedRow]
    """The events that are marked on the page's chart."""
    cards: Sequence[NewsCard] = ()
    omitted_count: int = 0
    """How many recent events have no card."""


def is_rival_of(read: Read, viewer: int | None, domain: DomainName) -> bool:
    """Return whether a user follows the domain only as a rival, and not as a client.

    `viewer` is the user's ID, or None for an anonymous visitor, who follows nothing.
    """
    return viewer is not None and bool(read(read_rivals, viewer, [domain]))


def read_latest_news(
    read: Read, page: DomainPage, past_day: date | None, viewer: int | None
) -> LatestNews:
    """Return the news of a domain's page. `past_day` is the past day being viewed, if any."""
    chart_events: Sequence[DetailedRow] = ()
    if not page.ads:
        return LatestNews(chart_events)
    if page.activity and page.as_of:
        chart_events = read(read_chart_events, [page.domain], page.as_of.day, viewer)
    is_rival = is_rival_of(read, viewer, page.domain)
    events, omitted = read(
        read_latest, page, past_day, viewer, marks=chart_events, is_rival=is_rival
    )
    cards = [_event_card(page, event) for event in events]

    # If there is room, add a removal of ads, unless a takedown's card already reports one.
    has_takedown = any(event.kind is Kind.TAKEN_DOWN for event in events)
    if len(cards) >= _MAX_CARDS or has_takedown:
        return LatestNews(chart_events, cards, omitted)
    removal = _removal_card(page, past_day, chart_events)
    if removal and removal.is_major:
        major_card_count = sum(card.is_major for card in cards)
        cards.insert(major_card_count, removal)
    elif removal:
        cards.append(removal)
    return LatestNews(chart_events, cards, omitted)


def _removal_card(
    page: DomainPage, past_day: date | None, chart_events: Sequence[Event]
) -> NewsCard | None:
    """Return a card if the chart's last marker is a removal of many ads from the archive.

    Unlike a takedown, in which almost all ads vanish, a removal is not stored as an event, so
    `read_latest` does not return it.
    """
    if not page.activity:
        return None
    last_day = past_day or page.activity.checked_on
    marked_days = (event.day for event in chart_events if event.day <= last_day)
    last_marked_day = max(marked_days, default=page.activity.first_day)
    removals = page.activity.big_removals(last_marked_day, last_day)
    if not removals:
        return None
    day = max(removals)
    ads = plural(removals[day], "{} running ad", "{} running ads")
    text = EventText("", ads, _(" left Google’s archive, which gives no reason"))
    is_recent = day >= start_of_30_days(as_of_page(page, past_day).day)
    return NewsCard(
        line=text,
        label=_("Removal"),
        first_day=day,
        last_day=day,
        address="",
        ad=None,
        is_major=is_recent,
    )


def _event_card(page: DomainPage, event: DetailedRow) -> NewsCard:
    text = describe(event)
    # A text has `prefix` ("Oak launched"), `subject` ("25 ads") and `suffix` (" on 15 May").
    # If they form no sentence, the prefix serves as the card's label.
    label = text.label
    if not text.is_sentence:
        label = text.prefix.removesuffix(":") or label

    first_day, last_day = first_day_of(event), event.latest.day
    if event.copy_change:
        # Its text already says how long the change lasted. The last event of the series may have
        # been noticed later than that, so its day would not match.
        last_day = event.day

    url = site().prefix + text.path
    # The card stands beside the count of running ads. If its own number includes other ads, the
    # text says so, lest the two numbers seem to disagree.
    if event.kind is Kind.TAKEN_DOWN:
        url += f"?shown={Shown.EARLIER}#ads"
        if event.ads > 1:
            text = replace(
                text, suffix=text.suffix + _(", counting past ads as well as running ones")
            )
    elif event.kind is Kind.NEW_ADS and not text.is_warning:
        text = _reword_new_ads(page, text, event.ads, day_count=(last_day - first_day).days + 1)

    is_significant = is_update(event)  # Neither a minor change nor routine new ads.
    # A stop that was confirmed only in June is listed for May, but is no top story there.
    may_lead = not event.cannot_lead
    return NewsCard(
        line=text,
        label=label,
        first_day=first_day,
        last_day=last_day,
        address=url,
        ad=_example_ad(page, event),
        is_major=is_significant and may_lead,
    )


def _reword_new_ads(page: DomainPage, text: EventText, ad_count: int, day_count: int) -> EventText:
    """Return a text such as "25 ads began over 3 days, counting any that have ended since"."""
    subject = count_ads(ad_count)
    if page.extent.is_lower_bound:
        subject = _("At least {}").format(subject)
    ending = _(" began")
    if day_count > 1:
        ending += plural(day_count, " over {} day", " over {} days")
    if ad_count > 1:
        ending += _(", counting any that have ended since")
    return replace(text, subject=subject, suffix=ending)


def _example_ad(page: DomainPage, event: DetailedRow) -> StoredAd | None:
    """Pick an ad of the event, or of its newly active advertiser, preferring pictures."""
    latest = event.latest
    ads = []
    if event.has_current_ad:
        # Skip the examples that no longer show what it reports.
        ads = [ad for ad in latest.example_ads if still_shows(latest, ad)]
    if event.kind is Kind.ADVERTISER_ACTIVE:
        ads += [stored for stored in page.newest if stored.ad.advertiser_id == event.advertiser_id]
    visible = [ad for ad in ads if ad.content.picture or ad.content.wording]
    return min(visible, key=lambda ad: ad.content.picture is None, default=None)
