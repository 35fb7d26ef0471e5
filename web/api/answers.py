"""The API's shared response models, and the functions that build them from stored records.

Docstrings and field descriptions of the models are published in the OpenAPI document. Field names
match the export's columns. Times are in UTC; days are in Pacific time, as in Google's ad archive.
A check is one update of the stored ads of a domain or advertiser from that archive.
"""

from collections.abc import Sequence
from datetime import date, datetime
from enum import StrEnum
from typing import Annotated, Any, Literal

from pydantic import BaseModel, ConfigDict, Field

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad import Advertiser as Profile
from ppcfetch.archive.details import AdDetails, CountryImpressions, Targeting
from ppcfetch.catalogue.details import read_ad_details
from ppcfetch.catalogue.extent import Extent, PartialReason, has_missed_ads
from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.catalogue.views import DomainPage, StoredAd
from ppcfetch.catalogue.wordings import SameAds, landing_page
from ppcfetch.catalogue.words import public_error
from ppcfetch.checks.billing.domain_size import DomainSize
from ppcfetch.checks.billing.price import CheckPrice, price_remainder
from ppcfetch.checks.lifecycle.check import Check as StoredCheck
from ppcfetch.checks.lifecycle.check import CheckState as StoredCheckState
from ppcfetch.days import archive_day
from ppcfetch.verdicts import Verdict
from web.domain_page.payers import explain_verdict
from web.http.visitor import current_user, services

RunningAds = Annotated[
    int | None,
    Field(description="ads shown within 3 days of the last check; null: not counted yet"),
]
ActiveCount = Annotated[int, Field(description="ads shown within 30 days before the last check")]
NewCount = Annotated[int, Field(description="ads first shown within 7 days before it")]
GoneQuietCount = Annotated[
    int, Field(description="ads active a week earlier but no longer; 0 if they may be running")
]
_OnlyCountry = Annotated[
    str | None,
    Field(
        description="ISO code: only ads that were shown there at some time are read, and their"
        " dates are worldwide; null: all countries"
    ),
]
LegalName = Annotated[str | None, Field(description="the advertiser's; null: unknown")]
IsVerified = Annotated[
    bool | None, Field(description="whether Google marks the advertiser as verified; null: unknown")
]
_CheckedAt = Annotated[
    datetime | None,
    Field(description="the time of the complete check after which `running_ads` was counted"),
]
_ArchiveTotalMin = Annotated[
    int | None, Field(description="the archive's own count of all ads is a range; null: unknown")
]


KnownUntil = Annotated[
    date | None,
    Field(
        description="the last Pacific day on which a trusted check read all running ads; the lack"
        " of news says nothing about later days; null: no check has"
    ),
]


class Answer(BaseModel):
    """The base class of response bodies and their nested objects."""

    model_config = ConfigDict(frozen=True, serialize_by_alias=True)

    def to_json(self) -> bytes:
        """Return the body of the response."""
        return self.model_dump_json().encode()


class WithExtent(Answer):
    """The fields that say whether the stored ads of a domain or advertiser are all or a part."""

    is_partial: bool = Field(
        default=False, description="true if the stored ads may be only a part of the archive's"
    )
    partial_reason: PartialReason | None = Field(
        default=None,
        description="`unfinished`: no check is complete; `short_list`: the archive's list keeps"
        " breaking off; `may_be_cut`: the first list ended on a full page; `delayed`: the last"
        " check was held up; `interrupted`: a check has ended midway since the last complete one."
        " With all but the last, counts are minimums. Later releases may add reasons",
    )
    is_running_ads_minimum: bool = Field(
        default=False,
        description="true if pages say “at least”: checks may have missed running ads, or their"
        " count has just fallen and the archive may still list ads late",
    )
    early_count_on: date | None = Field(
        default=None, description="the day of `running_ads` while no check is complete; else null"
    )
    archive_total_min: _ArchiveTotalMin = None
    archive_total_max: int | None = None


class DomainAdvertiser(Answer):
    """An advertiser that pays for ads to a domain."""

    advertiser_id: str
    advertiser: str | None
    account: Verdict | None = Field(description="whose account it is for you; null: not reviewed")
    verdict: str = Field(
        default="unknown", description="the same as files and webhooks write it: `unknown` for null"
    )
    active: ActiveCount
    new: NewCount
    gone_quiet: GoneQuietCount
    ads: int
    first_shown: date | None
    last_shown: date | None
    suggested: Verdict | None = Field(default=None, description="likeliest, if it is not reviewed")
    reason: str = Field(
        default="", description="what `account` or `suggested` rests on, for people"
    )


