"""Fetch rows: requested, read and cancelled, each in one transaction.

A request is added to the domain's active fetch, continues one that has ended at its ceiling, is
refused, or makes a fetch with its job.
"""

from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.archive.ad import TotalRange
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable, NotFound
from ppcfetch.fetching.refresh.fetch import (
    WALK,
    Fetch,
    FetchKind,
    FetchReason,
    FetchState,
    Freshness,
    WalkTask,
)
from ppcfetch.fetching.refresh.postgres.agreement import agree, join_billed, read_all
from ppcfetch.fetching.refresh.postgres.budget import limit_reached
from ppcfetch.fetching.refresh.postgres.ends import cancel_fetch
from ppcfetch.fetching.refresh.postgres.handover import hand_over, note_allowance
from ppcfetch.fetching.refresh.postgres.parties import read_parties
from ppcfetch.fetching.refresh.postgres.promotion import (
    count_as_promoted,
    promote_on_request,
    promote_on_visit,
    require_room_to_promote,
)
from ppcfetch.fetching.refresh.postgres.requesters import add_consent, add_requester, keep_active
from ppcfetch.fetching.refresh.postgres.spending import read_sizes
from ppcfetch.fetching.refresh.price import price_check
from ppcfetch.fetching.refresh.request import AlreadyFresh, RefreshResult, Request
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.admission import WINDOW, admit_committed
from ppcfetch.queue.postgres.kinds import put
from ppcfetch.words import _, moment

FETCH_COLUMNS = """
id, job_id, domain, state, reason, asked_by, asked_at, finished_at, total_lower, total_upper, pages,
found, new, changed, unseen, warnings, error, kind, until, in_order, shrunk, lost,
needs_consent, broke_off,
coalesce(started_at, (SELECT taken_at FROM jobs WHERE jobs.id = fetches.job_id)) AS started_at
"""
"""What `fetch_of` reads, for a statement that calls the table by its own name.

The first page stores when the fetch started. Before that, the job knows.
"""


def fetch_of(row: Row[Any]) -> Fetch:
    """Return the fetch of a row that has `FETCH_COLUMNS`."""
    return Fetch(
        id=row.id,
        job_id=row.job_id,
        domain=DomainName(row.domain),
        state=FetchState(row.state),
        reason=FetchReason(row.reason),
        asked_by=row.asked_by,
        asked_at=row.asked_at,
        started_at=row.started_at,
        finished_at=row.finished_at,
        total=total_of(row),
        pages=row.pages,
        found=row.found,
        new=row.new,
        changed=row.changed,
        unseen=row.unseen,
        warnings=row.warnings,
        error=row.error,
        kind=FetchKind(row.kind),
        until=row.until,
        in_order=row.in_order,
        shrunk=row.shrunk,
        lost=row.lost,
        needs_consent=row.needs_consent,
        broke_off=row.broke_off,
    )


def total_of(row: Row[Any]) -> TotalRange | None:
    """Return how many ads the archive lists, for the row of a fetch or a domain."""
    known = row.total_lower is not None and row.total_upper is not None
    return TotalRange(row.total_lower, row.total_upper) if known else None


_TRIES = 5

POOLS = {
    FetchReason.PERSON: Pool.INTERACTIVE,
    FetchReason.COMMAND: Pool.INTERACTIVE,
    FetchReason.IMPORT: Pool.BULK,
    FetchReason.SCHEDULE: Pool.BULK,
}
"""In which pool a job starts: interactive if a person waits for it, else bulk."""

# One request of a person at a time, so that two at once cannot both take their last place.
_ONE_BY_ONE = text("SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.asker', :user))")

_ADD_DOMAIN = text("""
INSERT INTO domains (domain, title) VALUES (:domain, :title) ON CONFLICT (domain) DO NOTHING
""")

_READ_DOMAIN = text("""
SELECT checked_at, attempted_at, clock_timestamp() AS now
FROM domains WHERE domain = :domain
""")

# A domain without ads may be pruned at this moment: then it has to be added again.
_KEEP_DOMAIN = text(_READ_DOMAIN.text + " FOR KEY SHARE")

