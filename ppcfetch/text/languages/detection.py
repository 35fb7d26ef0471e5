"""Tell which of the known languages a text is in. In doubt it is in none."""

import re
from collections import Counter
from functools import cache, lru_cache

from ppcfetch.text.languages.loader import ENGLISH, FURTHER, entries, files, pattern, plain

_WORD = re.compile(r"[^\W\d_]{1,40}")
_NOT_LATIN = re.compile("[\u0370-\u1dff\u2c00-\U0003ffff]")
_RULED_OUT = -1_000
_SHORT_AD = 7
"""So many words may all be names."""
_BY_CHANCE = 2
"""So many stop words of a language, such as "to" or "al", may also be words of another."""


def language_of(text: str, context: str = "") -> str:
    """Return the code of a text's language, or "" if it is not known.

    The text's own words decide. Without any, the words around it do, and then its currency.
    """
    leaders, around = _leaders(text), _leaders(context)
    # A single English word, such as "just" or "weekend", is at home in many languages.
    if _score(text)[ENGLISH] <= 1 and _score(context)[ENGLISH] < 0:
        leaders = tuple(code for code in leaders if code != ENGLISH)
    if leaders:
        return (
            ""
            if FURTHER in leaders
            else next((one for one in leaders if one in around), leaders[0])
        )
    lowered = plain(text)
    hinted = [code for code in files() if _hints(code).search(lowered)]
    for code in () if FURTHER in around else (*around, *hinted):
        # Ads in every language have some English, and many countries have a dollar.
        is_sure = code != ENGLISH or (_is_english_name(text) and _score(context)[ENGLISH] >= 0)
        if hinted == [ENGLISH] and _has_too_few_words_of(code, context):
            continue
        if is_sure and not any(_foreign(code).search(word) for word in _WORD.findall(text.lower())):
            return code
    return ""


@lru_cache(maxsize=1_000)
def _score(text: str) -> Counter[str]:
    """Return how much the words of a text speak for or against each language."""
    scores = Counter[str]()
    for word in _WORD.findall(text):
        for code, score in _scores(word):
            scores[code] += score
    return scores


@lru_cache(maxsize=1_000)
def _leaders(text: str) -> tuple[str, ...]:
    """Return the languages for which the words of a text speak most."""
    scores = _score(text)
    best = max([1, *scores.values()])
    leaders = [code for code in files() if scores[code] == best]
    if len(leaders) > 1:  # Related languages share many words. Their lesser words decide then.
        leaders.sort(key=lambda code: -_known_letters(plain(text), code))
    return tuple(leaders)


def _known_letters(text: str, code: str) -> int:
    parts = (pattern(code, part) for part in ("stop_words", "perks", "discount_words", "sale"))
    return sum(len(one[0]) for part in (*parts, _hints(code)) for one in part.finditer(text))


@lru_cache(maxsize=20_000)
def _scores(word: str) -> tuple[tuple[str, int], ...]:
    """Return how much a word speaks for or against languages. "Málaga" is a name in any."""
    against = _RULED_OUT if _NOT_LATIN.search(word) else -2 * word.islower()
    return tuple(
        (code, against if is_foreign else 1)
        for code in files()
        if (is_foreign := _foreign(code).search(word.lower())) or _own(code).fullmatch(word.lower())
    )


def _is_english_name(text: str) -> bool:
    """Return whether it reads like "Garden chairs", and not like a sentence of unknown words."""
    words = (word for word in _WORD.findall(text) if word.islower() and len(word) > 1)
    return sum(not pattern(ENGLISH, "stop_words").fullmatch(word) for word in words) <= 1


def _has_too_few_words_of(code: str, ad: str) -> bool:
    """Return whether a long ad shares no more words with a language than chance explains."""
    words = _WORD.findall(plain(ad))
    common = {word for word in words if pattern(code, "stop_words").fullmatch(word)}
    return len(words) > _SHORT_AD and _score(ad)[code] <= 1 and len(common) <= _BY_CHANCE


@cache
def _foreign(code: str) -> re.Pattern[str]:
    return re.compile(f"[^a-zªºµ²³½{files()[code]['letters']}]")


@cache
def _own(code: str) -> re.Pattern[str]:
    return re.compile("|".join(entries(files()[code]["own_words"])))


@cache
def _hints(code: str) -> re.Pattern[str]:
    return re.compile("|".join(entries(files()[code].get("hints", ""))) or "(?!)")
