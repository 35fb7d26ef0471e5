"""What the archive's own page of an ad says: where it was shown, to whom, and in which variants."""

from dataclasses import dataclass, field, replace
from datetime import date
from enum import StrEnum
from typing import Any

import msgspec

from ppcfetch.archive.ad import Preview


class Platform(StrEnum):
    """Where Google showed an ad."""

    PLAY = "play"
    MAPS = "maps"
    SEARCH = "search"
    SHOPPING = "shopping"
    YOUTUBE = "youtube"


class Criterion(StrEnum):
    """What an audience can be chosen by.

    The last two may be the other way round in the archive, so show `AdDetails.audience_by`.
    """

    DEMOGRAPHY = "demography"
    PLACES = "places"
    CONTEXT = "context"
    CUSTOMER_LISTS = "customer lists"
    INTERESTS = "interests"


class Targeting(StrEnum):
    """What an audience was chosen by, in terms that hold however the archive numbers them."""

    DEMOGRAPHY = "demographics"
    PLACES = "location"
    CONTEXT = "context"
    """The words of a search, or the content of a page."""
    CUSTOMER_LISTS = "customer_lists"
    INTERESTS = "interests"
    CUSTOMER_LISTS_OR_INTERESTS = "customer_lists_or_interests"


@dataclass(frozen=True, slots=True)
class Impressions:
    """How often an ad was shown, as a range."""

    lower: int | None = None
    upper: int | None = None

    @property
    def is_some(self) -> bool:
        """Whether it excludes zero. The lowest range is also given where an ad was never shown."""
        return bool(self.lower)


@dataclass(frozen=True, slots=True)
class Exposure:
    """When and how often an ad was shown."""

    first_day: date | None = None
    last_day: date | None = None
    impressions: Impressions | None = None
    """Only given for Europe."""
    platforms: dict[Platform, Impressions] | None = None
    counted_from: date | None = None
    """When the count of impressions begins. Without `first_day`, the ad may be older."""
    count_due: date | None = None
    """When the archive will publish the impressions, if it has not yet."""

    def completed_by(self, earlier: "Exposure | None") -> "Exposure":
        """Return it with what an earlier reading said and this one leaves out."""
        if earlier is None:
            return self
        return Exposure(
            first_day=self.first_day or earlier.first_day,
            last_day=self.last_day or earlier.last_day,
            impressions=self.impressions or earlier.impressions,
            platforms=self.platforms or earlier.platforms,
            counted_from=self.counted_from or earlier.counted_from,
            count_due=self.count_due or (None if self.impressions else earlier.count_due),
        )


@dataclass(frozen=True, slots=True)
class Selection:
    """Whether an audience was chosen by including people, by excluding people, or both."""

    included: bool = False
    excluded: bool = False


@dataclass(frozen=True, slots=True)
class Range:
    """Impressions for programs. `max` is None for the highest range."""

    min: int
    max: int | None


@dataclass(frozen=True, slots=True)
class CountryImpressions:
    """Impressions in one country. Until the archive publishes them, only `due` is known."""

    min: int | None
    max: int | None
    due: date | None
    platforms: dict[Platform, Range]


@dataclass(frozen=True, slots=True)
class Summary:
    """An ad's details for programs; None means unknown. A change of it needs a migration."""

    topic: str | None = None
    audience_included: list[Targeting] | None = None
    audience_excluded: list[Targeting] | None = None
    impressions: dict[str, CountryImpressions] | None = None

    @property
    def impressions_text(self) -> str | None:
        """The published impressions on one line, such as ``AT:0-1000 DE:2000-3000``."""
        counted = (
            f"{code}:{count.min}-{count.max or ''}"
            for code, count in (self.impressions or {}).items()
            if count.min is not None
        )
        return " ".join(counted) or None

    def to_json(self) -> dict[str, Any]:
        """Return the summary as it is stored for exports, which PostgreSQL writes by itself."""
        return {**msgspec.to_builtins(self), "impressions_text": self.impressions_text}


