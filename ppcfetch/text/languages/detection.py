"""Detect the language of an ad's phrase, so that offers are parsed with the right vocabulary.

A phrase is often too short to tell. "Zelte ab 80 €" has a typical German word, but "Oakly 80 €"
needs the rest of its ad, or a *hint* such as its currency. In doubt, the language is unknown.

Each supported language has a TOML file of letters and typical words (see `loader`). A text's
*score* for a language is its number of typical words, less a penalty for foreign letters.
`OTHER_LANGUAGES` is a pseudo-language with a few words of many unsupported ones.
"""

import re
from collections import Counter
from collections.abc import Mapping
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
_FOREIGN_SCRIPT_SCORE = -1_000  # Rules a language out.
_FOREIGN_ACCENT_SCORE = -2  # Cancels two typical words.
_SHORT_AD_WORDS = 7
"""An ad of up to this many words may consist only of names."""
_MAX_CHANCE_WORDS = 2
"""Up to this many stop words, such as "to" or "al", may match a language by chance."""


def language_of(text: str, context: str = "") -> str:
    """Return the code of a text's language, or "" if it is not known.

    The text's words decide; failing that, `context` (the whole ad), then hints such as a currency.
    """
    candidates = list(_top_languages(text))
    if ENGLISH in candidates and _is_borrowed_english(text, context):
        candidates.remove(ENGLISH)
    if not candidates:
        return _guess_language(text, context)
    if OTHER_LANGUAGES in candidates:
        return ""

    # The whole ad breaks a tie.
    for code in candidates:
        if code in _top_languages(context):
            return code
    return candidates[0]


def _is_borrowed_english(text: str, ad: str) -> bool:
    """Return whether a text has a single English word, such as "weekend", in a foreign ad."""
    has_several_english_words = _score_text(text)[ENGLISH] > 1
    return not has_several_english_words and _is_too_foreign_for_english(ad)


def _is_too_foreign_for_english(ad: str) -> bool:
    return _score_text(ad)[ENGLISH] < 0


def _guess_language(text: str, ad: str) -> str:
    """Return the first plausible language of the whole ad or of the text's hints, or ""."""
    ad_languages = _top_languages(ad)
    if OTHER_LANGUAGES in ad_languages:
        return ""
    lowered = lower_unaccented(text)
    hinted_languages = [code for code in vocabularies() if _weak_hints(code).search(lowered)]
    hints_only_at_english = hinted_languages == [ENGLISH]
    # Ads in every language have some English, and many countries have a dollar. So guess English
    # only for a text that is little more than names.
    may_be_english = _has_few_unknown_words(text) and not _is_too_foreign_for_english(ad)

    for code in (*ad_languages, *hinted_languages):
        if code == ENGLISH and not may_be_english:
            continue
        # A hint such as "$" outweighs a language that a long ad matches only by chance.
        if hints_only_at_english and _has_too_few_words_of(code, ad):
            continue
        if not _has_foreign_letters(text, code):
            return code
    return ""


def _has_foreign_letters(text: str, code: str) -> bool:
    words = _WORD_PATTERN.findall(text.lower())
    return any(_foreign_letters(code).search(word) for word in words)


@lru_cache(maxsize=1_000)
def _score_text(text: str) -> Counter[str]:
    scores = Counter[str]()
    for word in _WORD_PATTERN.findall(text):
        scores.update(_score_word(word))
    return scores


@lru_cache(maxsize=1_000)
def _top_languages(text: str) -> tuple[str, ...]:
    """Return the codes of the languages with the highest positive score, the likeliest first."""
    scores = _score_text(text)
    best = max(scores.values(), default=0)
    if best <= 0:
        return ()
    leaders = [code for code in vocabularies() if scores[code] == best]
    if len(leaders) > 1:  # Related languages share many words. Break the tie by vocabulary.
        leaders.sort(key=lambda code: -_vocabulary_coverage(lower_unaccented(text), code))
    return tuple(leaders)


def _vocabulary_coverage(text: str, code: str) -> int:
    """Return the total length of a text's matches in a language's general vocabulary."""
    parts = ("stop_words", "perks", "discount_words", "sale")
    patterns = [vocab_pattern(code, part) for part in parts] + [_weak_hints(code)]
    length = 0
    for pattern in patterns:
        length += sum(len(match[0]) for match in pattern.finditer(text))
    return length


@lru_cache(maxsize=20_000)
def _score_word(word: str) -> Mapping[str, int]:
    """Return a word's scores by language: 1 if it is typical, a penalty for foreign letters."""
    if _NON_LATIN_PATTERN.search(word):
        penalty = _FOREIGN_SCRIPT_SCORE
    elif word.islower():
        penalty = _FOREIGN_ACCENT_SCORE
    else:
        penalty = 0  # A capitalised name such as "Málaga" fits any language.

    scores = {}
    for code in vocabularies():
        if _foreign_letters(code).search(word.lower()):
            scores[code] = penalty
        elif _typical_words(code).fullmatch(word.lower()):
            scores[code] = 1
    return scores


def _has_few_unknown_words(text: str) -> bool:
    """Return whether at most one lowercase word is no English stop word, as in "Garden chairs"."""
    stop_words = vocab_pattern(ENGLISH, "stop_words")
    unknown_words = 0
    for word in _WORD_PATTERN.findall(text):
        if word.islower() and len(word) > 1 and not stop_words.fullmatch(word):
            unknown_words += 1
    return unknown_words <= 1


def _has_too_few_words_of(code: str, ad: str) -> bool:
    """Return whether a long ad shares no more words with a language than chance explains."""
    words = _WORD_PATTERN.findall(lower_unaccented(ad))
    stop_words = {word for word in words if vocab_pattern(code, "stop_words").fullmatch(word)}
    is_long = len(words) > _SHORT_AD_WORDS
    return is_long and _score_text(ad)[code] <= 1 and len(stop_words) <= _MAX_CHANCE_WORDS


@cache
def _foreign_letters(code: str) -> re.Pattern[str]:
    signs = "ªºµ²³½"  # `_WORD_PATTERN` takes these for letters, but every language uses them.
    own_letters = vocabularies()[code]["letters"]
    return re.compile(f"[^a-z{signs}{own_letters}]")


@cache
def _typical_words(code: str) -> re.Pattern[str]:
    return re.compile("|".join(split_entries(vocabularies()[code]["own_words"])))


@cache
def _weak_hints(code: str) -> re.Pattern[str]:
    hints = split_entries(vocabularies()[code].get("hints", ""))
    return re.compile("|".join(hints) or "(?!)")  # (?!) never matches.
