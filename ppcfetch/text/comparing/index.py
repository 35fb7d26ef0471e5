"""What PostgreSQL's index of words holds of a text, and what it is asked for a term.

The index has each word with its position; in scripts without spaces, each syllable. Without a
position it also has words with umlauts written out, and what hyphens hold together. So it can tell
which texts have a term for certain, and which ones may. Only the term's pattern can judge the rest.

Stored values follow these rules: a change needs a migration that writes them again.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice, pairwise

from ppcfetch.text.comparing.letters import GAP, LETTER, MARK, SYLLABLE, TIGHT, UNSPACED, readings
from ppcfetch.text.comparing.terms import RUN_TOGETHER, Joint, Spelling, Term, is_spaced

MAX_LENGTH = 100
"""Letters of a word that the index keeps."""
MAX_COMPOUNDS = 2_000
"""Of one ad. Long chains of hyphens have too many for PostgreSQL."""

_WORD = re.compile(f"{LETTER}+|{UNSPACED}{MARK}*|&")
_CHAIN = re.compile(f"(?<!{LETTER}){LETTER}++(?:[{GAP}-]++{LETTER}++)+")
_SYLLABLES = re.compile(f"(?:{UNSPACED}{MARK}*{TIGHT})+")


def words_of(text: str) -> list[str]:
    """Return the words of a text as the index has them."""
    return _words(readings(text)[0].casefold())


def words_of_term(typed: str) -> list[str]:
    """Return the same for a term, in which nothing invisible counts, nor an & at either end."""
    return _words(readings(typed)[0].casefold().replace(GAP, "").strip("& "))


def vector_of(*texts: str | None) -> str:
    """Return the texts of an ad as a `tsvector`. No phrase reaches from one into the next."""
    placed: list[str] = []
    others: dict[str, None] = {}
    position = 0
    for text in filter(None, texts):
        plain, *written_out = (reading.casefold() for reading in readings(text))
        end = 0
        for found in _WORD.finditer(plain):
            # Syllables with a space between them are no word.
            is_apart = not is_spaced(found[0]) and found.start() > end
            position, end = position + 1 + is_apart, found.end()
            placed.append(f"{_word(found[0])}:{position}")
        position += 1
        for reading in (plain, *written_out):
            others |= dict.fromkeys(islice(_compounds(reading), MAX_COMPOUNDS))
        others |= dict.fromkeys(word for reading in written_out for word in _words(reading))
    return " ".join([*placed, *islice(others, 2 * MAX_COMPOUNDS)])


def certain(term: Term) -> str:
    """Return a `tsquery` that only texts with the term match: its words, as they were typed."""
    return " <-> ".join(f"'{word}'" for word in words_of_term(term.typed)) + ":*" * term.is_open


def possible(term: Term) -> str:
    """Return a `tsquery` that all texts with the term match. It needs no positions."""
    return _any(_possible(spelling, is_open=term.is_open) for spelling in term.spellings)


def _possible(spelling: Spelling, *, is_open: bool) -> str:
    """Ask for each part on its own, up to the first that a text runs together with the next."""
    query = _all(_lexemes(spelling.parts[-1])) + ":*" * is_open
    joints = zip(pairwise(spelling.parts), spelling.joints, strict=True)
    for (part, following), joint in reversed(list(joints)):
        ands = () if joint is Joint.PLAIN else RUN_TOGETHER
        rests = _beginning(ands, [following]) if is_spaced(following) else []
        apart = f"{_all(_lexemes(part))} & {_any([query, *rests])}"
        ends = (*ands, following) if is_spaced(following) else ands
        query = _any([apart, *(_beginning([part], ends) if is_spaced(part) else ())])
    return query


def _beginning(starts: Iterable[str], ends: Sequence[str]) -> list[str]:
    return [f"'{_word(start + end)}':*" for start in starts for end in ends]


def _lexemes(part: str) -> Sequence[str]:
    """Return what the index has of a part. Single syllables are in too many texts to be of use."""
    if is_spaced(part):
        return [_word(part)]
    syllables = SYLLABLE.findall(part)
    return [_word(one) for one in [*map("".join, pairwise(syllables))] or syllables]


def _compounds(reading: str) -> Iterator[str]:
    """Yield each run of words with hyphens between them as one word, and each pair of syllables."""
    for chain in _CHAIN.findall(reading):
        links = _WORD.findall(chain)
        for first, compound in enumerate(links):
            for link in links[first + 1 :]:
                if len(compound) >= MAX_LENGTH:
                    break
                compound += link  # noqa: PLW2901 - it grows
                yield _word(compound)
    for syllables in _SYLLABLES.findall(reading):
        yield from (_word(one + other) for one, other in pairwise(SYLLABLE.findall(syllables)))


def _words(reading: str) -> list[str]:
    return [_word(word) for word in _WORD.findall(reading)]


def _word(found: str) -> str:
    return "and" if found == "&" else found[:MAX_LENGTH]


def _all(lexemes: Iterable[str]) -> str:
    return " & ".join(f"'{lexeme}'" for lexeme in lexemes)


def _any(queries: Iterable[str]) -> str:
    each = list(queries)
    return each[0] if len(each) == 1 else f"({' | '.join(each)})"
