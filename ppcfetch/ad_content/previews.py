"""The worker job that downloads the previews of a domain's ads, most urgent first.

A preview is the script or picture with an ad's text and appearance. Previews have their own rate
limits, separate from searches of the ad archive. A job saves its results in small batches, and ends
early when other work is more urgent. It runs in the interactive pool if a user has opened the ads
on the site, and otherwise in the bulk pool.
"""

from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial

import structlog
from sqlalchemy import Connection, Engine

from ppcfetch.ad_content.broken import BROKEN_PREVIEW_ERROR, is_broken_address
from ppcfetch.ad_content.copies import PreviewReservations
from ppcfetch.ad_content.preview_queue import PREVIEW_SLOTS, read_competing_work, update_backlog
from ppcfetch.ad_content.request import queue_successors
from ppcfetch.ad_content.store import (
    PreviewResult,
    store_preview_results,
    stored_picture,
    stored_script_content,
)
from ppcfetch.ad_content.window import FORBIDDEN_ERROR, NO_RESPONSE_ERROR, DueAd, Priority, due_ads
from ppcfetch.archive.ad import AdFormat, PreviewKind
from ppcfetch.archive.content import AdContent, Previews
from ppcfetch.archive.egress import Permit
from ppcfetch.archive.ports import RateLimiter
from ppcfetch.archive.preview.overlay import read_overlay
from ppcfetch.catalogue.views import ContentState
from ppcfetch.errors import (
    ArchiveUnavailable,
    DatabaseUnavailable,
    NotYet,
    PreviewForbidden,
    PreviewGone,
    PreviewUnreadable,
    Retryable,
)
from ppcfetch.formatting import _
from ppcfetch.infrastructure.clock import Clock, SystemClock
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.worker_ports import JobRun

SAVE_BATCH_SIZE = 8
"""How many previews are saved per batch, which bounds the work repeated after a crash."""
MAX_POSTPONEMENT = timedelta(hours=1)
MAX_ADS_PER_TURN = 200
"""After this many ads, a domain yields to other domains of the same priority."""
INTERACTIVE_SECONDS = 10.0
"""An interactive job hands over to a new job after this long, to avoid being moved to bulk."""
MAX_UNSAVED_SECONDS = 2.0
"""How long results may stay unsaved while waiting for a full batch."""
NAP_SECONDS = 0.5


@dataclass(frozen=True, slots=True)
class PreviewAccess:
    """The services and limits that a preview job uses."""

    previews: Previews
    rate_limiters: Mapping[PreviewKind, RateLimiter]
    """One limiter per kind, because pictures and scripts are on different hosts."""
    pause: timedelta
    """How long the rate limiters take to allow another full batch."""
    database: Engine
    clock: Clock = field(default_factory=SystemClock)
    max_wait: timedelta = timedelta(0)
    """The longest wait for a rate limiter before the job is postponed instead."""
    slots: int = PREVIEW_SLOTS
    """How many bulk preview jobs may run concurrently."""


def read_previews(
    run: JobRun, *, access: PreviewAccess, steps: JobStepStore, window: int
) -> Iterator[None]:
    """Download a domain's previews until none is left or other work is more urgent.

    The task's only key is `domain`. The checkpoint's only key is `previews`, the number of ads for
    which the job has stored a result.

    `window` limits the ads that are read automatically. A long wait for the rate limit postpones
    the job, so that it occupies no thread.
    Raises: LeaseLost, NotYet.
    """
    with translate_db_errors(), access.database.connect() as connection:
        due = due_ads(connection, run.lease.job.task["domain"], window)
    if due:
        yield from _PreviewRun(run, due, access, steps, window=window).read()
    finish = partial(queue_successors, job=run.lease.job, window=window, slots=access.slots)
    steps.save(run, run.lease.job.checkpoint, write=finish, ended=True)


