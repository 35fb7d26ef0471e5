"""Find the prices and percentages in an ad's text, such as "$80", "1.299,00 €" or "20%".

`terms` calls `find_amounts`, and then decides what each amount means. Currency symbols are copied
from Babel into a file, because loading all its locales would take 100 MiB in every process.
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

from ppcfetch.text.currency_signs import CURRENCY_SIGNS, OMANI_RIAL_SIGN
from ppcfetch.text.languages.loader import (
    ENGLISH,
    OTHER_LANGUAGES,
    lower_unaccented,
    split_entries,
    vocab_pattern,
    vocabularies,
)

SYMBOLS_FILE = Path(__file__).with_name("currency_symbols.txt")
"""Codes and local symbols from Babel. `python -m tests.support.currencies` writes it."""
PERCENT = "%"

_UNAMBIGUOUS_SHORT_UNITS = frozenset({"kr", "RM", "Rp", "Rs", "TL"})
_AMBIGUOUS_CODES = frozenset(
    {"ALL", "AMD", "BAM", "BOB", "CAD", "COP", "CUP", "GEL", "MAD", "MOP", "PEN", "PHP", "SOS"}
    | {"TOP", "TRY"}
)
"""Currency codes that ads more often use as words, as in "TOP 10"."""
_THREE_DECIMAL_UNITS = frozenset(
    {"BHD", "JOD", "KWD", "OMR", OMANI_RIAL_SIGN, "TND", "DT", "د.ب.", "د.ك.", "د.ت.", "ر.ع."}
)
_COMMON_LENGTHS = frozenset({"100", "150", "200", "250", "300", "500", "1000"})
"""With these numbers, Ft more often means feet than forints."""
_NUMBER_LOCALES = ("en", "de", "en_IN")
"""Locales whose number formats cover all others, once spaces and apostrophes are gone."""

_MYRIAD = 10_000
"""Chinese, Japanese and Korean count in groups of this size."""

_LETTER = "[A-Za-z\u00c0-\u052f]"
_SPACE = "[ \u00a0\u202f]"
# Matches "1 299", but not "24 899" in "S24 899 €", where the first digits end a name.
_SPACED_THOUSANDS = (
    rf"(?:(?<![A-Za-z])|(?<=Rp|Rs|RM|kr))\d{{1,3}}(?:(?:{_SPACE}|['’])\d{{3}})+(?!\d)"
)
# A full-width comma also ends clauses, with no space after it, so require exactly three digits.
_WIDE_COMMA = r"(?<!\d{4})\uff0c\d{3}(?!\d)"
_NUMBER = rf"(?<!\d)(?<!\d[.,])(?:{_SPACED_THOUSANDS}|\d+)(?:[.,٫٬\uff0e]\d+|{_WIDE_COMMA})*"
_NO_CENTS = r"(?:[.,:][-–]{1,2}(?!\d))?"  # The ",-" of "80,- €".
_PERCENT_SIGN = "[%٪％]"
# Matches "50p", "99¢" or "30 ct/kWh". "ct" needs a unit after it, as it also means carats or count.
_COIN_NOTATION = (
    r"(?<![\w.,£$])(?P<coin_count>\d{1,3}[.,]\d\d?|[1-9]\d?)"
    r"(?P<coin>p\b(?!\.m)| ?¢| ?(?i:ct\.?|c|cents?)(?=(?i: ?/ ?| pro | per | je | a )"
    r"(?i:kwh|min|km|mile|lit|sms)))"
)
_CURRENCY_BY_COIN = {"p": "£", "¢": "$"}
_KRONOR_NOTATION = rf"(?P<kronor>{_NUMBER}):[-–](?!\d)"  # Swedish, as in "80:-".
_ASCII_SEPARATORS = str.maketrans("٫٬\uff0e\uff0c", ".,.,", " \u00a0\u202f'’")
_MODEL_NAME_PATTERN = re.compile(r"(?!USD|EUR|GBP|CHF)[A-Z]{2,3} ?\d\.\d|TL ?\d{1,2}")
"""Matches a product model that looks like a price, such as "TL 3.0" in "Runner TL 3.0"."""
_HAS_CENTS_OR_THOUSANDS = re.compile(r"\d[.,]\d\d|\d[ \u00a0\u202f'’]\d{3}")


@dataclass(frozen=True, slots=True)
class Amount:
    """A price or a percentage."""

    written: str
    """The matched text, such as `1.299,00 €`."""
    value: Decimal
    unit: str
    """`PERCENT`, or the currency as it is written: a `$` does not say whose dollar it is."""
    start: int
    end: int

    @property
    def currency(self) -> str:
        """The canonical unit, which is the same for `£`, `GBP` and `pounds`."""
        return _canonical_currency(self.unit)


def find_amounts(text: str) -> Iterator[Amount]:
    """Yield the prices and percentages of a text in their order."""
    position = 0
    while _numeral_pattern().search(text, position):  # A cheap test before the slow pattern.
        match = _amount_pattern().search(text, position)
        if match is None:
            return
        amount = _parse_match(match)
        if amount is None:
            # Skip only the first half of a rejected match: the second may begin a real amount.
            position = max(match.end("leading_unit"), match.end("before_unit"), match.start() + 1)
        elif model_length := _model_number_length(text, amount):
            position = amount.start + model_length
        else:
            yield amount
            position = match.end()


def _parse_match(match: re.Match[str]) -> Amount | None:
    """Convert a match of `_amount_pattern` to an amount, or to None if it is implausible."""
    if match["coin_count"]:
        coins = Decimal(match["coin_count"].replace(",", "."))
        if currency := _CURRENCY_BY_COIN.get(match["coin"][-1]):
            return Amount(match[0], coins / 100, currency, *match.span())
        return Amount(match[0], coins, "ct", *match.span())
    if cjk_number := match["cjk_number"]:
        return Amount(match[0], _parse_cjk_number(cjk_number), match["cjk_unit"], *match.span())
    number = match["after_unit"] or match["before_unit"] or match["kronor"]
    unit = match["leading_unit"] or match["trailing_unit"] or ":-"
    if _canonical_currency(unit) == PERCENT:
        unit = PERCENT
    if cents := match["cents"]:
        number = f"{number.replace('.', '')},{cents}"
    value = _parse_number(number, unit)
    if value is None or not _is_plausible(number, unit, unit_leads=bool(match["leading_unit"])):
        return None
    if _MODEL_NAME_PATTERN.fullmatch(match[0]):
        return None
    if factor := match["final_factor"] or match["inner_factor"]:
        value *= _number_words("multiples").get(factor.strip().lower(), 1)
        value = Decimal(f"{value.normalize():f}")
    return Amount(match[0], value, unit, *match.span())


def _model_number_length(text: str, amount: Amount) -> int:
    """Return the length of a model number misread as thousands: "9 " in "Pixel 9 799 €"."""
    prefix = re.match(r"(?:[2-9]|[1-9]\d) (?=[1-9]\d\d)", amount.written)
    if prefix is None or amount.currency not in {"$", "£", "€", "CHF"}:
        return 0
    words_before = lower_unaccented(text[: amount.start]).split()
    follows_model = words_before and vocab_pattern(ENGLISH, "models").fullmatch(words_before[-1])
    return prefix.end() if follows_model else 0


def _parse_cjk_number(number: str) -> Decimal:
    """Parse a number such as `2만9천` (29,000) or `1億2000万`."""
    total = group = digits = Decimal(0)
    for part in re.findall(r"\d[\d.,]*|\S", number):
        factor = _number_words("multiples").get(part)
        if factor is None:
            digits = Decimal(_number_words("numerals").get(part) or _parse_number(part, "") or 0)
        elif factor < _MYRIAD:
            group, digits = group + (digits or 1) * factor, Decimal(0)
        else:
            total += (group + digits or 1) * factor
            group = digits = Decimal(0)
    return Decimal(f"{(total + group + digits).normalize():f}")


@cache
def _number_words(part: str) -> Mapping[str, int]:
    """Return the values of all languages' "numerals" ("two") or "multiples" ("k")."""
    return {
        word: value
        for file in vocabularies().values()
        for word, value in file.get(part, {}).items()
    }


