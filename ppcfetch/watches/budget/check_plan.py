"""The inputs and the result of planning a scheduled check of a domain. `fitting` does the planning.

A check reads one page of ads per request. A *full* check reads all of a domain's ads, and a *short*
check only the recent ones. A check that has reached a limit is *stopped*, and can be continued.
"""

from collections.abc import Callable
from dataclasses import dataclass

from ppcfetch.checks.lifecycle.check import Check
from ppcfetch.domains.domain_name import DomainName


@dataclass(frozen=True, slots=True)
class CheckBudget:
    """What a user may spend on their next check, in requests."""

    extra_requests: float
    """What is free for work that could wait, such as a full check in place of a short one."""
    per_day: int | None = None
    """The user's daily allowance; None if they have none."""
    left_today: int | None = None
    paid_share: Callable[[int], float] | None = None
    """Maps a check's cost to what it may use of a provider's plan; None if requests are free."""
    reserved: int = 0
    """The part of `paid_share` that the user's other checks may still spend."""


@dataclass(frozen=True, slots=True)
class CheckPlan:
    """How a check is to run."""

    requests: int = 1
    """The expected number of requests; 0 if the check is already queued for another user."""
    ceiling: int | None = None
    """The number of requests at which the check stops; None for the default."""
    continues: Check | None = None
    replaces: Check | None = None
    postpones_full: bool = False
    """Whether only recent ads are checked although a full check is due."""
    is_newest_page: bool = False


@dataclass(frozen=True, slots=True)
class DueDomain:
    """A domain that is due for a check on a user's behalf."""

    domain: DomainName
    user_id: int
    plan: CheckPlan = CheckPlan()
    stopped: Check | None = None
    may_continue: bool = True
    """False if a check was already continued in this interval, or the user has not agreed."""
    may_replace: bool = True
    """False if a new check would repeat what the stopped one has read within this interval."""
    agreed_requests: int | None = None
    """What is left of the maximum cost that the user has agreed to for the stopped check."""