class Wording(Answer):
    """A text that active ads have in common."""

    headline: str | None
    description: str | None = Field(description="for an image ad, also words read from its picture")
    landing_page: str | None = Field(description="path on the domain, or host and path elsewhere")
    ads: int
    advertiser_ids: list[str]
    first_shown: date | None
    last_shown: date | None
    days_shown: int | None


class Completion(Answer):
    """What a provider bills for the check that would complete a partial domain or advertiser."""

    searches_needed: int = Field(description="an estimate")
    searches_at_most: int = Field(description="after so many, the check stops and is `asking`")


_Completion = Annotated[
    Completion | None,
    Field(description="the price of a check with `complete`; null if not partial or not billed"),
]


class Domain(WithExtent):
    """A domain's ad counts, advertisers and most frequent ad texts."""

    domain: str
    checked_at: _CheckedAt
    is_outdated: bool = Field(description="whether the usual check can be requested")
    active_check: int | None = Field(description="ID of the check that is running")
    completion: _Completion = None
    running_ads: RunningAds = None
    active: ActiveCount
    new: NewCount
    gone_quiet: GoneQuietCount
    ads: int = Field(description="all that are stored")
    advertisers: list[DomainAdvertiser] = Field(description="those with the most or newest ads")
    wordings: list[Wording] = Field(description="the 100 most frequent among active ads")
    words_known: int = Field(default=0, description="active ads that `wordings` are counted over")
    taken_down_on: date | None = Field(
        default=None, description="day of a takedown that lasts; only ads shown later are active"
    )
    only_country: _OnlyCountry = None
    known_until: KnownUntil = None


class Ad(Answer):
    """One ad."""

    domain: str = Field(description="empty if only its advertiser was checked and it names none")
    advertiser_id: str
    advertiser: str | None
    ad_id: str
    format: AdFormat
    first_shown: date | None
    last_shown: date | None
    days_shown: int | None
    headline: str | None
    description: str | None
    business: str | None
    landing_page: str | None
    language: str | None
    countries: list[str] | None = Field(description="ISO codes; null: not looked up")
    video: str | None = Field(description="its ID on YouTube")
    domain_source: Literal["archive", "ad"] | None = Field(
        default="archive", description="whether the archive lists it under `domain` or it names it"
    )
    platforms: list[str] | None = Field(
        default=None,
        description="where it is known to have been shown, maybe among others; null: not looked up",
    )
    impressions: dict[str, CountryImpressions] | None = Field(
        default=None,
        description="by ISO code, in Europe only; a platform with `min` 0 may never have shown it",
    )
    audience_included: list[Targeting] | None = Field(
        default=None, description="by what people were included in its audience; null: unknown"
    )
    audience_excluded: list[Targeting] | None = None
    topic: str | None = Field(default=None, description="Google's label, such as `Apparel`")
    legal_name: LegalName = None
    is_verified: IsVerified = None


class Coverage(Answer):
    """How many ads match the filters, and how many have the data that the filters need."""

    matching: int = Field(description="ads on all pages together")
    ads: int = Field(description="ads that match in everything but `platform`")
    platform_known: int | None = Field(
        description="of `ads`, those known to have been shown on `platform` or not; the others are"
        " left out, but may match"
    )
    undated: int = Field(
        description="ads without a first or last day; they are listed unless the other rules it out"
    )
    is_cut: bool = Field(description="true if counting stopped early, so that `ads` may be too low")
    platform_looked_up_at: datetime | None = Field(
        default=None, description="the oldest look-up that has ruled an ad out; null if unknown"
    )


class Ads(WithExtent):
    """One page of a list of ads."""

    ads: list[Ad]
    next: str | None = Field(description="pass it as `after` to get the next page; null: the end")
    coverage: Coverage | None = Field(
        default=None, description="null without `from`, `to` and `platform`"
    )


class CheckState(StrEnum):
    """The state of a check. Only `active` is in progress; `asking` can be continued."""

    ACTIVE = StoredCheckState.ACTIVE.value
    ASKING = "asking"
    """The newest ads have been read. A POST to the check's `read-all` reads the rest."""
    DONE = StoredCheckState.DONE.value
    PARTIAL = StoredCheckState.PARTIAL.value
    FAILED = StoredCheckState.FAILED.value
    CANCELLED = StoredCheckState.CANCELLED.value


