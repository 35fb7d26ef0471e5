"""Who wants a check, whether it goes on when one of them withdraws, and who pays for it then.

A party is anybody who can request a check. `user:7` is a person, `lists:7` their lists, and
`schedule:7` the regular checks of their watches. `command` is `ppcfetch fetch`, and `import` stands
for all imports together.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace

COMMAND = "command"
IMPORT = "import"
UNKNOWN = "unknown"
"""A party that has joined under an older release, or before the check was continued."""


def party_of(requester: str) -> str:
    """Return the party behind the requester of a job: `import:3fa9` becomes `import`."""
    return requester if requester.startswith(("lists:", "schedule:")) else IMPORT


def account_of(party: str) -> str:
    """Return who pays for a party, as `jobs.payer` has it: a user's ID, or "command"."""
    return party.partition(":")[2] or COMMAND


@dataclass(frozen=True, slots=True)
class NewPayer:
    """Who pays for the rest of a check after its payer has withdrawn."""

    account: str | None
    """A user's ID or "command". With None, a scheduled check returns to its watcher's share."""
    keeps_ceiling: bool
    """If not, they have agreed to no price, so the check stops like an ordinary look-up."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Parties:
    """Everybody who wants one check."""

    fetch_id: int
    job_id: int
    queued_by: str | None
    """The party that queued the check, unless that was a person."""
    people: tuple[str, ...]
    background: tuple[str, ...]
    """The parties other than people, in the order in which they came."""
    visitor: str | None
    """The person who has promoted the check only by opening its page; not among `people`."""
    payer: str
    agreed: tuple[str, ...]
    """The accounts that have chosen *Read all*, or have accepted the check's price."""
    charged: str
    """The account whose daily allowance the next pages count against."""
    pages_per_day: int | None
    """The daily allowance of those who have joined. None without a limit, and at a provider."""

    def __contains__(self, party: str) -> bool:
        """Return whether a party wants the check."""
        return party in (*self.people, *self.background, self.visitor)

    def without(self, leaving: Collection[str]) -> "Parties":
        """Return those who remain when some parties withdraw."""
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

        A mere visitor never becomes the payer, so a visit counts only if no person has to pay.
        """
        others = self.without(leaving)
        has_free_visit = others.visitor is not None and self.payer == COMMAND
        return bool(others.people or others.background) or has_free_visit

    def successors(self) -> list[str]:
        """Return who could be charged next, the payer first; nobody while `charged` wants it."""
        parties = [party for party in (*self.people, *self.background) if party != UNKNOWN]
        if self.charged in map(account_of, parties):
            return []
        return sorted(parties, key=lambda party: account_of(party) != self.payer)

    def next_payer(self, leaving: Collection[str]) -> NewPayer | None:
        """Return who pays once `leaving` have withdrawn; None if the payer stays the same."""
        # A colleague may pay for the checks of a team's list, so the list's owner is not enough.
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
            return NewPayer(None, keeps_ceiling=True)
        return NewPayer(account_of(candidates[0]), keeps_ceiling=False)
