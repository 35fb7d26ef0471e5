"""Find the prices and percentages in an ad's text, however its country writes them.

For "Tents from $80, now 20% off", `find_amounts` yields $80 and 20%. `terms` then decides what each
amount means. There are five notations, each with a regex of its own:

- the unit first: "$80k", "%20";
- coins: "50p", "99¢";
- Chinese, Japanese or Korean numbers: "2만9천원";
- the number first: "1.299,00 €", "20%", "9€99";
- Swedish kronor: "80:-".

Currency symbols are copied from Babel into a file, because loading all its locales would take
100 MiB in every process.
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
_MAX_SHORT_UNIT_LETTERS = 2
_MAX_SHORT_NUMBER_LENGTH = 2
"""A number as short as that of "R15" or "10 Ft" is more often a model or a size than a price."""
_NUMBER_LOCALES = ("en", "de", "en_IN")
"""Locales whose number formats cover all others, once spaces and apostrophes are gone."""

_MYRIAD = 10_000
"""Chinese, Japanese and Korean count in groups of this size."""

_LETTER = "[A-Za-z\u00c0-\u052f]"  # Latin, Greek or Cyrillic.
_SPACE = "[ \u00a0\u202f]"  # An ordinary or a non-breaking space.
# Matches "1 299", but not "24 899" in "S24 899 €", where the first digits end a name.
_SPACED_THOUSANDS = (
    rf"(?:(?<![A-Za-z])|(?<=Rp|Rs|RM|kr))\d{{1,3}}(?:(?:{_SPACE}|['’])\d{{3}})+(?!\d)"
)
# A full-width comma also ends clauses, with no space after it, so require exactly three digits.
_WIDE_COMMA = r"(?<!\d{4})\uff0c\d{3}(?!\d)"
_NOT_INSIDE_NUMBER = r"(?<!\d)(?<!\d[.,])"
_FURTHER_DIGITS = rf"(?:[.,٫٬\uff0e]\d+|{_WIDE_COMMA})*"  # The ".299,00" of "1.299,00".
_NUMBER = rf"{_NOT_INSIDE_NUMBER}(?:{_SPACED_THOUSANDS}|\d+){_FURTHER_DIGITS}"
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
            # "TOP 10" is no amount, but "10 €" in "TOP 10 €" is. So skip only the first half of the
            # match, its unit or its number. A group that took no part in the match ends at -1.
            first_half_end = max(match.end("leading_unit"), match.end("number_before_unit"))
            position = max(first_half_end, match.start() + 1)
        elif model_length := _model_number_length(text, amount):
            position = amount.start + model_length
        else:
            yield amount
            position = match.end()


def _parse_match(match: re.Match[str]) -> Amount | None:
    written = match[0]
    start, end = match.span()
    if match["coin_count"]:
        coins = Decimal(match["coin_count"].replace(",", "."))
        if currency := _CURRENCY_BY_COIN.get(match["coin"][-1]):
            return Amount(written, coins / 100, currency, start, end)
        return Amount(written, coins, "ct", start, end)
    if match["cjk_number"]:
        return Amount(
            written, _parse_cjk_number(match["cjk_number"]), match["cjk_unit"], start, end
        )

    if match["leading_unit"]:
        number, unit = match["number_after_unit"], match["leading_unit"]
    elif match["trailing_unit"]:
        number, unit = match["number_before_unit"], match["trailing_unit"]
    else:
        number, unit = match["kronor"], ":-"
    if _canonical_currency(unit) == PERCENT:
        unit = PERCENT
    if cents := match["cents"]:  # "9€99" means "9,99 €".
        number = f"{number.replace('.', '')},{cents}"

    value = _parse_number(number, unit)
    if value is None or not _is_plausible(number, unit, unit_leads=bool(match["leading_unit"])):
        return None
    if _MODEL_NAME_PATTERN.fullmatch(written):
        return None
    factor = match["final_factor"] or match["inner_factor"]
    if factor:
        value *= _number_words("multiples").get(factor.strip().lower(), 1)
        value = _without_trailing_zeros(value)
    return Amount(written, value, unit, start, end)


def _model_number_length(text: str, amount: Amount) -> int:
    """Return the length of a model number misread as thousands: "9 " in "Pixel 9 799 €"."""
    prefix = re.match(r"(?:[2-9]|[1-9]\d) (?=[1-9]\d\d)", amount.written)
    if prefix is None or amount.currency not in {"$", "£", "€", "CHF"}:
        return 0
    words_before = lower_unaccented(text[: amount.start]).split()
    if words_before and vocab_pattern(ENGLISH, "models").fullmatch(words_before[-1]):
        return prefix.end()
    return 0


def _parse_cjk_number(number: str) -> Decimal:
    """Parse a number such as `2만9천`, which is 2 times 10,000 plus 9 times 1,000.

    A small factor (ten, hundred, thousand) multiplies the digits before it. A large factor, from
    10,000 up, multiplies the whole group before it: `2천5백만` is (2,000 + 500) times 10,000.
    """
    total = Decimal(0)  # The groups that a large factor has closed.
    group = Decimal(0)  # The open group, without its last digits.
    digits = Decimal(0)  # The digits that no factor has followed yet.
    for token in re.findall(r"\d[\d.,]*|\S", number):
        factor = _number_words("multiples").get(token)
        if factor is None:
            digits = Decimal(_number_words("numerals").get(token) or _parse_number(token, "") or 0)
        elif factor < _MYRIAD:
            group += (digits or 1) * factor  # A factor without digits counts once.
            digits = Decimal(0)
        else:
            total += ((group + digits) or 1) * factor
            group = digits = Decimal(0)
    return _without_trailing_zeros(total + group + digits)


def _without_trailing_zeros(value: Decimal) -> Decimal:
    """Turn 1500.0 into 1500. `normalize` alone would give 1.5E+3."""
    return Decimal(f"{value.normalize():f}")


@cache
def _number_words(part: str) -> Mapping[str, int]:
    """Return the values of all languages' "numerals" ("two") or "multiples" ("k")."""
    values: dict[str, int] = {}
    for vocabulary in vocabularies().values():
        values.update(vocabulary.get(part, {}))
    return values


