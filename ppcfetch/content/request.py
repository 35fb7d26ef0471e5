"""Ask for what ads say and look like: after each walk, and for people who look at them.

Such jobs have requesters of their own, so they take turns with the same person's checks.
"""

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.archive.only_country import allowed_placements
from ppcfetch.archive.postgres.country import read_only_country
from ppcfetch.catalogue.pages.ad import DETAILS_FAILURE
from ppcfetch.content.line import LANES, join_line, take_next
from ppcfetch.content.placements import most_pages, unknown_placements
from ppcfetch.content.window import (
    AdKey,
    Plan,
    Priority,
    mark_opened,
    plan_reading,
    transcribe_first,
    unread_among,
    want_pictures_again,
)
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.fetching.refresh.postgres.budget import BudgetUsed, checks_left, keep_budget
from ppcfetch.fetching.refresh.price import with_margin
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.job import Job, NewJob
from ppcfetch.queue.ports import Publisher
from ppcfetch.queue.postgres.admission import admit_committed
from ppcfetch.queue.postgres.kinds import promote, put
from ppcfetch.words import _, plural

PREVIEWS = "previews"
"""The kind of job that reads the previews of a domain's ads."""
COUNTRIES = "countries"
"""The kind of job that finds out in which countries and on which platforms ads are shown."""
DETAILS = "details"
"""The kind of job that reads what the archive's own page of an ad says."""
PROFILE = "profile"
"""The kind of job that reads what the archive says about an advertiser's account."""

JOBS_AT_ONCE = 10
"""The most active jobs of these kinds that one person may have in each pool."""
ADS_AT_ONCE = 100
"""The most ads that one request puts first."""
DETAILS_AT_ONCE = 200
"""The most ads of an advertiser whose details one request has read."""

_ADS_OF = "ads of "
"""With an advertiser's ID, the subject of a job of `COUNTRIES` that reads its ads' details."""

BEING_ASKED_ABOUT = f"""
SELECT subject FROM jobs
WHERE kind = 'details' AND state IN ('queued', 'running') AND kind <> 'walk'
UNION ALL
SELECT jsonb_array_elements_text(task -> 'creatives') FROM jobs
WHERE kind = 'countries' AND subject = '{_ADS_OF}' || CAST(:advertiser AS text)
    AND state IN ('queued', 'running') AND kind <> 'walk'
"""  # noqa: S608 -- our own text
"""The ads of `:advertiser` whose details an active job covers."""

ASKED_IN_VAIN = f"""
SELECT jsonb_array_elements_text(checkpoint -> 'skipped') FROM jobs
WHERE kind = 'countries' AND subject = '{_ADS_OF}' || CAST(:advertiser AS text)
    AND state = 'done' AND finished_at > now() - interval '1 hour'
"""  # noqa: S608 -- our own text
"""Those whose details such a job has failed to get within the last hour."""

# From the look for an active job until the new one is committed.
_LOCK = "hashtextextended('ppcfetch.' || CAST(:kind AS text) || ' ' || CAST(:subject AS text), 0)"
_ONE_BY_ONE = text(f"SELECT pg_advisory_xact_lock({_LOCK})")
_UNLESS_BUSY = text(f"SELECT pg_try_advisory_xact_lock({_LOCK})")

_REQUESTER = text("SELECT requester FROM jobs WHERE id = :id")

_CHECKED_FOR = text("SELECT asked_by FROM fetches WHERE domain = :domain ORDER BY id DESC LIMIT 1")

_ACTIVE = text("""
SELECT id FROM jobs
WHERE kind = :kind AND subject = :subject AND state IN ('queued', 'running') AND kind <> 'walk'
""")

_OF_PERSON = text("""
SELECT count(*) FROM jobs
WHERE pool = :pool AND requester = :requester AND state IN ('queued', 'running')
""")

# A job that nobody asked for names no placements.
_BEING_LOOKED_UP = text("""
SELECT task -> 'placements' AS placements, task -> 'ads' AS ads FROM jobs
WHERE kind = 'countries' AND subject = :subject AND state IN ('queued', 'running')
    AND kind <> 'walk'
""")

_NEEDS_DETAILS = text(f"""
SELECT NOT EXISTS ({DETAILS_FAILURE}) AND NOT EXISTS (
    SELECT FROM ad_details WHERE advertiser_id = :advertiser AND creative_id = :creative
        AND read_at > clock_timestamp() - interval '1 day'
) FROM ads WHERE advertiser_id = :advertiser AND creative_id = :creative LIMIT 1
""")  # noqa: S608 -- our own text

