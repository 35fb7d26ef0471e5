"""Store who wants a check (one update of a domain's ads), and pass on its cost when they leave.

A party is anybody who can request a check: a user (`user:7`), their lists (`lists:7`) or schedule
(`schedule:7`), an import or a command. `lifecycle.parties` has the rules.

Users are rows of `followers`. The other, "background" parties are listed under `wanted_by` in the
job's task. Until one of them joins or withdraws, that key is absent and the party that queued the
check is implied.
"""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.checks.lifecycle.fetch import FetchReason
from ppcfetch.checks.lifecycle.parties import COMMAND, IMPORT, UNKNOWN, Parties, party_of
from ppcfetch.checks.lifecycle.postgres.ends import stop_check
from ppcfetch.checks.lifecycle.postgres.handover import hand_over, unable_to_take_over
from ppcfetch.checks.lifecycle.postgres.spending import PAYER_LIMIT_CODES

STOPPED_BY_USER = "it was stopped: the rest is read when somebody asks for it"
"""The error of a job that stopped because none of its remaining parties wants all its pages."""

_LOCK_JOBS = text("""
SELECT FROM jobs
WHERE id = ANY(ARRAY(SELECT job_id FROM fetches WHERE id = ANY(CAST(:ids AS bigint[]))))
ORDER BY id FOR UPDATE
""")

# One row per check (a row of `fetches`). `confirmed_by` lists who has accepted its cost. The
# `promoted_` columns say who raised its priority; if a mere visit to the page did, `promoted_from`
# has the job's original requester. OFFSET 0 forces one lookup per job, so that no batch of an
# import scans the whole table.
_READ_PARTIES = text("""
SELECT id, job_id, reason, asked_by, also_wanted, payer,
    task -> 'wanted_by' AS wanted_by, task -> 'confirmed_by' AS confirmed_by,
    task #>> '{handover,to}' AS handed_to, task -> 'pages_per_day' AS pages_per_day,
    coalesce(promoted_from, requester, '') AS requester,
    CASE WHEN promoted_from IS NOT NULL THEN promoted_by END AS visitor,
    promoted_at IS NOT NULL AND promoted_by IS NULL AS is_promoted_by_command,
    (task ? 'was_newest_page') IS true AS was_newest_page,
    ARRAY(
        SELECT user_id FROM followers JOIN users ON users.id = user_id
        WHERE fetch_id = fetches.id AND disabled_at IS NULL ORDER BY joined_at
    ) AS people
FROM fetches
LEFT JOIN LATERAL (
    SELECT task, payer, requester FROM jobs WHERE jobs.id = fetches.job_id OFFSET 0
) job ON true
WHERE id = ANY(CAST(:ids AS bigint[])) AND (finished_at IS NULL OR :with_ended)
ORDER BY id
""")

_STORE_PARTIES = text("""
UPDATE jobs
SET task = task || jsonb_build_object('wanted_by', CAST(:parties AS jsonb) -> CAST(id AS text))
WHERE id = ANY(CAST(:jobs AS bigint[]))
""")

# Unlike `wanted_by`, this flag outlives the job.
_MARK_ALSO_WANTED = text("""
WITH wanted AS (
    SELECT id FROM fetches WHERE id = ANY(CAST(:ids AS bigint[])) AND NOT also_wanted
    ORDER BY id FOR UPDATE
)
UPDATE fetches SET also_wanted = true WHERE id = ANY(ARRAY(SELECT id FROM wanted))
""")

_CHANGE_PAYER = text("""
UPDATE jobs SET payer = :payer, max_searches = CASE WHEN :keeps_ceiling THEN max_searches END
WHERE id = :job
""")

_LIMIT_TO_NEWEST_PAGE = text("""
UPDATE jobs SET task = (task - 'was_newest_page') || '{"newest_page": true}' WHERE id = :job
RETURNING state = 'running' OR pages > 0 AS has_begun
""")

_END_WAIT_FOR_PAYER = text("""
UPDATE jobs SET wait_reason = NULL, error = NULL, due_at = least(due_at, clock_timestamp())
WHERE id = :job AND wait_reason = ANY(CAST(:limits AS text[]))
""")


def read_parties(
    connection: Connection, fetch_ids: Sequence[int], *, with_ended: bool = False
) -> list[Parties]:
    """Return who wants each of the checks, by default only of the active ones."""
    rows = connection.execute(_READ_PARTIES, {"ids": fetch_ids, "with_ended": with_ended})
    return [_parse_parties(row) for row in rows]


