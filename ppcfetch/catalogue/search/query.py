"""What somebody typed into the search field, and where its words are in a text."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple

from ppcfetch.folding import fold, folded_words
from ppcfetch.words import _

MAX_PHRASES = 12
"""Further words are left out, with a note."""
MIN_BEGINNING = 2
"""The last word is taken as the beginning of longer ones if it has at least this many letters."""

FILTERS = ("domain", "advertiser", "country")

_PART = re.compile(
    r'(-?)(?:(domain|advertiser|country|(?<!-)in(?=:text(?!\S))):)?(?:"([^"]*)"?|([^\s"]+))',
    re.IGNORECASE,
)
_OPERATOR = re.compile(
    r"^(?:AND|OR|NOT|NEAR|&&|-)$|^[+!~(\u2013\u2014\u2212]|[*|]|\)$|^(?!mailto:)[^\W\d]+[:=<>~](?!//)"
)
"""What other search engines take for an operator."""
_QUOTES = str.maketrans(dict.fromkeys("“”„«»", '"'))
_ADVERTISER = re.compile(r"\bAR[0-9]{8,30}\b", re.IGNORECASE)
_CREATIVE = re.compile(r"\bCR[0-9]{8,30}\b", re.IGNORECASE)
_ARCHIVE_DOMAIN = re.compile(r"adstransparency\.google\.com/.*[?&]domain=([^&#\s]+)", re.IGNORECASE)

Phrase = tuple[str, ...]


class Filter(NamedTuple):
    """An operator with its value, such as ``-domain:shop.example``."""

    name: str
    value: str
    excludes: bool = False

    def __str__(self) -> str:
        value = f'"{self.value}"' if " " in self.value else self.value
        return f"{'-' * self.excludes}{self.name}:{value}"


IN_TEXT = Filter("in", "text")
"""Leaves out the ads that have the words only in their address or business name."""


@dataclass(frozen=True, slots=True)
class SearchWords:
    """A search in the words of ads. All words are folded, as those of the ads are."""

    typed: str = ""
    """The words as they were typed, without filters."""
    phrases: Sequence[Phrase] = ()
    """All must be there; the words of one phrase stand beside each other."""
    excluded: Sequence[Phrase] = ()
    is_open: bool = False
    """The last word may be the beginning of a longer one."""
    advertiser: str | None = None
    domain: str | None = None
    country: str | None = None
    more: Sequence[Filter] = ()
    """The other filters: exclusions, alternatives to the three above, and `IN_TEXT`."""
    notes: Sequence[str] = ()
    """What was not understood, and what was done with it."""

    @classmethod
    def parse(cls, typed: str) -> "SearchWords":
        """Read quotes, ``-word`` and filters, such as ``country:GB`` or ``-advertiser:Acme``."""
        phrases: list[Phrase] = []
        excluded: list[Phrase] = []
        filters: list[Filter] = []
        is_open = False
        words: list[str] = []
        notes: list[str] = []
        for part in _PART.finditer(typed.translate(_QUOTES)):
            sign, key, quoted, bare = (group or "" for group in part.groups())
            if key and (value := quoted.strip() or bare):
                name = key.lower()
                filters.append(Filter(name, value, bool(sign)) if name in FILTERS else IN_TEXT)
                continue
            words.append(part[0])
            phrase = tuple(fold(quoted or bare).split())
            if key or _OPERATOR.search(bare):
                notes.append(_not_understood(part[0], phrase))
            if phrase:
                (excluded if sign else phrases).append(phrase)
                is_open = not sign and not quoted and len(phrase[-1]) >= MIN_BEGINNING
        if max(len(phrases), len(excluded)) > MAX_PHRASES:
            notes.append(_("Only the first {} words were used.").format(MAX_PHRASES))
        return cls(
            " ".join(words),
            phrases[:MAX_PHRASES],
            excluded[:MAX_PHRASES],
            is_open=is_open and len(phrases) <= MAX_PHRASES,
            notes=tuple(dict.fromkeys(notes)),
        ).filtered(filters)

    @property
    def filters(self) -> Sequence[Filter]:
        """Every filter. Of several with the same name, an ad has to match one."""
        named = (Filter(name, value) for name in FILTERS if (value := getattr(self, name)))
        return (*self.more, *named)

    def filtered(self, filters: Sequence[Filter]) -> "SearchWords":
        """Return a search for the same words with these filters only."""
        last = {one.name: one.value for one in filters if one.name in FILTERS and not one.excludes}
        more = (one for one in filters if one.excludes or last.get(one.name) != one.value)
        return replace(
            self,
            domain=last.get("domain"),
            advertiser=last.get("advertiser"),
            country=last.get("country"),
            more=tuple(dict.fromkeys(more)),
        )

    def written(self, **filters: str | None) -> str:
        """Return the search as people type it, with some filters changed."""
        kept = [one for one in self.filters if one.excludes or one.name not in filters]
        changed = [Filter(name, value) for name, value in filters.items() if value]
        written = map(str, self.filtered([*kept, *changed]).filters)
        typed = self.typed + '"' * (self.typed.count('"') % 2)
        return " ".join(filter(None, [typed, *written]))

    def is_in(self, folded: str) -> bool:
        """Return whether a folded text has everything that is wanted."""
        wanted = [f" {' '.join(phrase)} " for phrase in self.phrases]
        if self.is_open:
            wanted[-1] = wanted[-1].rstrip()
        return all(phrase in f" {folded} " for phrase in wanted)

    @property
    def is_specific(self) -> bool:
        """Whether it names something to look for, and not only what to leave out."""
        return bool(self.phrases or self.advertiser or self.domain)

    @property
    def expression(self) -> str:
        """The search as PostgreSQL reads it.

        Folded words need no escapes.
        """
        wanted = [_together(phrase) for phrase in self.phrases]
        if self.is_open:
            wanted[-1] = f"{wanted[-1]}:*"
        return " & ".join(wanted + [f"!({_together(phrase)})" for phrase in self.excluded])

    @property
    def wanted_words(self) -> str:
        """The wanted words in any order: an index alone can tell which ads have them."""
        words = [f"'{word}'" for phrase in self.phrases for word in phrase]
        return " & ".join(words) + (":*" if self.is_open else "")

    @property
    def name(self) -> str:
        """The words that a domain or an advertiser may be called."""
        wanted = (part for part in self.typed.replace('"', " ").split() if part[0] != "-")
        return " ".join(wanted)

    def find_in(self, text: str) -> Iterator[tuple[str, bool]]:
        """Yield the parts of a text, each with whether it was searched for."""
        words = list(folded_words(text))
        found = {0, len(text)}
        marked = set[int]()
        for number, phrase in enumerate(self.phrases):
            is_open = self.is_open and number == len(self.phrases) - 1
            for first in range(len(words) - len(phrase) + 1):
                here = words[first : first + len(phrase)]
                if _fits([word for word, _begin, _end in here], phrase, is_open=is_open):
                    begin, end = here[0][1], here[-1][2]
                    found |= {begin, end}
                    marked.update(range(begin, end))
        for begin, end in pairwise(sorted(found)):
            yield text[begin:end], begin in marked


@dataclass(frozen=True, slots=True)
class ArchiveReference:
    """Something of the archive that was pasted: IDs, or the address of one of its pages."""

    advertiser_id: str | None = None
    creative_id: str | None = None
    domain: str | None = None

    @classmethod
    def parse(cls, typed: str) -> "ArchiveReference | None":
        """Return what the text refers to, or None if it is nothing of the archive."""
        found = [pattern.search(typed) for pattern in (_ADVERTISER, _CREATIVE)]
        advertiser, creative = (match and match[0].upper() for match in found)
        domain = _ARCHIVE_DOMAIN.search(typed)
        if not (advertiser or creative or domain):
            return None
        return cls(advertiser, creative, domain and domain[1])


def _not_understood(typed: str, phrase: Phrase) -> str:
    if not phrase:
        return _("“{}” was not understood and was left out.").format(typed)
    note = _("“{}” was not understood as an operator and was taken as the text “{}”.")
    return note.format(typed, " ".join(phrase))


def _together(phrase: Phrase) -> str:
    return " <-> ".join(f"'{word}'" for word in phrase)


def _fits(words: Sequence[str], phrase: Phrase, *, is_open: bool) -> bool:
    if is_open:
        return words[:-1] == list(phrase[:-1]) and words[-1].startswith(phrase[-1])
    return words == list(phrase)
