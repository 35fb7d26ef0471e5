"""Describe news rows as full sentences that name their domain, for views of many domains.

A domain's own page can say "Somebody else: Summit has 14 new ads". The inbox, notifications and
reports say "Somebody else, Summit, has 14 new ads for oak.example".

Each kind of row first gets a template, which `fill_template` then completes: `{what}` is the link
text (an advertiser's name or a number of ads), `{domain}` the domain, and `{ads}` a number of ads.
Doubled braces keep such a placeholder intact while other values are formatted in.
"""

from collections.abc import Sequence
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


def describe_row(row: DetailedRow, now: datetime | None = None) -> EventText:
    """Describe a row whose details are loaded. With `now`, dates may be relative ("Thursday")."""
    short_text = describe(row, now)
    if short_text.is_sentence or is_routine(row):
        return short_text
    today = archive_day(now) if now else None
    template = _choose_template(row, today)
    if template is None:
        return short_text

    # Keep the link of the short text, and replace the words before and after it.
    sentence = fill_template(template, short_text.subject, domain=row.title, ads=count_ads(row.ads))
    before_link, after_link = sentence.prefix, sentence.suffix
    if row.finding:  # The short text says how somebody else uses the user's brand.
        after_link += short_text.suffix
    for part in row.parts:
        if part.finding:
            after_link += _(", and {}").format(isolate_bidi(part.finding.claim))
    after_link += describe_later_ads(row)
    says_when = row.kind is Kind.ADVERTISER_QUIET
    return replace(
        short_text, prefix=before_link, suffix=after_link, is_sentence=True, has_days=says_when
    )


def _choose_template(row: DetailedRow, today: date | None) -> str | None:
    match row.kind:
        case Kind.ADVERTISER_ACTIVE:
            return _arrival_template(row, today)
        case Kind.NEW_ADS:
            ads = plural(row.ads, "{} new ad", "{} new ads")
            action = _(" has {} for {{domain}}").format(ads)
            return _SUBJECTS_BY_VERDICT[Verdict.OTHER] + action + date_if_late(row, today)
        case Kind.ADVERTISER_QUIET:
            return _quiet_template(row, today)
        case Kind.BRAND:
            return "{what}"
        case Kind.TAKEN_DOWN:
            return _takedown_template(row, today)
        case Kind.ADS_BACK:
            return _("The ads of {domain} are back: the archive lists {what} again")
        case Kind.ADS_MOVED:
            return _("Since the takedown, {domain} has started {what} in another account")
        case _:
            return None


def _arrival_template(row: DetailedRow, today: date | None) -> str:
    if row.verdict:
        who = _SUBJECTS_BY_VERDICT[row.verdict]
    elif row.away_since:  # It had advertised until that day, so it is not new.
        who = _("The advertiser {what}")
    else:
        who = _("A new advertiser, {what},")
    where = _for_domain(row)
    if row.away_since:
        pause = _(" again, after a pause since {}").format(name_day(row.away_since, today))
        return who + _(" runs {ads}") + where + pause
    if today is None:
        return who + _(" began to run {ads}") + where
    if row.day == today:
        return who + _(" now runs {ads}") + where
    return who + _(" has run {ads}") + where + _(" since {}").format(name_day(row.day, today))


def _quiet_template(row: DetailedRow, today: date | None) -> str:
    """Say only "last seen": ads may have run on, and left the archive before the next check."""
    who = _("The account {what}")
    if row.verdict:
        who = _SUBJECTS_BY_VERDICT[row.verdict]
    when = _(" on {}").format(name_day(row.away_since or row.day, today))
    template = who + _(" was last seen with an ad") + _for_domain(row) + when
    if row.running_ads:
        template += _("; other accounts still run ads")
    return template


def _for_domain(row: DetailedRow) -> str:
    if row.domain.advertiser_id:  # The user follows this one advertiser, not a domain.
        return ""
    return _(" for {domain}")


def _takedown_template(row: DetailedRow, today: date | None) -> str:
    template = _("{domain} had ads removed: Google’s archive no longer lists {what}")
    # If the ads had stopped shortly before, the row's parts are the takedown and then that stop.
    stops = row.parts[1:]
    for stop in stops:
        template += _(", last shown on {}").format(name_day(stop.day, today))
    if not stops and row.ads > 1:
        template += _(", running or past")  # The number includes ads that had already ended.
    return template


def count_rows(rows: Sequence[NewsRow]) -> str:
    """Summarise rows as, for example, "2 updates and 5 minor changes"; "" for no rows."""
    updates = sum(is_update(row) for row in rows)
    minor_changes = sum(is_minor(row) for row in rows)
    new_ads = sum(row.new_ads for row in rows if is_routine(row))
    counts = []
    if updates:
        counts.append(plural(updates, "{} update", "{} updates"))
    if minor_changes:
        counts.append(plural(minor_changes, "{} minor change", "{} minor changes"))
    if new_ads:
        counts.append(plural(new_ads, "{} new ad", "{} new ads"))
    return str(format_list(counts, locale=LOCALE))
