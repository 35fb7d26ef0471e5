"""The sentences about events, for pages, feeds, notifications, files and the API."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import date, datetime, timedelta

from babel.dates import format_date

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import RECENT, archive_day, archive_today
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.ranking import is_feed, is_summary, is_warning
from ppcfetch.tracking.news.words.act_words import describe_act
from ppcfetch.tracking.news.words.line import Line as Line  # noqa: PLC0414 - offered here too
from ppcfetch.tracking.news.words.line import fill_in
from ppcfetch.tracking.news.words.move_words import describe_move, with_folded
from ppcfetch.tracking.phrases.keys import key_of
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICTS
from ppcfetch.words import LOCALE, _, day, number, plain, plural

WEEKDAY = timedelta(days=6)
"""More recent days are called by their weekday."""


def describe(event: Event, now: datetime | None = None) -> Line:
    """Return an event that has its details in words.

    Without `now`, the words stay true at any later time, and leave the event's day to the caller.
    """
    today = archive_day(now) if now else None
    if event.act:
        line = describe_act(event, event.act, today or archive_today(), path_of(event))
        return with_folded(line, event)
    line = (_move if event.move else _WITH_MORE_WORDS.get(event.kind, _of_ads))(event, today)
    return replace(
        line,
        is_warning=is_warning(event),
        label=line.label or line.event.removesuffix(":"),
        path=line.path or path_of(event),
    )


def name_day(when: date, today: date | None) -> str:
    """Return a day as one says it today: Thursday, or 10 December. Without today, its date."""
    if today is None:
        return day(when)
    if when == today:
        return _("today")
    is_recent = timedelta() < today - when <= WEEKDAY
    pattern = "EEEE" if is_recent else "d MMMM" if when.year == today.year else "d MMMM y"
    return format_date(when, pattern, locale=LOCALE)


def since_tracking_began(began: date, today: date | None) -> str:
    """Return how far back the news of a domain goes, for a person who asks for more."""
    return _("since {}, when tracking began").format(name_day(began, today))


def with_period(line: Line, period: timedelta, last: date) -> Line:
    """Return a line about new ads with the days in which they were counted."""
    return replace(line, rest=line.rest + _(" in the {} days to {}").format(period.days, day(last)))


def quote(ad: StoredAd | None) -> str:
    """Return what an ad says in a few words; nothing if that is not known."""
    return quote_words(ad.content.words.headline, ad.content.words.description) if ad else ""


def quote_words(headline: str | None, description: str | None) -> str:
    """Return an ad's headline on one line, or its description if it has no headline."""
    return plain(" ".join((headline or description or "").split()))


def still_shows(event: Event, ad: StoredAd) -> bool:
    """Return whether an ad's headline or description has an event's phrase, despite any edit."""
    words = ad.content.words
    shown = key_of(f"{words.headline or ''} {words.description or ''}")
    return all(key_of(part) in shown for part in event.phrase.split(" - "))


def path_of(event: Event) -> str:
    """Return the page of an event's domain."""
    place = "advertisers" if event.domain.advertiser_id else "domains"
    return f"/{place}/{event.domain.name}"


def _advertiser(event: Event, words: str, rest: str, label: str = "") -> Line:
    chosen = "" if event.domain.advertiser_id else f"?advertiser={event.advertiser_id}"
    return Line(
        words,
        event.advertiser,
        rest,
        advertiser_id=event.advertiser_id,
        label=label,
        path=f"{path_of(event)}{chosen}#ads",
    )


def _active(event: Event, today: date | None) -> Line:
    ads, is_other = count_ads(event.ads), event.verdict is Verdict.OTHER
    if event.away_since:
        words = _("Somebody else pays again:") if is_other else _("Advertiser is back:")
        rest = _(", {} after a pause since {}").format(ads, name_day(event.away_since, today))
    else:
        words = _("Somebody else pays:") if is_other else _opening(event)
        rest = _(", {} since {}").format(ads, name_day(event.day, today)) if today else f", {ads}"
    rest += describe_later_ads(event)
    if is_other:
        return _advertiser(event, words, rest, VERDICTS[Verdict.OTHER])
    return _advertiser(event, words, _whose(event) + rest)


def describe_later_ads(arrival: Event) -> str:
    """Return the end of an arrival's sentence, if its row also stands for later ads."""
    more = plural(arrival.later_ads, "; {} more ad followed", "; {} more ads followed")
    return more if arrival.later_ads else ""