class Check(Answer):
    """One check: an update of a domain's or an advertiser's ads from the archive."""

    id: int
    domain: str = Field(description="or the advertiser's ID")
    state: CheckState = Field(
        description="`active` until it ends; `asking`: the newest ads have been read, and the"
        " rest waits for a POST to the check's `read-all`"
    )
    requested_at: datetime
    started_at: datetime | None
    finished_at: datetime | None
    found: int = Field(description="ads read so far")
    new: int
    changed: int
    error: str | None
    is_unknown: bool = Field(default=False, description="the archive knows no such advertiser")
    is_political: bool = Field(
        default=False, description="of a political advertiser, whose political ads no check finds"
    )
    searches_needed: int | None = Field(
        default=None,
        description="if `asking`: about how many the rest takes; a provider bills them",
    )
    searches_at_most: int | None = Field(
        default=None, description="if `asking`: the most that a provider bills after `read-all`"
    )
    is_partial: bool = Field(
        default=False, description="false only if it is `done`, and has missed no ad that it needed"
    )
    archive_total_min: _ArchiveTotalMin = None
    archive_total_max: int | None = None


class Checks(Answer):
    """The latest checks of a domain, newest first."""

    checks: list[Check]


class AdvertiserDomain(WithExtent):
    """A domain that an advertiser's ads lead to."""

    domain: str
    active: ActiveCount
    new: NewCount
    gone_quiet: GoneQuietCount
    ads: int
    first_shown: date | None
    last_shown: date | None


class NamedDomain(Answer):
    """A domain that appears in the content of an advertiser's ads."""

    domain: str
    active: ActiveCount
    ads: int
    is_exact: bool = Field(description="false if it was only read from pictures")


class AllAds(WithExtent):
    """The totals from checks of the advertiser itself, whichever domains its ads lead to."""

    checked_at: _CheckedAt
    running_ads: RunningAds = None
    active: ActiveCount
    new: NewCount
    gone_quiet: GoneQuietCount
    ads: int
    completion: _Completion = None
    named_domains: list[NamedDomain] = Field(description="the 50 with the most active ads")
    domains_known: int = Field(description="ads that `named_domains` are counted over")


class Advertiser(Answer):
    """An advertiser, with the domains that were looked up here."""

    advertiser_id: str
    advertiser: str | None
    ads: int
    domain_count: int
    domains: list[AdvertiserDomain] = Field(description="those with the most ads")
    is_partial: bool = Field(
        default=False, description="true if it is so for `all_ads` or for any of its domains"
    )
    all_ads: AllAds | None = Field(default=None, description="null: no check of it was requested")
    legal_name: LegalName = None
    is_verified: IsVerified = None
    country: str | None = Field(default=None, description="ISO code of where it is based")
    is_political: bool = Field(
        default=False, description="true if it is known to be; political ads are not covered"
    )
    only_country: _OnlyCountry = None


class FoundDomain(WithExtent):
    """A domain with the searched words in its name."""

    domain: str
    ads: int
    checked_at: datetime | None


class FoundAdvertiser(Answer):
    """An advertiser with the searched words in its name."""

    advertiser_id: str
    advertiser: str | None
    ads: int
    domains: int
    is_partial: bool = Field(default=False, description="as in the advertiser itself")


class Found(Answer):
    """The domains, advertisers and ads that match a search."""

    domains: list[FoundDomain]
    advertisers: list[FoundAdvertiser]
    ads: list[Ad]
    ad_count: int = Field(description="at most 2,000 are counted")
    notes: list[str] = Field(default=[], description="what was not understood or may be missing")


class LookedUp(WithExtent):
    """One domain of a bulk look-up. Until a check is complete, only `running_ads` has a figure."""

    given: str
    domain: str | None
    problem: str | None = Field(description="why it is not a domain")
    checked_at: datetime | None = None
    running_ads: RunningAds = None
    active: int | None = None
    new: int | None = None
    gone_quiet: int | None = None
    ads: int | None = None
    advertisers: int | None = None
    active_advertisers: int | None = None
    largest_advertiser: str | None = None
    first_shown: date | None = None
    last_shown: date | None = None


class LookedUpDomains(Answer):
    """The domains of a bulk look-up, in the order in which they were given."""

    domains: list[LookedUp]


def serialise_ads(stored_ads: Sequence[StoredAd]) -> list[Ad]:
    """Read the details and advertisers' profiles of some ads, and build their response models."""
    ads = [stored.ad for stored in stored_ads]
    details = services().catalogue.read(read_ad_details, ads)
    profiles = services().catalogue.read(read_profiles, {ad.advertiser_id for ad in ads})
    return [
        _serialise_ad(stored, details.get(ad.creative_id), profiles.get(ad.advertiser_id))
        for stored, ad in zip(stored_ads, ads, strict=True)
    ]


