"""Set up verification: probes that detect changes in the responses of Google's ad archive.

Google may change its responses without notice, for example by moving an ad's date to another field.
To notice that, *probes* request a domain that is known to have ads, and test what comes back.

Each request needs a *permit* from a rate limiter. The permit names the *egress*, the proxy or
direct route to use. The permits come from one of two places:

- A worker runs a `Verifier` in the background, which shares the rate limiters of the worker's jobs.
- `ppcfetch archive verify` and `record` call `open_session` directly, and use its local limiter.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from threading import Event, Thread

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.pace import RequestKind, read_pace
from ppcfetch.archive.postgres.country import read_only_country
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.probes import ProbeContext
from ppcfetch.archive.rate_limit.local import LocalRateLimiter
from ppcfetch.archive.rate_limit.polite import PoliteRateLimiter
from ppcfetch.archive.recording.journal import Journal
from ppcfetch.archive.verify import responds_as_expected, verify
from ppcfetch.checks.permits.gate import Gate
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotYet, Retryable
from ppcfetch.infrastructure.clock import Clock, SystemClock
from ppcfetch.infrastructure.database.engine import Engine, translate_db_errors
from ppcfetch.infrastructure.database.restored import is_closed_after_restore, is_drill
from ppcfetch.operations.verification import (
    DueVerification,
    find_due_verification,
    record_good_response,
    store_verification,
)
from ppcfetch.pool import Pool
from ppcfetch.queue.sweep import try_task
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import find_source
from ppcfetch.wiring.connections import open_client
from ppcfetch.wiring.pacing import Limiters

_MAX_PERMIT_WAIT = timedelta(minutes=5)


class Verifier:
    """Verifies the archive's responses periodically, and after a job has failed permanently.

    It uses the worker's rate limiters, and reports blocks to them. The `gate` decides who may send
    the next search; with it, the probes' searches take turns with those of jobs.
    """

    def __init__(
        self,
        settings: Settings,
        database: Engine,
        limiters: Limiters,
        clock: Clock,
        *,
        gate: Gate | None = None,
    ) -> None:
        self._settings = settings
        self._database = database
        self._limiters = limiters
        self._clock = clock
        self._gate = gate
        self._stopping = Event()
        self._thread: Thread | None = None

    def start(self) -> None:
        """Call `run` in a thread, unless one is running. Waiting for permits can take minutes."""
        if self._thread is None or not self._thread.is_alive():
            self._thread = Thread(target=try_task, args=["verify", self.run], daemon=True)
            self._thread.start()

    def stop(self) -> None:
        """Send no further request."""
        self._stopping.set()

    def run(self) -> None:
        """Run the verification that is due, unless requests to the archive are suspended."""
        due = _find_permitted_verification(self._settings, self._database)
        if due is None:
            return
        with translate_db_errors(), self._database.connect() as connection:
            # `continues_at` is set while a block or an exhausted budget stops all requests.
            if read_pace(connection).continues_at:
                return
            country = read_only_country(connection)
        search_limiter = self._limiters[RequestKind.SEARCHES]
        with open_session(self._settings, Journal(), limiter=search_limiter) as session:
            session.archive.only_country = country
            # Replace the session's local limiter with the worker's shared rate limiters.
            session.paced = self._send
            _run_due_probes(due, session, self._database)

    def _send(self, request_kind: RequestKind, request: Callable[..., object]) -> object:
        limiter = self._limiters[request_kind]
        permit = self._wait_for_permit(request_kind)
        try:
            response = request(via=permit.egress)
        except Retryable as failure:
            limiter.failed(permit, failure)
            raise
        limiter.succeeded(permit)
        return response

    def _wait_for_permit(self, request_kind: RequestKind) -> Permit:
        """Wait for a permit. Raises: NotYet if that would take too long, or after `stop`."""
        while not self._stopping.is_set():
            permit_or_delay = self._request_permit(request_kind)
            if isinstance(permit_or_delay, Permit):
                return permit_or_delay
            if permit_or_delay > _MAX_PERMIT_WAIT:
                break
            self._clock.sleep(permit_or_delay.total_seconds())
        raise NotYet("not requested: the rate limit allows none at the moment")

    def _request_permit(self, request_kind: RequestKind) -> Permit | timedelta:
        """Return a permit, or the time to wait before asking again."""
        limiter = self._limiters[request_kind]
        if self._gate and not request_kind.is_preview:
            return self._gate.acquire_without_job(limiter.acquire)
        return limiter.acquire(Pool.BULK)


def _find_permitted_verification(settings: Settings, database: Engine) -> DueVerification | None:
    """Return which verification is due, or None if there is none or this worker must not run it.

    Paid providers are skipped, because their searches cost money and their API is documented. So
    are restore rehearsals (drills), closed sites, and sources that do not match the database.
    """
    source = find_source(settings)
    if source.is_billed:
        return None
    due = find_due_verification(database)
    if due is None or is_drill(database):
        return None
    with translate_db_errors(), database.connect() as connection:
        if is_closed_after_restore(connection):
            return None
        origin = read_origin(connection)
    # The origin is the source that the stored ads came from. A new database has none yet.
    if origin.kind is not None and not origin.accepts(source):
        return None
    return due


def _run_due_probes(due: DueVerification, session: ProbeContext, database: Engine) -> None:
    """Run the due probes and store the result. If a test request fails, all probes are run."""
    if due is DueVerification.TEST_REQUEST and responds_as_expected(session):
        record_good_response(database)
        return
    probes = verify(session, with_one_search=due is DueVerification.FIRST_PAGE)
    # `holds` says whether a probe passed, and is None if the probe was inconclusive. If even the
    # first probe was inconclusive, there is nothing to store.
    first_probe = probes[0]
    if first_probe.holds is not None:
        store_verification(database, probes)


@contextmanager
def open_session(
    settings: Settings, journal: Journal, *, limiter: PoliteRateLimiter | None = None
) -> Iterator[ProbeContext]:
    """Yield the clients for the probes, which record their traffic in `journal`."""
    source = find_source(settings)
    clock = SystemClock()
    local_limiter = LocalRateLimiter(settings.egresses, settings.requests_per_second, clock)
    # This process may use the whole configured rate.
    local_limiter.shared_by(1)

    def wait_for_egress() -> str:
        while True:
            permit_or_delay = local_limiter.acquire()
            if isinstance(permit_or_delay, Permit):
                return permit_or_delay.egress
            clock.sleep(permit_or_delay.total_seconds())

    domain = DomainName.parse(settings.archive_control_domain)
    with ExitStack() as stack:
        archive = open_client(stack, settings, source.address, limiter, connect=journal.connect)
        previews = stack.enter_context(
            PreviewClient(
                source.preview_address, proxies=settings.parsed_proxies, connect=journal.connect
            )
        )
        yield ProbeContext(archive, previews, domain, take_turn=wait_for_egress, source=source)
