"""Text that people type for their clients. Too long a text is refused, and never cut."""

import re
import unicodedata

from ppcfetch.errors import NotAllowedNow
from ppcfetch.words import number

_FLAG = "\U0001f3f4[\U000e0030-\U000e0039\U000e0061-\U000e007a]{3,7}\U000e007f"
"""The emoji of a region such as Scotland, which is spelled with otherwise invisible letters."""
_UNWANTED = re.compile(
    f"({_FLAG})|[\x00-\x1f\x7f-\x9f\u200b\u202a-\u202e\u2061-\u206f\ufeff\ufff9-\ufffb"
    "\U000e0000-\U000e007f]"
)
"""Control characters, also those that override direction. Direction marks and joiners stay."""
_SPACES = re.compile(r"[ \t]+")
_MARKS = {
    "\N{LEFT-TO-RIGHT MARK}": "ltr",
    "\N{RIGHT-TO-LEFT MARK}": "rtl",
    "\N{ARABIC LETTER MARK}": "rtl",
}
_DIRECTIONS = {"L": "ltr", "R": "rtl", "AL": "rtl"}


def clean_lines(typed: str) -> str:
    """Return a text with its line breaks, no-break spaces and emoji, without control characters."""
    lines = (_UNWANTED.sub(r"\1", line.replace("\t", " ")) for line in typed.splitlines())
    words = "\n".join(_SPACES.sub(" ", line).strip() for line in lines).strip()
    is_blank = all(one in _MARKS or one.isspace() for one in words)
    return "" if is_blank else unicodedata.normalize("NFC", words)


def clean_line(typed: str) -> str:
    """Return the text of `clean_lines` on one line."""
    return clean_lines(" ".join(typed.splitlines()))


def parse_lines(typed: str, longest: int, refusal: str) -> str:
    """Return a text with its line breaks, and without control characters.

    Raises: NotAllowedNow with `refusal`, which is given the length and the limit.
    """
    words = clean_lines(typed)
    if len(words) > longest:
        raise NotAllowedNow(refusal.format(number(len(words)), number(longest)))
    return words


def parse_line(typed: str, longest: int, refusal: str) -> str:
    """Return the same on one line."""
    return parse_lines(clean_line(typed), longest, refusal)


def direction_of(line: str) -> str:
    """Return `rtl` or `ltr`: the direction of a leading mark, or else that of most words.

    The first letter alone would mislead, since a Hebrew sentence may begin with a Latin brand.
    """
    if line[:1] in _MARKS:
        return _MARKS[line[0]]
    words = [found for word in line.split() if (found := _first_direction(word))]
    return max(dict.fromkeys(words), key=words.count, default="ltr")


def _first_direction(word: str) -> str | None:
    return next(filter(None, map(_DIRECTIONS.get, map(unicodedata.bidirectional, word))), None)
