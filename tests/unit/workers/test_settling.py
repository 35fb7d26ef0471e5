"""What happens to a delivery when its run has ended or never began."""

from datetime import timedelta

from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Leave, RetryLater
from ppcfetch.queue.settle import EndedRun
from tests.support.stage import Stage


def test_a_delivery_whose_outcome_is_not_in_the_row_is_left() -> None:
    """Another worker has leased the job: its message must stay."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.database.jobs[1].request = "of another worker"

    outcome = worker.finish(held)

    assert isinstance(outcome, Leave)
    assert stage.messages() == 1


def test_an_outcome_whose_answer_was_lost_is_written_again_and_counts_once() -> None:
    """Otherwise nobody would settle the delivery."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    later = RetryLater(timedelta(minutes=1), "the body was cut")
    stage.database.lose_next_reply = True

    worker.settler.settle([(held, EndedRun(held.lease, held.delivery, later))])

    row = stage.database.jobs[1].job
    assert (row.state, row.attempts) == (JobState.QUEUED, 1)
    assert stage.messages() == 0
