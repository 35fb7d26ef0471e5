"""Write the news sentence for a *volume change*: a launch, new format, cutback, stop or return.

`descriptions.describe` calls this to get, for example, "Oak launched 25 video ads on 15 May, and
now runs 53 ads instead of 28". In templates, `{who}` is the brand and `{what}` the link text.

Sentences count ads, and never imply spending. A cutback or stop claims only what Google's archive
shows, because the archive hides some ads, such as age-restricted ones. A third party's volume
change names that advertiser (`{payer}`), and the domain instead of the brand.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import date
from typing import Any
from urllib.parse import urlencode

from babel.lists import format_list

from ppcfetch.ad_volume.activity import is_big_difference
from ppcfetch.ad_volume.thresholds import LOOKBACK_DAYS
from ppcfetch.ad_volume.volume_changes import FALL_KINDS, VolumeChange, volume_change_dates
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.words import count_ads
from ppcfetch.formatting import (
    LOCALE,
    _,
    day_in_words,
    days_in_words,
    isolate_bidi,
    number,
    plural,
    sanitise_text,
)
from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.sentences.clause import Clause, claim, dependencies_of, quote_claim, wrap_clause
from ppcfetch.news.sentences.line import EventText, fill_template
from ppcfetch.news_kinds import CopyChangeKind, Kind

_FORMAT_NAMES = {AdFormat.TEXT: _("text"), AdFormat.IMAGE: _("image"), AdFormat.VIDEO: _("video")}
_DAYS_PER_MONTH = 30


def describe_volume_change(
    event: DetailedRow, change: VolumeChange, today: date, page: str = ""
) -> EventText:
    """Describe a volume change whose details are loaded. `page` is the domain page's URL path."""
    template, link_text, suffix = _DESCRIBERS[event.kind](event, change, today)
    site = event.title if event.domain.advertiser_id else event.domain.unicode
    who = event.brand or event.title
    line = fill_template(template, link_text, who=who, domain=site, payer=event.advertiser)
    frame = Clause((), dependencies_of(*event.members))
    return replace(
        line.with_clauses(frame, (), suffix, _new_offer_clause(event)),
        label=event.news_kind.label,
        path=_path_of_ads(event, change, page),
        is_sentence=True,
        has_days=True,
        evidence=_quote_examples(event),
        ads=event.shown,
    )


def change_quoted_in_launch(event: DetailedRow) -> DetailedRow | None:
    """Return the launch's biggest new offer or phrase, if it is reliable enough to quote."""
    # `opened` lists the launch's offers, the biggest first. `away_since` marks an offer's end.
    first = next(iter(event.opened), None) if event.volume_change else None
    if first is None or first.away_since or first.is_doubted or first.is_single_day:
        return None
    return first


def _new_offer_clause(event: DetailedRow) -> Clause:
    biggest = change_quoted_in_launch(event)
    if biggest is None:
        return Clause()
    has_spread = (
        biggest.copy_change is not None and biggest.copy_change.kind is CopyChangeKind.OFFER_SPREAD
    )
    template = _("; more ads now say {}") if has_spread else _("; the new ads include {}")
    last_day = biggest.latest.away_since
    end = _(", last seen on {}").format(day_in_words(last_day, event.day)) if last_day else ""
    quoted = wrap_clause(template, quote_claim(biggest, biggest.phrase))
    return claim(biggest, *quoted.parts, claim(biggest.latest, end))


def volume_change_data(event: DetailedRow, change: VolumeChange) -> dict[str, Any]:
    """Return the facts behind a volume change's sentence, for webhooks and the API."""
    return {
        "running_before": change.before,
        "running_after": change.after,
        "started": {name.value: ads for name, ads in change.started.items()},
        "shared_words": event.shared_words or None,
    }


def _describe_launch(event: DetailedRow, change: VolumeChange, today: date) -> tuple[str, str, str]:
    """Return (template, link text, suffix): "{who} launched {what}", "25 ads", " on 15 May"."""
    suffix = _format_days(event, change, today) + _describe_growth(event, change, today)
    if not event.is_owners:
        return _third_party_template(event, change, _(" started ")), count_ads(event.ads), suffix
    # An owner's launch has `parts` only if it was merged with a return after a pause.
    template = _("{who} came back and launched {what}") if event.parts else event.news_kind.sentence
    return template, _format_started(change), suffix


