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
from ppcfetch.words import LOCALE, _, plain, plural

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
    return any(payer.verdict is Verdict.OTHER for payer in (*news.newcomers, *news.standing))


def lines(news: DomainNews, now: datetime) -> Sequence[Line]:
    """Return everything that is new, the weightiest first."""
    found = [_newcomer(payer, now) for payer in news.newcomers]
    found += [_wording(wording) for wording in news.wordings if said(wording.same)]
    if news.new and not found:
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


def _newcomer(payer: Payer, now: datetime) -> Line:
    ads = count_ads(payer.figures.active)
    event, rest = _("New advertiser:"), _(", {} since {}")
    if payer.verdict is Verdict.OTHER:
        event = _("Somebody else pays:")
    elif payer.verdict:
        rest = f" ({VERDICTS[payer.verdict].lower()}){rest}"
    return Line(
        event,
        payer.label,
        rest.format(ads, since(payer.first_shown or now, now, PACIFIC)),
        advertiser_id=payer.advertiser_id,
        is_warning=payer.verdict is Verdict.OTHER,
    )


def _wording(wording: Wording) -> Line:
    rest = f", {count_ads(len(wording.same.ads))}"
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
        return _("Could not be read completely today")
    return _("Could not be read completely since {}").format(since(when, now))