def _serialise_ad(stored: StoredAd, details: AdDetails | None, profile: Profile | None) -> Ad:
    ad, content, words = stored.ad, stored.content, stored.content.words
    summary = (details or AdDetails()).summary
    return Ad(
        domain=stored.leads_to.name if stored.leads_to else "",
        domain_source=_domain_source(stored),
        advertiser_id=ad.advertiser_id,
        advertiser=ad.advertiser_name,
        ad_id=ad.creative_id,
        format=ad.format,
        first_shown=day_of(ad.first_shown),
        last_shown=day_of(ad.last_shown),
        days_shown=ad.days_shown,
        headline=words.headline,
        description=words.description,
        business=words.business,
        landing_page=words.landing_url,
        language=words.language,
        countries=None if content.countries is None else list(content.countries),
        video=words.video_id,
        platforms=None if content.platforms is None else list(content.platforms),
        impressions=summary.impressions,
        audience_included=summary.audience_included,
        audience_excluded=summary.audience_excluded,
        topic=summary.topic,
        legal_name=profile.legal_name if profile else None,
        is_verified=profile.is_verified if profile else None,
    )


def _domain_source(stored: StoredAd) -> Literal["archive", "ad"] | None:
    """Return whether the archive lists the ad under its domain, or only the ad itself names it."""
    if stored.leads_to == stored.domain:
        return "archive"
    return "ad" if stored.leads_to else None


def serialise_payer(payer: PayingAdvertiser, extent: Extent) -> DomainAdvertiser:
    """Describe an advertiser of a domain, with the caller's verdict on whose account it is."""
    user = current_user()
    return DomainAdvertiser(
        **ad_count_fields(payer.figures, extent),
        advertiser_id=payer.advertiser_id,
        advertiser=payer.name,
        account=payer.verdict,
        verdict=payer.verdict or "unknown",
        suggested=payer.suggested,
        reason=explain_verdict(payer, user.id if user else None),
        ads=payer.ads,
        first_shown=day_of(payer.first_shown),
        last_shown=day_of(payer.last_shown),
    )


def serialise_wording(group: SameAds) -> Wording:
    """Describe a group of ads that have the same text."""
    landing_pages = filter(None, map(landing_page, group.ads))
    return Wording(
        headline=group.content.words.headline,
        description=group.content.words.description or group.content.picture_text,
        landing_page=next(landing_pages, None),
        ads=group.count,
        advertiser_ids=sorted(group.advertisers),
        first_shown=day_of(group.first_shown),
        last_shown=day_of(group.last_shown),
        days_shown=group.days_shown,
    )


def serialise_check(
    check: StoredCheck,
    *,
    is_asking: bool = False,
    is_unknown: bool = False,
    is_political: bool = False,
    remaining_cost: CheckPrice | None = None,
) -> Check:
    """Describe a check. If it `is_asking`, include the cost of finishing it."""
    searches_needed = searches_at_most = None
    if is_asking:
        cost = remaining_cost or price_remainder(DomainSize(check.asked_at), check)
        searches_at_most = cost.ceiling
        if cost.is_known and check.total:
            searches_needed = cost.estimate
    return Check(
        id=check.id,
        domain=check.domain.name,
        state=CheckState.ASKING if is_asking else CheckState(check.state),
        requested_at=check.asked_at,
        started_at=check.started_at,
        finished_at=check.finished_at,
        found=check.found,
        new=check.new,
        changed=check.changed,
        error=None if is_asking else public_error(check.error) or None,
        is_unknown=is_unknown,
        is_political=is_political,
        searches_needed=searches_needed,
        searches_at_most=searches_at_most,
        is_partial=has_missed_ads(check),
        archive_total_min=check.total.lower if check.total else None,
        archive_total_max=check.total.upper if check.total else None,
    )


def ad_count_fields(figures: Figures, extent: Extent) -> dict[str, Any]:
    """Return the counts of active, new and gone-quiet ads under their API field names."""
    gone_quiet = extent.gone_quiet(figures.quiet)
    return {"active": figures.active, "new": figures.new, "gone_quiet": gone_quiet}


def page_count_fields(page: DomainPage) -> dict[str, Any]:
    """Return a domain's or advertiser's ad counts and `WithExtent` fields, by API field name."""
    running = page.running_count
    return {
        **ad_count_fields(sum(page.figures.values(), Figures()), page.extent),
        **page.extent.fields,
        "ads": page.ads,
        "running_ads": running.ads if running else None,
        "checked_at": page.extent.time_of_count(page.freshness.checked_at),
    }


def day_of(moment: datetime | None) -> date | None:
    """Convert a time to its date in Pacific time, which the archive uses."""
    return archive_day(moment) if moment else None
