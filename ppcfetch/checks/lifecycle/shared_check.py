"""Rules for a shared check: whether it continues when a requester withdraws, and who pays then.

A requester is a user (`user:7`) or a background requester: a user's domain lists (`lists:7`), a
user's scheduled checks (`schedule:7`), `ppcfetch fetch` (`command`), or all imports (`import`).

The payer is the account charged for the check's billed searches, such as the user who accepted its
cost. An account is a user ID or "command". `postgres.shared_checks` stores all this.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace

COMMAND = "command"
IMPORT = "import"
UNKNOWN = "unknown"
"""A placeholder for a requester that a stored job does not name.

Such a job has no `wanted_by`, or the requester joined before the check was continued."""


def background_requester(queue_name: str) -> str:
    """Return the requester for a bulk job's `jobs.requester`: `import:3fa9` becomes `import`."""
    return queue_name if queue_name.startswith(("lists:", "schedule:")) else IMPORT


def account_of(requester: str) -> str:
    """Return a requester's account, as in `jobs.payer`: "7" for `lists:7`, or "command"."""
    return requester.partition(":")[2] or COMMAND


@dataclass(frozen=True, slots=True)
class NewPayer:
    """Who pays for the rest of a check after its payer has withdrawn."""

    account: str | None
    """None returns a scheduled check to its watcher's budget for automatic checks."""
    keeps_ceiling: bool
    """If false, the new payer has accepted no cost, so the default spending limit applies."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SharedCheck:
    """One check, with everybody who has requested it and the accounts that are charged for it."""

    check_id: int
    job_id: int
    queued_by: str | None
    """The background requester that queued the check, or None if a user did."""
    users: tuple[str, ...]
    background: tuple[str, ...]
    """The requesters other than `users`, in the order in which they joined."""
    visitor: str | None
    """The user who raised the check's priority merely by opening its page; not among `users`."""
    payer: str
    agreed: tuple[str, ...]
    """The accounts that have chosen *Read all*, or have accepted the check's cost."""
    charged: str
    """The account whose daily allowance the next pages count against."""
    pages_per_day: int | None
    """The daily allowance of those who joined; None if unlimited or searches are billed."""
    was_newest_page: bool = False
    """Whether the schedule asked only for the newest page, before a user took the check over."""

    def __contains__(self, requester: str) -> bool:
        """Return whether a requester wants the check."""
        return requester in (*self.users, *self.background, self.visitor)

    def without(self, leaving: Collection[str]) -> SharedCheck:
        """Return a copy without the requesters in `leaving`."""
        leaving_accounts = {account_of(user) for user in self.users if user in leaving}
        return replace(
            self,
            users=tuple(user for user in self.users if user not in leaving),
            background=tuple(name for name in self.background if name not in leaving),
            visitor=None if self.visitor in leaving else self.visitor,
            agreed=tuple(account for account in self.agreed if account not in leaving_accounts),
        )

    def known_requesters(self) -> list[str]:
        """Return the users and then the background requesters, without `UNKNOWN`."""
        return [name for name in (*self.users, *self.background) if name != UNKNOWN]

    def is_wanted_by_others(self, leaving: Collection[str]) -> bool:
        """Return whether somebody else wants the check, so that it goes on without `leaving`.

        A mere visitor never becomes the payer, so a visit counts only if no user has to pay.
        """
        others = self.without(leaving)
        has_free_visit = others.visitor is not None and self.payer == COMMAND
        return bool(others.users or others.background) or has_free_visit

    def joined_schedules(self) -> list[str]:
        """Return the schedules that have joined a check for which another user pays.

        They never inherit the cost, because only the scheduler knows what fits a watcher's budget.
        """
        if self.payer == COMMAND:
            return []
        own = {self.queued_by, f"schedule:{self.payer}"}
        schedules = [name for name in self.background if name.startswith("schedule:")]
        return [schedule for schedule in schedules if schedule not in own]

    def successors(self) -> list[str]:
        """Return the requesters whose daily allowance could be charged next, the payer's first.

        The list is empty while the account that is charged now still wants the check.
        """
        candidates = self.known_requesters()
        if self.charged in map(account_of, candidates):
            return []
        return sorted(candidates, key=lambda requester: account_of(requester) != self.payer)

    def next_payer(self, leaving: Collection[str]) -> NewPayer | None:
        """Return who pays once `leaving` have withdrawn; None if the payer stays the same.

        The first choice is the last account that accepted the cost, then the schedule that queued
        the check, and then the first remaining requester. A schedule that asked only for the newest
        page comes last.
        """
        # A colleague may pay for a team's list, so the payer can differ from the list's owner.
        may_lose_payer = self.payer in map(account_of, leaving) or self.queued_by in leaving
        others = self.without(leaving)
        if self.payer == COMMAND or not may_lose_payer or self.payer in others.agreed:
            return None
        if others.agreed:
            return NewPayer(others.agreed[-1], keeps_ceiling=True)
        candidates = others.known_requesters()
        if not candidates or self.payer in map(account_of, candidates):
            return None
        if self.queued_by in candidates and self.queued_by.startswith("schedule:"):
            candidates.remove(self.queued_by)
            if not candidates or not self.was_newest_page:
                return NewPayer(None, keeps_ceiling=True)
        return NewPayer(account_of(candidates[0]), keeps_ceiling=False)
