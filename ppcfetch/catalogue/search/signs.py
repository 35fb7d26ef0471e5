"""Percent and currency signs in a search. The index has none, so the texts themselves decide."""

import re
import unicodedata

from ppcfetch.text.comparing.terms import Term

_NEAR = 2
"""A sign belongs to words if it is among this many characters before or after them."""
_SAME = str.maketrans({"\N{ARABIC PERCENT SIGN}": "%"})
_ALONE_AFTER_NUMBER = re.compile(r"(?<=\d)\s+([^\w\s])(?!\S)")
_ALONE_BEFORE_WORD = re.compile(r"(?<!\S)([^\w\s])\s+(?=\w)(?!\w+:)")


def signs_in(text: str) -> frozenset[str]:
    """Return the percent and currency signs of a text, in their usual form."""
    usual = unicodedata.normalize("NFKC", text).translate(_SAME)
    return frozenset(one for one in usual if one == "%" or unicodedata.category(one) == "Sc")


def join_signs(typed: str) -> str:
    """Return a search without the space between a sign and its number or word: `21€`, `%off`."""
    for pattern in (_ALONE_AFTER_NUMBER, _ALONE_BEFORE_WORD):
        typed = pattern.sub(lambda found: found[1] if signs_in(found[1]) else found[0], typed)
    return typed


def is_signed_in(term: Term, text: str) -> bool:
    """Return whether a text has a term together with its signs, on whichever side."""
    wanted = signs_in(term.typed)
    if not wanted:
        return term.is_in(text)
    return any(
        wanted <= signs_in(text[max(0, begin - _NEAR) : end + _NEAR])
        for begin, end in term.spans_in(text)
    )
