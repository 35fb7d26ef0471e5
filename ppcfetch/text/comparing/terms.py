"""A term is a word or phrase that is looked for. Its pattern decides whether a text has it."""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from functools import lru_cache

from ppcfetch.text.comparing.letters import (
    GAP,
    IN_WORD,
    MARK,
    PART,
    SYLLABLE,
    TIGHT,
    readings,
    traced_readings,
)

SHORT = 3
"""Up to this many letters, the signs between them are part of a name: T&O is not "to"."""
RUN_TOGETHER = ("and", "und")
"""The words for & that may lose their spaces, as in pikeandperch."""
AND = (*RUN_TOGETHER, "et", "y")

_LETTER = f"[{IN_WORD}]"
_BETWEEN = f"[^{IN_WORD}]*+"
"""Separates the parts of a term. It takes no letter and gives nothing back, so it stays fast."""
_TO_SIGN = f"[^{IN_WORD}&+]*+[&+]"

Alike = Callable[[str], str]
"""Returns the pattern for a letter in lower case."""


class Joint(Enum):
    """What stands between two parts of a term."""

    PLAIN = auto()
    """Spaces or signs. A text may have others, or none."""
    SIGN = auto()
    """& or +. A text may also have a word for it."""
    AND = auto()
    """A word for &. A text must have one too, or the sign."""


@dataclass(frozen=True, slots=True)
class Spelling:
    """One reading of a term."""

    parts: tuple[str, ...]
    """At least one, in lower case."""
    joints: tuple[Joint, ...] = ()

    @property
    def letters(self) -> int:
        """How many letters and digits it has."""
        return sum(map(len, self.parts))

    def pattern(self, alike: Alike = re.escape, *, starts: bool = True, ends: bool = True) -> str:
        """Return what finds it in a reading, in lower case unless `alike` allows others.

        With `starts` and `ends`, a word of the text has to do so where the term does.
        """
        if self.parts == ("and",):
            return f"(?:&|(?<!{_LETTER}){_spelled('and', alike)}{f'(?!{_LETTER})' * ends})"
        first, *others = self.parts
        pieces = [f"(?<!{_LETTER})" * (starts and is_spaced(first)), _spelled(first, alike)]
        is_short = self.letters <= SHORT and all(map(is_spaced, self.parts))
        for joint, part in zip(self.joints, others, strict=True):
            pieces += [_joined(joint, is_short=is_short), _spelled(part, alike)]
        return "".join(pieces) + f"(?!{_LETTER})" * (ends and is_spaced(self.parts[-1]))


@dataclass(frozen=True, slots=True)
class Term:
    """A word or phrase as somebody typed it."""

    typed: str
    is_open: bool = False
    """Its last word may be the beginning of a longer one."""

    @property
    def spellings(self) -> Sequence[Spelling]:
        """The plain one first; none if it has no letter or digit."""
        return _spellings(self.typed)

    def is_in(self, text: str) -> bool:
        """Return whether a text has the term."""
        return any(_pattern(self).search(reading.casefold()) for reading in readings(text))

    def spans_in(self, text: str) -> Iterator[tuple[int, int]]:
        """Yield where a text has the term; a place may come twice."""
        for reading, origins in traced_readings(text):
            for found in _pattern(self).finditer(reading):
                yield origins[found.start()][0], origins[found.end() - 1][1]


def is_spaced(part: str) -> bool:
    """Return whether some letters are of a script that shows where words end."""
    return not SYLLABLE.match(part)


@lru_cache(maxsize=50_000)
def _spellings(typed: str) -> Sequence[Spelling]:
    found = (_spelling(reading.replace(GAP, "").casefold()) for reading in readings(typed))
    return tuple(spelling for spelling in found if spelling.parts)


def _spelling(reading: str) -> Spelling:
    found = list(PART.finditer(reading))
    parts: list[str] = []
    joints: list[Joint] = []
    is_and, end = False, 0
    for part in found:
        has_sign, end = bool({"&", "+"} & {*reading[end : part.start()]}), part.end()
        if parts and part[0] in AND and not is_and and part is not found[-1]:
            is_and = True
            continue
        if parts:
            joints.append(Joint.AND if is_and else Joint.SIGN if has_sign else Joint.PLAIN)
        parts.append(part[0])
        is_and = False
    return Spelling(tuple(parts), tuple(joints))


@lru_cache(maxsize=1_000)
def _pattern(term: Term) -> re.Pattern[str]:
    each = "|".join(one.pattern(ends=not term.is_open) for one in term.spellings) or "(?!)"
    return re.compile(f"(?:{each}){_LETTER}*" if term.is_open else each)


def _spelled(part: str, alike: Alike) -> str:
    if is_spaced(part):
        return TIGHT.join(map(alike, part))
    syllables = (alike(one[0]) + one[1:] for one in SYLLABLE.findall(part))
    return TIGHT.join(syllables) + f"(?!{MARK})"


def _joined(joint: Joint, *, is_short: bool) -> str:
    if joint is Joint.PLAIN:
        return f"(?!{_LETTER})" * is_short + _BETWEEN
    words = f"(?<!{_LETTER})(?i:{'|'.join(AND)})(?!{_LETTER})"
    if not is_short:
        words += f"|(?i:{'|'.join(RUN_TOGETHER)})"
    sign = "" if joint is Joint.SIGN and not is_short else _TO_SIGN
    return f"(?:{_BETWEEN}(?:{words})|{sign}){_BETWEEN}"