def _cjk_characters(part: str) -> str:
    """Return the numerals or multiples that are Chinese, Japanese or Korean characters."""
    words = (word for word in _number_words(part) if len(word) == 1)
    return "".join(word for word in words if unicodedata.east_asian_width(word) == "W")


@cache
def _numeral_pattern() -> re.Pattern[str]:
    return re.compile(rf"[\d{_cjk_characters('multiples')}]")


@cache
def _currency_words() -> Sequence[tuple[str, str]]:
    """Return (currency, regex for its names) pairs from all languages."""
    lines = (line for parts in vocabularies().values() for line in parts["currencies"].items())
    return [(currency, "|".join(split_entries(names))) for currency, names in lines]


@lru_cache(maxsize=1_000)
def _canonical_currency(unit: str) -> str:
    for currency, names in _currency_words():
        if re.fullmatch(names, unit, re.IGNORECASE):
            return currency
    return unit


@cache
def _amount_pattern() -> re.Pattern[str]:
    """Compile one regex for all notations. Its named groups show which notation matched."""
    symbol = "|".join(map(_symbol_regex, _currency_symbols()))
    names = "|".join(regex for _currency, regex in _currency_words())
    currency_name = f"(?i:{names})(?!(?<={_LETTER}){_LETTER})"
    # A factor multiplies the number before it, like the k of "$80k" or the 천 of "3천원".
    cjk_factor = f"[{_cjk_characters('multiples')}]"
    multiples = "|".join(map(re.escape, sorted(_number_words("multiples"), key=len, reverse=True)))
    factor = rf"(?: (?=\w\w))?(?i:{multiples})(?![^\W\d]|²)|{cjk_factor}"

    # Matches "$80k" or "%20". A currency's name cannot come first: "Euro 2028" is no price.
    unit_first = (
        rf"(?P<leading_unit>{symbol}|{_PERCENT_SIGN}(?=\d)){_SPACE}?"
        rf"(?P<after_unit>{_NUMBER})(?:(?P<final_factor>{factor})|{_NO_CENTS})"
    )
    # Matches "80k €", "20%" or "9€99".
    number_first = (
        r"(?:(?<![A-Z])|(?=\d\d?%))"  # After a capital, as in "S24", accept only a percentage.
        rf"(?P<before_unit>{_NUMBER})(?:(?P<inner_factor>{factor})|{_NO_CENTS}){_SPACE}?"
        rf"(?P<trailing_unit>{symbol}|{currency_name}|{_PERCENT_SIGN})(?:(?<=\d€)(?P<cents>\d\d))?"
        r"(?!(?<![\u4e00-\ud7af])\d)"  # In "3 for 2 $5", the sign belongs to the next number.
    )
    # Matches "3천원". Without a digit before it, "만" may end a word, as in "오늘만" (today only).
    digits = rf"(?:\d{{1,4}}(?:[.,]\d{{1,3}})?|[{_cjk_characters('numerals')}])"
    cjk_number = rf"(?:(?<![\d.,])(?=\d)|(?<!\w))(?:{digits}?{cjk_factor} ?){{1,6}}{digits}?"
    cjk = f"(?P<cjk_number>{cjk_number})(?P<cjk_unit>{currency_name})"
    return re.compile(f"{unit_first}|{_COIN_NOTATION}|{cjk}|{number_first}|{_KRONOR_NOTATION}")


