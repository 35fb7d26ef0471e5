"""Find the prices and percentages in a text.

Currency symbols are copied from Babel into a file, because loading all its locales would take 100
MiB in every process.
"""

import re
import unicodedata
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from decimal import Decimal, InvalidOperation
from functools import cache, lru_cache
from pathlib import Path

from babel.numbers import NumberFormatError, parse_decimal

from ppcfetch.text.languages.loader import ENGLISH, FURTHER, entries, files, pattern, plain

SYMBOLS_FILE = Path(__file__).with_name("currency_symbols.txt")
"""Codes and local symbols from Babel. `python -m tests.support.currencies` writes it."""
PERCENT = "%"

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

_MYRIAD = 10_000
"""Chinese, Japanese and Korean count in groups of this size."""

_LETTER = "[A-Za-z\u00c0-\u052f]"
_SPACE = "[ \u00a0\u202f]"
# Digits that end a name, as in "S24 899 €", begin no group of thousands.
_GROUPED = rf"(?:(?<![A-Za-z])|(?<=Rp|Rs|RM|kr))\d{{1,3}}(?:(?:{_SPACE}|['’])\d{{3}})+(?!\d)"
# A wide comma also ends a clause, and no space follows it. So it needs three digits.
_WIDE_COMMA = r"(?<!\d{4})\uff0c\d{3}(?!\d)"
_NUMBER = rf"(?<!\d)(?<!\d[.,])(?:{_GROUPED}|\d+)(?:[.,٫٬\uff0e]\d+|{_WIDE_COMMA})*"
# "ct" needs a unit after it, because it also means carats and count.
_CENTS = (
    r"(?<![\w.,£$])(?P<small>\d{1,3}[.,]\d\d?|[1-9]\d?)"
    r"(?P<coin>p\b(?!\.m)| ?¢| ?(?i:ct\.?|c|cents?)(?=(?i: ?/ ?| pro | per | je | a )"
    r"(?i:kwh|min|km|mile|lit|sms)))"
)
_COINS = {"p": "£", "¢": "$"}
_KRONOR = rf"(?P<kronor>{_NUMBER}):[-–](?!\d)"
_NO_CENTS = r"(?:[.,:][-–]{1,2}(?!\d))?"
_PERCENT = "[%٪％]"
_USUAL = str.maketrans("٫٬\uff0e\uff0c", ".,.,", " \u00a0\u202f'’")
_MODEL = re.compile(r"(?!USD|EUR|GBP|CHF)[A-Z]{2,3} ?\d\.\d|TL ?\d{1,2}")
"""Letters of a currency that begin a model's name, as in "Runner TL 3.0"."""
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

    @property
    def currency(self) -> str:
        """The unit in the one spelling that `£`, `GBP` and `pounds` have in common."""
        return _currency_of(self.unit)


def find_amounts(text: str) -> Iterator[Amount]:
    """Yield the prices and percentages of a text in their order."""
    position = 0
    while _any_numeral().search(text, position) and (found := _pattern().search(text, position)):
        amount = _amount_of(found)
        if amount and (model := _model_number(text, amount)):
            position = amount.start + model
        elif amount:
            yield amount
            position = found.end()
        else:
            position = max(found.end("leading"), found.end("before_unit"), found.start() + 1)


def _amount_of(found: re.Match[str]) -> Amount | None:
    if found["small"]:
        coins, currency = Decimal(found["small"].replace(",", ".")), _COINS.get(found["coin"][-1])
        return Amount(found[0], coins / 100 if currency else coins, currency or "ct", *found.span())
    if found["compound"]:
        return Amount(found[0], _compound_value(found["compound"]), found["word"], *found.span())
    number = found["after_unit"] or found["before_unit"] or found["kronor"]
    unit = found["leading"] or found["trailing"] or ":-"
    unit = PERCENT if _currency_of(unit) == PERCENT else unit
    if cents := found["cents"]:
        number = f"{number.replace('.', '')},{cents}"
    value = _value_of(number, unit)
    if value is None or not _is_plausible(number, unit, is_leading=bool(found["leading"])):
        return None
    if _MODEL.fullmatch(found[0]):
        return None
    if factor := found["factor"] or found["early_factor"]:
        value *= _merged("multiples").get(factor.strip().lower(), 1)
        value = Decimal(f"{value.normalize():f}")
    return Amount(found[0], value, unit, *found.span())


def _model_number(text: str, amount: Amount) -> int:
    """Return how many characters of an amount end a name, as the 9 of "Pixel 9 799 €" does."""
    first = re.match(r"(?:[2-9]|[1-9]\d) (?=[1-9]\d\d)", amount.written)
    if first is None or amount.currency not in {"$", "£", "€", "CHF"}:
        return 0
    before = plain(text[: amount.start]).split()[-1:]
    return first.end() if before and pattern(ENGLISH, "models").fullmatch(before[0]) else 0


def _compound_value(number: str) -> Decimal:
    """Return what a number such as `2만9천` or `1億2000万` means."""
    total = group = digits = Decimal(0)
    for part in re.findall(r"\d[\d.,]*|\S", number):
        factor = _merged("multiples").get(part)
        if factor is None:
            digits = Decimal(_merged("numerals").get(part) or _value_of(part, "") or 0)
        elif factor < _MYRIAD:
            group, digits = group + (digits or 1) * factor, Decimal(0)
        else:
            total += (group + digits or 1) * factor
            group = digits = Decimal(0)
    return Decimal(f"{(total + group + digits).normalize():f}")


