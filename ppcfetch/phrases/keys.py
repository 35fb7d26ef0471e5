"""What is compared of a phrase: its key, shape and outline, and the subject of its offer."""

import re
from collections.abc import Iterable
from functools import lru_cache

from ppcfetch.folding import fold
from ppcfetch.prices.terms import SALE, OfferKind, Terms

_SIGNS = str.maketrans({"$": "s", "£": "e", "€": "e", "™": ""})
_ALIKE = str.maketrans("a0i1c5f", "oollest")
_TIME = r"(?:days?|hours?|hrs?|minutes?|mins?|tagen?|tag|stunden?|jours?|heures?|días?|horas?)"
_MONTH = r"(?:jan|feb|m[aä]r|apr|ma[iy]|ju[nl]|aug|sep|o[ck]t|nov|de[cz])[a-z]*"
_DEADLINE = re.compile(
    rf"\b(?:in|only|last|final|noch|dans|en) \d+ ?{_TIME}\b|\b\d+ ?{_TIME}(?= (?:left|to go|only))"
    r"|\b\d+(?= (?:\w+ )?left\b)|\b(?:today|tonight|tomorrow|heute|morgen)\b"
    rf"|\b\d\d?(?:th|st|nd|rd|\.)? {_MONTH}\b|\b{_MONTH} \d\d?(?:th|st|nd|rd)?\b",
    re.IGNORECASE,
)
_RUNNING_NUMBER = re.compile(
    rf"{_DEADLINE.pattern}|\b\d+ ?{_TIME}\b"
    r"|\b\d[.,]\d(?!\d| ?%)K?|\(\d[\d.,]*K?\)"  # ratings
    r"|\b\d{1,3}(?:[.,\s]\d{3})+\b|\b\d{4,}\b|\b\d+K?\+"  # years and counts
    r"|\b\d+(?= (?:reviews|ratings|stars|customers|bewertungen|sterne|kunden|avis)\b)",
    re.IGNORECASE,
)
"""Beside the same amounts these are noise. Beside others they may be a size or a model."""
_NO_DIGITS = re.compile(r"\D")
_GLUED = re.compile(r"(?<=[a-z]{2})(?=[A-Z])")
_MIN_NEAR = 6
"""Letters from which on two keys may differ in one."""

# Words that say nothing about what is on offer.
_FILLERS = """
a an the our your you we us my all any every and or of on in at to for from with by as
is are was were be has have it its this that only just now get buy shop order orders online take
enjoy save saving savings off up extra start starts starting started price prices priced new big
huge sale deal deals offer offers discount hurry ends end left last limited time down reduced free
when spend over under per each mo month monthly year yr week low available discover find grab
selected select code use don t miss today great best out rrp
items products
der die das den dem ein eine unser unsere ihr ihre sie wir es und auf ab bis zu fur mit im am bei
von vom nur schon jetzt noch alle statt gibt kosten kostet rabatt sparen spare sichern
entdecken kaufen gratis kostenlos grossen einkauf bestellwert monat angebot nicht verpassen
le la les des du de sur pour et nos votre partir seulement jusqu remise el los las en desde solo
hasta descuento por y il da di su fino sconto vanaf voor op tot korting
"""
_SYNONYMS = (
    (r"shipping|delivery|versand\w*|liefer\w+", "delivery"),
    (r"first order|new customers?|sign up|neukunden|erste\w* bestellung|anmelden", "welcome"),
    (r"sitewide|storewide|across the range|alles", "everything"),
    (r"code \w+", "code"),
    (r"(?:from|von) (\w+) (?:to|nach) (\w+)", r"\1\2"),  # A route has a direction.
)


@lru_cache(maxsize=50_000)
def key_of(text: str) -> str:
    """Return the letters and digits of a text. Those that OCR confuses are equal."""
    return fold(text.translate(_SIGNS)).replace(" ", "").replace("rn", "m").translate(_ALIKE)


@lru_cache(maxsize=50_000)
def shape_of(text: str, terms: Terms | None) -> str:
    """Return a phrase's key without its amounts and its deadline."""
    return key_of(_DEADLINE.sub(" ", _without_amounts(text, terms)))


@lru_cache(maxsize=50_000)
def outline_of(text: str, terms: Terms | None) -> str:
    """Return the same, also without years, ratings and counts."""
    return key_of(_RUNNING_NUMBER.sub(" ", _without_amounts(text, terms)))


@lru_cache(maxsize=50_000)
def subject_of(text: str, terms: Terms) -> frozenset[str]:
    """Return the keys of the words that say what an offer is for. Sizes and models count."""
    if terms.kind is OfferKind.TRIAL:
        return frozenset()
    if terms.kind is OfferKind.SALE and (sale := SALE.search(text)):
        name = re.split(r"[,:;!?]", text[: sale.start()])[-1]
        text = name if _telling(words_of(name)) else text
    elif terms.kind is OfferKind.BUNDLE:
        text = re.sub(r"(?i)\b(?:\d|one|two|half|bogof?)\b", " ", text)
    text = _GLUED.sub(" ", _DEADLINE.sub(" ", _without_amounts(text, terms)))
    for pattern, word in _SYNONYMS:
        text = re.sub(rf"(?i)\b(?:{pattern})\b", word, text)
    return _telling(words_of(text))


def words_of(text: str) -> list[str]:
    """Return the key of each word."""
    return list(map(key_of, fold(text).split()))


def is_near(one: str, other: str) -> bool:
    """Return whether two keys are equal but for one letter that is added, lost or misread."""
    shorter, longer = sorted((len(one), len(other)))
    if longer - shorter > 1 or longer < _MIN_NEAR:
        return one == other
    same = _common(one, other)
    return same + _common(one[same:][::-1], other[same:][::-1]) >= longer - 1


def digits_of(text: str, terms: Terms | None) -> str:
    """Return the digits of a phrase's amounts, and its others that are no running number."""
    for amount in _amounts_of(terms):
        # Between letters, no amount is taken for a year or a count.
        text = text.replace(amount, f" x{_NO_DIGITS.sub('', amount)}x ")
    return _NO_DIGITS.sub("", _RUNNING_NUMBER.sub("", text))


def _common(one: str, other: str) -> int:
    """Return with how many equal letters two keys begin."""
    pairs = enumerate(zip(one, other, strict=False))
    return next((place for place, (a, b) in pairs if a != b), min(len(one), len(other)))


def _without_amounts(text: str, terms: Terms | None) -> str:
    for amount in _amounts_of(terms):
        text = text.replace(amount, " ")
    return text


def _amounts_of(terms: Terms | None) -> list[str]:
    """Return the amounts as they are written, the longest first."""
    amounts = [*(one.amount for one in terms.amounts), terms.former] if terms else []
    return sorted((one.written for one in amounts if one), key=len, reverse=True)


def _telling(words: Iterable[str]) -> frozenset[str]:
    return frozenset(one.removesuffix("s") or one for one in words if one not in _FILLER_KEYS)


_FILLER_KEYS = frozenset(words_of(_FILLERS))
EVERYTHING = _telling(words_of("everything"))
"""The subject of an offer for a whole shop."""
