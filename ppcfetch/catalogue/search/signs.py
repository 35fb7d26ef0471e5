"""Match a search's percent and currency signs in ad text, since the full-text index omits them."""

import re
import unicodedata

from ppcfetch.text.comparing.terms import SearchTerm
from ppcfetch.text.currency_signs import CURRENCY_SIGNS

_MAX_SIGN_DISTANCE = 2
"""A sign belongs to words if it is among this many characters before or after them."""
_EQUIVALENT_SIGNS = str.maketrans({"\N{ARABIC PERCENT SIGN}": "%"})
_SIGN_AFTER_NUMBER_PATTERN = re.compile(r"(?<=\d)\s+([^\w\s])(?!\S)")
_SIGN_BEFORE_WORD_PATTERN = re.compile(r"(?<!\S)([^\w\s])\s+(?=\w)(?!\w+:)")


def signs_in(text: str) -> frozenset[str]:
    """Return the percent and currency signs of a text, in normalised form."""
    normalised = unicodedata.normalize("NFKC", text).translate(_EQUIVALENT_SIGNS)
    return frozenset(char for char in normalised if char == "%" or char in CURRENCY_SIGNS)


def join_signs(typed: str) -> str:
    """Attach lone signs to their number or word: `21 €` becomes `21€`, `% off` becomes `%off`."""
    for pattern in (_SIGN_AFTER_NUMBER_PATTERN, _SIGN_BEFORE_WORD_PATTERN):
        typed = pattern.sub(lambda match: match[1] if signs_in(match[1]) else match[0], typed)
    return typed


def matches_with_signs(term: SearchTerm, text: str) -> bool:
    """Return whether a text has a term with its signs on either side: `21€` matches "€21"."""
    required_signs = signs_in(term.typed)
    if not required_signs:
        return term.is_in(text)
    # A sign may also be as far from the words as it was typed, as in "€ ~ 20".
    distance = _MAX_SIGN_DISTANCE
    for begin, end in term.spans_in(term.typed):
        distance = max(distance, begin, len(term.typed) - end)
    return any(
        required_signs <= signs_in(text[max(0, begin - distance) : end + distance])
        for begin, end in term.spans_in(text)
    )
