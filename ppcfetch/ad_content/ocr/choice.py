"""Choose the OCR model for the rows of text in an ad's screenshot, and validate its result.

Each model reads only certain writing systems: a Latin model turns a Russian headline into nonsense.
So `likelihoods` estimates the writing system from the pixels, and models are tried in that order.
For the Russian headline, that means the Cyrillic model first, and the Latin models if it fails.

A model's result is dropped if any row (one line of text) is illegible. Otherwise it is accepted at
once if its confidence is high. If no result is that good, the best one is taken, provided that it
reaches `MIN_CONFIDENCE`. Confidences run from 0 to 100, and likelihoods from 0 to 1.

Vietnamese looks like other accented Latin text, and a Latin model drops its accents without losing
confidence. So it is recognised by the words that a Latin model reads (`may_be_vietnamese`).
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import fmean
from unicodedata import normalize

from PIL import Image

from ppcfetch.ad_content.model import RAPID, TESSERACT, WRITING_SYSTEMS, installed_models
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
"""Below this mean confidence a row counts as illegible."""
MIN_WORD_CONFIDENCE = 25
"""Below this confidence a word counts as unreadable."""
_MIN_LIKELIHOOD_TO_TRY = 0.05
"""The likelihood at which a writing system is worth trying."""
_MIN_LIKELIHOOD_IF_PRESENT = 0.6
"""The likelihood above which a writing system is considered present in a row."""
_MAX_OTHER_SYSTEMS = 3
"""How many writing systems are tried besides Latin."""
DEADLINE_MS = 60_000
"""Noise can keep Tesseract busy for ever; on a busy machine, an ordinary picture takes seconds."""

_TWO_LETTERS_PATTERN = re.compile(r"[^\W\d_]{2}")
_ACCENT_PATTERN = re.compile(r"[\u00c0-\u024f\u1e00-\u1eff]")  # Latin letters such as é and ệ.
_VOWELS_PATTERN = re.compile(r"(?:[aeiouy][\u0300-\u036f]*)+", re.IGNORECASE)
"""A run of vowels, in text whose accents are separate characters (NFD)."""
_DISTINCTIVE_LETTERS = {
    VIETNAMESE: "[\u01a0\u01af\u1ea0-\u1ef9]",  # Letters such as ơ, ư and ạ.
    "Cyrillic": "[бджзилфцчшщыьэюяй]",
    "Greek": "[γδθλξπσφψωάέήίώ]",
}
# These share characters, so if either is the likeliest, both are tried.
_HAN = ["Japanese", "Chinese"]
_MIN_LATIN_LETTERS = 3
_MAX_ICON_ASPECT_RATIO = 1.5
"""An unreadable word with a lower ratio of width to height may be an icon."""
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
            required = MIN_CONFIDENCE
            if _ACCENT_PATTERN.search(word.text):
                required = HIGH_CONFIDENCE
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
        return polysyllabic_count < len(accented) / 5

    def is_plausible_for(self, writing_system: str) -> bool:
        """Return whether all rows are legible, and the text seems to be in the writing system."""
        all_rows_legible = all(is_legible(words) for words in self.rows)
        return all_rows_legible and self._has_distinctive_letter(writing_system)

    def is_certain_for(self, writing_system: str) -> bool:
        """Return whether the result is so confident that no other model needs to be tried."""
        is_doubtful_latin = writing_system == LATIN and self.has_doubts
        return self.confidence >= HIGH_CONFIDENCE and not is_doubtful_latin

    def _has_distinctive_letter(self, writing_system: str) -> bool:
        """Return whether a confident word has a letter peculiar to the writing system.

        Always true for writing systems that Latin text cannot be mistaken for.
        """
        pattern = _DISTINCTIVE_LETTERS.get(writing_system)
        if pattern is None:
            return True
        for word in self.words:
            if word.confidence >= HIGH_CONFIDENCE and re.search(pattern, word.text, re.IGNORECASE):
                return True
        return False


@dataclass(slots=True)
class _Candidates:
    """The writing systems that one ad may be in. A Latin model's result can reveal further ones."""

    ranked: list[str]
    """The systems to try, the likeliest first."""
    present: list[str]
    """The systems that appear to be in the ad, so that it matters if their models are missing."""
    tried_count: int = 0

    def take_next(self) -> str | None:
        if self.tried_count == len(self.ranked):
            return None
        system = self.ranked[self.tried_count]
        self.tried_count += 1
        return system

    def add(self, system: str) -> None:
        """Try a system last, unless it is a candidate already."""
        if system not in self.ranked:
            self.ranked.append(system)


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
        if writing_system is None:
            return installed
        return [name for name in WRITING_SYSTEMS.get(writing_system, ()) if name in installed]

    def load(self, name: str) -> OcrEngine:
        """Return the engine for the named model, loading it on first use."""
        if name not in self._loaded:
            self._loaded[name] = _load_engine(name, self._rapid_models)
        return self._loaded[name]

    def close(self) -> None:
        """Free the memory of the loaded models."""
        while self._loaded:
            _name, engine = self._loaded.popitem()
            engine.close()

    def read(self, rows: Sequence[Image.Image]) -> OcrAttempt | str:
        """Return the best OCR result for one ad's rows, or a reason if none is good enough.

        The reason is `UNCLEAR`, `UNSUPPORTED`, or a writing system whose model is not installed.
        """
        candidates = _guess_writing_systems(rows)
        plausible_attempts: list[OcrAttempt] = []
        # `_try_models` may add further candidates while this loop runs.
        while system := candidates.take_next():
            is_unlikely = system not in {*candidates.present, LATIN, VIETNAMESE}
            if is_unlikely and _any_confident(plausible_attempts):
                continue  # one doubtful word is no reason to try a system seen in no row
            for attempt in self._try_models(system, rows, candidates):
                if attempt.is_certain_for(system):
                    return attempt
                plausible_attempts.append(attempt)
        return self._best_or_reason(plausible_attempts, candidates.present)

    def _try_models(
        self, system: str, rows: Sequence[Image.Image], candidates: _Candidates
    ) -> Iterator[OcrAttempt]:
        """Yield the plausible results of a system's models; add any system that they reveal."""
        for model in self.names(system):
            attempt = self._attempt(model, rows)
            if system == LATIN:
                misread_system = _non_latin_system(attempt, rows, likeliest=candidates.ranked[0])
                if misread_system:
                    candidates.add(misread_system)
                    candidates.present.append(misread_system)
                    continue
                if attempt.may_be_vietnamese:
                    candidates.add(VIETNAMESE)
            if attempt.is_plausible_for(system):
                yield attempt

    def _best_or_reason(self, attempts: list[OcrAttempt], present: list[str]) -> OcrAttempt | str:
        """Report a missing model for a `present` system, or else settle for the best attempt."""
        for system in present:
            if system not in WRITING_SYSTEMS:
                return UNSUPPORTED
            if not self.names(system):
                return system
        usable = [attempt for attempt in attempts if attempt.confidence >= MIN_CONFIDENCE]
        if not usable:
            return UNCLEAR
        return max(usable, key=lambda attempt: attempt.confidence)

    def read_row(self, model: str, row: Image.Image) -> Sequence[OcrWord]:
        """Read one row with a model, using a Latin model for embedded Latin words if needed."""
        words = self.load(model).row(row)
        if model in WRITING_SYSTEMS[LATIN]:
            return [_as_bar_or_letter(word, row) for word in words]
        if model not in _MODELS_WITHOUT_LATIN:
            return words
        latin_words = self.read_row(self.names(LATIN)[0], row)
        lowest_confidence = min((word.confidence for word in latin_words), default=0)
        if (
            lowest_confidence >= HIGH_CONFIDENCE
            and likelihoods(row)[LATIN] > _MIN_LIKELIHOOD_IF_PRESENT
        ):
            return latin_words
        # The row mixes alphabets, so choose between the two models word by word.
        return [_better_reading(word, latin_words) for word in words]

    def _attempt(self, model: str, rows: Sequence[Image.Image]) -> OcrAttempt:
        """Read rows with one model, stopping after the first illegible row."""
        words_by_row = []
        for row in rows:
            words = self.read_row(model, row)
            words_by_row.append(words)
            if not is_legible(words):
                break
        return OcrAttempt(model, words_by_row)


