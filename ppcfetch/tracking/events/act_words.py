"""An act as a sentence: "Oak launched 25 video ads on 15 May, and now runs 53 ads instead of 28".

The sentences count ads, and say nothing about spending. A fall says only what the archive shows,
because the archive hides some ads, such as age-restricted ones.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import date
from typing import Any
from urllib.parse import urlencode

from babel.dates import format_date
from babel.lists import format_list

from ppcfetch.activity.acts import FALLS, Act, days_of_ads
from ppcfetch.activity.thresholds import LATE, RUNNING, SETTLED
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.words import count_ads
from ppcfetch.news_kinds import Kind, MoveKind
from ppcfetch.tracking.events.event import Event
from ppcfetch.tracking.events.line import Line, fill_in
from ppcfetch.words import LOCALE, _, isolate, number, plain, plural

_FORMATS = {AdFormat.TEXT: _("text"), AdFormat.IMAGE: _("image"), AdFormat.VIDEO: _("video")}
_DAYS_OF_A_MONTH = 30


def describe_act(event: Event, act: Act, today: date, page: str = "") -> Line:
    """Return an act that has its details in words. `page` is the path of its domain."""
    sentence, what, rest = _SENTENCES[event.kind](event, act, today)
    return replace(
        fill_in(sentence, what, who=event.brand or event.title),
        rest=rest + _what_is_new(event),
        label=event.row.label,
        path=_path_of_ads(event, act, page),
        is_sentence=True,
        has_days=True,
        evidence=_evidence(event),
        ads=event.shown,
    )


def biggest_under(event: Event) -> Event | None:
    """Return the offer or message that the sentence of a launch quotes."""
    first = next(iter(event.opened), None) if event.act else None
    if first is None or first.away_since or first.is_doubted or first.is_single_day:
        return None
    return first


def _what_is_new(event: Event) -> str:
    if (biggest := biggest_under(event)) is None:
        return ""
    is_known = biggest.move is not None and biggest.move.kind is MoveKind.OFFER_SPREAD
    words = (_("; more ads now say “{}”") if is_known else _("; the new ads include “{}”")).format(
        isolate(biggest.phrase)
    )
    if last := biggest.latest.away_since:
        words += _(", last seen on {}").format(_date(last, event.day))
    return words


def act_data(event: Event, act: Act) -> dict[str, Any]:
    """Return the facts behind an act's sentence, for webhooks and the API."""
    return {
        "running_before": act.before,
        "running_after": act.after,
        "started": {name.value: ads for name, ads in act.started.items()},
        "shared_words": event.shared_words or None,
    }


def _launch(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    sentence = _("{who} came back and launched {what}") if event.parts else event.row.sentence
    return sentence, _count_started(act), _when(event, act, today) + _growth(event, act, today)


def _new_format(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    sentence, what, rest = _launch(event, act, today)
    formats = format_list([_FORMATS[one] for one in act.started], locale=LOCALE)
    first = _("; they are its first {} ads in at least {} months")
    return sentence, what, rest + first.format(formats, act.absent_days // _DAYS_OF_A_MONTH)


def _cutback(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    what = _("from {} to {}").format(number(act.before), _count_running(act.after))
    rest = _(" after {}, as far as Google’s public archive shows")
    return event.row.sentence, what, rest.format(_date(event.day, today))


def _stop(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    day = _date(event.day, today)
    sentence, what = event.row.sentence, _("no ad since {}").format(day)
    if event.resumed_on:
        # Both days have their year, or neither has.
        until = _date(event.resumed_on, today if event.day.year == today.year else date.min)
        what = _("no ad between {} and {}").format(day, until)
        sentence = _("{who} appears to have paused its ads: Google’s public archive shows {what}")
    return sentence, what, _("; {} had been running").format(number(act.before))


def _return(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    ads, when = count_ads(event.ads), _when(event, act, today)
    if (
        act.absent_days < SETTLED - RUNNING
    ):  # So the stop before it was only a delay of the archive.
        return _("{who} had not stopped: the archive was late in listing {what}"), ads, ""
    sentence = (
        event.row.sentence
        if event.is_owners
        else _("For {who}, another account began to run {what}")
    )
    pause = _(", after {} days without any in Google’s public archive")
    return sentence, ads, when + pause.format(number(act.absent_days))


_SENTENCES: Mapping[Kind, Callable[[Event, Act, date], tuple[str, str, str]]] = {
    Kind.ADS_LAUNCHED: _launch,
    Kind.FORMAT_NEW: _new_format,
    Kind.ADS_CUT_BACK: _cutback,
    Kind.ADS_STOPPED: _stop,
    Kind.ADS_RESUMED: _return,
}
"""Each returns a sentence, its linked words, and what follows those."""


def _count_started(act: Act) -> str:
    """Return the ads of a launch: "25 video ads", or "20 text and 5 image ads"."""
    if AdFormat.UNKNOWN in act.started:
        return count_ads(sum(act.started.values()))
    most_first = sorted(act.started.items(), key=lambda one: (-one[1], one[0]))
    counts = [f"{number(ads)} {_FORMATS[name]}" for name, ads in most_first]
    return _("{} ads").format(format_list(counts, locale=LOCALE))


def _count_running(ads: int) -> str:
    return plural(ads, "{} running ad", "{} running ads")


def _growth(event: Event, act: Act, today: date) -> str:
    if act.after <= act.before:
        return ""
    before = number(act.before) if act.before else _("none")
    # 14 new ads beside 10 make 22 if two others have ended.
    missing = act.before + sum(act.started.values()) - act.after
    why = (
        _(" (some ads also ended)")
        if missing > 0
        else _(" (with those of nearby days)")
        if missing
        else ""
    )
    if event.running_ads == act.after and (today - event.day).days <= LATE:
        return _(", and now runs {} instead of {}").format(count_ads(act.after), before) + why
    return _(", and went from {} to {}").format(before, _count_running(act.after)) + why


def _when(event: Event, act: Act, today: date) -> str:
    first, last = days_of_ads(event.kind, event.day, act)
    if first == last:
        return _(" on {}").format(_date(first, today))
    start = str(first.day) if first.month == last.month else _date(first, last)
    return _(" between {} and {}").format(start, _date(last, today))


def _date(when: date, today: date) -> str:
    pattern = "d MMMM" if today.year == when.year else "d MMMM y"
    return str(format_date(when, pattern, locale=LOCALE))


def _evidence(event: Event) -> str:
    """Return the words that most of the ads share, or else the headlines of the examples."""
    told = [one.phrase for one in event.opened] if biggest_under(event) else []
    shared = "" if any(event.shared_words.strip("…") in one for one in told) else event.shared_words
    headlines = dict.fromkeys(plain(one.content.words.headline) for one in event.shown)
    quoted = [
        f"“{isolate(one)}”"
        for one in headlines
        if one not in {"", shared, event.brand}
        and not any(one in other or other in one for other in told)
    ]
    if shared:
        return _("Most say “{}”").format(isolate(shared))
    return _("Among them: {}").format(", ".join(quoted)) if quoted else ""


def _path_of_ads(event: Event, act: Act, page: str) -> str:
    first, last = days_of_ads(event.kind, event.day, act)
    if event.kind in FALLS and not event.resumed_on:
        query = {"ended": f"{first}..{last}"}
    elif act.is_of_new_ads(event.ads):
        query = {"started": f"{first}..{last}"}
        if len(act.started) == 1:
            query["format"] = next(iter(act.started))
    else:  # Ads that have resumed keep no date of their pause.
        query = {"from": str(first), "to": str(last)}
    return f"{page}/ads?{urlencode(query)}"