_BEING_ASKED_ABOUT = text(BEING_ASKED_ABOUT)

# The budget already counts the pages that a job has read, and at least one.
_PROMISED = text("""
SELECT coalesce(sum(jsonb_array_length(task -> 'creatives') - CAST(greatest(pages, 1) AS int)), 0)
FROM jobs WHERE pool = 'bulk' AND requester = :requester AND state IN ('queued', 'running')
""")

_NEEDS_PROFILE = text("""
SELECT (profile_at > clock_timestamp() - interval '30 days') IS NOT true
FROM advertisers WHERE advertiser_id = :advertiser
""")

_IS_PARTLY_READ = text("SELECT partly_read_at IS NOT NULL FROM domains WHERE domain = :domain")


def queue_previews(
    connection: Connection,
    domain: str,
    window: int,
    *,
    requester: str = PREVIEWS,
    pool: Pool = Pool.BULK,
) -> int | None:
    """Return the job that reads the previews of a domain, out of turn; None if they are read."""
    job = NewJob(PREVIEWS, {"domain": domain}, domain, requester, pool)
    return _put_once(connection, job) if _line_up(connection, domain, window).due else None


def queue_next(connection: Connection, lanes: int = LANES) -> int:
    """Queue jobs for the first domains in line, as far as lanes are free; return how many."""
    domains = take_next(connection, lanes)
    for domain in domains:
        # Whoever has the lock is about to put the domain in line again.
        if connection.scalar(_UNLESS_BUSY, {"kind": PREVIEWS, "subject": domain}):
            _put_once(connection, NewJob(PREVIEWS, {"domain": domain}, domain, PREVIEWS, Pool.BULK))
    return len(domains)


def catch_up(database: Engine, lanes: int = LANES) -> int:
    """Fill the lanes that no job has passed on, as after an upgrade or a rest; for sweeps."""
    with translated(), database.begin() as connection:
        return queue_next(connection, lanes)


def pass_on(connection: Connection, job: Job, *, window: int, lanes: int) -> None:
    """Queue what follows a job that ends: ads that are open, and the next domain in line."""
    domain = job.task["domain"]
    due = _line_up(connection, domain, window).due
    if due and due[0].priority is Priority.OPENED:
        requester = connection.execute(_REQUESTER, {"id": job.id}).scalar_one()
        _put_once(connection, NewJob(PREVIEWS, job.task, domain, requester, Pool.INTERACTIVE))
    queue_next(connection, lanes)


def queue_countries(
    connection: Connection, domain: str, window: int, placements: Sequence[str] = ()
) -> None:
    """Queue a job that finds out where a domain's active ads are shown, unless that is known.

    `placements` are those that workers look up unasked; without them, any country will do.
    """
    if unknown_placements(connection, domain, placements, window, only_active=True) and all(
        job.placements for job in _being_looked_up(connection, domain)
    ):
        requester = _background(COUNTRIES, _checked_for(connection, domain))
        most = with_margin(len(placements) * most_pages(window))
        task = {"domain": domain}
        put(connection, [NewJob(COUNTRIES, task, domain, requester, Pool.BULK, max_searches=most)])


def queue_profile(connection: Connection, advertiser_id: str, person: int | None = None) -> None:
    """Queue a job that reads a known advertiser's profile, unless that is recent."""
    if connection.scalar(_NEEDS_PROFILE, {"advertiser": advertiser_id}):
        task = {"advertiser": advertiser_id}
        requester = _background(PROFILE, person)
        _put_once(connection, NewJob(PROFILE, task, advertiser_id, requester, Pool.BULK))


def queue_content(
    connection: Connection,
    domain: str,
    *,
    previews: int,
    with_countries: bool,
    placements: Sequence[str] = (),
) -> None:
    """Queue what has to be read of a domain's ads after a walk."""
    if _line_up(connection, domain, previews).due:
        queue_next(connection)
    advertiser_id = DomainName(domain).advertiser_id
    if placements:
        placements = allowed_placements(read_only_country(connection), placements)
    needs_searches = with_countries or placements or advertiser_id
    if needs_searches and connection.scalar(_IS_PARTLY_READ, {"domain": domain}):
        return  # Previews are free, but the rest costs searches that nobody has agreed to.
    if with_countries or placements:
        queue_countries(connection, domain, previews, placements)
    if advertiser_id:
        queue_profile(connection, advertiser_id, _checked_for(connection, domain))


