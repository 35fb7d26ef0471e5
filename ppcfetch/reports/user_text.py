"""Clean and validate the text that users type into reports. Long text is rejected, not cut."""

import re
import unicodedata

from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import number

_FLAG_PATTERN = "\U0001f3f4[\U000e0030-\U000e0039\U000e0061-\U000e007a]{3,7}\U000e007f"
"""Matches a regional flag emoji such as Scotland's, whose invisible tag characters must be kept."""
_CONTROL_PATTERN = re.compile(
    f"({_FLAG_PATTERN})|[\x00-\x1f\x7f-\x9f\u200b\u202a-\u202e\u2061-\u206f\ufeff\ufff9-\ufffb"
    "\U000e0000-\U000e007f]"
)
"""Matches control characters and direction overrides, but not direction marks or joiners."""
_SPACES_PATTERN = re.compile(r"[ \t]+")
_DIRECTION_MARKS = {
    "\N{LEFT-TO-RIGHT MARK}": "ltr",
    "\N{RIGHT-TO-LEFT MARK}": "rtl",
    "\N{ARABIC LETTER MARK}": "rtl",
}
_DIRECTIONS = {"L": "ltr", "R": "rtl", "AL": "rtl"}


def clean_lines(typed: str) -> str:
    """Strip control characters and extra spaces, keeping line breaks, no-break spaces and emoji."""
    lines = (_CONTROL_PATTERN.sub(r"\1", line.replace("\t", " ")) for line in typed.splitlines())
    text = "\n".join(_SPACES_PATTERN.sub(" ", line).strip() for line in lines).strip()
    is_blank = all(char in _DIRECTION_MARKS or char.isspace() for char in text)
    return "" if is_blank else unicodedata.normalize("NFC", text)


def clean_line(typed: str) -> str:
    """Return the text of `clean_lines` on one line."""
    return clean_lines(" ".join(typed.splitlines()))


def parse_lines(typed: str, max_length: int, refusal: str) -> str:
    """Clean a multi-line text, and check that it has at most `max_length` characters.

    Raises: NotAllowedNow with `refusal.format(length, limit)`.
    """
    text = clean_lines(typed)
    if len(text) > max_length:
        raise NotAllowedNow(refusal.format(number(len(text)), number(max_length)))
    return text


def parse_line(typed: str, max_length: int, refusal: str) -> str:
    """Like `parse_lines`, but join the text into one line."""
    return parse_lines(clean_line(typed), max_length, refusal)


def direction_of(line: str) -> str:
    """Return `rtl` or `ltr`: the direction of a leading mark, or else that of most words.

    The first letter alone would mislead, since a Hebrew sentence may begin with a Latin brand.
    """
    if line[:1] in _DIRECTION_MARKS:
        return _DIRECTION_MARKS[line[0]]
    directions = [direction for word in line.split() if (direction := _first_direction(word))]
    return max(dict.fromkeys(directions), key=directions.count, default="ltr")


def _first_direction(word: str) -> str | None:
    for char in word:
        bidi_class = unicodedata.bidirectional(char)
        if bidi_class in _DIRECTIONS:
            return _DIRECTIONS[bidi_class]
    return None
