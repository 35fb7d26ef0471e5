"""Which letters count as the same, and where words begin and end.

A *reading* of a text has no accents, styled letters, regional forms or stretching, and keeps its
case. A text with umlauts has a second one, in which they are written out.
"""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from functools import lru_cache

GAP = "\u200b"
"""Stands for anything invisible, which may hide in a word or separate two."""
TIGHT = f"[{GAP}-]*"
"""What may stand between two letters of one word. In a reading, most apostrophes are hyphens."""

MARK = (
    "[\u0e31\u0e34-\u0e3a\u0e47-\u0e4e\u0eb1\u0eb4-\u0ebc\u0ec8-\u0ece\u102b-\u103e\u17b4-\u17d3"
    "\u3099\u309a]"
)
"""Vowels and tones that change the letter before them, in the scripts of `UNSPACED`."""
_UNSPACED = (
    "\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff\u3005-\u3007\u3041-\u30ff\u3400-\u9fff\uac00-\ud7af"
    "\U00020000-\U0003ffff"
)
UNSPACED = f"(?=\\w)[{_UNSPACED}]"
"""A letter of a script that shows no end of a word: Thai, Lao, Burmese, Khmer, Japanese, Chinese
and Korean."""
IN_WORD = "\\w\u0900-\u0963\u0966-\u0dff\u0f71-\u0fbc"
"""Letters and digits, for a character class. Indic and Tibetan vowel signs are none for `re`."""
LETTER = f"(?:(?![{_UNSPACED}])[{IN_WORD}])"
"""One of any other script. A reading has a space where the two kinds meet, so that patterns for
terms do without these two classes, which take milliseconds to compile."""
PART = re.compile(f"{LETTER}+|(?:{UNSPACED}{MARK}*)+")
"""Letters of one kind of script that stand together."""
SYLLABLE = re.compile(f"{UNSPACED}{MARK}*")

_REGIONAL = {
    "\N{ARABIC LETTER YEH}": "\u06cc\u0649\u06d2\u06d0",  # Persian, Egyptian, Urdu, Pashto
    "\N{ARABIC LETTER KAF}": "\u06a9\u06aa",  # Persian, Sindhi
    "\N{ARABIC LETTER HEH}": "\u06c1\u06be\u06d5\u0629\u06c3",  # Urdu, Kurdish, and with dots
    "\N{ARABIC LETTER ALEF}": "\u0671",
    "d": "\N{LATIN SMALL LETTER ETH}",  # typed for đ
    "D": "\N{LATIN CAPITAL LETTER ETH}",
    "\N{LATIN SMALL LETTER SCHWA}": "\N{LATIN SMALL LETTER TURNED E}",
}
"""For a letter, the forms that keyboards of other regions have in its place."""
_DIGITS = {
    digit: str(unicodedata.decimal(digit))
    for digit in filter(str.isdecimal, map(chr, range(0x600, 0x2000)))
}
"""Arabic, Persian, Indic, Thai and other digits."""

