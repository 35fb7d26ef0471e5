"""Track, for the scheduler, the large first checks that watchers have agreed to pay for.

An agreement (see `agreements`) buys one attempt, up to a maximum number of a provider's paid
searches. Each time the check is continued, it may spend at most what remains of that maximum.

If the check fails permanently or cannot finish within the maximum, the agreement is deleted and the
watcher is asked again. A waiting check keeps its agreement, but if a newer check replaces it, the
remaining searches must pay for a restart from the first page.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.catalogue.words import public_error
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.watches.budget.agreements import FirstCheck, read_first_checks
from ppcfetch.watches.budget.check_plan import DueDomain

# One row per agreement whose domain is still only partly checked, for `AgreedAttempt`. Stored
# agreements without `goes_first` are left out.
_SELECT_ATTEMPTS = text("""
SELECT user_id, agreed.domain,
    -- Of the searches of the job, `counted_searches` have already been deducted.
    searches_left - greatest(jobs.searches - counted_searches, 0) AS searches_left,
    -- A check that has stopped at its spending limit (`needs_consent`) counts as waiting.
    CASE WHEN NOT fetches.needs_consent THEN fetches.state END AS state, fetches.error,
    EXISTS (
        SELECT FROM fetches newer WHERE newer.domain = agreed.domain AND newer.id > agreed.fetch_id
    ) AS is_replaced,
    EXISTS (
        SELECT FROM fetches stopped JOIN jobs read_all ON read_all.id = stopped.job_id
        WHERE stopped.domain = agreed.domain AND (
            -- Since agreeing, the user has withdrawn their agreement to a check,
            CAST(read_all.task -> 'withdrawn_at' ->> CAST(user_id AS text) AS timestamptz)
                > agreed_at
            -- or has paid for a "Read all" that was cancelled, or stopped with no agreement left.
            OR read_all.payer = CAST(user_id AS text) AND read_all.finished_at > agreed_at
                AND (stopped.needs_consent AND read_all.task -> 'confirmed_by' = '[]'
                    OR stopped.state = 'cancelled' AND read_all.task ? 'confirmed_by')
        )
    ) AS is_read_all_stopped
FROM watch_agreements agreed
JOIN domains USING (domain)
LEFT JOIN fetches ON fetches.id = agreed.fetch_id AND asked_by = user_id
LEFT JOIN jobs ON jobs.id = job_id
WHERE goes_first AND partly_read_at IS NOT NULL
ORDER BY agreed_at, user_id, agreed.domain
""")

_START_ATTEMPT = text("""
UPDATE watch_agreements agreed
SET searches_left = :left, fetch_id = fetches.id, counted_searches = jobs.searches
FROM fetches JOIN jobs ON jobs.id = job_id
WHERE fetches.id = :fetch AND agreed.user_id = :user AND agreed.domain = fetches.domain
""")

# The agreement keeps the count, because the job may be pruned or pass to another watcher.
_DEDUCT_USED_SEARCHES = text("""
UPDATE watch_agreements agreed
SET searches_left = searches_left - greatest(jobs.searches - counted_searches, 0),
    counted_searches = jobs.searches
FROM fetches JOIN jobs ON jobs.id = job_id
WHERE fetches.id = agreed.fetch_id AND asked_by = agreed.user_id
    AND jobs.searches <> counted_searches
""")

# The 'asking' notice prompts the user again. Its new `position` makes notifications report it.
_END_AGREEMENT_AND_ASK = text("""
WITH ended AS (
    DELETE FROM watch_agreements WHERE user_id = :user AND domain = :domain
    RETURNING user_id, domain
)
INSERT INTO watch_notices (user_id, domain, kind, payer, since, position, reason)
SELECT user_id, domain, 'asking', user_id, now(), next_position(), :reason FROM ended
ON CONFLICT (user_id, domain, kind) DO UPDATE
SET since = excluded.since, position = excluded.position, reason = excluded.reason
""")


@dataclass(frozen=True, slots=True)
class AgreedAttempt:
    """A first check that a watcher has agreed to."""

    user_id: int
    check: FirstCheck
    searches_left: int
    """The unspent part of the agreed maximum. An API client's is set when the check starts."""
    state: CheckState | None = None
    """None while the check waits to be started or continued."""
    error: str | None = None
    is_replaced: bool = False
    """Whether a newer check of the domain has made this check's paging cursor useless."""
    is_read_all_stopped: bool = False
    """Whether a check that the watcher continued with "Read all" was stopped after agreeing."""

    @property
    def failure(self) -> str:
        """Why the agreement has ended, as a sentence for the watcher; empty while it is valid."""
        if self.state is CheckState.CANCELLED or self.is_read_all_stopped:
            return _("Somebody stopped the check that you agreed to.")
        if self.state is None and self.searches_left < self.check.minimum:
            if self.is_replaced:
                return _(
                    "The check that you agreed to had to wait, and must begin again at the top."
                    " That would exceed its maximum."
                )
            return _("The maximum that you agreed to was not enough.")
        if self.state in {CheckState.PARTIAL, CheckState.FAILED}:
            error = sanitise_text(public_error(self.error or ""), 200).rstrip(".")
            return _("The check that you agreed to failed: {}.").format(error)
        return ""

    def may_continue(self, stopped: Check) -> bool:
        """Return whether the agreement is valid, and the check has not run since it was counted."""
        return not self.failure and self.state in {None, stopped.state}


def read_attempts(connection: Connection) -> Sequence[AgreedAttempt]:
    """Return everybody's agreed first checks, the oldest agreement first."""
    rows = connection.execute(_SELECT_ATTEMPTS).all()
    if not rows:
        return ()
    first_checks = read_first_checks(connection, {row.domain for row in rows})
    checks = {check.domain.name: check for check in first_checks}
    return [
        AgreedAttempt(
            row.user_id,
            checks[row.domain],
            checks[row.domain].maximum if row.searches_left is None else row.searches_left,
            CheckState(row.state) if row.state else None,
            row.error,
            row.is_replaced,
            row.is_read_all_stopped,
        )
        for row in rows
        if row.domain in checks
    ]


def record_attempts(
    connection: Connection, attempts: Iterable[AgreedAttempt], chosen: Iterable[DueDomain]
) -> None:
    """Link agreements to the `chosen` checks that are about to continue, and end failed attempts.

    Commit soon: once an attempt has been ended, this transaction blocks checks from finishing.
    """
    connection.execute(_DEDUCT_USED_SEARCHES)
    continued = {(due.user_id, due.domain): due.plan.continues for due in chosen}
    for attempt in attempts:
        watch = {"user": attempt.user_id, "domain": attempt.check.domain.name}
        stopped = continued.get((attempt.user_id, attempt.check.domain))
        if attempt.failure:
            connection.execute(_END_AGREEMENT_AND_ASK, {**watch, "reason": attempt.failure})
        elif stopped:
            connection.execute(
                _START_ATTEMPT, {**watch, "fetch": stopped.id, "left": attempt.searches_left}
            )
