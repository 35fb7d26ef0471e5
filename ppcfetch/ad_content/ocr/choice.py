"""Choose the OCR model for the rows of text in an ad's screenshot, and validate its result.

Each model reads only certain writing systems: a Latin model turns a Russian headline into nonsense.
So `likelihoods` estimates the writing system from the pixels, and models are tried in that order
until one is confident. A row is one line of text, and confidences run from 0 to 100.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import fmean
from unicodedata import normalize

from PIL import Image

from ppcfetch.ad_content.model import RAPID, WRITING_SYSTEMS, installed_models
from ppcfetch.ad_content.ocr.engine import SKIPPED_TEXT, OcrEngine, OcrWord, confidence_in
from ppcfetch.ad_content.ocr.rapid import Rapid
from ppcfetch.ad_content.ocr.rows import descends
from ppcfetch.ad_content.ocr.shapes import SYSTEM_NAMES, likelihoods
from ppcfetch.catalogue.unread import UNCLEAR, UNSUPPORTED

LATIN, VIETNAMESE = "Latin", "Vietnamese"
HIGH_CONFIDENCE = 88
"""At this confidence no other model is tried, and a word is trusted on its own."""
MIN_CONFIDENCE = 80
"""The minimum confidence over all rows together."""
MIN_ROW_CONFIDENCE = 65
MIN_WORD_CONFIDENCE = 25
"""Below this confidence a word counts as unreadable."""
# The probabilities at which a writing system is worth trying, and is considered present.
POSSIBLE, LIKELY = 0.05, 0.6
MAX_TRIED = 3
"""How many writing systems are tried besides Latin."""
DEADLINE_MS = 60_000
"""Noise can keep Tesseract busy for ever; on a busy machine, an ordinary picture takes seconds."""

_TWO_LETTERS_PATTERN = re.compile(r"[^\W\d_]{2}")
_ACCENT_PATTERN = re.compile(r"[\u00c0-\u024f\u1e00-\u1eff]")
_VOWELS_PATTERN = re.compile(r"(?:[aeiouy][\u0300-\u036f]*)+", re.IGNORECASE)
_DISTINCTIVE_LETTERS = {
    VIETNAMESE: "[\u01a0\u01af\u1ea0-\u1ef9]",
    "Cyrillic": "[бджзилфцчшщыьэюяй]",
    "Greek": "[γδθλξπσφψωάέήίώ]",
}
# These share characters, so if either is the likeliest, both are tried.
_HAN = ["Japanese", "Chinese"]
_SHORT_WORD = 2
_MODELS_WITHOUT_LATIN = {f"Tesseract {name}" for name in ("Cyrillic", "Greek", "Arabic", "Hebrew")}
"""These models often or always misread Latin words as letters of their own alphabet."""


@dataclass(frozen=True, slots=True)
class OcrAttempt:
    """The words that one model recognised in each row."""

    model: str
    rows: Sequence[Sequence[OcrWord]]

    @property
    def confidence(self) -> float:
        """The mean confidence over all rows."""
        return confidence_in(self.words)

    @property
    def words(self) -> list[OcrWord]:
        """The words of all rows."""
        return [word for row in self.rows for word in row]

    @property
    def has_doubts(self) -> bool:
        """Whether a word's confidence is so low that it may be in another writing system."""
        for word in self.words:
            required = HIGH_CONFIDENCE if _ACCENT_PATTERN.search(word.text) else MIN_CONFIDENCE
            if word.confidence < required and _TWO_LETTERS_PATTERN.search(word.text):
                return True
        return False

    @property
    def may_be_vietnamese(self) -> bool:
        """Whether there are accented words, and over four in five are single syllables."""
        accented = [
            normalize("NFD", word.text) for word in self.words if _ACCENT_PATTERN.search(word.text)
        ]
        # A Vietnamese word is one syllable, so it has only one group of vowels.
        polysyllabic_count = sum(len(_VOWELS_PATTERN.findall(text)) > 1 for text in accented)
        return 5 * polysyllabic_count < len(accented)

    def shows(self, writing_system: str) -> bool:
        """Return whether a confident word has a letter peculiar to the writing system.

        Always true for writing systems that Latin text cannot be mistaken for.
        """
        pattern = _DISTINCTIVE_LETTERS.get(writing_system)
        texts = (word.text for word in self.words if word.confidence >= HIGH_CONFIDENCE)
        return pattern is None or any(re.search(pattern, text, re.IGNORECASE) for text in texts)