_ACTIVE = text(f"""
SELECT {FETCH_COLUMNS} FROM fetches WHERE domain = :domain AND state = 'active'
""")  # noqa: S608 -- our own names

_STOPPED = text(f"""
SELECT {FETCH_COLUMNS}, finished_at > clock_timestamp() - CAST(:window AS interval) AS is_recent
FROM fetches WHERE id = (SELECT id FROM stopped_checks WHERE domain = :domain)
""")  # noqa: S608 -- our own names

_ADD_FETCH = text(f"""
INSERT INTO fetches (domain, reason, asked_by, asked_at, kind, until, job_id)
VALUES (:domain, :reason, :user, clock_timestamp(), :kind, :until, nextval('jobs_id_seq'))
ON CONFLICT (domain) WHERE state = 'active' DO NOTHING
RETURNING {FETCH_COLUMNS}
""")  # noqa: S608 -- our own names


def ask(connection: Connection, request: Request) -> tuple[Row[Any], bool]:
    """Return the row of the fetch that will refresh the domain, and whether it existed.

    Raises: NotAllowedNow as `Fetches.request` says.
    """
    if request.limit is not None and request.asked_by is not None:
        connection.execute(_ONE_BY_ONE, {"user": request.asked_by})
    domain = {"domain": request.domain.name}
    for _attempt in range(_TRIES):
        if request.is_visit:
            _refuse_if_tried_lately(connection, request)
        active = connection.execute(_ACTIVE, domain).one_or_none()
        if active is not None:
            if keep_active(connection, active.id):
                _join(connection, request, active)
                return active, True
            continue
        if stopped := _answer_with_stopped(connection, request):
            return stopped, True
        _refuse_if_needless(connection, request)
        connection.execute(_ADD_DOMAIN, domain | {"title": request.domain.title})
        made = _make(connection, request)
        if made is not None:
            return made, False
    raise DatabaseUnavailable(f"fetches of {request.domain} begin and end too fast")


def walk_job(
    row: Any,
    pool: Pool,
    requester: str,
    *,
    is_first: bool = False,
    max_searches: int | None = None,
    is_newest_page: bool = False,
) -> NewJob:
    """Return the job of a new fetch, from a row with its id, job_id, domain and until."""
    until: datetime | None = row.until
    task = WalkTask(row.id, DomainName(row.domain), is_first, is_newest_page=is_newest_page)
    return NewJob(
        kind=WALK,
        task=task.to_json(),
        subject=task.domain.name,
        requester=requester,
        pool=pool,
        checkpoint={"until": until.isoformat()} if until else {},
        id=row.job_id,
        max_searches=max_searches,
    )


def _join(connection: Connection, request: Request, active: Row[Any]) -> None:
    """Add the requester to an active fetch. A visit changes at most its pool and turn."""
    fetch = fetch_of(active)
    if request.is_visit and POOLS[fetch.reason] is Pool.BULK:
        promote_on_visit(connection, request, fetch)
        return
    if POOLS[request.reason] is Pool.INTERACTIVE and not request.is_visit:
        require_room_to_promote(connection, request, fetch)
        quota = read_quota(connection)
        if quota and not join_billed(connection, quota, request, fetch):
            return
        if not quota and request.gives_consent is not False:
            add_consent(connection, active.job_id, request.asked_by)
        promote_on_request(connection, request, fetch)
    note_allowance(connection, [active.id], request.pages_per_day)
    add_requester(connection, active.id, request.asked_by)


def _answer_with_stopped(connection: Connection, request: Request) -> Row[Any] | None:
    """Return the domain's stopped check: continued if the request consents, or else as it is.

    A repeated request must not pay for the same beginning again, so only an outdated stopped check
    gives way to a new one. Return None then, and if there is no stopped check.
    """
    values = {"domain": request.domain.name, "window": request.window}
    if (stopped := connection.execute(_STOPPED, values).one_or_none()) is None:
        return None
    quota = read_quota(connection)
    consents = quota is None if request.gives_consent is None else request.gives_consent
    if not consents or POOLS[request.reason] is not Pool.INTERACTIVE:
        return stopped if stopped.is_recent else None
    if refusal := limit_reached(connection, request.asked_by, request.limit, None):
        raise refusal
    fetch = fetch_of(stopped)
    if not read_all(connection, quota, request, fetch):
        return None
    add_requester(connection, fetch.id, request.asked_by)
    promote_on_request(connection, request, fetch)
    if quota is None and request.asked_by and request.asked_by != fetch.asked_by:
        count_as_promoted(connection, fetch.id, request.asked_by)  # No meter charges the person.
    note_allowance(connection, [fetch.id], request.pages_per_day)
    for check in read_parties(connection, [fetch.id]):
        hand_over(connection, check)
    return connection.execute(_ACTIVE, values).one()


