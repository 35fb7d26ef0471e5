"""Data types for searching Google's ad archive: queries, result pages, ads and advertisers.

Every archive client uses these types, whether it calls Google directly or through a paid provider
such as SerpApi. CONTRIBUTING.md explains how to add a field to `Ad`.
"""

from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum

from ppcfetch.domains.domain_name import DomainName

PAGE_SIZE = 100
"""The number of ads on a full page of the archive."""


class AdFormat(StrEnum):
    """How an ad is shown."""

    TEXT = "text"
    IMAGE = "image"
    VIDEO = "video"
    UNKNOWN = "unknown"
    """The archive gave no format, or a format that this release does not know."""


class PreviewKind(StrEnum):
    """The form of an ad's preview: a picture, a script that draws the ad, a web page, or none."""

    IMAGE = "image"
    SCRIPT = "script"
    NONE = "none"
    PAGE = "page"
    """A standalone web page, usually an animation, which the archive shows in an iframe."""


@dataclass(frozen=True, slots=True)
class Preview:
    """A link to the picture, script or web page that shows what an ad looks like."""

    kind: PreviewKind
    url: str | None = None
    """None only if `kind` is NONE."""
    width: int | None = None
    """Width and height are in CSS pixels, and are known only for pictures and web pages."""
    height: int | None = None


@dataclass(frozen=True, slots=True)
class Ad:
    """An ad in the search results. A field is None if its value was missing or invalid."""

    advertiser_id: str
    creative_id: str
    advertiser_name: str | None
    format: AdFormat
    first_shown: datetime | None
    last_shown: datetime | None
    days_shown: int | None
    """The number of days on which the ad was shown. The days need not be consecutive."""
    preview: Preview


@dataclass(frozen=True, slots=True)
class TotalRange:
    """The archive's count of matching ads: exact below 100, else a range such as 200 to 300."""

    lower: int
    upper: int

    @property
    def middle(self) -> int:
        """The best guess at the number of ads: 250 for 200 to 300."""
        return (self.lower + self.upper + 1) // 2


@dataclass(frozen=True, slots=True)
class Query:
    """A search for all ads that link to a domain, or for all ads of an advertiser."""

    domain: DomainName
    """The domain, or an advertiser's ID."""
    region: str | None = None
    """Only ads shown in this country, an ISO code such as ``DE``."""
    expects_ads: bool = field(default=False, compare=False)
    """Whether the domain had ads before, in which case an empty response is always verified."""
    platform: str | None = None
    """Only ads shown on this platform, such as ``youtube``."""
    bypasses_cache: bool = field(default=False, compare=False)
    """Whether a provider must query the archive again, rather than use its free cached response."""
    repeats_if_empty: bool = field(default=False, compare=False)
    """Whether an empty first page is requested again, because no later check would doubt it."""
    is_retried: bool = field(default=False, compare=False)
    """Whether the caller retries an empty page after a cursor, so a provider's client need not."""


@dataclass(frozen=True, slots=True)
class Advertiser:
    """An advertiser account in the archive, with or without ads."""

    advertiser_id: str
    name: str | None
    country: str | None = None
    """The ISO code of the country where the advertiser is based."""
    legal_name: str | None = None
    is_verified: bool | None = None
    """Whether the archive marks the advertiser's identity as verified; None if unknown."""
    is_political: bool = False
    """Whether the archive counts it as a political advertiser. Our searches miss such ads."""

    @property
    def has_profile(self) -> bool:
        """Whether the legal name or verification status is known. Ads carry neither."""
        return self.is_verified is not None or self.legal_name is not None


@dataclass(frozen=True, slots=True)
class ArchivePage:
    """One page of search results, with the most recently shown ads first."""

    ads: tuple[Ad, ...]
    next_cursor: str | None
    """None on the last page."""
    total: TotalRange | None
    warnings: tuple[str, ...] = ()
    """What the parser dropped or repaired, such as ``2 × row without a name``."""
    advertiser: Advertiser | None = None
    """The advertiser that was searched for, if it has no ads but the archive knows it."""
    is_full: bool = field(default=False, compare=False)
    """Whether the response had as many rows as requested, including any that the parser dropped."""
    dropped_rows: int = field(default=0, compare=False)
    """The rows that the parser dropped, because they were unreadable or of another domain."""

    @property
    def is_mostly_unusable(self) -> bool:
        """Whether about half of the rows or more were dropped or have no last-shown time.

        A single such row never counts, because real listings have them.
        """
        unusable = self.dropped_rows + sum(ad.last_shown is None for ad in self.ads)
        return unusable > 1 and 2 * unusable >= len(self.ads) + self.dropped_rows - 1