class Models:
    """The installed models, each of which is loaded when it is first needed."""

    def __init__(self, engine: str | None = None, *, rapid_models: Path | None = None) -> None:
        """Use the models of one engine, or of all. `rapid_models` replaces RapidOCR's folder."""
        self._rapid_models = rapid_models
        self._engine = engine or ""
        self._loaded: dict[str, OcrEngine] = {}

    def names(self, writing_system: str | None = None) -> list[str]:
        """Return the names of the installed models: all, or those for one writing system."""
        installed = [name for name in installed_models() if name.startswith(self._engine)]
        wanted = installed if writing_system is None else WRITING_SYSTEMS.get(writing_system, ())
        return [name for name in wanted if name in installed]

    def load(self, name: str) -> OcrEngine:
        """Return the engine for the named model, loading it on first use."""
        if name not in self._loaded:
            self._loaded[name] = _load_engine(name, self._rapid_models)
        return self._loaded[name]

    def close(self) -> None:
        """Free the memory of the loaded models."""
        while self._loaded:
            self._loaded.popitem()[1].close()

    def read(self, rows: Sequence[Image.Image]) -> OcrAttempt | str:
        """Return the best OCR result for one ad's rows, or a reason if none is good enough.

        The reason is `UNCLEAR`, `UNSUPPORTED`, or a writing system whose model is not installed.
        """
        odds = [likelihoods(row) for row in rows]
        to_try = _rank_writing_systems(odds, [row.width for row in rows])
        # The writing systems that appear to be present: the likeliest, and any likely in one row.
        likely = [name for name in to_try if any(row_odds[name] > LIKELY for row_odds in odds)]
        # Vietnamese is left out, because French has the same shapes.
        present = [name for name in (to_try[0], *likely) if name != VIETNAMESE]
        attempts: list[OcrAttempt] = []
        for name in to_try:  # The loop may append to this list.
            if name not in {*present, LATIN, VIETNAMESE} and _any_confident(attempts):
                continue  # one doubtful word is no reason to try a system seen in no row
            for model in self.names(name):
                attempt = self._attempt(model, rows)
                if name == LATIN:
                    # A Latin result can reveal another writing system, which is then tried too. If
                    # the model has clearly misread that system, its result is discarded.
                    other_system = _non_latin_system(attempt, rows, to_try[0])
                    hint = other_system or (VIETNAMESE if attempt.may_be_vietnamese else LATIN)
                    if hint not in to_try:
                        to_try.append(hint)
                    if other_system:
                        present.append(other_system)
                        continue
                if not all(map(is_legible, attempt.rows)) or not attempt.shows(name):
                    continue
                is_doubtful_latin = name == LATIN and attempt.has_doubts
                if attempt.confidence >= HIGH_CONFIDENCE and not is_doubtful_latin:
                    return attempt
                attempts.append(attempt)
        # No result was beyond doubt. Report a missing model, or else settle for the best result.
        if missing := [name for name in present if not self.names(name)]:
            return missing[0] if missing[0] in WRITING_SYSTEMS else UNSUPPORTED
        usable = (attempt for attempt in attempts if attempt.confidence >= MIN_CONFIDENCE)
        return max(usable, key=lambda attempt: attempt.confidence, default=None) or UNCLEAR

    def row(self, model: str, row: Image.Image) -> Sequence[OcrWord]:
        """Read one row with a model, using a Latin model for embedded Latin words if needed."""
        words = self.load(model).row(row)
        if model in WRITING_SYSTEMS[LATIN]:
            return [_as_bar_or_letter(word, row) for word in words]
        if model not in _MODELS_WITHOUT_LATIN:
            return words
        latin = self.row(self.names(LATIN)[0], row)
        lowest_confidence = min((word.confidence for word in latin), default=0)
        if lowest_confidence >= HIGH_CONFIDENCE and likelihoods(row)[LATIN] > LIKELY:
            return latin
        # The row mixes alphabets, so choose between the two models word by word.
        return [next((alt for alt in latin if _prefer_latin(alt, word)), word) for word in words]

    def _attempt(self, model: str, rows: Sequence[Image.Image]) -> OcrAttempt:
        """Read rows with one model, stopping after the first illegible row."""
        words_by_row = []
        for row in rows:
            words_by_row.append(self.row(model, row))
            if not is_legible(words_by_row[-1]):
                break
        return OcrAttempt(model, words_by_row)


