"""What people paste to name an advertiser, and which domain an ad names."""

from urllib.parse import quote

import pytest

from ppcfetch.archive.content import Words
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_advertiser, parse_target
from ppcfetch.errors import InvalidAdvertiser

ID = "AR01234567890123456789"
LINK = f"https://adstransparency.google.com/advertiser/{ID}"


@pytest.mark.parametrize(
    "typed",
    [
        ID,
        f" \ufeff“{ID.lower()}”.\r\n",
        f"<{LINK}?region=DE>",
        LINK.removeprefix("https://"),
        f"{LINK}/creative/CR01234567890123456789?region=anywhere&domain=shop.example",
        f"https://eur01.safelinks.protection.outlook.com/?url={quote(LINK, safe='')}&data=1",
    ],
)
def test_an_advertiser_is_named_by_its_id_or_link(typed):
    found = parse_target(typed)

    assert found.advertiser_id == found.unicode == ID


@pytest.mark.parametrize("typed", ["AR15.example", f"{ID}.example", f"https://ARGOS.example/{ID}"])
def test_a_domain_is_never_taken_for_an_advertiser(typed):
    assert parse_target(typed).advertiser_id is None


@pytest.mark.parametrize("typed", [ID[:-1], f"{ID}0", f"{ID[:-1]}O", f"{ID[:-1]}٣", LINK[:-3]])
def test_a_damaged_id_is_refused_with_its_form(typed):
    with pytest.raises(InvalidAdvertiser, match="AR and 20 digits"):
        parse_target(typed)


@pytest.mark.parametrize("typed", ["", "shop.example", ID + " " * 2000])
def test_nothing_else_is_an_advertiser(typed):
    with pytest.raises(InvalidAdvertiser):
        parse_advertiser(typed)


@pytest.mark.parametrize(
    ("words", "named"),
    [
        (Words(display_url="www.Shop.example/sale"), "shop.example"),
        (Words(display_url="shop.example > Sale", landing_url="https://t.test/1"), "shop.example"),
        (Words(display_url="Our shop", landing_url="https://a.shop.example/"), "shop.example"),
        (Words(display_url="shop.exarnple/sale"), None),
        (Words(landing_url="https://bit.ly/abc"), None),
        (Words(headline="shop.example"), None),
    ],
)
def test_an_ad_names_the_domain_that_it_shows_or_leads_to(words, named):
    assert words.domain == (named and DomainName(named))
