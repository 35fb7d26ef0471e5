"""Decide which lines of an imported list belong under a heading such as "Competitors".

`role_reader` uses this to classify domains as the user's clients or as rivals. Users review only
their clients' advertisers, so a client mistaken for a rival loses its warnings. A section of rivals
therefore includes only consecutive lines with similar formatting.
"""

import re
from dataclasses import dataclass

from ppcfetch.list_import.free_text import may_have_domain, words
from ppcfetch.list_import.roles import Role, is_filler, mentions_client

_BULLET = re.compile(r"\s{2}|\t|\s?(?:[-–—*•·▪◦+]|\(?\d{1,3}[.)]\s|[a-z][.)]\s)")
_SIGN_OFF = re.compile(
    r"\s*(?:w\s?[:|]|(?:(?:many )?thanks|thank you|cheers|(?:\w+ )?(?:regards|grüße))\b(?![.-]\w))",
    re.IGNORECASE,
)
"""How the last lines of an e-mail begin: "Thanks, Ben" or "W: a.example"."""
_CONTINUED = re.compile(r"(?:[,;&]|\b(?:and|und|et))\s*$")
"""The end of a line whose enumeration continues on the next line."""


@dataclass(slots=True)
class RoleSection:
    """The lines under a heading or label that names a role."""

    role: Role
    heading: str
    first_line: int
    last_line: int
    is_sentence: bool = False
    """Whether label and domains share a line, as in "Rivals: a.example, b.example"."""
    last_text: str = ""
    """The latest line with a domain, or "" before the first."""
    spacing: int = 1
    """The distance between the latest two lines: 2 in a double-spaced e-mail."""

    @property
    def has_domains(self) -> bool:
        """Whether the section has more than its heading so far."""
        return bool(self.last_text)

    def includes(self, line: int, text: str) -> bool:
        """Return whether a line with domains, and without a role of its own, belongs here."""
        if self.role is Role.CLIENT:
            return True
        name = _words_before_domain(text)
        # "Our site: a.example", "Website: a.example" or an e-mail's signature ends the rivals.
        if mentions_client(text) or (name and is_filler(name)) or _SIGN_OFF.match(text):
            return False
        if not self.has_domains:
            return True
        if self.is_sentence:
            is_next_line = line == self.last_line + 1
            return is_next_line and not name and bool(_CONTINUED.search(self.last_text))
        has_bullet, had_bullet = _BULLET.match(text), _BULLET.match(self.last_text)
        # Allow one space less of indentation, for a right-aligned "10." below "9.".
        if (had_bullet and not has_bullet) or _indent(text) + 1 < _indent(self.last_text):
            return False
        # After bare domains without bullets, a line that begins with words is something else.
        is_alike = had_bullet or not name or _words_before_domain(self.last_text)
        return bool(is_alike) and line - self.last_line <= self.spacing

    def add(self, line: int, text: str) -> None:
        """Extend the section to include this line."""
        self.spacing = line - self.last_line
        self.last_line = line
        self.last_text = text


def _indent(text: str) -> int:
    spaced = text.expandtabs()
    return len(spaced) - len(spaced.lstrip())


def _words_before_domain(text: str) -> str:
    before = []
    for word in words(re.sub(":(?!//)", " ", text)):
        if may_have_domain(word):
            break
        if sum(map(str.isalpha, word)) > 1:
            before.append(word)
    return " ".join(before)
