"""Find the prices and percentages in a text.

Currency symbols are copied from Babel into a file, because loading all its locales would take 100
MiB in every process.
"""

import re
import unicodedata
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from decimal import Decimal
from functools import cache
from pathlib import Path

from babel.numbers import NumberFormatError, parse_decimal

SYMBOLS_FILE = Path(__file__).with_name("currency_symbols.txt")
"""Codes and local symbols from Babel. `python -m tests.support.currencies` writes it."""
PERCENT = "%"

# What shops write, and the CLDR does not call a symbol.
_NAMES = ("euro", "euros", "dollar", "dollars", "dólares", "reais", "pesos", "rupees", "kroner")
_ALSO = (
    *_NAMES,
    *("kronor", "lei", "TL", "Fr.", "Dhs", "руб", "грн", "лв", "円", "元", "원", "บาท", "đ"),
    *("ريال", "درهم", "جنيه", "دينار", "تومان", "ש״ח", 'ש"ח', "रुपये"),
)
_UNMISTAKABLE = frozenset({"kr", "RM", "Rp", "Rs", "TL"})
_ALSO_WORDS = frozenset(
    {"ALL", "AMD", "BAM", "BOB", "CAD", "COP", "CUP", "GEL", "MAD", "MOP", "PEN", "PHP", "SOS"}
    | {"TOP", "TRY"}
)
"""Codes that ads more often use for something else: TOP 10."""
_THOUSANDTHS = frozenset({"BHD", "JOD", "KWD", "OMR", "TND", "DT", "د.ب.", "د.ك.", "د.ت.", "ر.ع."})
"""Currencies with three decimal places."""
_LENGTHS = frozenset({"100", "150", "200", "250", "300", "500", "1000"})
"""With these numbers, Ft more often means feet than forints."""
_FORMATS = ("en", "de", "en_IN")
"""Locales whose number formats cover all others, once spaces and apostrophes are gone."""

_SPACE = "[ \u00a0\u202f]"
# Digits that end a name, as in "S24 899 €", begin no group of thousands.
_GROUPED = rf"(?:(?<![A-Za-z])|(?<=Rp|Rs|RM|kr))\d{{1,3}}(?:(?:{_SPACE}|['’])\d{{3}})+(?!\d)"
_NUMBER = rf"(?<!\d)(?<!\d[.,])(?:{_GROUPED}|\d+)(?:[.,٫٬]\d+)*"
_FACTORS = {
    **dict.fromkeys(("k", "rb", "ribu", "千", "천"), 10**3),
    **dict.fromkeys(("万", "萬", "만"), 10**4),
    **dict.fromkeys(("lakh", "lakhs"), 10**5),
    **dict.fromkeys(("m", "mio", "mio.", "million", "jt", "juta"), 10**6),
    **dict.fromkeys(("cr", "crore"), 10**7),
    **dict.fromkeys(("億", "亿", "억"), 10**8),
    **dict.fromkeys(("bn", "billion"), 10**9),
}
_FACTOR = (
    r"(?ai:k|m|bn| ?(?:rb|ribu|jt|juta|lakhs?|cr|crore|mio\.?|[mb]illion))(?![^\W\d]|²)"
    r"|[千万萬億亿천만억]"
)
_PENCE = r"(?<![\w.,£])(?P<pence>[1-9]\d?)p\b"
_KRONOR = rf"(?P<kronor>{_NUMBER}):[-–](?!\d)"
_DIGIT = re.compile(r"\d")
_NO_CENTS = r"(?:[.,:][-–]{1,2}(?!\d))?"
_PERCENT = "[%٪％]"
_USUAL = str.maketrans("٫٬", ".,", " \u00a0\u202f'’")
_HAS_CENTS_OR_THOUSANDS = re.compile(r"\d[.,]\d\d|\d[ \u00a0\u202f'’]\d{3}")


@dataclass(frozen=True, slots=True)
class Amount:
    """A price or a percentage."""

    written: str
    """As the text has it, such as `1.299,00 €`."""
    value: Decimal
    unit: str
    """`PERCENT`, or the currency as it is written: a `$` does not say whose dollar it is."""
    start: int
    end: int


def find_amounts(text: str) -> Iterator[Amount]:
    """Yield the prices and percentages of a text in their order."""
    position = 0
    while _DIGIT.search(text, position) and (found := _pattern().search(text, position)):
        if amount := _amount_of(found):
            yield amount
            position = found.end()
        else:
            position = max(found.end("leading"), found.end("before_unit"), found.start() + 1)


