"""Decide the verdict on an advertiser: a domain's own account, a partner or somebody else.

A verdict from the viewing user or their team wins, then one from a site operator. Failing both, the
advertiser's name and ad history may prove that it is the own account. `verdicts.accounts` loads the
inputs.

An impostor can choose any name, and can also sign up here. So a name counts only together with a
history of ads, and an unrelated user's verdict merely flags the advertiser for review.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from typing import NamedTuple

from ppcfetch.verdicts.names import Likeness

YEAR = timedelta(days=330)
"""A little under a year: the archive drops older ads, so a steady advertiser may seem younger."""
ESTABLISHED_AFTER = timedelta(days=30)
"""An advertiser is established once its ads span this long. Only then does its name count."""
SAME_START_MARGIN = timedelta(days=7)
"""Advertisers whose first ads are at most this far apart count as having started together."""
MIN_OWNER_HISTORY = timedelta(days=90)
"""A newcomer is not suggested as the owner until its ads span this long."""
MIN_AGENCY_DOMAINS = 3
"""With this many other domains, a large advertiser is more likely an agency than the owner."""
LARGE_FRACTION = 0.1
"""An advertiser is large if it has at least this fraction of a domain's ads."""
_MAIN_FRACTION = 1 / 3
"""An unreviewed advertiser with this fraction of a domain's ads is one of its main advertisers."""
_HALF = 0.5
_MIN_ADS = 3
"""Fewer ads are too few to attribute to the owner, unless they are a main advertiser's."""


class Verdict(StrEnum):
    """How an advertiser is related to the owner of a domain."""

    OWN = "own"
    """The owner of the domain pays."""
    PARTNER = "partner"
    """Somebody pays for the owner, such as an agency. Only a user can give this verdict."""
    OTHER = "other"


class VerdictBasis(StrEnum):
    """The basis of a verdict."""

    PERSON = "person"
    NAME = "name"
    """The advertiser's name matches the domain, and it is established and no newcomer."""
    MAIN_PAYER = "main payer"
    """Its name begins like the domain, and it has long paid for most of the ads."""
    OTHER_NAME = "other name"
    """It has the name of another domain that it advertises, which decides nothing."""


@dataclass(frozen=True, slots=True)
class UserVerdict:
    """A verdict that a user gave."""

    verdict: Verdict
    set_by: int
    set_at: datetime
    by_operator: bool = True
    """If false, the author is the viewer or a colleague."""


@dataclass(frozen=True, slots=True)
class AccountRecord:
    """An advertiser's name match and ad history on a domain. Nothing depends on today's date."""

    # For oak.example, "Oak Ltd" is `SAME` and "Oak Furniture" is `BEGINS`.
    likeness: Likeness = Likeness.NONE
    share: float = 0
    """The advertiser's fraction of all the domain's stored ads."""
    first_shown: datetime | None = None
    last_shown: datetime | None = None
    established_since: datetime | None = None
    """When the domain's first established advertiser began."""
    early_share: float = 0
    """Its fraction of the ads half a year before its last showing; loaded only if `may_be_main`."""
    tracked_since: datetime | None = None
    """When the domain's first check was requested."""
    came_later: bool = False
    """Whether the first check missed the advertiser, which the archive may have listed late."""

    @property
    def ad_span(self) -> timedelta:
        """The time from its first ad to its last."""
        first, last = self.first_shown, self.last_shown
        return last - first if first and last else timedelta()

    @property
    def is_established(self) -> bool:
        """Whether it has advertised long enough for its name and `share` to be trusted."""
        return self.ad_span >= ESTABLISHED_AFTER

    @property
    def follows_established(self) -> bool:
        """Whether it began over a week after an established advertiser, or may have done so."""
        if self.established_since is None:
            return False
        latest_joint_start = self.established_since + SAME_START_MARGIN
        return self.first_shown is None or self.first_shown > latest_joint_start

    @property
    def is_newcomer(self) -> bool:
        """Whether it began after an established advertiser or our first check.

        It stops being a newcomer once its ads span about a year.
        """
        first, tracked = self.first_shown, self.tracked_since
        follows_first_check = first is not None and tracked is not None and first > tracked
        return (self.follows_established or follows_first_check) and self.ad_span < YEAR

    @property
    def is_unfamiliar(self) -> bool:
        """Whether it is a newcomer, or has paid only briefly and was missed by the first check."""
        return self.is_newcomer or (self.came_later and not self.is_established)

    @property
    def has_most_ads(self) -> bool:
        """Whether it pays for more ads than all others together."""
        return self.share > _HALF

    @property
    def may_be_main(self) -> bool:
        """Whether its name begins like the domain, and it has most ads and a year of history."""
        return self.likeness is Likeness.BEGINS and self.has_most_ads and self.ad_span >= YEAR

    @property
    def proof(self) -> VerdictBasis | None:
        """The basis for treating it as the domain's own account, or None if there is none."""
        has_history = self.share and self.is_established and not self.is_newcomer
        if self.likeness is Likeness.SAME and has_history:
            return VerdictBasis.NAME
        # A recent flood of ads proves nothing, so it must also have had the majority earlier.
        if self.may_be_main and self.early_share > _HALF:
            return VerdictBasis.MAIN_PAYER
        return None


