"""Parse the words of a brand alert, and match them in the text of ads and in domain names.

Impostors disguise a brand with look-alike characters, so "0ak" must match "Oak". Each brand word
therefore becomes a regex with a class of look-alikes per letter, taken from Unicode's confusables
(UTS #39). Otherwise words match as in the site's search, which supplies their `Spelling` variants.
A text is searched in all its `normalised_forms`: "Bär" as both "Bar" and "Baer".
"""

import re
import unicodedata
from collections.abc import Iterable
from contextlib import suppress
from functools import lru_cache, partial

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.text.comparing.letters import (
    LETTER,
    UNSPACED,
    VOWEL_MARK,
    ZERO_WIDTH,
    normalised_forms,
)
from ppcfetch.text.comparing.terms import LetterRegex, SearchTerm, Spelling

MAX_WORDS = 10
MIN_LETTERS = 2
MAX_LENGTH = 60
DISTINCTIVE_LENGTH = 6
"""A word with this many letters rarely matches by chance, inside another word or with l for i."""
MIN_PREFIX_LENGTH = 4
"""A word needs this many letters to match as a prefix in a domain: "fern" in `fernshop.example`."""

_WORD_PART_PATTERN = re.compile(f"(?:{LETTER}|{UNSPACED}{VOWEL_MARK}*)+")
_SEPARATOR_PATTERN = re.compile("[,;\r\n\u3001\uff0c]")

_LOOK_ALIKE_DIGITS = {"i": "1", "l": "1", "o": "0"}
_LONG_WORD_SWAPS = {"i": "l", "l": "[Ii]", "m": "rn", "w": "vv|VV"}
_SHORT_WORD_SWAPS = {
    # A small l passes for a capital I before a capital, or after two capitals.
    "i": "l(?=[A-Z])|(?<=[A-Z]{2})l",
    # A capital I passes for a small l after a small letter, or between a capital and a small one.
    "l": "(?<=[a-z])I|(?<=[A-Z])I(?=[a-z])",
}
"""In short words, i and l swap only in an odd case: "Mall" matches "MaIl", but not "Mail"."""


def parse_words(typed: str) -> list[str]:
    """Split comma-separated input into distinct brand words or phrases. Raises: NotAllowedNow."""
    entries = [
        " ".join(entry.split()) for entry in _SEPARATOR_PATTERN.split(typed) if entry.strip()
    ]
    if not entries:
        raise NotAllowedNow(_("Enter at least one brand word, such as the name of your company."))
    if len(entries) > MAX_WORDS:
        raise NotAllowedNow(_("An alert can have at most {} brand words.").format(MAX_WORDS))
    words: dict[str, str] = {}
    for word in entries:
        if len(word) > MAX_LENGTH or len(normalise(word)) > MAX_LENGTH:
            message = _("“{}” is longer than {} characters. Put commas between brand words.")
            raise NotAllowedNow(message.format(sanitise_text(word, 30), MAX_LENGTH))
        if count_letters(word) < MIN_LETTERS:
            message = _("“{}” is too short: a brand word needs {} letters or digits.")
            raise NotAllowedNow(message.format(sanitise_text(word), MIN_LETTERS))
        words.setdefault(" ".join(brand_word_parts(word)), sanitise_text(word).strip('"“”'))
    return list(words.values())


def normalise(text: str) -> str:
    """Return text without accents and styled letters. Case stays: it decides what looks alike."""
    return normalised_forms(text)[0]


def brand_word_parts(word: str) -> list[str]:
    """Split a brand word into runs of letters and digits: "Fern-Hill" gives "fern" and "hill"."""
    return _WORD_PART_PATTERN.findall(normalise(word).replace(ZERO_WIDTH, "").lower())


def count_letters(word: str) -> int:
    """Return the number of letters and digits in a brand word."""
    return len("".join(brand_word_parts(word)))


def has_brand_word(text: str, word: str) -> bool:
    """Return whether a text contains a brand word as a whole word."""
    return has_brand_word_in_forms(normalised_forms(text), word)


def has_brand_word_in_forms(forms: Iterable[str], word: str) -> bool:
    """Like `has_brand_word`, but take a text's `normalised_forms`, to reuse them for many words."""
    prefilter = _prefilter_pattern(word)
    return any(prefilter.search(form) and _text_pattern(word).search(form) for form in forms)


