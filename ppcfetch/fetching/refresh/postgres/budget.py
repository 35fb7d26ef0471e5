"""A person's limits: the pages of the archive in a day, and the checks at once.

The daily allowance is a sum of charges. A charge is the pages of one check or other search, and
counts for 24 hours from its request. Where searches are not billed, a look-up is charged with at
most a quarter of the allowance: with 200 pages a day, a look-up of 251 pages counts as 50.
"""

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta

from sqlalchemy import Connection, text

from ppcfetch.errors import NotAllowedNow
from ppcfetch.fetching.refresh.postgres.spending import LIMIT_CODES
from ppcfetch.fetching.refresh.request import TooManyActive
from ppcfetch.words import _, moment, plural

# The most that one look-up is charged with. It is null for no limit, which `least` ignores.
_LOOK_UP_LIMIT = """(
    SELECT greatest(CAST({per_day} AS bigint) / 4, 1)
    WHERE CAST({per_day} AS bigint) IS NOT NULL AND NOT EXISTS (SELECT FROM quota)
)"""

# One row for each charge: the person's checks (active ones however old), name searches, look-ups of
# countries and platforms, and checks of others that the person has promoted. A promoted check
# counts with at most 20 pages, because the person cannot stop the rest. A check that has been
# handed over is split between two people; see `handover.py`. OFFSET 0 keeps jobs on their index.
_CHARGES = f"""
SELECT asked_at AS charged_at, state = 'active' AND handover.pages IS NULL AS is_active,
    least(own.pages, handover.pages, CASE WHEN reason = 'person' THEN {_LOOK_UP_LIMIT} END) AS pages
FROM fetches AS own
LEFT JOIN LATERAL (
    SELECT CAST(task -> 'handover' ->> 'pages' AS bigint) AS pages
    FROM jobs WHERE jobs.id = own.job_id OFFSET 0
) handover ON true
WHERE asked_by = {{person}} AND (state = 'active' OR asked_at > now() - interval '1 day')
UNION ALL
SELECT searched.asked_at, false, 1 FROM suggestion_requests AS searched
WHERE searched.user_id = {{person}} AND charged AND searched.asked_at > now() - interval '1 day'
UNION ALL
SELECT looked.created_at, false, greatest(looked.pages, 1) FROM jobs AS looked
WHERE looked.kind = 'countries'
    AND looked.task ->> 'person' = CAST(CAST({{person}} AS bigint) AS text)
    AND looked.created_at > now() - interval '1 day'
UNION ALL
SELECT promoted.promoted_at, false, least(
    greatest(coalesce(promoted.pages - handover.pages, least(promoted.pages, 20)), 1),
    {_LOOK_UP_LIMIT}
)
FROM fetches AS promoted
LEFT JOIN LATERAL (
    SELECT CAST(task -> 'handover' ->> 'pages' AS bigint) AS pages FROM jobs
    WHERE jobs.id = promoted.job_id
        AND task -> 'handover' ->> 'to' = CAST(promoted.promoted_by AS text)
    OFFSET 0
) handover ON true
WHERE promoted.promoted_by = {{person}} AND promoted.promoted_at > now() - interval '1 day'
    AND promoted.asked_by IS DISTINCT FROM promoted.promoted_by
"""  # noqa: S608 -- our own text

_TODAYS_CHARGES = text(f"""
SELECT charged_at, pages FROM ({_CHARGES.format(person=":user", per_day=":per_day")}) charges
WHERE pages > 0 AND charged_at > now() - interval '1 day'
""")  # noqa: S608 -- our own text

_TODAYS_PAGES = text(f"""
SELECT CAST(coalesce(sum(pages), 0) AS bigint) FROM ({_TODAYS_CHARGES.text}) today
""")  # noqa: S608 -- our own text

_TODAYS_BILLED_SEARCHES = text("""
SELECT sent_at, searches FROM spending
WHERE user_id = :user AND sent_at BETWEEN now() - interval '1 day' AND now()
    AND EXISTS (SELECT FROM quota)
""")

_WAITS_FOR_OTHER_PAYER = """(
    wait_reason = ANY(CAST(:limits AS text[])) AND coalesce(payer, CAST(asked_by AS text)) <> :payer
)"""

_CHECK_WAITS_FOR_OTHER_PAYER = text(f"""
SELECT {_WAITS_FOR_OTHER_PAYER} FROM fetches JOIN jobs ON jobs.id = job_id WHERE fetches.id = :fetch
""")  # noqa: S608 -- our own text

