"""Request suggestions: one job for a text at a time, paid for by the person who caused it."""

from sqlalchemy import Connection, Engine
from sqlalchemy import text as sql

from ppcfetch.errors import NotAllowedNow
from ppcfetch.fetching.refresh.postgres.budget import keep_budget
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.ports import Publisher
from ppcfetch.queue.postgres.admission import admit_committed
from ppcfetch.queue.postgres.kinds import promote, put
from ppcfetch.tracking.suggestions.answers import (
    FRESH_SECONDS,
    checked_text,
    search_text,
    spellings,
)
from ppcfetch.words import _

SUGGESTIONS = "suggestions"
"""The kind of job. It knows its text by number, so that no log or page of jobs shows it."""
SEARCHES_AT_ONCE = 5
"""With this many interactive requests waiting, a person's next search is refused."""

_LOCK_TEXT = sql("""
INSERT INTO suggestions (text) VALUES (:text)
ON CONFLICT (text) DO UPDATE SET wanted_at = clock_timestamp()
RETURNING id
""")

# A failed search is repeated at once only for somebody who waits for it.
_IS_DUE = sql("""
SELECT NOT coalesce(
    jobs.state IN ('queued', 'running')
    OR greatest(read_at, CASE WHEN :is_bulk AND jobs.state <> 'done' THEN jobs.created_at END)
        > clock_timestamp() - :max_age * interval '1 second',
    false
)
FROM suggestions LEFT JOIN jobs ON jobs.id = job_id WHERE text = :text
""")

_SET_JOB = sql("UPDATE suggestions SET job_id = :job WHERE id = :id")

_NOTE_REQUEST = sql("""
INSERT INTO suggestion_requests (user_id, text, charged)
SELECT :user, CAST(:text AS text), :charged
WHERE :charged OR NOT EXISTS (
    SELECT FROM suggestion_requests WHERE user_id = :user AND text = CAST(:text AS text)
        AND asked_at > statement_timestamp() - interval '1 day'
)
""")

_ONE_BY_ONE = sql("SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.suggestions', :user))")

_IN_BULK = sql("""
SELECT jobs.id FROM suggestions JOIN jobs ON jobs.id = job_id
WHERE text = ANY(CAST(:texts AS text[])) AND pool = 'bulk' AND state = 'queued' ORDER BY jobs.id
""")

_WAITING = sql("""
SELECT count(*) FROM jobs
WHERE pool = :pool AND requester = :requester AND state IN ('queued', 'running')
""")


def request_suggestions(
    connection: Connection,
    text: str,
    *,
    user_id: int,
    pool: Pool = Pool.BULK,
    max_age_s: float = FRESH_SECONDS,
    pages_per_day: int | None = None,
) -> bool:
    """Queue a job unless one is active or the kept answer is recent; return whether one was queued.

    A job counts as one page of the person's budget. The next sweep publishes it. The text stays
    locked until the commit, so request several in sorted order.
    Raises: BudgetUsed, only if `pages_per_day` is given.
    """
    values = {"text": search_text(text), "user": user_id}
    number = connection.execute(_LOCK_TEXT, values).scalar_one()
    limits = {"is_bulk": pool is Pool.BULK, "max_age": max_age_s}
    is_due = bool(connection.scalar(_IS_DUE, values | limits))
    if is_due:
        keep_budget(connection, user_id, pages_per_day)
        job = NewJob(SUGGESTIONS, {"id": number}, f"name {number}", _requester(user_id), pool)
        connection.execute(_SET_JOB, {"id": number, "job": put(connection, [job])[0]})
    connection.execute(_NOTE_REQUEST, values | {"charged": is_due})
    return is_due


def count_waiting(connection: Connection, user_id: int, pool: Pool) -> int:
    """Return how many of a person's searches are queued or running in a pool."""
    values = {"pool": pool.value, "requester": _requester(user_id)}
    return int(connection.execute(_WAITING, values).scalar_one())


class SuggestionRequests:
    """Searches by name for people who wait for the answer."""

    def __init__(self, engine: Engine, publisher: Publisher, *, window: int) -> None:
        self._engine = engine
        self._publisher = publisher
        self._window = window

    def request(self, typed: str, user_id: int, *, pages_per_day: int | None) -> None:
        """Have the archive asked now for each spelling that is not under way or a day old at most.

        Raises: InvalidName, BudgetUsed; NotAllowedNow if the person has too many searches waiting.
        """
        texts, requester = sorted(spellings(checked_text(typed))), _requester(user_id)
        with translated(), self._engine.begin() as connection:
            connection.execute(_ONE_BY_ONE, {"user": user_id})
            waiting = count_waiting(connection, user_id, Pool.INTERACTIVE)
            # Under the person's lock, so that their next request counts these as waiting.
            promoted = connection.scalars(_IN_BULK, {"texts": texts}).all()
            for job_id in promoted:
                promote(connection, job_id, requester)
            is_new = False
            for text in texts:
                is_new |= request_suggestions(
                    connection,
                    text,
                    user_id=user_id,
                    pool=Pool.INTERACTIVE,
                    pages_per_day=None if is_new else pages_per_day,
                )
            # Jobs that were queued meanwhile are promoted after the commit, for the lock order.
            late = connection.scalars(_IN_BULK, {"texts": texts}).all()
            if not (is_new or promoted or late):
                return
            if waiting >= SEARCHES_AT_ONCE:
                sentence = _("{} of your searches are waiting for the archive. Please try later.")
                raise NotAllowedNow(sentence.format(waiting))
        for job_id in late:
            with translated(), self._engine.begin() as connection:
                promote(connection, job_id, requester)
        admitted = admit_committed(self._engine, self._window, [*promoted, *late])
        publish_committed(self._publisher, admitted)


def _requester(user_id: int) -> str:
    return f"{SUGGESTIONS}:{user_id}"
