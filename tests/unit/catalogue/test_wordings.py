"""Which ads say the same, and which wording replaced which."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.content import Words
from ppcfetch.catalogue.views import ContentState, StoredAd, StoredContent
from ppcfetch.catalogue.wordings import (
    SameAds,
    diff_words,
    group_into_cards,
    landing_page,
    wordings,
)
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.text.folding import wording_key
from tests.support.site import DOMAIN, NOW, an_ad

DAY = timedelta(days=1)
LOOK = 0x0F0F_0F0F_0F0F_0F0F


def stored(
    number: int,
    headline: str | None = None,
    description: str | None = None,
    *,
    content: StoredContent | None = None,
    landing_url: str | None = None,
    **ad: Any,
) -> StoredAd:
    """Return an ad that says this, or one that was not read."""
    if content is None and headline:
        words = Words(headline=headline, description=description, landing_url=landing_url)
        key = wording_key(headline, description)
        content = StoredContent(ContentState.READ, words=words, wording=key)
    return StoredAd(DOMAIN, an_ad(number, **ad), 1, 1, None, content or StoredContent())


def looking_like(number: int, look: int, **ad: Any) -> StoredAd:
    return stored(number, content=StoredContent(ContentState.READ, look=look), **ad)


def counts(groups: Any) -> list[int]:
    return [len(same.ads) for same in groups]


def test_one_card_stands_for_ads_that_say_the_same() -> None:
    ads = [
        stored(1, "Winter Jackets", "Free returns"),
        stored(2, "winter jackets!", "FREE returns."),
        stored(3, "Winter Jackets", "Free returns", advertiser_id="AR9"),
        stored(4, "Winter Jackets", "Free returns", format=AdFormat.VIDEO),
        stored(5, "Tents", "Free returns"),
        stored(6, "Winter – Jackets", format=AdFormat.IMAGE),
    ]

    assert counts(group_into_cards(ads)) == [2, 1, 1, 1, 1]
    assert counts(wordings(ads)) == [5, 1]


def test_another_price_is_another_wording() -> None:
    ads = [stored(1, "25% Off Jackets"), stored(2, "30% Off Jackets"), stored(3, "25% off jackets")]

    assert counts(wordings(ads)) == [2, 1]


def test_similar_pictures_of_one_advertiser_are_one_card() -> None:
    ads = [
        looking_like(1, LOOK),
        looking_like(2, LOOK ^ 0b1111),
        looking_like(3, LOOK ^ 0b11111),
        looking_like(4, -LOOK),
        looking_like(5, LOOK, advertiser_id="AR9"),
    ]

    assert counts(group_into_cards(ads)) == [2, 1, 1, 1]


def test_ads_that_were_not_read_are_one_card() -> None:
    gone = StoredContent(ContentState.GONE)
    ads = [stored(1), stored(2), stored(3, content=gone), stored(4, format=AdFormat.TEXT)]

    assert counts(group_into_cards(ads)) == [2, 1, 1]


def test_dates_of_equal_ads_are_those_of_all_and_unknown_if_one_is() -> None:
    first = stored(1, "Tents", first_shown=NOW - 9 * DAY, days_shown=3)
    second = stored(2, "Tents", first_shown=NOW - 30 * DAY, days_shown=20)
    undated = stored(3, "Tents", first_shown=None, days_shown=None)

    same = SameAds((first, second))

    assert (same.first_shown, same.last_shown) == (NOW - 30 * DAY, NOW - DAY)
    assert same.days_shown == 20
    assert SameAds((first, undated)).first_shown is None


@pytest.mark.parametrize(
    ("old", "new", "shown"),
    [
        ("Free over £50", "Free over £60", "Free over -£50-+£60+"),
        ("Run at Dawn", "Run Before Work", "Run -at Dawn-+Before Work+"),
        ("Jackets", "Jackets and Tents", "Jackets +and Tents+"),
        ("冬のセール", "夏のセール", "-冬-+夏+のセール"),
        ("", "Tents", "+Tents+"),
        ("Tents – $45", "Tents - $39", "Tents - -$45-+$39+"),
    ],
)
def test_a_change_is_shown_word_by_word(old: str, new: str, shown: str) -> None:
    marks = {(True, True): "", (True, False): "-", (False, True): "+"}

    pieces = [(marks[piece.was, piece.now], piece.text) for piece in diff_words(old, new)]

    assert "".join(f"{mark}{text}{mark}" for mark, text in pieces).replace(" -+", "-+") == shown


@pytest.mark.parametrize(
    ("url", "place"),
    [
        ("https://www.bluebird-outdoor.example/jackets/?utm_source=x", "/jackets"),
        ("https://bluebird-outdoor.example", "/"),
        ("https://shop.elsewhere.example/a", "shop.elsewhere.example/a"),
        ("https://elsewhere.example/", "elsewhere.example"),
        (f"https://bluebird-outdoor.example/{'x' * 99}", f"/{'x' * 58}…"),
        ("https://bluebird-outdoor.example/t%C3%BCren%E2%80%AE%00/", "/türen"),
        ("mailto:x", None),
        (None, None),
    ],
)
def test_a_landing_page_is_a_path_or_another_host(url: str | None, place: str | None) -> None:
    assert landing_page(stored(1, "Tents", landing_url=url)) == place


@pytest.mark.parametrize(("domain", "is_same"), [("boots.example", True), ("bikes.example", False)])
def test_an_advertisers_ads_for_another_domain_are_no_copies(domain, is_same):
    def of_advertiser(number, headline, leads_to, **ad):
        found = stored(number, headline, landing_url=f"https://{leads_to}/", **ad)
        return replace(found, domain=DomainName(found.ad.advertiser_id))

    new = of_advertiser(0, "Sale, up to 60% off", "boots.example", first_shown=NOW - 9 * DAY)
    copy = of_advertiser(1, "Sale, up to 60% off", domain)

    assert counts(group_into_cards([new, copy])) == ([2] if is_same else [1, 1])