def _third_party_template(event: DetailedRow, change: VolumeChange, verb: str) -> str:
    """Return a template like "A new advertiser, {payer}, started 40 of {what} for {domain}"."""
    arrivals = (part for part in event.parts if part.kind is Kind.ADVERTISER_ACTIVE)
    is_new = any(arrival.away_since is None for arrival in arrivals)
    who = _("A new advertiser, {payer},") if is_new else "{payer}"
    ad_count = _advertiser_ads(event, change)
    ads = "{what}" if ad_count >= event.ads else _("{} of {{what}}").format(number(ad_count))
    where = "" if event.domain.advertiser_id else _(" for {domain}")
    return who + verb + ads + where


def _advertiser_ads(event: Event, change: VolumeChange) -> int:
    return sum(share.ads for share in change.shares if share.advertiser_id == event.advertiser_id)


def _describe_new_format(
    event: DetailedRow, change: VolumeChange, today: date
) -> tuple[str, str, str]:
    template, link_text, suffix = _describe_launch(event, change, today)
    format_names = [_FORMAT_NAMES[name] for name in change.new_formats or change.started]
    formats = format_list(format_names, locale=LOCALE)
    if not event.is_owners:
        remark = _("; the site had no {} ads for at least {} months")
    elif change.new_formats:
        remark = _("; they include its first {} ads in at least {} months")
    else:
        remark = _("; they are its first {} ads in at least {} months")
    months = change.absent_days // _DAYS_PER_MONTH
    return template, link_text, suffix + remark.format(formats, months)


def _describe_cutback(
    event: DetailedRow, change: VolumeChange, today: date
) -> tuple[str, str, str]:
    if change.after < change.before:
        link_text = _("from {} to {}").format(number(change.before), _format_running(change.after))
    else:  # Short-lived ads inflate the later count, so omit it.
        link_text = _("from {}").format(_format_running(change.before))
    day = day_in_words(event.day, today)
    suffix = _(" after {}, as far as Google’s public archive shows").format(day)
    if event.is_owners:
        corrected = _("{who} had not stopped, but cut back {what}")
        return corrected if event.replaces_stop else event.news_kind.sentence, link_text, suffix
    advertiser, ads = isolate_bidi(event.advertiser), number(_advertiser_ads(event, change))
    suffix += _("; {} had paid for {} of the ads that ended").format(advertiser, ads)
    if event.replaces_stop:
        return _("The ads for {domain} had not stopped, but fell {what}"), link_text, suffix
    return _("The ads for {domain} fell {what}"), link_text, suffix


def _describe_stop(event: DetailedRow, change: VolumeChange, today: date) -> tuple[str, str, str]:
    day = day_in_words(event.day, today)
    template, link_text = event.news_kind.sentence, _("no ad since {}").format(day)
    if event.resumed_on:
        # Both days have their year, or neither has.
        until = day_in_words(event.resumed_on, today if event.day.year == today.year else date.min)
        link_text = _("no ad between {} and {}").format(day, until)
        template = _("{who} appears to have paused its ads: Google’s public archive shows {what}")
    # Rarely shown ads do not count once they have ended, so `before` can be 0.
    suffix = _("; {} had been running").format(number(change.before)) if change.before else ""
    if event.advertiser and not event.is_owners and _advertiser_ads(event, change) <= change.before:
        advertiser, ads = isolate_bidi(event.advertiser), number(_advertiser_ads(event, change))
        suffix += _(", and {} had paid for {} of those").format(advertiser, ads)
    return template, link_text, suffix


def _describe_return(event: DetailedRow, change: VolumeChange, today: date) -> tuple[str, str, str]:
    ads, when = count_ads(event.ads), _format_days(event, change, today)
    if event.is_correction:
        return _("{who} had not stopped: the archive was late in listing {what}"), ads, ""
    if event.is_owners:
        template = event.news_kind.sentence
    elif event.advertiser:
        template = _third_party_template(event, change, _(" began to run "))
    else:
        template = _("For {who}, another account began to run {what}")
    pause = _(", after {} days without any in Google’s public archive")
    return template, ads, when + pause.format(number(change.absent_days))