def read_preview(ad: DueAd, pool: Pool, *, access: PreviewAccess) -> PreviewResult | timedelta:
    """Return the result of one download, even a failed one, or the wait for the rate limit."""
    if result := _read_without_request(ad, access.database):
        return result
    rate_limiter = access.rate_limiters[ad.preview.kind]
    permit = rate_limiter.acquire(pool)
    if not isinstance(permit, Permit):
        return permit
    try:
        content = access.previews.read(ad.preview, via=permit.egress)
    except DatabaseUnavailable:
        raise  # raised by the picture cache, so not the preview's fault
    except Retryable as failure:
        is_forbidden = isinstance(failure, PreviewForbidden)
        # A repeated 403 for one ad does not prove that we are blocked; the next preview would.
        is_repeat = is_forbidden and ad.was_forbidden
        # If this starts a cooldown, the next ad's `acquire` returns the wait.
        rate_limiter.failed(permit, ArchiveUnavailable(str(failure)) if is_repeat else failure)
        return PreviewResult(
            ad, ContentState.FAILED, problem=FORBIDDEN_ERROR if is_forbidden else NO_RESPONSE_ERROR
        )
    except PreviewGone as gone:
        result = PreviewResult(ad, ContentState.GONE, problem=str(gone))
    except PreviewUnreadable as unreadable:
        result = PreviewResult(ad, ContentState.FAILED, problem=str(unreadable))
    except Exception:  # noqa: BLE001 - one strange preview must not keep the others from being read
        structlog.get_logger().exception("preview.failed", url=ad.preview.url)
        result = PreviewResult(ad, ContentState.FAILED, problem=_("Its preview could not be read."))
    else:
        is_empty = content.words is None and content.picture is None
        result = PreviewResult(ad, ContentState.NONE if is_empty else ContentState.READ, content)
    rate_limiter.succeeded(permit)
    return result


def _read_without_request(ad: DueAd, database: Engine) -> PreviewResult | None:
    if ad.preview.kind is PreviewKind.NONE:
        return PreviewResult(ad, ContentState.NONE, AdContent())
    if is_broken_address(ad.preview.url):
        return PreviewResult(ad, ContentState.FAILED, problem=BROKEN_PREVIEW_ERROR)
    content = _cached_content(ad, database)
    return PreviewResult(ad, ContentState.READ, content) if content else None


def _cached_content(ad: DueAd, database: Engine) -> AdContent | None:
    """Return a preview's content if it is in the URL or already stored, otherwise None."""
    if ad.address is None:
        return None
    if content := _content_in_url(ad):
        return content
    with translate_db_errors(), database.connect() as connection:
        if ad.preview.kind is not PreviewKind.IMAGE:
            stored_script = stored_script_content(connection, ad.address)
            if stored_script:
                return stored_script
        picture = stored_picture(connection, ad.address)
    return AdContent(picture=picture) if picture else None


def _content_in_url(ad: DueAd) -> AdContent | None:
    """Return a text ad's words if they are encoded in the URL of its preview script."""
    overlay = read_overlay(ad.preview.url or "") if ad.format is AdFormat.TEXT else None
    if overlay and overlay.words and overlay.words.headline:
        return AdContent(overlay.words)
    return None


