"""What a message says about the findings of brand alerts."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ppcfetch.brands.findings import Review
from ppcfetch.brands.news import BrandNews
from ppcfetch.catalogue.wordings import Change
from ppcfetch.messages.notice import AdText, Link, News, Notice, Row
from ppcfetch.words import _, plural

MAX_FINDINGS = 20


def brand_notice(found: Sequence[BrandNews], full: Sequence[str] = ()) -> Notice:
    """Return the beginning of a message. `full` are domains whose alerts have reached a limit."""
    if not found:
        nothing = _("Your brand alerts have found nothing new")
        return Notice(nothing, f"{nothing}.", notes=tuple(_notes(0, full)))
    first, *others = told = found[:MAX_FINDINGS]
    brand = first.domain.unicode
    unreviewed = (one for one in told if (one.domain, one.review) == (first.domain, Review.UNKNOWN))
    return Notice(
        subject=_("Brand alert for {}: {} {}").format(brand, _unlinked(first.label), first.claim),
        lead=_("Brand alert for {}:").format(brand),
        name=f"{_unlinked(first.label)} {first.claim}",
        is_warning=first.review is Review.OTHER,
        ad=_ad_text(first),
        links=(Link(_("Review the findings"), _path(next(unreviewed, first))),),
        heading=_("Also worth a look"),
        rows=tuple(_rows(others)),
        notes=tuple(_notes(len(found) - len(told), full)),
        findings=tuple(map(_data, told)),
    )


def _ad_text(news: BrandNews) -> AdText | None:
    if news.quote is None:
        return None
    return AdText(
        place=_("Read from a picture") if news.quote.from_picture else _unlinked(news.label),
        headline=_unlinked(news.quote.text),
        description="",
        path=f"/ads/{news.target.name}/{news.quote.creative_id}",
    )


def _unlinked(text: str) -> str:
    """Return text with name[.]example, since mail programs and chats link or fetch domains."""
    return re.sub(r"(?<=\w)\.(?=[^\W\d]{2})", "[.]", text)


def _path(news: BrandNews) -> str:
    return f"/brands/{news.domain.name}?review={news.review}"


def _rows(found: Sequence[BrandNews]) -> Iterator[Row]:
    for domain in dict.fromkeys(news.domain for news in found):
        own = [news for news in found if news.domain == domain]
        lines = (
            News("", (Change(_unlinked(one.label), was=True, now=True),), f" {one.claim}")
            for one in own
        )
        title = _("Brand alert for {}").format(domain.unicode)
        yield Row(Link(title, _path(own[0])), tuple(lines))


def _notes(more: int, full: Sequence[str]) -> Iterator[str]:
    if more:
        yield plural(more, "There is {} more finding.", "There are {} more findings.")
    for domain in full:
        yield _("The alert for {} is full. Choose less common words.").format(domain)


def _data(news: BrandNews) -> Mapping[str, Any]:
    advertiser = news.target.advertiser_id
    return {
        "brand": news.domain.name,
        "advertiser_id": advertiser,
        "domain": None if advertiser else news.target.name,
        "name": news.name,
        "review": news.review.value,
        "word": news.word,
        "ads": news.ads,
        "new_ads": news.new_ads,
        "creative_id": news.quote and news.quote.creative_id,
        "quote": news.quote and news.quote.text,
    }
