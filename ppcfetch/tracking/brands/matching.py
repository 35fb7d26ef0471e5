"""Find brand words as search does, and also with look-alike letters or inside a domain.

Which letters look alike comes from Unicode's confusables (UTS #39), through confusable-homoglyphs.
"""

import re
import unicodedata
from collections.abc import Iterable
from contextlib import suppress
from functools import lru_cache, partial

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.text.comparing.letters import GAP, LETTER, MARK, UNSPACED, readings
from ppcfetch.text.comparing.terms import Alike, Spelling, Term
from ppcfetch.words import _, plain

MAX_WORDS = 10
MIN_LETTERS, MAX_LENGTH = 2, 60
DISTINCTIVE = 6
"""From this many letters on, a word hardly turns up by chance inside another, or with l for i."""
MIN_PREFIX = 4
"""Letters that a word needs to be recognised at the start of a domain."""

_RUN = re.compile(f"(?:{LETTER}|{UNSPACED}{MARK}*)+")
_SEPARATORS = re.compile("[,;\r\n\u3001\uff0c]")

_DIGITS = {"i": "1", "l": "1", "o": "0"}
_SWAPS = {"i": "l", "l": "[Ii]", "m": "rn", "w": "vv|VV"}
_ODD_SWAPS = {"i": "l(?=[A-Z])|(?<=[A-Z]{2})l", "l": "(?<=[a-z])I|(?<=[A-Z])I(?=[a-z])"}
"""In short words only the wrong case gives a swap away: Mail is not Mall, but MaIl is."""


def parse_words(typed: str) -> list[str]:
    """Return the words or phrases between commas, each once. Raises: NotAllowedNow."""
    given = [" ".join(one.split()) for one in _SEPARATORS.split(typed) if one.strip()]
    if not given:
        raise NotAllowedNow(_("Enter at least one brand word, such as the name of your company."))
    if len(given) > MAX_WORDS:
        raise NotAllowedNow(_("An alert can have at most {} brand words.").format(MAX_WORDS))
    words: dict[str, str] = {}
    for word in given:
        if len(word) > MAX_LENGTH or len(normalise(word)) > MAX_LENGTH:
            sentence = _("“{}” is longer than {} characters. Put commas between brand words.")
            raise NotAllowedNow(sentence.format(plain(word, 30), MAX_LENGTH))
        if len("".join(parts_of(word))) < MIN_LETTERS:
            sentence = _("“{}” is too short: a brand word needs {} letters or digits.")
            raise NotAllowedNow(sentence.format(plain(word), MIN_LETTERS))
        words.setdefault(" ".join(parts_of(word)), plain(word).strip('"“”'))
    return list(words.values())


def normalise(text: str) -> str:
    """Return text without accents and styled letters. Case stays: it decides what looks alike."""
    return readings(text)[0]


def parts_of(word: str) -> list[str]:
    """Return the runs of letters and digits in a brand word, in lower case."""
    return _RUN.findall(normalise(word).replace(GAP, "").lower())


def says(text: str, word: str) -> bool:
    """Return whether a text has a brand word as a whole word."""
    return is_in_readings(readings(text), word)


def is_in_readings(of_text: Iterable[str], word: str) -> bool:
    """Do as `says` with a text's `readings`, which can be kept to look for many words."""
    piece = _longest_part(word)
    return any(piece.search(one) and _in_text(word).search(one) for one in of_text)


def is_named(domain: DomainName, word: str) -> bool:
    """Return whether a domain has a brand word before its ending, also run together with others."""
    label = domain.name.partition(".")[0]
    if label.startswith("xn--"):  # `DomainName.unicode` leaves just the deceptive ones encoded.
        label = label[4:].encode().decode("punycode", "replace")
    piece = _longest_part(word)
    return any(piece.search(one) and _in_domain(word).search(one) for one in readings(label))


@lru_cache(maxsize=50_000)
def _longest_part(word: str) -> re.Pattern[str]:
    """Return a piece of the other patterns that rules out most texts, and compiles far quicker."""
    return _either(
        Spelling((max(one.parts, key=len),)).pattern(_letters_of(one), starts=False, ends=False)
        for one in Term(word).spellings
    )


@lru_cache(maxsize=10_000)
def _in_text(word: str) -> re.Pattern[str]:
    return _either(map(_whole_word, Term(word).spellings))


@lru_cache(maxsize=50_000)
def _in_domain(word: str) -> re.Pattern[str]:
    return _either(
        _whole_word(one)
        if one.letters < MIN_PREFIX
        else one.pattern(_letters_of(one), starts=one.letters < DISTINCTIVE, ends=False)
        for one in Term(word).spellings
    )


def _whole_word(spelling: Spelling) -> str:
    no_number = "" if spelling.parts[0].isdecimal() else r"(?![0-9]+\b)"
    return no_number + spelling.pattern(_letters_of(spelling))


def _either(patterns: Iterable[str]) -> re.Pattern[str]:
    return re.compile("|".join(patterns) or "(?!)")


def _letters_of(spelling: Spelling) -> Alike:
    return partial(_written, is_long=spelling.letters >= DISTINCTIVE)


def _written(letter: str, *, is_long: bool) -> str:
    """Return a pattern for all ways to write a letter."""
    swaps = _SWAPS if is_long else _ODD_SWAPS
    return f"(?:{_alike(letter)}|{swaps[letter]})" if letter in swaps else _alike(letter)


@lru_cache(maxsize=2_000)
def _alike(letter: str) -> str:
    """Return the class of characters that look like a letter in either case."""
    # The last is its form at the end of a word, which differs for sigma.
    own = {letter, letter.upper()[0], f"A{letter.upper()}".lower()[1]}
    # The table links each character with one prototype, which links to all the others.
    found = _confusables(own | _confusables(own))
    with suppress(KeyError):
        found.add(unicodedata.lookup(f"LATIN LETTER SMALL CAPITAL {letter.upper()}"))
    others = {one for one in found if one.isalnum() and not (one.isascii() and letter.isascii())}
    return f"[{''.join(sorted(own | others))}{_DIGITS.get(letter, '')}]"


def _confusables(letters: set[str]) -> set[str]:
    from confusable_homoglyphs.confusables import is_confusable  # noqa: PLC0415 - a large table

    found = is_confusable("".join(letters), greedy=True) or ()
    glyphs = {normalise(glyph["c"]).strip(GAP) for one in found for glyph in one["homoglyphs"]}
    return {glyph for glyph in glyphs if len(glyph) == 1}