def lock_parties(
    connection: Connection, fetch_ids: Sequence[int], *, with_ended: bool = False
) -> list[Parties]:
    """Lock the jobs of the checks, so that their parties can be changed, and read the parties."""
    connection.execute(_LOCK_JOBS, {"ids": fetch_ids})
    return read_parties(connection, fetch_ids, with_ended=with_ended)


def add_party(connection: Connection, fetch_ids: Sequence[int], party: str) -> None:
    """Add a background party to the given active or stopped checks."""
    checks = lock_parties(connection, fetch_ids, with_ended=True)
    joined = [check for check in checks if party not in check]
    _store_parties(connection, {check.job_id: (*check.background, party) for check in joined})
    connection.execute(_MARK_ALSO_WANTED, {"ids": [check.fetch_id for check in joined]})


def leave_checks(
    connection: Connection, checks: Sequence[Parties], leaving: Collection[str]
) -> list[Parties]:
    """Withdraw the `leaving` parties from locked checks, and charge the remaining parties instead.

    Return the checks that nobody else wants, or only parties that cannot take them over. These
    are left unchanged, for the caller to end.
    """
    unwanted, parties_by_job = [], {}
    for check in checks:
        excluded = [*leaving, *check.joined_schedules()]
        excluded += unable_to_take_over(connection, check, excluded)
        if not check.is_wanted_by_others(excluded):
            unwanted.append(check)
            continue
        if (background := check.without(leaving).background) != check.background:
            parties_by_job[check.job_id] = background
        # Pass on both costs: the billed searches (the payer), and the daily pages (`hand_over`).
        others = check.without(excluded)
        if payer := check.next_payer(excluded):
            others = replace(others, payer=payer.account or check.payer)
            terms = {"payer": payer.account, "keeps_ceiling": payer.keeps_ceiling}
            connection.execute(_CHANGE_PAYER, {"job": check.job_id, **terms})
            connection.execute(
                _END_WAIT_FOR_PAYER, {"job": check.job_id, "limits": PAYER_LIMIT_CODES}
            )
            if payer.account is None and check.was_newest_page:
                _limit_to_newest_page(connection, check.job_id)
        hand_over(connection, others)
    _store_parties(connection, parties_by_job)
    return unwanted


def _limit_to_newest_page(connection: Connection, job_id: int) -> None:
    """Limit a job to one page again, and stop it if a worker has begun it without that limit."""
    if connection.scalar(_LIMIT_TO_NEWEST_PAGE, {"job": job_id}):
        stop_check(connection, job_id, STOPPED_BY_USER)


def _store_parties(connection: Connection, by_job: Mapping[int, Sequence[str]]) -> None:
    if by_job:
        connection.execute(_STORE_PARTIES, {"jobs": list(by_job), "parties": json.dumps(by_job)})


def _parse_parties(row: Row[Any]) -> Parties:
    # A consent stays in the task after its account has been disabled or deleted.
    accounts = {COMMAND, *map(str, row.people)}
    return Parties(
        fetch_id=row.id,
        job_id=row.job_id,
        queued_by=_queued_by(row),
        people=tuple(f"user:{user_id}" for user_id in row.people if user_id != row.visitor),
        background=_background_parties(row),
        visitor=f"user:{row.visitor}" if row.visitor in row.people else None,
        payer=row.payer or str(row.asked_by or COMMAND),
        agreed=tuple(account for account in row.confirmed_by or () if account in accounts),
        charged=row.handed_to or str(row.asked_by or COMMAND),
        pages_per_day=row.pages_per_day,
        was_newest_page=row.was_newest_page,
    )


def _queued_by(row: Row[Any]) -> str | None:
    """Return the background party that queued a check, or None if a user requested it directly."""
    reason = FetchReason(row.reason)
    if reason is FetchReason.PERSON:
        return None
    if reason is FetchReason.COMMAND:
        return COMMAND
    if row.asked_by is None:  # An import, perhaps into a list, or the check of a deleted account.
        return party_of(row.requester)
    return f"lists:{row.asked_by}" if reason is FetchReason.IMPORT else f"schedule:{row.asked_by}"


def _background_parties(row: Row[Any]) -> tuple[str, ...]:
    if row.wanted_by is not None:
        return tuple(row.wanted_by)
    # Some stored jobs have no `wanted_by`, and `also_wanted` says only that others had joined.
    queued_by = _queued_by(row)
    # Stored imports may have `also_wanted` from a repeated import, which is not another party.
    has_others = row.is_promoted_by_command if queued_by == IMPORT else row.also_wanted
    parties = (queued_by,) if queued_by else ()
    return (*parties, UNKNOWN) if has_others else parties
