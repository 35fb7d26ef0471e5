"""Rules for a shared check: whether it continues when a requester withdraws, and who pays then.

A domain has at most one active check, so everybody who wants it checked shares that one. Say Ada
(user 7) starts a check, and Ben (user 9) has the same domain in a list that he checks. If Ada
presses Stop, the check goes on for Ben's list, and Ben pays for the rest.

A *requester* is whoever wants a check, and an *account* is whoever can pay for it:

| Requester | Its name | Its account |
| --- | --- | --- |
| a user | `user:7` | `7` |
| a user's domain lists | `lists:7` | `7` |
| a user's scheduled checks | `schedule:7` | `7` |
| `ppcfetch fetch` | `command` | `command` |
| all imports | `import` | `command` |

All but the first are *background requesters*. A check has two costs, which can fall on different
accounts: the `payer` pays for searches that a provider bills, and the `page_account` for pages out
of its daily allowance. `postgres.shared_checks` stores all this.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace

COMMAND = "command"
IMPORT = "import"
UNKNOWN = "unknown"
"""Stands for a requester of whom we know only that they have joined the check.

That happens if the job does not list its requesters, or if they joined an earlier job of a check
that has since been continued."""


def background_requester(queue_name: str) -> str:
    """Return the requester for a bulk job's `jobs.requester`: `import:3fa9` becomes `import`."""
    if queue_name.startswith(("lists:", "schedule:")):
        return queue_name
    return IMPORT


def account_of(requester: str) -> str:
    """Return a requester's account, as in `jobs.payer`: "7" for `lists:7`, or "command"."""
    _kind, _colon, user_id = requester.partition(":")
    return user_id or COMMAND


@dataclass(frozen=True, slots=True)
class NewPayer:
    """Who pays for the rest of a check after its payer has withdrawn."""

    account: str | None
    keeps_ceiling: bool
    """If false, the new payer has accepted no cost, so the default spending limit applies."""


BACK_TO_SCHEDULE = NewPayer(account=None, keeps_ceiling=True)
"""No account pays: a scheduled check returns to its watcher's budget for automatic checks."""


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
    """The account that pays for the billed searches."""
    agreed_accounts: tuple[str, ...]
    """The accounts that have chosen *Read all*, or have accepted the check's cost."""
    page_account: str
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
        visitor = self.visitor
        if visitor in leaving:
            visitor = None
        return replace(
            self,
            users=tuple(user for user in self.users if user not in leaving),
            background=tuple(name for name in self.background if name not in leaving),
            visitor=visitor,
            agreed_accounts=tuple(
                account for account in self.agreed_accounts if account not in leaving_accounts
            ),
        )

    def known_requesters(self) -> list[str]:
        """Return the users and then the background requesters, without `UNKNOWN`."""
        return [name for name in (*self.users, *self.background) if name != UNKNOWN]

    def is_wanted_by_others(self, leaving: Collection[str]) -> bool:
        """Return whether somebody else wants the check, so that it goes on without `leaving`."""
        others = self.without(leaving)
        if others.users or others.background:
            return True
        # A mere visitor never becomes the payer, so a visit counts only if no user has to pay.
        return others.visitor is not None and self.payer == COMMAND

    def schedules_that_cannot_pay(self) -> list[str]:
        """Return the schedules that have joined a check for which another user pays.

        They never inherit the cost, because only the scheduler knows what fits a watcher's budget.
        """
        if self.payer == COMMAND:
            return []
        joined = []
        for requester in self.background:
            has_queued_or_pays = requester in {self.queued_by, f"schedule:{self.payer}"}
            if requester.startswith("schedule:") and not has_queued_or_pays:
                joined.append(requester)
        return joined

    def successors(self) -> list[str]:
        """Return the requesters whose daily allowance could be charged next, in order of choice.

        The list is empty while the account that is charged now still wants the check.
        """
        candidates = self.known_requesters()
        if self.page_account in _accounts_of(candidates):
            return []
        # Prefer the account that already pays for the searches.
        of_payer = [name for name in candidates if account_of(name) == self.payer]
        of_others = [name for name in candidates if account_of(name) != self.payer]
        return of_payer + of_others

    def next_payer(self, leaving: Collection[str]) -> NewPayer | None:
        """Return who pays once `leaving` have withdrawn; None if the payer stays the same."""
        if self.payer == COMMAND:
            return None
        # A colleague may pay for a team's list, so the payer can differ from the list's owner.
        is_payer_affected = self.payer in _accounts_of(leaving) or self.queued_by in leaving
        if not is_payer_affected:
            return None

        # The first choice is somebody who has accepted the cost: the payer, or else the latest.
        others = self.without(leaving)
        if self.payer in others.agreed_accounts:
            return None
        if others.agreed_accounts:
            return NewPayer(others.agreed_accounts[-1], keeps_ceiling=True)
        return self._payer_without_agreement(others.known_requesters())

    def _payer_without_agreement(self, candidates: list[str]) -> NewPayer | None:
        if not candidates:
            return None
        if self.payer in _accounts_of(candidates):  # The payer still wants it, as for a list.
            return None

        # Prefer the schedule that queued the check. But if that asked only for the newest page,
        # any other requester comes before it.
        if self.queued_by in candidates and self.queued_by.startswith("schedule:"):
            candidates.remove(self.queued_by)
            prefers_others = self.was_newest_page and bool(candidates)
            if not prefers_others:
                return BACK_TO_SCHEDULE
        return NewPayer(account_of(candidates[0]), keeps_ceiling=False)


def _accounts_of(requesters: Collection[str]) -> set[str]:
    return {account_of(requester) for requester in requesters}
