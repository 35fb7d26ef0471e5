"""A person agrees to pay for a check: the check gets its ceiling, and the person is its payer."""

from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.refresh.fetch import Fetch, WalkScope
from ppcfetch.refresh.postgres.budget import BudgetUsed, checks_left, keep_budget
from ppcfetch.refresh.postgres.requesters import add_consent
from ppcfetch.refresh.postgres.spending import LIMITS, read_allowance, read_price
from ppcfetch.refresh.price import Price
from ppcfetch.refresh.request import Request
from ppcfetch.words import _, number

_JOB = text("""
SELECT searches, max_searches, needs_consent, jobs.error,
    reason = 'schedule' AND payer IS NULL AS is_automatic
FROM jobs JOIN fetches ON fetches.job_id = jobs.id WHERE jobs.id = :job
""")

_LOCK = text("SELECT FROM jobs WHERE id = :job FOR UPDATE")

# With `confirmed_by`, Stop takes the agreement back.
_AGREE = text("""
UPDATE jobs SET payer = :payer, error = NULL,
    max_searches = coalesce(searches + CAST(:searches AS bigint), max_searches),
    task = CASE WHEN :is_revocable THEN task || '{"confirmed_by": []}' ELSE task END
WHERE id = :job
""")

_LIMIT_PAGES = text("""
UPDATE jobs SET task = jsonb_strip_nulls(
    task || jsonb_build_object('max_pages', pages + CAST(:pages AS bigint))
)
WHERE id = :job
""")


@dataclass(frozen=True, slots=True)
class Rest:
    """What the rest of a running check costs, and whether a person could take that over."""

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
    """Return the rest of a running check as a person sees it; None if its job is gone."""
    job = connection.execute(_JOB, {"job": fetch.job_id}).one_or_none()
    if job is None:
        return None
    price = read_price(connection, fetch.domain.name, WalkScope(), fetch)
    allowance = read_allowance(connection, quota, user_id, per_day)
    return Rest(
        price,
        searches_left=max(job.max_searches or 0, price.ordinary) - job.searches,
        is_asking=job.needs_consent,
        is_on_offer=job.is_automatic or job.error in LIMITS,
        allowance=allowance.left(price.ordinary - job.searches),
    )


def join_billed(connection: Connection, quota: Quota, request: Request, fetch: Fetch) -> bool:
    """Let a request take over the cost of a running check if it may; return whether it joins.

    Joining makes a check urgent, and so would take a scheduled one out of the automatic share.
    Raises: BudgetUsed if the person has agreed, but their allowance is too small.
    """
    connection.execute(_LOCK, {"job": fetch.job_id})
    rest = read_rest(
        connection, quota, fetch, user_id=request.asked_by, per_day=request.pages_per_day
    )
    if rest is None or not (request.gives_consent if rest.is_asking else rest.is_on_offer):
        if request.gives_consent and fetch.job_id:
            add_consent(connection, fetch.job_id, request.asked_by)
        return True
    price, accepted = rest.price, request.accepts
    if accepted is None and request.gives_consent:
        accepted = price.ceiling
    # A check that asks can only gain. Any other must not be brought to a halt.
    if rest.allowance is not None and rest.allowance < (1 if rest.is_asking else price.estimate):
        if accepted is None:
            return False
        words = _("Your allowance has {} searches left, too few for this check.")
        raise BudgetUsed(words.format(number(rest.allowance)))
    if accepted is None and price.needs_agreement and not request.is_unattended:
        return False
    keeps_ceiling = accepted is None and request.is_unattended
    searches = None if keeps_ceiling else price.allowed(accepted)
    is_revocable = rest.is_asking or (price.needs_agreement and not keeps_ceiling)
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


def join_free(connection: Connection, request: Request, job_id: int) -> None:
    """Continue a first check that has stopped to ask, as far as the person's allowance goes.

    Raises: BudgetUsed.
    """
    if request.gives_consent is False:
        return
    job = connection.execute(_JOB, {"job": job_id}).one_or_none()
    if job and job.needs_consent:
        keep_budget(connection, request.asked_by, request.pages_per_day)
        pages = checks_left(connection, request.asked_by, request.pages_per_day)
        connection.execute(_LIMIT_PAGES, {"job": job_id, "pages": pages})
    add_consent(connection, job_id, request.asked_by)
