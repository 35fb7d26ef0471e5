"""The ads behind a domain's count: how many each advertiser runs, and which ones they are.

A count stores both. So a page counts nothing, and each of its numbers opens exactly its ads.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property

from ppcfetch.archive.ad import Ad, AdFormat

IS_LISTED = """(
    advertiser_id <> ALL(CAST(:vanished AS text[])) AND (
        last_shown >= (CAST(:reaches AS timestamptz[]))[
            width_bucket(last_fetch_id, CAST(:checks AS bigint[])) + 1
        ]
    ) IS NOT true AND (first_shown >= CAST(:began_before AS timestamptz)) IS NOT true
)"""
"""`Listing.has` for a row of `ads`, with `Listing.values`."""


@dataclass(frozen=True, slots=True)
class Listing:
    """Tells the ads that the archive listed at a count from removed and from later ones."""

    checks: Sequence[int] = ()
    """IDs of checks, in rising order."""
    reaches: Sequence[datetime] = ()
    """How far back each of those checks, or any later one, has read."""
    vanished: Sequence[str] = ()
    """IDs of the advertisers that have left with all their ads."""
    began_before: datetime | None = None
    """The end of the counted day."""

    def has(self, ad: Ad, last_fetch_id: int) -> bool:
        """Return whether an ad was listed, given the last check that found the ad."""
        if self.began_before and ad.first_shown and ad.first_shown >= self.began_before:
            return False
        return ad.advertiser_id not in self.vanished and not any(
            last_fetch_id < check and ad.last_shown and ad.last_shown >= reach
            for check, reach in zip(self.checks, self.reaches, strict=True)
        )

    @property
    def values(self) -> dict[str, object]:
        """What `IS_LISTED` compares with."""
        arrays = {name: list(getattr(self, name)) for name in ("checks", "reaches", "vanished")}
        return {**arrays, "began_before": self.began_before}


@dataclass(frozen=True)
class RunningAds:
    """The ads of a domain that are in its `listing`, and were last shown at `since` or later."""

    since: datetime
    ads: Mapping[str, Mapping[AdFormat, int]] = field(default_factory=dict)
    """Their number, by the advertiser's ID and the format."""
    listing: Listing = Listing()
    fetch_id: int | None = None
    """The check that was counted. None if these are only the recent ads found so far."""

    @cached_property
    def by_format(self) -> Mapping[AdFormat, int]:
        """The ads of all advertisers together, without unused formats."""
        total = Counter[AdFormat]()
        for own in self.ads.values():
            total.update(own)
        return {name: total[name] for name in AdFormat if total[name]}

    @cached_property
    def by_advertiser(self) -> Mapping[str, int]:
        """The ads of all formats together, by the advertiser's ID, the most first."""
        totals = ((key, sum(own.values())) for key, own in self.ads.items())
        return dict(sorted(totals, key=lambda one: (-one[1], one[0])))

    @property
    def total(self) -> int:
        """All running ads."""
        return sum(self.by_format.values())

    def of(self, advertiser_id: str, ad_format: AdFormat | None = None) -> int:
        """Return how many ads an advertiser runs, in one format or in all."""
        own = self.ads.get(advertiser_id, {})
        return own.get(ad_format, 0) if ad_format else sum(own.values())
