"""Queue the jobs that download ad previews, placements, ad details and advertiser profiles.

Workers call `queue_content` after a check, and the site uses `ContentRequests` for users who view
ads. A preview has an ad's text and picture; a placement is a country or platform. In the functions,
`window` and `previews` limit the ads read automatically per domain, `slots` limits concurrent
background preview jobs, and `person` is a user ID.

The job queue serves requesters round-robin. These jobs have separate requesters, such as
`previews:7`, so they alternate with the same user's checks.
"""

from collections.abc import Iterable, Sequence
from itertools import islice
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.ad_content.placements import max_search_pages, unknown_placements
from ppcfetch.ad_content.preview_queue import PREVIEW_SLOTS, enqueue_domain, take_next_domains
from ppcfetch.ad_content.window import (
    AdKey,
    PendingPreviews,
    Priority,
    mark_opened,
    pending_previews,
    request_deleted_pictures,
    transcribe_first,
    unread_among,
)
from ppcfetch.archive.only_country import allowed_placements
from ppcfetch.archive.postgres.country import read_only_country
from ppcfetch.catalogue.pages.ad import details_failure_sql
from ppcfetch.checks.billing.price import with_margin
from ppcfetch.checks.billing.user_limits import (
    ALLOWANCE_RESERVED,
    BudgetUsed,
    checks_left,
    require_allowance,
)
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.formatting import plural
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.job import Job, NewJob
from ppcfetch.queue.ports import Publisher
from ppcfetch.queue.postgres.admission import admit_committed
from ppcfetch.queue.postgres.kinds import enqueue_jobs, promote

PREVIEWS = "previews"
"""The kind of job that reads the previews of a domain's ads."""
COUNTRIES = "countries"
"""The kind of job that finds out in which countries and on which platforms ads are shown."""
DETAILS = "details"
"""The kind of job that reads what the archive's own page of an ad says."""
PROFILE = "profile"
"""The kind of job that reads what the archive says about an advertiser's account."""

MAX_JOBS_PER_USER = 10
"""How many active jobs of these kinds a user may have in each pool, interactive or bulk."""
MAX_OPENED_ADS = 100
"""The maximum number of ads that one request can prioritise."""
MAX_DETAILS_ADS = 200
"""The maximum number of ads in one request for details."""

_BATCH_JOB_PREFIX = "ads of "
"""A batch job reads many ads' details, with the kind `COUNTRIES` and the subject "ads of AR…"."""


def pending_details_sql(advertiser_id: str) -> Template:
    """Select the ads of all active single-ad details jobs, and of an advertiser's batch jobs."""
    # Here and below, the redundant `kind <> 'walk'` lets Postgres use a partial index on `jobs`.
    return t"""
        SELECT subject FROM jobs
        WHERE kind = 'details' AND state IN ('queued', 'running') AND kind <> 'walk'
        UNION ALL
        SELECT jsonb_array_elements_text(task -> 'creatives') FROM jobs
        WHERE kind = 'countries'
            AND subject = {_BATCH_JOB_PREFIX:literal} || CAST({advertiser_id} AS text)
            AND state IN ('queued', 'running') AND kind <> 'walk'
    """


def failed_details_sql(advertiser_id: str) -> Template:
    """Select an advertiser's ads whose details a batch job failed to get in the last hour."""
    return t"""
        SELECT jsonb_array_elements_text(checkpoint -> 'skipped') FROM jobs
        WHERE kind = 'countries'
            AND subject = {_BATCH_JOB_PREFIX:literal} || CAST({advertiser_id} AS text)
            AND state = 'done' AND finished_at > now() - interval '1 hour'
    """


def queue_previews(
    connection: Connection,
    domain: str,
    window: int,
    *,
    requester: str = PREVIEWS,
    pool: Pool = Pool.BULK,
) -> int | None:
    """Return the ID of a preview job that skips the waiting domains; None if nothing is due."""
    if not _requeue_domain(connection, domain, window).due:
        return None
    return _enqueue_once(connection, NewJob(PREVIEWS, {"domain": domain}, domain, requester, pool))


