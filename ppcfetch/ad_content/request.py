"""Queue the jobs that download what ads say and where they are shown.

A check lists a domain's ads without their content. After the check, a worker calls `queue_content`
to have the content downloaded in the background. When a user opens the domain's page or one of its
ads, the site calls `ContentRequests` to have the content that the user is waiting for read first.

A preview has an ad's text and picture, and a placement is a country or platform. `preview_limit` is
how many ads of a domain are read automatically, and `slots` is how many background preview jobs may
run at once. `job_guards` prevents duplicate jobs and enforces each user's limits.
"""

from collections.abc import Iterable, Sequence
from itertools import islice
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.ad_content.job_guards import (
    IS_ACTIVE_JOB,
    enforce_job_limit,
    enqueue_once,
    find_active_job,
    lock_subject,
    require_pages,
    try_lock_subject,
    user_requester,
)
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
from ppcfetch.checks.billing.user_limits import require_allowance, require_outsiders_left
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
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

MAX_OPENED_ADS = 100
"""The maximum number of ads that one request can prioritise."""
MAX_DETAILS_ADS = 200
"""The maximum number of ads in one request for details."""

_BATCH_JOB_PREFIX = "ads of "
"""Begins the subject of a batch job, which reads the details of many ads: "ads of AR…".

Such a job has the kind `COUNTRIES`, and its task's key `domain` holds the advertiser's ID.
"""


def pending_details_sql(advertiser_id: str) -> Template:
    """Select the ads of all active single-ad details jobs, and of an advertiser's batch jobs."""
    return t"""
        SELECT subject FROM jobs
        WHERE kind = 'details' AND {IS_ACTIVE_JOB}
        UNION ALL
        SELECT jsonb_array_elements_text(task -> 'creatives') FROM jobs
        WHERE kind = 'countries'
            AND subject = {_BATCH_JOB_PREFIX:literal} || CAST({advertiser_id} AS text)
            AND {IS_ACTIVE_JOB}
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
    preview_limit: int,
    *,
    requester: str = PREVIEWS,
    pool: Pool = Pool.BULK,
) -> int | None:
    """Queue a preview job at once, ahead of the domains that wait in the preview queue.

    Return the job's ID, or None if no preview is due.
    """
    pending = _requeue_domain(connection, domain, preview_limit)
    if not pending.due:
        return None
    return enqueue_once(connection, NewJob(PREVIEWS, {"domain": domain}, domain, requester, pool))


def queue_next_domains(connection: Connection, slots: int = PREVIEW_SLOTS) -> int:
    """Create jobs for the next domains in the preview queue; return how many were taken."""
    domains = take_next_domains(connection, slots)
    for domain in domains:
        # If the lock is taken, its holder is about to requeue the domain anyway.
        if try_lock_subject(connection, PREVIEWS, domain):
            job = NewJob(PREVIEWS, {"domain": domain}, domain, PREVIEWS, Pool.BULK)
            enqueue_once(connection, job)
    return len(domains)


def fill_preview_slots(database: Engine, slots: int = PREVIEW_SLOTS) -> int:
    """Fill preview slots that an upgrade or a postponed job left free. Called periodically."""
    with translate_db_errors(), database.begin() as connection:
        return queue_next_domains(connection, slots)


def queue_successors(connection: Connection, job: Job, *, preview_limit: int, slots: int) -> None:
    """Queue the successors of an ending preview job: for opened ads, and for the next domain."""
    domain = job.task["domain"]
    due = _requeue_domain(connection, domain, preview_limit).due
    if due and due[0].priority is Priority.OPENED:
        requester_query = t"SELECT requester FROM jobs WHERE id = {job.id}"
        requester = run_sql(connection, requester_query).scalar_one()
        enqueue_once(connection, NewJob(PREVIEWS, job.task, domain, requester, Pool.INTERACTIVE))
    queue_next_domains(connection, slots)


def queue_countries(
    connection: Connection, domain: str, preview_limit: int, placements: Sequence[str] = ()
) -> None:
    """Queue a job that finds out where a domain's active ads are shown, unless that is known.

    `placements` are searched automatically. If empty, a result for any country is enough.
    """
    if not unknown_placements(connection, domain, placements, preview_limit, only_active=True):
        return
    for active_job in _lock_placement_jobs(connection, domain):
        is_automatic = not active_job.placements  # Only a user's request names placements.
        if is_automatic:
            return  # That job already does this work.
    requester = _background_requester(COUNTRIES, _last_check_user(connection, domain))
    limit = with_margin(len(placements) * max_search_pages(preview_limit))
    job = NewJob(COUNTRIES, {"domain": domain}, domain, requester, Pool.BULK, max_searches=limit)
    enqueue_jobs(connection, [job])


def queue_profile(connection: Connection, advertiser_id: str, user_id: int | None = None) -> None:
    """Queue a job that reads a known advertiser's profile, unless that is recent."""
    # `IS NOT true` also covers a profile that was never read, whose `profile_at` is NULL.
    needs_profile = t"""
        SELECT (profile_at > clock_timestamp() - interval '30 days') IS NOT true
        FROM advertisers WHERE advertiser_id = {advertiser_id}
    """
    if run_sql(connection, needs_profile).scalar():
        task = {"advertiser": advertiser_id}
        requester = _background_requester(PROFILE, user_id)
        enqueue_once(connection, NewJob(PROFILE, task, advertiser_id, requester, Pool.BULK))