# A check that the person has withdrawn from no longer counts here, but its pages count for the day.
# A promoted check goes on for its list or import, so it counts while it keeps its better place.
# A check that waits for another payer's limit does not count: the person cannot end that wait.
_ACTIVE_CHECKS = text(f"""
WITH requested AS (
    SELECT fetch_id FROM followers WHERE user_id = :user
), candidates AS (
    SELECT fetch_id AS id FROM requested
    UNION
    SELECT id FROM fetches WHERE promoted_by = :user
)
SELECT count(*) FROM candidates JOIN fetches USING (id) JOIN jobs ON jobs.id = job_id
WHERE fetches.state = 'active'
    AND (asked_by = :user AND reason = 'person' OR promoted_by = :user OR payer = :payer)
    AND (fetches.id IN (SELECT fetch_id FROM requested) OR pool = 'interactive')
    AND {_WAITS_FOR_OTHER_PAYER} IS NOT true
""")  # noqa: S608 -- our own text


class BudgetUsed(NotAllowedNow):
    """The person has had all pages of the day read."""


def pages_read(connection: Connection, user_id: int, per_day: int | None = None) -> int:
    """Return how many pages of the last 24 hours count against an allowance of `per_day`.

    Without `per_day`, every look-up counts in full.
    """
    values = {"user": user_id, "per_day": per_day}
    pages: int = connection.execute(_TODAYS_PAGES, values).scalar_one()
    return pages


def pages_used(person: str, per_day: str = "NULL") -> str:
    """Return a query of a person's `active` checks, and the `pages` that count against the budget.

    The arguments are SQL for the person's ID and daily allowance. A check that has not begun counts
    as the one page that it needs at least.
    """
    return f"""
    SELECT count(*) FILTER (WHERE is_active) AS active,
        CAST(coalesce(sum(greatest(pages, CAST(is_active AS int))), 0) AS bigint) AS pages
    FROM ({_CHARGES.format(person=person, per_day=per_day)}) charges
    """  # noqa: S608 -- our own text


def checks_left(connection: Connection, user_id: int | None, most: int | None) -> int | None:
    """Return how many more checks fit into a person's budget, None without a limit."""
    if user_id is None or most is None:
        return None
    statement = text(pages_used(":user", ":per_day"))
    used: int = connection.execute(statement, {"user": user_id, "per_day": most}).one().pages
    return max(0, most - used)


def keep_budget(connection: Connection, user_id: int | None, most: int | None) -> None:
    """Raise BudgetUsed if a person has no pages left; checks under way may still exceed it."""
    if refusal := describe_used_allowance(connection, user_id, most):
        raise BudgetUsed(refusal)


def describe_used_allowance(
    connection: Connection, user_id: int | None, per_day: int | None
) -> str:
    """Say that a person has no pages left, and until when. Empty if they have some."""
    if user_id is None or per_day is None or pages_read(connection, user_id, per_day) < per_day:
        return ""
    used = plural(
        per_day,
        "You have used {} page of the archive in 24 hours, the maximum.",
        "You have used {} pages of the archive in 24 hours, the maximum.",
    )
    return f"{used} {describe_next_check(connection, user_id, per_day)}".rstrip()


def describe_next_check(connection: Connection, user_id: int | None, per_day: int | None) -> str:
    """Say when a person's daily allowance has room again. Empty if it has room now.

    At a provider, the billed searches must fit into the allowance as well as the pages. Checks that
    are still running can make the time later.
    """
    if user_id is None or per_day is None:
        return ""
    values = {"user": user_id, "per_day": per_day}
    times = [
        _used_up_until(connection.execute(charges, values), per_day)
        for charges in (_TODAYS_CHARGES, _TODAYS_BILLED_SEARCHES)
    ]
    until = max(filter(None, times), default=None)
    if until is None:
        return ""
    next_minute = until + timedelta(minutes=1)  # `moment` drops the seconds.
    return _("The next check is possible on {}.").format(moment(next_minute))


def _used_up_until(charges: Iterable[tuple[datetime, int]], per_day: int) -> datetime | None:
    """Return when enough charges have expired to leave room; None if there is room now."""
    total = 0
    for charged_at, amount in sorted(charges, reverse=True):
        total += amount
        if total >= per_day:
            return charged_at.astimezone(UTC) + timedelta(days=1)
    return None


def waits_for_other_payer(connection: Connection, fetch_id: int, user_id: int) -> bool:
    """Return whether a check waits for a limit of a payer other than this person."""
    values = {"fetch": fetch_id, "payer": str(user_id), "limits": LIMIT_CODES}
    return bool(connection.scalar(_CHECK_WAITS_FOR_OTHER_PAYER, values))


def limit_reached(
    connection: Connection, user_id: int | None, at_once: int | None, pages_per_day: int | None
) -> NotAllowedNow | None:
    """Return why a person may not start another interactive check now; None if they may."""
    try:
        keep_budget(connection, user_id, pages_per_day)
    except BudgetUsed as used:
        return used
    if at_once is None or user_id is None:
        return None
    values = {"user": user_id, "payer": str(user_id), "limits": LIMIT_CODES}
    if (active := connection.execute(_ACTIVE_CHECKS, values).scalar_one()) < at_once:
        return None
    return TooManyActive(
        plural(
            active,
            "You have {} check running, the maximum. This one can start when it has ended.",
            "You have {} checks running, the maximum. This one can start when one has ended.",
        )
    )
