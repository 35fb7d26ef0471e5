"""Which headlines are offers, and what their amounts are."""

from decimal import Decimal

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.prices.amounts import SYMBOLS_FILE, find_amounts
from ppcfetch.prices.offers import amounts_of_offer, is_offer
from tests.support.currencies import symbols


@pytest.mark.parametrize(
    ("headline", "written", "value"),
    [
        ("Wool Socks: 3 for £21", "£21", "21"),
        ("Tents From $1,299.50", "$1,299.50", "1299.5"),
        ("Only US$ 39.", "US$ 39", "39"),
        ("Zelte ab 1.299,00 €", "1.299,00 €", "1299"),
        ("Zelte ab 1.299€", "1.299€", "1299"),
        ("Nur 19,- Euro", "19,- Euro", "19"),
        ("Tentes dès 1\u202f299,90 €", "1\u202f299,90 €", "1299.9"),
        ("Ski ab CHF 1’290.–", "CHF 1’290.–", "1290"),
        ("Tênis por R$ 199,90", "R$ 199,90", "199.9"),
        ("Buty od 149 zł", "149 zł", "149"),
        ("Boty od 1 490 Kč", "1 490 Kč", "1490"),
        ("Cipők 12 990 Ft-tól", "12 990 Ft", "12990"),
        ("Skor från 499 kr", "499 kr", "499"),
        ("Sofas at ₹1,24,999", "₹1,24,999", "124999"),
        ("Kurtas Rs. 499", "Rs. 499", "499"),
        ("Sepatu Rp150.000", "Rp150.000", "150000"),
        ("Boots From R499", "R499", "499"),
        ("Top 10 Tents From EUR 49", "EUR 49", "49"),
        ("Perfume KWD 12.500", "KWD 12.500", "12.5"),
        ("テント1,980円から", "1,980円", "1980"),
        ("텐트 19,900원부터", "19,900원", "19900"),
        ("Палатки от 2 990 ₽", "2 990 ₽", "2990"),
        ("خيام من ٢٩٩ ر.س", "٢٩٩ ر.س", "299"),
        ("January Sale: 40% Off", "40%", "40"),
        ("Save Up to 47%", "47%", "47"),
        ("Winter Jackets −30%", "30%", "30"),
        ("Bis zu 12,5 % Rabatt", "12,5 %", "12.5"),
        ("30% de descuento", "30%", "30"),
        ("Çadırlarda %25 İndirim", "%25", "25"),
        ("Скидки до 70%", "70%", "70"),
        ("全品20％OFF", "20％", "20"),
        ("최대 50% 할인", "50%", "50"),
        ("خصم ٣٠٪", "٣٠٪", "30"),
        ("100% Wool, 20% Off", "20%", "20"),
        ("First Month 100% Off", "100%", "100"),
    ],
)
def test_an_offer_has_its_amount(headline, written, value):
    [amount] = amounts_of_offer(headline)

    assert (amount.written, amount.value) == (written, Decimal(value))


@pytest.mark.parametrize(
    "headline",
    ["Half Price Tents", "Socks: 3 for 2", "Buy One Get One Free", "全场8折", "2x1 en Gafas"],
)
def test_some_discounts_have_no_amount(headline):
    assert (is_offer(headline), amounts_of_offer(headline)) == (True, ())


@pytest.mark.parametrize(
    "headline",
    [
        *("100% Wool", "100% Wool Sale", "Sale: 95% Cotton", "70% Cocoa - Sale", "0% Finance"),
        *(
            "Compare 40 Office Plants",
            "40% Office Space",
            "Rated 98% by Hikers",
            "Wool - 80% Merino",
        ),
        *(
            "4K Cameras",
            "10 Ft Trampolines",
            "TOP 10 Tents",
            "TRY 30 Days",
            "R15 Tyres",
            "PHP 8 Hosts",
        ),
        *("Packs of 1.75 L", "Ride 1,000 KM", "Le 5 mai", "CAD 3D Tools", "Euro 2028 Tickets"),
        *("Rugs 3x2 m", "Since 1984", "Free Delivery", "", None),
    ],
)
def test_other_numbers_make_no_offer(headline):
    assert not is_offer(headline)


@given(st.text("0123456789.,'% -€$£KRrs٣²", max_size=30))
def test_any_text_gives_amounts_that_are_in_it(text):
    for amount in find_amounts(text):
        assert text[amount.start : amount.end] == amount.written


@pytest.mark.proof
def test_the_symbols_are_those_of_the_installed_babel():
    assert SYMBOLS_FILE.read_text(encoding="utf-8") == symbols(), (
        "python -m tests.support.currencies"
    )
