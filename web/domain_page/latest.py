"""The few events that a domain's page shows as its latest news, each with an ad."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date

from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.views import DomainPage, StoredAd
from ppcfetch.catalogue.words import count_ads
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.history import first_day_of
from ppcfetch.tracking.news.reading.timeline import read_latest
from ppcfetch.tracking.news.words.descriptions import describe, still_shows
from ppcfetch.tracking.news.words.line import Line
from ppcfetch.words import _
from web.http.visitor import services, site


@dataclass(frozen=True, slots=True)
class _NewsCard:
    line: Line
    label: str
    first_day: date
    last_day: date
    address: str
    ad: StoredAd | None
    """An ad of the event that can be seen."""


def latest_of(
    page: DomainPage, on: date | None, viewer: int | None, marks: Sequence[Event]
) -> tuple[Sequence[_NewsCard], int]:
    """Return the cards, and how many events are left out. `marks` are those of the chart."""
    if not page.ads:
        return (), 0
    events, more = services().catalogue.read(read_latest, page, on, viewer, marks=marks)
    return [_card(page, event) for event in events], more


def _card(page: DomainPage, event: Event) -> _NewsCard:
    line = describe(event)
    label = line.label if line.is_sentence else line.event.removesuffix(":") or line.label
    address = site().prefix + line.path
    if event.kind is Kind.TAKEN_DOWN:
        address += f"?shown={Shown.EARLIER}#ads"
    if event.kind is Kind.NEW_ADS and not line.is_warning:
        # Beside the count of running ads, "146 new ads" would read as a second count.
        has_ended = page.activity and event.ads > page.activity.running_ads
        rest = _(" began, including those that have ended since") if has_ended else _(" began")
        line = replace(line, subject=count_ads(event.ads), rest=rest)
    # A move's sentence says how long the move lasted; its last event may have been noticed later.
    days = first_day_of(event), event.day if event.move else event.latest.day
    return _NewsCard(line, label, *days, address, _ad_of(page, event))


def _ad_of(page: DomainPage, event: Event) -> StoredAd | None:
    """Return one of an event's ads, if possible with a picture; else one of its advertiser."""
    latest = event.latest
    ads = [one for one in latest.shown if event.has_current_ad and still_shows(latest, one)]
    if event.kind is Kind.ADVERTISER_ACTIVE:
        ads += [one for one in page.newest if one.ad.advertiser_id == event.advertiser_id]
    visible = [one for one in ads if one.content.picture or one.content.wording]
    return min(visible, key=lambda one: one.content.picture is None, default=None)