_DESCRIBERS: Mapping[Kind, Callable[[DetailedRow, VolumeChange, date], tuple[str, str, str]]] = {
    Kind.ADS_LAUNCHED: _describe_launch,
    Kind.FORMAT_NEW: _describe_new_format,
    Kind.ADS_CUT_BACK: _describe_cutback,
    Kind.ADS_STOPPED: _describe_stop,
    Kind.ADS_RESUMED: _describe_return,
}
"""Each function returns (sentence template, link text for `{what}`, suffix)."""


def _format_started(change: VolumeChange) -> str:
    """Return the ads of a launch: "25 video ads", or "20 text and 5 image ads"."""
    if AdFormat.UNKNOWN in change.started:
        return count_ads(sum(change.started.values()))
    largest_first = sorted(change.started.items(), key=lambda item: (-item[1], item[0]))
    counts = [f"{number(ads)} {_FORMAT_NAMES[name]}" for name, ads in largest_first]
    if 1 in change.started.values():  # "87 image ads and 1 video ad"
        counts_with_noun = [
            plural(ads, "{} {{}} ad", "{} {{}} ads").format(_FORMAT_NAMES[name])
            for name, ads in largest_first
        ]
        return str(format_list(counts_with_noun, locale=LOCALE))
    return _("{} ads").format(format_list(counts, locale=LOCALE))


def _format_running(ads: int) -> str:
    return plural(ads, "{} running ad", "{} running ads")


def _describe_growth(event: DetailedRow, change: VolumeChange, today: date) -> str:
    """Describe the counts before and after a launch, unless as many other ads ended meanwhile."""
    if change.after <= change.before or event.is_lower_bound:  # Minimums make a poor comparison.
        return ""
    is_current = not event.is_past and (today - event.day).days <= LOOKBACK_DAYS
    if event.is_owners and event.running_ads == change.after and is_current:
        before = number(change.before) if change.before else _("none")
        return _(", and now runs {} instead of {}").format(count_ads(change.after), before)
    template = (
        _(", and went from {} to {}") if event.is_owners else _(", taking the site from {} to {}")
    )
    if event.running_ads is not None and is_big_difference(change.after, event.running_ads):
        template += _(" at the time")
    return template.format(number(change.before), _format_running(change.after))


def _format_days(event: Event, change: VolumeChange, today: date) -> str:
    return " " + days_in_words(*volume_change_dates(event.kind, event.day, change), today)


def _quote_examples(event: DetailedRow) -> str:
    """Quote the text that most ads share, or else example headlines, avoiding repetition."""
    phrases = [member.phrase for member in event.opened] if change_quoted_in_launch(event) else []
    is_already_quoted = any(event.shared_words.strip("…") in phrase for phrase in phrases)
    shared = "" if is_already_quoted else event.shared_words
    if shared:
        return _("Most say “{}”").format(isolate_bidi(shared))
    headlines = dict.fromkeys(sanitise_text(ad.content.words.headline) for ad in event.shown)
    quoted = [
        f"“{isolate_bidi(headline)}”"
        for headline in headlines
        if headline not in {"", event.brand}
        and not any(headline in phrase or phrase in headline for phrase in phrases)
    ]
    return _("Among them: {}").format(", ".join(quoted)) if quoted else ""


def filters_for_volume_change(event: DetailedRow, change: VolumeChange) -> dict[str, str]:
    """Return the query parameters with which a domain's list of ads shows a volume change's ads."""
    first, last = volume_change_dates(event.kind, event.day, change)
    if event.kind in FALL_KINDS and not event.resumed_on:
        query = {"ended": f"{first}..{last}"}
    elif sum(change.started.values()) == event.ads:
        query = {"started": f"{first}..{last}"}
        if len(change.started) == 1:
            query["format"] = next(iter(change.started))
    else:  # Ads that have resumed keep no date of their pause.
        query = {"from": str(first), "to": str(last)}
    return query


def _path_of_ads(event: DetailedRow, change: VolumeChange, page: str) -> str:
    return f"{page}/ads?{urlencode(filters_for_volume_change(event, change))}"
