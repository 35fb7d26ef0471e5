"""Describes a source of ads: Google, the emulator, or a paid provider such as SerpApi.

The site and the jobs use this to learn what a source supports, without importing its HTTP client.
"""

from dataclasses import dataclass
from datetime import date, timedelta
from enum import Enum, auto

from ppcfetch.archive.suggestions import SUGGESTION_LIMIT
from ppcfetch.formatting import _

ARCHIVE_TIMEOUT = timedelta(seconds=30)
_PROVIDER_TIMEOUT = timedelta(seconds=90)
"""A provider retries on its side, and an empty search has taken more than half a minute."""
_UNSUPPORTED_COUNTRIES = frozenset(
    {"AF", "AX", "BL", "CU", "IR", "KP", "RS", "RU", "SD", "SS", "SY", "XK"}
)
"""Countries that neither provider lists. SerpApi answers a search in one with status 400."""


class Feature(Enum):
    """What a source may offer beyond listing ads by domain, advertiser, country and platform."""

    DETAILS = auto()
    """An ad's countries, with the days on which it was shown there."""
    AUDIENCE = auto()
    """Within those details: audience, topic, impressions by platform, and every variant."""
    PROFILES = auto()
    """An advertiser's legal name and country, also if it has no ads."""
    VERIFICATION = auto()
    """Whether an advertiser's identity is verified."""
    NAME_SEARCH = auto()


_LIMITATIONS = {
    Feature.DETAILS: _("Through {}, this site cannot read the countries or audience of an ad."),
    Feature.AUDIENCE: _("{} does not give an ad’s audience, topic, platforms or variants."),
    Feature.PROFILES: _("{} does not give an advertiser’s legal name, country or verification."),
    Feature.VERIFICATION: _("{} does not say whether an advertiser is verified."),
    Feature.NAME_SEARCH: _("{} cannot search the archive by name."),
}
_PARENT_FEATURES = {Feature.AUDIENCE: Feature.DETAILS, Feature.VERIFICATION: Feature.PROFILES}


@dataclass(frozen=True, slots=True)
class Source:
    """A way to read the archive."""

    name: str
    """The value of PPCFETCH_SOURCE that selects this source."""
    title: str
    """The display name."""
    address: str
    """The base URL; empty for an emulator that is not running."""
    features: frozenset[Feature] = frozenset(Feature)
    is_billed: bool = False
    """Whether it is a provider, which needs a key and charges for each search."""
    is_invented: bool = False
    """Whether the ads are demo data from an emulator."""
    preview_address: str | None = None
    """The URL of a server that replaces Google's preview hosts, if any."""
    profile_cost: int = 1
    """The maximum number of searches billed for reading an advertiser's profile."""
    max_suggestions: int = SUGGESTION_LIMIT
    """How many advertisers, and how many domains, a search by name can give."""
    only_country: str | None = None
    """The country to which this process restricts searches; None to use the database's choice."""

    def offers(self, feature: Feature) -> bool:
        """Return whether the source has a feature."""
        return feature in self.features

    def can_search(self, placement: str) -> bool:
        """Return whether a search can be limited to a country, or to a platform."""
        return not (self.is_billed and placement in _UNSUPPORTED_COUNTRIES)

    def lacking(self, feature: Feature) -> str:
        """Return a user-facing sentence about a missing feature; empty if it is offered."""
        if self.offers(feature):
            return ""
        parent = _PARENT_FEATURES.get(feature, feature)
        return _LIMITATIONS[feature if self.offers(parent) else parent].format(self.title)

    @property
    def limitations(self) -> list[str]:
        """A sentence for each thing that the source lacks."""
        return list(dict.fromkeys(filter(None, map(self.lacking, Feature))))

    @property
    def deadline(self) -> timedelta:
        """How long a response may take."""
        return _PROVIDER_TIMEOUT if self.is_billed else ARCHIVE_TIMEOUT


@dataclass(frozen=True, slots=True)
class ProviderAccount:
    """Our plan's limits and usage as a provider reports them, in searches; None if not reported."""

    searches_left: int
    per_month: int | None = None
    """None also for credits that never renew."""
    per_hour: int | None = None
    renews_on: date | None = None
    renews_early: bool = False
    """Whether the provider sells another month as soon as the searches are used up."""
