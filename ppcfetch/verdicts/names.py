"""How much a name is like a domain. Whole words are compared: Pineapple is no Apple.

Legal forms come from `cleanco`. `rigour` knows more of them, but needs PyICU compiled.
"""

import pickle
import re
from collections.abc import Collection, Iterator, Sequence
from enum import IntEnum
from functools import cache, lru_cache
from pathlib import Path

from babel import localedata
from babel.core import get_global
from babel.languages import get_official_languages
from cleanco import prepare_default_terms

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.text.folding import fold
from ppcfetch.words import LOCALE, plain

MIN_LETTERS = 3
"""A shorter name proves nothing."""
MIN_SHARED = 4
"""Letters of a first word that makes a name similar to a domain that begins or ends with it."""
_ACRONYM = 4
"""Letters up to which a name in capitals stays in capitals."""

# What cleanco lacks: other scripts, a few countries, and forms that are written out.
_MORE_FORMS = (
    "株式会社 有限会社 合同会社 有限公司 有限责任公司 股份有限公司 주식회사 유한회사 тов ао зао "  # noqa: RUF001 - Cyrillic
    "בע״מ ذ.م.م aktiebolag aktiengesellschaft anonim şirketi şti dmcc fz fzco fze jsc p.a. "
    "pvt pty pte se ug haftungsbeschränkt tnhh osakeyhtiö aksjeselskap aktieselskab "
    "anpartsselskab kommanditgesellschaft berhad osaühing aktsiaselts s.l.u. s.a.u."
)
_PHRASES = (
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
_ORDINARY = re.compile(
    r"\b(?:[Ss]pa|[Ss]ad|[Aa][dst]|[Vv]at|[Cc]oop|[Pp]rivate|[Uu]nlimited)\b(?!\.)"
)
"""Words that are legal forms only when written as such: S.p.A., SpA and SPA are, but Spa is not."""
_ARTICLES = "the and of das der die und el la las los le les l il lo de het"
_REGIONS = (
    "america anz apac benelux dach emea eu global iberia international korea latam nordic nordics "
    "pacific uae uk us usa worldwide"
)
_SPELLED_OUT = str.maketrans({"&": " and ", "ä": "ae", "ö": "oe", "ü": "ue"})  # codespell:ignore


class Likeness(IntEnum):
    """How much a name is like a domain."""

    NONE = 0
    SIMILAR = 1
    """It has the domain's name after other words, or shares a word with it."""
    BEGINS = 2
    """Other words follow the domain's name."""
    SAME = 3
    """Only legal forms, articles and places surround the domain's name."""


@lru_cache(maxsize=10_000)
def likeness(name: str | None, domain: DomainName) -> Likeness:
    """Return how much a name is like a domain, with or without its ending."""
    written = plain(name).lower()
    ordinary = {word.lower() for word in _ORDINARY.findall(plain(name))}
    label, whole = _joined(domain.unicode.partition(".")[0]), _joined(domain.unicode)
    found = max(
        _likeness(fold(spelling).split(), label, whole, ordinary)
        for spelling in (written, written.translate(_SPELLED_OUT))
    )
    return found if len(label) >= MIN_LETTERS else min(found, Likeness.SIMILAR)


@lru_cache(maxsize=10_000)
def brand_name(name: str | None, domain: DomainName) -> str:
    """Return the words of an advertiser's name that spell a domain, or "" if it has none.

    "Tarn & Tor Ltd" gives "Tarn & Tor" for tarn-and-tor.example.
    """
    if likeness(name, domain) < Likeness.BEGINS:
        return ""
    words = plain(name).split()
    wanted = _joined(domain.unicode), _joined(domain.unicode.partition(".")[0])
    for spell in (str.lower, lambda word: word.lower().translate(_SPELLED_OUT)):
        spelled = [_joined(spell(word)) for word in words]
        for start, end in (run for text in wanted for run in _runs(spelled, text)):
            found = " ".join(words[start:end]).strip(" ,.-")
            return found.title() if found.isupper() and len(found) > _ACRONYM else found
    return ""


def _likeness(words: Sequence[str], label: str, whole: str, ordinary: Collection[str]) -> Likeness:
    found = Likeness.NONE
    for start, end in (*_runs(words, label), *_runs(words, whole)):
        if not _are_neutral(words[:start], ordinary):
            found = max(found, Likeness.SIMILAR)
        elif _are_neutral(words[end:], ordinary):
            return Likeness.SAME
        else:
            found = Likeness.BEGINS
    first = next((word for word in words if len(word) >= MIN_SHARED), None)
    if not found and first and (label.startswith(first) or label.endswith(first)):
        return Likeness.SIMILAR
    return found


def _runs(words: Sequence[str], wanted: str) -> Iterator[tuple[int, int]]:
    """Yield where consecutive words begin and end that spell a text."""
    for start in range(len(words)):
        spelled = ""
        for end, word in enumerate(words[start:], start + 1):
            spelled += word
            if spelled == wanted:
                yield start, end
            if not wanted.startswith(spelled):
                break


def _are_neutral(words: Sequence[str], ordinary: Collection[str]) -> bool:
    """Return whether words are only legal forms, articles and places, such as B.V. or New York."""
    ends = [0]
    for end in range(1, len(words) + 1):
        runs = ("".join(words[start:end]) for start in ends)
        if any(run in _neutral() and run not in ordinary for run in runs):
            ends.append(end)
    return ends[-1] == len(words)


@cache
def _neutral() -> frozenset[str]:
    forms = (" ".join(words) for _count, words in prepare_default_terms())
    cities = (zone.partition("/")[2] for zone in get_global("zone_territories") if _is_city(zone))
    listed = [*f"{_MORE_FORMS} {_ARTICLES} {_REGIONS}".split(), *_PHRASES.split(", ")]
    english = LOCALE.territories.values()
    return frozenset(map(_joined, (*forms, *listed, *cities, *english, *_native_countries())))


def _is_city(zone: str) -> bool:
    area, *places = zone.split("/")
    return len(places) == 1 and area in {"Africa", "America", "Asia", "Australia", "Europe"}


def _native_countries() -> Iterator[str]:
    """Yield what countries call themselves. `Locale` would keep a megabyte of each language."""
    spoken: dict[str, list[str]] = {}
    for country in map(str, LOCALE.territories):
        for language in get_official_languages(country, de_facto=True):
            spoken.setdefault(language, []).append(country)
    for language in filter(localedata.exists, spoken):
        data = Path(localedata.resolve_locale_filename(language)).read_bytes()
        names = pickle.loads(data).get("territories", {})  # noqa: S301 - a file of Babel
        yield from filter(None, map(names.get, spoken[language]))


def _joined(text: str) -> str:
    return fold(text).replace(" ", "")
