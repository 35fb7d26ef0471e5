"""Choose the model that can read some rows of text, and judge whether it has read them."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import fmean
from unicodedata import normalize

from PIL import Image

from ppcfetch.catalogue.unread import UNCLEAR, UNSUPPORTED
from ppcfetch.content.model import RAPID, WRITING_SYSTEMS, installed_models
from ppcfetch.content.ocr.engine import LEFT_OUT, Found, OcrEngine, confidence_in
from ppcfetch.content.ocr.rapid import Rapid
from ppcfetch.content.ocr.rows import descends
from ppcfetch.content.ocr.shapes import NAMES, likelihoods

LATIN, VIETNAMESE = "Latin", "Vietnamese"
SURE = 88
"""From this confidence on, no other model is tried, and a word counts without others around it."""
MIN_CONFIDENCE = 80
"""Of all rows together."""
MIN_OF_ROW = 65
NO_IDEA = 25
"""Below this confidence a word was not read at all."""
POSSIBLE, LIKELY = 0.05, 0.6
MAX_TRIED = 3
"""How many writing systems are tried besides Latin."""
DEADLINE_MS = 60_000
"""Noise can keep Tesseract busy for ever; on a busy machine, an ordinary picture takes seconds."""

_LETTERS = re.compile(r"[^\W\d_]{2}")
_ACCENTED = re.compile(r"[\u00c0-\u024f\u1e00-\u1eff]")
_VOWELS = re.compile(r"(?:[aeiouy][\u0300-\u036f]*)+", re.IGNORECASE)
_OWN_LETTERS = {
    VIETNAMESE: "[\u01a0\u01af\u1ea0-\u1ef9]",
    "Cyrillic": "[бджзилфцчшщыьэюяй]",
    "Greek": "[γδθλξπσφψωάέήίώ]",
}
_HAN = ["Japanese", "Chinese"]
_SHORT = 2
_WITHOUT_LATIN = {f"Tesseract {name}" for name in ("Cyrillic", "Greek", "Arabic", "Hebrew")}
"""These models read Latin words as letters of their own, always or often."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """What one model has read in each row."""

    model: str
    rows: Sequence[Sequence[Found]]

    @property
    def confidence(self) -> float:
        """How sure the model is of all rows together."""
        return confidence_in(self.words)

    @property
    def words(self) -> list[Found]:
        """The words of all rows."""
        return [word for row in self.rows for word in row]

    @property
    def has_doubts(self) -> bool:
        """Whether a word may be in another writing system."""
        return any(
            word.confidence < (SURE if _ACCENTED.search(word.text) else MIN_CONFIDENCE)
            and _LETTERS.search(word.text)
            for word in self.words
        )

    @property
    def may_be_vietnamese(self) -> bool:
        """Whether it has words with accents, and nearly all of them are single syllables."""
        accented = [
            normalize("NFD", word.text) for word in self.words if _ACCENTED.search(word.text)
        ]
        return 5 * sum(len(_VOWELS.findall(text)) > 1 for text in accented) < len(accented)

    def shows(self, writing_system: str) -> bool:
        """Return whether it has more than what a Latin text could be mistaken for."""
        own = _OWN_LETTERS.get(writing_system)
        sure = (word.text for word in self.words if word.confidence >= SURE)
        return own is None or any(re.search(own, text, re.IGNORECASE) for text in sure)


class Models:
    """The installed models, each of which is loaded when it is first needed."""

    def __init__(self, engine: str | None = None) -> None:
        """Use the models of one engine, or of all."""
        self._engine = engine or ""
        self._loaded: dict[str, OcrEngine] = {}

    def names(self, writing_system: str | None = None) -> list[str]:
        """Return those that are installed now: all, or those for one writing system."""
        installed = [name for name in installed_models() if name.startswith(self._engine)]
        wanted = installed if writing_system is None else WRITING_SYSTEMS.get(writing_system, ())
        return [name for name in wanted if name in installed]

    def load(self, name: str) -> OcrEngine:
        """Return the engine with a model."""
        if name not in self._loaded:
            self._loaded[name] = _load(name)
        return self._loaded[name]

    def close(self) -> None:
        """Free their memory."""
        while self._loaded:
            self._loaded.popitem()[1].close()

    def read(self, rows: Sequence[Image.Image]) -> Attempt | str:
        """Return the best reading of rows that belong together, or why none is good enough."""
        odds = [likelihoods(row) for row in rows]
        ranked = _ranked(odds, [row.width for row in rows])
        seen = [ranked[0], *(name for name in ranked if any(row[name] > LIKELY for row in odds))]
        seen = [name for name in seen if name != VIETNAMESE]  # French has the same shapes
        attempts: list[Attempt] = []
        for name in ranked:  # grows when a Latin model meets words that are not for it
            if name not in {*seen, LATIN, VIETNAMESE} and _is_sure(attempts):
                continue  # a doubtful word does not make up for letters that no row shows
            for model in self.names(name):
                attempt = self._attempt(model, rows)
                if name == LATIN:
                    other = _stray(attempt, rows, ranked[0])
                    hint = other or (VIETNAMESE if attempt.may_be_vietnamese else LATIN)
                    ranked += [] if hint in ranked else [hint]
                    if other:
                        seen.append(other)
                        continue
                if all(map(is_legible, attempt.rows)) and attempt.shows(name):
                    if attempt.confidence >= SURE and not (name == LATIN and attempt.has_doubts):
                        return attempt
                    attempts.append(attempt)
        if lacking := [name for name in seen if not self.names(name)]:
            return lacking[0] if lacking[0] in WRITING_SYSTEMS else UNSUPPORTED
        good = (attempt for attempt in attempts if attempt.confidence >= MIN_CONFIDENCE)
        return max(good, key=lambda attempt: attempt.confidence, default=None) or UNCLEAR

    def row(self, model: str, row: Image.Image) -> Sequence[Found]:
        """Return the words of one row, with those in Latin letters among them."""
        words = self.load(model).row(row)
        if model in WRITING_SYSTEMS[LATIN]:
            return [_as_bar_or_letter(word, row) for word in words]
        if model not in _WITHOUT_LATIN:
            return words
        latin = self.row(self.names(LATIN)[0], row)
        if (
            min((word.confidence for word in latin), default=0) >= SURE
            and likelihoods(row)[LATIN] > LIKELY
        ):
            return latin
        return [next((one for one in latin if _is_better(one, word)), word) for word in words]

    def _attempt(self, model: str, rows: Sequence[Image.Image]) -> Attempt:
        """Read up to the first row at which the model fails."""
        read = []
        for row in rows:
            read.append(self.row(model, row))
            if not is_legible(read[-1]):
                break
        return Attempt(model, read)


def is_legible(row: Sequence[Found], least: float = MIN_OF_ROW) -> bool:
    """Return whether a row has been read, and has no long word of which the model had no idea."""
    lost = (word.box for word in row if word.confidence < NO_IDEA)
    is_whole = all(right - left < 1.5 * (bottom - top) for left, top, right, bottom in lost)
    return is_whole and confidence_in(row) >= least and all(word.text != LEFT_OUT for word in row)


def _is_sure(attempts: Sequence[Attempt]) -> bool:
    return any(attempt.confidence >= SURE for attempt in attempts)


def _ranked(odds: Sequence[Mapping[str, float]], widths: Sequence[int]) -> list[str]:
    """Return the writing systems that are worth a try, the likeliest first."""
    shares = {name: fmean([row[name] for row in odds], widths) for name in NAMES}
    ranked = sorted(NAMES, key=shares.__getitem__, reverse=True)
    others = [name for name in ranked if name != LATIN and shares[name] >= POSSIBLE][:MAX_TRIED]
    others += _HAN if ranked[0] in _HAN else []
    return [name for name in ranked if name == LATIN or name in others]


def _stray(attempt: Attempt, rows: Sequence[Image.Image], likeliest: str) -> str | None:
    """Return the writing system of words that a Latin model should not have read."""
    if likeliest == VIETNAMESE and attempt.may_be_vietnamese:
        return VIETNAMESE  # it leaves out the accents, and is sure of the rest
    for words, row in zip(attempt.rows, rows, strict=False):
        for left, _, right, _ in (word.box for word in words if word.confidence < MIN_CONFIDENCE):
            if right - left > 2 * row.height:
                odds = likelihoods(row.crop((left, 0, right, row.height)))
                if odds[LATIN] + odds[VIETNAMESE] < POSSIBLE:
                    return max(odds, key=odds.__getitem__)
    return None


def _is_better(latin: Found, word: Found) -> bool:
    """Return whether a Latin model has read the same word, and better."""
    lefts, _, rights, _ = zip(latin.box, word.box, strict=True)
    is_same = 2 * (min(rights) - max(lefts)) > max(rights) - min(lefts)
    if latin.text.isupper() and word.text.isalpha() and word.confidence >= SURE:
        return False  # capitals often look the same in both, and so do short words
    is_plain = not latin.text.isalpha() or (latin.text.isascii() and len(latin.text) > _SHORT)
    return is_same and is_plain and latin.confidence >= max(SURE, word.confidence)


def _as_bar_or_letter(word: Found, row: Image.Image) -> Found:
    """Tell a bar between two headlines from the word "I": it reaches below the baseline."""
    if word.text not in {"I", "l", "|"}:
        return word
    letter = "I" if word.text == "|" else word.text
    return replace(word, text="|" if descends(row, word.box[0], word.box[2]) else letter)


def _load(name: str) -> OcrEngine:
    if name == RAPID:
        return Rapid()
    from ppcfetch.content.ocr.tesseract import Tesseract  # noqa: PLC0415 - may not be installed

    return Tesseract(DEADLINE_MS, name.split()[1])
