"""The rule: the viewer's or their team's verdict, else an operator's, else what the evidence shows.

Anybody can choose a name and anybody may have a login, also the advertiser. So a name counts only
together with the history of paying, and another user's verdict is no more than a hint in review.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from typing import NamedTuple

from ppcfetch.verdicts.names import Likeness

YEAR = timedelta(days=330)
"""About a year: the archive drops older ads, so a steady payer may seem a little younger."""
ESTABLISHED = timedelta(days=30)
"""An account that has paid for so long is an established payer. Only then does its name count."""
TOGETHER = timedelta(days=7)
"""Accounts that began within this time came together."""
SETTLED = timedelta(days=90)
"""Until it has paid for so long, no newcomer is suggested as the owner."""
AGENCY = 3
"""Other domains from which on a large payer is more likely an agency than the owner."""
LARGE = 0.1
"""The share of a domain's ads that makes a payer large."""
_MAIN = 1 / 3
"""The share of a domain's ads that makes an unreviewed payer one of the main payers."""
_SEVERAL = 3
"""Fewer ads are no real part of a domain's, unless they are those of a main payer."""


class Verdict(StrEnum):
    """Whose account an advertiser is."""

    OWN = "own"
    """The owner of the domain pays."""
    PARTNER = "partner"
    """Somebody pays for the owner, such as an agency. Only a person can know."""
    OTHER = "other"


class Evidence(StrEnum):
    """Why an advertiser's account is said to be whose."""

    PERSON = "person"
    NAME = "name"
    """It has the name of the domain, is an established payer, and is no newcomer."""
    MAIN_PAYER = "main payer"
    """Its name begins like the domain, and it has long paid for most of the ads."""
    OTHER_NAME = "other name"
    """It has the name of another domain that it advertises, which decides nothing."""


@dataclass(frozen=True, slots=True)
class Said:
    """The verdict of a person."""

    verdict: Verdict
    set_by: int
    set_at: datetime
    by_operator: bool = True
    """Else it is the viewer's own, or a colleague's."""


@dataclass(frozen=True, slots=True)
class Record:
    """What the archive shows of an account on a domain. Time alone changes none of it."""

    likeness: Likeness = Likeness.NONE
    share: float = 0
    """Of all stored ads to the domain."""
    first_shown: datetime | None = None
    last_shown: datetime | None = None
    established_since: datetime | None = None
    """When the domain's first established payer began."""
    early_share: float = 0
    """Of the ads that began over half a year before its last one. Read only if it `may_be_main`."""
    tracked_since: datetime | None = None
    """When the domain's first check was requested."""
    came_later: bool = False
    """Whether that check did not find it. The archive lists ads late, so it may be older."""

    @property
    def paid_for(self) -> timedelta:
        """The time from its first ad to its last."""
        first, last = self.first_shown, self.last_shown
        return last - first if first and last else timedelta()

    @property
    def is_established(self) -> bool:
        """Whether it has paid long enough for its name and its share to mean something."""
        return self.paid_for >= ESTABLISHED

    @property
    def follows_established(self) -> bool:
        """Whether it came after an established payer."""
        if self.established_since is None:
            return False
        return self.first_shown is None or self.first_shown > self.established_since + TOGETHER

    @property
    def is_newcomer(self) -> bool:
        """Whether it came after an established payer or our first check, under a year ago."""
        first, tracked = self.first_shown, self.tracked_since
        follows_first_check = first is not None and tracked is not None and first > tracked
        return (self.follows_established or follows_first_check) and self.paid_for < YEAR

    @property
    def is_unfamiliar(self) -> bool:
        """Whether it is a newcomer, or has paid only briefly and was missed by the first check."""
        return self.is_newcomer or (self.came_later and not self.is_established)

    @property
    def has_most_ads(self) -> bool:
        """Whether it pays for more ads than all others together."""
        return self.share * 2 > 1

    @property
    def may_be_main(self) -> bool:
        """Whether it is the own account, unless it has only lately flooded the domain with ads."""
        return self.likeness is Likeness.BEGINS and self.has_most_ads and self.paid_for >= YEAR

    @property
    def proof(self) -> Evidence | None:
        """What shows that it is the own account, if anything does."""
        has_history = self.share and self.is_established and not self.is_newcomer
        if self.likeness is Likeness.SAME and has_history:
            return Evidence.NAME
        return Evidence.MAIN_PAYER if self.may_be_main and self.early_share * 2 > 1 else None


@dataclass(frozen=True, slots=True)
class Account:
    """An advertiser of a domain, as one viewer sees it."""

    record: Record = Record()
    said: Said | None = None
    """The viewer's or their team's verdict, or else an operator's."""
    is_flagged: bool = False
    """Whether another user says that it is somebody else. Only for review."""

    @property
    def verdict(self) -> Verdict | None:
        """Whose account it is; None if it is not reviewed."""
        return whose(self.said.verdict if self.said else None, is_proven=bool(self.record.proof))

    @property
    def evidence(self) -> Evidence | None:
        """What the verdict rests on."""
        return Evidence.PERSON if self.said else self.record.proof

    @property
    def is_for_review(self) -> bool:
        """Whether the viewer should look at it: nothing decides, or a user doubts the evidence."""
        return self.said is None and (self.verdict is None or self.is_flagged)


class Part(NamedTuple):
    """An account's ads among all that were shown for a domain on some days."""

    ads: int
    all_ads: int


def whose(said: Verdict | None, *, is_proven: bool) -> Verdict | None:
    """Return whose account it is, given the verdict that counts and whether it has a `proof`."""
    return said or (Verdict.OWN if is_proven else None)


def advertises_for_owner(
    verdict: Verdict | None, record: Record, parts: Sequence[Part] = (), *, at_client: bool = False
) -> bool:
    """Return whether an account's ads and offers are shown as the domain's, given its parts then.

    Companies hand their ads from one agency to the next, and nobody reviews a rival's accounts. At
    a client, a newcomer may be an impostor. Without dated ads at that time, the main payers count.
    """
    if verdict:
        return verdict is not Verdict.OTHER
    if at_client and record.is_unfamiliar:
        return False
    is_main = record.share >= _MAIN
    if not parts:
        return is_main
    return any(ads / all_ads >= LARGE and (ads >= _SEVERAL or is_main) for ads, all_ads in parts)


def speaks_for_owner(verdict: Verdict | None, share: float) -> bool:
    """Return whether a warning may blame the owner for an advertiser with this share of all ads."""
    return verdict is not Verdict.OTHER if verdict else share >= _MAIN


def suggest(record: Record, other_domains: int) -> Verdict:
    """Return the likeliest verdict, given how many other domains the account pays for."""
    if record.proof:
        return Verdict.OWN
    if record.is_unfamiliar:
        is_owner = record.likeness is Likeness.SAME and record.has_most_ads
        return Verdict.OWN if is_owner and record.paid_for >= SETTLED else Verdict.OTHER
    if record.share < LARGE or not (record.is_established or record.likeness is Likeness.SAME):
        return Verdict.OTHER
    if record.likeness or (record.has_most_ads and other_domains < AGENCY):
        return Verdict.OWN
    return Verdict.PARTNER if record.has_most_ads or record.paid_for >= YEAR else Verdict.OTHER
