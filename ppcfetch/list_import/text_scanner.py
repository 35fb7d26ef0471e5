"""Scan the lines or cells of one imported list for domains, and remember what deserves a note.

`free_text` parses a single text. `TextScanner` adds what concerns the whole list: the limit on its
size, the domains in comments, and the domains that may have been misread.
"""

import re
from collections.abc import Iterator, Sequence
from math import inf

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.entries import domains_inside_links
from ppcfetch.formatting import _, number
from ppcfetch.list_import import free_text
from ppcfetch.list_import.free_text import DomainCandidate, short_excerpt
from ppcfetch.list_import.list_text import NotText

MAX_NAMES = 8
"""The maximum number of columns or domains named in one message."""

_WORD_PATTERN = re.compile(r'[^ \t,;|/"]+')
"""Splits only at ASCII separators, because any other character may be a garbled letter."""


class TooManyCells(NotText):
    """The list has more names and links than the caller's limit."""


class TextScanner:
    """Finds the domains in texts. Raises: TooManyCells after `max_words` domain-like words.

    `warnings` and `guessed_names` stop growing once they have more than `MAX_NAMES` items.
    """

    def __init__(self, max_words: float) -> None:
        self.is_encoding_guessed = False
        self.warnings: list[str] = []
        self.guessed_names: list[str] = []
        """Domain-like words that are garbled if the file's encoding was guessed wrongly."""
        self.commented_count = 0
        """How many domains were left out because they are in comments."""
        self._max_words = max_words
        self._words_left = max_words

    def scan(self, line: int, text: str, *, expects_domain: bool) -> Iterator[DomainCandidate]:
        """Yield a text's candidates. With `expects_domain`, a text without any is rejected."""
        text, comment = free_text.split_comment(text)
        if comment:
            self.skip_comment(comment)
        self._enforce_word_limit(text)
        if self.is_encoding_guessed and not text.isascii():
            self._record_guessed_names(text)

        has_candidate = False
        for candidate in free_text.scan_domains(text):
            has_candidate = True
            if len(self.warnings) <= MAX_NAMES:
                self._warn_if_misread(line, text, candidate)
            yield candidate
        if len(self.warnings) <= MAX_NAMES:
            self._warn_if_inside_link(line, text)
        if expects_domain and not has_candidate and any(char.isalnum() for char in text):
            yield free_text.no_domain_rejection(text)

    def skip_comment(self, comment: str) -> None:
        """Count the domains in a comment, which are not imported."""
        self.commented_count += len(self.domains_in(comment))

    def domains_in(self, text: str) -> Sequence[DomainName]:
        """Return the valid domains of a text that is not imported, and so causes no warnings."""
        if not free_text.may_have_domain(text):
            return ()
        self._enforce_word_limit(text)
        return free_text.domains_in(text)

    def _warn_if_misread(self, line: int, text: str, candidate: DomainCandidate) -> None:
        if other := free_text.other_site_in(candidate):
            warning = _("Check line {}: a link was read as {}, but may lead on to {}.")
            self.warnings.append(warning.format(number(line), candidate.domain, other))
        elif free_text.may_be_misread(text, candidate):
            warning = _("Check line {}: “{}” was read as {}.")
            excerpt = short_excerpt(text.strip())
            self.warnings.append(warning.format(number(line), excerpt, candidate.domain))

    def _warn_if_inside_link(self, line: int, text: str) -> None:
        if domain := next(domains_inside_links(text), None):
            warning = _("Check line {}: {} was read as a domain, but may be part of a link.")
            self.warnings.append(warning.format(number(line), domain.unicode))

    def _record_guessed_names(self, text: str) -> None:
        for word in _WORD_PATTERN.findall(text):
            if word.isascii() or not free_text.may_have_domain(word):
                continue
            name = short_excerpt(word)
            if len(self.guessed_names) <= MAX_NAMES and name not in self.guessed_names:
                self.guessed_names.append(name)

    def _enforce_word_limit(self, text: str) -> None:
        if self._words_left != inf:
            self._words_left -= free_text.count_dotted(text)
        if self._words_left < 0:
            message = _("A list can have at most {} names and links. Please keep only the domains.")
            raise TooManyCells(message.format(number(int(self._max_words))))
