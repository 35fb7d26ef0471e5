"""What the ads of a domain say: equal ones together, and how two texts differ.

Ads are grouped at display time, so the rules can change without a migration. The price is that the
first view after a change has to pass every different ad that was read.
"""

import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from difflib import SequenceMatcher
from functools import lru_cache
from urllib.parse import unquote, urlsplit

from ppcfetch.archive.ad import Ad
from ppcfetch.catalogue.views import Content, Outline, StoredAd
from ppcfetch.text.folding import wording_key

ALIKE_BITS = 4
"""Pictures whose looks differ in no more bits are the same one, perhaps saved again."""
_ALL_BITS = 2**64 - 1
MAX_PLACE_LENGTH = 60
_NUMBERS = re.compile(r"\d+")
_PIECES = re.compile(r"\s*[\u3040-\u30ff\u3400-\u9fff]|\s*[^\s\u3040-\u30ff\u3400-\u9fff]+\s*")
"""Words with the space after them. In Chinese and Japanese, each character is one."""
_DASHES = dict.fromkeys(range(0x2010, 0x2016), "-")

Alike = Sequence[Outline]
"""The outlines of `SameAds`."""


@dataclass(frozen=True, slots=True)
class SameAds:
    """Ads that say the same, or look the same if they say nothing."""

    ads: tuple[StoredAd, ...]
    """At least one; the most recently shown first."""

    @property
    def count(self) -> int:
        """How many they are."""
        return sum(one.count for one in self.ads)

    @property
    def ids(self) -> Iterator[str]:
        """The ID of each of them."""
        return (creative for one in self.ads for creative in one.ids)

    @property
    def face(self) -> StoredAd:
        """The ad that stands for all of them: the newest one that can be seen."""
        return next((one for one in self.ads if one.content.picture), self.ads[0])

    @property
    def content(self) -> Content:
        """What they say and look like."""
        return self.face.content

    @property
    def first_shown(self) -> datetime | None:
        """When the first of them was first shown; None if it is not known for all."""
        return earliest([one.ad for one in self.ads])

    @property
    def last_shown(self) -> datetime | None:
        """When the last of them was last shown."""
        return latest([one.ad for one in self.ads])

    @property
    def days_shown(self) -> int | None:
        """On how many days the ad was shown that was shown on the most."""
        return longest([one.ad for one in self.ads])

    @property
    def countries(self) -> tuple[str, ...]:
        """Where they were shown, as far as is known."""
        found = {country for one in self.ads for country in one.content.countries or ()}
        return tuple(sorted(found))

    @property
    def advertisers(self) -> frozenset[str]:
        """Who pays for them."""
        return frozenset(one.ad.advertiser_id for one in self.ads)


@dataclass(frozen=True, slots=True)
class Change:
    """A piece of a text: kept, left out or added."""

    text: str
    was: bool
    """Whether the old text has it."""
    now: bool
    """Whether the new text has it."""


def fold_ads(ads: Iterable[StoredAd]) -> Sequence[SameAds]:
    """Return the ads that one card can stand for together, as `by_card` groups them."""
    return list(map(_same_ads, by_card(map(Outline.of, ads))))


def wordings(ads: Iterable[StoredAd]) -> Sequence[SameAds]:
    """Return each wording with its ads, as `by_wording` groups them."""
    return list(map(_same_ads, by_wording(map(Outline.of, ads))))


def by_card(ads: Iterable[Outline]) -> Sequence[Alike]:
    """Return the ads that one card can stand for together, in the order of their newest.

    They have the same advertiser and format. Ads that were not read yet are one card.
    """
    groups: dict[Hashable, list[Outline]] = defaultdict(list)
    looks: dict[Hashable, list[int]] = defaultdict(list)
    for one in ads:
        account = (one.advertiser_id, one.format, one.named)
        if one.wording is not None:
            groups[account, one.wording, _numbers(one.headline)].append(one)
        elif one.look is not None:
            groups[account, _known_look(looks[account], one.look)].append(one)
        else:
            groups[account, one.state].append(one)
    return list(groups.values())


