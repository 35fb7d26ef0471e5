"""Find brand words in text, whatever their case, accents or look-alike letters.

Which letters look alike comes from Unicode's confusables (UTS #39), through confusable-homoglyphs.
"""

import re
import unicodedata
from contextlib import suppress
from functools import lru_cache

from ppcfetch.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.words import _, plain

MAX_WORDS = 10
MIN_LETTERS, MAX_LENGTH = 2, 60
DISTINCTIVE = 6
"""From this many letters on, a word hardly turns up by chance inside another, or with l for i."""
MIN_PREFIX = 4
"""Letters that a word needs to be recognised at the start of a domain."""

_SPELLED_OUT = str.maketrans(
    dict(zip("łŁøØđĐ\u02bc\u2019", "lLoOdD''", strict=True))
    | {"æ": "ae", "Æ": "AE", "œ": "oe", "Œ": "OE", "ß": "ss", "ẞ": "SS"}
    | dict.fromkeys("™℠¹²³", " ")  # They would become part of the word before them.
)
_ACCENTS = re.compile(
    "[\u0300-\u036f\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\u0591-\u05bd\u064b-\u065f]"
)
_INVISIBLE = re.compile(
    "[\xad\u061c\u0640\u115f\u1160\u180b-\u180f\u200b-\u200f\u202a-\u202e\u2060-\u206f"
    "\ufe00-\ufe0f\ufeff\U000e0000-\U000e0fff]"
)
_GAP = "\u200b"
"""Stands for anything invisible, which may hide in a word or separate two."""
_UNSPACED = (
    "\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff\u3041-\u30fa\u30fc-\u30ff\u3400-\u9fff\uac00-\ud7af"
    "\U00020000-\U0003ffff"
)
"""Scripts that show no end of a word: Thai, Lao, Burmese, Khmer, Japanese, Chinese and Korean."""
_LETTER = f"(?:[^\\W_{_UNSPACED}]|[\u0900-\u0963\u0966-\u0dff])"
"""Of any other script. Indic vowel signs are no letters for `re`."""
_PART = re.compile(f"(?:{_LETTER}|[{_UNSPACED}])+")
_BETWEEN = f"(?:(?!{_PART.pattern})[\\W_])*+"
"""Separates the words of a phrase. It takes no letter and gives nothing back, so it stays fast."""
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
    if text.isascii():
        return text
    letters = _ACCENTS.sub("", unicodedata.normalize("NFKD", text.translate(_SPELLED_OUT)))
    return unicodedata.normalize("NFC", _INVISIBLE.sub(_GAP, letters))


def parts_of(word: str) -> list[str]:
    """Return the runs of letters and digits in a brand word, in lower case."""
    return _PART.findall(normalise(word).replace(_GAP, "").lower())


def says(text: str, word: str) -> bool:
    """Return whether a text has a brand word as a whole word."""
    text = _normalised(text)
    return bool(_longest_part(word).search(text) and _in_text(word).search(text))


def is_named(domain: DomainName, word: str) -> bool:
    """Return whether a domain has a brand word before its ending, also run together with others."""
    label = domain.name.partition(".")[0]
    if label.startswith("xn--"):  # `DomainName.unicode` leaves just the deceptive ones encoded.
        label = label[4:].encode().decode("punycode", "replace")
    return bool(_in_domain(word).search(_normalised(label)))


_normalised = lru_cache(maxsize=256)(normalise)


@lru_cache(maxsize=50_000)
def _longest_part(word: str) -> re.Pattern[str]:
    """Return a piece of `_in_text` that rules out most texts, and is far quicker to compile."""
    parts = parts_of(word)
    is_long = len("".join(parts)) >= DISTINCTIVE
    return re.compile(_spelling(max(parts, key=len), f"{_GAP}*", is_long=is_long))


@lru_cache(maxsize=10_000)
def _in_text(word: str) -> re.Pattern[str]:
    parts = parts_of(word)
    is_long = len("".join(parts)) >= DISTINCTIVE
    phrase = _BETWEEN.join(_spelling(part, f"{_GAP}*", is_long=is_long) for part in parts)
    start = f"(?<!{_LETTER})" if re.match(_LETTER, parts[0]) else ""
    end = f"(?!{_LETTER})" if re.match(_LETTER, parts[-1][-1]) else ""
    no_number = "" if parts[0].isdecimal() else r"(?![0-9]+\b)"
    return re.compile(start + no_number + phrase + end)


@lru_cache(maxsize=50_000)
def _in_domain(word: str) -> re.Pattern[str]:
    letters = "".join(parts_of(word))
    if len(letters) < MIN_PREFIX:
        return _in_text(word)
    is_long = len(letters) >= DISTINCTIVE
    start = "" if is_long else f"(?<!{_LETTER})"
    return re.compile(start + _spelling(letters, "-*", is_long=is_long))


def _spelling(letters: str, gap: str, *, is_long: bool) -> str:
    """Return a pattern for all ways to write these letters."""
    swaps = _SWAPS if is_long else _ODD_SWAPS
    each = [f"(?:{_alike(one)}|{swaps[one]})" if one in swaps else _alike(one) for one in letters]
    if letters[1:].endswith("s"):
        each[-1] = f"'?{each[-1]}"
    return gap.join(each)


@lru_cache(maxsize=2_000)
def _alike(letter: str) -> str:
    """Return the class of characters that look like a letter in either case."""
    own = {letter, letter.upper()[0], letter.upper().lower()[0]}
    # The table links each character with one prototype, which links to all the others.
    found = _confusables(own | _confusables(own))
    with suppress(KeyError):
        found.add(unicodedata.lookup(f"LATIN LETTER SMALL CAPITAL {letter.upper()}"))
    others = {one for one in found if one.isalnum() and not (one.isascii() and letter.isascii())}
    return f"[{''.join(sorted(own | others))}{_DIGITS.get(letter, '')}]"


def _confusables(letters: set[str]) -> set[str]:
    from confusable_homoglyphs.confusables import is_confusable  # noqa: PLC0415 - a large table

    found = is_confusable("".join(letters), greedy=True) or ()
    glyphs = {normalise(glyph["c"]).strip(_GAP) for one in found for glyph in one["homoglyphs"]}
    return {glyph for glyph in glyphs if len(glyph) == 1}
