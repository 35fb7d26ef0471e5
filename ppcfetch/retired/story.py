"""The retired `web.domain_page.story`: one sentence about a domain, with the events behind it."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from sqlalchemy import Connection

from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.figures import RECENT_PERIOD, Figures, Shown
from ppcfetch.catalogue.views import DomainPage, StoredAd
from ppcfetch.catalogue.wordings import SameAds, group_into_cards
from ppcfetch.catalogue.words import count_active
from ppcfetch.days import archive_day
from ppcfetch.tracking.events.kinds import MAX_AD_IDS, Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.history import (
    HistoryRow,
    first_day_of,
    headline_among,
    read_entries,
    sort_for_history,
    start_of_30_days,
)
from ppcfetch.tracking.news.reading.selection import EventFilter, read_events, with_details
from ppcfetch.tracking.news.reading.takedowns import read_takedowns
from ppcfetch.tracking.news.reading.timeline import _LATEST_ROWS
from ppcfetch.tracking.news.rows.ranking import merge
from ppcfetch.tracking.news.words.descriptions import EventText, describe, name_day, still_shows
from ppcfetch.words import _, number, plural, shown_day
from web.domain_page.figures import is_complete_since
from web.domain_page.selection import PageSelection
from web.http.visitor import site

BESIDE = 2
"""Ads beside the sentence."""


@dataclass(frozen=True, slots=True)
class Story:
    """A sentence, which may end with a link, and the ads that it is about."""

    words: str = ""
    link: str = ""
    address: str | None = None
    is_warning: bool = False
    ads: Sequence[SameAds] = ()
    line: EventText | None = None
    """The whole sentence, if it is about an event."""
    since: str = ""
    before: SameAds | None = None
    """Of a change, the ad with the earlier words. The first of `ads` has the later ones."""


@dataclass(frozen=True, slots=True)
class Recent:
    """What happened in the 30 days that a domain's page is about."""

    headline: Event | None = None
    entries: Sequence[HistoryRow] = ()
    """The most important ones."""
    more: int = 0


def read_recent(
    connection: Connection, page: DomainPage, on: date | None, viewer: int | None
) -> Recent:
    """Return the events up to the page's last check, or up to a day in the past."""
    last = as_of_page(page, on).day
    first = start_of_30_days(last)
    span = EventFilter(first_day=first, last_day=on) if on else EventFilter(warned_from=first)
    events = read_events(connection, [page.domain], span, viewer)
    is_down = page.as_of is not None and page.as_of.taken_down_on is not None
    takedowns = read_takedowns(connection, [page.domain]) if is_down else []
    headline = None if on else headline_among(events, takedowns, last)
    ranked = merge({one.id: one for one in (*events, *takedowns)}.values())
    return Recent(
        headline=headline and with_details(connection, [headline], ads=MAX_AD_IDS)[0],
        entries=read_entries(connection, sort_for_history(ranked[:_LATEST_ROWS])),
        more=len(ranked[_LATEST_ROWS:]),
    )


def story_of(page: DomainPage, selection: PageSelection, headline: Event | None = None) -> Story:
    """Return what to say first, given the event that is the domain's headline.

    While a domain is first read, that is nothing.
    """
    as_of = page.as_of
    if as_of is None or not is_complete_since(page, as_of.quiet):
        return Story(ads=_beside(page))
    total = sum(page.figures.values(), Figures())
    is_past = selection.query.on is not None or archive_day(page.now) - as_of.day > RECENT_PERIOD
    if headline and (headline.kind is Kind.TAKEN_DOWN or not is_past):
        return _news(page, headline, selection)
    if page.domain.advertiser_id and (total.active or is_past):
        return _of_advertiser(page, total, as_of.day if is_past else None)
    if is_past:
        payers = plural(page.active_payers, "{} advertiser", "{} advertisers")
        words = _("{} paid for {}.").format(payers, count_active(total.active, as_of.day))
        return Story(words, ads=_beside(page))
    if not total.active:
        return _quiet(page, selection)
    return _usual(page, total, selection)


def _of_advertiser(page: DomainPage, total: Figures, then: date | None) -> Story:
    words, named = _("Paid for {}.").format(count_active(total.active, then)), page.named
    if not named.active:
        return Story(words, ads=_beside(page))
    where = plural(named.active, "Its ads name {} domain:", "Its ads name {} domains, most often")
    return Story(f"{words} {where}", named.rows[0].domain.unicode, "#named", ads=_beside(page))


def _quiet(page: DomainPage, selection: PageSelection) -> Story:
    last = max((payer.last_shown for payer in page.payers if payer.last_shown), default=None)
    words = _("No ads at the moment.")
    if page.is_political:
        words = _("None of the ads that are covered was shown in the last 30 days.")
    elif page.activity and page.activity.last_shown_on:  # The chart above has that day.
        words = _("No ad was shown in the last 30 days.")
    elif last is not None:
        words = _("No ads at the moment. The last one was shown on {}.").format(shown_day(last))
    return Story(
        words, _("See earlier ads"), selection.link(shown=Shown.EARLIER), ads=_beside(page)
    )


def _news(page: DomainPage, event: Event, selection: PageSelection) -> Story:
    line = describe(event, page.now)
    address = site().prefix + line.path
    if event.kind is Kind.TAKEN_DOWN:
        address = selection.link(shown=Shown.EARLIER)
    since = _("Since {}").format(name_day(first_day_of(event), archive_day(page.now)))
    has_its_days = line.has_days or (event.kind is Kind.ADVERTISER_ACTIVE and not event.away_since)
    before, own = _named_by(event.latest) if event.has_current_ad else (None, ())
    others = _beside(page, event.advertiser_id) or _beside(page)
    return Story(
        line.event,
        line.subject,
        address,
        is_warning=line.is_warning,
        ads=own or ([] if event.move or event.act else others),
        line=line,
        since="" if has_its_days else since,
        before=before,
    )


def _usual(page: DomainPage, total: Figures, selection: PageSelection) -> Story:
    """Say who pays for most of the ads."""
    first = max(page.payers, key=lambda payer: payer.figures.active)
    link = selection.link(advertiser_id=first.advertiser_id)
    active, most = count_active(total.active), number(first.figures.active)
    if page.active_payers == 1:
        words = _("One advertiser paid for the {}:").format(active)
    elif first.figures.active * 2 > total.active:
        words = _("One advertiser paid for {} of the {}:").format(most, active)
    else:
        words = _("{} advertisers paid for the {}, led by").format(
            number(page.active_payers), active
        )
    return Story(words, first.label, link, ads=_beside(page))


def _named_by(event: Event) -> tuple[SameAds | None, Sequence[SameAds]]:
    """Return the ad that an event has replaced, if any, and those of its ads that can be seen."""
    shown = [one for one in event.shown if still_shows(event, one)]
    if shown and event.old and event.old.ad.creative_id not in event.creative_ids:
        return SameAds((event.old,)), [SameAds((shown[0],))]
    return None, group_into_cards(filter(_is_visible, shown))[:BESIDE]


def _is_visible(stored: StoredAd) -> bool:
    return bool(stored.content.picture or stored.content.wording)


def _beside(page: DomainPage, advertiser_id: str | None = None) -> Sequence[SameAds]:
    """Return the newest ads that can be seen, of an advertiser if there is one.

    Fresh copies of an old wording come last.
    """
    visible = [
        stored
        for stored in page.newest
        if _is_visible(stored) and advertiser_id in {None, stored.ad.advertiser_id}
    ]
    visible.sort(key=lambda stored: stored.ad.creative_id in page.repeats)
    return group_into_cards(visible)[:BESIDE]
