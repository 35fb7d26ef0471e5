"""Track, for the scheduler, the large first checks that watchers have agreed to pay for.

Ada has agreed to spend at most 140 of the provider's searches on reading all ads of a domain (see
`agreements`). That buys one *attempt*. If the check uses 90 searches and then has to wait, it may
spend at most 50 when it continues. If a newer check replaces it meanwhile, those 50 must pay for a
restart from the first page.

If the check fails permanently or cannot finish within the maximum, the agreement is deleted and the
watcher is asked again.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.words import public_error
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.agreements import FirstCheck, read_first_checks
from ppcfetch.watches.budget.check_plan import DueDomain

_MAX_ERROR_LENGTH = 200


@dataclass(frozen=True, slots=True)
class AgreedAttempt:
    """A first check that a watcher has agreed to."""

    user_id: int
    check: FirstCheck
    searches_left: int
    """The unspent part of the agreed maximum. An API client may agree without seeing a maximum,
    and then gets `check.maximum`."""
    state: CheckState | None = None
    """The check's state; None if it has not started, or has stopped at a spending limit."""
    error: str | None = None
    is_replaced: bool = False
    """Whether a newer check of the domain has made this check's paging cursor useless."""
    is_read_all_stopped: bool = False
    """Whether the watcher also clicked "Read all", and that check was stopped after they agreed."""

    @property
    def failure(self) -> str:
        """Why the agreement has ended, as a sentence for the watcher; empty while it is valid."""
        if self.state is CheckState.CANCELLED or self.is_read_all_stopped:
            return _("Somebody stopped the check that you agreed to.")
        is_waiting = self.state is None
        if is_waiting and self.searches_left < self.check.minimum:
            if self.is_replaced:
                return _(
                    "The check that you agreed to had to wait, and must begin again at the top."
                    " That would exceed its maximum."
                )
            return _("The maximum that you agreed to was not enough.")
        if self.state in {CheckState.PARTIAL, CheckState.FAILED}:
            error = sanitise_text(public_error(self.error or ""), _MAX_ERROR_LENGTH).rstrip(".")
            return _("The check that you agreed to failed: {}.").format(error)
        return ""

    def may_continue(self, stopped: Check) -> bool:
        """Return whether this agreement allows the scheduler to continue a stopped check."""
        if self.failure:
            return False
        # If the states differ, the check has run since this attempt was read, and `searches_left`
        # is out of date.
        return self.state is None or self.state == stopped.state


def read_attempts(connection: Connection) -> Sequence[AgreedAttempt]:
    """Return everybody's agreed first checks, the oldest agreement first."""
    rows = _read_agreements(connection)
    if not rows:
        return ()
    first_checks = read_first_checks(connection, {row.domain for row in rows})
    checks_by_name = {check.domain.name: check for check in first_checks}

    attempts = []
    for row in rows:
        check = checks_by_name.get(row.domain)
        if check is None:
            continue
        searches_left = row.searches_left
        if searches_left is None:
            searches_left = check.maximum
        attempt = AgreedAttempt(
            user_id=row.user_id,
            check=check,
            searches_left=searches_left,
            state=CheckState(row.state) if row.state else None,
            error=row.error,
            is_replaced=row.is_replaced,
            is_read_all_stopped=row.is_read_all_stopped,
        )
        attempts.append(attempt)
    return attempts


