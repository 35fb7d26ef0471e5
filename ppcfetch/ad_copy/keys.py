"""Reduce a phrase to a key, so that it is recognised when it is misread or slightly changed.

A competitor's ad says "3 Days Left" today and "2 Days Left" tomorrow, and OCR may read "Tents" as
"Tenfs". Neither is news. Each of these functions ignores more than the one before it:

- `ocr_key` ignores case, spaces, punctuation and look-alike letters.
- `shape_of` also ignores an offer's amounts, and deadlines.
- `outline_of` also ignores numbers that drift: years, ratings and counts.

`terms` are a phrase's parsed offer, if any. Names such as "countdowns" refer to lists of
expressions in `ppcfetch.text.languages`; `OTHER_LANGUAGES` has the lists for unsupported languages.
"""

import re
from functools import lru_cache

from ppcfetch.text.folding import fold_text
from ppcfetch.text.languages import language_of
from ppcfetch.text.languages.loader import OTHER_LANGUAGES, lower_unaccented, vocab_pattern
from ppcfetch.text.prices.terms import OfferKind, Terms

_SYMBOL_LOOKALIKES = str.maketrans({"$": "s", "£": "e", "€": "e", "™": ""})
_LOOKALIKES = str.maketrans({"a": "o", "0": "o", "i": "l", "1": "l", "c": "e", "5": "s", "f": "t"})
"""Merges the characters that OCR confuses. Keys are only compared, and need not be readable."""
_OCR_CORRECTIONS = {"l": "i", "I": "l", "1": "l", "0": "o", "o": "a", "c": "e", "f": "t"}
"""Maps a character in OCR output to the letter that it may really be."""
_NON_DIGIT_PATTERN = re.compile(r"\D")
_LOST_SPACE_PATTERN = re.compile(r"(?<=[a-z]{2})(?=[A-Z])")
"""Matches the place of the missing space in "FreeDelivery"."""
_PLURAL_PATTERN = re.compile(r"(?<=tch|.sh)es$|s$")
"""Matches the plural ending of "watches", "brushes" or "tents"."""
_MIN_FUZZY_LENGTH = 6
"""Keys shorter than this must match exactly."""
_HIRAGANA = "\u3041-\u309f"
_KATAKANA = "\u30a1-\u30fa\u30fc"
_HAN = "\u3400-\u9fff"
_HANGUL = "\uac00-\ud7af"
_WORD_PATTERN = re.compile(
    f"[{_HIRAGANA}]+|[{_KATAKANA}]+|[{_HAN}]+|[{_HANGUL}]+"
    rf"|[^\W_{_HIRAGANA}{_KATAKANA}{_HAN}{_HANGUL}]+"  # Letters and digits of all other scripts.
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
    if sale is None:
        return ""
    last_clause = re.split(r"[,:;!?#]", words[: sale.end()])[-1]
    return " ".join(sorted(content_words(last_clause, language)))


@lru_cache(maxsize=50_000)
def content_words(text: str, language: str = "") -> frozenset[str]:
    """Return the keys of a text's words, except stop words. "Now only # a month" has none."""
    language = _known_or_detected(language, text)
    text = lower_unaccented(_LOST_SPACE_PATTERN.sub(" ", text))
    # A period or a unit, such as "a month", belongs to the amount and names no product.
    text = vocab_pattern(language, "per").sub("#", text)
    text = _strip_vocabulary(text, language, "countdowns", "stop_words", "discount_words")
    return frozenset(ocr_key(_singular(word)) for word in _WORD_PATTERN.findall(text))


def _singular(word: str) -> str:
    # Leave a model's name such as "a52s" alone. A digit at the start may be a misread letter.
    if not word[1:].isalpha():
        return word
    return _PLURAL_PATTERN.sub("", word)


def _known_or_detected(language: str, text: str) -> str:
    return language or language_of(text) or OTHER_LANGUAGES


@lru_cache(maxsize=50_000)
def may_be_stop_words(text: str, language: str) -> bool:
    """Return whether correcting one letter leaves only stop words, as in "Startlng at #"."""
    for index, letter in enumerate(text):
        if letter not in _OCR_CORRECTIONS:
            continue
        corrected = text[:index] + _OCR_CORRECTIONS[letter] + text[index + 1 :]
        if not content_words(corrected, language):
            return True
    return False


def is_message(text: str, language: str = "") -> bool:
    """Return whether a phrase addresses the reader or announces something, unlike a name."""
    words = lower_unaccented(text).strip()
    language = _known_or_detected(language, text)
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
    for index, (first_letter, second_letter) in enumerate(zip(first, second, strict=False)):
        if first_letter != second_letter:
            return index
    return min(len(first), len(second))


def without_amounts(text: str, terms: Terms | None) -> str:
    """Return a phrase with `#` for each amount, and for the numbers of a trial or a bundle."""
    if terms and terms.kind in {OfferKind.TRIAL, OfferKind.BUNDLE}:
        return re.sub(r"\d+", "#", text)
    for amount in _written_amounts(terms):
        text = text.replace(amount, "#")
    return text


def _written_amounts(terms: Terms | None) -> list[str]:
    """Return the amounts as they are written, longest first, so that "$80" goes before "$8"."""
    if not terms:
        return []
    amounts = [term.amount.written for term in terms.amounts]
    if terms.former:
        amounts.append(terms.former.written)
    return sorted(amounts, key=len, reverse=True)


def _strip_vocabulary(words: str, language: str, *list_names: str) -> str:
    for list_name in list_names:
        words = vocab_pattern(language, list_name).sub(" ", words)
    return words


def _strip_volatile_numbers(text: str, language: str) -> str:
    return _strip_vocabulary(lower_unaccented(text), language, "countdowns", "running_numbers")
