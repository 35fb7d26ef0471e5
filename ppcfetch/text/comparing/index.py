"""Build PostgreSQL full-text values: a `tsvector` for an ad, a `tsquery` for a search term.

The vector has each word (or syllable, in scripts without spaces) with its position. It also has,
without positions, words with umlauts written out and hyphenated words joined up ("zipzap"). So the
index can find the texts that certainly contain a term, and those that possibly do. Only the term's
regular expression can decide the latter.

Vectors are stored, so changing these rules needs a migration that rewrites them.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice, pairwise

from ppcfetch.text.comparing.letters import (
    LETTER,
    SYLLABLE,
    UNSPACED,
    VOWEL_MARK,
    WORD_JOINERS,
    ZERO_WIDTH,
    normalised_forms,
)
from ppcfetch.text.comparing.terms import JOINABLE_AND_WORDS, Joint, SearchTerm, Spelling, is_spaced

MAX_LEXEME_LENGTH = 100
"""Indexed words are truncated to this many characters."""
MAX_COMPOUNDS = 2_000
"""The limit on joined-up words per text. Long hyphen chains yield too many for PostgreSQL."""

_WORD_PATTERN = re.compile(f"{LETTER}+|{UNSPACED}{VOWEL_MARK}*|&")
_HYPHENATED_PATTERN = re.compile(f"(?<!{LETTER}){LETTER}++(?:[{ZERO_WIDTH}-]++{LETTER}++)+")
_SYLLABLES_PATTERN = re.compile(f"(?:{UNSPACED}{VOWEL_MARK}*{WORD_JOINERS})+")


def index_words(text: str) -> list[str]:
    """Return a text's words, normalised as in the index."""
    return _split_into_lexemes(normalised_forms(text)[0].casefold())


def words_of_term(typed: str) -> list[str]:
    """Return a term's normalised words, ignoring invisible characters and an & at either end."""
    form = normalised_forms(typed)[0].casefold()
    return _split_into_lexemes(form.replace(ZERO_WIDTH, "").strip("& "))


def build_tsvector(*texts: str | None) -> str:
    """Return an ad's texts as a `tsvector`, spaced so that no phrase matches across two texts."""
    positioned: list[str] = []
    unpositioned: dict[str, None] = {}
    position = 0
    for text in filter(None, texts):
        plain, *written_out = (form.casefold() for form in normalised_forms(text))
        end = 0
        for match in _WORD_PATTERN.finditer(plain):
            # Skip a position, so that separated syllables do not match as one word.
            follows_gap = not is_spaced(match[0]) and match.start() > end
            position += 2 if follows_gap else 1
            end = match.end()
            positioned.append(f"{_to_lexeme(match[0])}:{position}")
        position += 1
        for form in (plain, *written_out):
            unpositioned |= dict.fromkeys(islice(_compounds(form), MAX_COMPOUNDS))
        unpositioned |= dict.fromkeys(
            word for form in written_out for word in _split_into_lexemes(form)
        )
    return " ".join([*positioned, *islice(unpositioned, 2 * MAX_COMPOUNDS)])


def exact_tsquery(term: SearchTerm) -> str:
    """Return a `tsquery` without false positives: the term's words, adjacent and in order."""
    phrase = " <-> ".join(f"'{word}'" for word in words_of_term(term.typed))
    return f"{phrase}:*" if term.is_open else phrase


def candidate_tsquery(term: SearchTerm) -> str:
    """Return a `tsquery` without false negatives for the term. It does not use positions."""
    return _or_query(_spelling_query(spelling, is_open=term.is_open) for spelling in term.spellings)


def _spelling_query(spelling: Spelling, *, is_open: bool) -> str:
    """Return a `tsquery` for a spelling's words, whether separate or run together.

    "copper kettle" gives `('copper' & 'kettle' | 'copperkettle':*)`. Words after the first pair
    that is run together are not required.
    """
    last_word = _and_query(_lexemes_of_part(spelling.parts[-1]))
    query = f"{last_word}:*" if is_open else last_word
    # Work backwards from the last word. `:*` matches a prefix. Where the term has "&" or "and", the
    # text may attach that to either word: "pikeand perch", "pike andperch".
    joints = zip(pairwise(spelling.parts), spelling.joints, strict=True)
    for (part, following), joint in reversed(list(joints)):
        and_words = () if joint is Joint.PLAIN else JOINABLE_AND_WORDS
        and_prefixed = _prefix_queries(and_words, [following]) if is_spaced(following) else []
        separate = f"{_and_query(_lexemes_of_part(part))} & {_or_query([query, *and_prefixed])}"
        ends = (*and_words, following) if is_spaced(following) else and_words
        run_together = _prefix_queries([part], ends) if is_spaced(part) else []
        query = _or_query([separate, *run_together])
    return query


def _prefix_queries(starts: Iterable[str], ends: Sequence[str]) -> list[str]:
    return [f"'{_to_lexeme(start + end)}':*" for start in starts for end in ends]


def _lexemes_of_part(part: str) -> Sequence[str]:
    """Return a word's lexeme or, in unspaced scripts, syllable pairs: singles are too common."""
    if is_spaced(part):
        return [_to_lexeme(part)]
    syllables = SYLLABLE.findall(part)
    pairs = [left + right for left, right in pairwise(syllables)]
    return [_to_lexeme(token) for token in pairs or syllables]


def _compounds(form: str) -> Iterator[str]:
    """Yield hyphenated words joined up ("a-b-c": ab, abc, bc), and adjacent syllable pairs."""
    for chain in _HYPHENATED_PATTERN.findall(form):
        links = _WORD_PATTERN.findall(chain)
        for start, first_link in enumerate(links):
            compound = first_link
            for link in links[start + 1 :]:
                if len(compound) >= MAX_LEXEME_LENGTH:
                    break
                compound += link
                yield _to_lexeme(compound)
    for syllables in _SYLLABLES_PATTERN.findall(form):
        for left, right in pairwise(SYLLABLE.findall(syllables)):
            yield _to_lexeme(left + right)


def _split_into_lexemes(form: str) -> list[str]:
    return [_to_lexeme(word) for word in _WORD_PATTERN.findall(form)]


def _to_lexeme(word: str) -> str:
    return "and" if word == "&" else word[:MAX_LEXEME_LENGTH]


def _and_query(lexemes: Iterable[str]) -> str:
    return " & ".join(f"'{lexeme}'" for lexeme in lexemes)


def _or_query(queries: Iterable[str]) -> str:
    alternatives = list(queries)
    return alternatives[0] if len(alternatives) == 1 else f"({' | '.join(alternatives)})"
