"""Rules for a shared check: whether it continues when a requester withdraws, and who pays then.

A check is one update of a domain's ads. A party is anybody who can request one: `user:7` is a user,
`lists:7` their domain lists, and `schedule:7` their scheduled checks. `command` is `ppcfetch
fetch`, and `import` represents all imports.

The payer is the account charged for the check's billed searches, such as the user who accepted its
cost. An account is a user ID or "command". `postgres.parties` stores all this.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace

COMMAND = "command"
IMPORT = "import"
UNKNOWN = "unknown"
"""A placeholder for a party that a stored job does not name.

Such a job has no `wanted_by`, or the party joined before the check was continued."""


def party_of(requester: str) -> str:
    """Return the party behind the requester of a job: `import:3fa9` becomes `import`."""
    return requester if requester.startswith(("lists:", "schedule:")) else IMPORT


def account_of(party: str) -> str:
    """Return a party's account, as stored in `jobs.payer`: "7" for `lists:7`, or "command"."""
    return party.partition(":")[2] or COMMAND


@dataclass(frozen=True, slots=True)
class NewPayer:
    """Who pays for the rest of a check after its payer has withdrawn."""

    account: str | None
    """None returns a scheduled check to its watcher's budget for automatic checks."""
    keeps_ceiling: bool
    """If false, the new payer has accepted no cost, so the default spending limit applies."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Parties:
    """Everybody who wants one check."""

    fetch_id: int
    job_id: int
    queued_by: str | None
    """The party that queued the check, or None if a user did."""
    people: tuple[str, ...]
    background: tuple[str, ...]
    """The parties other than users (`people`), in the order in which they joined."""
    visitor: str | None
    """The user who raised the check's priority merely by opening its page; not among `people`."""
    payer: str
    agreed: tuple[str, ...]
    """The accounts that have chosen *Read all*, or have accepted the check's cost."""
    charged: str
    """The account whose daily allowance the next pages count against."""
    pages_per_day: int | None
    """The daily allowance of the parties that joined; None if unlimited or searches are billed."""
    was_newest_page: bool = False
    """Whether the schedule asked only for the newest page, before a user took the check over."""

    def __contains__(self, party: str) -> bool:
        """Return whether a party wants the check."""
        return party in (*self.people, *self.background, self.visitor)

    def without(self, leaving: Collection[str]) -> "Parties":
        """Return a copy without the parties in `leaving`."""
        accounts = {account_of(person) for person in self.people if person in leaving}
        return replace(
            self,
            people=tuple(party for party in self.people if party not in leaving),
            background=tuple(party for party in self.background if party not in leaving),
            visitor=None if self.visitor in leaving else self.visitor,
            agreed=tuple(account for account in self.agreed if account not in accounts),
        )

    def is_wanted_by_others(self, leaving: Collection[str]) -> bool:
        """Return whether somebody else wants the check, so that it goes on without `leaving`.

        A mere visitor never becomes the payer, so a visit counts only if no user has to pay.
        """
        others = self.without(leaving)
        has_free_visit = others.visitor is not None and self.payer == COMMAND
        return bool(others.people or others.background) or has_free_visit

    def joined_schedules(self) -> list[str]:
        """Return the schedules that have joined a check for which another user pays.

        They never inherit the cost, because only the scheduler knows what fits a watcher's share.
        """
        if self.payer == COMMAND:
            return []
        own = {self.queued_by, f"schedule:{self.payer}"}
        schedules = [party for party in self.background if party.startswith("schedule:")]
        return [party for party in schedules if party not in own]

    def successors(self) -> list[str]:
        """Return the parties whose daily allowance could be charged next, the payer's first.

        The list is empty while the account that is charged now still wants the check.
        """
        parties = [party for party in (*self.people, *self.background) if party != UNKNOWN]
        if self.charged in map(account_of, parties):
            return []
        return sorted(parties, key=lambda party: account_of(party) != self.payer)

    def next_payer(self, leaving: Collection[str]) -> NewPayer | None:
        """Return who pays once `leaving` have withdrawn; None if the payer stays the same.

        The first choice is the last account that accepted the cost, then the schedule that queued
        the check, and then the first remaining party. A schedule that asked only for the newest
        page comes last.
        """
        # A colleague may pay for a team's list, so the payer can differ from the list's owner.
        may_lose_payer = self.payer in map(account_of, leaving) or self.queued_by in leaving
        others = self.without(leaving)
        if self.payer == COMMAND or not may_lose_payer or self.payer in others.agreed:
            return None
        if others.agreed:
            return NewPayer(others.agreed[-1], keeps_ceiling=True)
        candidates = [party for party in (*others.people, *others.background) if party != UNKNOWN]
        if not candidates or self.payer in map(account_of, candidates):
            return None
        if self.queued_by in candidates and self.queued_by.startswith("schedule:"):
            candidates.remove(self.queued_by)
            if not (self.was_newest_page and candidates):
                return NewPayer(None, keeps_ceiling=True)
        return NewPayer(account_of(candidates[0]), keeps_ceiling=False)
