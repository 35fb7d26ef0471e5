"""The sentence at the top: what one would say first about a domain, true without the rest."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from babel.dates import format_date

from ppcfetch.catalogue.figures import RECENT, Figures, Shown
from ppcfetch.catalogue.payers import Payer
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.wordings import SameAds, fold_ads
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_day
from ppcfetch.verdicts import Verdict
from ppcfetch.words import LOCALE, _, day, number, plural, shown_day
from web.domain_page.figures import is_known
from web.domain_page.selection import Selection

NEWS = timedelta(days=14)
"""How long a new advertiser is news."""
WEEKDAY = timedelta(days=6)
"""More recent days are called by their weekday."""
BESIDE = 2
"""Ads beside the sentence."""


@dataclass(frozen=True, slots=True)
class Story:
    """A sentence, which may end with a link, and the ads that it is about."""

    words: str = ""
    link: str = ""
    address: str | None = None
    is_warning: bool = False
    ads: Sequence[SameAds] = ()


def story_of(page: DomainPage, selection: Selection) -> Story:
    """Return what to say first. While a domain is first read, that is nothing."""
    as_of = page.as_of
    if as_of is None or not is_known(page, as_of.quiet):
        return Story(ads=_beside(page))
    total = sum(page.figures.values(), Figures())
    is_past = selection.query.on is not None or archive_day(page.now) - as_of.day > RECENT
    if page.domain.advertiser_id and (total.active or is_past):
        return _of_advertiser(page, total, day(as_of.day) if is_past else None)
    if is_past:
        payers = plural(page.active_payers, "{} advertiser", "{} advertisers")
        ads = plural(total.active, "{} active ad", "{} active ads")
        words = _("On {}, {} had {} for this domain.").format(day(as_of.day), payers, ads)
        return Story(words, ads=_beside(page))
    if not total.active:
        return _quiet(page, selection)
    newcomer = _newcomer(page)
    if newcomer is not None:
        return _news(page, newcomer, selection)
    return _usual(page, total, selection)


def _of_advertiser(page: DomainPage, total: Figures, then: str | None) -> Story:
    ads, named = plural(total.active, "{} active ad", "{} active ads"), page.named
    words = _("On {}, it had {}.").format(then, ads) if then else _("Has {}.").format(ads)
    if not named.active:
        return Story(words, ads=_beside(page))
    where = plural(named.active, "Its ads name {} domain:", "Its ads name {} domains, most often")
    return Story(f"{words} {where}", named.rows[0].domain.unicode, "#named", ads=_beside(page))


def _quiet(page: DomainPage, selection: Selection) -> Story:
    last = max((payer.last_shown for payer in page.payers if payer.last_shown), default=None)
    words = _("No ads at the moment.")
    if page.is_political:
        words = _("None of the ads that are covered is active.")
    elif last is not None:
        words = _("No ads at the moment. The last one was shown on {}.").format(shown_day(last))
    return Story(
        words, _("See earlier ads"), selection.link(shown=Shown.EARLIER), ads=_beside(page)
    )


def _newcomer(page: DomainPage) -> Payer | None:
    """Return the newest advertiser, strangers first. Only a person's verdict ends this news."""
    as_of = page.as_of
    if page.complete is None or as_of is None or page.advertiser_count == 1:
        return None
    began = min((one.first_shown for one in page.payers if one.first_shown), default=None)
    came = [
        ((payer.verdict is not Verdict.OWN, payer.first_shown), payer)
        for payer in page.payers
        if payer.first_shown
        and not payer.may_be_earlier
        and payer.figures.active
        and (payer.set_by is None or payer.verdict is Verdict.OTHER)
        and (payer.verdict is not Verdict.OWN or payer.first_shown != began)
        and as_of.day - archive_day(payer.first_shown) < NEWS
    ]
    return max(came, key=lambda one: one[0], default=(None, None))[1]


def _news(page: DomainPage, payer: Payer, selection: Selection) -> Story:
    is_other = payer.verdict is Verdict.OTHER
    words = _("Since {}, another advertiser has been paying for ads to this domain:")
    if is_other:
        words = _("Since {}, somebody else has been paying for ads to this domain:")
    return Story(
        words.format(_since(payer.first_shown or page.now, page.now)),
        f"{payer.label}, {count_ads(payer.figures.active)}",
        selection.link(advertiser_id=payer.advertiser_id),
        is_warning=is_other,
        ads=_beside(page, payer.advertiser_id),
    )


def _usual(page: DomainPage, total: Figures, selection: Selection) -> Story:
    """Say who pays for most of the ads."""
    first = max(page.payers, key=lambda payer: payer.figures.active)
    link = selection.link(advertiser_id=first.advertiser_id)
    active, most = number(total.active), number(first.figures.active)
    if page.active_payers == 1:
        words = plural(
            total.active,
            "One advertiser pays for the only active ad:",
            "One advertiser pays for all {} active ads:",
        )
    elif first.figures.active * 2 > total.active:
        words = _("One advertiser pays for {} of {} active ads:").format(most, active)
    else:
        words = _("{} advertisers pay for {} active ads, led by").format(
            number(page.active_payers), active
        )
    return Story(words, first.label, link, ads=_beside(page))


def _since(when: datetime, now: datetime) -> str:
    """Return a day as one says it: Thursday, or 10 December."""
    pattern = "EEEE" if archive_day(now) - archive_day(when) <= WEEKDAY else "d MMMM"
    return format_date(archive_day(when), pattern, locale=LOCALE)


def _beside(page: DomainPage, advertiser_id: str | None = None) -> Sequence[SameAds]:
    """Return the newest ads that can be seen, of an advertiser if there is one.

    Fresh copies of an old wording come last.
    """
    visible = [
        stored
        for stored in page.newest
        if (stored.content.picture or stored.content.wording)
        and advertiser_id in {None, stored.ad.advertiser_id}
    ]
    visible.sort(key=lambda stored: stored.ad.creative_id in page.repeats)
    return fold_ads(visible)[:BESIDE]
