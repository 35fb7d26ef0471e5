"""A worker process: from settings to its exit code."""

import gc
import os
import signal
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path

from ppcfetch.infrastructure.memory import RELEASE_EVERY, limit_free_memory, release_memory
from ppcfetch.operations.monitoring.background import repeating
from ppcfetch.pool import Pool
from ppcfetch.queue.worker_ports import WorkerPorts
from ppcfetch.settings import Settings
from ppcfetch.wiring.worker import open_worker
from workers.pool import Work, WorkerPool
from workers.signals import on_signals
from workers.threads import SystemThreads

EXIT_SECOND_SIGNAL = 130


def run_worker(
    settings: Settings,
    *,
    pool: Pool,
    threads: int,
    alive_file: Path | None = None,
    opening: Callable[..., AbstractContextManager[WorkerPorts]] = open_worker,
) -> int:
    """Work until SIGTERM or SIGINT, hand back running jobs, and return the exit code.

    A second signal ends the process at once; nothing is lost by that. `opening` opens the ports and
    closes them; crash tests watch them through it.
    Raises: ConfigurationError when the database, Redis or the settings cannot work.
    """
    work = Work(
        pool=pool,
        threads=threads,
        limits=settings.limits,
        sweep=settings.sweep_every,
        budget=settings.budget_of(pool),
        alive_file=alive_file,
    )
    limit_free_memory()
    system = SystemThreads()
    stopping = system.signal()

    def stop() -> None:
        if stopping.is_set():
            os._exit(EXIT_SECOND_SIGNAL)
        stopping.set()

    # Before a consumer name is taken, so that a stop during the start frees that name too.
    on_signals((signal.SIGTERM, signal.SIGINT), stop)
    with (
        opening(settings, pool=pool, threads=threads) as ports,
        repeating("memory", release_memory, RELEASE_EVERY),
    ):
        worker = WorkerPool(ports, work, system, stopping)
        gc.freeze()  # Otherwise every full collection stops all jobs to look through the libraries.
        if code := worker.run():
            ports.note_failure()
        return code
