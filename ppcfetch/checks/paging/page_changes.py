"""Compute how one page from the ad archive changes a domain's stored ads and their counters.

`postgres.page_write` calls `compute_changes` and writes the result. One large SQL statement would
use less CPU than this module, but could not be tested without a database.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import date, datetime

from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.days import archive_day

type AdKey = tuple[str, str]
"""Advertiser ID and creative ID; with the domain they identify a stored ad."""

ALL_ADVERTISERS = ""
"""The placeholder advertiser ID under which the totals of all advertisers are counted."""


@dataclass(frozen=True, slots=True)
class AdRow:
    """A row of `ads`, with the checks that first saw, last saw and last changed the ad.

    `ad.advertiser_name` may be None, because names are stored with the advertisers.
    """

    ad: Ad
    first_check_id: int
    last_check_id: int
    changed_check_id: int | None = None


@dataclass(frozen=True, slots=True)
class StoredPageData:
    """The data already stored for the ads and advertisers on a page."""

    ads: Mapping[AdKey, AdRow] = field(default_factory=dict)
    names: Mapping[str, str | None] = field(default_factory=dict)
    """The names of the advertisers that are known in any domain, by ID."""
    in_domain: Collection[str] = ()


@dataclass(slots=True)
class AdvertiserChange:
    """The update that a page makes to one advertiser of the domain."""

    name: str | None = None
    ads: int = 0
    """The number of new ads."""
    first_shown: datetime | None = None
    last_shown: datetime | None = None

    def add(self, ad: Ad, *, is_new: bool) -> None:
        """Include an ad of the page, as it will be stored."""
        self.name = ad.advertiser_name or self.name
        self.ads += is_new
        self.first_shown = _pick(min, self.first_shown, ad.first_shown)
        self.last_shown = _pick(max, self.last_shown, ad.last_shown)


@dataclass(slots=True)
class DayChange:
    """The change in the number of ads first shown (`started`) and last shown (`ended`) on a day."""

    started: int = 0
    ended: int = 0


@dataclass(slots=True)
class PageChanges:
    """The ads to store, and by how much each counter grows or shrinks."""

    ads: list[AdRow] = field(default_factory=list)
    found: int = 0
    """Ads that this check has not seen before."""
    new: int = 0
    changed: int = 0
    """Stored ads whose `_compared_fields` have changed, each counted once per check."""
    formats: dict[AdFormat, int] = field(default_factory=lambda: defaultdict(int))
    days: dict[tuple[str, AdFormat, date | None], DayChange] = field(
        default_factory=lambda: defaultdict(DayChange)
    )
    """By advertiser, format and Pacific day; None stands for ads whose date is unknown."""
    advertisers: dict[str, AdvertiserChange] = field(default_factory=dict)
    new_advertisers: int = 0
    names: dict[str, str | None] = field(default_factory=dict)
    """The names to store, by ID, for advertisers that are renamed or new to the whole database."""

    def add(self, before: AdRow | None, after: AdRow) -> None:
        """Add an ad, given its stored row (None if the ad is new) and its updated row."""
        ad = after.ad
        self.ads.append(after)
        if before is None:
            self.found += 1
            self.new += 1
        else:
            if before.last_check_id != after.last_check_id:
                self.found += 1
            if before.changed_check_id != after.changed_check_id:
                self.changed += 1
            self._adjust_counters(before.ad, -1)
        self._adjust_counters(ad, 1)
        advertiser = self.advertisers.setdefault(ad.advertiser_id, AdvertiserChange())
        advertiser.add(ad, is_new=before is None)

    def _adjust_counters(self, ad: Ad, delta: int) -> None:
        self.formats[ad.format] += delta
        first = last = None
        if ad.first_shown:
            first = archive_day(ad.first_shown)
        if ad.last_shown:
            last = archive_day(ad.last_shown)
        for advertiser in (ad.advertiser_id, ALL_ADVERTISERS):
            self.days[advertiser, ad.format, first].started += delta
            self.days[advertiser, ad.format, last].ended += delta


def compute_changes(ads: Iterable[Ad], known: StoredPageData, check_id: int) -> PageChanges:
    """Compare a page's ads with the stored data, and return the rows and counter changes."""
    changes = PageChanges()
    for ad in deduplicate_ads(ads):
        before = known.ads.get((ad.advertiser_id, ad.creative_id))
        changes.add(before, _updated_row(before, ad, check_id))
    changes.new_advertisers = len(changes.advertisers.keys() - set(known.in_domain))
    for advertiser_id, change in changes.advertisers.items():
        is_new = advertiser_id not in known.names
        if is_new or change.name not in {None, known.names[advertiser_id]}:
            changes.names[advertiser_id] = change.name
    return changes


