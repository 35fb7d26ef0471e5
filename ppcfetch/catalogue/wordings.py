"""Group duplicate ads for display, and compare ad texts word by word.

A shop often runs the same text under dozens of ad IDs. Its page should show "Save 20% on tents"
once, as a tile that stands for 40 ads, and not 40 times.

- A *wording* is a text that ads share: those 40 ads have one wording.
- A *card* is such a tile. It represents one advertiser's duplicates.
- An *outline* is a lightweight record of an ad, and its `look` is the perceptual hash of the ad's
  picture. Grouping works on outlines, since a page may group thousands of ads.

Ads are grouped at display time, so the rules can change without a migration. In return, the first
page view after a change has to process every distinct ad whose content is known.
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
from ppcfetch.catalogue.views import Outline, StoredAd, StoredContent
from ppcfetch.text.folding import wording_key

ALIKE_BITS = 4
"""Hashes that differ in at most this many bits show the same picture, perhaps re-encoded."""
_HASH_MASK = 2**64 - 1
MAX_LANDING_LENGTH = 60
_NUMBER_PATTERN = re.compile(r"\d+")
_CJK = r"\u3040-\u30ff\u3400-\u9fff"
_WORD_PATTERN = re.compile(rf"\s*[{_CJK}]|\s*[^\s{_CJK}]+\s*")
"""Matches a word with the space around it. Each Chinese or Japanese character counts as a word."""
_DASHES_TO_HYPHEN = dict.fromkeys(range(0x2010, 0x2016), "-")

type OutlineGroup = Sequence[Outline]
"""A group of duplicate ads, like `SameAds` but as outlines."""


@dataclass(frozen=True, slots=True)
class SameAds:
    """A group of ads with the same text or, if they have no text, the same picture."""

    ads: tuple[StoredAd, ...]
    """At least one; the most recently shown first."""

    @property
    def count(self) -> int:
        """The number of ads in the group, including each ad's copies."""
        return sum(stored.count for stored in self.ads)

    @property
    def ids(self) -> Iterator[str]:
        """The creative IDs of all ads in the group."""
        return (creative_id for stored in self.ads for creative_id in stored.ids)

    @property
    def representative(self) -> StoredAd:
        """The ad to display for the group: the newest with a picture, or else simply the newest."""
        for stored in self.ads:
            if stored.content.picture:
                return stored
        return self.ads[0]

    @property
    def content(self) -> StoredContent:
        """The text and picture of the representative ad."""
        return self.representative.content

    @property
    def first_shown(self) -> datetime | None:
        """The earliest start of any ad; None if any ad's start is unknown."""
        return earliest_shown([stored.ad for stored in self.ads])

    @property
    def last_shown(self) -> datetime | None:
        """The latest time at which any ad was shown."""
        return latest_shown([stored.ad for stored in self.ads])

    @property
    def edited_at(self) -> datetime | None:
        """When the latest edit of any ad was found. The text may then be newer than the dates."""
        edits = [stored.content.edited_at for stored in self.ads if stored.content.edited_at]
        return max(edits, default=None)

    @property
    def days_shown(self) -> int | None:
        """The largest number of days on which a single ad was shown."""
        return max_days_shown([stored.ad for stored in self.ads])

    @property
    def countries(self) -> tuple[str, ...]:
        """The countries in which any ad is known to have been shown."""
        countries = {country for stored in self.ads for country in stored.content.countries or ()}
        return tuple(sorted(countries))

    @property
    def advertisers(self) -> frozenset[str]:
        """The IDs of the ads' advertisers."""
        return frozenset(stored.ad.advertiser_id for stored in self.ads)


@dataclass(frozen=True, slots=True)
class DiffSegment:
    """A segment of a text diff: unchanged, removed or added."""

    text: str
    was: bool
    """Whether the old text has it."""
    now: bool
    """Whether the new text has it."""


def group_into_cards(ads: Iterable[StoredAd]) -> Sequence[SameAds]:
    """Group fully loaded ads into cards, each with one advertiser's duplicates."""
    outlines = [Outline.of(stored) for stored in ads]
    return [_group_from_outlines(group) for group in by_card(outlines)]


def wordings(ads: Iterable[StoredAd]) -> Sequence[SameAds]:
    """Group fully loaded ads by their text, across advertisers, if they have a `wording`."""
    outlines = (Outline.of(stored) for stored in ads if stored.content.wording is not None)
    return [_group_from_outlines(group) for group in by_wording(outlines)]


def by_card(ads: Iterable[Outline]) -> Sequence[OutlineGroup]:
    """Group outlines into cards, keeping the input order.

    A card's ads share advertiser, format and named domain, and have the same text or else the same
    picture. Ads with neither are grouped by download state, so pending ads form one card.
    """
    groups: dict[Hashable, list[Outline]] = defaultdict(list)
    known_hashes: dict[Hashable, list[int]] = defaultdict(list)
    for ad in ads:
        origin = (ad.advertiser_id, ad.format, ad.named_domain)
        appearance: Hashable
        if ad.wording is not None:
            appearance = (ad.wording, _numbers_in(ad.headline))
        elif ad.look is not None:
            appearance = _find_or_add_hash(known_hashes[origin], ad.look)
        else:
            appearance = ad.state
        groups[origin, appearance].append(ad)
    return list(groups.values())


