"""Write the news sentence for a *volume change*: a launch, new format, cutback, stop or return.

`descriptions.describe` calls this to get, for example, "Oak launched 25 video ads on 15 May, and
now runs 53 ads instead of 28". Each kind has a function that returns a `_Draft` of its sentence.
The usual template of each kind is `row.news_kind.sentence`, from `news_kinds.NEWS`.

Sentences count ads, and never imply spending. A cutback or stop claims only what Google's archive
shows, because the archive hides some ads, such as age-restricted ones. A third party's volume
change names that advertiser, and the domain instead of the brand.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import date
from typing import Any, NamedTuple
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
from ppcfetch.news.sentences.clause import (
    Clause,
    clause_about,
    dependencies_of,
    format_clause,
    quotation_clause,
)
from ppcfetch.news.sentences.line import EventText, fill_template
from ppcfetch.news_kinds import CopyChangeKind, Kind

_FORMAT_NAMES = {AdFormat.TEXT: _("text"), AdFormat.IMAGE: _("image"), AdFormat.VIDEO: _("video")}
_DAYS_PER_MONTH = 30


class _Draft(NamedTuple):
    """An unfinished sentence, such as ("{who} launched {what}", "25 ads", " on 15 May")."""

    template: str
    """May name the brand `{who}`, the `{domain}` and the advertiser `{payer}`."""
    link_text: str
    """The text for `{what}`, which links to the ads."""
    suffix: str


def describe_volume_change(
    row: DetailedRow, change: VolumeChange, today: date, page: str = ""
) -> EventText:
    """Describe a volume change whose details are loaded. `page` is the domain page's URL path."""
    draft = _DESCRIBERS[row.kind](row, change, today)
    domain = row.title if row.domain.advertiser_id else row.domain.unicode
    line = fill_template(
        draft.template,
        draft.link_text,
        who=row.brand or row.title,
        domain=domain,
        payer=row.advertiser,
    )
    # Record the events on which the words depend, so that a stored report can drop the sentence,
    # or only the offer's clause, if an event is withdrawn.
    whole_sentence = Clause(dependencies=dependencies_of(*row.single_events))
    return replace(
        line.with_clauses(whole_sentence, (), draft.suffix, _new_offer_clause(row)),
        label=row.news_kind.label,
        path=f"{page}/ads?{urlencode(filters_for_volume_change(row, change))}",
        is_sentence=True,
        has_days=True,
        evidence=_quote_examples(row),
        ads=row.example_ads,
    )


def change_quoted_in_launch(row: DetailedRow) -> DetailedRow | None:
    """Return the launch's biggest new offer or phrase, if it is reliable enough to quote."""
    if not row.volume_change or not row.listed_rows:
        return None
    biggest = row.listed_rows[0]
    is_ending = biggest.away_since is not None
    if is_ending or biggest.is_doubted or biggest.is_single_day:
        return None
    return biggest


def _new_offer_clause(row: DetailedRow) -> Clause:
    """Return "; the new ads include “20% off”", or an empty clause if there is nothing to quote."""
    offer = change_quoted_in_launch(row)
    if offer is None:
        return Clause()
    template = _("; the new ads include {}")
    if offer.copy_change and offer.copy_change.kind is CopyChangeKind.OFFER_SPREAD:
        template = _("; more ads now say {}")
    quotation = format_clause(template, quotation_clause(offer, offer.phrase))

    last_seen = ""
    if offer.latest.away_since:
        last_seen = _(", last seen on {}").format(day_in_words(offer.latest.away_since, row.day))
    return clause_about(offer, *quotation.parts, clause_about(offer.latest, last_seen))


def volume_change_data(event: DetailedRow, change: VolumeChange) -> dict[str, Any]:
    """Return the facts behind a volume change's sentence, for webhooks and the API."""
    return {
        "running_before": change.before,
        "running_after": change.after,
        "started": {name.value: ads for name, ads in change.started.items()},
        "shared_words": event.shared_words or None,
    }


def _describe_launch(row: DetailedRow, change: VolumeChange, today: date) -> _Draft:
    suffix = _format_days(row, change, today) + _describe_growth(row, change, today)
    if not row.is_by_owner:
        template = _third_party_template(row, change, _(" started "))
        return _Draft(template, count_ads(row.ads), suffix)
    template = row.news_kind.sentence
    # An owner's launch has `parts` only if it was merged with a return after a pause.
    if row.parts:
        template = _("{who} came back and launched {what}")
    return _Draft(template, _format_started(change), suffix)


def _describe_new_format(row: DetailedRow, change: VolumeChange, today: date) -> _Draft:
    launch = _describe_launch(row, change, today)
    format_names = [_FORMAT_NAMES[name] for name in change.new_formats or change.started]
    formats = format_list(format_names, locale=LOCALE)
    if not row.is_by_owner:
        remark = _("; the site had no {} ads for at least {} months")
    elif change.new_formats:
        remark = _("; they include its first {} ads in at least {} months")
    else:
        remark = _("; they are its first {} ads in at least {} months")
    months = change.absent_days // _DAYS_PER_MONTH
    return launch._replace(suffix=launch.suffix + remark.format(formats, months))