def is_legible(words: Sequence[OcrWord], min_confidence: float = MIN_ROW_CONFIDENCE) -> bool:
    """Return whether a row's words are confident enough, with no gap or long unreadable word."""
    if confidence_in(words) < min_confidence:
        return False
    return not any(_is_missing_text(word) for word in words)


def _is_missing_text(word: OcrWord) -> bool:
    left, top, right, bottom = word.box
    may_be_icon = right - left < _MAX_ICON_ASPECT_RATIO * (bottom - top)
    is_unreadable = word.confidence < MIN_WORD_CONFIDENCE
    return word.text == SKIPPED_TEXT or (is_unreadable and not may_be_icon)


def _any_confident(attempts: Sequence[OcrAttempt]) -> bool:
    return any(attempt.confidence >= HIGH_CONFIDENCE for attempt in attempts)


def _guess_writing_systems(rows: Sequence[Image.Image]) -> _Candidates:
    """Estimate an ad's writing systems from the shapes in its rows, before any model reads them."""
    odds_by_row = [likelihoods(row) for row in rows]
    ranked = _rank_writing_systems(odds_by_row, [row.width for row in rows])
    present = []
    for system in ranked:
        if system == VIETNAMESE:
            continue  # French has the same shapes.
        is_likely_in_a_row = any(odds[system] > _MIN_LIKELIHOOD_IF_PRESENT for odds in odds_by_row)
        if system == ranked[0] or is_likely_in_a_row:
            present.append(system)
    return _Candidates(ranked, present)


