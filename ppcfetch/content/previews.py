"""Read the previews of a domain's ads, the most urgent first, at a pace of their own."""

from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial

import structlog
from sqlalchemy import Connection, Engine

from ppcfetch.archive.ad import AdFormat, PreviewKind
from ppcfetch.archive.content import AdContent, Previews
from ppcfetch.archive.egress import Permit
from ppcfetch.archive.ports import RateLimiter
from ppcfetch.archive.preview.overlay import read_overlay
from ppcfetch.catalogue.views import ContentState
from ppcfetch.content.broken import BROKEN, is_broken_address
from ppcfetch.content.copies import Claims
from ppcfetch.content.line import LANES, note_left, rivals_of
from ppcfetch.content.request import pass_on
from ppcfetch.content.store import Reading, picture_at, script_at, store_readings
from ppcfetch.content.window import FORBIDDEN, UNANSWERED, DueAd, Priority, due_ads
from ppcfetch.errors import (
    ArchiveUnavailable,
    DatabaseUnavailable,
    NotYet,
    PreviewForbidden,
    PreviewGone,
    PreviewUnreadable,
    Retryable,
)
from ppcfetch.infrastructure.clock import Clock, SystemClock
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.kinds import Steps
from ppcfetch.queue.worker_ports import Run
from ppcfetch.words import _

STEP = 8
"""How many previews are stored at once: a killed worker repeats no more than these."""
LONGEST_REST = timedelta(hours=1)
TURN = 200
"""After this many ads, a domain gives way to others of the same priority."""
INTERACTIVE_SECONDS = 10.0
"""Then a job for opened ads is followed by another, before its budget would move it to bulk."""
STEP_SECONDS = 2.0
"""How long what was read may wait for its step to be full."""
NAP_SECONDS = 0.5


@dataclass(frozen=True, slots=True)
class PreviewAccess:
    """What reading previews needs."""

    previews: Previews
    rate_limiters: Mapping[PreviewKind, RateLimiter]
    """Pictures and scripts are on different hosts."""
    pause: timedelta
    """How long it takes until the rate limiters allow a whole step again."""
    database: Engine
    clock: Clock = field(default_factory=SystemClock)
    patience: timedelta = timedelta(0)
    """The longest wait for a rate limiter; beyond it the job rests."""
    lanes: int = LANES


def read_previews(run: Run, *, access: PreviewAccess, steps: Steps, window: int) -> Iterator[None]:
    """Read a domain's previews step by step, until none is left or other work is more urgent.

    If the rate limiters allow nothing for long, the job rests, so that it occupies no thread.
    Raises: LeaseLost, NotYet.
    """
    with translated(), access.database.connect() as connection:
        due = due_ads(connection, run.lease.job.task["domain"], window)
    if due:
        yield from _Turn(run, due, access, steps, window=window).read()
    finish = partial(pass_on, job=run.lease.job, window=window, lanes=access.lanes)
    steps.save(run, run.lease.job.checkpoint, write=finish, ended=True)


def read_preview(ad: DueAd, pool: Pool, *, access: PreviewAccess) -> Reading | timedelta:
    """Return what an ad says and looks like, or how long to wait. No failure is raised."""
    if reading := _without_request(ad, access.database):
        return reading
    rate_limiter = access.rate_limiters[ad.preview.kind]
    permit = rate_limiter.acquire(pool)
    if not isinstance(permit, Permit):
        return permit
    try:
        content = access.previews.read(ad.preview, via=permit.egress)
    except DatabaseUnavailable:
        raise  # of the picture cache: no fault of the preview
    except Retryable as failure:
        is_forbidden = isinstance(failure, PreviewForbidden)
        # The same 403 again proves no block. If there is one, the next preview meets it.
        is_known = is_forbidden and ad.was_forbidden
        # If the egress rests from now on, the next ad learns it.
        rate_limiter.failed(permit, ArchiveUnavailable(str(failure)) if is_known else failure)
        return Reading(ad, ContentState.FAILED, problem=FORBIDDEN if is_forbidden else UNANSWERED)
    except PreviewGone as gone:
        reading = Reading(ad, ContentState.GONE, problem=str(gone))
    except PreviewUnreadable as unreadable:
        reading = Reading(ad, ContentState.FAILED, problem=str(unreadable))
    except Exception:  # noqa: BLE001 - one strange preview must not keep the others from being read
        structlog.get_logger().exception("preview.failed", url=ad.preview.url)
        reading = Reading(ad, ContentState.FAILED, problem=_("Its preview could not be read."))
    else:
        is_empty = content.words is None and content.picture is None
        reading = Reading(ad, ContentState.NONE if is_empty else ContentState.READ, content)
    rate_limiter.succeeded(permit)
    return reading


