"""Data types for an ad's details: where it was shown, how often, to whom, and in which variants.

Google's ad archive has a separate page for each ad. It may say that the ad ran in Germany until
3 May, was seen 2,000 to 3,000 times there, and was targeted by location.

Archive clients return that page as `AdDetails`, which consists of `Exposure`, `Impressions` and
`Criterion`. Our API and exports publish a subset, `DetailsSummary`. Its format is fixed, so it has
its own types: `CountryImpressions`, `Range` and `Targeting`.
"""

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
    """An audience targeting criterion, as parsed from the archive's numbered fields.

    We are not sure which field means customer lists and which means interests. For display, use
    `AdDetails.audience_by`, which allows for that doubt.
    """

    DEMOGRAPHY = "demography"
    PLACES = "places"
    CONTEXT = "context"
    CUSTOMER_LISTS = "customer lists"
    INTERESTS = "interests"


class Targeting(StrEnum):
    """How an audience was targeted. The combined value is used where the archive is ambiguous."""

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
        """Whether the ad was certainly shown. A range such as 0 to 1,000 may mean never."""
        return bool(self.lower)


@dataclass(frozen=True, slots=True)
class Exposure:
    """When and how often an ad was shown, in one country or in total."""

    first_day: date | None = None
    last_day: date | None = None
    impressions: Impressions | None = None
    """The archive publishes impressions only for Europe."""
    platforms: dict[Platform, Impressions] | None = None
    counted_from: date | None = None
    """When the count of impressions begins. Without `first_day`, the ad may be older."""
    count_due: date | None = None
    """When the archive will publish the impressions, if it has not yet."""

    def completed_by(self, earlier: Exposure | None) -> Exposure:
        """Return a copy whose missing values are filled in from `earlier`."""
        if earlier is None:
            return self
        # An earlier promise of a count is obsolete once the count has come.
        count_due = self.count_due
        if count_due is None and not self.impressions:
            count_due = earlier.count_due
        return Exposure(
            first_day=self.first_day or earlier.first_day,
            last_day=self.last_day or earlier.last_day,
            impressions=self.impressions or earlier.impressions,
            platforms=self.platforms or earlier.platforms,
            counted_from=self.counted_from or earlier.counted_from,
            count_due=count_due,
        )


@dataclass(frozen=True, slots=True)
class AudienceSelection:
    """Whether a targeting criterion was used to include people, to exclude people, or both."""

    included: bool = False
    excluded: bool = False


@dataclass(frozen=True, slots=True)
class Range:
    """A range of impression counts. `max` is None for the highest, open-ended range."""

    min: int
    max: int | None


@dataclass(frozen=True, slots=True)
class CountryImpressions:
    """Impressions in one country. Before publication, only the expected date, `due`, is known."""

    min: int | None
    max: int | None
    due: date | None
    platforms: dict[Platform, Range]


@dataclass(frozen=True, slots=True)
class DetailsSummary:
    """An ad's details for the API and exports; None means unknown.

    Summaries are stored, so changing these fields requires a migration.
    """

    topic: str | None = None
    audience_included: list[Targeting] | None = None
    audience_excluded: list[Targeting] | None = None
    impressions: dict[str, CountryImpressions] | None = None

    @property
    def impressions_text(self) -> str | None:
        """The published impressions on one line, such as ``AT:0-1000 DE:2000-3000``."""
        ranges = []
        for code, count in (self.impressions or {}).items():
            if count.min is not None:
                ranges.append(f"{code}:{count.min}-{count.max or ''}")
        return " ".join(ranges) or None

    def to_json(self) -> dict[str, Any]:
        """Return the JSON to store, from which PostgreSQL generates exports directly."""
        return {**msgspec.to_builtins(self), "impressions_text": self.impressions_text}


