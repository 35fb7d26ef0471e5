"""A person agrees to pay for a check: the check gets its ceiling, and the person is its payer."""

from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.fetching.refresh.fetch import Fetch, FetchReason, WalkScope
from ppcfetch.fetching.refresh.postgres.budget import (
    BudgetUsed,
    checks_left,
    describe_next_check,
    keep_budget,
)
from ppcfetch.fetching.refresh.postgres.continuing import Continuation, continue_check
from ppcfetch.fetching.refresh.postgres.requesters import add_consent, is_requester
from ppcfetch.fetching.refresh.postgres.spending import PAYER_LIMITS, read_allowance, read_price
from ppcfetch.fetching.refresh.price import Price
from ppcfetch.fetching.refresh.request import Request
from ppcfetch.pool import Pool
from ppcfetch.words import _, number

_JOB = text("""
SELECT searches, max_searches, jobs.needs_consent, wait_reason,
    reason = 'schedule' AND payer IS NULL AS is_automatic
FROM jobs JOIN fetches ON fetches.job_id = jobs.id WHERE jobs.id = :job
""")

_LOCK = text("SELECT FROM jobs WHERE id = :job FOR UPDATE")

# With `confirmed_by`, Stop takes the agreement back.
_AGREE = text("""
UPDATE jobs SET payer = :payer, error = NULL, wait_reason = NULL,
    max_searches = coalesce(searches + CAST(:searches AS bigint), max_searches),
    task = CASE WHEN :is_revocable THEN task || '{"confirmed_by": []}' ELSE task END - 'newest_page'
WHERE id = :job
""")


@dataclass(frozen=True, slots=True)
class Rest:
    """What the rest of a running or stopped check costs, and whether a person may take it over."""

    price: Price
    searches_left: int
    """Until the check stops at its ceiling."""
    is_asking: bool
    is_on_offer: bool
    """Whether its present payer is the schedule, or has reached a limit."""
    allowance: int | None
    """How many of its searches the person could pay; None for all."""


def read_rest(
    connection: Connection, quota: Quota, fetch: Fetch, *, user_id: int | None, per_day: int | None
) -> Rest | None:
    """Return the rest of a check as a person sees it; None if its job is gone."""
    job = connection.execute(_JOB, {"job": fetch.job_id}).one_or_none()
    if job is None:
        return None
    price = read_price(connection, fetch.domain.name, WalkScope(), fetch)
    allowance = read_allowance(connection, quota, user_id, per_day)
    return Rest(
        price,
        searches_left=max(job.max_searches or 0, price.ordinary) - job.searches,
        is_asking=job.needs_consent,
        is_on_offer=job.is_automatic or job.wait_reason in PAYER_LIMITS,
        allowance=allowance.left(price.ordinary - job.searches),
    )


def join_billed(connection: Connection, quota: Quota, request: Request, fetch: Fetch) -> bool:
    """Let a request take over the cost of a running check if it may; return whether it joins.

    Joining makes a check urgent, and so would take a scheduled one out of the automatic share.
    Raises: BudgetUsed if the allowance is too small, for a person who has agreed or a program.
    """
    connection.execute(_LOCK, {"job": fetch.job_id})
    rest = read_rest(
        connection, quota, fetch, user_id=request.asked_by, per_day=request.pages_per_day
    )
    if rest is None or not rest.is_on_offer:
        if request.gives_consent and fetch.job_id:
            add_consent(connection, fetch.job_id, request.asked_by)
        return True
    price, accepted = rest.price, request.accepts
    if accepted is None and request.gives_consent:
        accepted = price.ceiling
    if rest.allowance is not None and rest.allowance < price.estimate:
        # A person's page says why nothing happens. A program would take its request as stored.
        has_requested = is_requester(connection, fetch.id, request.asked_by)
        if accepted is None and (has_requested or not request.is_unattended):
            return False
        raise _too_few(connection, request, rest.allowance)
    if accepted is None and price.needs_agreement and not request.is_unattended:
        return False
    keeps_ceiling = accepted is None and request.is_unattended
    searches = None if keeps_ceiling else price.allowed(accepted)
    is_revocable = price.needs_agreement and not keeps_ceiling
    agree(connection, fetch.job_id, request.asked_by, searches, is_revocable=is_revocable)
    return True


def agree(
    connection: Connection,
    job_id: int | None,
    user_id: int | None,
    searches: int | None,
    *,
    is_revocable: bool = True,
) -> None:
    """Let a job use so many more searches, or else those that it has, at a person's cost."""
    values = {"payer": str(user_id or "command"), "searches": searches}
    connection.execute(_AGREE, {"job": job_id, "is_revocable": is_revocable, **values})
    if is_revocable and job_id:
        add_consent(connection, job_id, user_id)


def read_all(connection: Connection, quota: Quota | None, request: Request, fetch: Fetch) -> bool:
    """Continue a stopped check at a person's cost; return False if it cannot be continued.

    Raises: BudgetUsed.
    """
    user_id, per_day = request.asked_by, request.pages_per_day
    searches = pages = None
    if quota is None:
        keep_budget(connection, user_id, per_day)
        # One's own look-up counts with at most a quarter of the allowance, however far it reads.
        is_own_look_up = fetch.reason is FetchReason.PERSON and fetch.asked_by == user_id
        pages_left = None if is_own_look_up else checks_left(connection, user_id, per_day)
        if pages_left is not None:
            pages = max(pages_left, 1)
    elif rest := read_rest(connection, quota, fetch, user_id=user_id, per_day=per_day):
        if rest.allowance == 0:
            raise _too_few(connection, request, 0)
        searches = rest.price.allowed(request.accepts or rest.price.ceiling)
    how = Continuation(Pool.INTERACTIVE, request.requester, pages=pages)
    if (job_id := continue_check(connection, fetch, how)) is not None:
        agree(connection, job_id, user_id, searches)
    return job_id is not None


def _too_few(connection: Connection, request: Request, allowance: int) -> BudgetUsed:
    words = _("Your allowance has {} searches left, too few for this check.")
    next_check = describe_next_check(connection, request.asked_by, request.pages_per_day)
    return BudgetUsed(f"{words.format(number(allowance))} {next_check}".rstrip())
