"""Charge a shared check to another user's daily page allowance when the charged user withdraws.

A check is one update of a domain's ads, and its parties are those who want it, such as `user:7`.

The job's task gets a `handover`: `{"pages": 12, "to": "7"}` charges `fetches.asked_by` with the
first 12 pages and user 7 with the rest. User 7 also becomes `fetches.promoted_by`, because that
column has the index through which `budget.py` finds the charge. Only one such user can be stored,
so a second handover passes on all pages since the first.
"""

from collections.abc import Collection, Sequence

from sqlalchemy import Connection, text

from ppcfetch.fetching.refresh.parties import COMMAND, Parties, account_of
from ppcfetch.fetching.refresh.postgres.budget import checks_left

# Does nothing with a provider (a row in `quota`), where `permits.meter` enforces allowances.
_RECORD_ALLOWANCE = text("""
WITH joined AS (
    SELECT id FROM jobs
    WHERE id = ANY(ARRAY(SELECT job_id FROM fetches WHERE id = ANY(CAST(:ids AS bigint[]))))
        AND NOT EXISTS (SELECT FROM quota)
    ORDER BY id FOR UPDATE
)
UPDATE jobs SET task = task || jsonb_build_object('pages_per_day', CAST(:per_day AS bigint))
WHERE id = ANY(ARRAY(SELECT id FROM joined))
""")

_REASSIGN_UNSTARTED_CHECK = text("""
UPDATE fetches SET asked_by = users.id FROM users
WHERE fetches.id = :fetch AND users.id = :user AND reason = 'import' AND pages = 0
""")

# A check that returns to the user who started it counts as if they had never withdrawn.
_RECORD_HANDOVER = text("""
UPDATE jobs SET task = CASE WHEN CAST(asked_by AS text) = :account THEN task - 'handover'
    ELSE task || jsonb_build_object('handover', jsonb_build_object(
        'pages', coalesce(task #> '{handover,pages}', to_jsonb(fetches.pages)),
        'to', CAST(:account AS text)
    )) END
FROM fetches WHERE fetches.id = :fetch AND jobs.id = fetches.job_id
RETURNING task ? 'handover'
""")

# Only `promoted_by` marks a follower as a mere visitor of the page. Such a follower is deleted
# here, or they would count as a requester afterwards.
_REPLACE_PROMOTER = text("""
WITH visitor AS (
    DELETE FROM followers USING fetches
    WHERE fetches.id = :fetch AND fetch_id = :fetch
        AND user_id = promoted_by AND promoted_from IS NOT NULL
)
UPDATE fetches SET promoted_by = users.id, promoted_at = clock_timestamp(), promoted_from = NULL
FROM users WHERE fetches.id = :fetch AND users.id = :user
""")


def record_allowance(connection: Connection, fetch_ids: Sequence[int], per_day: int | None) -> None:
    """Store the joining party's daily allowance on the checks' jobs, for a later handover."""
    if per_day is not None:
        connection.execute(_RECORD_ALLOWANCE, {"ids": fetch_ids, "per_day": per_day})


def unable_to_take_over(
    connection: Connection, check: Parties, leaving: Collection[str]
) -> list[str]:
    """Return the remaining parties that could be charged for the rest, but have no pages left."""
    if check.charged == COMMAND:  # `hand_over` charges nobody for an import or a command.
        return []
    return [
        party
        for party in check.without(leaving).successors()
        if account_of(party) != COMMAND
        and checks_left(connection, int(account_of(party)), check.pages_per_day) == 0
    ]


def hand_over(connection: Connection, check: Parties) -> None:
    """Charge another party for the rest of a locked check, if the charged user has withdrawn."""
    successors = check.successors()
    if not successors or check.charged == COMMAND:
        return
    account = account_of(successors[0])
    user_id = None if account == COMMAND else int(account)
    parameters = {"fetch": check.fetch_id, "account": account, "user": user_id}
    if successors[0].startswith("lists:"):
        connection.execute(_REASSIGN_UNSTARTED_CHECK, parameters)
    is_split = connection.scalar(_RECORD_HANDOVER, parameters)
    if is_split and user_id is not None:
        connection.execute(_REPLACE_PROMOTER, parameters)