@dataclass(frozen=True, slots=True)
class AdDetails:
    """The contents of an ad's detail page. A field is None if the archive omits it."""

    variants: tuple[Preview, ...] = ()
    """The previews of the ad's variants, without duplicates."""
    countries: dict[str, Exposure] | None = None
    """Keyed by ISO country code, such as ``DE``."""
    total: Exposure | None = None
    audience: dict[Criterion, AudienceSelection] | None = None
    payer: str | None = None
    """The name on the detail page, which may be the funder's or the advertiser's (unconfirmed)."""
    topic: str | None = None
    """Google's own label, such as Apparel."""
    lacks_country: bool = field(default=False, compare=False)
    """Whether the response had a country that could not be read. Not stored."""
    warnings: tuple[str, ...] = field(default=(), compare=False)
    """What the parser repaired or dropped. Not stored."""

    @property
    def platforms(self) -> dict[Platform, Impressions]:
        """Impressions by platform: the total if given, else the top country's lower bound."""
        platform_counts: list[tuple[Platform, Impressions]] = []
        for exposure in (self.countries or {}).values():
            platform_counts.extend((exposure.platforms or {}).items())
        platform_counts.sort(key=lambda pair: pair[1].lower or 0)

        # Each count replaces the lower ones before it. One country gives no upper bound for all.
        by_platform = {}
        for platform, count in platform_counts:
            by_platform[platform] = Impressions(lower=count.lower or None)

        if self.total and self.total.platforms:
            by_platform.update(self.total.platforms)
        return by_platform

    def completed_by(self, earlier: AdDetails) -> AdDetails:
        """Return a copy with gaps filled from `earlier`, which may be from a richer source."""
        countries = earlier.countries
        if self.countries:
            countries = dict(earlier.countries or {})
            for code, exposure in self.countries.items():
                countries[code] = exposure.completed_by(countries.get(code))

        total = earlier.total
        if self.total:
            total = self.total.completed_by(earlier.total)

        audience = self.audience
        if audience is None:
            audience = earlier.audience

        return replace(
            self,
            variants=max(self.variants, earlier.variants, key=len),
            countries=countries,
            total=total,
            audience=audience,
            payer=self.payer or earlier.payer,
            topic=self.topic or earlier.topic,
        )

    def audience_by(self, *, excluded: bool) -> list[Targeting]:
        """Return the criteria used to include people or, if `excluded`, to exclude them.

        If only one of customer lists and interests was used, we cannot tell which; see `Criterion`.
        """
        criteria = set()
        for criterion, selection in (self.audience or {}).items():
            is_used = selection.excluded if excluded else selection.included
            if is_used:
                criteria.add(criterion)
        ambiguous = criteria & {Criterion.CUSTOMER_LISTS, Criterion.INTERESTS}
        if len(ambiguous) == 1:
            return [*_as_targeting(criteria - ambiguous), Targeting.CUSTOMER_LISTS_OR_INTERESTS]
        return _as_targeting(criteria)

    @property
    def summary(self) -> DetailsSummary:
        """The subset of the details that the API and exports publish."""
        counts = {}
        for code, exposure in sorted((self.countries or {}).items()):
            if exposure.impressions or exposure.count_due:
                counts[code] = _country_impressions(exposure)

        included = excluded = None
        if self.audience is not None:
            included = self.audience_by(excluded=False)
            excluded = self.audience_by(excluded=True)

        return DetailsSummary(
            topic=self.topic,
            audience_included=included,
            audience_excluded=excluded,
            impressions=counts or None,
        )

    def to_json(self) -> dict[str, Any]:
        """Return the JSON to store in the database."""
        stored: dict[str, Any] = msgspec.to_builtins(self)
        del stored["lacks_country"], stored["warnings"]
        return stored

    @classmethod
    def from_json(cls, stored: object) -> AdDetails:
        """Rebuild the details from the output of `to_json`."""
        return msgspec.convert(stored, cls)


def _country_impressions(exposure: Exposure) -> CountryImpressions:
    by_platform = (exposure.platforms or {}).items()
    platforms = {platform: Range(span.lower or 0, span.upper) for platform, span in by_platform}
    if count := exposure.impressions:
        return CountryImpressions(count.lower or 0, count.upper, None, platforms)
    return CountryImpressions(None, None, exposure.count_due, platforms)


def _as_targeting(criteria: set[Criterion]) -> list[Targeting]:
    return [Targeting[criterion.name] for criterion in Criterion if criterion in criteria]
