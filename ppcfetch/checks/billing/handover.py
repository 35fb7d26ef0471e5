"""Divide a shared check between the daily page allowances of two users.

With a provider, the allowances count billed searches instead of these pages.

`user_limits` finds a user's charges through the indexes of `fetches.asked_by` and `promoted_by`.
Two keys of the job's task say which pages each of these two users pays:

- `handover` is set when the charged user withdraws, or somebody presses *Read all*. `{"pages": 12,
  "to": "7"}` charges `asked_by` up to page 12. User 7 becomes `promoted_by`, and pays the rest.
- `resumed` is set when a watcher's schedule continues a check, which makes the watcher `asked_by`.
  `{"pages": 12, "charge": 12}` spares the watcher the first 12 pages. The user who paid last
  becomes `promoted_by`, and keeps their `charge` and its time, which is before `asked_at`.

There is no column for a third user, so a second change is approximate. A second handover passes on
all pages since the first. Otherwise the oldest charge is dropped.
"""

from collections.abc import Collection, Sequence

from sqlalchemy import Connection, text

from ppcfetch.checks.billing.user_limits import checks_left
from ppcfetch.checks.lifecycle.shared_check import COMMAND, SharedCheck, account_of

# Does nothing with a provider (a row in `quota`), where `meter` enforces allowances.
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

# Returns whether the check is now divided between two charges.
_RECORD_HANDOVER = text("""
UPDATE jobs SET task = CASE
    -- A check that returns to the user who started it counts as if they had never withdrawn. After
    -- a day that charge has expired, so the rest needs a new one.
    WHEN CAST(asked_by AS text) = :account AND asked_at > now() - interval '1 day'
        THEN task - 'handover'
    ELSE task || jsonb_build_object('handover', jsonb_build_object(
        'pages', coalesce(task #> '{handover,pages}', to_jsonb(fetches.pages)),
        'to', CAST(:account AS text)
    )) END
FROM fetches WHERE fetches.id = :fetch AND jobs.id = fetches.job_id
RETURNING task ? 'handover'
""")

# The user of an earlier handover passes on their pages, and must not be charged as a promoter.
_RELEASE_LAST_SUCCESSOR = text("""
UPDATE fetches SET promoted_by = NULL, promoted_at = NULL FROM jobs
WHERE fetches.id = :fetch AND jobs.id = job_id
    AND task #>> '{handover,to}' = CAST(promoted_by AS text)
""")

# Writes `resumed`, and moves the user who paid last to `promoted_by`.
_RECORD_RESUMPTION = text("""
WITH stopped AS (
    SELECT job_id, fetches.pages, reason, asked_by, asked_at, promoted_by, promoted_at,
        (task #>> '{handover,to}' = CAST(promoted_by AS text)) IS true AS has_successor,
        CAST(task #>> '{handover,pages}' AS bigint) AS handover_page,
        coalesce(CAST(task #>> '{resumed,pages}' AS bigint), 0) AS earlier_pages
    FROM fetches JOIN jobs ON jobs.id = job_id
    WHERE fetches.id = :fetch AND (
        -- The watcher's own background check of today stays one charge.
        asked_by = :watcher AND reason <> 'person' AND NOT task ? 'handover'
            AND asked_at > now() - interval '1 day'
    ) IS NOT true
), last_charge AS (
    -- No row if no user has paid for a page, as in an import.
    SELECT promoted_by AS user_id, promoted_at AS charged_at, pages - handover_page AS charge,
        true AS was_look_up
    FROM stopped WHERE has_successor AND pages > 0
    UNION ALL
    SELECT asked_by, asked_at, least(pages, handover_page) - earlier_pages, reason = 'person'
    FROM stopped WHERE NOT has_successor AND pages > 0 AND asked_by IS NOT NULL
), updated_job AS (
    UPDATE jobs SET task = (task - 'handover') || jsonb_build_object('resumed', jsonb_build_object(
        'pages', stopped.pages, 'charge', charge, 'was_look_up', was_look_up
    ))
    FROM stopped LEFT JOIN last_charge ON true WHERE jobs.id = stopped.job_id
)
UPDATE fetches SET promoted_by = user_id, promoted_at = charged_at, promoted_from = NULL
FROM last_charge WHERE fetches.id = :fetch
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


def record_allowance(connection: Connection, check_ids: Sequence[int], per_day: int | None) -> None:
    """Store a new requester's daily allowance on the checks' jobs, for a later handover."""
    if per_day is not None:
        connection.execute(_RECORD_ALLOWANCE, {"ids": check_ids, "per_day": per_day})


def unable_to_take_over(
    connection: Connection, check: SharedCheck, leaving: Collection[str]
) -> list[str]:
    """Return the remaining requesters that could be charged next, but have no pages left."""
    if check.charged == COMMAND:  # `hand_over` charges nobody for an import or a command.
        return []
    return [
        requester
        for requester in check.without(leaving).successors()
        if account_of(requester) != COMMAND
        and checks_left(connection, int(account_of(requester)), check.pages_per_day) == 0
    ]


def hand_over(connection: Connection, check: SharedCheck) -> None:
    """Charge a successor for the rest of a locked check, if the charged user has withdrawn."""
    successors = check.successors()
    if not successors or check.charged == COMMAND:
        return
    account = account_of(successors[0])
    user_id = None if account == COMMAND else int(account)
    if successors[0].startswith("lists:"):
        connection.execute(_REASSIGN_UNSTARTED_CHECK, {"fetch": check.check_id, "user": user_id})
    charge_remaining_pages(connection, check.check_id, user_id)


def charge_remaining_pages(connection: Connection, check_id: int, user_id: int | None) -> None:
    """Charge a user for the pages that a locked check reads from now on; None charges nobody."""
    parameters = {"fetch": check_id, "account": str(user_id or COMMAND), "user": user_id}
    if user_id is not None:
        connection.execute(_RELEASE_LAST_SUCCESSOR, parameters)
    is_split = connection.scalar(_RECORD_HANDOVER, parameters)
    if is_split and user_id is not None:
        connection.execute(_REPLACE_PROMOTER, parameters)


def close_charge(connection: Connection, check_id: int, watcher_id: int) -> None:
    """Leave a check's pages so far with the user who paid, before a watcher replaces `asked_by`."""
    connection.execute(_RECORD_RESUMPTION, {"fetch": check_id, "watcher": watcher_id})
