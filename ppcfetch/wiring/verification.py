"""What verifying the archive's answers is made of, for a command and for workers."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from threading import Event, Thread

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.pace import Lane, read_pace
from ppcfetch.archive.postgres.country import read_only_country
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.rate_limit.local import LocalRateLimiter
from ppcfetch.archive.rate_limit.polite import PoliteRateLimiter
from ppcfetch.archive.recording.journal import Journal
from ppcfetch.archive.verify import Session, answers_as_expected, verify
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotYet, Retryable
from ppcfetch.fetching.permits.gate import Gate
from ppcfetch.infrastructure.clock import Clock, SystemClock
from ppcfetch.infrastructure.database.engine import Engine, translated
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.operations.verification import (
    Due,
    due_question,
    note_answer,
    store_verification,
)
from ppcfetch.pool import Pool
from ppcfetch.queue.sweep import attempt
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import find_source
from ppcfetch.wiring.connections import open_client
from ppcfetch.wiring.pacing import Limiters

Acquire = Callable[[], Permit | timedelta]
LONGEST_WAIT = timedelta(minutes=5)


class Verifier:
    """Verifies the archive's responses when that is due, and after a job has died.

    It stays within a worker's rate limits, and reports blocks to them.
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
        """Run in a thread of its own, since taking turns with jobs lasts minutes."""
        if self._thread is None or not self._thread.is_alive():
            self._thread = Thread(target=attempt, args=["verify", self.run], daemon=True)
            self._thread.start()

    def stop(self) -> None:
        """Send no further request."""
        self._stopping.set()

    def run(self) -> None:
        """Ask what is due, unless the archive is being left alone."""
        if (due := _due(self._settings, self._database)) is None:
            return
        with translated(), self._database.connect() as connection:
            if read_pace(connection).continues_at:
                return
            country = read_only_country(connection)
        searches = self._limiters[Lane.SEARCHES]
        with open_session(self._settings, Journal(), limiter=searches) as session:
            session.archive.only_country = country
            session.paced = self._send
            _ask_what_is_due(due, session, self._database)

    def _send(self, lane: Lane, request: Callable[..., object]) -> object:
        limiter = self._limiters[lane]
        permit = self._wait_for_turn(lane)
        try:
            answer = request(via=permit.egress)
        except Retryable as failure:
            limiter.failed(permit, failure)
            raise
        limiter.succeeded(permit)
        return answer

    def _wait_for_turn(self, lane: Lane) -> Permit:
        acquire, gate = self._limiters[lane].acquire, None if lane.is_preview else self._gate
        while not self._stopping.is_set():
            permit = gate.acquire_without_job(acquire) if gate else acquire(Pool.BULK)
            if isinstance(permit, Permit):
                return permit
            if permit > LONGEST_WAIT:
                break
            self._clock.sleep(permit.total_seconds())
        raise NotYet("not requested: the rate limit allows none at the moment")


def _due(settings: Settings, database: Engine) -> Due | None:
    """Return what to ask. A provider's searches cost money, and its interface is documented."""
    source = find_source(settings)
    if source.is_billed or (due := due_question(database)) is None or is_drill(database):
        return None
    with translated(), database.connect() as connection:
        origin = read_origin(connection)
    return due if origin.kind is None or origin.accepts(source) else None


def _ask_what_is_due(due: Due, session: Session, database: Engine) -> bool:
    """Store what the archive answers; return whether one question was enough."""
    if due is Due.ONE_QUESTION and answers_as_expected(session):
        note_answer(database)
        return True
    checks = verify(session, with_one_search=due is Due.FIRST_PAGE)
    if checks[0].holds is not None:
        store_verification(database, checks)
    return False


@contextmanager
def open_session(
    settings: Settings,
    journal: Journal,
    acquire: Acquire | None = None,
    *,
    limiter: PoliteRateLimiter | None = None,
) -> Iterator[Session]:
    """Yield what asks the archive, and close it at the end.

    `acquire` is that of the workers' rate limiter; without it, the process limits itself.
    """
    source = find_source(settings)
    clock = SystemClock()
    if acquire is None:
        own = LocalRateLimiter(settings.egresses, settings.requests_per_second, clock)
        own.shared_by(1)
        acquire = own.acquire

    def take_turn() -> str:
        while not isinstance(permit := acquire(), Permit):
            clock.sleep(permit.total_seconds())
        return permit.egress

    domain = DomainName.parse(settings.archive_control_domain)
    with ExitStack() as stack:
        yield Session(
            open_client(stack, settings, source.address, limiter, connect=journal.connect),
            stack.enter_context(
                PreviewClient(
                    source.preview_address, proxies=settings.ways, connect=journal.connect
                )
            ),
            domain,
            take_turn,
            source=source,
        )
