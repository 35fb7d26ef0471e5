"""Build PostgreSQL full-text values: a `tsvector` for an ad, a `tsquery` for a search term.

Somebody searches for "zip zap", and should also find the ads that say "Zip-Zap" or "ZipZap". Only
the term's regular expression (see `terms`) can decide that, but it is too slow for all ads. So the
index finds the texts that certainly contain the term, and the *candidates* that possibly do.

The vector has each word with its position. It also has, without positions, words with umlauts
written out and *compounds*: hyphenated words joined up ("zipzap"). Scripts such as Thai and Chinese
are not *spaced*. They are indexed by syllables, and their compounds are pairs of syllables.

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
_MAX_UNPOSITIONED = 2 * MAX_COMPOUNDS
"""The limit on all words without a position, over all texts of an ad."""

_WORD_PATTERN = re.compile(f"{LETTER}+|{UNSPACED}{VOWEL_MARK}*|&")
"""Matches a word, a syllable of an unspaced script, or an ampersand."""
_HYPHENATED_PATTERN = re.compile(f"(?<!{LETTER}){LETTER}++(?:[{ZERO_WIDTH}-]++{LETTER}++)+")
"""Matches a chain such as "zip-zap". `++` never backtracks, which keeps long words quick."""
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
    unpositioned: list[str] = []
    position = 0
    for text in texts:
        if not text:
            continue
        plain, *written_out = (form.casefold() for form in normalised_forms(text))

        previous_end = 0
        for match in _WORD_PATTERN.finditer(plain):
            position += 1
            if not is_spaced(match[0]) and match.start() > previous_end:
                position += 1  # Skip one, so that separated syllables do not match as one word.
            previous_end = match.end()
            positioned.append(f"{_to_lexeme(match[0])}:{position}")
        position += 1  # Leave a gap before the next text.

        for form in (plain, *written_out):
            unpositioned += islice(_compounds(form), MAX_COMPOUNDS)
        for form in written_out:
            unpositioned += _split_into_lexemes(form)

    distinct_unpositioned = list(dict.fromkeys(unpositioned))
    return " ".join(positioned + distinct_unpositioned[:_MAX_UNPOSITIONED])


def exact_tsquery(term: SearchTerm) -> str:
    """Return a `tsquery` without false positives: the term's words, adjacent and in order."""
    phrase = " <-> ".join(f"'{word}'" for word in words_of_term(term.typed))
    if term.is_open:
        phrase += ":*"  # The last word may be a prefix, so that "tent" finds "tents".
    return phrase


def candidate_tsquery(term: SearchTerm) -> str:
    """Return a `tsquery` without false negatives for the term. It does not use positions."""
    return _or_query(_spelling_query(spelling, is_open=term.is_open) for spelling in term.spellings)


def _spelling_query(spelling: Spelling, *, is_open: bool) -> str:
    """Return a `tsquery` for one normalised form of a term, with its words separate or joined.

    "copper kettle" gives `('copper' & 'kettle' | 'copperkettle':*)`, where `:*` matches a prefix.
    Words after the first pair that is run together are not required.
    """
    # The query grows from the last word to the first, because each word encloses the rest.
    query = _and_query(_lexemes_of_part(spelling.parts[-1]))
    if is_open:
        query += ":*"
    for index in reversed(range(len(spelling.joints))):
        word, next_word = spelling.parts[index], spelling.parts[index + 1]
        query = _prepend_word(word, spelling.joints[index], next_word, query)
    return query


def _prepend_word(word: str, joint: Joint, next_word: str, rest_query: str) -> str:
    """Extend `rest_query`, which matches a term from `next_word` on, by the word before that."""
    # If the term is "pike & perch" or "pike and perch", the text may attach "and" to either word.
    and_words: Sequence[str] = ()
    if joint is not Joint.PLAIN:
        and_words = JOINABLE_AND_WORDS

    rest_alternatives = [rest_query]
    attachable_words = list(and_words)
    if is_spaced(next_word):
        rest_alternatives += [_prefix_query(and_word + next_word) for and_word in and_words]
        attachable_words.append(next_word)

    # The word stands alone: "pike perch", "pike andperch".
    alternatives = [f"{_and_query(_lexemes_of_part(word))} & {_or_query(rest_alternatives)}"]
    if is_spaced(word):
        # It is run together with what follows: "pikeand perch", "pikeperch".
        alternatives += [_prefix_query(word + attached) for attached in attachable_words]
    return _or_query(alternatives)


def _prefix_query(prefix: str) -> str:
    return f"'{_to_lexeme(prefix)}':*"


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
    if len(alternatives) == 1:
        return alternatives[0]
    return f"({' | '.join(alternatives)})"
