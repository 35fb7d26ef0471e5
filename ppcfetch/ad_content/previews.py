"""The worker job that downloads the previews of a domain's ads, most urgent first.

A check has found 300 ads for shop.example, but the ad archive lists ads without their text. Each ad
links to a preview, a script or picture with its text and appearance. This job downloads the
previews and saves them in small batches, so the domain's page fills while a user watches.

The job runs in the interactive pool if a user has opened the ads on the site, and otherwise in the
bulk pool. It ends early when other work is more urgent, and a later job continues. Previews have
their own rate limits, separate from searches. The job is a generator, which yields to the worker
after each save and each short sleep.
"""

import math
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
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
"""After this many ads, a domain gives way to other domains of the same priority."""
INTERACTIVE_SECONDS = 10.0
"""An interactive job hands over to a new job after this long, to avoid being moved to bulk."""
MAX_UNSAVED_SECONDS = 2.0
"""How long results may stay unsaved while waiting for a full batch."""
MAX_SLEEP_SECONDS = 0.5
"""A job that waits for the rate limit looks for more urgent work after each sleep."""
_MIN_WAIT_SECONDS = 0.001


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
    run: JobRun, *, access: PreviewAccess, steps: JobStepStore, preview_limit: int
) -> Iterator[None]:
    """Download a domain's previews until none is left or other work is more urgent.

    The task's only key is `domain`. The checkpoint's only key is `previews`, the number of ads for
    which the job has stored a result.

    At most `preview_limit` ads are read automatically. A long wait for the rate limit postpones the
    job, so that it occupies no thread.
    Raises: LeaseLost, NotYet.
    """
    with translate_db_errors(), access.database.connect() as connection:
        due = due_ads(connection, run.lease.job.task["domain"], preview_limit)
    if due:
        yield from _PreviewRun(run, due, access, steps, preview_limit=preview_limit).read()
    finish = partial(
        queue_successors, job=run.lease.job, preview_limit=preview_limit, slots=access.slots
    )
    steps.save(run, run.lease.job.checkpoint, write=finish, ended=True)


def read_preview(ad: DueAd, pool: Pool, *, access: PreviewAccess) -> PreviewResult | timedelta:
    """Return the result of one download, even a failed one, or the wait for the rate limit."""
    result = _read_without_request(ad, access.database)
    if result is not None:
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
        # If this failure starts a cooldown, the next ad's `acquire` returns the wait.
        return _record_retryable_failure(ad, failure, rate_limiter, permit)
    except PreviewGone as gone:
        result = PreviewResult(ad, ContentState.GONE, problem=str(gone))
    except PreviewUnreadable as unreadable:
        result = PreviewResult(ad, ContentState.FAILED, problem=str(unreadable))
    except Exception:  # noqa: BLE001 - one strange preview must not keep the others from being read
        structlog.get_logger().exception("preview.failed", url=ad.preview.url)
        result = PreviewResult(ad, ContentState.FAILED, problem=_("Its preview could not be read."))
    else:
        if content.words is None and content.picture is None:
            result = PreviewResult(ad, ContentState.NONE, content)
        else:
            result = PreviewResult(ad, ContentState.READ, content)
    rate_limiter.succeeded(permit)
    return result


def _record_retryable_failure(
    ad: DueAd, failure: Retryable, rate_limiter: RateLimiter, permit: Permit
) -> PreviewResult:
    """Tell the rate limiter that the archive refused or did not answer, and return the result."""
    if not isinstance(failure, PreviewForbidden):
        rate_limiter.failed(permit, failure)
        return PreviewResult(ad, ContentState.FAILED, problem=NO_RESPONSE_ERROR)
    if ad.was_forbidden:
        # A repeated 403 for one ad does not prove that we are blocked; the next preview would.
        rate_limiter.failed(permit, ArchiveUnavailable(str(failure)))
    else:
        rate_limiter.failed(permit, failure)
    return PreviewResult(ad, ContentState.FAILED, problem=FORBIDDEN_ERROR)


def _read_without_request(ad: DueAd, database: Engine) -> PreviewResult | None:
    if ad.preview.kind is PreviewKind.NONE:
        return PreviewResult(ad, ContentState.NONE, AdContent())
    if is_broken_address(ad.preview.url):
        return PreviewResult(ad, ContentState.FAILED, problem=BROKEN_PREVIEW_ERROR)
    content = _cached_content(ad, database)
    if content is None:
        return None
    return PreviewResult(ad, ContentState.READ, content)


