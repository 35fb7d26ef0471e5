"""An act as a sentence: "Oak launched 25 video ads on 15 May, and now runs 53 ads instead of 28".

The sentences count ads, and say nothing about spending. A fall says only what the archive shows,
because the archive hides some ads, such as age-restricted ones. An act of another account than the
owner's names that payer, and has the domain in place of the owner's name.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import date
from typing import Any
from urllib.parse import urlencode

from babel.lists import format_list

from ppcfetch.activity.acts import FALLS, Act, days_of_ads
from ppcfetch.activity.levels import is_big_difference
from ppcfetch.activity.thresholds import LATE
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.words import count_ads
from ppcfetch.news_kinds import Kind, MoveKind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.words.clause import Clause, claim, grounds_of, put_into, quote_claim
from ppcfetch.tracking.news.words.line import Line, fill_in
from ppcfetch.words import LOCALE, _, day_in_words, days_in_words, isolate, number, plain, plural

_FORMATS = {AdFormat.TEXT: _("text"), AdFormat.IMAGE: _("image"), AdFormat.VIDEO: _("video")}
_DAYS_OF_A_MONTH = 30


def describe_act(event: Event, act: Act, today: date, page: str = "") -> Line:
    """Return an act that has its details in words. `page` is the path of its domain."""
    sentence, what, rest = _SENTENCES[event.kind](event, act, today)
    site = event.title if event.domain.advertiser_id else event.domain.unicode
    who = event.brand or event.title
    line = fill_in(sentence, what, who=who, domain=site, payer=event.advertiser)
    return replace(
        line.with_clauses(Clause((), grounds_of(*event.members)), (), rest, _what_is_new(event)),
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


def _what_is_new(event: Event) -> Clause:
    if (biggest := biggest_under(event)) is None:
        return Clause()
    is_known = biggest.move is not None and biggest.move.kind is MoveKind.OFFER_SPREAD
    words = _("; more ads now say {}") if is_known else _("; the new ads include {}")
    last = biggest.latest.away_since
    end = _(", last seen on {}").format(day_in_words(last, event.day)) if last else ""
    quoted = put_into(words, quote_claim(biggest, biggest.phrase))
    return claim(biggest, *quoted.parts, claim(biggest.latest, end))


def act_data(event: Event, act: Act) -> dict[str, Any]:
    """Return the facts behind an act's sentence, for webhooks and the API."""
    return {
        "running_before": act.before,
        "running_after": act.after,
        "started": {name.value: ads for name, ads in act.started.items()},
        "shared_words": event.shared_words or None,
    }