def domain_has_word(domain: DomainName, word: str) -> bool:
    """Return whether a domain's first label contains a brand word, even joined to other words."""
    label = domain.name.partition(".")[0]
    if label.startswith("xn--"):  # `DomainName.unicode` would leave deceptive labels encoded.
        label = label.removeprefix("xn--").encode().decode("punycode", "replace")
    prefilter = _prefilter_pattern(word)
    return any(
        prefilter.search(form) and _domain_pattern(word).search(form)
        for form in normalised_forms(label)
    )


@lru_cache(maxsize=50_000)
def _prefilter_pattern(word: str) -> re.Pattern[str]:
    """Match only the word's longest part, which rules out most texts and compiles far faster."""
    patterns = []
    for spelling in SearchTerm(word).spellings:
        longest_part = Spelling((max(spelling.parts, key=len),))
        patterns.append(longest_part.pattern(_letter_expander(spelling), starts=False, ends=False))
    return _compile_any(patterns)


@lru_cache(maxsize=10_000)
def _text_pattern(word: str) -> re.Pattern[str]:
    return _compile_any(map(_whole_word_pattern, SearchTerm(word).spellings))


@lru_cache(maxsize=50_000)
def _domain_pattern(word: str) -> re.Pattern[str]:
    """Match a short word only as a whole, a longer one as a prefix, a distinctive one anywhere.

    `starts` and `ends` say whether the match needs a word boundary on that side.
    """
    patterns = []
    for spelling in SearchTerm(word).spellings:
        if spelling.letters < MIN_PREFIX_LENGTH:
            patterns.append(_whole_word_pattern(spelling))
        elif spelling.letters < DISTINCTIVE_LENGTH:
            patterns.append(spelling.pattern(_letter_expander(spelling), starts=True, ends=False))
        else:
            patterns.append(spelling.pattern(_letter_expander(spelling), starts=False, ends=False))
    return _compile_any(patterns)


def _whole_word_pattern(spelling: Spelling) -> str:
    pattern = spelling.pattern(_letter_expander(spelling))
    if spelling.parts[0].isdecimal():
        return pattern
    # A plain number is not a disguised word: "101" must not match "lol".
    return r"(?![0-9]+\b)" + pattern


def _compile_any(patterns: Iterable[str]) -> re.Pattern[str]:
    # `(?!)` never matches, whereas an empty pattern always would.
    return re.compile("|".join(patterns) or "(?!)")


def _letter_expander(spelling: Spelling) -> LetterRegex:
    """Return a function that maps each letter of the spelling to a pattern of its disguises."""
    return partial(_letter_pattern, is_long=spelling.letters >= DISTINCTIVE_LENGTH)


def _letter_pattern(letter: str, *, is_long: bool) -> str:
    """Return a pattern for all ways to write a letter."""
    swaps = _LONG_WORD_SWAPS if is_long else _SHORT_WORD_SWAPS
    look_alikes = _look_alike_class(letter)
    if letter in swaps:
        return f"(?:{look_alikes}|{swaps[letter]})"
    return look_alikes


@lru_cache(maxsize=2_000)
def _look_alike_class(letter: str) -> str:
    """Return a regex class of the characters that look like a letter, in upper or lower case."""
    # Greek sigma has a special form at the end of a word, which `lower` gives after any letter.
    final_form = f"A{letter.upper()}".lower()[1]
    cases = {letter, letter.upper()[0], final_form}
    # Look up twice: the table links a character to a prototype, which links to all the others.
    glyphs = _confusables(cases | _confusables(cases))
    with suppress(KeyError):
        glyphs.add(unicodedata.lookup(f"LATIN LETTER SMALL CAPITAL {letter.upper()}"))
    look_alikes = {glyph for glyph in glyphs if glyph.isalnum()}
    if letter.isascii():
        # The swap tables decide when one ASCII letter passes for another.
        look_alikes = {glyph for glyph in look_alikes if not glyph.isascii()}
    characters = "".join(sorted(cases | look_alikes))
    digit = _LOOK_ALIKE_DIGITS.get(letter, "")
    return f"[{characters}{digit}]"


def _confusables(letters: set[str]) -> set[str]:
    from confusable_homoglyphs.confusables import is_confusable  # noqa: PLC0415 - a large table

    entries = is_confusable("".join(letters), greedy=True) or ()
    glyphs = {
        normalise(glyph["c"]).strip(ZERO_WIDTH)
        for entry in entries
        for glyph in entry["homoglyphs"]
    }
    return {glyph for glyph in glyphs if len(glyph) == 1}