class _PreviewRun:
    """One run of a preview job.

    Each kind of preview has its own queue, so that one host's rate limit does not delay the other
    host. A queue entry is a list of ads that share one preview.
    """

    def __init__(
        self,
        run: JobRun,
        due: Sequence[DueAd],
        access: PreviewAccess,
        steps: JobStepStore,
        *,
        window: int,
    ) -> None:
        self._run, self._access, self._steps, self._preview_limit = run, access, steps, window
        self._job = run.lease.job
        self._reservations = PreviewReservations(access.database, run.lease)
        self._skipped_reserved_ads = False
        # `address` identifies a preview. Text that is encoded in the URL needs no download, so it
        # goes into the queue `NONE`, which never waits for a rate limit.
        ads_by_preview = defaultdict(list)
        for ad in due:
            ads_by_preview[ad.address, _content_in_url(ad)].append(ad)
        self._queues: dict[PreviewKind, deque[list[DueAd]]] = defaultdict(deque)
        for (_address, url_content), ads in ads_by_preview.items():
            self._queues[PreviewKind.NONE if url_content else ads[0].preview.kind].append(ads)
        self._rank_by_ad = {ad: rank for rank, ad in enumerate(due)}
        self._top_priority = due[0].priority
        self._opened_count = sum(ad.priority is Priority.OPENED for ad in due)
        self._unsaved: list[PreviewResult] = []
        self._saved_count = 0
        self._ready_at: dict[PreviewKind, float] = {}
        self._started_at = self._saved_at = access.clock.monotonic()
        self._competing = read_competing_work(access.database, self._job)

    def read(self) -> Iterator[None]:
        """Download and save until done or other work must go first. Raises: LeaseLost, NotYet."""
        while kinds := self._next_kinds():
            self._run.check()
            wait = self._read_next(kinds)
            if wait is not None:
                yield from self._wait(wait)
            elif len(self._unsaved) >= SAVE_BATCH_SIZE:
                yield from self._save()
            else:
                continue
            self._competing = read_competing_work(self._access.database, self._job)
            if self._should_stop():
                break
        yield from self._save()
        if self._skipped_reserved_ads and not self._saved_count:
            # Postpone: a follow-up job would find the same ads still reserved.
            pause = timedelta(seconds=MAX_UNSAVED_SECONDS)
            raise NotYet("another job is reading the same previews", retry_after=pause)

    def _next_kinds(self) -> Sequence[PreviewKind]:
        """Return the preview kinds whose next ad is urgent enough, most urgent first."""
        cutoff = self._priority_cutoff()
        rank_by_kind = {
            kind: self._rank_by_ad[queue[0][0]]
            for kind, queue in self._queues.items()
            if queue and queue[0][0].priority <= cutoff
        }
        return sorted(rank_by_kind, key=rank_by_kind.__getitem__)

    def _priority_cutoff(self) -> int:
        """Return the least urgent (highest) priority to read before yielding to other domains."""
        waiting_priority = self._competing.priority
        if self._job.pool is Pool.INTERACTIVE:
            cutoff = int(Priority.FIRST_SCREEN)
        elif waiting_priority is None:
            cutoff = Priority.ACTIVE
        elif self._saved_count < MAX_ADS_PER_TURN:
            cutoff = waiting_priority
        else:
            cutoff = waiting_priority - 1  # Yield to domains of the same priority too.
        # Every run must make progress, even if its first ad is beyond the cutoff.
        return cutoff if self._saved_count else max(cutoff, self._top_priority)

    def _should_stop(self) -> bool:
        """Return whether to end this run, although previews remain.

        It ends if users have opened more of the domain's ads, if another kind of job needs the
        thread, or if an interactive job has used up its time.
        """
        if self._competing.opened > self._opened_count:
            return True  # the next job begins with the ads that were opened meanwhile
        is_late = self._saved_at - self._started_at > INTERACTIVE_SECONDS
        return self._competing.thread_is_needed or (self._job.pool is Pool.INTERACTIVE and is_late)

    def _read_next(self, kinds: Sequence[PreviewKind]) -> timedelta | None:
        """Read one preview and return None, or return the wait if all kinds are rate limited."""
        now = self._access.clock.monotonic()
        for kind in kinds:
            if self._ready_at.get(kind, now) > now:
                continue
            wait = self._read_first(self._queues[kind])
            if wait is None:
                return None
            self._ready_at[kind] = now + wait.total_seconds()
        return timedelta(seconds=max(min(self._ready_at[kind] for kind in kinds) - now, 0.001))

    def _read_first(self, queue: deque[list[DueAd]]) -> timedelta | None:
        """Read the first preview of a queue unless another job does, or return how long to wait."""
        ads = self._reservations.take(queue[0])
        if ads is None:
            self._skipped_reserved_ads = True
            queue.popleft()
            return None
        if ads:
            result = read_preview(ads[0], self._job.pool, access=self._access)
            if not isinstance(result, PreviewResult):
                self._reservations.give_back(ads)
                return result
            self._unsaved += [replace(result, ad=ad) for ad in ads]
        # Ads that `take` left out were stored meanwhile by the job of another domain or advertiser.
        already_read = [ad for ad in queue.popleft() if ad not in ads]
        self._opened_count -= sum(ad.priority is Priority.OPENED for ad in already_read)
        return None

    def _wait(self, wait: timedelta) -> Iterator[None]:
        """Sleep briefly, or raise NotYet if the wait is too long or too many jobs are running."""
        access = self._access
        if access.clock.monotonic() - self._saved_at + wait.total_seconds() > MAX_UNSAVED_SECONDS:
            yield from self._save()
        waited = timedelta(seconds=access.clock.monotonic() - self._saved_at)
        # A bulk job may sleep on its thread only if older running jobs do not fill all the slots.
        has_slot = self._job.pool is Pool.INTERACTIVE or self._competing.older < access.slots
        if waited + wait > access.max_wait or not has_slot:
            yield from self._save()
            # Wait longer the more jobs share the rate limit, so they do not all retry together.
            delay = min(max(wait, access.pause * self._competing.jobs), MAX_POSTPONEMENT)
            raise NotYet("previews wait for the rate limit", retry_after=delay)
        access.clock.sleep(min(wait.total_seconds(), NAP_SECONDS))
        yield

    def _save(self) -> Iterator[None]:
        if not self._unsaved:
            return
        count = self._run.lease.job.checkpoint.get("previews", 0) + len(self._unsaved)
        self._steps.save(self._run, {"previews": count}, write=self._write)
        self._reservations.recount_others(self._preview_limit)
        self._saved_count += len(self._unsaved)
        self._opened_count -= sum(result.ad.priority is Priority.OPENED for result in self._unsaved)
        self._unsaved, self._saved_at = [], self._access.clock.monotonic()
        yield

    def _write(self, connection: Connection) -> None:
        domain = self._job.task["domain"]
        store_preview_results(connection, domain, self._unsaved)
        self._reservations.release(connection, [result.ad for result in self._unsaved])
        remaining_ads = [ad for queue in self._queues.values() for ads in queue for ad in ads]
        update_backlog(connection, domain, remaining_ads)
