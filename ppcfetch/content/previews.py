"""Read the previews of a domain's newest ads, a few at a time, at a pace of their own."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial

import structlog
from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.ad import PreviewKind
from ppcfetch.archive.content import AdContent, Previews
from ppcfetch.archive.egress import Permit
from ppcfetch.archive.ports import RateLimiter
from ppcfetch.catalogue.views import ContentState
from ppcfetch.content.request import PREVIEWS, queue_previews
from ppcfetch.content.store import Reading, picture_at, store_readings
from ppcfetch.content.window import DueAd, due_ads
from ppcfetch.database.engine import translated
from ppcfetch.errors import NotYet, PreviewGone, PreviewUnreadable, Retryable
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.kinds import Steps
from ppcfetch.queue.worker_ports import Run
from ppcfetch.words import _

STEP = 8
"""How many previews are stored at once: a killed worker repeats no more than these."""
LONGEST_REST = timedelta(hours=1)

_LINE = text("""
SELECT count(*) FROM jobs
WHERE kind = :kind AND pool = :pool AND state IN ('queued', 'running') AND kind <> 'walk'
""")


@dataclass(frozen=True, slots=True)
class PreviewAccess:
    """What reading previews needs."""

    previews: Previews
    rate_limiters: Mapping[PreviewKind, RateLimiter]
    """Pictures and scripts are on different hosts."""
    pause: timedelta
    """How long it takes until the rate limiters allow a whole step again."""
    database: Engine


def read_previews(run: Run, *, access: PreviewAccess, steps: Steps, window: int) -> Iterator[None]:
    """Read the previews that are due, newest ad first, and store them step by step.

    While the rate limiters allow nothing the job rests, so that it occupies no thread.
    Raises: LeaseLost, NotYet.
    """
    domain, pool = run.lease.job.task["domain"], run.lease.job.pool
    with translated(), access.database.connect() as connection:
        due = due_ads(connection, domain, window)
    waits: dict[PreviewKind, timedelta] = {}
    readings: list[Reading] = []
    for ads in _by_preview(due):
        kind = ads[0].preview.kind
        if kind in waits:
            continue
        run.check()
        reading = read_preview(ads[0], pool, access=access)
        if isinstance(reading, timedelta):
            waits[kind] = reading
            continue
        readings += [replace(reading, ad=ad) for ad in ads]
        if len(readings) >= STEP:
            _save(run, domain, readings, steps=steps)
            readings = []
            yield
    if readings:
        _save(run, domain, readings, steps=steps)
        yield
    if waits:
        rest = max(min(waits.values()), access.pause * _count_jobs(access.database, pool))
        raise NotYet("previews are read slowly", retry_after=min(rest, LONGEST_REST))
    finish = partial(_finish, domain=domain, window=window)
    steps.save(run, run.lease.job.checkpoint, write=finish, ended=True)


def read_preview(ad: DueAd, pool: Pool, *, access: PreviewAccess) -> Reading | timedelta:
    """Return what an ad says and looks like, or how long to wait. No failure is raised."""
    if ad.preview.kind is PreviewKind.NONE:
        return Reading(ad, ContentState.NONE, AdContent())
    if ad.preview.kind is PreviewKind.IMAGE and ad.address:
        with translated(), access.database.connect() as connection:
            picture = picture_at(connection, ad.address)
        if picture:
            return Reading(ad, ContentState.READ, AdContent(picture=picture))
    rate_limiter = access.rate_limiters[ad.preview.kind]
    permit = rate_limiter.acquire(pool)
    if not isinstance(permit, Permit):
        return permit
    try:
        content = access.previews.read(ad.preview, via=permit.egress)
    except Retryable as failure:
        # If the egress rests from now on, the next ad learns it.
        rate_limiter.failed(permit, failure)
        return Reading(ad, ContentState.FAILED, problem=_("The archive did not show its preview."))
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


def _by_preview(due: Sequence[DueAd]) -> Iterable[Sequence[DueAd]]:
    """Return the ads that share a preview together, because it is requested once."""
    groups = defaultdict(list)
    for ad in due:
        groups[ad.address].append(ad)
    return groups.values()


def _save(run: Run, domain: str, readings: Sequence[Reading], *, steps: Steps) -> None:
    count = run.lease.job.checkpoint.get("previews", 0) + len(readings)
    write = partial(store_readings, domain=domain, readings=readings)
    steps.save(run, {"previews": count}, write=write)


def _finish(connection: Connection, domain: str, window: int) -> None:
    """Queue what is due by now: a walk that has ended meanwhile relied on this job."""
    queue_previews(connection, domain, window)


def _count_jobs(database: Engine, pool: Pool) -> int:
    """Count the jobs that share the rate, so that they do not all look for a free call at once."""
    with translated(), database.connect() as connection:
        values = {"kind": PREVIEWS, "pool": pool}
        return connection.scalar(_LINE, values) or 1