def _launch(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    rest = _when(event, act, today) + _growth(event, act, today)
    if not event.is_owners:
        sentence = _payer(event) + _(" started ") + _part_paid(event, act) + _for_domain(event)
        return sentence, count_ads(event.ads), rest
    sentence = _("{who} came back and launched {what}") if event.parts else event.row.sentence
    return sentence, _count_started(act), rest


def _payer(event: Event) -> str:
    """Return the subject of a sentence about another account's new ads."""
    arrivals = (one for one in event.parts if one.kind is Kind.ADVERTISER_ACTIVE)
    is_new = any(one.away_since is None for one in arrivals)
    return _("A new advertiser, {payer},") if is_new else "{payer}"


def _paid(event: Event, act: Act) -> int:
    return sum(one.ads for one in act.shares if one.advertiser_id == event.advertiser_id)


def _part_paid(event: Event, act: Act) -> str:
    """Return the object of that sentence: all ads of the act, or 40 of its 42."""
    paid = _paid(event, act)
    return "{what}" if paid >= event.ads else _("{} of {{what}}").format(number(paid))


def _for_domain(event: Event) -> str:
    return "" if event.domain.advertiser_id else _(" for {domain}")


def _new_format(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    sentence, what, rest = _launch(event, act, today)
    formats = format_list([_FORMATS[one] for one in act.new_formats or act.started], locale=LOCALE)
    if not event.is_owners:
        first = _("; the site had no {} ads for at least {} months")
    elif act.new_formats:
        first = _("; they include its first {} ads in at least {} months")
    else:
        first = _("; they are its first {} ads in at least {} months")
    return sentence, what, rest + first.format(formats, act.absent_days // _DAYS_OF_A_MONTH)


def _cutback(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    what = _("from {} to {}").format(number(act.before), _count_running(act.after))
    rest = _(" after {}, as far as Google’s public archive shows").format(
        day_in_words(event.day, today)
    )
    if act.after >= act.before:  # Ads that soon ended too have filled the gap on the later day.
        what = _("from {}").format(_count_running(act.before))
    if event.is_owners:
        corrected = _("{who} had not stopped, but cut back {what}")
        return corrected if event.replaces_stop else event.row.sentence, what, rest
    paid = _("; {} had paid for {} of the ads that ended")
    rest += paid.format(isolate(event.advertiser), number(_paid(event, act)))
    if event.replaces_stop:
        return _("The ads for {domain} had not stopped, but fell {what}"), what, rest
    return _("The ads for {domain} fell {what}"), what, rest


def _stop(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    day = day_in_words(event.day, today)
    sentence, what = event.row.sentence, _("no ad since {}").format(day)
    if event.resumed_on:
        # Both days have their year, or neither has.
        until = day_in_words(event.resumed_on, today if event.day.year == today.year else date.min)
        what = _("no ad between {} and {}").format(day, until)
        sentence = _("{who} appears to have paused its ads: Google’s public archive shows {what}")
    # Rare ads no longer count, so a stop that ended with those has no figure.
    rest = _("; {} had been running").format(number(act.before)) if act.before else ""
    if event.advertiser and not event.is_owners and _paid(event, act) <= act.before:
        paid = _(", and {} had paid for {} of those")
        rest += paid.format(isolate(event.advertiser), number(_paid(event, act)))
    return sentence, what, rest


def _return(event: Event, act: Act, today: date) -> tuple[str, str, str]:
    ads, when = count_ads(event.ads), _when(event, act, today)
    if event.is_correction:
        return _("{who} had not stopped: the archive was late in listing {what}"), ads, ""
    if event.is_owners:
        sentence = event.row.sentence
    elif event.advertiser:
        sentence = _payer(event) + _(" began to run ") + _part_paid(event, act) + _for_domain(event)
    else:
        sentence = _("For {who}, another account began to run {what}")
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
    if 1 in act.started.values():  # "87 image ads and 1 video ad"
        own = [
            plural(ads, "{} {{}} ad", "{} {{}} ads").format(_FORMATS[name])
            for name, ads in most_first
        ]
        return str(format_list(own, locale=LOCALE))
    return _("{} ads").format(format_list(counts, locale=LOCALE))


def _count_running(ads: int) -> str:
    return plural(ads, "{} running ad", "{} running ads")


def _growth(event: Event, act: Act, today: date) -> str:
    """Return the counts before and after a launch, unless as many other ads ended meanwhile."""
    if act.after <= act.before:
        return ""
    is_current = not event.is_past and (today - event.day).days <= LATE
    if event.is_owners and event.running_ads == act.after and is_current:
        before = number(act.before) if act.before else _("none")
        return _(", and now runs {} instead of {}").format(count_ads(act.after), before)
    went = (
        _(", and went from {} to {}") if event.is_owners else _(", taking the site from {} to {}")
    )
    if event.running_ads is not None and is_big_difference(act.after, event.running_ads):
        went += _(" at the time")
    return went.format(number(act.before), _count_running(act.after))


def _when(event: Event, act: Act, today: date) -> str:
    return " " + days_in_words(*days_of_ads(event.kind, event.day, act), today)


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


def filters_for_act(event: Event, act: Act) -> dict[str, str]:
    """Return the query parameters with which a domain's list of ads shows the ads of an act."""
    first, last = days_of_ads(event.kind, event.day, act)
    if event.kind in FALLS and not event.resumed_on:
        query = {"ended": f"{first}..{last}"}
    elif sum(act.started.values()) == event.ads:
        query = {"started": f"{first}..{last}"}
        if len(act.started) == 1:
            query["format"] = next(iter(act.started))
    else:  # Ads that have resumed keep no date of their pause.
        query = {"from": str(first), "to": str(last)}
    return query


def _path_of_ads(event: Event, act: Act, page: str) -> str:
    return f"{page}/ads?{urlencode(filters_for_act(event, act))}"
