"""Parse a role's label that shares its line with domains, as in "Rivals: a.example, b.example".

People who paste an e-mail often write such lines. The difficulty is to tell which domains the label
means: in "a.example competitors:", a.example is no rival itself.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from ppcfetch.list_import.free_text import may_have_domain, words
from ppcfetch.list_import.roles import Role, is_plural_label, role_of_label
from ppcfetch.list_import.table import MAX_CELL_CHARS

_COLON = re.compile(":(?!//)")
"""A colon other than the one in "https://"."""
_POSSESSIVE = re.compile(r"\.\w+['’]s\b")
"""The end of a domain in "a.example's competitor"."""
_JOINER = re.compile(r"[\W\d]*+(?:and|main|direct|indirect|local|new|\w)?\W*", re.IGNORECASE)
"""A word or symbol that only connects the items of an enumeration, such as "and", "&" or "2."."""


@dataclass(frozen=True, slots=True)
class InlineLabel:
    """The words of a line other than its domains."""

    text: str
    role: Role | None
    """None if the words are not just a label for a role."""
    is_before_domains: bool
    """Whether the words before the first domain already name that role."""
    domain_count: int


def find_inline_label(text: str) -> InlineLabel | None:
    """Return a line's label, or None unless the line has both domains and other words."""
    tokens = words(_COLON.sub(" ", text[:MAX_CELL_CHARS]))
    positions = _domain_positions(tokens)
    if not positions or len(positions) == len(tokens):
        return None
    label = " ".join(token for token in tokens if not may_have_domain(token))
    role = role_of_label(label)
    is_before_domains = False
    if role is not None:
        opening_words = " ".join(tokens[: positions[0]])
        is_before_domains = role_of_label(opening_words) is role
    return InlineLabel(label, role, is_before_domains, domain_count=len(positions))


def covers_whole_line(label: InlineLabel, text: str) -> bool:
    """Return whether a label for rivals applies to every domain on its line."""
    if text.rstrip().endswith(":"):
        return False  # "Rivals of a.example:"
    sides = _COLON.split(text, maxsplit=1)
    if len(sides) > 1 and all(may_have_domain(side) for side in sides):
        return False  # "a.example rivals: b.example"
    if not label.is_before_domains:
        # Neither "a.example competitors" nor "a.example's rival" makes a.example a rival.
        return not is_plural_label(label.text) and not _POSSESSIVE.search(text)

    # No other label may follow, as it does in "Rivals: a.example. Website: b.example".
    tokens = words(_COLON.sub(" ", text))
    positions = _domain_positions(tokens)
    return not positions or _is_enumeration(tokens[positions[0] :])


def compares_domains(text: str) -> bool:
    """Return whether there are words between two domains, as in "a.example (vs b.example)"."""
    tokens = words(text)
    positions = _domain_positions(tokens)
    if not positions:
        return False
    return not _is_enumeration(tokens[positions[0] : positions[-1]])


def _domain_positions(tokens: Sequence[str]) -> list[int]:
    return [position for position, token in enumerate(tokens) if may_have_domain(token)]


def _is_enumeration(tokens: Sequence[str]) -> bool:
    return all(may_have_domain(token) or _JOINER.fullmatch(token) for token in tokens)
