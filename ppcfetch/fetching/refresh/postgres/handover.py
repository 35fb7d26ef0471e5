"""Hand a check over to another daily allowance when the person who is charged withdraws.

The job's task then has a `handover`: `{"pages": 12, "to": "7"}` charges `fetches.asked_by` with the
first 12 pages and user 7 with the rest. User 7 also becomes `fetches.promoted_by`, because that
column has the index through which `budget.py` finds the charge. There is room for only one such
person, so a second handover passes on all pages since the first.
"""

from collections.abc import Collection, Sequence

from sqlalchemy import Connection, text

from ppcfetch.fetching.refresh.parties import COMMAND, Parties, account_of
from ppcfetch.fetching.refresh.postgres.budget import checks_left

# At a provider, the meter holds the check of a payer who has no searches left.
_NOTE_ALLOWANCE = text("""
WITH joined AS (
    SELECT id FROM jobs
    WHERE id = ANY(ARRAY(SELECT job_id FROM fetches WHERE id = ANY(CAST(:ids AS bigint[]))))
        AND NOT EXISTS (SELECT FROM quota)
    ORDER BY id FOR UPDATE
)
UPDATE jobs SET task = task || jsonb_build_object('pages_per_day', CAST(:per_day AS bigint))
WHERE id = ANY(ARRAY(SELECT id FROM joined))
""")

_MOVE_UNBEGUN_LIST_CHECK = text("""
UPDATE fetches SET asked_by = users.id FROM users
WHERE fetches.id = :fetch AND users.id = :user AND reason = 'import' AND pages = 0
""")

# A check that returns to the person who started it counts as if they had never withdrawn.
_NOTE_HANDOVER = text("""
UPDATE jobs SET task = CASE WHEN CAST(asked_by AS text) = :account THEN task - 'handover'
    ELSE task || jsonb_build_object('handover', jsonb_build_object(
        'pages', coalesce(task #> '{handover,pages}', to_jsonb(fetches.pages)),
        'to', CAST(:account AS text)
    )) END
FROM fetches WHERE fetches.id = :fetch AND jobs.id = fetches.job_id
RETURNING task ? 'handover'
""")

# A mere visitor is known only through `promoted_by`, and must not turn into a requester.
_REPLACE_PROMOTER = text("""
WITH visitor AS (
    DELETE FROM followers USING fetches
    WHERE fetches.id = :fetch AND fetch_id = :fetch
        AND user_id = promoted_by AND promoted_from IS NOT NULL
)
UPDATE fetches SET promoted_by = users.id, promoted_at = clock_timestamp(), promoted_from = NULL
FROM users WHERE fetches.id = :fetch AND users.id = :user
""")


def note_allowance(connection: Connection, fetch_ids: Sequence[int], per_day: int | None) -> None:
    """Store the daily allowance of those who join some checks, for a later withdrawal to apply."""
    if per_day is not None:
        connection.execute(_NOTE_ALLOWANCE, {"ids": fetch_ids, "per_day": per_day})


def unable_to_take_over(
    connection: Connection, check: Parties, leaving: Collection[str]
) -> list[str]:
    """Return the remaining parties that could be charged for the rest, but have no pages left."""
    return [
        party
        for party in check.without(leaving).successors()
        if account_of(party) != COMMAND
        and checks_left(connection, int(account_of(party)), check.pages_per_day) == 0
    ]


def hand_over(connection: Connection, check: Parties) -> None:
    """Charge another party for the rest of a locked check, if the charged person has left it."""
    successors = check.successors()
    if not successors or check.charged == COMMAND:
        return
    account = account_of(successors[0])
    user_id = None if account == COMMAND else int(account)
    values = {"fetch": check.fetch_id, "account": account, "user": user_id}
    if successors[0].startswith("lists:"):
        connection.execute(_MOVE_UNBEGUN_LIST_CHECK, values)
    is_split = connection.scalar(_NOTE_HANDOVER, values)
    if is_split and user_id is not None:
        connection.execute(_REPLACE_PROMOTER, values)