def _describe_cutback(row: DetailedRow, change: VolumeChange, today: date) -> _Draft:
    if row.is_by_owner and row.replaces_stop:
        template = _("{who} had not stopped, but cut back {what}")
    elif row.is_by_owner:
        template = row.news_kind.sentence
    elif row.replaces_stop:
        template = _("The ads for {domain} had not stopped, but fell {what}")
    else:
        template = _("The ads for {domain} fell {what}")

    if change.after < change.before:
        link_text = _("from {} to {}").format(number(change.before), _format_running(change.after))
    else:  # Short-lived ads inflate the later count, so omit it.
        link_text = _("from {}").format(_format_running(change.before))

    day = day_in_words(row.day, today)
    suffix = _(" after {}, as far as Google’s public archive shows").format(day)
    if not row.is_by_owner:
        advertiser, ads = isolate_bidi(row.advertiser), number(_advertiser_ads(row, change))
        suffix += _("; {} had paid for {} of the ads that ended").format(advertiser, ads)
    return _Draft(template, link_text, suffix)


def _describe_stop(row: DetailedRow, change: VolumeChange, today: date) -> _Draft:
    stop_day = day_in_words(row.day, today)
    if row.resumed_on:
        # If the stop's day is written with its year, the return's must be too. A year is omitted
        # only if it is that of the reference day, which `date.min` rules out.
        reference_day = today if row.day.year == today.year else date.min
        return_day = day_in_words(row.resumed_on, reference_day)
        template = _("{who} appears to have paused its ads: Google’s public archive shows {what}")
        link_text = _("no ad between {} and {}").format(stop_day, return_day)
    else:
        template = row.news_kind.sentence
        link_text = _("no ad since {}").format(stop_day)

    suffix = ""
    # Rarely shown ads do not count once they have ended, so `before` can be 0.
    if change.before:
        suffix = _("; {} had been running").format(number(change.before))
    advertiser_ads = _advertiser_ads(row, change)
    if row.advertiser and not row.is_by_owner and advertiser_ads <= change.before:
        advertiser = isolate_bidi(row.advertiser)
        suffix += _(", and {} had paid for {} of those").format(advertiser, number(advertiser_ads))
    return _Draft(template, link_text, suffix)


def _describe_return(row: DetailedRow, change: VolumeChange, today: date) -> _Draft:
    ads = count_ads(row.ads)
    if row.is_correction:
        return _Draft(_("{who} had not stopped: the archive was late in listing {what}"), ads, "")
    if row.is_by_owner:
        template = row.news_kind.sentence
    elif row.advertiser:
        template = _third_party_template(row, change, _(" began to run "))
    else:
        template = _("For {who}, another account began to run {what}")
    pause = _(", after {} days without any in Google’s public archive")
    suffix = _format_days(row, change, today) + pause.format(number(change.absent_days))
    return _Draft(template, ads, suffix)


_DESCRIBERS: Mapping[Kind, Callable[[DetailedRow, VolumeChange, date], _Draft]] = {
    Kind.ADS_LAUNCHED: _describe_launch,
    Kind.FORMAT_NEW: _describe_new_format,
    Kind.ADS_CUT_BACK: _describe_cutback,
    Kind.ADS_STOPPED: _describe_stop,
    Kind.ADS_RESUMED: _describe_return,
}


def _third_party_template(row: DetailedRow, change: VolumeChange, verb: str) -> str:
    """Return a template like "A new advertiser, {payer}, started 40 of {what} for {domain}"."""
    template = "{payer}"
    if any(part.kind is Kind.ADVERTISER_ACTIVE and part.away_since is None for part in row.parts):
        template = _("A new advertiser, {payer},")
    template += verb
    advertiser_ads = _advertiser_ads(row, change)
    if advertiser_ads >= row.ads:
        template += "{what}"
    else:
        template += _("{} of {{what}}").format(number(advertiser_ads))
    if not row.domain.advertiser_id:
        template += _(" for {domain}")
    return template


def _advertiser_ads(event: Event, change: VolumeChange) -> int:
    return sum(share.ads for share in change.shares if share.advertiser_id == event.advertiser_id)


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


def _describe_growth(row: DetailedRow, change: VolumeChange, today: date) -> str:
    """Describe the counts before and after a launch, unless as many other ads ended meanwhile."""
    if change.after <= change.before or row.is_lower_bound:  # Minimums make a poor comparison.
        return ""
    # "Now runs" must be true today: the launch is recent, and the count has not changed since.
    is_current = not row.is_past and (today - row.day).days <= LOOKBACK_DAYS
    if row.is_by_owner and row.running_ads == change.after and is_current:
        before = number(change.before) if change.before else _("none")
        return _(", and now runs {} instead of {}").format(count_ads(change.after), before)
    if row.is_by_owner:
        template = _(", and went from {} to {}")
    else:
        template = _(", taking the site from {} to {}")
    if row.running_ads is not None and is_big_difference(change.after, row.running_ads):
        template += _(" at the time")
    return template.format(number(change.before), _format_running(change.after))


def _format_days(event: Event, change: VolumeChange, today: date) -> str:
    return " " + days_in_words(*volume_change_dates(event.kind, event.day, change), today)


def _quote_examples(row: DetailedRow) -> str:
    """Quote the text that most ads share, or else example headlines, avoiding repetition."""
    listed_phrases = []
    if change_quoted_in_launch(row):
        listed_phrases = [offer.phrase for offer in row.listed_rows]

    is_already_listed = any(row.shared_words.strip("…") in phrase for phrase in listed_phrases)
    if row.shared_words and not is_already_listed:
        return _("Most say “{}”").format(isolate_bidi(row.shared_words))

    quotations = []
    headlines = [sanitise_text(ad.content.words.headline) for ad in row.example_ads]
    for headline in dict.fromkeys(headlines):
        if not headline or headline == row.brand:
            continue
        if any(headline in phrase or phrase in headline for phrase in listed_phrases):
            continue
        quotations.append(f"“{isolate_bidi(headline)}”")
    if not quotations:
        return ""
    return _("Among them: {}").format(", ".join(quotations))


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
