"""Match a search term (a typed word or phrase) against text, for search and brand alerts.

A term compiles to a regular expression that tolerates other spacing and punctuation: "Pike & Perch"
finds "pike and perch" and "PikePerch". Both term and text are first normalised by `letters`.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from functools import lru_cache
from itertools import pairwise

from ppcfetch.text.comparing.letters import (
    LETTER_RUN_PATTERN,
    SYLLABLE,
    VOWEL_MARK,
    WORD_CHARS,
    WORD_JOINERS,
    ZERO_WIDTH,
    forms_with_spans,
    normalised_forms,
)

SHORT_TERM_LETTERS = 3
"""In a term of up to this many letters, separators are required: "T&O" does not find "to"."""
JOINABLE_AND_WORDS = ("and", "und")
"""The words for & that may lose their spaces, as in pikeandperch."""
AND_WORDS = (*JOINABLE_AND_WORDS, "et", "y")

_LETTER = f"[{WORD_CHARS}]"
_NOT_AFTER_LETTER = f"(?<!{_LETTER})"
_NOT_BEFORE_LETTER = f"(?!{_LETTER})"
_SEPARATOR = f"[^{WORD_CHARS}]*+"
"""Matches the non-word characters between two words. Possessive, to avoid slow backtracking."""
_UP_TO_AND_SIGN = f"[^{WORD_CHARS}&+]*+[&+]"

type LetterRegex = Callable[[str], str]
"""Maps a lower-case letter to a regex for it, which may also accept look-alike characters."""


class Joint(Enum):
    """The kind of separator between two words of a term."""

    PLAIN = auto()
    """Spaces or punctuation. A matching text may have different ones, or none."""
    SIGN = auto()
    """& or +. A matching text may also spell it out as "and"."""
    AND = auto()
    """A word such as "and". A matching text needs such a word too, or & or +."""


@dataclass(frozen=True, slots=True)
class Spelling:
    """One normalised form of a term, split into words and the separators between them."""

    parts: tuple[str, ...]
    """The words, in lower case. There is at least one."""
    joints: tuple[Joint, ...] = ()

    @property
    def letters(self) -> int:
        """The total number of letters and digits."""
        return sum(map(len, self.parts))

    def pattern(
        self, letter_regex: LetterRegex = re.escape, *, starts: bool = True, ends: bool = True
    ) -> str:
        """Return a regex for normalised text, in lower case unless `letter_regex` adds capitals.

        `starts` and `ends` require a word boundary before and after the match.
        """
        start_boundary = end_boundary = ""
        if starts and is_spaced(self.parts[0]):
            start_boundary = _NOT_AFTER_LETTER
        if ends and is_spaced(self.parts[-1]):
            end_boundary = _NOT_BEFORE_LETTER

        if self.parts == ("and",):  # The term "and" also finds "&".
            return f"(?:&|{_NOT_AFTER_LETTER}{_word_regex('and', letter_regex)}{end_boundary})"
        is_short = self.letters <= SHORT_TERM_LETTERS and all(map(is_spaced, self.parts))
        regex = _word_regex(self.parts[0], letter_regex)
        for joint, part in zip(self.joints, self.parts[1:], strict=True):
            regex += _joint_regex(joint, is_short=is_short) + _word_regex(part, letter_regex)
        return start_boundary + regex + end_boundary


@dataclass(frozen=True, slots=True)
class SearchTerm:
    """A word or phrase to search for, as the user typed it."""

    typed: str
    is_open: bool = False
    """Whether the last word also matches as a prefix, so that "tent" finds "tents"."""

    @property
    def spellings(self) -> Sequence[Spelling]:
        """The normalised forms ("Möwe": mowe, then moewe); empty without letters or digits."""
        return _parse_spellings(self.typed)

    def is_in(self, text: str) -> bool:
        """Return whether a text contains the term."""
        return any(_compile_term(self).search(form.casefold()) for form in normalised_forms(text))

    def spans_in(self, text: str) -> Iterator[tuple[int, int]]:
        """Yield the start and end of each match in the original text, possibly twice."""
        for form, origins in forms_with_spans(text):
            for match in _compile_term(self).finditer(form):
                yield origins[match.start()][0], origins[match.end() - 1][1]


def is_spaced(part: str) -> bool:
    """Return whether a word's script marks word boundaries, as Latin does and Thai does not."""
    return not SYLLABLE.match(part)


@lru_cache(maxsize=50_000)
def _parse_spellings(typed: str) -> Sequence[Spelling]:
    spellings = (
        _parse_spelling(form.replace(ZERO_WIDTH, "").casefold()) for form in normalised_forms(typed)
    )
    return tuple(spelling for spelling in spellings if spelling.parts)


def _parse_spelling(form: str) -> Spelling:
    words = list(LETTER_RUN_PATTERN.finditer(form))
    if not words:
        return Spelling(())

    parts = [words[0][0]]
    joints = []
    follows_and = False
    for previous, word in pairwise(words):
        gap = form[previous.end() : word.start()]
        if follows_and:
            joints.append(Joint.AND)
            follows_and = False
        elif word[0] in AND_WORDS and word is not words[-1]:
            # An "and" between two words is a separator. At either end it is an ordinary word.
            follows_and = True
            continue
        elif "&" in gap or "+" in gap:
            joints.append(Joint.SIGN)
        else:
            joints.append(Joint.PLAIN)
        parts.append(word[0])
    return Spelling(tuple(parts), tuple(joints))


@lru_cache(maxsize=1_000)
def _compile_term(term: SearchTerm) -> re.Pattern[str]:
    alternatives = [spelling.pattern(ends=not term.is_open) for spelling in term.spellings]
    regex = "|".join(alternatives) or "(?!)"  # A term without letters matches nothing.
    if term.is_open:
        regex = f"(?:{regex}){_LETTER}*"  # Include the rest of the last word in the match.
    return re.compile(regex)


def _word_regex(part: str, letter_regex: LetterRegex) -> str:
    """Return a regex for a word that allows hyphens and invisible characters inside it."""
    if is_spaced(part):
        return WORD_JOINERS.join(map(letter_regex, part))
    # A syllable is a letter with its vowel marks. No further mark may follow the last syllable,
    # because that would make it a different syllable.
    syllables = []
    for syllable in SYLLABLE.findall(part):
        letter, vowel_marks = syllable[0], syllable[1:]
        syllables.append(letter_regex(letter) + vowel_marks)
    return WORD_JOINERS.join(syllables) + f"(?!{VOWEL_MARK})"


def _joint_regex(joint: Joint, *, is_short: bool) -> str:
    """Return a regex for the text between two words; in a short term it may not be empty."""
    if joint is Joint.PLAIN:
        if is_short:
            return _NOT_BEFORE_LETTER + _SEPARATOR
        return _SEPARATOR

    and_word = f"{_NOT_AFTER_LETTER}(?i:{'|'.join(AND_WORDS)}){_NOT_BEFORE_LETTER}"
    if not is_short:
        and_word += f"|(?i:{'|'.join(JOINABLE_AND_WORDS)})"
    up_to_and_word = f"{_SEPARATOR}(?:{and_word})"

    if joint is Joint.SIGN and not is_short:
        # The text may omit a typed "&": "Pike & Perch" finds "PikePerch".
        return f"(?:{up_to_and_word})?{_SEPARATOR}"
    return f"(?:{up_to_and_word}|{_UP_TO_AND_SIGN}){_SEPARATOR}"
