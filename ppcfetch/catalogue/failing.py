"""Decide whether a domain is *failing*, which users read as "could not be checked completely".

Oak's checks of Tuesday and Wednesday fail, so Oak is failing since Tuesday. That ends only with a
trusted complete check, and not with one that is still running or was cancelled. For a domain that
has no complete check, it is enough that a check has read ads up to its ceiling.

A domain whose checks merely leave ads out is *partial* instead; see `extent`. The SQL here needs a
row of `domains`.
"""

from ppcfetch.checks.lifecycle.gaps import HAS_GAP_SQL

FAILED_CHECKS_SQL = t"""
SELECT id, finished_at, error FROM fetches failed
WHERE failed.domain = domains.domain
    AND (failed.is_doubted OR EXISTS (SELECT FROM incomplete_checks WHERE id = failed.id))
    AND failed.finished_at > coalesce(domains.partly_read_at, '-infinity')
    AND failed.id > (
        SELECT coalesce(max(id), 0) FROM complete_checks
        WHERE domain = domains.domain AND NOT is_doubted
    )
"""
"""Selects the checks since the last success that failed, or found an unconfirmed loss of ads."""

IS_FAILING_SQL = t"""(
    -- These cheap tests spare most domains the look-up of their checks. The first one misses an
    -- unconfirmed loss of ads, because such a check ends as 'done'.
    (
        domains.attempted_at IS DISTINCT FROM domains.checked_at
        OR domains.complete_fetch_id IN (SELECT id FROM fetches WHERE shrunk)
        OR domains.doubted_from IS NOT NULL OR {HAS_GAP_SQL}
    ) IS true
    AND EXISTS ({FAILED_CHECKS_SQL} OFFSET 0)
)"""
