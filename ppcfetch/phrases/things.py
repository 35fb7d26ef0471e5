"""What an offer is for, in the advertiser's own words: "Tents" in "Shop Tents From $80"."""

import re
from functools import lru_cache

from ppcfetch.languages import language_of
from ppcfetch.languages.loader import pattern, plain
from ppcfetch.phrases.keys import EVERYTHING, is_message, subject_of, telling_words
from ppcfetch.phrases.phrase import HIDDEN, Phrase
from ppcfetch.phrases.splitting import is_cut
from ppcfetch.prices.amounts import find_amounts

_MOST_WORDS = 6
_UNSPACED = "\u3041-\u30ff\u3400-\u9fff"
_TOKEN = re.compile(rf"[{_UNSPACED}]|[^\s{_UNSPACED}]+")
_BREAK = re.compile(r"[\n:;!?()|*\u3001\u3002\uff01\uff08\uff09\uff0c\uff1a]|[,.](?!\w)|\s[-–—]\s")
_NAME_START = re.compile(
    r"\b(?:new|all|free|best|online|nuev[ao]|nov[ao]|neu\w*)\s$", re.IGNORECASE
)
"""Stop words that may belong to a name, as in "New York"."""


@lru_cache(maxsize=2_000)
def name_thing(phrase: Phrase) -> str:
    """Return the one run of words that names an offer's whole subject, or "" if none does."""
    named = phrase.name or phrase
    subject, text = phrase.subject, named.text
    if not subject or subject & EVERYTHING or HIDDEN in text or is_cut(text):
        return ""
    if phrase.name and phrase.terms and subject_of(phrase.text, phrase.terms):
        return ""  # Half of the subject is beside the amount, as in "Rome - Hotels From £49".
    language = named.language or language_of(text)
    for amount in reversed(list(find_amounts(text))):
        text = f"{text[: amount.start]}\n{text[amount.end :]}"
    for piece in _BREAK.split(text):
        if subject <= telling_words(piece, language):
            return _shortest(piece, subject, language)
    return ""


def says_sale(phrase: Phrase) -> bool:
    """Return whether an offer, or the name beside it, calls itself a sale."""
    language = phrase.language or language_of(phrase.text)
    return bool(pattern(language, "sale").search(plain(phrase.quote)))


def _shortest(piece: str, subject: frozenset[str], language: str) -> str:
    """Return a piece without the words at its ends that name nothing; "" if it is a sentence."""

    def has_subject(words: str) -> bool:
        return subject <= telling_words(words, language)

    tokens = list(_TOKEN.finditer(piece))
    start = max(one.start() for one in tokens if has_subject(piece[one.start() :]))
    end = min(one.end() for one in tokens if has_subject(piece[start : one.end()]))
    name = piece[start:end]
    if len(name.split()) > _MOST_WORDS or is_message(name, language):
        return ""
    before = _NAME_START.search(piece, 0, start)
    return piece[before.start() if before else start : end].strip("-–— ")
