"""Compare an advertiser's name with a domain, as a clue to whether it is the domain's owner.

Whole words are compared, so "Pineapple" does not match apple.example. Legal forms, articles and
place names are *neutral*: they do not weaken a match. A domain's label is the part before its first
dot.

Legal forms come from `cleanco`. `rigour` knows more of them, but needs PyICU compiled.
"""

import pickle
import re
from collections.abc import Collection, Iterator, Sequence
from enum import IntEnum
from functools import cache, lru_cache
from itertools import product
from pathlib import Path

from babel import localedata
from babel.core import get_global
from babel.languages import get_official_languages
from cleanco import prepare_default_terms

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import LOCALE, sanitise_text
from ppcfetch.text.folding import fold_text

MIN_LETTERS = 3
"""A shorter domain label proves nothing, so it is rated `SIMILAR` at best."""
MIN_SHARED_LETTERS = 4
"""A name is `SIMILAR` if its first word of at least this length begins or ends the label."""
_MAX_ACRONYM_LENGTH = 4
"""An upper-case brand name up to this length stays in capitals; a longer one is title-cased."""

# Legal forms that cleanco lacks: other scripts, a few countries, and forms that are written out.
_EXTRA_LEGAL_FORMS = (
    "株式会社 有限会社 合同会社 有限公司 有限责任公司 股份有限公司 주식회사 유한회사 тов ао зао "  # noqa: RUF001 - Cyrillic
    "בע״מ ذ.م.م aktiebolag aktiengesellschaft anonim şirketi şti dmcc fz fzco fze jsc p.a. "
    "pvt pty pte se ug haftungsbeschränkt tnhh osakeyhtiö aksjeselskap aktieselskab "
    "anpartsselskab kommanditgesellschaft berhad osaühing aktsiaselts s.l.u. s.a.u."
)
_LONG_LEGAL_FORMS = (
    "private limited, proprietary limited, public limited company, limited liability company, "
    "limited liability partnership, limited partnership, designated activity company, "
    "professional corporation, public company, joint stock company, free zone, sendirian berhad, "
    "sociedad limitada, sociedad limitada unipersonal, sociedad anónima, de capital variable, "
    "sociedad de responsabilidad limitada, sociedad por acciones simplificada, sociedade anônima, "
    "limitada, unipessoal, société anonyme, société par actions simplifiée, "
    "société à responsabilité limitée, società per azioni, società a responsabilità limitata, "
    "gesellschaft mit beschränkter haftung, eingetragener verein, besloten vennootschap, "
    "naamloze vennootschap, spółka akcyjna, spółka z ograniczoną odpowiedzialnością, "
    "spółka komandytowa, spółka jawna, akciová společnost, společnost s ručením omezeným, "
    "korlátolt felelősségű társaság, uždaroji akcinė bendrovė, kabushiki kaisha, godo kaisha, "
    "perseroan terbatas, công ty, cổ phần, trách nhiệm hữu hạn, акционерное общество, "
    "общество с ограниченной ответственностью, товариство з обмеженою відповідальністю"  # noqa: RUF001 - Cyrillic
)
_ORDINARY_WORD_PATTERN = re.compile(
    r"\b(?:[Ss]pa|[Ss]ad|[Aa][dst]|[Vv]at|[Cc]oop|[Pp]rivate|[Uu]nlimited)\b(?!\.)"
)
"""Matches ordinary words that resemble legal forms: Spa, but not S.p.A., SpA or SPA."""
_ARTICLES = "the and of das der die und el la las los le les l il lo de het"
_REGIONS = (
    "america anz apac benelux dach emea eu global iberia international korea latam nordic nordics "
    "pacific uae uk us usa worldwide"
)
_SPELLED_OUT = str.maketrans({"&": " and ", "ä": "ae", "ö": "oe", "ü": "ue"})  # codespell:ignore


class Likeness(IntEnum):
    """How closely a name matches a domain. The examples are for oak.example."""

    NONE = 0
    SIMILAR = 1
    """The label follows other words ("Royal Oak"), or shares a word with the name."""
    BEGINS = 2
    """Other words follow the label: "Oak Furniture"."""
    SAME = 3
    """Only neutral words surround the label: "Oak UK Ltd"."""


@lru_cache(maxsize=10_000)
def likeness(name: str | None, domain: DomainName) -> Likeness:
    """Rate how closely an advertiser's name matches the domain's label or the full domain."""
    lowered = sanitise_text(name).lower()
    ordinary_words = {word.lower() for word in _ORDINARY_WORD_PATTERN.findall(sanitise_text(name))}
    label, full_domain = _label_and_full_name(domain)
    best = max(
        _compare_words(fold_text(spelling).split(), label, full_domain, ordinary_words)
        for spelling in (lowered, lowered.translate(_SPELLED_OUT))
    )
    if len(label) < MIN_LETTERS:
        return min(best, Likeness.SIMILAR)
    return best