def queue_next_domains(connection: Connection, slots: int = PREVIEW_SLOTS) -> int:
    """Create jobs for the next domains in the preview queue; return how many were taken."""
    domains = take_next_domains(connection, slots)
    for domain in domains:
        # If the lock is taken, its holder is about to requeue the domain anyway.
        try_lock = t"SELECT pg_try_advisory_xact_lock({_lock_key_sql(PREVIEWS, domain)})"
        if run_sql(connection, try_lock).scalar():
            job = NewJob(PREVIEWS, {"domain": domain}, domain, PREVIEWS, Pool.BULK)
            _enqueue_once(connection, job)
    return len(domains)


def fill_preview_slots(database: Engine, slots: int = PREVIEW_SLOTS) -> int:
    """Fill preview slots that an upgrade or a postponed job left free. Called periodically."""
    with translate_db_errors(), database.begin() as connection:
        return queue_next_domains(connection, slots)


def queue_successors(connection: Connection, job: Job, *, window: int, slots: int) -> None:
    """Queue the successors of an ending preview job: for opened ads, and for the next domain."""
    domain = job.task["domain"]
    due = _requeue_domain(connection, domain, window).due
    if due and due[0].priority is Priority.OPENED:
        requester_query = t"SELECT requester FROM jobs WHERE id = {job.id}"
        requester = run_sql(connection, requester_query).scalar_one()
        _enqueue_once(connection, NewJob(PREVIEWS, job.task, domain, requester, Pool.INTERACTIVE))
    queue_next_domains(connection, slots)


def queue_countries(
    connection: Connection, domain: str, window: int, placements: Sequence[str] = ()
) -> None:
    """Queue a job that finds out where a domain's active ads are shown, unless that is known.

    `placements` are searched automatically. If empty, a result for any country is enough.
    """
    if not unknown_placements(connection, domain, placements, window, only_active=True):
        return
    # An active job without placements is automatic, and already does this work.
    if any(not active.placements for active in _lock_placement_jobs(connection, domain)):
        return
    requester = _background_requester(COUNTRIES, _last_check_user(connection, domain))
    limit = with_margin(len(placements) * max_search_pages(window))
    job = NewJob(COUNTRIES, {"domain": domain}, domain, requester, Pool.BULK, max_searches=limit)
    enqueue_jobs(connection, [job])


def queue_profile(connection: Connection, advertiser_id: str, person: int | None = None) -> None:
    """Queue a job that reads a known advertiser's profile, unless that is recent."""
    # `IS NOT true` also covers a profile that was never read, whose `profile_at` is NULL.
    needs_profile = t"""
        SELECT (profile_at > clock_timestamp() - interval '30 days') IS NOT true
        FROM advertisers WHERE advertiser_id = {advertiser_id}
    """
    if run_sql(connection, needs_profile).scalar():
        task = {"advertiser": advertiser_id}
        requester = _background_requester(PROFILE, person)
        _enqueue_once(connection, NewJob(PROFILE, task, advertiser_id, requester, Pool.BULK))


def queue_content(
    connection: Connection,
    domain: str,
    *,
    previews: int,
    with_countries: bool,
    placements: Sequence[str] = (),
) -> None:
    """Queue the preview, placement and profile jobs that a domain needs after a check."""
    if _requeue_domain(connection, domain, previews).due:
        queue_next_domains(connection)
    advertiser_id = DomainName(domain).advertiser_id
    if placements:
        placements = allowed_placements(read_only_country(connection), placements)
    needs_searches = with_countries or placements or advertiser_id
    is_partly_read = t"SELECT partly_read_at IS NOT NULL FROM domains WHERE domain = {domain}"
    if needs_searches and run_sql(connection, is_partly_read).scalar():
        return  # Previews are free, but the rest costs searches that nobody has agreed to.
    if with_countries or placements:
        queue_countries(connection, domain, previews, placements)
    if advertiser_id:
        queue_profile(connection, advertiser_id, _last_check_user(connection, domain))