def _cjk_characters(part: str) -> str:
    words = (word for word in _number_words(part) if len(word) == 1)
    return "".join(word for word in words if unicodedata.east_asian_width(word) == "W")


@cache
def _numeral_pattern() -> re.Pattern[str]:
    return re.compile(rf"[\d{_cjk_characters('multiples')}]")


@cache
def _currency_words() -> Sequence[tuple[str, str]]:
    """Return (currency, regex for its names) pairs from all languages."""
    pairs = []
    for vocabulary in vocabularies().values():
        for currency, names in vocabulary["currencies"].items():
            pairs.append((currency, "|".join(split_entries(names))))
    return pairs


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
    not_inside_word = f"(?!(?<={_LETTER}){_LETTER})"
    currency_name = f"(?i:{names}){not_inside_word}"

    notations = [
        _unit_first_notation(symbol),
        _COIN_NOTATION,
        _cjk_notation(currency_name),
        _number_first_notation(symbol, currency_name),
        _KRONOR_NOTATION,
    ]
    return re.compile("|".join(notations))


def _unit_first_notation(symbol: str) -> str:
    """Match "$80k" or "%20". A currency's name cannot come first: "Euro 2028" is no price."""
    return (
        rf"(?P<leading_unit>{symbol}|{_PERCENT_SIGN}(?=\d)){_SPACE}?"
        rf"(?P<number_after_unit>{_NUMBER})"
        rf"(?:(?P<final_factor>{_factor_regex()})|{_NO_CENTS})"
    )


def _number_first_notation(symbol: str, currency_name: str) -> str:
    """Match "80k €", "20%" or "9€99"."""
    return (
        r"(?:(?<![A-Z])|(?=\d\d?%))"  # After a capital, as in "S24", accept only a percentage.
        rf"(?P<number_before_unit>{_NUMBER})"
        rf"(?:(?P<inner_factor>{_factor_regex()})|{_NO_CENTS}){_SPACE}?"
        rf"(?P<trailing_unit>{symbol}|{currency_name}|{_PERCENT_SIGN})"
        r"(?:(?<=\d€)(?P<cents>\d\d))?"
        # No digit may follow, except after a Chinese or Korean unit. In "3 for 2 $5", the sign
        # belongs to the next number.
        r"(?!(?<![\u4e00-\ud7af])\d)"
    )


