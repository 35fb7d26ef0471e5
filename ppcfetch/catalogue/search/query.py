"""What somebody typed into the search field, and where its words are in a text."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple
from urllib.parse import unquote

from ppcfetch.catalogue.search.signs import is_signed_in, join_signs, signs_in
from ppcfetch.text.comparing.index import certain, possible, words_of_term
from ppcfetch.text.comparing.terms import Term, is_spaced
from ppcfetch.words import _

MAX_PHRASES = 12
"""Further words are left out, with a note."""
MIN_BEGINNING = 2
"""The last word is taken as the beginning of longer ones if it has at least this many letters."""

FILTERS = ("domain", "advertiser", "country")
LIST = "list"
"""A filter whose domains depend on who searches: see `SearchWords.listed`."""
_NOTHING = "'a' & !'a'"

_PART = re.compile(
    r'(-?)(?:(domain|advertiser|country|list|(?<!-)in(?=:text(?!\S))):)?(?:"([^"]*)"?|([^\s"]+))',
    re.IGNORECASE,
)
_OPERATOR = re.compile(
    r"^(?:AND|OR|NOT|NEAR|&&|-)$|^[+!~(\u2013\u2014\u2212]|[*|]|\)$|^(?!mailto:)[^\W\d]+[:=<>~](?!//)"
)
"""What other search engines take for an operator."""
_QUOTES = str.maketrans(dict.fromkeys("“”„«»", '"'))
_ADVERTISER = re.compile(r"\bAR[0-9]{8,30}\b", re.IGNORECASE)
_CREATIVE = re.compile(r"\bCR[0-9]{8,30}\b", re.IGNORECASE)
_ARCHIVE_DOMAIN = re.compile(
    r"adstransparency\.google\.com(?=[/?]).*[?&](?:amp;)?domain=([^&#\s]+)", re.IGNORECASE
)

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
    """A search in the words of ads. `phrases` and `excluded` have words as the index does."""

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
    terms: Sequence[Term] = ()
    """The phrases as they were typed, with their signs and umlauts."""
    excluded_terms: Sequence[Term] = ()
    whole: Term | None = None
    """Several words without quotes, as one name: Copper Kettle also finds CopperKettle."""
    signs: frozenset[str] = frozenset()
    """Percent and currency signs that were typed without a word. They may be anywhere in an ad."""
    listed: Sequence[str] | None = None
    """The domains of the lists that the search is limited to; None without that filter."""
    unlisted: Sequence[str] = ()
    """The domains of the lists that it leaves out."""

    def __post_init__(self) -> None:
        """Take the phrases as they are if nothing says how they were typed."""
        if not self.terms and not self.excluded_terms:
            wanted = [" ".join(phrase) for phrase in self.phrases]
            object.__setattr__(self, "terms", _terms(wanted, is_open=self.is_open))
            object.__setattr__(self, "excluded_terms", _terms(map(" ".join, self.excluded)))

    @classmethod
    def parse(cls, typed: str) -> "SearchWords":
        """Read quotes, ``-word`` and filters, such as ``country:GB`` or ``-advertiser:Acme``."""
        phrases: list[str] = []
        excluded: list[str] = []
        filters: list[Filter] = []
        is_open = False
        words: list[str] = []
        notes: list[str] = []
        signs: set[str] = set()
        for part in _PART.finditer(join_signs(typed.translate(_QUOTES))):
            sign, key, quoted, bare = (group or "" for group in part.groups())
            if key and (value := quoted.strip() or bare):
                name = key.lower()
                filters.append(IN_TEXT if name == IN_TEXT.name else Filter(name, value, bool(sign)))
                continue
            words.append(part[0])
            phrase = tuple(words_of_term(quoted or bare)) if Term(quoted or bare).spellings else ()
            if key or _OPERATOR.search(bare):
                notes.append(_not_understood(part[0], phrase))
            if phrase:
                (excluded if sign else phrases).append(quoted or bare)
                is_open = not sign and not quoted and _may_go_on(Term(bare))
            elif not sign:
                signs |= signs_in(quoted or bare)
        if max(len(phrases), len(excluded)) > MAX_PHRASES:
            notes.append(_("Only the first {} words were used.").format(MAX_PHRASES))
        is_open = is_open and len(phrases) <= MAX_PHRASES
        wanted = " ".join(word for word in words if not word.startswith("-"))
        return cls(
            " ".join(words),
            [tuple(words_of_term(phrase)) for phrase in phrases[:MAX_PHRASES]],
            [tuple(words_of_term(phrase)) for phrase in excluded[:MAX_PHRASES]],
            is_open=is_open,
            notes=tuple(dict.fromkeys(notes)),
            terms=_terms(phrases[:MAX_PHRASES], is_open=is_open),
            excluded_terms=_terms(excluded[:MAX_PHRASES]),
            whole=Term(wanted, is_open) if len(phrases) > 1 and '"' not in wanted else None,
            signs=frozenset(signs),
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
        """Return whether one text has everything that is wanted."""
        return self.is_said_in([folded])

    def is_said_in(self, texts: Sequence[str]) -> bool:
        """Return whether the texts of an ad have all that is wanted, and nothing that is not."""

        def has(term: Term | None) -> bool:
            return term is not None and any(is_signed_in(term, text) for text in texts)

        is_wanted = all(map(has, self.terms)) or has(self.whole)
        has_signs = not self.signs or self.signs <= signs_in(" ".join(texts))
        return is_wanted and has_signs and not any(map(has, self.excluded_terms))

    @property
    def is_specific(self) -> bool:
        """Whether it names something to look for, and not only what to leave out."""
        return bool(self.phrases or self.advertiser or self.domain) or self.listed is not None

    @property
    def expression(self) -> str:
        """A `tsquery` for the ads that match for certain."""
        if self.signs or any(signs_in(term.typed) for term in self.terms):
            return _NOTHING
        unwanted = (f"!({possible(term)})" for term in self.excluded_terms)
        return " & ".join([*map(certain, self.terms), *unwanted])

    @property
    def wanted_words(self) -> str:
        """A `tsquery` for the ads that may have what is wanted. An index alone can answer it."""
        each = " & ".join(map(possible, self.terms))
        return f"{each} | {possible(self.whole)}" if self.whole else each

    @property
    def unwanted_words(self) -> str:
        """A `tsquery` for the ads that are left out for certain."""
        return " | ".join(
            f"({certain(term)})" for term in self.excluded_terms if not signs_in(term.typed)
        )

    @property
    def name(self) -> str:
        """The words that a domain or an advertiser may be called."""
        wanted = (part for part in self.typed.replace('"', " ").split() if part[0] != "-")
        return " ".join(wanted)

    def find_in(self, text: str) -> Iterator[tuple[str, bool]]:
        """Yield the parts of a text, each with whether it was searched for."""
        spans = [span for term in self.terms for span in term.spans_in(text)]
        if self.whole and not all(term.is_in(text) for term in self.terms):
            spans += self.whole.spans_in(text)
        found = {0, len(text), *(place for span in spans for place in span)}
        marked = {place for begin, end in spans for place in range(begin, end)}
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
        return cls(advertiser, creative, domain and unquote(domain[1]))


def _not_understood(typed: str, phrase: Phrase) -> str:
    if not phrase:
        return _("“{}” was not understood and was left out.").format(typed)
    note = _("“{}” was not understood as an operator and was taken as the text “{}”.")
    return note.format(typed, " ".join(phrase))


def _terms(typed: Iterable[str], *, is_open: bool = False) -> Sequence[Term]:
    """Return terms, of which only the last can be open."""
    each = list(typed)
    return tuple(Term(one, is_open and place == len(each)) for place, one in enumerate(each, 1))


def _may_go_on(term: Term) -> bool:
    last = term.spellings[0].parts[-1]
    is_amount = last.isdigit() and signs_in(term.typed)
    return is_spaced(last) and len(last) >= MIN_BEGINNING and not is_amount
