"""The results of searching the ad archive for advertisers and domains by name."""

from dataclasses import dataclass

SUGGESTION_LIMIT = 200
"""How many advertisers, and how many domains, are requested. The archive has returned 174."""


@dataclass(frozen=True, slots=True)
class SuggestedAdvertiser:
    """An advertiser, and the range in which the archive puts its number of ads."""

    advertiser_id: str
    name: str | None
    country: str | None = None
    ads_min: int | None = None
    ads_max: int | None = None


@dataclass(frozen=True, slots=True)
class Suggestions:
    """Advertisers and domains whose names match a text. Nothing links the two lists."""

    advertisers: tuple[SuggestedAdvertiser, ...] = ()
    domains: tuple[str, ...] = ()
    truncated: bool = False
    """Whether a list reached the limit. Short names come first, so long ones are then missing."""
