"""Compute when a domain's ads are due for an automatic check.

Watches, lists and brand alerts each have a check interval. A domain is due one interval after its
last complete check, plus up to 25% *jitter* so that domains drift apart: a daily watch that was
checked on Monday at noon is due on Tuesday between noon and 18:00. No calendar is stored, so none
needs repair after an outage. Only four things change the due time:

- A scheduled check that began after the due time and failed is retried with backoff.
- If the archive may have cut a domain's first listing short, the domain is checked again after two
  days, unless its interval is *stretched* (lengthened to fit the user's share of requests).
- A user who cancels a check delays only their own next check.
- A last check dated in the future means that the clock was set back, so the domain is due now.
"""

from datetime import timedelta
from string.templatelib import Template

from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.lifecycle.check import CONFIRM_LOSS_AFTER, IN_THE_FUTURE
from ppcfetch.followed import WANTED_DOMAINS_SQL
from ppcfetch.watches.budget.share import stretch_factor_sql

FIRST_RETRY = timedelta(hours=1)
"""The delay after a failed scheduled check. It doubles each time, up to a day or the interval."""

UNFINISHED_CHECKS_SQL = t"""
SELECT fetches.domain, false AS needs_consent,
    CASE WHEN wait_reason = ANY(CAST({PAYER_LIMIT_CODES} AS text[])) AND due_at > now()
        THEN wait_reason END AS limited_by,
    fetches.id AS fetch_id
FROM fetches JOIN jobs ON jobs.id = job_id WHERE fetches.state = 'active'
UNION ALL
SELECT domain, true, NULL, id FROM stopped_checks
"""
"""One row per check that is active, or has stopped and needs agreement to continue.

`limited_by` is the spending limit that an active check waits for, if any.
"""


def due_times_sql(watch_interval: timedelta | None) -> Template:
    """Return a query with the interval and the due time per user, domain and reason to check it.

    A `watch_interval` of None means that watches are never due. The fragments below may refer to
    these tables of the query:

    - `wanted` has the watch, list or alert, and `domains` the state of its domain.
    - `stretched.every` is the check interval, multiplied by the stretch factor.
    - `regular.at` is the due time if no check has failed or been cancelled.
    """
    stretch = stretch_factor_sql(t"user_id", t"wanted.every", t"wanted.domain")
    regular_time = t"least({_after_interval_sql()}, {_early_recheck_sql()})"
    # `wanted.every` is the interval of a scheduled list or a brand alert, and null for a watch.
    return t"""
        SELECT wanted.user_id, wanted.domain, stretched.every, stretched.stretch,
            wanted.every IS NULL AS is_watch,
            greatest(regular.at, retry.at) AS due_at
        FROM ({WANTED_DOMAINS_SQL}) wanted
        LEFT JOIN domains ON domains.domain = wanted.domain
        CROSS JOIN LATERAL (
            SELECT coalesce(wanted.every, CAST({watch_interval} AS interval)) * stretch AS every,
                stretch
            FROM (SELECT {stretch} AS stretch) stored
        ) stretched
        CROSS JOIN LATERAL (SELECT {regular_time} AS at) regular
        CROSS JOIN LATERAL ({_earliest_retry_sql()}) retry (at)
        WHERE stretched.every IS NOT NULL
    """


def _after_interval_sql() -> Template:
    without_jitter = t"""CASE
        WHEN coalesce(domains.checked_at, wanted.since) {IN_THE_FUTURE} THEN '-infinity'
        ELSE coalesce(domains.checked_at + stretched.every, wanted.since, '-infinity')
    END"""
    jitter_span = t"""CASE
        WHEN domains.checked_at IS NULL THEN least(stretched.every, interval '1 day')
        ELSE stretched.every
    END"""
    # From 0 to 0.25. It comes from a hash, so that every round computes the same time.
    domain_hash = t"hashtextextended(wanted.domain, coalesce(domains.complete_fetch_id, 0))"
    jitter_fraction = t"(abs({domain_hash} % 1000) / 4000.0)"
    return t"{without_jitter} + {jitter_span} * {jitter_fraction}"


def _early_recheck_sql() -> Template:
    """Return SQL for the time of the one early check of a listing that may be cut; else null.

    If a first check ends after exactly 200 of "200 to 300" ads, more may follow. A scheduled check
    at least a day later settles that. A look-up or an import does not, and only keeps the domain
    fresh for a day.
    """
    can_settle_from = t"(domains.may_be_cut_since + {CONFIRM_LOSS_AFTER:literal})"
    return t"""CASE
        WHEN domains.stays_short  -- The count of its ads is still a lower bound.
            AND stretched.stretch <= 1
            AND domains.walked_at < {can_settle_from}  -- When all its ads were last read.
            AND NOT EXISTS (
                SELECT FROM fetches
                WHERE fetches.domain = wanted.domain AND reason = 'schedule'
                    AND state = 'done' AND asked_at >= {can_settle_from}
            )
        THEN greatest({can_settle_from}, domains.checked_at) + interval '1 day'
    END"""


def _earliest_retry_sql() -> Template:
    """Return a query for the earliest time of a retry after incomplete checks; null if none."""
    failures = t"count(*) FILTER (WHERE reason = 'schedule')"
    failed_at = t"max(finished_at) FILTER (WHERE reason = 'schedule')"
    cancelled_at = t"max(finished_at) FILTER (WHERE reason <> 'schedule')"
    backoff = t"{FIRST_RETRY:literal} * 2 ^ least({failures} - 1, 10)"
    # If the archive's listing broke off, only the first retry is early, because each costs all its
    # pages. A doubtful loss of ads is believed only if it lasts, so an early retry would not help.
    must_wait_an_interval = t"(bool_or(broke_off) AND {failures} > 1) OR bool_or(is_doubted)"
    # A cancelled check delays the next by one interval, but at most by a day.
    return t"""
        SELECT greatest(
            {failed_at} + least(stretched.every, interval '1 day', {backoff}),
            CASE WHEN {must_wait_an_interval} THEN {failed_at} + stretched.every END,
            {cancelled_at} + least(stretched.every, interval '1 day')
        )
        FROM fetches
        -- `attempted_at` is the end of the last check, complete or not.
        WHERE domains.attempted_at IS DISTINCT FROM domains.checked_at
            AND fetches.domain = wanted.domain
            AND fetches.id > coalesce(domains.complete_fetch_id, 0)
            AND NOT (finished_at {IN_THE_FUTURE})
            AND NOT needs_consent  -- A check that has stopped at its ceiling causes no delay.
            -- Count scheduled checks since the due time, and this user's cancelled checks.
            AND CASE
                WHEN reason = 'schedule' THEN asked_at >= regular.at
                ELSE state = 'cancelled' AND asked_by = wanted.user_id
            END
    """
