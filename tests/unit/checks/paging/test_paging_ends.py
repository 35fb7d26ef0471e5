"""Every check ends, whatever the archive answers, and says how complete it is."""

from datetime import timedelta
from itertools import count

from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.archive.ad import ArchivePage, Query, TotalRange
from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.wire.page import read_page
from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from ppcfetch.checks.paging.run_job import MAX_BARREN_PAGES
from ppcfetch.errors import (
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
)
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import RunBudget
from tests.support.archives.answers import NOW, answer, row, seconds, written
from tests.support.stage import Stage

TOO_MANY = 1000
"""Pages after which the archive ends, so that a test can fail."""

OF_ANOTHER_DOMAIN = 10
"""From this number on, an ad belongs to another domain than the one that was asked for."""

ADS = st.lists(st.integers(0, 12), max_size=3)
CURSORS = st.sampled_from(["new", "a", "b", "none"])
TOTALS = st.sampled_from([None, TotalRange(0, 0), TotalRange(3, 3), TotalRange(900, 1000)])
ERRORS = st.sampled_from(
    [
        *[None] * 6,
        ArchiveRejected("400"),
        ArchiveUnavailable("503"),
        ArchiveUnreadable("odd", field="1"),
        ArchiveThrottled("429"),
    ]
)
type Step = tuple[list[int], str, TotalRange | None, Exception | None]
STEPS = st.lists(st.tuples(ADS, CURSORS, TOTALS, ERRORS), max_size=12)


class ScriptedArchive:
    """Answers from a script, then repeats its last page under ever new cursors."""

    def __init__(self, script: list[Step], dated: bool) -> None:  # noqa: FBT001 - drawn
        self.script = script
        self.dated = dated
        self.pages: list[ArchivePage] = []
        self.cursors: list[str | None] = []
        self._cursors = count(1)

    def page(self, query: Query, cursor: str | None, *, via: str = DIRECT) -> ArchivePage:
        del via
        self.cursors.append(cursor)
        if len(self.cursors) <= len(self.script):
            numbers, following, total, error = self.script[len(self.cursors) - 1]
            if error is not None:
                raise error
        else:
            numbers, _, total, _ = self.script[-1] if self.script else ([], "new", None, None)
            following = "new" if len(self.cursors) < TOO_MANY else "none"
        names = {"new": f"cursor {next(self._cursors)}", "none": None}
        shown = {"1": seconds(NOW)} if self.dated else None
        rows = [
            row(n, k7=shown, k14="other.example" if n >= OF_ANOTHER_DOMAIN else query.domain.name)
            for n in numbers
        ]
        lower, upper = (str(total.lower), str(total.upper)) if total else (None, None)
        body = written(answer(*rows, k2=names.get(following, following), k4=lower, k5=upper))
        self.pages.append(read_page(body, now=NOW, query=query))
        return self.pages[-1]

    @property
    def has_ended(self) -> bool:
        """Whether its last answer was an end of the list."""
        if len(self.cursors) <= len(self.script) and self.script[len(self.cursors) - 1][3]:
            return False
        return self.pages[-1].next_cursor is None


@given(script=STEPS, dated=st.booleans(), pages_a_run=st.integers(1, 12))
def test_a_check_ends_soon_after_the_last_new_ad(
    script: list[Step],
    dated: bool,  # noqa: FBT001 - drawn
    pages_a_run: int,
) -> None:
    """However often it is interrupted."""
    stage = Stage()
    archive = ScriptedArchive(script, dated)
    stage.walked = archive
    asked = stage.request(CheckReason.IMPORT)
    worker = stage.worker(Pool.BULK, budget=RunBudget(pages_a_run, timedelta(hours=1)))

    for _ in range(60):
        worker.work()
        stage.pass_time(stage.limits.lease * 20)
        stage.sweep(worker)

    job, check = stage.database.jobs[1].job, stage.database.get(asked.check.id)
    assert job.state in {JobState.DONE, JobState.DEAD}
    if check.state is CheckState.DONE:
        assert (archive.has_ended, check.error) == (True, None)
    else:
        assert check.state is (CheckState.PARTIAL if check.pages else CheckState.FAILED)
        assert check.error
    # An empty end is asked for up to three times before it is believed: it is no barren page.
    pages = [page for page in archive.pages if page.ads or page.next_cursor]
    brought = [{ad.creative_id for ad in page.ads} for page in pages]
    seen: set[str] = set()
    last = 0
    for number, ads in enumerate(brought, start=1):
        last = number if ads - seen else last
        seen |= ads
    # Each time that it starts from the top, a check sees again what it had found before.
    tops = sum(cursor is None for cursor in archive.cursors)
    assert len(brought) - last <= (last + MAX_BARREN_PAGES) * tops
    assert {creative for _, _, creative in stage.database.ads} == seen