def _cached_content(ad: DueAd, database: Engine) -> AdContent | None:
    """Return a preview's content if it is in the URL or already stored, otherwise None."""
    if ad.address is None:
        return None
    content = _content_in_url(ad)
    if content is not None:
        return content
    with translate_db_errors(), database.connect() as connection:
        if ad.preview.kind is not PreviewKind.IMAGE:
            stored_script = stored_script_content(connection, ad.address)
            if stored_script:
                return stored_script
        picture = stored_picture(connection, ad.address)
    if picture is None:
        return None
    return AdContent(picture=picture)


def _content_in_url(ad: DueAd) -> AdContent | None:
    """Return a text ad's words if they are encoded in the URL of its preview script."""
    if ad.format is not AdFormat.TEXT:
        return None
    overlay = read_overlay(ad.preview.url or "")
    if overlay and overlay.words and overlay.words.headline:
        return AdContent(overlay.words)
    return None


@dataclass(frozen=True, slots=True)
class _Download:
    """One preview to read, with all the ads that share it, most urgent first."""

    ads: list[DueAd]
    rank: int
    """The position of the first ad among all the ads that are due."""

    @property
    def priority(self) -> Priority:
        return self.ads[0].priority


@dataclass(slots=True)
class _HostQueue:
    """The downloads that share a rate limit, most urgent first.

    Each kind of preview has its own queue, so that one host's rate limit does not delay the other.
    """

    downloads: deque[_Download] = field(default_factory=deque)
    ready_at: float = -math.inf
    """The monotonic time from which the rate limiter is worth asking again."""


def _build_queues(due: Sequence[DueAd]) -> list[_HostQueue]:
    """Group the ads that share a preview, and queue the downloads by their kind of preview."""
    queues: dict[PreviewKind, _HostQueue] = defaultdict(_HostQueue)
    downloads: dict[tuple[str | None, AdContent | None], _Download] = {}
    for rank, ad in enumerate(due):
        url_content = _content_in_url(ad)
        preview_key = (ad.address, url_content)
        if preview_key in downloads:
            downloads[preview_key].ads.append(ad)
            continue
        downloads[preview_key] = _Download([ad], rank)
        kind = ad.preview.kind
        if url_content is not None:
            kind = PreviewKind.NONE  # It needs no request, so it never waits for a rate limit.
        queues[kind].downloads.append(downloads[preview_key])
    return list(queues.values())


def _count_opened(ads: Iterable[DueAd]) -> int:
    return sum(ad.priority is Priority.OPENED for ad in ads)