@lru_cache(maxsize=10_000)
def brand_name(name: str | None, domain: DomainName) -> str:
    """Return the words of an advertiser's name that spell a domain, or "" if it has none.

    "Tarn & Tor Ltd" gives "Tarn & Tor" for tarn-and-tor.example.
    """
    if likeness(name, domain) < Likeness.BEGINS:
        return ""
    words = sanitise_text(name).split()
    label, full_domain = _label_and_full_name(domain)
    as_written = [_normalise(word.lower()) for word in words]
    spelled_out = [_normalise(word.lower().translate(_SPELLED_OUT)) for word in words]
    for spelling, domain_form in product((as_written, spelled_out), (full_domain, label)):
        for start, end in _find_spans(spelling, domain_form):  # The first match wins.
            brand = " ".join(words[start:end]).strip(" ,.-")
            if brand.isupper() and len(brand) > _MAX_ACRONYM_LENGTH:
                return brand.title()
            return brand
    return ""


def _label_and_full_name(domain: DomainName) -> tuple[str, str]:
    return _normalise(domain.unicode.partition(".")[0]), _normalise(domain.unicode)


def _compare_words(
    words: Sequence[str], label: str, full_domain: str, ordinary: Collection[str]
) -> Likeness:
    """Rate a name's normalised words. Words in `ordinary` do not count as legal forms."""
    best = Likeness.NONE
    for start, end in (*_find_spans(words, label), *_find_spans(words, full_domain)):
        if not _are_neutral(words[:start], ordinary):
            best = max(best, Likeness.SIMILAR)
        elif _are_neutral(words[end:], ordinary):
            return Likeness.SAME
        else:
            best = Likeness.BEGINS
    # As a last resort, accept part of the label: "Tarn Ltd" is similar to tarnshop.example.
    first_word = next((word for word in words if len(word) >= MIN_SHARED_LETTERS), None)
    if not best and first_word and (label.startswith(first_word) or label.endswith(first_word)):
        return Likeness.SIMILAR
    return best


def _find_spans(words: Sequence[str], text: str) -> Iterator[tuple[int, int]]:
    """Yield each (start, end) for which `words[start:end]`, joined together, equals `text`."""
    for start in range(len(words)):
        spelled = ""
        for end, word in enumerate(words[start:], start + 1):
            spelled += word
            if spelled == text:
                yield start, end
            if not text.startswith(spelled):
                break


def _are_neutral(words: Sequence[str], ordinary: Collection[str]) -> bool:
    """Return whether words are only legal forms, articles and places, such as B.V. or New York."""
    # The lengths of the prefixes of `words` that can be split into neutral terms.
    neutral_lengths = [0]
    for end in range(1, len(words) + 1):
        terms = ("".join(words[start:end]) for start in neutral_lengths)
        if any(term in _neutral_terms() and term not in ordinary for term in terms):
            neutral_lengths.append(end)
    return neutral_lengths[-1] == len(words)


@cache
def _neutral_terms() -> frozenset[str]:
    legal_forms = (" ".join(words) for _count, words in prepare_default_terms())
    cities = (zone.partition("/")[2] for zone in get_global("zone_territories") if _is_city(zone))
    extra = [
        *f"{_EXTRA_LEGAL_FORMS} {_ARTICLES} {_REGIONS}".split(),
        *_LONG_LEGAL_FORMS.split(", "),
    ]
    countries = LOCALE.territories.values()
    return frozenset(
        map(_normalise, (*legal_forms, *extra, *cities, *countries, *_native_country_names()))
    )


def _is_city(zone: str) -> bool:
    """Return whether a time zone is named after a city, like Europe/Berlin."""
    area, *places = zone.split("/")
    return len(places) == 1 and area in {"Africa", "America", "Asia", "Australia", "Europe"}


def _native_country_names() -> Iterator[str]:
    """Yield each country's name in its own languages, such as Deutschland.

    Babel's files are read directly, because `Locale` would cache a megabyte per language.
    """
    countries_by_language: dict[str, list[str]] = {}
    for country in map(str, LOCALE.territories):
        for language in get_official_languages(country, de_facto=True):
            countries_by_language.setdefault(language, []).append(country)
    for language in filter(localedata.exists, countries_by_language):
        data = Path(localedata.resolve_locale_filename(language)).read_bytes()
        names = pickle.loads(data).get("territories", {})  # noqa: S301 - a file of Babel
        yield from filter(None, map(names.get, countries_by_language[language]))


def _normalise(text: str) -> str:
    return fold_text(text).replace(" ", "")