def queue_content(
    connection: Connection,
    domain: str,
    *,
    previews: int,
    with_countries: bool,
    placements: Sequence[str] = (),
) -> None:
    """Queue the preview, placement and profile jobs that a domain needs after a check.

    `previews` is the preview limit. `placements` are the countries and platforms to search.
    """
    pending = _requeue_domain(connection, domain, previews)
    if pending.due:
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

    def request_previews(self, domain: DomainName, user_id: int) -> bool:
        """Prioritise the previews of a domain's newest ads, for a user who opened its page.

        Return whether a job is reading them; False means that nothing is left to read.
        Raises: NotAllowedNow if the user has too many active requests.
        """
        with translate_db_errors(), self._engine.begin() as connection:
            job_id = find_active_job(connection, PREVIEWS, domain.name)
            if job_id is None:
                enforce_job_limit(connection, user_id)
                request_deleted_pictures(connection, domain.name)
                job_id = self._queue_previews(connection, domain, user_id)
        if job_id is None:
            return False
        self._promote(job_id, user_id)
        self._publish(job_id)
        return True

    def request_ads(self, domain: DomainName, ads: Iterable[AdKey], user_id: int) -> bool:
        """Give top priority to the ads that a user has opened, however old they are.

        Deleted pictures are requested again. Unknown ads, and ads beyond `MAX_OPENED_ADS`, are
        ignored. Return whether any preview is being requested.
        Raises: NotAllowedNow if the user has too many active requests.
        """
        # The IDs come from the user, and Postgres rejects text with a NUL character.
        keys = set()
        for advertiser_id, creative_id in islice(ads, MAX_OPENED_ADS):
            if "\0" not in advertiser_id and "\0" not in creative_id:
                keys.add((advertiser_id, creative_id))
        with translate_db_errors(), self._engine.begin() as connection:
            transcribe_first(connection, domain.name, keys)
        with translate_db_errors(), self._engine.begin() as connection:
            unread = unread_among(connection, domain.name, keys)
            if not unread:
                return False
            if find_active_job(connection, PREVIEWS, domain.name) is None:
                enforce_job_limit(connection, user_id)
            mark_opened(connection, domain.name, unread)
            job_id = self._queue_previews(connection, domain, user_id)
        if job_id is None:
            return False
        self._promote(job_id, user_id)
        self._publish(job_id)
        return True

    def request_details(
        self,
        advertiser_id: str,
        creative_id: str,
        user_id: int,
        *,
        pool: Pool = Pool.INTERACTIVE,
        pages_per_day: int | None = None,
    ) -> bool:
        """Queue the download of an ad's details: countries, variants and audience.

        Return whether a job is reading them; False if they were read within the last day, or failed
        within the last hour.
        Raises: NotFound, BudgetUsed; NotAllowedNow if the user has too many active requests.
        """
        is_user_waiting = pool is Pool.INTERACTIVE
        with translate_db_errors(), self._engine.begin() as connection:
            needs_details = _needs_details(connection, advertiser_id, creative_id)
            job_id = None
            if is_user_waiting:
                job_id = find_active_job(connection, DETAILS, creative_id)
            if needs_details and job_id is None:
                enforce_job_limit(connection, user_id, pool)
                require_outsiders_left(connection, user_id, pages_per_day)
                task = {"advertiser": advertiser_id, "creative": creative_id}
                job = NewJob(DETAILS, task, creative_id, user_requester(user_id), pool)
                job_id = enqueue_once(connection, job)
                queue_profile(connection, advertiser_id, user_id)
        if job_id is None:
            return False
        if is_user_waiting:
            self._promote(job_id, user_id)
        self._publish(job_id)
        return True

    def request_many_details(
        self,
        advertiser_id: str,
        creative_ids: Iterable[str],
        user_id: int,
        *,
        pages_per_day: int | None = None,
    ) -> bool:
        """Queue one background job for the details of several ads of an advertiser.

        Each ad costs one page of the user's allowance. Ads beyond the allowance or
        `MAX_DETAILS_ADS`, and ads in progress, are skipped. Return whether any ad was queued.
        Raises: BudgetUsed; NotAllowedNow if the user has too many active requests.
        """
        subject = f"{_BATCH_JOB_PREFIX}{advertiser_id}"
        requester = user_requester(user_id)
        with translate_db_errors(), self._engine.begin() as connection:
            lock_subject(connection, COUNTRIES, requester)  # guards the user's allowance
            lock_subject(connection, COUNTRIES, subject)  # guards the advertiser's pending ads
            pending = set(run_sql(connection, pending_details_sql(advertiser_id)).scalars())
            ad_ids = [ad_id for ad_id in creative_ids if ad_id not in pending][:MAX_DETAILS_ADS]
            if not ad_ids:
                return False
            enforce_job_limit(connection, user_id, Pool.BULK)
            pages_left = require_pages(connection, user_id, pages_per_day)
            if pages_left is not None:
                ad_ids = ad_ids[:pages_left]
            task = {"domain": advertiser_id, "creatives": ad_ids, "person": user_id}
            limit = with_margin(len(ad_ids))
            job = NewJob(COUNTRIES, task, subject, requester, Pool.BULK, max_searches=limit)
            [job_id] = enqueue_jobs(connection, [job])
            queue_profile(connection, advertiser_id, user_id)
        self._publish(job_id)
        return True

    def request_placements(
        self,
        domain: DomainName,
        placements: Sequence[str],
        ad_count: int,
        user_id: int,
        *,
        pages_per_day: int | None = None,
    ) -> bool:
        """Queue searches for a domain's `ad_count` most recently shown ads in these placements.

        Each page counts against the user's allowance. Placements that are known or in progress cost
        nothing. Return whether any is being searched; False means that all are known.
        Raises: BudgetUsed; NotAllowedNow if the user has too many active requests.
        """
        with translate_db_errors(), self._engine.begin() as connection:
            pending = set()
            for active_job in _lock_placement_jobs(connection, domain.name):
                # A placement is in progress only if its job covers at least as many ads.
                if (active_job.ads or 0) >= ad_count:
                    pending.update(active_job.placements)
            unknown = unknown_placements(connection, domain.name, placements, ad_count, again=True)
            to_search = [placement for placement in unknown if placement not in pending]
            if not to_search:
                return bool(unknown)  # Any unknown placement is already being searched.
            enforce_job_limit(connection, user_id, Pool.BULK)
            require_outsiders_left(connection, user_id, pages_per_day)
            require_allowance(connection, user_id, pages_per_day)
            task = {
                "domain": domain.name,
                "placements": to_search,
                "ads": ad_count,
                "person": user_id,
            }
            requester = user_requester(user_id)
            limit = len(to_search) * max_search_pages(ad_count)
            job = NewJob(COUNTRIES, task, domain.name, requester, Pool.BULK, max_searches=limit)
            [job_id] = enqueue_jobs(connection, [job])
        self._publish(job_id)
        return True

    def _queue_previews(
        self, connection: Connection, domain: DomainName, user_id: int
    ) -> int | None:
        requester = user_requester(user_id)
        return queue_previews(
            connection, domain.name, self._preview_limit, requester=requester, pool=Pool.INTERACTIVE
        )

    def _promote(self, job_id: int, user_id: int) -> None:
        """Move a job to the front for a user who is waiting for it.

        This follows the commit of the request, which may have waited for a lock and then found a
        background job that was queued meanwhile.
        """
        with translate_db_errors(), self._engine.begin() as connection:
            promote(connection, job_id, user_requester(user_id))

    def _publish(self, job_id: int) -> None:
        """Publish a job if its turn has come. If this fails, the workers' sweep does it later."""
        admitted = admit_committed(self._engine, self._stream_window, [job_id])
        publish_committed(self._publisher, admitted)