class ContentRequests:
    """What signed-in people may ask for. All methods return at once; workers do the reading."""

    def __init__(self, engine: Engine, publisher: Publisher, *, previews: int, window: int) -> None:
        """Prepare requests.

        Args:
            previews: ads of a domain whose previews are read unasked.
            window: jobs of a pool that are ready in the stream.
        """
        self._engine = engine
        self._publisher = publisher
        self._previews = previews
        self._window = window

    def request_previews(self, domain: DomainName, person: int) -> bool:
        """Have the previews of a domain's newest ads read now, for the person who opened its page.

        Return whether they are being read; False means that nothing is left to read.
        Raises: NotAllowedNow if too many requests of this person are active.
        """
        with translated(), self._engine.begin() as connection:
            job_id = _active_job(connection, PREVIEWS, domain.name)
            if job_id is None:
                _refuse_too_many(connection, person)
                want_pictures_again(connection, domain.name)
                job_id = self._queue(connection, domain, person)
        return self._promote(job_id, person)

    def request_ads(self, domain: DomainName, ads: Iterable[AdKey], person: int) -> bool:
        """Have the ads that a person has open read before all others, however old they are.

        Deleted pictures are requested again. Unknown ads, and those beyond `ADS_AT_ONCE`, are left
        out. Return whether any preview is being requested.
        Raises: NotAllowedNow if too many requests of this person are active.
        """
        keys = {ad for ad in islice(ads, ADS_AT_ONCE) if "\0" not in "".join(ad)}
        with translated(), self._engine.begin() as connection:
            transcribe_first(connection, domain.name, keys)
        with translated(), self._engine.begin() as connection:
            unread = unread_among(connection, domain.name, keys)
            if not unread:
                return False
            if _active_job(connection, PREVIEWS, domain.name) is None:
                _refuse_too_many(connection, person)
            mark_opened(connection, domain.name, unread)
            job_id = self._queue(connection, domain, person)
        return self._promote(job_id, person)

    def request_details(
        self, advertiser_id: str, creative_id: str, person: int, *, pool: Pool = Pool.INTERACTIVE
    ) -> bool:
        """Have the archive's own page of an ad read now: countries, variants and audience.

        Return whether it is being read; False if it was within a day, or failed within an hour.
        Raises: NotFound; NotAllowedNow if too many requests of this person are active.
        """
        task = {"advertiser": advertiser_id, "creative": creative_id}
        with translated(), self._engine.begin() as connection:
            needed = connection.scalar(_NEEDS_DETAILS, task)
            if needed is None:
                raise NotFound(f"there is no ad {creative_id} of advertiser {advertiser_id} here")
            is_awaited = pool is Pool.INTERACTIVE
            job_id = _active_job(connection, DETAILS, creative_id) if is_awaited else None
            if job_id is None and needed:
                _refuse_too_many(connection, person, pool)
                job = NewJob(DETAILS, task, creative_id, _requester(person), pool)
                job_id = _put_once(connection, job)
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
        """Have the details of an advertiser's ads read by one job, in the background.

        Each ad takes a page of the person's budget. Those beyond it or `DETAILS_AT_ONCE` are left
        out, and so are those under way. Return whether any was added.
        Raises: BudgetUsed; NotAllowedNow if too many requests of this person are active.
        """
        subject, requester = f"{_ADS_OF}{advertiser_id}", _requester(person)
        with translated(), self._engine.begin() as connection:
            for lock in (requester, subject):
                connection.execute(_ONE_BY_ONE, {"kind": COUNTRIES, "subject": lock})
            begun = set(connection.scalars(_BEING_ASKED_ABOUT, {"advertiser": advertiser_id}))
            wanted = [one for one in creative_ids if one not in begun][:DETAILS_AT_ONCE]
            if not wanted:
                return False
            _refuse_too_many(connection, person, Pool.BULK)
            wanted = wanted[: _pages_left(connection, person, pages_per_day)]
            task = {"domain": advertiser_id, "creatives": wanted, "person": person}
            most = with_margin(len(wanted))
            job = NewJob(COUNTRIES, task, subject, requester, Pool.BULK, max_searches=most)
            [job_id] = put(connection, [job])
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
        """Have a domain's most recently shown ads looked up in some countries or on platforms.

        Each page counts against the person's budget. What is known or under way costs nothing.
        Return whether any is being looked up; False means that all are known.
        Raises: BudgetUsed; NotAllowedNow if too many requests of this person are active.
        """
        with translated(), self._engine.begin() as connection:
            jobs = _being_looked_up(connection, domain.name)
            begun = {one for job in jobs if (job.ads or 0) >= ads for one in job.placements}
            unknown = unknown_placements(connection, domain.name, placements, ads, again=True)
            wanted = [placement for placement in unknown if placement not in begun]
            if not wanted:
                return bool(unknown)
            _refuse_too_many(connection, person, Pool.BULK)
            keep_budget(connection, person, pages_per_day)
            task = {"domain": domain.name, "placements": wanted, "ads": ads, "person": person}
            requester, most = _requester(person), len(wanted) * most_pages(ads)
            job = NewJob(COUNTRIES, task, domain.name, requester, Pool.BULK, max_searches=most)
            [job_id] = put(connection, [job])
        return self._publish(job_id)

    def _queue(self, connection: Connection, domain: DomainName, person: int) -> int | None:
        requester = _requester(person)
        return queue_previews(
            connection, domain.name, self._previews, requester=requester, pool=Pool.INTERACTIVE
        )

    def _promote(self, job_id: int | None, person: int) -> bool:
        """Move a job to the front for a person who waits for it, and publish it.

        This follows the commit of the request, which may have waited for a lock and then found a
        background job that was queued meanwhile.
        """
        if job_id is not None:
            with translated(), self._engine.begin() as connection:
                promote(connection, job_id, _requester(person))
        return self._publish(job_id)

    def _publish(self, job_id: int | None) -> bool:
        """Publish a job if it is its turn. What fails here is done by the next sweep."""
        if job_id is None:
            return False
        publish_committed(self._publisher, admit_committed(self._engine, self._window, [job_id]))
        return True


