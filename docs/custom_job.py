"""A custom kind of job, which sums numbers. This queues one and runs until you stop it.

This program is a worker of the bulk pool. Workers are handed jobs of any kind, so it runs the
built-in kinds too. Run it in place of `ppcfetch worker --pool bulk`: a worker that does not know a
job's kind postpones the job for a minute.

A kind has a `Handler`, which yields wherever it can safely stop, and optionally `JobKindHooks`,
which update other rows when the job ends.

`steps.save` writes the checkpoint, and what you pass as `write`, in one transaction. If another
worker has taken over, it raises `LeaseLost` and stores nothing. Long work must save in between, or
it stalls. Raise `NotYet` to wait without counting an attempt, or `Permanent` to make the job dead;
anything else is retried.

External requests cannot be sent exactly once, so save a step before sending, and let the handler
decide from that checkpoint whether to send again.
"""

from collections.abc import Iterator
from functools import partial

from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import JobStepStore, enqueue_jobs
from ppcfetch.queue.worker_ports import Handler, JobRun
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import find_addresses
from ppcfetch.wiring.worker import Tools, build_handlers, open_worker
from workers.main import run_worker


def add_up(run: JobRun, *, steps: JobStepStore) -> Iterator[None]:
    """Continue where the last worker stopped."""
    numbers = run.lease.job.task["numbers"]
    for count in range(run.lease.job.checkpoint.get("count", 0), len(numbers)):
        total = run.lease.job.checkpoint.get("total", 0) + numbers[count]
        after = {"count": count + 1, "total": total}
        steps.save(run, after, ended=count + 1 == len(numbers))
        print(f"{count + 1} of {len(numbers)}: {total}", flush=True)
        yield


def handlers(tools: Tools) -> dict[str, Handler]:
    """Return the kinds of jobs that this worker can run."""
    return {**build_handlers(tools), "sum": partial(add_up, steps=tools.steps)}


settings = load_settings()
database = make_engine(find_addresses(settings).database, application="sums", pool_size=1)
with database.begin() as connection:
    enqueue_jobs(
        connection, [NewJob("sum", {"numbers": [3, 4, 5]}, "three numbers", "me", Pool.BULK)]
    )
opening = partial(open_worker, make_handlers=handlers)
run_worker(settings, pool=Pool.BULK, threads=1, opening=opening)
