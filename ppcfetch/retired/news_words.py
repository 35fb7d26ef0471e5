"""The sentences of `ppcfetch.tracking.news.words.descriptions` for a `DomainNews`."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial

from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_day
from ppcfetch.retired.news import DomainNews
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.ranking import merge
from ppcfetch.tracking.news.words.descriptions import MAX_WEEKDAY_AGE as MAX_WEEKDAY_AGE  # noqa: PLC0414 - released here
from ppcfetch.tracking.news.words.descriptions import EventText as EventText  # noqa: PLC0414 - released here
from ppcfetch.tracking.news.words.descriptions import describe, quote
from ppcfetch.tracking.watches.news import describe_failing as describe_failing  # noqa: PLC0414 - released here
from ppcfetch.tracking.watches.news import format_past_day as format_past_day  # noqa: PLC0414 - released here
from ppcfetch.verdicts import Verdict
from ppcfetch.words import _, number

_WORDINGS = frozenset({Kind.WORDING_NEW, Kind.WORDING_CHANGED})
_IN_FIELDS = _WORDINGS | {
    Kind.ADVERTISER_ACTIVE,
    Kind.ADVERTISER_QUIET,
    Kind.NEW_ADS,
    Kind.TAKEN_DOWN,
}


def headline(news: DomainNews, now: datetime) -> str:
    """Return the weightiest piece of news in one sentence."""
    return str(next(iter(lines(news, now)), _("Nothing new")))


def is_warning(news: DomainNews) -> bool:
    """Return whether somebody should look at it today: somebody else pays, or a takedown."""
    payers = (*news.newcomers, *news.strangers, *news.standing)
    return bool(news.lost) or any(payer.verdict is Verdict.OTHER for payer in payers)


def lines(news: DomainNews, now: datetime) -> Sequence[EventText]:
    """Return everything that is new, the weightiest first."""
    found = [describe(event, now) for event in merge(events_in(news, now))]
    return (
        [*found, EventText(describe_failing(news.failing_since, now))]
        if news.failing_since
        else found
    )


def said(same: SameAds) -> str:
    """Return what ads say in a few words."""
    return quote(same.face)


def lost(news: DomainNews) -> str:
    """Return that the archive has dropped the ads."""
    return _("No longer in the archive, in two checks: {}").format(count_ads(news.lost))


def basis(news: DomainNews) -> str:
    """Return what the new wordings of a large domain rest on; nothing for other domains."""
    if news.read_ads is None:
        return ""
    words = _(" (new among the ads read: about {} of {} active ones)")
    return words.format(number(news.read_ads), number(news.active))


def events_in(news: DomainNews, now: datetime) -> Iterator[Event]:
    """Yield the events that the fields stand for, since a program may have set or changed those."""
    event = partial(Event, domain=news.domain, day=archive_day(now), known_at=now)

    def about(kind: Kind, payer: PayingAdvertiser, ads: int = 0) -> Event:
        verdict = None if news.domain.advertiser_id else payer.verdict
        key = payer.advertiser_id
        return event(kind, advertiser_id=key, advertiser=payer.label, verdict=verdict, ads=ads)

    for payer in news.newcomers:
        away = news.away_since.get(payer.advertiser_id)
        yield replace(
            about(Kind.ADVERTISER_ACTIVE, payer, payer.figures.active),
            day=archive_day(payer.first_shown or now),
            away_since=away and archive_day(away),
            fetch_id=news.found_in.get(payer.advertiser_id, 0),
        )
    routine = news.new - sum(_new_ads(news, payer) for payer in news.newcomers)
    for payer in news.strangers:
        routine -= _new_ads(news, payer)
        yield about(Kind.NEW_ADS, payer, _new_ads(news, payer))
    if routine > 0:
        yield event(Kind.NEW_ADS, ads=routine)
    stored = {one.shown[0].ids: one for one in news.events if one.kind in _WORDINGS and one.shown}
    for wording in news.wordings:
        ads = wording.same.ads
        found = event(Kind.WORDING_NEW, ads=len(ads), shown=ads, read_ads=news.read_ads)
        old = wording.replaced.face if wording.replaced else None
        yield replace(stored.get(ads[0].ids, found), old=old)
    if news.lost:
        yield event(Kind.TAKEN_DOWN, ads=news.lost)
    yield from (about(Kind.ADVERTISER_QUIET, payer) for payer in news.gone)
    yield from (one for one in news.events if one.kind not in _IN_FIELDS)


def _new_ads(news: DomainNews, payer: PayingAdvertiser) -> int:
    own = [one for one in news.events if one.advertiser_id == payer.advertiser_id]
    return sum(one.new_ads for one in own) or len(news.ads_of(payer))