@cache
def _merged(part: str) -> Mapping[str, int]:
    return {word: value for one in files().values() for word, value in one.get(part, {}).items()}


def _wide(part: str) -> str:
    """Return the numerals or multiples that are Chinese, Japanese or Korean characters."""
    words = (one for one in _merged(part) if len(one) == 1)
    return "".join(one for one in words if unicodedata.east_asian_width(one) == "W")


@cache
def _any_numeral() -> re.Pattern[str]:
    return re.compile(rf"[\d{_wide('multiples')}]")


@cache
def _currency_words() -> Sequence[tuple[str, str]]:
    """Return each currency with an expression for its names."""
    lines = (line for parts in files().values() for line in parts["currencies"].items())
    return [(currency, "|".join(entries(names))) for currency, names in lines]


@lru_cache(maxsize=1_000)
def _currency_of(unit: str) -> str:
    named = (one for one, names in _currency_words() if re.fullmatch(names, unit, re.IGNORECASE))
    return next(named, unit)


@cache
def _pattern() -> re.Pattern[str]:
    symbols = {*SYMBOLS_FILE.read_text(encoding="utf-8").split("\n")[:-1]}
    symbols |= {*entries(files()[FURTHER]["symbols"])}
    symbols |= {symbol.removesuffix(".") for symbol in symbols}
    signs = [sign for sign in map(chr, range(0x10000)) if unicodedata.category(sign) == "Sc"]
    symbols |= {f"{country}$" for country in ("A", "AU", "CA", "MX", "NT", "NZ", "S")} | {*signs}
    named = "|".join(map(_as_word, sorted(symbols, key=lambda one: (-len(one), one))))
    # A currency's name follows its number: "Euro 2028" is no price.
    words = "|".join(names for _currency, names in _currency_words())
    word = f"(?i:{words})(?!(?<={_LETTER}){_LETTER})"
    wide = f"[{_wide('multiples')}]"
    multiples = "|".join(map(re.escape, sorted(_merged("multiples"), key=len, reverse=True)))
    factor = rf"(?: (?=\w\w))?(?i:{multiples})(?![^\W\d]|²)|{wide}"
    digits = rf"(?:\d{{1,4}}(?:[.,]\d{{1,3}})?|[{_wide('numerals')}])"
    # Without a digit before it, "만" may end a word: "오늘만 3천원" is 3,000, today only.
    compound = rf"(?:(?<![\d.,])(?=\d)|(?<!\w))(?:{digits}?{wide} ?){{1,6}}{digits}?"
    # In "3 for 2 $5" and "Save 20 %15", a sign that touches the next number belongs to that one.
    return re.compile(
        rf"(?P<leading>{named}|{_PERCENT}(?=\d)){_SPACE}?(?P<after_unit>{_NUMBER})"
        rf"(?:(?P<factor>{factor})|{_NO_CENTS})|{_CENTS}|(?P<compound>{compound})(?P<word>{word})"
        rf"|(?:(?<![A-Z])|(?=\d\d?%))(?P<before_unit>{_NUMBER})(?:(?P<early_factor>{factor})|{_NO_CENTS})"
        rf"{_SPACE}?(?P<trailing>{named}|{word}|{_PERCENT})(?:(?<=\d€)(?P<cents>\d\d))?"
        rf"(?!(?<![\u4e00-\ud7af])\d)|{_KRONOR}"
    )


def _as_word(symbol: str) -> str:
    """Return a pattern that finds a symbol, but no part of a word. Some scripts have no spaces."""
    if unicodedata.east_asian_width(symbol[0]) == "W" or symbol == "บาท":
        return symbol
    # A Chinese character may touch "NT$". A range of those would take a second to compile.
    letter = "[A-Za-z\u00c0-\u017f]" if symbol.isascii() else r"[^\W\d_]"
    # It looks back after the first character, which lets the search skip most symbols at once.
    before = f"(?<!{letter}.)" if symbol[0].isalpha() else ""
    if re.fullmatch(r"[A-Z]{2}\$", symbol):  # A feed may glue it to a word: "BlueNZ$89".
        before = "(?<![A-Z].)"
    after = f"(?!{letter})" if symbol[-1].isalpha() else ""
    return f"{re.escape(symbol[0])}{before}{re.escape(symbol[1:])}{after}"


def _is_plausible(number: str, unit: str, *, is_leading: bool) -> bool:
    """Return whether it is a price: `4K`, `10 Ft`, `TOP 10` and `Euro 2028` are none."""
    letters = unit.removesuffix(".")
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
    usual = "".join(str(int(one)) if one.isdigit() else one for one in number.translate(_USUAL))
    has_thousandths = unit in _THOUSANDTHS or unit == PERCENT or usual.startswith("0")
    if re.fullmatch(r"\d{1,3}[.,]\d{3}", usual) and not has_thousandths:
        return Decimal(re.sub("[.,]", "", usual))
    if re.fullmatch(r"\d+([.,]\d+)?", usual):
        return Decimal(usual.replace(",", "."))
    for locale in _FORMATS:
        with suppress(NumberFormatError, InvalidOperation):
            return parse_decimal(usual, locale, strict=True)
    return None
