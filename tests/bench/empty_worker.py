"""A complete worker process whose handler does nothing."""

import argparse
import os
import signal
import sys
import time
from collections.abc import Iterator

from ppcfetch.infrastructure import logs
from ppcfetch.pool import Pool
from ppcfetch.queue.worker_ports import Handler, JobRun
from ppcfetch.settings import load_settings
from ppcfetch.wiring.worker import open_worker
from workers.pool import WorkerConfig, WorkerPool
from workers.threads import SystemThreads


def main() -> int:
    """Work until SIGTERM; with --print-starts, print each job and when its handler began."""
    parser = argparse.ArgumentParser(description="A worker whose handler does nothing.")
    parser.add_argument("--threads", type=int, required=True)
    parser.add_argument("--print-starts", action="store_true")
    chosen = parser.parse_args()
    pool, settings = Pool.BULK, load_settings()
    work = WorkerConfig(pool, chosen.threads, settings.limits, settings.sweep_every)
    logs.configure(pool=str(pool))
    handlers = {"empty": _handler(prints=chosen.print_starts)}
    with open_worker(
        settings, pool=pool, threads=chosen.threads, make_handlers=lambda _: handlers, kinds={}
    ) as ports:
        worker = WorkerPool(ports, work, SystemThreads())
        signal.signal(signal.SIGTERM, lambda *_: worker.stopping.set())
        return worker.run()


def _handler(*, prints: bool) -> Handler:
    def run(lease: JobRun) -> Iterator[None]:
        if prints:
            line = f"{lease.lease.job.id} {time.monotonic_ns()}\n"
            os.write(sys.stdout.fileno(), line.encode())
        yield from ()

    return run


if __name__ == "__main__":
    sys.exit(main())
