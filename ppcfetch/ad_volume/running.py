"""A domain's running ads: how many each advertiser has, and a filter that selects those ads.

Both are stored when the ads are counted after a check. So pages need not count, and each number
that they show links to exactly the ads that it includes.

Which ads ran on a past day is not stored, so a past day's count does not link to any ads.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property
from string.templatelib import Template

from ppcfetch.archive.ad import Ad, AdFormat


@dataclass(frozen=True, slots=True)
class ListedAdsFilter:
    """Selects the ads that the archive listed when they were counted: no removed or later ads.

    An ad was removed if a later check read back past its last showing without finding it.
    """

    checks: Sequence[int] = ()
    """IDs of checks, in rising order."""
    reaches: Sequence[datetime] = ()
    """How far back each of those checks, or any later one, has read."""
    vanished: Sequence[str] = ()
    """IDs of the advertisers whose ads have all left the archive."""
    began_before: datetime | None = None
    """The end of the counted day."""

    def has(self, ad: Ad, last_check_id: int) -> bool:
        """Return whether an ad was listed, given the last check that found the ad."""
        if self.began_before and ad.first_shown and ad.first_shown >= self.began_before:
            return False
        return ad.advertiser_id not in self.vanished and not any(
            last_check_id < check and ad.last_shown and ad.last_shown >= depth
            for check, depth in zip(self.checks, self.reaches, strict=True)
        )


def is_listed_sql(listing: ListedAdsFilter) -> Template:
    """Return the SQL version of `ListedAdsFilter.has` for a row of `ads`."""
    return t"""(
        advertiser_id <> ALL(CAST({list(listing.vanished)} AS text[])) AND (
            last_shown >= (CAST({list(listing.reaches)} AS timestamptz[]))[
                width_bucket(last_fetch_id, CAST({list(listing.checks)} AS bigint[])) + 1
            ]
        ) IS NOT true AND (first_shown >= CAST({listing.began_before} AS timestamptz)) IS NOT true
    )"""


@dataclass(frozen=True)
class RunningAds:
    """The ads of a domain that are in its `listing`, and were last shown at `since` or later."""

    since: datetime
    ads: Mapping[str, Mapping[AdFormat, int]] = field(default_factory=dict)
    """The number of ads, by advertiser ID and format."""
    listing: ListedAdsFilter = ListedAdsFilter()
    fetch_id: int | None = None
    """The check that was counted; None if these are only the recent ads found so far. The field's
    name is a stored JSON key."""

    @cached_property
    def by_format(self) -> Mapping[AdFormat, int]:
        """The ads of all advertisers together, without unused formats."""
        total = Counter[AdFormat]()
        for counts in self.ads.values():
            total.update(counts)
        return {ad_format: total[ad_format] for ad_format in AdFormat if total[ad_format]}

    @cached_property
    def by_advertiser(self) -> Mapping[str, int]:
        """The ads of all formats together, by the advertiser's ID, the most first."""
        totals = (
            (advertiser_id, sum(counts.values())) for advertiser_id, counts in self.ads.items()
        )
        return dict(sorted(totals, key=lambda item: (-item[1], item[0])))

    @property
    def total(self) -> int:
        """All running ads."""
        return sum(self.by_format.values())

    def of(self, advertiser_id: str, ad_format: AdFormat | None = None) -> int:
        """Return how many ads an advertiser runs, in one format or in all."""
        counts = self.ads.get(advertiser_id, {})
        return counts.get(ad_format, 0) if ad_format else sum(counts.values())