@dataclass(frozen=True, slots=True)
class AdDetails:
    """All that the archive says about an ad beyond its row; None means that it says nothing."""

    variants: tuple[Preview, ...] = ()
    """Each different preview once."""
    countries: dict[str, Exposure] | None = None
    """By ISO code, such as ``DE``."""
    total: Exposure | None = None
    audience: dict[Criterion, Selection] | None = None
    payer: str | None = None
    """The name on the page. It is unproven whether that is the payer or the advertiser."""
    topic: str | None = None
    """Google's own label, such as Apparel."""
    lacks_country: bool = field(default=False, compare=False)
    """Whether the response had a country that could not be read. Not stored."""
    warnings: tuple[str, ...] = field(default=(), compare=False)
    """What was repaired or left out of the response. Not stored."""

    @property
    def platforms(self) -> dict[Platform, Impressions]:
        """The impressions on each listed platform; without a total, its most in one country."""
        in_countries = [
            listed
            for shown in (self.countries or {}).values()
            for listed in (shown.platforms or {}).items()
        ]
        at_least = {
            platform: Impressions(count.lower) if count.is_some else Impressions()
            for platform, count in sorted(in_countries, key=lambda listed: listed[1].lower or 0)
        }
        return at_least | ((self.total and self.total.platforms) or {})

    def completed_by(self, earlier: "AdDetails") -> "AdDetails":
        """Return them with what an earlier reading said, perhaps from a source that says more."""
        known = earlier.countries or {}
        now = {
            code: shown.completed_by(known.get(code))
            for code, shown in (self.countries or {}).items()
        }
        return replace(
            self,
            variants=max(self.variants, earlier.variants, key=len),
            countries=known | now or earlier.countries,
            total=self.total.completed_by(earlier.total) if self.total else earlier.total,
            audience=earlier.audience if self.audience is None else self.audience,
            payer=self.payer or earlier.payer,
            topic=self.topic or earlier.topic,
        )

    def audience_by(self, *, excluded: bool) -> list[Targeting]:
        """Return by what people were included, or else excluded."""
        used = {
            criterion
            for criterion, how in (self.audience or {}).items()
            if (how.excluded if excluded else how.included)
        }
        uncertain = used & {Criterion.CUSTOMER_LISTS, Criterion.INTERESTS}
        if len(uncertain) == 1:
            return [*_targeting(used - uncertain), Targeting.CUSTOMER_LISTS_OR_INTERESTS]
        return _targeting(used)

    @property
    def summary(self) -> Summary:
        """What the API and exports give of the details."""
        counts = {
            code: _count(shown)
            for code, shown in sorted((self.countries or {}).items())
            if shown.impressions or shown.count_due
        }
        is_known = self.audience is not None
        return Summary(
            topic=self.topic,
            audience_included=self.audience_by(excluded=False) if is_known else None,
            audience_excluded=self.audience_by(excluded=True) if is_known else None,
            impressions=counts or None,
        )

    def to_json(self) -> dict[str, Any]:
        """Return the details as they are stored."""
        stored: dict[str, Any] = msgspec.to_builtins(self)
        del stored["lacks_country"], stored["warnings"]
        return stored

    @classmethod
    def from_json(cls, stored: object) -> "AdDetails":
        """Return stored details."""
        return msgspec.convert(stored, cls)


def _count(shown: Exposure) -> CountryImpressions:
    listed = (shown.platforms or {}).items()
    platforms = {platform: Range(one.lower or 0, one.upper) for platform, one in listed}
    if count := shown.impressions:
        return CountryImpressions(count.lower or 0, count.upper, None, platforms)
    return CountryImpressions(None, None, shown.count_due, platforms)


def _targeting(used: set[Criterion]) -> list[Targeting]:
    return [Targeting[criterion.name] for criterion in Criterion if criterion in used]
