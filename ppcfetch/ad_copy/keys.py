"""Build comparison keys for ad phrases, which ignore OCR errors, amounts or deadlines.

The keys let `Phrasebook` recognise a known phrase when it is misread or slightly reworded. `terms`
are a phrase's parsed offer, if any. Names such as "countdowns" refer to lists of expressions in
`ppcfetch.text.languages`; `OTHER_LANGUAGES` selects the list for unsupported languages.
"""

import re
from functools import lru_cache

from ppcfetch.text.folding import fold_text
from ppcfetch.text.languages import language_of
from ppcfetch.text.languages.loader import OTHER_LANGUAGES, lower_unaccented, vocab_pattern
from ppcfetch.text.prices.terms import OfferKind, Terms

_SYMBOL_LOOKALIKES = str.maketrans({"$": "s", "£": "e", "€": "e", "™": ""})
_LOOKALIKES = str.maketrans("a0i1c5f", "oollest")
_OCR_CORRECTIONS = {"l": "i", "I": "l", "1": "l", "0": "o", "o": "a", "c": "e", "f": "t"}
"""Maps a character in OCR output to the letter that it may really be."""
_NON_DIGIT_PATTERN = re.compile(r"\D")
_LOST_SPACE_PATTERN = re.compile(r"(?<=[a-z]{2})(?=[A-Z])")
_PLURAL_PATTERN = re.compile(r"(?<=tch|.sh)es$|s$")
_MIN_FUZZY_LENGTH = 6
"""Keys shorter than this must match exactly."""
_CJK_RANGES = ("\u3041-\u309f", "\u30a1-\u30fa\u30fc", "\u3400-\u9fff", "\uac00-\ud7af")
_WORD_PATTERN = re.compile(
    "|".join([*(f"[{script}]+" for script in _CJK_RANGES), rf"[^\W_{''.join(_CJK_RANGES)}]+"])
)
"""Matches a word. In Chinese, Japanese and Korean, a change of script also ends a word."""


@lru_cache(maxsize=50_000)
def ocr_key(text: str) -> str:
    """Reduce a text to its letters and digits, merging those that OCR confuses (0/o, rn/m)."""
    return (
        fold_text(text.translate(_SYMBOL_LOOKALIKES))
        .replace(" ", "")
        .replace("rn", "m")
        .translate(_LOOKALIKES)
    )


@lru_cache(maxsize=50_000)
def shape_of(text: str, terms: Terms | None) -> str:
    """Return the key that "Tents $80, 3 Days Left" shares with "Tents $60, 2 Days Left"."""
    masked = lower_unaccented(without_amounts(text, terms))
    return ocr_key(_strip_vocabulary(masked, language_of(text), "countdowns"))


@lru_cache(maxsize=50_000)
def outline_of(text: str, terms: Terms | None) -> str:
    """Return a phrase's key without amounts, deadlines, years, ratings and counts."""
    return ocr_key(_strip_volatile_numbers(without_amounts(text, terms), language_of(text)))


@lru_cache(maxsize=50_000)
def sale_name(text: str, language: str) -> str:
    """Return the keys of the words that lead up to "sale": "spring" of "Shop the Spring Sale"."""
    words = lower_unaccented(text)
    sale = vocab_pattern(language, "sale").search(words)
    before = re.split(r"[,:;!?#]", words[: sale.end() if sale else 0])[-1]
    return " ".join(sorted(content_words(before, language)))


@lru_cache(maxsize=50_000)
def content_words(text: str, language: str = "") -> frozenset[str]:
    """Return the keys of a text's words, except stop words. "Now only # a month" has none."""
    language = language or language_of(text) or OTHER_LANGUAGES
    spaced = lower_unaccented(_LOST_SPACE_PATTERN.sub(" ", text))
    words = vocab_pattern(language, "per").sub("#", spaced)
    tokens = _WORD_PATTERN.findall(
        _strip_vocabulary(words, language, "countdowns", "stop_words", "discount_words")
    )
    return frozenset(
        ocr_key(_PLURAL_PATTERN.sub("", word) if word[1:].isalpha() else word) for word in tokens
    )


@lru_cache(maxsize=50_000)
def may_be_stop_words(text: str, language: str) -> bool:
    """Return whether correcting one letter leaves only stop words, as in "Startlng at #"."""
    corrections = (
        text[:index] + _OCR_CORRECTIONS[letter] + text[index + 1 :]
        for index, letter in enumerate(text)
        if letter in _OCR_CORRECTIONS
    )
    return any(not content_words(corrected, language) for corrected in corrections)


def is_message(text: str, language: str = "") -> bool:
    """Return whether a phrase addresses the reader or announces something, unlike a name."""
    words = lower_unaccented(text).strip()
    language = language or language_of(text) or OTHER_LANGUAGES
    return words.endswith(("?", "!")) or bool(vocab_pattern(language, "message").search(words))


def has_stop_word(text: str, language: str) -> bool:
    """Return whether a phrase contains a stop word of its language or of English."""
    return bool(
        vocab_pattern(language or OTHER_LANGUAGES, "stop_words").search(lower_unaccented(text))
    )


def ocr_word_keys(text: str) -> list[str]:
    """Return the key of each word."""
    return list(map(ocr_key, fold_text(text).split()))


def within_one_edit(first: str, second: str) -> bool:
    """Return whether two keys are equal or, unless both are short, one letter apart."""
    shorter, longer = sorted((len(first), len(second)))
    if longer - shorter > 1 or longer < _MIN_FUZZY_LENGTH:
        return first == second
    # The common prefix and the common suffix must together cover all letters but one.
    prefix = _shared_prefix_length(first, second)
    suffix = _shared_prefix_length(first[prefix:][::-1], second[prefix:][::-1])
    return prefix + suffix >= longer - 1


def digits_of(text: str, terms: Terms | None) -> str:
    """Return the digits of a phrase, except those of deadlines, years, ratings and counts."""
    language = language_of(text)
    for amount in _written_amounts(terms):
        # Wrap the amount in letters, so that it is not stripped as a year or a count.
        text = text.replace(amount, f" x{_NON_DIGIT_PATTERN.sub('', amount)}x ")
    return _NON_DIGIT_PATTERN.sub("", _strip_volatile_numbers(text, language))


def _shared_prefix_length(first: str, second: str) -> int:
    pairs = enumerate(zip(first, second, strict=False))
    return next((index for index, (a, b) in pairs if a != b), min(len(first), len(second)))


def without_amounts(text: str, terms: Terms | None) -> str:
    """Return a phrase with `#` for each amount, and for the numbers of a trial or a bundle."""
    if terms and terms.kind in {OfferKind.TRIAL, OfferKind.BUNDLE}:
        return re.sub(r"\d+", "#", text)
    for amount in _written_amounts(terms):
        text = text.replace(amount, "#")
    return text


def _written_amounts(terms: Terms | None) -> list[str]:
    """Return the amounts as they are written, the longest first."""
    amounts = [*(term.amount for term in terms.amounts), terms.former] if terms else []
    return sorted((amount.written for amount in amounts if amount), key=len, reverse=True)


def _strip_vocabulary(words: str, language: str, *parts: str) -> str:
    for part in parts:
        words = vocab_pattern(language, part).sub(" ", words)
    return words


def _strip_volatile_numbers(text: str, language: str) -> str:
    """Return a text without deadlines, years, ratings and counts."""
    return _strip_vocabulary(lower_unaccented(text), language, "countdowns", "running_numbers")
