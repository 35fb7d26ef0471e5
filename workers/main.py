"""The entry point of `ppcfetch worker`: set up signals and connections, and run the worker."""

import gc
import os
import signal
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import replace
from pathlib import Path

from ppcfetch.infrastructure.memory import RELEASE_EVERY, limit_free_memory, release_memory
from ppcfetch.operations.monitoring.background import repeat_in_background
from ppcfetch.pool import Pool
from ppcfetch.queue.liveness import StartupScan
from ppcfetch.queue.worker_ports import WorkerPorts
from ppcfetch.settings import Settings
from ppcfetch.wiring.worker import open_worker
from workers.pool import EXIT_OK, WorkerConfig, WorkerPool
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
    startup_scan: StartupScan | None = None,
) -> int:
    """Run jobs until SIGTERM or SIGINT, requeue the running jobs, and return the exit code.

    A second signal exits immediately, which loses no job. `opening` opens and closes the worker's
    connections; crash tests replace it to observe them. `startup_scan` is from `run_startup_scan`.
    Raises: ConfigurationError if the database, Redis or the settings are unusable.
    """
    config = WorkerConfig(
        pool=pool,
        threads=threads,
        limits=settings.limits,
        sweep_interval=settings.sweep_every,
        budget=settings.budget_of(pool),
        alive_file=alive_file,
    )
    limit_free_memory()
    system_threads = SystemThreads()
    stopping = system_threads.signal()

    def stop() -> None:
        if stopping.is_set():
            os._exit(EXIT_SECOND_SIGNAL)
        stopping.set()

    # Install this before locking a consumer name, so that a stop during start-up releases the name.
    on_signals((signal.SIGTERM, signal.SIGINT), stop)
    with (
        opening(settings, pool=pool, threads=threads) as ports,
        repeat_in_background("memory", release_memory, RELEASE_EVERY),
    ):
        worker = WorkerPool(
            replace(ports, startup_scan=startup_scan), config, system_threads, stopping
        )
        gc.freeze()  # Otherwise every full collection stops all jobs to look through the libraries.
        exit_code = worker.run()
        if exit_code != EXIT_OK:
            ports.record_crash()
        return exit_code