def _needs_details(connection: Connection, advertiser_id: str, creative_id: str) -> bool:
    """Return False if an ad's details have just failed or are under a day old. Raises: NotFound."""
    is_this_ad = t"advertiser_id = {advertiser_id} AND creative_id = {creative_id}"
    needs_details_query = t"""
        SELECT NOT EXISTS ({details_failure_sql(creative_id)})
            AND NOT EXISTS (
                SELECT FROM ad_details
                WHERE {is_this_ad} AND read_at > clock_timestamp() - interval '1 day'
            )
        FROM ads
        WHERE {is_this_ad}
        LIMIT 1
    """
    needs_details: bool | None = run_sql(connection, needs_details_query).scalar()
    if needs_details is None:
        raise NotFound(f"there is no ad {creative_id} of advertiser {advertiser_id} here")
    return needs_details


def _requeue_domain(connection: Connection, domain: str, preview_limit: int) -> PendingPreviews:
    """Return a domain's pending previews, and update its entry in the preview queue."""
    lock_subject(connection, PREVIEWS, domain)
    pending = pending_previews(connection, domain, preview_limit)
    enqueue_domain(connection, domain, pending)
    return pending


def _lock_placement_jobs(connection: Connection, domain: str) -> Sequence[Row[Any]]:
    """Return a domain's active placement jobs, and block new ones until the commit."""
    lock_subject(connection, COUNTRIES, domain)
    # `placements` and `ads` are NULL for an automatic job.
    placement_jobs_query = t"""
        SELECT task -> 'placements' AS placements, task -> 'ads' AS ads FROM jobs
        WHERE kind = 'countries' AND subject = {domain} AND {IS_ACTIVE_JOB}
    """
    return run_sql(connection, placement_jobs_query).all()


def _background_requester(kind: str, user_id: int | None) -> str:
    """Return the queue requester for a follow-up job; `user_id` is None after a command."""
    if user_id is None:
        return kind
    return f"{kind}:{user_id}"


def _last_check_user(connection: Connection, domain: str) -> int | None:
    """Return who requested the latest check of a domain."""
    last_check_user_query = t"""
        SELECT asked_by FROM fetches WHERE domain = {domain} ORDER BY id DESC LIMIT 1
    """
    user_id: int | None = run_sql(connection, last_check_user_query).scalar()
    return user_id