class ContentRequests:
    """Queues downloads for signed-in users. Methods return immediately; workers do the work."""

    def __init__(self, engine: Engine, publisher: Publisher, *, previews: int, window: int) -> None:
        """Prepare requests.

        Args:
            previews: how many ads of a domain have their previews read automatically.
            window: how many jobs of a pool are kept ready in its Redis stream.
        """
        self._engine = engine
        self._publisher = publisher
        self._preview_limit = previews
        self._stream_window = window

    def request_previews(self, domain: DomainName, person: int) -> bool:
        """Prioritise the previews of a domain's newest ads, for a user who opened its page.

        Return whether a job is reading them; False means that nothing is left to read.
        Raises: NotAllowedNow if the user has too many active requests.
        """
        with translate_db_errors(), self._engine.begin() as connection:
            job_id = _active_job(connection, PREVIEWS, domain.name)
            if job_id is None:
                _enforce_job_limit(connection, person)
                request_deleted_pictures(connection, domain.name)
                job_id = self._queue_previews(connection, domain, person)
        return self._promote(job_id, person)

    def request_ads(self, domain: DomainName, ads: Iterable[AdKey], person: int) -> bool:
        """Give top priority to the ads that a user has opened, however old they are.

        Deleted pictures are requested again. Unknown ads, and ads beyond `MAX_OPENED_ADS`, are
        ignored. Return whether any preview is being requested.
        Raises: NotAllowedNow if the user has too many active requests.
        """
        # The IDs come from the user, and Postgres rejects text with a NUL character.
        keys = {ad for ad in islice(ads, MAX_OPENED_ADS) if "\0" not in "".join(ad)}
        with translate_db_errors(), self._engine.begin() as connection:
            transcribe_first(connection, domain.name, keys)
        with translate_db_errors(), self._engine.begin() as connection:
            unread = unread_among(connection, domain.name, keys)
            if not unread:
                return False
            if _active_job(connection, PREVIEWS, domain.name) is None:
                _enforce_job_limit(connection, person)
            mark_opened(connection, domain.name, unread)
            job_id = self._queue_previews(connection, domain, person)
        return self._promote(job_id, person)

    def request_details(
        self, advertiser_id: str, creative_id: str, person: int, *, pool: Pool = Pool.INTERACTIVE
    ) -> bool:
        """Queue the download of an ad's details: countries, variants and audience.

        Return whether a job is reading them; False if they were read within the last day, or failed
        within the last hour.
        Raises: NotFound; NotAllowedNow if the user has too many active requests.
        """
        task = {"advertiser": advertiser_id, "creative": creative_id}
        with translate_db_errors(), self._engine.begin() as connection:
            # False if the ad's details have just failed or are under a day old. No row if the ad is
            # unknown.
            needs_details = t"""
                SELECT NOT EXISTS ({details_failure_sql(creative_id)}) AND NOT EXISTS (
                    SELECT FROM ad_details
                    WHERE advertiser_id = {advertiser_id} AND creative_id = {creative_id}
                        AND read_at > clock_timestamp() - interval '1 day'
                ) FROM ads WHERE advertiser_id = {advertiser_id} AND creative_id = {creative_id}
                LIMIT 1
            """
            needed = run_sql(connection, needs_details).scalar()
            if needed is None:
                raise NotFound(f"there is no ad {creative_id} of advertiser {advertiser_id} here")
            is_awaited = pool is Pool.INTERACTIVE
            job_id = _active_job(connection, DETAILS, creative_id) if is_awaited else None
            if job_id is None and needed:
                _enforce_job_limit(connection, person, pool)
                job = NewJob(DETAILS, task, creative_id, _requester(person), pool)
                job_id = _enqueue_once(connection, job)
                queue_profile(connection, advertiser_id, person)
        return self._promote(job_id, person) if is_awaited else self._publish(job_id)

    def request_many_details(
        self,
        advertiser_id: str,
        creative_ids: Iterable[str],
        person: int,
        *,
        pages_per_day: int | None = None,
    ) -> bool:
        """Queue one background job for the details of several ads of an advertiser.

        Each ad costs one page of the user's allowance. Ads beyond the allowance or
        `MAX_DETAILS_ADS`, and ads in progress, are skipped. Return whether any ad was queued.
        Raises: BudgetUsed; NotAllowedNow if the user has too many active requests.
        """
        subject, requester = f"{_BATCH_JOB_PREFIX}{advertiser_id}", _requester(person)
        with translate_db_errors(), self._engine.begin() as connection:
            for lock in (requester, subject):
                _lock_subject(connection, COUNTRIES, lock)
            pending = set(run_sql(connection, pending_details_sql(advertiser_id)).scalars())
            ad_ids = [ad_id for ad_id in creative_ids if ad_id not in pending][:MAX_DETAILS_ADS]
            if not ad_ids:
                return False
            _enforce_job_limit(connection, person, Pool.BULK)
            ad_ids = ad_ids[: _pages_left(connection, person, pages_per_day)]
            task = {"domain": advertiser_id, "creatives": ad_ids, "person": person}
            limit = with_margin(len(ad_ids))
            job = NewJob(COUNTRIES, task, subject, requester, Pool.BULK, max_searches=limit)
            [job_id] = enqueue_jobs(connection, [job])
            queue_profile(connection, advertiser_id, person)
        return self._publish(job_id)

    def request_placements(
        self,
        domain: DomainName,
        placements: Sequence[str],
        ads: int,
        person: int,
        *,
        pages_per_day: int | None = None,
    ) -> bool:
        """Queue searches for a domain's `ads` most recently shown ads in these placements.

        Each page counts against the user's allowance. Placements that are known or in progress cost
        nothing. Return whether any is being searched; False means that all are known.
        Raises: BudgetUsed; NotAllowedNow if the user has too many active requests.
        """
        with translate_db_errors(), self._engine.begin() as connection:
            jobs = _lock_placement_jobs(connection, domain.name)
            # A placement is in progress only if its job covers at least as many ads as requested.
            pending = {code for job in jobs if (job.ads or 0) >= ads for code in job.placements}
            unknown = unknown_placements(connection, domain.name, placements, ads, again=True)
            to_search = [placement for placement in unknown if placement not in pending]
            if not to_search:
                return bool(unknown)
            _enforce_job_limit(connection, person, Pool.BULK)
            require_allowance(connection, person, pages_per_day)
            task = {"domain": domain.name, "placements": to_search, "ads": ads, "person": person}
            requester, limit = _requester(person), len(to_search) * max_search_pages(ads)
            job = NewJob(COUNTRIES, task, domain.name, requester, Pool.BULK, max_searches=limit)
            [job_id] = enqueue_jobs(connection, [job])
        return self._publish(job_id)

    def _queue_previews(
        self, connection: Connection, domain: DomainName, person: int
    ) -> int | None:
        requester = _requester(person)
        return queue_previews(
            connection, domain.name, self._preview_limit, requester=requester, pool=Pool.INTERACTIVE
        )

    def _promote(self, job_id: int | None, person: int) -> bool:
        """Move a job to the front for a user who is waiting for it, and publish it.

        This follows the commit of the request, which may have waited for a lock and then found a
        background job that was queued meanwhile.
        """
        if job_id is not None:
            with translate_db_errors(), self._engine.begin() as connection:
                promote(connection, job_id, _requester(person))
        return self._publish(job_id)

    def _publish(self, job_id: int | None) -> bool:
        """Publish a job if its turn has come, and return whether there is a job.

        If publishing fails, the workers' periodic sweep publishes the job later.
        """
        if job_id is None:
            return False
        publish_committed(
            self._publisher, admit_committed(self._engine, self._stream_window, [job_id])
        )
        return True