def _rank_writing_systems(
    odds_by_row: Sequence[Mapping[str, float]], widths: Sequence[int]
) -> list[str]:
    """Return the writing systems that are worth a try, the likeliest first. Latin always is."""
    mean_odds = {}
    for system in SYSTEM_NAMES:
        mean_odds[system] = fmean([odds[system] for odds in odds_by_row], weights=widths)
    ranked = sorted(SYSTEM_NAMES, key=lambda system: mean_odds[system], reverse=True)
    possible = [
        system
        for system in ranked
        if system != LATIN and mean_odds[system] >= _MIN_LIKELIHOOD_TO_TRY
    ]
    chosen = {LATIN, *possible[:_MAX_OTHER_SYSTEMS]}
    if ranked[0] in _HAN:
        chosen.update(_HAN)
    return [system for system in ranked if system in chosen]


def _non_latin_system(
    attempt: OcrAttempt, rows: Sequence[Image.Image], likeliest: str
) -> str | None:
    """Return the other writing system that a Latin model has misread, or None."""
    if likeliest == VIETNAMESE and attempt.may_be_vietnamese:
        return VIETNAMESE  # a Latin model drops accents but still reports high confidence
    for words, row in zip(attempt.rows, rows, strict=False):
        for word in words:
            left, _top, right, _bottom = word.box
            is_wide_enough_to_classify = right - left > 2 * row.height
            if word.confidence < MIN_CONFIDENCE and is_wide_enough_to_classify:
                odds = likelihoods(row.crop((left, 0, right, row.height)))
                if odds[LATIN] + odds[VIETNAMESE] < _MIN_LIKELIHOOD_TO_TRY:
                    return max(odds, key=lambda system: odds[system])
    return None


def _better_reading(word: OcrWord, latin_words: Sequence[OcrWord]) -> OcrWord:
    """Return `word`, or the Latin model's word at the same position if that reading is better."""
    for latin in latin_words:
        if _overlap(latin, word) and _prefer_latin(latin, word):
            return latin
    return word


def _overlap(first: OcrWord, second: OcrWord) -> bool:
    """Return whether two words share more than half of the width that they cover together."""
    lefts, _tops, rights, _bottoms = zip(first.box, second.box, strict=True)
    shared_width = min(rights) - max(lefts)
    total_width = max(rights) - min(lefts)
    return shared_width > total_width / 2


def _prefer_latin(latin: OcrWord, word: OcrWord) -> bool:
    if latin.confidence < max(HIGH_CONFIDENCE, word.confidence):
        return False
    # Capitals often look the same in both alphabets, and so do short words.
    if latin.text.isupper() and word.text.isalpha() and word.confidence >= HIGH_CONFIDENCE:
        return False
    has_digit_or_punctuation = not latin.text.isalpha()
    is_long_ascii_word = latin.text.isascii() and len(latin.text) >= _MIN_LATIN_LETTERS
    return has_digit_or_punctuation or is_long_ascii_word


def _as_bar_or_letter(word: OcrWord, row: Image.Image) -> OcrWord:
    """Distinguish the separator "|" from the word "I": the bar extends below the baseline."""
    if word.text not in {"I", "l", "|"}:
        return word
    left, _top, right, _bottom = word.box
    if descends(row, left, right):
        return replace(word, text="|")
    if word.text == "|":
        return replace(word, text="I")
    return word


def _load_engine(name: str, rapid_models: Path | None) -> OcrEngine:
    if name == RAPID:
        return Rapid(rapid_models)
    from ppcfetch.ad_content.ocr.tesseract import Tesseract  # noqa: PLC0415 - may not be installed

    return Tesseract(DEADLINE_MS, name.removeprefix(f"{TESSERACT} "))
