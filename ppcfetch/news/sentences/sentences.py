"""Describe news rows as full sentences that name their domain, for views of many domains.

A domain's own page can say "Somebody else: Summit has 14 new ads". The inbox, notifications and
reports say "Somebody else, Summit, has 14 new ads for oak.example". In the templates, `{what}` is
the link text: an advertiser's name or a number of ads.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime

from babel.lists import format_list

from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_day
from ppcfetch.formatting import LOCALE, _, isolate_bidi, plural
from ppcfetch.news.event import DetailedRow, NewsRow
from ppcfetch.news.grouping.ranking import is_minor, is_routine, is_update
from ppcfetch.news.sentences.descriptions import (
    date_if_late,
    describe,
    describe_later_ads,
    name_day,
)
from ppcfetch.news.sentences.line import EventText, fill_template
from ppcfetch.news_kinds import Kind
from ppcfetch.verdicts import Verdict

_SUBJECTS_BY_VERDICT = {
    Verdict.OTHER: _("Somebody else, {what},"),
    Verdict.OWN: _("An own account, {what},"),
    Verdict.PARTNER: _("A partner, {what},"),
}


def describe_row(event: DetailedRow, now: datetime | None = None) -> EventText:
    """Describe a row whose details are loaded. With `now`, dates may be relative ("Thursday")."""
    line = describe(event, now)
    if line.is_sentence or event.kind not in _TEMPLATE_BUILDERS or is_routine(event):
        return line
    template = _TEMPLATE_BUILDERS[event.kind](event, archive_day(now) if now else None)
    sentence = fill_template(template, line.subject, domain=event.title, ads=count_ads(event.ads))
    suffix = sentence.rest + (line.rest if event.finding else "")
    for part in event.parts:
        if part.finding:
            suffix += _(", and {}").format(isolate_bidi(part.finding.claim))
    suffix += describe_later_ads(event)
    has_days = event.kind is Kind.ADVERTISER_QUIET
    return replace(line, event=sentence.event, rest=suffix, is_sentence=True, has_days=has_days)


def count_rows(rows: Sequence[NewsRow]) -> str:
    """Summarise rows as, for example, "2 updates and 5 minor changes"; "" for no rows."""
    updates, minor = sum(map(is_update, rows)), sum(map(is_minor, rows))
    ads = sum(row.new_ads for row in rows if is_routine(row))
    counts = (
        plural(updates, "{} update", "{} updates") if updates else "",
        plural(minor, "{} minor change", "{} minor changes") if minor else "",
        plural(ads, "{} new ad", "{} new ads") if ads else "",
    )
    return str(format_list(list(filter(None, counts)), locale=LOCALE))


def _arrival_template(event: DetailedRow, today: date | None) -> str:
    unreviewed = _("The advertiser {what}") if event.away_since else _("A new advertiser, {what},")
    who = _SUBJECTS_BY_VERDICT[event.verdict] if event.verdict else unreviewed
    where = "" if event.domain.advertiser_id else _(" for {domain}")
    if event.away_since:
        pause = _(" again, after a pause since {}").format(name_day(event.away_since, today))
        return who + _(" runs {ads}") + where + pause
    if today is None:
        return who + _(" began to run {ads}") + where
    if event.day == today:
        return who + _(" now runs {ads}") + where
    return who + _(" has run {ads}") + where + _(" since {}").format(name_day(event.day, today))


def _new_ads_template(event: DetailedRow, today: date | None) -> str:
    ads = plural(event.ads, "{} new ad", "{} new ads")
    predicate = _(" has {} for {{domain}}").format(ads)
    return _SUBJECTS_BY_VERDICT[Verdict.OTHER] + predicate + date_if_late(event, today)


def _quiet_template(event: DetailedRow, today: date | None) -> str:
    """Say only "last seen": ads may have run on, and left the archive before the next check."""
    who = _SUBJECTS_BY_VERDICT[event.verdict] if event.verdict else _("The account {what}")
    where = "" if event.domain.advertiser_id else _(" for {domain}")
    when = _(" on {}").format(name_day(event.away_since or event.day, today))
    others = _("; other accounts still run ads") if event.running_ads else ""
    return who + _(" was last seen with an ad") + where + when + others


def _takedown_template(event: DetailedRow, today: date | None) -> str:
    stops = (_(", last shown on {}").format(name_day(stop.day, today)) for stop in event.parts[1:])
    suffix = "".join(stops) or (_(", running or past") if event.ads > 1 else "")
    return _("{domain} had ads removed: Google’s archive no longer lists {what}") + suffix


_TEMPLATE_BUILDERS: Mapping[Kind, Callable[[DetailedRow, date | None], str]] = {
    Kind.ADVERTISER_ACTIVE: _arrival_template,
    Kind.NEW_ADS: _new_ads_template,
    Kind.ADVERTISER_QUIET: _quiet_template,
    Kind.BRAND: lambda *_any: "{what}",
    Kind.TAKEN_DOWN: _takedown_template,
    Kind.ADS_BACK: lambda *_any: _("The ads of {domain} are back: the archive lists {what} again"),
    Kind.ADS_MOVED: lambda *_any: _(
        "Since the takedown, {domain} has started {what} in another account"
    ),
}