def _read_agreements(connection: Connection) -> Sequence[Row[Any]]:
    """Return one row per agreement whose domain is still partly read, with its check's state."""
    # A job's `task` lists the users who clicked "Read all" in `confirmed_by`, and has the time of
    # each user's withdrawal in `withdrawn_at`.
    has_withdrawn = t"""
        CAST(read_all.task -> 'withdrawn_at' ->> CAST(agreed.user_id AS text) AS timestamptz)
            > agreed.agreed_at
    """
    has_paid_for_stopped_check = t"""
        read_all.payer = CAST(agreed.user_id AS text)
        AND read_all.finished_at > agreed.agreed_at
        AND (
            -- The check has stopped at its limit, and nobody's confirmation is left.
            (stopped.needs_consent AND read_all.task -> 'confirmed_by' = '[]')
            OR (stopped.state = 'cancelled' AND read_all.task ? 'confirmed_by')
        )
    """
    agreements = t"""
        SELECT agreed.user_id, agreed.domain, fetches.error,
            -- Of the searches of the job, `counted_searches` have already been deducted.
            searches_left - greatest(jobs.searches - counted_searches, 0) AS searches_left,
            -- A check that has stopped at its spending limit (`needs_consent`) counts as waiting.
            CASE WHEN NOT fetches.needs_consent THEN fetches.state END AS state,
            EXISTS (
                SELECT FROM fetches newer
                WHERE newer.domain = agreed.domain AND newer.id > agreed.fetch_id
            ) AS is_replaced,
            EXISTS (
                SELECT FROM fetches stopped
                JOIN jobs read_all ON read_all.id = stopped.job_id
                WHERE stopped.domain = agreed.domain
                    AND (({has_withdrawn}) OR ({has_paid_for_stopped_check}))
            ) AS is_read_all_stopped
        FROM watch_agreements agreed
        JOIN domains USING (domain)
        LEFT JOIN fetches ON fetches.id = agreed.fetch_id AND fetches.asked_by = agreed.user_id
        LEFT JOIN jobs ON jobs.id = fetches.job_id
        WHERE agreed.goes_first  -- False only for agreements from an earlier release.
            AND domains.partly_read_at IS NOT NULL
        ORDER BY agreed.agreed_at, agreed.user_id, agreed.domain
    """
    return run_sql(connection, agreements).all()


def record_attempts(
    connection: Connection, attempts: Iterable[AgreedAttempt], chosen: Iterable[DueDomain]
) -> None:
    """Link agreements to the `chosen` checks that are about to continue, and end failed attempts.

    Commit soon: once an attempt has been ended, this transaction blocks checks from finishing.
    """
    # The agreement keeps the count, because the job may be pruned or pass to another watcher.
    deduct_used_searches = t"""
        UPDATE watch_agreements agreed
        SET searches_left = searches_left - greatest(jobs.searches - counted_searches, 0),
            counted_searches = jobs.searches
        FROM fetches
        JOIN jobs ON jobs.id = fetches.job_id
        WHERE fetches.id = agreed.fetch_id
            AND fetches.asked_by = agreed.user_id
            AND jobs.searches <> counted_searches
    """
    run_sql(connection, deduct_used_searches)

    checks_to_continue = {(due.user_id, due.domain): due.plan.continues for due in chosen}
    for attempt in attempts:
        check = checks_to_continue.get((attempt.user_id, attempt.check.domain))
        if attempt.failure:
            _end_agreement_and_ask_again(connection, attempt)
        elif check:
            _link_agreement(connection, attempt, check)


def _link_agreement(connection: Connection, attempt: AgreedAttempt, check: Check) -> None:
    link = t"""
        UPDATE watch_agreements agreed
        SET searches_left = {attempt.searches_left},
            fetch_id = fetches.id,
            counted_searches = jobs.searches
        FROM fetches
        JOIN jobs ON jobs.id = fetches.job_id
        WHERE fetches.id = {check.id}
            AND agreed.user_id = {attempt.user_id}
            AND agreed.domain = fetches.domain
    """
    run_sql(connection, link)


def _end_agreement_and_ask_again(connection: Connection, attempt: AgreedAttempt) -> None:
    # The 'asking' notice prompts the user. Its new `position` makes notifications report it.
    end_and_ask = t"""
        WITH ended AS (
            DELETE FROM watch_agreements
            WHERE user_id = {attempt.user_id} AND domain = {attempt.check.domain.name}
            RETURNING user_id, domain
        )
        INSERT INTO watch_notices (user_id, domain, kind, payer, since, position, reason)
        SELECT user_id, domain, 'asking', user_id, now(), next_position(), {attempt.failure}
        FROM ended
        ON CONFLICT (user_id, domain, kind) DO UPDATE
        SET since = excluded.since, position = excluded.position, reason = excluded.reason
    """
    run_sql(connection, end_and_ask)