def deduplicate_ads(ads: Iterable[Ad]) -> Iterable[Ad]:
    """Deduplicate ads, merging the rows of an ad that appears more than once."""
    ads_by_key: dict[AdKey, Ad] = {}
    for ad in ads:
        key = (ad.advertiser_id, ad.creative_id)
        if key in ads_by_key:
            ads_by_key[key] = merge_ad(ads_by_key[key], ad)
        else:
            ads_by_key[key] = ad
    return ads_by_key.values()


def merge_ad(earlier: Ad, later: Ad) -> Ad:
    """Merge two records of the same ad.

    The date range only widens. Otherwise the later record wins, except where it omits something, as
    providers do with fractions of a second and with the sizes of some pictures.
    """
    ad_format = later.format
    if ad_format is AdFormat.UNKNOWN:
        ad_format = earlier.format
    preview = later.preview
    if _has_less_detail(preview, earlier.preview):
        preview = earlier.preview
    return replace(
        later,
        advertiser_name=later.advertiser_name or earlier.advertiser_name,
        format=ad_format,
        first_shown=_pick(_earlier_second, earlier.first_shown, later.first_shown),
        last_shown=_pick(max, earlier.last_shown, later.last_shown),
        days_shown=_pick(max, earlier.days_shown, later.days_shown),
        preview=preview,
    )


def _earlier_second(stored: datetime, other: datetime) -> datetime:
    """Return the earlier time; within the same second, the stored one."""
    if other < stored.replace(microsecond=0):
        return other
    return stored


def _has_less_detail(preview: Preview, stored: Preview) -> bool:
    """Return whether a preview is missing, or is the stored one without its size."""
    return preview.kind is PreviewKind.NONE or preview == Preview(stored.kind, stored.url)


def _updated_row(before: AdRow | None, ad: Ad, check_id: int) -> AdRow:
    if before is None:
        return AdRow(ad, first_check_id=check_id, last_check_id=check_id)
    new = merge_ad(before.ad, ad)
    old = before.ad
    if old.preview == Preview(new.preview.kind, new.preview.url):  # Learning its size is no change.
        old = replace(old, preview=new.preview)
    # An ad that is new in this check does not count as changed as well.
    changed_check_id = before.changed_check_id
    if before.first_check_id != check_id and _compared_fields(new) != _compared_fields(old):
        changed_check_id = check_id
    return AdRow(
        new,
        first_check_id=before.first_check_id,
        last_check_id=check_id,
        changed_check_id=changed_check_id,
    )


def _compared_fields(ad: Ad) -> tuple[AdFormat, datetime | None, PreviewKind, Preview | None]:
    """Return the fields in which a difference makes an ad count as changed.

    Two are left out: `last_shown` advances whenever the ad is shown, and the archive signs the URL
    of a preview script differently each time.
    """
    picture = ad.preview if ad.preview.kind is PreviewKind.IMAGE else None
    return ad.format, ad.first_shown, ad.preview.kind, picture


def _pick[Value: (int, datetime)](
    choose: Callable[[Value, Value], Value], first: Value | None, second: Value | None
) -> Value | None:
    """Return `choose(first, second)`, or the other value if one of them is None."""
    if first is None:
        return second
    if second is None:
        return first
    return choose(first, second)