def _quiet(event: Event, _today: date | None) -> Line:
    others = _(", while other accounts run ads") if event.running_ads else ""
    line = _advertiser(event, _opening(event), _whose(event) + others)
    return replace(line, path=line.path.replace("?", "?shown=all&"))


def _whose(event: Event) -> str:
    return f" ({VERDICTS[event.verdict].lower()})" if event.verdict else ""


def _new_ads(event: Event, today: date | None) -> Line:
    ads = plural(event.ads, "{} new ad", "{} new ads")
    if event.verdict is Verdict.OTHER:
        rest = _(" has {}").format(ads) + date_if_late(event, today)
        return _advertiser(event, _("Somebody else:"), rest)
    return Line(
        "",
        ads,
        date_if_late(event, today),
        label=event.row.label,
        path=f"{path_of(event)}?sort=newest#ads",
    )


def date_if_late(event: Event, today: date | None) -> str:
    """Return when new ads began, if all of them were over a week old when they were found."""
    if event.position is None or archive_day(event.known_at) - event.day <= RECENT:
        return ""
    words = _(", first shown on {}") if event.ads == 1 else _(", the latest first shown on {}")
    return words.format(name_day(event.day, today))


def _wording(event: Event, words: str, rest: str) -> Line:
    rest += f" ({_read_ads(event)})" if event.read_ads is not None else ""
    said = quote(next(iter(event.shown), None)) or _("(its words are not stored)")
    return Line(words, said, rest, path=_path_of_ad(event))


def _read_ads(event: Event) -> str:
    return _("only about {} of the recent ads are read").format(number(event.read_ads))


def _path_of_ad(event: Event) -> str:
    ad = next((one.ad for one in event.shown), None)
    return f"/ads/{ad.advertiser_id}/{ad.creative_id}" if ad else ""


def _move(event: Event, today: date | None) -> Line:
    line = describe_move(event, today or event.latest.day)
    if event.read_ads is not None and not event.old_phrase:  # It may only be new to us.
        line = replace(line, rest=f"{line.rest} ({_read_ads(event)})")
    path = _path_of_ad(event)
    if is_summary(event):
        path = path_of(event) + ("/history" if is_feed(event) else "?shown=active#ads")
    elif path and event.old and event.old.ad.creative_id != event.shown[0].ad.creative_id:
        path += f"?before={event.old.ad.creative_id}"
    return replace(line, label=event.row.label, path=path)


def _new_wording(event: Event, _today: date | None) -> Line:
    words = _("Now advertises:") if event.is_offer else _opening(event)
    if event.old:
        words = _("Reworded:")
    return replace(_wording(event, words, f", {count_ads(event.ads)}"), was=quote(event.old))


def _changed_wording(event: Event, _today: date | None) -> Line:
    words, rest = _opening(event), f", {count_ads(event.ads)}"
    if event.is_doubted:
        words = _("Perhaps changed:")
        rest += _(" (a number was read from just one picture, and may be wrong)")
    return replace(_wording(event, words, rest), was=quote(event.old))


def _ended_wording(event: Event, today: date | None) -> Line:
    last = event.away_since
    rest = _(", last shown {}").format(name_day(last, today)) if last else ""
    return _wording(event, _("No longer advertises:") if event.is_offer else _opening(event), rest)


def _of_ads(event: Event, _today: date | None) -> Line:
    line = fill_in(event.row.sentence, count_ads(event.ads), who=event.brand or event.title)
    return replace(
        with_folded(line, event), label=event.row.label, is_sentence="{who}" in event.row.sentence
    )


def _opening(event: Event) -> str:
    """Return the words of a kind's sentence before its subject."""
    return fill_in(event.row.sentence, "").event


def _brand(event: Event, _today: date | None) -> Line:
    found, path = event.finding, f"/brands/{event.domain.name}"
    if found is None:
        return Line(_opening(event), event.title, path=path)
    said = f": “{found.quotation}”" if found.quotation else ""
    return Line(_opening(event), found.label, f" {found.claim}{said}", path=found.path)


_WITH_MORE_WORDS: Mapping[Kind, Callable[[Event, date | None], Line]] = {
    Kind.ADVERTISER_ACTIVE: _active,
    Kind.ADVERTISER_QUIET: _quiet,
    Kind.NEW_ADS: _new_ads,
    Kind.WORDING_NEW: _new_wording,
    Kind.WORDING_CHANGED: _changed_wording,
    Kind.WORDING_ENDED: _ended_wording,
    Kind.BRAND: _brand,
}
"""The kinds whose subject is no number of ads, or whose words depend on a verdict."""
