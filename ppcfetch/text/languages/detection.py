"""Detect the language of an ad's phrase, so that offers are parsed with the right vocabulary.

Each supported language has a TOML file of letters and typical words (see `loader`).
`OTHER_LANGUAGES` is a pseudo-language with a few words of many unsupported ones. In doubt, the
language is unknown.
"""

import re
from collections import Counter
from functools import cache, lru_cache

from ppcfetch.text.languages.loader import (
    ENGLISH,
    OTHER_LANGUAGES,
    lower_unaccented,
    split_entries,
    vocab_pattern,
    vocabularies,
)

_WORD_PATTERN = re.compile(r"[^\W\d_]{1,40}")
_NON_LATIN_PATTERN = re.compile("[\u0370-\u1dff\u2c00-\U0003ffff]")
_RULED_OUT_SCORE = -1_000
_SHORT_AD_WORDS = 7
"""An ad of up to this many words may consist only of names."""
_MAX_CHANCE_WORDS = 2
"""Up to this many stop words, such as "to" or "al", may match a language by chance."""


def language_of(text: str, context: str = "") -> str:
    """Return the code of a text's language, or "" if it is not known.

    The text's words decide; failing that, `context` (the whole ad), then hints such as a currency.
    """
    best, context_best = _top_languages(text), _top_languages(context)
    # A single English word, such as "just" or "weekend", is used in many languages.
    if _score_text(text)[ENGLISH] <= 1 and _score_text(context)[ENGLISH] < 0:
        best = tuple(code for code in best if code != ENGLISH)
    if best:
        return (
            ""
            if OTHER_LANGUAGES in best
            else next((code for code in best if code in context_best), best[0])
        )
    # No word decides, so take the first plausible language of the ad or of the hints.
    lowered = lower_unaccented(text)
    hinted = [code for code in vocabularies() if _weak_hints(code).search(lowered)]
    for code in () if OTHER_LANGUAGES in context_best else (*context_best, *hinted):
        # Ads in every language have some English, and many countries have a dollar.
        is_sure = code != ENGLISH or (_is_english_name(text) and _score_text(context)[ENGLISH] >= 0)
        # If only English is hinted at, a few chance words in the ad do not decide the language.
        if hinted == [ENGLISH] and _has_too_few_words_of(code, context):
            continue
        if is_sure and not any(
            _foreign_letters(code).search(word) for word in _WORD_PATTERN.findall(text.lower())
        ):
            return code
    return ""


@lru_cache(maxsize=1_000)
def _score_text(text: str) -> Counter[str]:
    """Return each language's score for a text, summed over its words."""
    scores = Counter[str]()
    for word in _WORD_PATTERN.findall(text):
        for code, score in _score_word(word):
            scores[code] += score
    return scores


@lru_cache(maxsize=1_000)
def _top_languages(text: str) -> tuple[str, ...]:
    """Return the codes of the languages with the highest positive score, the likeliest first."""
    scores = _score_text(text)
    best = max([1, *scores.values()])
    leaders = [code for code in vocabularies() if scores[code] == best]
    if len(leaders) > 1:  # Related languages share many words. Break the tie by vocabulary.
        leaders.sort(key=lambda code: -_vocabulary_coverage(lower_unaccented(text), code))
    return tuple(leaders)


def _vocabulary_coverage(text: str, code: str) -> int:
    """Return the total length of a text's matches in a language's general vocabulary."""
    parts = (
        vocab_pattern(code, part) for part in ("stop_words", "perks", "discount_words", "sale")
    )
    return sum(
        len(match[0]) for part in (*parts, _weak_hints(code)) for match in part.finditer(text)
    )


@lru_cache(maxsize=20_000)
def _score_word(word: str) -> tuple[tuple[str, int], ...]:
    """Return (language, score) pairs: 1 for a typical word, a penalty for foreign letters.

    A capitalised Latin word gets no penalty, since a name like "Málaga" fits any language.
    """
    # A foreign script rules a language out. A foreign accent cancels two typical words.
    penalty = _RULED_OUT_SCORE if _NON_LATIN_PATTERN.search(word) else -2 * word.islower()
    return tuple(
        (code, penalty if is_foreign else 1)
        for code in vocabularies()
        if (is_foreign := _foreign_letters(code).search(word.lower()))
        or _typical_words(code).fullmatch(word.lower())
    )


def _is_english_name(text: str) -> bool:
    """Return whether a text is like "Garden chairs", and not like a sentence of unknown words."""
    words = (word for word in _WORD_PATTERN.findall(text) if word.islower() and len(word) > 1)
    return sum(not vocab_pattern(ENGLISH, "stop_words").fullmatch(word) for word in words) <= 1


def _has_too_few_words_of(code: str, ad: str) -> bool:
    """Return whether a long ad shares no more words with a language than chance explains."""
    words = _WORD_PATTERN.findall(lower_unaccented(ad))
    common = {word for word in words if vocab_pattern(code, "stop_words").fullmatch(word)}
    return (
        len(words) > _SHORT_AD_WORDS
        and _score_text(ad)[code] <= 1
        and len(common) <= _MAX_CHANCE_WORDS
    )


@cache
def _foreign_letters(code: str) -> re.Pattern[str]:
    return re.compile(f"[^a-zªºµ²³½{vocabularies()[code]['letters']}]")


@cache
def _typical_words(code: str) -> re.Pattern[str]:
    return re.compile("|".join(split_entries(vocabularies()[code]["own_words"])))


@cache
def _weak_hints(code: str) -> re.Pattern[str]:
    return re.compile("|".join(split_entries(vocabularies()[code].get("hints", ""))) or "(?!)")