class _PreviewRun:
    """One run of a preview job: what is left to download, and the unsaved results."""

    def __init__(
        self,
        run: JobRun,
        due: Sequence[DueAd],
        access: PreviewAccess,
        steps: JobStepStore,
        *,
        preview_limit: int,
    ) -> None:
        self._run = run
        self._job = run.lease.job
        self._access = access
        self._steps = steps
        self._preview_limit = preview_limit
        self._reservations = PreviewReservations(access.database, run.lease)

        self._queues = _build_queues(due)
        self._first_priority = due[0].priority
        # The opened ads in `due` that no job has stored yet. If the database counts more, a user
        # has opened further ads meanwhile.
        self._known_opened_ads = _count_opened(due)
        self._has_skipped_reserved_ads = False

        self._unsaved: list[PreviewResult] = []
        self._saved_count = 0
        self._started_at = access.clock.monotonic()
        self._saved_at = self._started_at
        self._competing = read_competing_work(access.database, self._job)

    def read(self) -> Iterator[None]:
        """Download and save until done or other work must go first. Raises: LeaseLost, NotYet."""
        while queues := self._urgent_queues():
            self._run.check()
            now = self._access.clock.monotonic()
            has_advanced = self._advance_any(queues, now)
            if has_advanced and len(self._unsaved) < SAVE_BATCH_SIZE:
                continue  # Fill the batch before looking for competing work.

            if has_advanced:
                yield from self._save()
            else:
                ready_at = min(queue.ready_at for queue in queues)
                wait = timedelta(seconds=max(ready_at - now, _MIN_WAIT_SECONDS))
                yield from self._sleep_or_postpone(wait)
            self._competing = read_competing_work(self._access.database, self._job)
            if self._should_stop():
                break

        yield from self._save()
        if self._has_skipped_reserved_ads and self._saved_count == 0:
            # Postpone: a follow-up job would find the same ads still reserved.
            pause = timedelta(seconds=MAX_UNSAVED_SECONDS)
            raise NotYet("another job is reading the same previews", retry_after=pause)

    def _urgent_queues(self) -> list[_HostQueue]:
        """Return the queues whose next download is urgent enough, most urgent first."""
        cutoff = self._priority_cutoff()
        if self._saved_count == 0:
            # Every run must make progress, even if its first ad is beyond the cutoff.
            cutoff = max(cutoff, self._first_priority)
        urgent_queues = []
        for queue in self._queues:
            if queue.downloads and queue.downloads[0].priority <= cutoff:
                urgent_queues.append(queue)
        return sorted(urgent_queues, key=lambda queue: queue.downloads[0].rank)

    def _priority_cutoff(self) -> int:
        """Return the last `Priority` to read before other domains get their turn."""
        if self._job.pool is Pool.INTERACTIVE:
            return Priority.FIRST_SCREEN
        waiting_priority = self._competing.waiting_priority
        if waiting_priority is None:
            return Priority.ACTIVE  # No other domain is waiting, so read everything.
        if self._saved_count < MAX_ADS_PER_TURN:
            return waiting_priority
        # This domain has had its turn, so it reads only what is more urgent (has a lower number).
        return waiting_priority - 1

    def _should_stop(self) -> bool:
        if self._competing.opened_ads > self._known_opened_ads:
            return True  # The next job begins with the ads that were opened meanwhile.
        if self._competing.thread_is_needed:
            return True
        is_out_of_time = self._saved_at - self._started_at > INTERACTIVE_SECONDS
        return self._job.pool is Pool.INTERACTIVE and is_out_of_time

    def _advance_any(self, queues: Sequence[_HostQueue], now: float) -> bool:
        """Advance the first queue that its rate limit allows; return False if all must wait."""
        for queue in queues:
            if queue.ready_at <= now and self._advance(queue, now):
                return True
        return False

    def _advance(self, queue: _HostQueue, now: float) -> bool:
        """Read or skip a queue's next download; return False if it must wait for the rate limit."""
        download = queue.downloads[0]
        ads_to_read = self._reservations.reserve(download.ads)
        if ads_to_read is None:  # Another job is reading this preview.
            self._has_skipped_reserved_ads = True
            queue.downloads.popleft()
            return True

        if ads_to_read:
            outcome = read_preview(ads_to_read[0], self._job.pool, access=self._access)
            if isinstance(outcome, timedelta):
                self._reservations.release_now(ads_to_read)
                queue.ready_at = now + outcome.total_seconds()
                return False
            self._unsaved += [replace(outcome, ad=ad) for ad in ads_to_read]
        stored_by_other_jobs = [ad for ad in download.ads if ad not in ads_to_read]
        self._known_opened_ads -= _count_opened(stored_by_other_jobs)
        queue.downloads.popleft()
        return True

    def _sleep_or_postpone(self, wait: timedelta) -> Iterator[None]:
        """Sleep briefly, or raise NotYet if the wait is too long or too many jobs are running."""
        access = self._access
        if self._seconds_since_save() + wait.total_seconds() > MAX_UNSAVED_SECONDS:
            yield from self._save()
        total_wait = timedelta(seconds=self._seconds_since_save()) + wait
        # A bulk job may sleep on its thread only if older running jobs do not fill all the slots.
        has_slot = self._competing.older_running_jobs < access.slots
        may_sleep = self._job.pool is Pool.INTERACTIVE or has_slot
        if may_sleep and total_wait <= access.max_wait:
            access.clock.sleep(min(wait.total_seconds(), MAX_SLEEP_SECONDS))
            yield
            return

        yield from self._save()
        # Wait longer the more jobs share the rate limit, so they do not all retry together.
        delay = max(wait, access.pause * self._competing.preview_jobs)
        raise NotYet("previews wait for the rate limit", retry_after=min(delay, MAX_POSTPONEMENT))

    def _seconds_since_save(self) -> float:
        return self._access.clock.monotonic() - self._saved_at

    def _save(self) -> Iterator[None]:
        """Store the unsaved results, if there are any, together with the job's checkpoint."""
        if not self._unsaved:
            return
        count = self._run.lease.job.checkpoint.get("previews", 0) + len(self._unsaved)
        self._steps.save(self._run, {"previews": count}, write=self._write_results)
        # The same ads may be stored under other domains, which now have fewer left to read.
        self._reservations.recount_other_targets(self._preview_limit)
        self._saved_count += len(self._unsaved)
        self._known_opened_ads -= _count_opened(result.ad for result in self._unsaved)
        self._unsaved = []
        self._saved_at = self._access.clock.monotonic()
        yield

    def _write_results(self, connection: Connection) -> None:
        domain = self._job.task["domain"]
        store_preview_results(connection, domain, self._unsaved)
        self._reservations.release(connection, [result.ad for result in self._unsaved])
        remaining_ads = []
        for queue in self._queues:
            for download in queue.downloads:
                remaining_ads += download.ads
        update_backlog(connection, domain, remaining_ads)