_REPLACED = str.maketrans(
    dict(zip("łŁđĐı", "lLdDi", strict=True))
    | {"æ": "ae", "Æ": "AE", "œ": "oe", "Œ": "OE", "ß": "ss", "ẞ": "SS"}
    | {chr(old): chr(old).casefold() for old in range(0x1C80, 0x1C89)}  # forms of Cyrillic letters
    | dict.fromkeys("`\xb4\u02bc\u2018\u2019", "'")
    | dict.fromkeys("\u2010\u2011", "-")
    | dict.fromkeys("™℠¹²³", " ")  # They would become part of the word before them.
    | {"\N{ARABIC TATWEEL}": ""}
    | {form: letter for letter, forms in _REGIONAL.items() for form in forms}
    | _DIGITS
)
_IS_PLAIN = re.compile(r"[a-zA-Z0-9 .,!?%$&|:/]*")
_WRITTEN_OUT = re.compile("(?<=[aouAOU])\u0308|(?<=[aA])\u030a|(?<=[øØ])")
_ACCENTS = re.compile(
    "[\u0300-\u036f\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff"
    "\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u064b-\u065f\u0670]"
)
_HAS_UNSPACED = re.compile(f"[{_UNSPACED}]")
_SCRIPTS_MEET = re.compile(f"(?<={LETTER})(?={UNSPACED})|(?<=[{_UNSPACED}])(?={LETTER})")
_INVISIBLE = re.compile(
    "[\xad\u061c\u115f\u1160\u180b-\u180f\u200b-\u200f\u202a-\u202e\u2060-\u206f"
    "\ufe00-\ufe0f\ufeff\U000e0000-\U000e0fff]"
)
_APOSTROPHE = re.compile(r"'(?!(?:ll|re|d)\b)", re.IGNORECASE)
"""Not that of she'll or we're, which would become other words."""
_RANGE = re.compile(r"(?<=\d)-(?=\d)")
"""10-20 is not 1020."""
_JOINS_LETTER = re.compile("[\u1161-\u11ff\u314f-\u3163\uff9e\uff9f]")
"""Beside marks, what forms one character with the one before: Korean vowels, narrow voicing."""
_FILLED_IN = "price|rating|reviews|distance|open|hours|category|dynamically generated[^<>]{0,60}"
_PLACEHOLDER = re.compile(rf"[<\[](?:(?:{_FILLED_IN})[ ()]*){{1,4}}[>\]]", re.IGNORECASE)
"""What Google fills in when it shows an ad, such as ``<Rating (Reviews)>`` or ``[Price]``."""


@lru_cache(maxsize=256)
def readings(text: str) -> Sequence[str]:
    """Return the plain reading of a text, and that with umlauts written out if it has any."""
    if _IS_PLAIN.fullmatch(text):
        return (text,)
    text = _without_placeholders(text)
    ways = (False,) if text.isascii() else (False, True)
    found = dict.fromkeys(_joints(_letters(text, written_out=way)) for way in ways)
    return tuple(_SCRIPTS_MEET.sub(" ", one) if _HAS_UNSPACED.search(one) else one for one in found)


def traced_readings(text: str) -> Iterator[tuple[str, Sequence[tuple[int, int]]]]:
    """Yield the readings in lower case, with the span of the text that each character is from."""
    text = _without_placeholders(text)
    starts = [place for place, letter in enumerate(text) if not (place and _is_attached(letter))]
    spans = list(zip(starts, [*starts[1:], len(text)], strict=False))
    for way in (False,) if text.isascii() else (False, True):
        pieces = [_letters(text[begin:end], written_out=way).casefold() for begin, end in spans]
        origins = [span for span, piece in zip(spans, pieces, strict=True) for _letter in piece]
        reading = _joints("".join(pieces))
        for place in reversed([found.start() for found in _SCRIPTS_MEET.finditer(reading)]):
            origins.insert(place, origins[place])
        yield _SCRIPTS_MEET.sub(" ", reading), origins


def _letters(text: str, *, written_out: bool) -> str:
    if text.isascii():
        return text.replace("`", "'")
    apart = unicodedata.normalize("NFKD", text.translate(_REPLACED)).translate(_REPLACED)
    if written_out:
        apart = _WRITTEN_OUT.sub(lambda mark: "a" if mark[0] == "\u030a" else "e", apart)
    plain = _ACCENTS.sub("", apart).replace("ø", "o").replace("Ø", "O")
    return unicodedata.normalize("NFC", _INVISIBLE.sub(GAP, plain))


def _joints(letters: str) -> str:
    """Return a text of the same length in which only hyphens and gaps may be inside a word."""
    return _RANGE.sub("/", _APOSTROPHE.sub("-", letters.replace("_", " ")))


def _without_placeholders(text: str) -> str:
    return _PLACEHOLDER.sub(lambda found: " " * len(found[0]), text)


def _is_attached(letter: str) -> bool:
    return unicodedata.category(letter)[0] == "M" or bool(_JOINS_LETTER.match(letter))
