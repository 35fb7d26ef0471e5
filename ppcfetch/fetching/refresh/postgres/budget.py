"""A person's limits: the pages of the archive in a day, and the checks at once."""

from sqlalchemy import Connection, text

from ppcfetch.errors import NotAllowedNow
from ppcfetch.fetching.refresh.postgres.spending import LIMIT_CODES
from ppcfetch.fetching.refresh.request import TooManyActive
from ppcfetch.words import _, number, plural

_OTHER_PAGES = """((
    SELECT count(*) FROM suggestion_requests AS searched
    WHERE searched.user_id = {0} AND charged AND searched.asked_at > now() - interval '1 day'
) + (
    SELECT CAST(coalesce(sum(greatest(looked.pages, 1)), 0) AS bigint) FROM jobs AS looked
    WHERE looked.kind = 'countries' AND looked.task ->> 'person' = CAST(CAST({0} AS bigint) AS text)
        AND looked.created_at > now() - interval '1 day'
) + (
    SELECT CAST(coalesce(sum(least(greatest(promoted.pages, 1), 20)), 0) AS bigint)
    FROM fetches AS promoted
    WHERE promoted.promoted_by = {0} AND promoted.promoted_at > now() - interval '1 day'
        AND promoted.asked_by IS DISTINCT FROM promoted.promoted_by
))"""
"""One for each name search, and the pages of countries, of platforms and of promoted checks.

A promoted check counts with at most 20 pages, because the person cannot stop the rest.
"""

_READ = text(f"""
SELECT CAST(coalesce(sum(pages), 0) AS bigint) + {_OTHER_PAGES.format(":user")} FROM fetches
WHERE asked_by = :user AND asked_at > statement_timestamp() - interval '1 day'
""")  # noqa: S608 -- our own text

# A check that the person has withdrawn from no longer counts here, but its pages count for the day.
# A promoted check goes on for its list or import, so it counts while it keeps its better place.
# A check that waits for another payer's limit does not count: the person cannot end that wait.
_ACTIVE_CHECKS = text("""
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
    AND (
        wait_reason = ANY(CAST(:limits AS text[]))
        AND coalesce(payer, CAST(asked_by AS text)) <> :payer
    ) IS NOT true
""")


class BudgetUsed(NotAllowedNow):
    """The person has had all pages of the day read."""


def pages_read(connection: Connection, user_id: int) -> int:
    """Return how many pages were read within a day for a person's checks and other searches."""
    found: int = connection.execute(_READ, {"user": user_id}).scalar_one()
    return found


def pages_used(person: str) -> str:
    """Return a query of a person's `active` checks, and the `pages` that count against the budget.

    A check that has not begun counts as the one page that it needs at least.
    """
    return f"""
    SELECT count(*) FILTER (WHERE is_busy) AS active,
        CAST(coalesce(sum(greatest(pages, CAST(is_busy AS int))), 0) AS bigint)
            + {_OTHER_PAGES.format(person)} AS pages
    FROM (
        SELECT pages, state = 'active' AS is_busy FROM fetches
        WHERE asked_by = {person} AND (state = 'active' OR asked_at > now() - interval '1 day')
        OFFSET 0
    ) own
    """  # noqa: S608 -- our own text


def checks_left(connection: Connection, user_id: int | None, most: int | None) -> int | None:
    """Return how many more checks fit into a person's budget, None without a limit."""
    if user_id is None or most is None:
        return None
    used: int = connection.execute(text(pages_used(":user")), {"user": user_id}).one().pages
    return max(0, most - used)


def keep_budget(connection: Connection, user_id: int | None, most: int | None) -> None:
    """Raise BudgetUsed if a person has no pages left; checks under way may still exceed it."""
    if user_id is None or most is None or pages_read(connection, user_id) < most:
        return
    sentence = _(
        "Your checks have read {} pages of the archive in the last 24 hours, the maximum. Please"
        " try again later."
    )
    raise BudgetUsed(sentence.format(number(most)))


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
