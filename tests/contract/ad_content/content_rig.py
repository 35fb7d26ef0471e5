"""Domains whose previews are read, with an archive of previews in memory."""

import re
from collections.abc import Iterator, Mapping, Sequence
from datetime import timedelta
from functools import partial
from hashlib import sha256
from typing import Any

from ppcfetch.ad_content.previews import PreviewAccess, read_previews
from ppcfetch.ad_content.request import (
    COUNTRIES,
    DETAILS,
    PREVIEWS,
    PROFILE,
    ContentRequests,
    queue_content,
    queue_previews,
)
from ppcfetch.archive.ad import Ad, Preview, PreviewKind
from ppcfetch.archive.content import AdContent, Picture, Words
from ppcfetch.catalogue.backlog import read_backlog
from ppcfetch.checks.lifecycle.postgres.ends import JOB_HOOKS
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.jobs import PostgresJobs
from ppcfetch.queue.postgres.kinds import JobStepStore
from tests.contract.database_rig import ANNA, RealRig
from tests.support.archives.emulated import LoneRun
from tests.support.builders import an_ad
from tests.support.fakes.tables import LIMITS
from tests.support.stage import StageClock, StageRateLimiter

DOMAIN = "shop.example"
PAUSE = timedelta(seconds=8)


def picture(number: int = 1) -> Picture:
    """Return a picture; each number is another one."""
    body = b"picture %d" % number
    return Picture(body, width=300, height=200, hash=sha256(body).digest(), look=-number)


def script(number: int, version: int = 1, signature: str = "s") -> Preview:
    """Return the preview script of an ad, as the archive writes its address."""
    url = f"https://scripts.example/content.js?client=x&creativeId={number}&versionId={version}"
    return Preview(PreviewKind.SCRIPT, f"{url}&sig={signature}")


def image(number: int) -> Preview:
    """Return the preview of an ad that is a picture."""
    return Preview(PreviewKind.IMAGE, f"https://pictures.example/simgad/{number}", 300, 200)


def text_ad(number: int, preview: Preview | None = None, **changes: Any) -> Ad:
    """Return an ad with a script; each number was shown an hour earlier than the one before."""
    return an_ad(number, preview=preview or script(number), **changes)


class PreviewArchive:
    """The port `Previews`: what is not in `answers` says its own address."""

    def __init__(self) -> None:
        self.answers: dict[str, AdContent | Exception] = {}
        self.asked: list[str] = []

    def read(self, preview: Preview, *, via: str) -> AdContent:
        url = str(preview.url).partition("&sig=")[0]
        self.asked.append(url)
        answer = self.answers.get(url)
        if isinstance(answer, Exception):
            raise answer
        number = int(re.findall("[0-9]+", url)[0])
        words = Words(headline=f"Offer {'I' * number}")
        if preview.kind is PreviewKind.IMAGE:
            return AdContent(picture=picture(number))
        return answer or AdContent(words, picture(number))


class Bell:
    """The port `Publisher`: keeps what was published."""

    def __init__(self) -> None:
        self.published: list[tuple[int, Pool]] = []

    def publish(self, jobs: Sequence[tuple[int, Pool]]) -> int:
        self.published += jobs
        return len(jobs)


class Content:
    """One domain after another: walked, queued, read."""

    def __init__(self, postgres: RealRig, *, window: int = 300, in_line: bool = False) -> None:
        self.postgres = postgres
        self.window = window
        self.archive = PreviewArchive()
        self.pictures, self.scripts = StageRateLimiter(), StageRateLimiter()
        self.clock = StageClock()
        self.steps = JobStepStore(postgres.engine, self.clock, JOB_HOOKS)
        self.jobs = PostgresJobs(
            postgres.engine,
            LIMITS,
            JOB_HOOKS,
            runnable_kinds={PREVIEWS, COUNTRIES, DETAILS, PROFILE},
        )
        self.max_wait = timedelta(0)
        after_walk = (
            partial(queue_content, previews=window, with_countries=False)
            if in_line
            else partial(queue_previews, preview_limit=window)
        )
        self.pages = PostgresPages(postgres.engine, after_walk)
        self.bell = Bell()
        self.requests = ContentRequests(postgres.engine, self.bell, previews=window, window=8)

    def walked(self, *ads: Ad, domain: str = DOMAIN) -> None:
        """Check a domain that has these ads, to its end."""
        job_id = self.postgres.ask(domain).check.job_id or 0
        rig_pages, self.postgres.pages = self.postgres.pages, self.pages
        self.postgres.write(self.postgres.lease(job_id), ads, last=True)
        self.postgres.pages = rig_pages

    def queued(self, kind: str = PREVIEWS) -> Sequence[Mapping[str, Any]]:
        """Return the active jobs of a kind."""
        rows = self.postgres.run(
            "SELECT id, subject, pool, requester, checkpoint FROM jobs"
            " WHERE kind = :kind AND state IN ('queued', 'running') ORDER BY id",
            kind=kind,
        )
        return [dict(row._mapping) for row in rows]  # noqa: SLF001 - part of its interface

    def leased(self, kind: str = PREVIEWS) -> LoneRun:
        """Return a run of the oldest job of a kind."""
        job = self.queued(kind)[0]
        self.postgres.due.admit()
        request = LeaseRequest(job["id"], f"previews {job['id']}")
        answer = self.jobs.take_lease([request], holder=ANNA, pool=Pool(job["pool"]))[job["id"]]
        assert isinstance(answer, Lease), answer
        run = LoneRun(answer.job)
        run.lease = answer
        return run

    def read(self, run: LoneRun | None = None) -> None:
        """Run the oldest job until it ends."""
        for _ in self.reading(run or self.leased()):
            pass

    def read_all(self):
        """Run jobs until none is left."""
        while self.queued():
            self.read()

    def open(self, *ads, domain=DOMAIN):
        """Have a person look at these ads; return whether anything is requested."""
        keys = [(ad.advertiser_id, ad.creative_id) for ad in ads]
        return self.requests.request_ads(DomainName(domain), keys, 7)

    def backlog(self, *domains):
        """Return the backlog of these domains, or of all."""
        with self.postgres.engine.connect() as connection:
            return read_backlog(connection, domains or None)

    def reading(self, run: LoneRun) -> Iterator[None]:
        """Run a job; stop after each step that it has stored."""
        access = PreviewAccess(
            self.archive,
            {PreviewKind.IMAGE: self.pictures, PreviewKind.SCRIPT: self.scripts},
            PAUSE,
            self.postgres.engine,
            self.clock,
            self.max_wait,
        )
        return read_previews(run, access=access, steps=self.steps, preview_limit=self.window)

    def stored(self, domain: str = DOMAIN) -> dict[str, dict[str, Any]]:
        """Return what is stored about a domain's ads, by the last digits of their IDs."""
        rows = self.postgres.run(
            "SELECT * FROM ad_content WHERE domain = :domain ORDER BY creative_id", domain=domain
        )
        return {row.creative_id.lstrip("CR0"): dict(row._mapping) for row in rows}  # noqa: SLF001 - part of its interface