def by_wording(ads: Iterable[Outline]) -> Sequence[OutlineGroup]:
    """Group outlines by wording across advertisers, omitting ads without text.

    Equal headlines count as the same wording, since most pictures of ads show no other text. The
    words in image ads form their own groups, so that a page can say where they come from.
    """
    groups: dict[Hashable, list[Outline]] = defaultdict(list)
    for ad in ads:
        if ad.wording is not None:
            words, numbers = headline_key(ad.headline)
            groups[words or ad.wording, numbers].append(ad)
        elif ad.picture_text:
            words, numbers = headline_key(ad.picture_text)
            groups["picture", words, numbers].append(ad)
    return list(groups.values())


def most_frequent_wordings(ads: Iterable[Outline]) -> Sequence[OutlineGroup]:
    """Group outlines as `by_wording` does, the group with the most ads first."""

    def count_ads(group: OutlineGroup) -> int:
        return sum(len(outline.ids) for outline in group)

    return sorted(by_wording(ads), key=count_ads, reverse=True)


def headline_key(headline: str | None) -> tuple[str | None, tuple[str, ...]]:
    """Return the key by which headlines are grouped: (normalised words, numbers)."""
    return wording_key(headline, None), _numbers_in(headline)


def earliest_shown(ads: Sequence[Ad | Outline]) -> datetime | None:
    """Return the earliest `first_shown`, or None if any ad lacks that date."""
    if len(ads) == 1:  # A shortcut for speed.
        return ads[0].first_shown
    known_starts = [ad.first_shown for ad in ads if ad.first_shown]
    if len(known_starts) < len(ads):
        return None
    return min(known_starts)


def latest_shown(ads: Sequence[Ad | Outline]) -> datetime | None:
    """Return the latest known `last_shown`."""
    if len(ads) == 1:  # A shortcut for speed.
        return ads[0].last_shown
    return max([ad.last_shown for ad in ads if ad.last_shown], default=None)


def max_days_shown(ads: Sequence[Ad | Outline]) -> int | None:
    """Return the largest known `days_shown`."""
    if len(ads) == 1:  # A shortcut for speed.
        return ads[0].days_shown or None
    return max([ad.days_shown for ad in ads if ad.days_shown], default=None)


def diff_words(old: str, new: str) -> Iterator[DiffSegment]:
    """Yield the segments of a word-by-word diff from `old` to `new`.

    All dashes count as equal: OCR confuses them, and a new one before a price reads as a minus.
    """
    old_words, new_words = _WORD_PATTERN.findall(old), _WORD_PATTERN.findall(new)
    old_keys = [word.strip().translate(_DASHES_TO_HYPHEN) for word in old_words]
    new_keys = [word.strip().translate(_DASHES_TO_HYPHEN) for word in new_words]
    matcher = SequenceMatcher(None, old_keys, new_keys, autojunk=False)
    for kind, old_start, old_end, new_start, new_end in matcher.get_opcodes():
        if kind == "equal":
            yield DiffSegment("".join(new_words[new_start:new_end]), was=True, now=True)
            continue
        if old_end > old_start:
            yield DiffSegment("".join(old_words[old_start:old_end]), was=True, now=False)
        if new_end > new_start:
            yield DiffSegment("".join(new_words[new_start:new_end]), was=False, now=True)


def landing_page(stored: StoredAd) -> str | None:
    """Return where an ad leads: a path on the domain, otherwise the host and the path.

    Query strings are left out, since most only tell the advertiser who has clicked.
    """
    url = stored.content.words.landing_url
    if not url:
        return None
    return _shorten_url(url, stored.domain.name)


@lru_cache(maxsize=10_000)
def _shorten_url(landing_url: str, domain: str) -> str | None:
    url = urlsplit(landing_url)
    if not url.hostname:
        return None
    host = url.hostname.removeprefix("www.")
    path = "".join(filter(str.isprintable, unquote(url.path))).rstrip("/") or "/"
    label = path
    if host != domain:
        label = host + path.rstrip("/")
    if len(label) > MAX_LANDING_LENGTH:
        return label[: MAX_LANDING_LENGTH - 1] + "…"
    return label


def _group_from_outlines(outlines: OutlineGroup) -> SameAds:
    return SameAds(tuple(outline.stored for outline in outlines if outline.stored))


@lru_cache(maxsize=10_000)
def _numbers_in(headline: str | None) -> tuple[str, ...]:
    """Return a headline's numbers, which keep "20% off" and "30% off" in separate groups."""
    return tuple(_NUMBER_PATTERN.findall(headline or ""))


def is_same_picture(picture_hash: int, other: int) -> bool:
    """Return whether two perceptual hashes are close enough to be of the same picture."""
    # Count the differing bits. The mask is needed because hashes are stored as signed integers.
    return ((picture_hash ^ other) & _HASH_MASK).bit_count() <= ALIKE_BITS


def _find_or_add_hash(known_hashes: list[int], picture_hash: int) -> int:
    """Return a similar known hash. If there is none, add `picture_hash` and return it."""
    for known_hash in known_hashes:
        if is_same_picture(known_hash, picture_hash):
            return known_hash
    known_hashes.append(picture_hash)
    return picture_hash
