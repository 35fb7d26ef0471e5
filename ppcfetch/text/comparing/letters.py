"""Normalise text, so that search and brand alerts find a word however it is written.

Somebody watches the brand "Möwe". Ads may write it as "Mowe" or "Moewe", in styled letters, or with
an invisible character inside. A text's *normalised form* keeps its case, but loses accents, styled
letters, regional letter forms and Arabic stretching. A text with umlauts has a second form, in
which they are *written out*: "Möwe" gives "Mowe" and "Moewe".

The patterns here also define what a word is, including in *unspaced* scripts such as Thai.
"""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import pairwise

ZERO_WIDTH = "\u200b"
"""Replaces every invisible character, which may be inside a word or between two words."""
WORD_JOINERS = f"[{ZERO_WIDTH}-]*"
"""Matches what may separate two letters of one word. Most apostrophes normalise to hyphens."""

VOWEL_MARK = (
    "["
    "\u0e31\u0e34-\u0e3a\u0e47-\u0e4e"  # Thai
    "\u0eb1\u0eb4-\u0ebc\u0ec8-\u0ece"  # Lao
    "\u102b-\u103e"  # Burmese
    "\u17b4-\u17d3"  # Khmer
    "\u3099\u309a"  # Japanese
    "]"
)
"""Matches a vowel or tone mark that modifies the preceding letter, in scripts without spaces."""
_UNSPACED_RANGES = (
    "\u0e00-\u0eff"  # Thai and Lao
    "\u1000-\u109f"  # Burmese
    "\u1780-\u17ff"  # Khmer
    "\u3005-\u3007\u3041-\u30ff"  # Japanese
    "\u3400-\u9fff"  # Chinese
    "\uac00-\ud7af"  # Korean
    "\U00020000-\U0003ffff"  # rare Chinese characters
)
UNSPACED = f"(?=\\w)[{_UNSPACED_RANGES}]"
"""Matches a letter of a script without word boundaries."""
WORD_CHARS = "\\w\u0900-\u0963\u0966-\u0dff\u0f71-\u0fbc"
"""Word characters for a character class, plus the Indic and Tibetan vowels that `re` omits."""
LETTER = f"(?:(?![{_UNSPACED_RANGES}])[{WORD_CHARS}])"
"""Matches a word character of any other script. Like `UNSPACED`, it is slow to compile. So that
search patterns need neither, normalisation inserts a space where the two kinds of script meet."""
LETTER_RUN_PATTERN = re.compile(f"{LETTER}+|(?:{UNSPACED}{VOWEL_MARK}*)+")
"""Matches a word, or a run of letters in a script without spaces."""
SYLLABLE = re.compile(f"{UNSPACED}{VOWEL_MARK}*")

_REGIONAL_VARIANTS = {
    "\N{ARABIC LETTER YEH}": "\u06cc\u0649\u06d2\u06d0",  # Persian, Egyptian, Urdu, Pashto
    "\N{ARABIC LETTER KAF}": "\u06a9\u06aa",  # Persian, Sindhi
    "\N{ARABIC LETTER HEH}": "\u06c1\u06be\u06d5\u0629\u06c3",  # Urdu, Kurdish, and with dots
    "\N{ARABIC LETTER ALEF}": "\u0671",
    "d": "\N{LATIN SMALL LETTER ETH}",  # typed for đ
    "D": "\N{LATIN CAPITAL LETTER ETH}",
    "\N{LATIN SMALL LETTER SCHWA}": "\N{LATIN SMALL LETTER TURNED E}",
}
"""Maps a letter to the variants that keyboards of other regions produce for it."""
_TO_ASCII_DIGITS = {
    digit: str(unicodedata.decimal(digit))
    for digit in filter(str.isdecimal, map(chr, range(0x600, 0x2000)))
}
"""Maps Arabic, Persian, Indic, Thai and other digits to 0-9."""

_REPLACEMENTS = str.maketrans(
    dict(zip("łŁđĐı", "lLdDi", strict=True))
    | {"æ": "ae", "Æ": "AE", "œ": "oe", "Œ": "OE", "ß": "ss", "ẞ": "SS"}
    | {chr(old): chr(old).casefold() for old in range(0x1C80, 0x1C89)}  # forms of Cyrillic letters
    | dict.fromkeys("`\xb4\u02bc\u2018\u2019", "'")
    | dict.fromkeys("\u2010\u2011", "-")
    | dict.fromkeys("™℠¹²³", " ")  # They would become part of the word before them.
    | {"\N{ARABIC TATWEEL}": ""}
    | {form: letter for letter, forms in _REGIONAL_VARIANTS.items() for form in forms}
    | _TO_ASCII_DIGITS
)
_PLAIN_ASCII_PATTERN = re.compile(r"[a-zA-Z0-9 .,!?%$&|:/]*")
# In decomposed text, matches the dots of ä, ö and ü, the ring of å, and the position after ø.
_UMLAUT_PATTERN = re.compile("(?<=[aouAOU])\u0308|(?<=[aA])\u030a|(?<=[øØ])")
_ACCENT_PATTERN = re.compile(
    "["
    "\u0300-\u036f\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff"  # combining accents
    "\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7"  # Hebrew points
    "\u064b-\u065f\u0670"  # Arabic vowel signs
    "]"
)
_ANY_UNSPACED_CHAR = re.compile(f"[{_UNSPACED_RANGES}]")
_SCRIPT_EDGE_PATTERN = re.compile(
    f"(?<={LETTER})(?={UNSPACED})|(?<=[{_UNSPACED_RANGES}])(?={LETTER})"
)
"""Matches the position where a spaced and an unspaced script touch, as in "Oakly帐篷"."""
_INVISIBLE_PATTERN = re.compile(
    "["
    "\xad"  # the soft hyphen
    "\u061c\u200b-\u200f\u202a-\u202e\u2060-\u206f\ufeff"  # zero-width and direction marks
    "\u115f\u1160"  # Korean fillers
    "\u180b-\u180f\ufe00-\ufe0f\U000e0000-\U000e0fff"  # variation selectors and tags
    "]"
)
_APOSTROPHE_PATTERN = re.compile(r"'(?!(?:ll|re|d)\b)", re.IGNORECASE)
"""Skips the apostrophes of "she'll" and "we're", which would then match "shell" and "were"."""
_RANGE_DASH_PATTERN = re.compile(r"(?<=\d)-(?=\d)")
"""Matches the hyphen in "10-20", which must not be found as "1020"."""
_COMBINING_PATTERN = re.compile("[\u1161-\u11ff\u314f-\u3163\uff9e\uff9f]")
"""Matches non-marks that combine with the previous letter: Korean vowels, half-width voicing."""
_TAG_NAMES = "price|rating|reviews|distance|open|hours|category|dynamically generated[^<>]{0,60}"
_PLACEHOLDER_PATTERN = re.compile(rf"[<\[](?:(?:{_TAG_NAMES})[ ()]*){{1,4}}[>\]]", re.IGNORECASE)
"""Matches a tag that Google fills in, such as ``<Rating (Reviews)>`` or ``[Price]``."""


