"""What an archive page changes in the stored ads of a domain, and in what is counted of them.

Python takes more CPU for this than one large statement, but needs no server to be tested.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import date, datetime
from typing import TypeVar

from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.days import archive_day

AdKey = tuple[str, str]
"""Advertiser ID and creative ID; with the domain they identify a stored ad."""

ALL_ADVERTISERS = ""
"""In place of an advertiser's ID where the ads of all of them are counted."""

_Value = TypeVar("_Value", int, datetime)


@dataclass(frozen=True, slots=True)
class StoredAd:
    """An ad as it is stored. Names are stored with the advertisers, so the ad may lack its name."""

    ad: Ad
    first_fetch_id: int
    last_fetch_id: int
    changed_fetch_id: int | None = None


@dataclass(frozen=True, slots=True)
class Known:
    """What is stored of the ads and advertisers on a page."""

    ads: Mapping[AdKey, StoredAd] = field(default_factory=dict)
    names: Mapping[str, str | None] = field(default_factory=dict)
    """Of the advertisers that are known in any domain."""
    in_domain: Collection[str] = ()
    """The advertisers that are known in this domain."""


@dataclass(slots=True)
class AdvertiserChange:
    """What a page says about one advertiser in the domain."""

    name: str | None = None
    ads: int = 0
    """New ones."""
    first_shown: datetime | None = None
    last_shown: datetime | None = None

    def add(self, ad: Ad, *, is_new: bool) -> None:
        """Include an ad of the page, as it will be stored."""
        self.name = ad.advertiser_name or self.name
        self.ads += is_new
        self.first_shown = _known(min, self.first_shown, ad.first_shown)
        self.last_shown = _known(max, self.last_shown, ad.last_shown)


@dataclass(slots=True)
class DayChange:
    """How many more ads were first and last shown on a day."""

    started: int = 0
    ended: int = 0


@dataclass(slots=True)
class PageChanges:
    """The ads to store, and by how much each counter grows or shrinks."""

    ads: list[StoredAd] = field(default_factory=list)
    found: int = 0
    """Ads that this fetch has not seen before."""
    new: int = 0
    """Ads that were not stored before."""
    changed: int = 0
    """Stored ads that look different for the first time in this fetch."""
    formats: dict[AdFormat, int] = field(default_factory=lambda: defaultdict(int))
    days: dict[tuple[str, AdFormat, date | None], DayChange] = field(
        default_factory=lambda: defaultdict(DayChange)
    )
    """By advertiser, format and Pacific day; None stands for ads whose date is unknown."""
    advertisers: dict[str, AdvertiserChange] = field(default_factory=dict)
    new_advertisers: int = 0
    """Advertisers that were not known in this domain."""
    names: dict[str, str | None] = field(default_factory=dict)
    """Of the advertisers that are new or renamed, wherever they are shown."""

    def add(self, before: StoredAd | None, after: StoredAd) -> None:
        """Include an ad as it was stored and as it will be."""
        ad, fetch_id = after.ad, after.last_fetch_id
        self.ads.append(after)
        self.found += before is None or before.last_fetch_id != fetch_id
        self.new += before is None
        if before is not None:
            self.changed += after.changed_fetch_id != before.changed_fetch_id
            self._count(before.ad, -1)
        self._count(ad, 1)
        advertiser = self.advertisers.setdefault(ad.advertiser_id, AdvertiserChange())
        advertiser.add(ad, is_new=before is None)

    def _count(self, ad: Ad, by: int) -> None:
        self.formats[ad.format] += by
        first, last = (shown and archive_day(shown) for shown in (ad.first_shown, ad.last_shown))
        for advertiser in (ad.advertiser_id, ALL_ADVERTISERS):
            self.days[advertiser, ad.format, first].started += by
            self.days[advertiser, ad.format, last].ended += by


def changes(ads: Iterable[Ad], known: Known, fetch_id: int) -> PageChanges:
    """Return what a page of a fetch changes."""
    page = PageChanges()
    for ad in each_once(ads):
        before = known.ads.get((ad.advertiser_id, ad.creative_id))
        page.add(before, _after(before, ad, fetch_id))
    page.new_advertisers = len(page.advertisers.keys() - set(known.in_domain))
    page.names = {
        advertiser: change.name
        for advertiser, change in page.advertisers.items()
        if advertiser not in known.names or change.name not in {None, known.names[advertiser]}
    }
    return page


def each_once(ads: Iterable[Ad]) -> Iterable[Ad]:
    """Return each ad once; if a page repeats an ad, the later row completes the earlier one."""
    once: dict[AdKey, Ad] = {}
    for ad in ads:
        key = (ad.advertiser_id, ad.creative_id)
        once[key] = merged(once[key], ad) if key in once else ad
    return once.values()


def merged(earlier: Ad, later: Ad) -> Ad:
    """Return an ad as two rows of the archive show it.

    Dates only widen. Otherwise the later row counts, except where it leaves something out, as a
    provider does with fractions of a second and with the sizes of some pictures.
    """
    return replace(
        later,
        advertiser_name=later.advertiser_name or earlier.advertiser_name,
        format=earlier.format if later.format is AdFormat.UNKNOWN else later.format,
        first_shown=_known(_earlier_second, earlier.first_shown, later.first_shown),
        last_shown=_known(max, earlier.last_shown, later.last_shown),
        days_shown=_known(max, earlier.days_shown, later.days_shown),
        preview=earlier.preview if _says_less(later.preview, earlier.preview) else later.preview,
    )


def _earlier_second(stored: datetime, other: datetime) -> datetime:
    """Return the earlier time; within the same second, the stored one."""
    return other if other < stored.replace(microsecond=0) else stored


def _says_less(preview: Preview, stored: Preview) -> bool:
    """Return whether a preview is missing, or is the stored one without its size."""
    return preview.kind is PreviewKind.NONE or preview == Preview(stored.kind, stored.url)


def _after(before: StoredAd | None, ad: Ad, fetch_id: int) -> StoredAd:
    """Return the row of an ad once a fetch has seen it."""
    if before is None:
        return StoredAd(ad, first_fetch_id=fetch_id, last_fetch_id=fetch_id)
    now = merged(before.ad, ad)
    was = before.ad
    if was.preview == Preview(now.preview.kind, now.preview.url):  # Learning its size is no change.
        was = replace(was, preview=now.preview)
    # An ad that is new in this fetch does not count as changed as well.
    changed = before.first_fetch_id != fetch_id and _looks(now) != _looks(was)
    return StoredAd(
        now,
        first_fetch_id=before.first_fetch_id,
        last_fetch_id=fetch_id,
        changed_fetch_id=fetch_id if changed else before.changed_fetch_id,
    )


def _looks(ad: Ad) -> tuple[AdFormat, datetime | None, PreviewKind, Preview | None]:
    """Return what makes an ad count as changed when it differs.

    Its last day moves whenever it is shown, and the archive signs the address of a preview script
    differently each time: neither is a change.
    """
    picture = ad.preview if ad.preview.kind is PreviewKind.IMAGE else None
    return ad.format, ad.first_shown, ad.preview.kind, picture


def _known(
    choose: Callable[[_Value, _Value], _Value], one: _Value | None, other: _Value | None
) -> _Value | None:
    """Return the lesser or greater of two values, either of which may be unknown."""
    if one is None or other is None:
        return other if one is None else one
    return choose(one, other)
