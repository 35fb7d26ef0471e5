"""The database in memory, as far as the simulation needs it, on a virtual clock.

The contract suites run the same tests on this and on the real server.
"""

from dataclasses import astuple, replace

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.checks.lifecycle.check import CheckKind, CheckTask
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.page_changes import PageChanges, StoredPageData, compute_changes
from ppcfetch.checks.paging.run_job import Progress
from ppcfetch.errors import DatabaseFull, LeaseLost
from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.pause import Pause
from tests.support.fakes.checks import FakeDue
from tests.support.fakes.tables import LoggedPage


class FakeDatabase(FakeDue):
    """All ports of rows; `advance` lets time pass, `down` and `lose_next_reply` are its faults."""

    def pause_of(self, pool: Pool) -> Pause | None:
        with self.call(writes=False):
            return self.pauses.get(pool)

    def pause(self, pool: Pool, action: OperatorAction) -> bool:
        with self.call():
            if pool in self.pauses:
                return False
            self.pauses[pool] = Pause(pool, self.moment(), action.who, action.reason)
            return True

    def resume(self, pool: Pool, _action: OperatorAction) -> bool:
        with self.call():
            return self.pauses.pop(pool, None) is not None

    def write_page(self, lease: Lease, page: ArchivePage, checkpoint: Checkpoint) -> Progress:
        with self.call():
            logged = self._written_before(lease)
            if logged is None:
                if self.full:
                    raise DatabaseFull("the database has no room")
                logged = self._write(lease, page, checkpoint)
            job = lease.job.advanced(checkpoint.to_json(), ended=checkpoint.ended)
            check = self.check_of(job)
            return Progress(
                job,
                new=logged.new,
                changed=logged.changed,
                found=check.found,
                barren=self.barren[check.id],
            )

    def _written_before(self, lease: Lease) -> LoggedPage | None:
        """Return the log's line when only the answer was lost, None when it is to be written."""
        row = self.jobs.get(lease.job.id)
        if row is not None and row.is_under(lease):
            if row.job.pages == lease.job.pages and row.job.state is JobState.RUNNING:
                return None
            logged = self.page_log.get((row.job.id, row.job.pages))
            once_more = row.job.pages == lease.job.pages + 1
            if once_more and logged is not None and logged.fence == lease.fence:
                return logged
        raise LeaseLost(f"job {lease.job.id} is no longer held under fence {lease.fence}")

    def _write(self, lease: Lease, page: ArchivePage, checkpoint: Checkpoint) -> LoggedPage:
        row = self.jobs[lease.job.id]
        row.job = row.job.advanced(checkpoint.to_json())
        row.beat_at = row.progressed_at = self.moment()
        stored = self._store(page, lease)
        self._count(lease, page, stored)
        self._mark(lease, checkpoint)
        logged = LoggedPage(lease.fence, lease.holder, stored.new, stored.changed, self.moment())
        self.page_log[row.job.id, row.job.pages] = logged
        if checkpoint.ended:
            row.change(state=JobState.DONE)
            row.finished_at = self.moment()
            self.close([row.job.id], saw_all=checkpoint.saw_all)
        return logged

    def _store(self, page: ArchivePage, lease: Lease) -> PageChanges:
        task = CheckTask.from_json(lease.job.task)
        domain = task.domain.name
        known = {key[1:]: stored for key, stored in self.ads.items() if key[0] == domain}
        stored = compute_changes(page.ads, StoredPageData(ads=known), task.check_id)
        for one in stored.ads:
            self.ads[domain, one.ad.advertiser_id, one.ad.creative_id] = one
        self.domains[domain].ads += stored.new
        return stored

    def _mark(self, lease: Lease, checkpoint: Checkpoint) -> None:
        check = self.check_of(lease.job)
        if check.pages == 1:
            self.start_marks[check.id] = checkpoint.newest
        if checkpoint.whole or checkpoint.dirty:
            in_order = check.in_order and not checkpoint.dirty
            self.checks[check.id] = replace(check, kind=CheckKind.FULL, in_order=in_order)

    def _count(self, lease: Lease, page: ArchivePage, stored: PageChanges) -> None:
        check = self.check_of(lease.job)
        self.checks[check.id] = replace(
            check,
            total=max(filter(None, (page.total, check.total)), key=astuple, default=None),
            pages=check.pages + 1,
            found=check.found + stored.found,
            new=check.new + stored.new,
            changed=check.changed + stored.changed,
            warnings=check.warnings + len(page.warnings),
            started_at=check.started_at or self.jobs[lease.job.id].taken_at,
        )
        self.barren[check.id] = 0 if stored.found else self.barren[check.id] + 1
        domain = self.domains[check.domain.name]
        domain.total = page.total or domain.total
