"""The few events that a domain's page shows as its latest news, each with an ad."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date

from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.views import DomainPage, StoredAd
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.lists.roles import read_rivals
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.history import first_day_of, first_of_month_to
from ppcfetch.tracking.news.reading.timeline import read_latest
from ppcfetch.tracking.news.rows.ranking import is_update
from ppcfetch.tracking.news.words.descriptions import describe, still_shows
from ppcfetch.tracking.news.words.line import Line
from ppcfetch.words import _, plural
from web.http.visitor import services, site

_ROOM = 3
"""The most cards."""


@dataclass(frozen=True, slots=True)
class _NewsCard:
    line: Line
    label: str
    first_day: date
    last_day: date
    address: str
    """Empty if no page lists the card's ads."""
    ad: StoredAd | None
    """An ad of the event that can be seen."""
    is_major: bool
    """Whether the card tells an update of the 30 days."""


def is_rival_of(viewer: int | None, domain: DomainName) -> bool:
    """Return whether a viewer follows a domain only as a rival. A visitor follows none."""
    return viewer is not None and bool(services().catalogue.read(read_rivals, viewer, [domain]))


def latest_of(
    page: DomainPage, on: date | None, viewer: int | None, marks: Sequence[Event]
) -> tuple[Sequence[_NewsCard], int]:
    """Return the cards, and how many events are left out. `marks` are those of the chart."""
    if not page.ads:
        return (), 0
    events, more = services().catalogue.read(
        read_latest, page, on, viewer, marks=marks, is_rival=is_rival_of(viewer, page.domain)
    )
    cards = [_card(page, event) for event in events]
    is_told = any(one.kind is Kind.TAKEN_DOWN for one in events)
    if len(cards) < _ROOM and not is_told and (removal := _removal_card(page, on, marks)):
        cards.insert(sum(card.is_major or not removal.is_major for card in cards), removal)
    return cards, more


def _removal_card(page: DomainPage, on: date | None, marks: Sequence[Event]) -> _NewsCard | None:
    """Return a card for the chart's last mark if that is a removal, which is no stored event."""
    if not page.activity:
        return None
    last = on or page.activity.checked_on
    acted = (one.day for one in marks if one.day <= last)
    removals = page.activity.big_removals(max(acted, default=page.activity.first_day), last)
    if not removals:
        return None
    day = max(removals)
    ads = plural(removals[day], "{} running ad", "{} running ads")
    line = Line("", ads, _(" left Google’s archive, which gives no reason"))
    is_recent = day >= first_of_month_to(as_of_page(page, on).day)
    return _NewsCard(line, _("Removal"), day, day, "", None, is_recent)


def _card(page: DomainPage, event: Event) -> _NewsCard:
    line = describe(event)
    label = line.label if line.is_sentence else line.event.removesuffix(":") or line.label
    address = site().prefix + line.path
    # A move's sentence says how long the move lasted; its last event may have been noticed later.
    days = first_day_of(event), event.day if event.move else event.latest.day
    # Beside the count of running ads, any other number of ads has to say what it counts.
    if event.kind is Kind.TAKEN_DOWN:
        address += f"?shown={Shown.EARLIER}#ads"
        if event.ads > 1:
            line = replace(line, rest=line.rest + _(", counting past ads as well as running ones"))
    if event.kind is Kind.NEW_ADS and not line.is_warning:
        rest = _(" began")
        if (length := (days[1] - days[0]).days + 1) > 1:
            rest += plural(length, " over {} day", " over {} days")
        if event.ads > 1:
            rest += _(", counting any that have ended since")
        line = replace(line, subject=count_ads(event.ads), rest=rest)
    is_major = is_update(event) and not event.is_only_listed
    return _NewsCard(line, label, *days, address, _ad_of(page, event), is_major)


def _ad_of(page: DomainPage, event: Event) -> StoredAd | None:
    """Return one of an event's ads, if possible with a picture; else one of its advertiser."""
    latest = event.latest
    ads = [one for one in latest.shown if event.has_current_ad and still_shows(latest, one)]
    if event.kind is Kind.ADVERTISER_ACTIVE:
        ads += [one for one in page.newest if one.ad.advertiser_id == event.advertiser_id]
    visible = [one for one in ads if one.content.picture or one.content.wording]
    return min(visible, key=lambda one: one.content.picture is None, default=None)