def _refuse_if_tried_lately(connection: Connection, request: Request) -> None:
    """Refuse a visit after a recent check, which may have been stopped since the page was sent."""
    row = connection.execute(_READ_DOMAIN, {"domain": request.domain.name}).one_or_none()
    if row is None:
        return
    if not Freshness(row.checked_at, row.attempted_at).auto_refreshes(row.now, request.window):
        raise AlreadyFresh(_("A check of {} has ended recently.").format(request.domain))


def _refuse_if_needless(connection: Connection, request: Request) -> None:
    row = connection.execute(_READ_DOMAIN, {"domain": request.domain.name}).one_or_none()
    if row is not None and not request.force:
        freshness = Freshness(row.checked_at, row.attempted_at)
        if not freshness.is_stale(row.now, request.window):
            checked = _("{} is fresh: it was last checked on {}")
            raise AlreadyFresh(checked.format(request.domain, moment(row.checked_at)))
    if refusal := limit_reached(connection, request.asked_by, request.limit, request.pages_per_day):
        raise refusal


def _make(connection: Connection, request: Request) -> Row[Any] | None:
    """Return the new fetch, None if someone else made one or deleted the domain meanwhile."""
    domain = connection.execute(_KEEP_DOMAIN, {"domain": request.domain.name}).one_or_none()
    if domain is None:
        return None
    size = read_sizes(connection, [request.domain.name])[request.domain.name]
    price = price_check(size, request.reach)
    values = {
        "domain": request.domain.name,
        "reason": str(request.reason),
        "user": request.asked_by,
        "kind": str(price.kind),
        "until": price.until,
    }
    row = connection.execute(_ADD_FETCH, values).one_or_none()
    if row is not None:
        pool, is_first = POOLS[request.reason], domain.checked_at is None
        most = price.allowed(request.accepts, is_unattended=request.is_unattended)
        job = walk_job(row, pool, request.requester, is_first=is_first, max_searches=most)
        put(connection, [job])
        if request.accepts and price.needs_agreement and read_quota(connection):
            agree(connection, row.job_id, request.asked_by, most)
        if request.asked_by is not None:
            add_requester(connection, row.id, request.asked_by)
    return row


_GET = text(f"SELECT {FETCH_COLUMNS} FROM fetches WHERE id = :id")  # noqa: S608 -- our own names


class PostgresFetches:
    """The port `ppcfetch.fetching.refresh.request.Fetches` on PostgreSQL."""

    def __init__(
        self,
        engine: Engine,
        window: int = WINDOW,
    ) -> None:
        self._engine = engine
        self._window = window

    def request(self, request: Request) -> RefreshResult:
        """Join the domain's active fetch, or make one with its job."""
        with translated(), self._engine.begin() as connection:
            row, joined = ask(connection, request)
        jobs = admit_committed(self._engine, self._window, [row.job_id])
        return RefreshResult(fetch_of(row), jobs, joined)

    def get(self, fetch_id: int) -> Fetch:
        """Return a fetch as it is now."""
        with translated(), self._engine.begin() as connection:
            row = connection.execute(_GET, {"id": fetch_id}).one_or_none()
        if row is None:
            raise NotFound(f"there is no fetch {fetch_id}")
        return fetch_of(row)

    def cancel(self, fetch_id: int) -> bool:
        """Cancel the fetch's job, which ends the fetch."""
        with translated(), self._engine.begin() as connection:
            return cancel_fetch(connection, fetch_id)