def _lock_subject(connection: Connection, kind: str, subject: str) -> None:
    """Prevent duplicate jobs: lock from looking for an active job until a new one commits."""
    run_sql(connection, t"SELECT pg_advisory_xact_lock({_lock_key_sql(kind, subject)})")


def _lock_key_sql(kind: str, subject: str) -> Template:
    return t"""
        hashtextextended('ppcfetch.' || CAST({kind} AS text) || ' ' || CAST({subject} AS text), 0)
    """


def _requeue_domain(connection: Connection, domain: str, window: int) -> PendingPreviews:
    """Return a domain's pending previews, and update its entry in the preview queue."""
    _lock_subject(connection, PREVIEWS, domain)
    pending = pending_previews(connection, domain, window)
    enqueue_domain(connection, domain, pending)
    return pending


def _lock_placement_jobs(connection: Connection, domain: str) -> Sequence[Row[Any]]:
    """Return a domain's active placement jobs, and block new ones until the commit."""
    _lock_subject(connection, COUNTRIES, domain)
    # `placements` and `ads` are NULL for an automatic job.
    placement_jobs_query = t"""
        SELECT task -> 'placements' AS placements, task -> 'ads' AS ads FROM jobs
        WHERE kind = 'countries' AND subject = {domain} AND state IN ('queued', 'running')
            AND kind <> 'walk'
    """
    return run_sql(connection, placement_jobs_query).all()