def by_wording(ads: Iterable[Outline]) -> Sequence[Alike]:
    """Return the ads of each wording, of all advertisers together.

    Ads with the same headline have the same wording, since most pictures show nothing else.
    """
    groups: dict[Hashable, list[Outline]] = defaultdict(list)
    for one in ads:
        if one.wording is not None:
            words, numbers = headline_key(one.headline)
            groups[words or one.wording, numbers].append(one)
    return list(groups.values())


def headline_key(headline: str | None) -> tuple[str | None, tuple[str, ...]]:
    """Return what is equal for the headlines of one wording: their words and their numbers."""
    return wording_key(headline, None), _numbers(headline)


def earliest(ads: Sequence[Ad | Outline]) -> datetime | None:
    """Return when the first of some ads was first shown; None if it is not known for all."""
    if len(ads) == 1:
        return ads[0].first_shown
    first = [one.first_shown for one in ads]
    return min(shown for shown in first if shown) if all(first) else None


def latest(ads: Sequence[Ad | Outline]) -> datetime | None:
    """Return when the last of some ads was last shown."""
    if len(ads) == 1:
        return ads[0].last_shown
    return max([one.last_shown for one in ads if one.last_shown], default=None)


def longest(ads: Sequence[Ad | Outline]) -> int | None:
    """Return on how many days the ad was shown that was shown on the most."""
    if len(ads) == 1:
        return ads[0].days_shown or None
    return max([one.days_shown for one in ads if one.days_shown], default=None)


def changes(old: str, new: str) -> Iterator[Change]:
    """Return how a text became another one, word by word.

    All dashes count as equal: OCR confuses them, and a new one before a price reads as a minus.
    """
    before, after = _PIECES.findall(old), _PIECES.findall(new)
    was, now = ([word.strip().translate(_DASHES) for word in text] for text in (before, after))
    matcher = SequenceMatcher(None, was, now, autojunk=False)
    for kind, first, last, start, end in matcher.get_opcodes():
        if kind == "equal":
            yield Change("".join(after[start:end]), was=True, now=True)
            continue
        if last > first:
            yield Change("".join(before[first:last]), was=True, now=False)
        if end > start:
            yield Change("".join(after[start:end]), was=False, now=True)


def landing_page(stored: StoredAd) -> str | None:
    """Return where an ad leads: a path on the domain, otherwise the host and the path.

    Query strings are left out, since most only tell the advertiser who has clicked.
    """
    url = stored.content.words.landing_url
    return _place(url, stored.domain.name) if url else None


@lru_cache(maxsize=10_000)
def _place(landing_url: str, domain: str) -> str | None:
    url = urlsplit(landing_url)
    if not url.hostname:
        return None
    host = url.hostname.removeprefix("www.")
    path = "".join(filter(str.isprintable, unquote(url.path))).rstrip("/") or "/"
    shown = path if host == domain else host + path.rstrip("/")
    return shown if len(shown) <= MAX_PLACE_LENGTH else shown[: MAX_PLACE_LENGTH - 1] + "…"


def _same_ads(alike: Alike) -> SameAds:
    return SameAds(tuple(one.stored for one in alike if one.stored))


@lru_cache(maxsize=10_000)
def _numbers(headline: str | None) -> tuple[str, ...]:
    """Return what tells offers with the same wording apart."""
    return tuple(_NUMBERS.findall(headline or ""))


def are_alike(look: int, other: int) -> bool:
    """Return whether two pictures are the same one, perhaps saved again."""
    return ((look ^ other) & _ALL_BITS).bit_count() <= ALIKE_BITS


def _known_look(known: list[int], look: int) -> int:
    """Return the similar look among the known ones, or add this one."""
    for one in known:
        if are_alike(one, look):
            return one
    known.append(look)
    return look