@dataclass(frozen=True, slots=True)
class AdvertiserAccount:
    """An advertiser of a domain, as one viewer sees it."""

    record: AccountRecord = AccountRecord()
    said: UserVerdict | None = None
    """The viewer's or their team's verdict, or else an operator's."""
    is_flagged: bool = False
    """Whether another user marked it as "somebody else". This never changes the verdict."""

    @property
    def verdict(self) -> Verdict | None:
        """The verdict that applies for the viewer; None means "not reviewed"."""
        user_verdict = self.said.verdict if self.said else None
        return effective_verdict(user_verdict, is_proven=bool(self.record.proof))

    @property
    def evidence(self) -> VerdictBasis | None:
        """The basis of the verdict: a person's word, or else the record's `proof`, if any."""
        if self.said:
            return VerdictBasis.PERSON
        return self.record.proof

    @property
    def is_for_review(self) -> bool:
        """Whether it needs review: it has no verdict, or a user disputes the automatic one."""
        return self.said is None and (self.verdict is None or self.is_flagged)


class AdFraction(NamedTuple):
    """An advertiser's number of ads and the domain's total, within one date range."""

    ads: int
    all_ads: int


def effective_verdict(user_verdict: Verdict | None, *, is_proven: bool) -> Verdict | None:
    """Return the user's verdict if any, else `OWN` if ownership is proven, else None."""
    if user_verdict:
        return user_verdict
    if is_proven:
        return Verdict.OWN
    return None


def advertises_for_owner(
    verdict: Verdict | None,
    record: AccountRecord,
    ad_counts: Sequence[AdFraction] = (),
    *,
    at_client: bool = False,
) -> bool:
    """Return whether to present an advertiser's ads and offers as those of the domain's owner.

    `ad_counts` covers the date ranges of interest. Without a verdict, a large fraction in any range
    (say 5 of 40 ads) is enough, because companies change agencies and nobody reviews a rival's
    advertisers. If there are no counts, only main advertisers qualify.

    `at_client` means that the user works for the domain's owner. An unfamiliar advertiser then does
    not qualify, since it may be an impostor.
    """
    if verdict:
        return verdict is not Verdict.OTHER
    if at_client and record.is_unfamiliar:
        return False
    is_main = record.share >= _MAIN_FRACTION
    if not ad_counts:
        return is_main
    for ads, all_ads in ad_counts:
        is_large = ads / all_ads >= LARGE_FRACTION
        if is_large and (ads >= _MIN_ADS or is_main):
            return True
    return False


def is_attributed_to_owner(verdict: Verdict | None, share: float) -> bool:
    """Return whether a warning may blame the owner for an advertiser with this `share` of ads."""
    if verdict:
        return verdict is not Verdict.OTHER
    return share >= _MAIN_FRACTION


def suggest_verdict(record: AccountRecord, other_domains: int) -> Verdict:
    """Return the likeliest verdict, given how many other domains the advertiser has ads for."""
    if record.proof:
        return Verdict.OWN
    has_exact_name = record.likeness is Likeness.SAME

    # A recent arrival needs the exact name, most of the ads and some history to be the owner.
    if record.is_unfamiliar:
        if has_exact_name and record.has_most_ads and record.ad_span >= MIN_OWNER_HISTORY:
            return Verdict.OWN
        return Verdict.OTHER

    # Small advertisers are unrelated, and so are short-lived ones without the exact name.
    if record.share < LARGE_FRACTION:
        return Verdict.OTHER
    if not record.is_established and not has_exact_name:
        return Verdict.OTHER

    # A large advertiser whose name resembles the domain is the owner.
    if record.likeness is not Likeness.NONE:
        return Verdict.OWN

    # Under another name, whoever pays for most ads is the owner or, with many domains, an agency.
    if record.has_most_ads:
        if other_domains >= MIN_AGENCY_DOMAINS:
            return Verdict.PARTNER
        return Verdict.OWN
    if record.ad_span >= YEAR:
        return Verdict.PARTNER
    return Verdict.OTHER
