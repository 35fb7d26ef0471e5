"""Queue the jobs that search Google's ad archive for a name.

A user types "oak tents", and the archive *suggests* advertisers and domains with such a name. The
table `suggestions` caches the answer to each text for all users. A text has at most one active
job, which is charged to the user who caused it.

Brand alerts search in the bulk (background) pool. A user who is waiting gets the interactive pool,
and a bulk job that is queued for the same text is *promoted* to that pool.
"""

from collections.abc import Sequence

from sqlalchemy import Connection, Engine

from ppcfetch.checks.billing.user_limits import require_allowance, require_outsiders_left
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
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
    text = search_text(text)
    lock_text = t"""
        INSERT INTO suggestions (text) VALUES ({text})
        ON CONFLICT (text) DO UPDATE SET wanted_at = clock_timestamp()
        RETURNING id
    """
    row_id = run_sql(connection, lock_text).scalar_one()

    needs_job = _needs_job(connection, text, pool, max_age_s)
    if needs_job:
        require_allowance(connection, user_id, pages_per_day)
        job = NewJob(SUGGESTIONS, {"id": row_id}, f"name {row_id}", _requester(user_id), pool)
        job_id = enqueue_jobs(connection, [job])[0]
        run_sql(connection, t"UPDATE suggestions SET job_id = {job_id} WHERE id = {row_id}")

    record_request = t"""
        INSERT INTO suggestion_requests (user_id, text, charged)
        SELECT {user_id}, CAST({text} AS text), {needs_job}
        -- A request that caused a job is always recorded; a free request at most once a day.
        WHERE {needs_job} OR NOT EXISTS (
            SELECT FROM suggestion_requests
            WHERE user_id = {user_id}
                AND text = CAST({text} AS text)
                AND asked_at > statement_timestamp() - interval '1 day'
        )
    """
    run_sql(connection, record_request)
    return needs_job


def _needs_job(connection: Connection, text: str, pool: Pool, max_age_s: float) -> bool:
    """Return whether the archive must be asked for a text that has a row in `suggestions`."""
    fresh_since = t"clock_timestamp() - {max_age_s} * interval '1 second'"
    query = t"""
        SELECT jobs.state IN ('queued', 'running') AS has_active_job,
            suggestions.read_at > {fresh_since} AS is_fresh,
            jobs.state <> 'done' AND jobs.created_at > {fresh_since} AS has_failed_recently
        FROM suggestions LEFT JOIN jobs ON jobs.id = suggestions.job_id
        WHERE suggestions.text = {text}
    """
    search = run_sql(connection, query).one()
    if search.has_active_job or search.is_fresh:
        return False
    # Background work waits after a failed search, whereas a user may try again at once.
    return not (pool is Pool.BULK and search.has_failed_recently)


def count_waiting(connection: Connection, user_id: int, pool: Pool) -> int:
    """Return how many of a user's searches are queued or running in a pool."""
    query = t"""
        SELECT count(*) FROM jobs
        WHERE pool = {pool.value}
            AND requester = {_requester(user_id)}
            AND state IN ('queued', 'running')
    """
    return int(run_sql(connection, query).scalar_one())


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
            lock_key = t"hashtextextended('ppcfetch.suggestions', {user_id})"
            run_sql(connection, t"SELECT pg_advisory_xact_lock({lock_key})")
            waiting_count = count_waiting(connection, user_id, Pool.INTERACTIVE)

            # Promote under the user's lock, so that their next request counts these jobs.
            promoted_jobs = _queued_bulk_jobs(connection, texts)
            for job_id in promoted_jobs:
                promote(connection, job_id, requester)

            has_new_job = _request_spellings(connection, texts, user_id, pages_per_day)

            # Another process may have queued a bulk job before we locked its text. Locking that
            # job now would reverse the order of locks, so it is promoted after the commit.
            jobs_to_promote = _queued_bulk_jobs(connection, texts)

            # A search that adds no interactive work is never refused, so the limits come last.
            if not (has_new_job or promoted_jobs or jobs_to_promote):
                return
            # An error rolls back the promotions and the new jobs.
            require_outsiders_left(connection, user_id, pages_per_day)
            if waiting_count >= MAX_WAITING_SEARCHES:
                sentence = _("{} of your searches are waiting for the archive. Please try later.")
                raise NotAllowedNow(sentence.format(waiting_count))

        for job_id in jobs_to_promote:
            with translate_db_errors(), self._engine.begin() as connection:
                promote(connection, job_id, requester)

        # Let the next queued jobs start, and publish them to the workers.
        all_promoted = [*promoted_jobs, *jobs_to_promote]
        admitted = admit_committed(self._engine, self._admission_window, all_promoted)
        publish_committed(self._publisher, admitted)


def _request_spellings(
    connection: Connection, texts: Sequence[str], user_id: int, pages_per_day: int | None
) -> bool:
    """Request each text in the interactive pool; return whether any job was queued."""
    has_new_job = False
    for text in texts:
        is_queued = request_suggestions(
            connection, text, user_id=user_id, pool=Pool.INTERACTIVE, pages_per_day=pages_per_day
        )
        if is_queued:
            has_new_job = True
            # Only the first new job tests the allowance, so that all spellings run or none does.
            pages_per_day = None
    return has_new_job


def _queued_bulk_jobs(connection: Connection, texts: list[str]) -> Sequence[int]:
    query = t"""
        SELECT jobs.id FROM suggestions JOIN jobs ON jobs.id = suggestions.job_id
        WHERE suggestions.text = ANY(CAST({texts} AS text[]))
            AND jobs.pool = 'bulk'
            AND jobs.state = 'queued'
        ORDER BY jobs.id
    """
    return run_sql(connection, query).scalars().all()


def _requester(user_id: int) -> str:
    return f"{SUGGESTIONS}:{user_id}"
