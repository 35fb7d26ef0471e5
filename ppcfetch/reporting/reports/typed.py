"""Text that people type for their clients. Too long a text is refused, and never cut."""

import sys

from ppcfetch.errors import NotAllowedNow
from ppcfetch.words import number, plain


def parse_lines(typed: str, longest: int, refusal: str) -> str:
    """Return a text with its line breaks, and without control characters.

    Raises: NotAllowedNow with `refusal`, which is given the length and the limit.
    """
    lines = (plain(" ".join(line.split()), sys.maxsize) for line in typed.splitlines())
    words = "\n".join(lines).strip()
    if len(words) > longest:
        raise NotAllowedNow(refusal.format(number(len(words)), number(longest)))
    return words


def parse_line(typed: str, longest: int, refusal: str) -> str:
    """Return the same on one line."""
    return parse_lines(" ".join(typed.split()), longest, refusal)