def _currency_symbols() -> list[str]:
    """Return all currency codes and symbols, the longest first."""
    symbols = set(SYMBOLS_FILE.read_text(encoding="utf-8").splitlines())
    symbols.update(split_entries(vocabularies()[OTHER_LANGUAGES]["symbols"]))
    symbols |= {symbol.removesuffix(".") for symbol in symbols}
    symbols |= {f"{country}$" for country in ("A", "AU", "CA", "MX", "NT", "NZ", "S")}
    symbols |= CURRENCY_SIGNS
    return sorted(symbols, key=lambda symbol: (-len(symbol), symbol))


def _symbol_regex(symbol: str) -> str:
    """Return a regex for a currency symbol that, in spaced scripts, is not part of a word."""
    if unicodedata.east_asian_width(symbol[0]) == "W" or symbol == "บาท":
        return symbol
    # Chinese may touch "NT$", so list Latin letters. A Chinese range takes a second to compile.
    letter = "[A-Za-z\u00c0-\u017f]" if symbol.isascii() else r"[^\W\d_]"
    # The lookbehind follows the first character, so that most symbols fail immediately.
    before = f"(?<!{letter}.)" if symbol[0].isalpha() else ""
    if re.fullmatch(r"[A-Z]{2}\$", symbol):  # A feed may glue it to a word: "BlueNZ$89".
        before = "(?<![A-Z].)"
    after = f"(?!{letter})" if symbol[-1].isalpha() else ""
    return f"{re.escape(symbol[0])}{before}{re.escape(symbol[1:])}{after}"


def _is_plausible(number: str, unit: str, *, unit_leads: bool) -> bool:
    """Return whether a number and unit are likely money, unlike `4K`, `10 Ft` or `TOP 10`."""
    letters = unit.removesuffix(".")
    is_short = letters.isascii() and letters.isalpha() and len(letters) < len("USD")
    is_ambiguous_short = is_short and letters not in _UNAMBIGUOUS_SHORT_UNITS and unit != "Fr."
    if not is_ambiguous_short and unit not in _AMBIGUOUS_CODES:
        return True
    # The unit is ambiguous, so the number must look like money: "R 150", but not "R15".
    if unit == "CAD" or (unit == "R" and unit_leads):
        return len(number) > len("15") or (unit == "CAD" and not unit_leads)
    if unit == "Ft" and len(number) > len("99") and not unit_leads:
        return number[-1] in "09" and number not in _COMMON_LENGTHS
    is_size = not unit_leads and (len(letters) == 1 or letters == "KM")
    return not is_size and bool(_HAS_CENTS_OR_THOUSANDS.search(number))


def _parse_number(number: str, unit: str) -> Decimal | None:
    """Parse a number, or return None. "1.299" and "1,299" usually both mean 1299."""
    digits = "".join(
        str(int(char)) if char.isdigit() else char for char in number.translate(_ASCII_SEPARATORS)
    )
    has_thousandths = unit in _THREE_DECIMAL_UNITS or unit == PERCENT or digits.startswith("0")
    if re.fullmatch(r"\d{1,3}[.,]\d{3}", digits) and not has_thousandths:
        return Decimal(re.sub("[.,]", "", digits))
    if re.fullmatch(r"\d+([.,]\d+)?", digits):
        return Decimal(digits.replace(",", "."))
    for locale in _NUMBER_LOCALES:
        with suppress(NumberFormatError, InvalidOperation):
            return parse_decimal(digits, locale, strict=True)
    return None