def _without_request(ad: DueAd, database: Engine) -> Reading | None:
    if ad.preview.kind is PreviewKind.NONE:
        return Reading(ad, ContentState.NONE, AdContent())
    if is_broken_address(ad.preview.url):
        return Reading(ad, ContentState.FAILED, problem=BROKEN)
    known = _known(ad, database)
    return Reading(ad, ContentState.READ, known) if known else None


def _known(ad: DueAd, database: Engine) -> AdContent | None:
    """Return what a preview shows, if that needs no request."""
    if ad.address is None:
        return None
    if said := _in_overlay(ad):
        return said
    with translated(), database.connect() as connection:
        if ad.preview.kind is not PreviewKind.IMAGE and (said := script_at(connection, ad.address)):
            return said
        picture = picture_at(connection, ad.address)
    return AdContent(picture=picture) if picture else None


def _in_overlay(ad: DueAd) -> AdContent | None:
    """Return the words of a text ad that stand in the URL of its script."""
    found = read_overlay(ad.preview.url or "") if ad.format is AdFormat.TEXT else None
    return AdContent(found.words) if found and found.words and found.words.headline else None


class _Turn:
    """One run of a job. Each host has a queue, so that neither waits for the other's rate."""

    def __init__(
        self, run: Run, due: Sequence[DueAd], access: PreviewAccess, steps: Steps, *, window: int
    ) -> None:
        self._run, self._access, self._steps, self._window = run, access, steps, window
        self._job = run.lease.job
        self._claims = Claims(access.database, run.lease)
        self._has_left_to_others = False
        sharing = defaultdict(list)
        for ad in due:
            sharing[ad.address, _in_overlay(ad)].append(ad)
        self._queues: dict[PreviewKind, deque[list[DueAd]]] = defaultdict(deque)
        for (_address, said), ads in sharing.items():
            self._queues[PreviewKind.NONE if said else ads[0].preview.kind].append(ads)
        self._places = {ad: place for place, ad in enumerate(due)}
        self._first = due[0].priority
        self._opened = sum(ad.priority is Priority.OPENED for ad in due)
        self._unsaved: list[Reading] = []
        self._saved = 0
        self._free_at: dict[PreviewKind, float] = {}
        self._began = self._saved_at = access.clock.monotonic()
        self._rivals = rivals_of(access.database, self._job)

    def read(self) -> Iterator[None]:
        """Read and store until the turn is over. Raises: LeaseLost, NotYet."""
        while kinds := self._next_kinds():
            self._run.check()
            wait = self._read_one(kinds)
            if wait is None and len(self._unsaved) < STEP:
                continue
            if wait is None:
                yield from self._save()
            else:
                yield from self._wait(wait)
            self._rivals = rivals_of(self._access.database, self._job)
            if self._is_over():
                break
        yield from self._save()
        if self._has_left_to_others and not self._saved:
            # Another job for this domain would find the same until they are stored.
            pause = timedelta(seconds=STEP_SECONDS)
            raise NotYet("another job is reading the same previews", retry_after=pause)

    def _next_kinds(self) -> Sequence[PreviewKind]:
        """Return the queues whose first ad has its turn, the most urgent first."""
        last = self._last_priority()
        places = {
            kind: self._places[queue[0][0]]
            for kind, queue in self._queues.items()
            if queue and queue[0][0].priority <= last
        }
        return sorted(places, key=places.__getitem__)

    def _last_priority(self) -> int:
        """Return up to which priority ads are read before another domain has its turn."""
        waiting = self._rivals.priority
        if self._job.pool is Pool.INTERACTIVE:
            last = int(Priority.FIRST_SCREEN)
        elif waiting is None:
            last = Priority.ACTIVE
        else:
            last = waiting if self._saved < TURN else waiting - 1
        return last if self._saved else max(last, self._first)

    def _is_over(self) -> bool:
        if self._rivals.opened > self._opened:
            return True  # the next job begins with the ads that were opened meanwhile
        is_late = self._saved_at - self._began > INTERACTIVE_SECONDS
        return self._rivals.look_up_waits or (self._job.pool is Pool.INTERACTIVE and is_late)

    def _read_one(self, kinds: Sequence[PreviewKind]) -> timedelta | None:
        """Read the first preview that may be requested, or return how long to wait for one."""
        now = self._access.clock.monotonic()
        for kind in kinds:
            if self._free_at.get(kind, now) > now:
                continue
            wait = self._read_first(self._queues[kind])
            if wait is None:
                return None
            self._free_at[kind] = now + wait.total_seconds()
        return timedelta(seconds=max(min(self._free_at[kind] for kind in kinds) - now, 0.001))

    def _read_first(self, queue: deque[list[DueAd]]) -> timedelta | None:
        """Read the first preview of a queue unless another job does, or return how long to wait."""
        ads = self._claims.take(queue[0])
        if ads is None:
            self._has_left_to_others = True
        elif ads:
            reading = read_preview(ads[0], self._job.pool, access=self._access)
            if not isinstance(reading, Reading):
                self._claims.give_back(ads)
                return reading
            self._unsaved += [replace(reading, ad=ad) for ad in ads]
        passed = [ad for ad in queue.popleft() if ads is not None and ad not in ads]
        self._opened -= sum(ad.priority is Priority.OPENED for ad in passed)
        return None

    def _wait(self, wait: timedelta) -> Iterator[None]:
        access = self._access
        if access.clock.monotonic() - self._saved_at + wait.total_seconds() > STEP_SECONDS:
            yield from self._save()
        waited = timedelta(seconds=access.clock.monotonic() - self._saved_at)
        has_lane = self._job.pool is Pool.INTERACTIVE or self._rivals.older < access.lanes
        if waited + wait > access.patience or not has_lane:
            yield from self._save()
            # Jobs that share the rate should not all look for a free request at once.
            rest = min(max(wait, access.pause * self._rivals.jobs), LONGEST_REST)
            raise NotYet("previews wait for the rate limit", retry_after=rest)
        access.clock.sleep(min(wait.total_seconds(), NAP_SECONDS))
        yield

    def _save(self) -> Iterator[None]:
        if not self._unsaved:
            return
        count = self._run.lease.job.checkpoint.get("previews", 0) + len(self._unsaved)
        self._steps.save(self._run, {"previews": count}, write=self._write)
        self._claims.recount_others(self._window)
        self._saved += len(self._unsaved)
        self._opened -= sum(one.ad.priority is Priority.OPENED for one in self._unsaved)
        self._unsaved, self._saved_at = [], self._access.clock.monotonic()
        yield

    def _write(self, connection: Connection) -> None:
        domain = self._job.task["domain"]
        store_readings(connection, domain, self._unsaved)
        self._claims.release(connection, [reading.ad for reading in self._unsaved])
        left = [ad for queue in self._queues.values() for ads in queue for ad in ads]
        note_left(connection, domain, left)
