"""Sentences about what is new on a domain, for pages, feeds and messages."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo

from babel.dates import format_date

from ppcfetch.catalogue.payers import Payer
from ppcfetch.catalogue.wordings import SameAds, wordings
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import PACIFIC
from ppcfetch.following.news import DomainNews, Wording
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICTS
from ppcfetch.words import LOCALE, _, number, plain, plural

WEEKDAY = timedelta(days=6)
"""More recent days are called by their weekday."""


@dataclass(frozen=True, slots=True)
class Line:
    """One piece of news: what happened, to whom or what, and the rest."""

    event: str
    subject: str = ""
    rest: str = ""
    was: str = ""
    """What the subject has replaced."""
    advertiser_id: str | None = None
    """The advertiser that it is about."""
    is_warning: bool = False

    def __str__(self) -> str:
        was = _(" (was: {})").format(self.was) if self.was else ""
        return f"{self.event} {self.subject}{was}{self.rest}".strip()


def headline(news: DomainNews, now: datetime) -> str:
    """Return the weightiest piece of news in one sentence."""
    return str(next(iter(lines(news, now)), _("Nothing new")))


def is_warning(news: DomainNews) -> bool:
    """Return whether somebody should look at it today: somebody else pays."""
    payers = (*news.newcomers, *news.strangers, *news.standing)
    return any(payer.verdict is Verdict.OTHER for payer in payers)


def lines(news: DomainNews, now: datetime) -> Sequence[Line]:
    """Return everything that is new, the weightiest first."""
    found = [_newcomer(news, payer, now) for payer in news.newcomers]
    has_ads = any(news.ads_of(payer) for payer in news.newcomers)
    found += [_stranger(news, payer) for payer in news.strangers]
    found.sort(key=lambda line: not line.is_warning)
    if news.lost:
        found.append(Line(lost(news)))
    worded = [_wording(news, wording) for wording in news.wordings if said(wording.same)]
    found += worded
    if news.new and not (has_ads or news.strangers or worded):
        found.append(_more(news))
    found += [
        Line(_("Gone quiet:"), payer.label, advertiser_id=payer.advertiser_id)
        for payer in news.gone
    ]
    if news.failing_since:
        found.append(Line(_failing(news.failing_since, now)))
    return found


def since(when: datetime, now: datetime, zone: tzinfo = UTC) -> str:
    """Return a day as one says it: Thursday, or 10 December."""
    when, now = when.astimezone(zone), now.astimezone(zone)
    age = now.date() - when.date()
    if not age:
        return _("today")
    pattern = "EEEE" if age <= WEEKDAY else "d MMMM" if when.year == now.year else "d MMMM y"
    return format_date(when, pattern, locale=LOCALE)


def said(same: SameAds) -> str:
    """Return what ads say in a few words."""
    words = same.content.words
    return plain(" ".join((words.headline or words.description or "").split()))


def lost(news: DomainNews) -> str:
    """Return that the archive has dropped the ads."""
    return _("No longer in the archive, in two checks: {}").format(count_ads(news.lost))


def basis(news: DomainNews) -> str:
    """Return what the new wordings of a large domain rest on; nothing for other domains."""
    if news.read_ads is None:
        return ""
    words = _(" (new among the ads read: about {} of {} active ones)")
    return words.format(number(news.read_ads), number(news.active))


def _newcomer(news: DomainNews, payer: Payer, now: datetime) -> Line:
    ads, away = count_ads(payer.figures.active), news.away_since.get(payer.advertiser_id)
    is_other = payer.verdict is Verdict.OTHER
    if away:
        event = _("Somebody else pays again:") if is_other else _("Advertiser is back:")
        rest = _(", {} after a pause since {}").format(ads, since(away, now, PACIFIC))
    else:
        event = _("Somebody else pays:") if is_other else _("New advertiser:")
        rest = f", {ads}"
        if payer.first_shown and not payer.may_be_earlier:
            rest = _(", {} since {}").format(ads, since(payer.first_shown, now, PACIFIC))
    if payer.verdict and not is_other and not news.domain.advertiser_id:
        rest = f" ({VERDICTS[payer.verdict].lower()}){rest}"
    return Line(event, payer.label, rest, advertiser_id=payer.advertiser_id, is_warning=is_other)


def _stranger(news: DomainNews, payer: Payer) -> Line:
    return Line(
        _("Somebody else has new ads:"),
        payer.label,
        f", {count_ads(len(news.ads_of(payer)))}",
        advertiser_id=payer.advertiser_id,
        is_warning=True,
    )


def _wording(news: DomainNews, wording: Wording) -> Line:
    rest = f", {count_ads(len(wording.same.ads))}{basis(news)}"
    if wording.replaced is None:
        return Line(_("New wording:"), said(wording.same), rest)
    return Line(_("Reworded:"), said(wording.same), rest, was=said(wording.replaced))


def _more(news: DomainNews) -> Line:
    """Return what most of the new ads say, which older ones may have said as well."""
    largest = max(wordings(news.ads), key=lambda same: len(same.ads), default=None)
    if news.compared is None or largest is None or not said(largest):
        return Line(plural(news.new, "{} new ad", "{} new ads"))
    return Line(_("New ads saying:"), said(largest), f", {count_ads(len(largest.ads))}")


def _failing(when: datetime, now: datetime) -> str:
    if when.astimezone(UTC).date() == now.astimezone(UTC).date():
        return _("Could not be checked completely today")
    return _("Could not be checked completely since {}").format(since(when, now))