def _pages_left(connection: Connection, person: int, daily_limit: int | None) -> int | None:
    """Return the user's remaining pages that no job has reserved, or None if unlimited.

    Raises: BudgetUsed.
    """
    require_allowance(connection, person, daily_limit)
    remaining = checks_left(connection, person, daily_limit)
    if remaining is None:
        return None
    # Counts the pages that a user's jobs still need. The daily allowance has already been charged
    # for the pages read, and for at least one per job.
    count_reserved_pages = t"""
        SELECT coalesce(
            sum(jsonb_array_length(task -> 'creatives') - CAST(greatest(pages, 1) AS int)), 0
        )
        FROM jobs
        WHERE pool = 'bulk' AND requester = {_requester(person)} AND state IN ('queued', 'running')
    """
    reserved: int = run_sql(connection, count_reserved_pages).scalar_one()
    if remaining <= reserved:
        raise BudgetUsed(ALLOWANCE_RESERVED)
    return remaining - reserved


def _requester(person: int) -> str:
    """Return the queue requester for a user's content jobs, distinct from that of checks."""
    return f"{PREVIEWS}:{person}"


def _background_requester(kind: str, person: int | None) -> str:
    """Return the queue requester for a follow-up job; `person` is None after a command."""
    return kind if person is None else f"{kind}:{person}"


def _last_check_user(connection: Connection, domain: str) -> int | None:
    """Return who requested the latest check of a domain."""
    last_check_user_query = t"""
        SELECT asked_by FROM fetches WHERE domain = {domain} ORDER BY id DESC LIMIT 1
    """
    person: int | None = run_sql(connection, last_check_user_query).scalar()
    return person


def _active_job(connection: Connection, kind: str, subject: str) -> int | None:
    active_job_query = t"""
        SELECT id FROM jobs
        WHERE kind = {kind} AND subject = {subject} AND state IN ('queued', 'running')
            AND kind <> 'walk'
    """
    job_id: int | None = run_sql(connection, active_job_query).scalar()
    return job_id


def _enqueue_once(connection: Connection, job: NewJob) -> int:
    """Return the active job of this kind for the same subject; queue this one if there is none."""
    _lock_subject(connection, job.kind, job.subject)
    active = _active_job(connection, job.kind, job.subject)
    return enqueue_jobs(connection, [job])[0] if active is None else active


def _enforce_job_limit(connection: Connection, person: int, pool: Pool = Pool.INTERACTIVE) -> None:
    requester = _requester(person)
    count_user_jobs = t"""
        SELECT count(*) FROM jobs
        WHERE pool = {pool} AND requester = {requester} AND state IN ('queued', 'running')
    """
    job_count = run_sql(connection, count_user_jobs).scalar() or 0
    if job_count >= MAX_JOBS_PER_USER:
        raise NotAllowedNow(
            plural(
                job_count,
                "{} of your requests is still being worked on. Please try again in a minute.",
                "{} of your requests are still being worked on. Please try again in a minute.",
            )
        )
