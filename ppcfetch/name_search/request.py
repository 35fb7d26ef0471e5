"""Queue jobs that search Google's ad archive for advertisers and domains with a given name.

Results are cached for all users. Each search text has at most one active job, charged to the user
who caused it. Brand alerts search in the bulk (background) pool. A user who is waiting gets the
interactive pool, and a matching bulk job is *promoted* to that pool.
"""

from sqlalchemy import Connection, Engine
from sqlalchemy import text as sql

from ppcfetch.checks.billing.user_limits import require_allowance
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.name_search.results import (
    FRESH_SECONDS,
    search_text,
    spellings,
    validate_search_text,
)
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.ports import Publisher
from ppcfetch.queue.postgres.admission import admit_committed
from ppcfetch.queue.postgres.kinds import enqueue_jobs, promote

SUGGESTIONS = "suggestions"
"""The job kind. A job refers to its search text by ID, so that logs and job pages never show it."""
MAX_WAITING_SEARCHES = 5
"""With this many interactive requests waiting, a user's next search is refused."""

_LOCK_TEXT = sql("""
INSERT INTO suggestions (text) VALUES (:text)
ON CONFLICT (text) DO UPDATE SET wanted_at = clock_timestamp()
RETURNING id
""")

_SELECT_NEEDS_JOB = sql("""
SELECT NOT coalesce(
    jobs.state IN ('queued', 'running')
    -- A fresh result needs no job. Only the bulk pool also waits after a failed search.
    OR greatest(read_at, CASE WHEN :is_bulk AND jobs.state <> 'done' THEN jobs.created_at END)
        > clock_timestamp() - :max_age * interval '1 second',
    false
)
FROM suggestions LEFT JOIN jobs ON jobs.id = job_id WHERE text = :text
""")

_SET_JOB = sql("UPDATE suggestions SET job_id = :job WHERE id = :id")

# A request that caused a job is always recorded; a free one at most once a day.
_RECORD_REQUEST = sql("""
INSERT INTO suggestion_requests (user_id, text, charged)
SELECT :user, CAST(:text AS text), :charged
WHERE :charged OR NOT EXISTS (
    SELECT FROM suggestion_requests WHERE user_id = :user AND text = CAST(:text AS text)
        AND asked_at > statement_timestamp() - interval '1 day'
)
""")

_LOCK_USER = sql("SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.suggestions', :user))")

_SELECT_BULK_JOBS = sql("""
SELECT jobs.id FROM suggestions JOIN jobs ON jobs.id = job_id
WHERE text = ANY(CAST(:texts AS text[])) AND pool = 'bulk' AND state = 'queued' ORDER BY jobs.id
""")

_COUNT_ACTIVE_JOBS = sql("""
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
    """Queue a job unless one is active or the cache is fresh; return whether a job was queued.

    A job counts as one page of the user's daily allowance. A worker's next maintenance sweep
    publishes it. The text stays locked until the commit, so request several texts in sorted order.
    Raises: BudgetUsed, only if `pages_per_day` is given.
    """
    parameters = {"text": search_text(text), "user": user_id}
    row_id = connection.execute(_LOCK_TEXT, parameters).scalar_one()
    limits = {"is_bulk": pool is Pool.BULK, "max_age": max_age_s}
    needs_job = bool(connection.scalar(_SELECT_NEEDS_JOB, parameters | limits))
    if needs_job:
        require_allowance(connection, user_id, pages_per_day)
        job = NewJob(SUGGESTIONS, {"id": row_id}, f"name {row_id}", _requester(user_id), pool)
        connection.execute(_SET_JOB, {"id": row_id, "job": enqueue_jobs(connection, [job])[0]})
    connection.execute(_RECORD_REQUEST, parameters | {"charged": needs_job})
    return needs_job


def count_waiting(connection: Connection, user_id: int, pool: Pool) -> int:
    """Return how many of a user's searches are queued or running in a pool."""
    parameters = {"pool": pool.value, "requester": _requester(user_id)}
    return int(connection.execute(_COUNT_ACTIVE_JOBS, parameters).scalar_one())


class SuggestionRequests:
    """Starts interactive name searches for the site and the API."""

    def __init__(self, engine: Engine, publisher: Publisher, *, window: int) -> None:
        self._engine = engine
        self._publisher = publisher
        self._admission_window = window

    def request(self, typed: str, user_id: int, *, pages_per_day: int | None) -> None:
        """Search now for each spelling of a name that is neither in progress nor freshly cached.

        Raises: InvalidName, BudgetUsed; NotAllowedNow if the user has too many searches waiting.
        """
        texts = sorted(spellings(validate_search_text(typed)))
        requester = _requester(user_id)
        with translate_db_errors(), self._engine.begin() as connection:
            connection.execute(_LOCK_USER, {"user": user_id})
            waiting_count = count_waiting(connection, user_id, Pool.INTERACTIVE)
            # Promote under the user's lock, so that their next request counts these jobs.
            promoted = connection.scalars(_SELECT_BULK_JOBS, {"texts": texts}).all()
            for job_id in promoted:
                promote(connection, job_id, requester)
            # Only the first new job tests the allowance, so that all spellings run or none does.
            has_new_job = False
            for text in texts:
                has_new_job |= request_suggestions(
                    connection,
                    text,
                    user_id=user_id,
                    pool=Pool.INTERACTIVE,
                    pages_per_day=None if has_new_job else pages_per_day,
                )
            # Jobs queued in the meantime are promoted after the commit, to keep the lock order.
            late_jobs = connection.scalars(_SELECT_BULK_JOBS, {"texts": texts}).all()
            if not (has_new_job or promoted or late_jobs):
                return
            if waiting_count >= MAX_WAITING_SEARCHES:
                sentence = _("{} of your searches are waiting for the archive. Please try later.")
                raise NotAllowedNow(sentence.format(waiting_count))
        for job_id in late_jobs:
            with translate_db_errors(), self._engine.begin() as connection:
                promote(connection, job_id, requester)
        # Let the next queued jobs start, and publish them to the workers.
        admitted = admit_committed(self._engine, self._admission_window, [*promoted, *late_jobs])
        publish_committed(self._publisher, admitted)


def _requester(user_id: int) -> str:
    return f"{SUGGESTIONS}:{user_id}"