def _line_up(connection: Connection, domain: str, window: int) -> Plan:
    """Find out what is left to read of a domain, and give it its place in line."""
    connection.execute(_ONE_BY_ONE, {"kind": PREVIEWS, "subject": domain})
    plan = plan_reading(connection, domain, window)
    join_line(connection, domain, plan)
    return plan


def _being_looked_up(connection: Connection, domain: str) -> Sequence[Row[Any]]:
    """Return the active jobs for a domain's placements. Nobody else adds one until the commit."""
    connection.execute(_ONE_BY_ONE, {"kind": COUNTRIES, "subject": domain})
    return connection.execute(_BEING_LOOKED_UP, {"subject": domain}).all()


def _pages_left(connection: Connection, person: int, most: int | None) -> int | None:
    """Return a person's pages that no job is about to use, None without a limit.

    Raises: BudgetUsed.
    """
    keep_budget(connection, person, most)
    left = checks_left(connection, person, most)
    if left is None:
        return None
    promised: int = connection.execute(_PROMISED, {"requester": _requester(person)}).scalar_one()
    if left <= promised:
        raise BudgetUsed(_("Your waiting requests need the rest of your allowance. Try later."))
    return left - promised


def _requester(person: int) -> str:
    """Return whose turn the jobs of a person take: not that of their fetches."""
    return f"{PREVIEWS}:{person}"


def _background(kind: str, person: int | None) -> str:
    """Return whose turn a job takes that follows from a person's request, or from a command."""
    return kind if person is None else f"{kind}:{person}"


def _checked_for(connection: Connection, domain: str) -> int | None:
    """Return who requested the latest check of a domain."""
    person: int | None = connection.scalar(_CHECKED_FOR, {"domain": domain})
    return person


def _active_job(connection: Connection, kind: str, subject: str) -> int | None:
    job_id: int | None = connection.scalar(_ACTIVE, {"kind": kind, "subject": subject})
    return job_id


def _put_once(connection: Connection, job: NewJob) -> int:
    """Return the active job of this kind for the same subject; queue this one if there is none."""
    connection.execute(_ONE_BY_ONE, {"kind": job.kind, "subject": job.subject})
    active = _active_job(connection, job.kind, job.subject)
    return put(connection, [job])[0] if active is None else active


def _refuse_too_many(connection: Connection, person: int, pool: Pool = Pool.INTERACTIVE) -> None:
    busy = connection.scalar(_OF_PERSON, {"requester": _requester(person), "pool": pool}) or 0
    if busy >= JOBS_AT_ONCE:
        raise NotAllowedNow(
            plural(
                busy,
                "{} of your requests is still being worked on. Please try again in a minute.",
                "{} of your requests are still being worked on. Please try again in a minute.",
            )
        )