def _cjk_notation(currency_name: str) -> str:
    """Match "3천원": one to six factors with optional digits, and then a currency."""
    digits = rf"(?:\d{{1,4}}(?:[.,]\d{{1,3}})?|[{_cjk_characters('numerals')}])"
    factor = f"[{_cjk_characters('multiples')}]"
    # Without a digit before it, the factor "만" may end a word, as in "오늘만" (today only).
    at_start_of_number_or_word = r"(?:(?<![\d.,])(?=\d)|(?<!\w))"
    number = rf"{at_start_of_number_or_word}(?:{digits}?{factor} ?){{1,6}}{digits}?"
    return f"(?P<cjk_number>{number})(?P<cjk_unit>{currency_name})"


def _factor_regex() -> str:
    """Match what multiplies the number before it, like the k of "$80k" or the 천 of "3천원"."""
    words = sorted(_number_words("multiples"), key=len, reverse=True)
    any_word = "|".join(map(re.escape, words))
    space_before_long_word = r"(?: (?=\w\w))?"  # "$2 million", but not "$2 m".
    end_of_word = r"(?![^\W\d]|²)"  # Neither "$5km" nor "$5m²".
    return f"{space_before_long_word}(?i:{any_word}){end_of_word}|[{_cjk_characters('multiples')}]"


def _currency_symbols() -> list[str]:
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
    # Chinese text may touch "NT$", so only Latin letters count beside an ASCII symbol. Listing
    # those compiles much faster than excluding the Chinese ones.
    letter = "[A-Za-z\u00c0-\u017f]" if symbol.isascii() else r"[^\W\d_]"

    # "kr" becomes `k(?<!letter.)r(?!letter)`, where the dot steps back over the k. Testing the
    # first character before the lookbehind lets most symbols fail immediately.
    before = ""
    if re.fullmatch(r"[A-Z]{2}\$", symbol):  # A feed may glue it to a word: "BlueNZ$89".
        before = "(?<![A-Z].)"
    elif symbol[0].isalpha():
        before = f"(?<!{letter}.)"
    after = ""
    if symbol[-1].isalpha():
        after = f"(?!{letter})"
    return f"{re.escape(symbol[0])}{before}{re.escape(symbol[1:])}{after}"


def _is_plausible(number: str, unit: str, *, unit_leads: bool) -> bool:
    """Return whether a number and unit are likely money, unlike `4K`, `10 Ft` or `TOP 10`."""
    if not _is_ambiguous(unit):
        return True

    is_long_number = len(number) > _MAX_SHORT_NUMBER_LENGTH
    if unit_leads:
        if unit in {"CAD", "R"}:  # "R 150", but not "R15".
            return is_long_number
    else:
        if unit == "CAD":
            return True
        if unit == "Ft" and is_long_number:  # Prices in forints end in 0 or 9.
            return number[-1] in "09" and number not in _COMMON_LENGTHS
        letters = unit.removesuffix(".")
        if len(letters) == 1 or letters == "KM":  # A size or a distance, such as "1.50 L".
            return False
    return bool(_HAS_CENTS_OR_THOUSANDS.search(number))


def _is_ambiguous(unit: str) -> bool:
    """Return whether a currency's symbol is also a common word or abbreviation."""
    if unit in _AMBIGUOUS_CODES:
        return True
    letters = unit.removesuffix(".")
    if letters in _UNAMBIGUOUS_SHORT_UNITS or unit == "Fr.":
        return False
    return letters.isascii() and letters.isalpha() and len(letters) <= _MAX_SHORT_UNIT_LETTERS


def _parse_number(number: str, unit: str) -> Decimal | None:
    """Parse a number, or return None. "1.299" and "1,299" usually both mean 1299."""
    digits = ""
    for character in number.translate(_ASCII_SEPARATORS):
        if character.isdigit():
            digits += str(int(character))  # This converts the digits of other scripts.
        else:
            digits += character

    has_thousandths = unit in _THREE_DECIMAL_UNITS or unit == PERCENT or digits.startswith("0")
    if re.fullmatch(r"\d{1,3}[.,]\d{3}", digits) and not has_thousandths:
        return Decimal(re.sub("[.,]", "", digits))
    if re.fullmatch(r"\d+([.,]\d+)?", digits):
        return Decimal(digits.replace(",", "."))
    for locale in _NUMBER_LOCALES:
        with suppress(NumberFormatError, InvalidOperation):
            return parse_decimal(digits, locale, strict=True)
    return None