@lru_cache(maxsize=256)
def normalised_forms(text: str) -> Sequence[str]:
    """Return a text's normalised form and, if it has umlauts, a second with those written out."""
    if _PLAIN_ASCII_PATTERN.fullmatch(text):
        return (text,)
    text = _without_placeholders(text)
    forms = [_unify_joiners(_normalise_letters(text, written_out=False))]
    if not text.isascii():
        written_out = _unify_joiners(_normalise_letters(text, written_out=True))
        if written_out != forms[0]:
            forms.append(written_out)
    return tuple(_separate_scripts(form) for form in forms)


def forms_with_spans(text: str) -> Iterator[tuple[str, Sequence[tuple[int, int]]]]:
    """Yield each normalised form in lower case, with every character's span in the original.

    This is slower than `normalised_forms`, but tells where in the original text a match is.
    """
    text = _without_placeholders(text)
    # A span is one letter with its combining marks.
    starts = []
    for index, character in enumerate(text):
        if index == 0 or not _is_combining(character):
            starts.append(index)
    spans = list(pairwise([*starts, len(text)]))

    yield _normalise_spans(text, spans, written_out=False)
    if not text.isascii():
        yield _normalise_spans(text, spans, written_out=True)


def _normalise_spans(
    text: str, spans: Sequence[tuple[int, int]], *, written_out: bool
) -> tuple[str, Sequence[tuple[int, int]]]:
    """Normalise each span separately, to know which span each resulting character came from."""
    pieces = []
    origins = []
    for start, end in spans:
        piece = _normalise_letters(text[start:end], written_out=written_out).casefold()
        pieces.append(piece)
        origins += [(start, end)] * len(piece)
    form = _unify_joiners("".join(pieces))

    # A space that is inserted between two scripts gets the span of the character after it.
    edges = [match.start() for match in _SCRIPT_EDGE_PATTERN.finditer(form)]
    for index in reversed(edges):
        origins.insert(index, origins[index])
    return _SCRIPT_EDGE_PATTERN.sub(" ", form), origins


def _normalise_letters(text: str, *, written_out: bool) -> str:
    """Strip accents and unify letter forms. With `written_out`, ö becomes oe and å becomes aa."""
    if text.isascii():
        return text.replace("`", "'")
    # Replace before decomposing, which would turn ™ into TM. Replace again afterwards, because
    # decomposing uncovers more letters: ǽ becomes æ and an accent.
    decomposed = unicodedata.normalize("NFKD", text.translate(_REPLACEMENTS))
    decomposed = decomposed.translate(_REPLACEMENTS)
    if written_out:
        decomposed = _UMLAUT_PATTERN.sub(_letter_for_umlaut, decomposed)
    unaccented = _ACCENT_PATTERN.sub("", decomposed).replace("ø", "o").replace("Ø", "O")
    return unicodedata.normalize("NFC", _INVISIBLE_PATTERN.sub(ZERO_WIDTH, unaccented))


def _letter_for_umlaut(mark: re.Match[str]) -> str:
    return "a" if mark[0] == "\N{COMBINING RING ABOVE}" else "e"


def _separate_scripts(form: str) -> str:
    if not _ANY_UNSPACED_CHAR.search(form):  # A cheap test before the slow pattern.
        return form
    return _SCRIPT_EDGE_PATTERN.sub(" ", form)


def _unify_joiners(letters: str) -> str:
    """Make hyphens and `ZERO_WIDTH` the only separators inside words, keeping the text's length."""
    hyphenated = _APOSTROPHE_PATTERN.sub("-", letters.replace("_", " "))
    return _RANGE_DASH_PATTERN.sub("/", hyphenated)


def _without_placeholders(text: str) -> str:
    return _PLACEHOLDER_PATTERN.sub(lambda match: " " * len(match[0]), text)


def _is_combining(letter: str) -> bool:
    return unicodedata.category(letter)[0] == "M" or bool(_COMBINING_PATTERN.match(letter))