def _amount_of(found: re.Match[str]) -> Amount | None:
    if found["pence"]:
        return Amount(found[0], Decimal(found["pence"]) / 100, "£", *found.span())
    number = found["after_unit"] or found["before_unit"] or found["kronor"]
    unit = re.sub(_PERCENT, PERCENT, found["leading"] or found["trailing"] or ":-")
    if cents := found["cents"]:
        number = f"{number.replace('.', '')},{cents}"
    value = _value_of(number, unit)
    if value is None or not _is_plausible(number, unit, is_leading=bool(found["leading"])):
        return None
    if factor := found["factor"] or found["early_factor"]:
        value = Decimal(f"{(value * _FACTORS[factor.strip().casefold()]).normalize():f}")
    return Amount(found[0], value, unit, *found.span())


@cache
def _pattern() -> re.Pattern[str]:
    symbols = {*SYMBOLS_FILE.read_text(encoding="utf-8").split("\n")[:-1], *_ALSO}
    symbols |= {symbol.removesuffix(".") for symbol in symbols}
    symbols |= {word.capitalize() for word in _ALSO if word.islower()}
    signs = [sign for sign in map(chr, range(0x10000)) if unicodedata.category(sign) == "Sc"]
    symbols |= {f"{country}$" for country in ("A", "AU", "CA", "MX", "NT", "NZ", "S")} | {*signs}
    named = "|".join(map(_as_word, sorted(symbols, key=lambda one: (-len(one), one))))
    # In "3 for 2 $5" and "Save 20 %15", a sign that touches the next number belongs to that one.
    return re.compile(
        rf"(?P<leading>{named}|{_PERCENT}(?=\d)){_SPACE}?(?P<after_unit>{_NUMBER})"
        rf"(?:(?P<factor>{_FACTOR})|{_NO_CENTS})"
        rf"|(?<![A-Z])(?P<before_unit>{_NUMBER})(?:(?P<early_factor>{_FACTOR})|{_NO_CENTS})"
        rf"{_SPACE}?(?P<trailing>{named}|{_PERCENT})(?:(?<=\d€)(?P<cents>\d\d))?(?!\d)"
        rf"|{_PENCE}|{_KRONOR}"
    )


def _as_word(symbol: str) -> str:
    """Return a pattern that finds a symbol, but no part of a word. Some scripts have no spaces."""
    if unicodedata.east_asian_width(symbol[0]) == "W" or symbol == "บาท":
        return symbol
    letter = r"[^\W\d_]"
    # It looks back after the first character, which lets the search skip most symbols at once.
    before = f"(?<!{letter}.)" if symbol[0].isalpha() else ""
    after = f"(?!{letter})" if symbol[-1].isalpha() else ""
    return f"{re.escape(symbol[0])}{before}{re.escape(symbol[1:])}{after}"


def _is_plausible(number: str, unit: str, *, is_leading: bool) -> bool:
    """Return whether it is a price: `4K`, `10 Ft`, `TOP 10` and `Euro 2028` are none."""
    letters = unit.removesuffix(".")
    if is_leading and letters.lower() in _NAMES:
        return False
    is_short = letters.isascii() and letters.isalpha() and len(letters) < len("USD")
    if unit not in _ALSO_WORDS and (not is_short or letters in _UNMISTAKABLE or unit == "Fr."):
        return True
    if unit == "CAD" or (unit == "R" and is_leading):
        return len(number) > len("15") or (unit == "CAD" and not is_leading)
    if unit == "Ft" and len(number) > len("99") and not is_leading:
        return number[-1] in "09" and number not in _LENGTHS
    is_size = not is_leading and (len(letters) == 1 or letters == "KM")
    return not is_size and bool(_HAS_CENTS_OR_THOUSANDS.search(number))


def _value_of(number: str, unit: str) -> Decimal | None:
    """Return what a number means. Three digits after a single separator are thousands."""
    plain = "".join(str(int(one)) if one.isdigit() else one for one in number.translate(_USUAL))
    has_thousandths = unit in _THOUSANDTHS or unit == PERCENT or plain.startswith("0")
    if re.fullmatch(r"\d{1,3}[.,]\d{3}", plain) and not has_thousandths:
        return Decimal(re.sub("[.,]", "", plain))
    if re.fullmatch(r"\d+([.,]\d+)?", plain):
        return Decimal(plain.replace(",", "."))
    for locale in _FORMATS:
        with suppress(NumberFormatError):
            return parse_decimal(plain, locale, strict=True)
    return None
