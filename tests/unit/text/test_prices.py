"""Which headlines are offers, and what their amounts are."""

import unicodedata
from decimal import Decimal

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.text.currency_signs import CURRENCY_SIGNS
from ppcfetch.text.prices.amounts import SYMBOLS_FILE, find_amounts
from ppcfetch.text.prices.terms import Terms, changed_terms, read_terms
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
        ("Tents From \u20c1299", "\u20c1299", "299"),  # Saudi riyal
        ("Tents From 299 \u20c3", "299 \u20c3", "299"),  # UAE dirham
        ("Tents From \u20c4 12.500", "\u20c4 12.500", "12.5"),  # Omani rial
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
        ("Was $279 Now $254", "$254", "254"),
        ("Statt 99 € nur 79 €", "79 €", "79"),
        ("From $279 to $254", "$254", "254"),
        ("De R$ 199 por R$ 149", "R$ 149", "149"),
        ("Homes From $450K", "$450K", "450000"),
        ("Villas at £1.5m", "£1.5m", "1500000"),
        ("Kaos Rp 99rb", "Rp 99rb", "99000"),
        ("Galaxy S24 899 €", "899 €", "899"),
        ("Montres à 19€99", "19€99", "19.99"),
        ("新車198万円から", "198万円", "1980000"),
        ("운동화 2만원", "2만원", "20000"),
        ("Save 50p", "50p", "0.5"),
        ("Pizza 990 Ft", "990 Ft", "990"),
        ("Pixel 9 799 €", "799 €", "799"),
        ("Sofa 1 799 €", "1 799 €", "1799"),
        ("iPhone 19 990 Kč", "19 990 Kč", "19990"),
        ("우산 만2천원", "만2천원", "12000"),
        ("오늘만 3천원", "3천원", "3000"),
        ("아파트 1억 2천만원", "1억 2천만원", "120000000"),
        ("MAX70%OFF", "70%", "70"),
        ("Skor 499:-", "499:-", "499"),
        ("82％OFFで交換", "82％", "82"),
    ],
)
def test_an_offer_has_its_amount(headline, written, value):
    [term] = read_terms(headline).amounts

    assert (term.amount.written, term.amount.value) == (written, Decimal(value))


@pytest.mark.parametrize(
    "headline",
    [
        *("Half Price Tents", "Socks: 3 for 2", "Buy One Get One Free", "全场8折", "2x1 en Gafas"),
        *(
            "100% Wool Sale",
            "Sale: 95% Cotton",
            "70% Cocoa - Sale",
            "Black Friday Deals",
            "January Clearance",
        ),
        *("Start your 7-day free trial", "Try it 7-days free", "Watch free for a week"),
    ],
)
def test_some_discounts_have_no_amount(headline):
    assert read_terms(headline).amounts == ()


@pytest.mark.parametrize(
    ("text", "roles"),
    [
        ("£10 off Boots", ["discount"]),
        ("Save up to £10", ["discount"]),
        ("Sale: Boots £89", ["price"]),
        ("20% Off Boots From $59", ["discount", "price"]),
        ("$10 Off Orders Over $50", ["discount", "threshold"]),
        ("Free Shipping Over $50", ["threshold"]),
        ("Gratis Versand ab 50 €", ["threshold"]),
        ("Free Delivery, Sofas From £499", ["price"]),
        ("Beds Under $500", ["price"]),
        ("Flower Delivery From $29", ["price"]),
        ("Best Value Plans From $10", ["price"]),
        ("$1M Life Insurance From $15/mo", ["price"]),
        ("$49 Off-Peak Tickets", ["price"]),
        ("Plans $10-$20", ["price", "price"]),
        ("Get $200 Bonus", ["discount"]),
        ("Bet £10 Get £30", ["threshold", "discount"]),
        ("Free Shipping on $50+", ["threshold"]),
        ("Envío gratis a partir de 30€", ["threshold"]),
        ("Fri frakt över 499 kr", ["threshold"]),
        ("3,980円以上で送料無料", ["threshold"]),
    ],
)
def test_the_words_beside_an_amount_give_it_its_role(text, roles):
    assert [one.role for one in read_terms(text).amounts] == roles


@pytest.mark.parametrize(
    "headline",
    [
        *("100% Wool", "Flats for Sale", "Win $5,000", "Earn $25/hr", "100 Ft Hoses"),
        *("Loans up to £25,000", "$2 Billion Recovered", "Save $100s/mo", "$150 minimum order"),
        *("4.6 (2.9K) · $$ · Open", "1080p Cameras"),
        *(
            "Trusted With $5B",
            "Claims Up To £10,000",
            "Save With 4.5% APY",
            "Try Gluten Free Bread",
            "Liability Cover from £5m",
            "We Buy Your Phone for £300",
            "Customers Save $4,200 a Year",
        ),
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
        *("Rugs 3x2 m", "Since 1984", ""),
    ],
)
def test_other_numbers_make_no_offer(headline):
    assert not read_terms(headline)


@pytest.mark.parametrize(
    ("one", "other"),
    [("Only 99¢", "Only $0.99"), ("Only £80", "Only 80 GBP"), ("₩9,900", "단돈 9천9백원")],
)
def test_two_ways_to_write_an_amount_are_the_same_terms(one, other):
    assert read_terms(one).signature == read_terms(other).signature


def test_amounts_without_a_role_are_paired_too():
    old, new = (read_terms(text, is_named=False) for text in ("£80", "£60"))

    assert [now.role for _was, now in changed_terms(old, new)] == ["unknown"]


def test_terms_that_were_stored_without_a_language_still_decode():
    stored = b'{"kind":"trial","amounts":[],"detail":"7","former":null,"is_up_to":false}'

    assert msgspec.json.decode(stored, type=Terms).signature == read_terms("7 Days Free").signature


def test_a_number_too_long_to_parse_is_no_amount():
    assert read_terms("$1" + ",111" * 40) is None


@given(st.text("0123456789.,'% -€$£KRrs٣²#¤만천원이円十İ", max_size=30))
def test_any_text_gives_amounts_that_are_in_it(text):
    read_terms(f"{text} MİO €")
    for amount in find_amounts(text):
        assert text[amount.start : amount.end] == amount.written


@pytest.mark.soak
def test_the_symbols_are_those_of_the_installed_babel():
    assert SYMBOLS_FILE.read_text(encoding="utf-8") == symbols(), (
        "python -m tests.support.currencies"
    )


def test_every_currency_sign_that_this_python_knows_is_ours_too():
    known = {char for char in map(chr, range(0x10000)) if unicodedata.category(char) == "Sc"}

    assert known <= CURRENCY_SIGNS