def is_legible(row: Sequence[OcrWord], least: float = MIN_ROW_CONFIDENCE) -> bool:
    """Return whether a row's confidence reaches `least`, with no gap or long unreadable word."""
    unreadable = (word.box for word in row if word.confidence < MIN_WORD_CONFIDENCE)
    # An unreadable box is tolerated if it is under 1.5 times as wide as high, like an icon.
    is_whole = all(right - left < 1.5 * (bottom - top) for left, top, right, bottom in unreadable)
    return (
        is_whole and confidence_in(row) >= least and all(word.text != SKIPPED_TEXT for word in row)
    )


def _any_confident(attempts: Sequence[OcrAttempt]) -> bool:
    return any(attempt.confidence >= HIGH_CONFIDENCE for attempt in attempts)


def _rank_writing_systems(odds: Sequence[Mapping[str, float]], widths: Sequence[int]) -> list[str]:
    """Return the writing systems that are worth a try, the likeliest first."""
    means = {name: fmean([row[name] for row in odds], widths) for name in SYSTEM_NAMES}
    ranked = sorted(SYSTEM_NAMES, key=means.__getitem__, reverse=True)
    others = [name for name in ranked if name != LATIN and means[name] >= POSSIBLE][:MAX_TRIED]
    if ranked[0] in _HAN:
        others += _HAN
    return [name for name in ranked if name == LATIN or name in others]


def _non_latin_system(
    attempt: OcrAttempt, rows: Sequence[Image.Image], likeliest: str
) -> str | None:
    """Return the other writing system that a Latin model has misread, or None."""
    if likeliest == VIETNAMESE and attempt.may_be_vietnamese:
        return VIETNAMESE  # a Latin model drops accents but still reports high confidence
    # Classify each doubtful word by its shape, if it is over twice as wide as the row is high.
    for words, row in zip(attempt.rows, rows, strict=False):
        for left, _, right, _ in (word.box for word in words if word.confidence < MIN_CONFIDENCE):
            if right - left > 2 * row.height:
                odds = likelihoods(row.crop((left, 0, right, row.height)))
                if odds[LATIN] + odds[VIETNAMESE] < POSSIBLE:
                    return max(odds, key=odds.__getitem__)
    return None


def _prefer_latin(latin: OcrWord, word: OcrWord) -> bool:
    """Return whether the Latin model's word overlaps `word` and should replace it."""
    lefts, _, rights, _ = zip(latin.box, word.box, strict=True)
    # The boxes must share more than half of the width that they cover together.
    overlaps = 2 * (min(rights) - max(lefts)) > max(rights) - min(lefts)
    if latin.text.isupper() and word.text.isalpha() and word.confidence >= HIGH_CONFIDENCE:
        return False  # capitals often look the same in both alphabets, and so do short words
    # Accept a number, a word with punctuation, or an ASCII word of at least three letters.
    is_safe = not latin.text.isalpha() or (latin.text.isascii() and len(latin.text) > _SHORT_WORD)
    return overlaps and is_safe and latin.confidence >= max(HIGH_CONFIDENCE, word.confidence)


def _as_bar_or_letter(word: OcrWord, row: Image.Image) -> OcrWord:
    """Distinguish the separator "|" from the word "I": the bar extends below the baseline."""
    if word.text not in {"I", "l", "|"}:
        return word
    letter = "I" if word.text == "|" else word.text
    return replace(word, text="|" if descends(row, word.box[0], word.box[2]) else letter)


def _load_engine(name: str, rapid_models: Path | None) -> OcrEngine:
    if name == RAPID:
        return Rapid(rapid_models)
    from ppcfetch.ad_content.ocr.tesseract import Tesseract  # noqa: PLC0415 - may not be installed

    return Tesseract(DEADLINE_MS, name.split()[1])
