"""`ppcfetch worker`: run a pool's background jobs, or with `--check`, test a worker's health.

A running worker locks an *alive file* and touches it every few seconds; `--check` inspects that
file. Health checks run constantly, so heavy imports are deferred until a worker really starts.
"""

import fcntl
import gc
import os
import sys
import time
from contextlib import suppress
from pathlib import Path

import click

from ppcfetch.cli.files import refuse_dash
from ppcfetch.errors import PpcFetchError
from ppcfetch.pool import Pool

MAX_SILENCE_SECONDS = 60


@click.command()
@click.option(
    "--pool",
    type=click.Choice([pool.value for pool in Pool]),
    required=True,
    help="The pool whose jobs to run.",
)
@click.option(
    "--threads",
    type=click.IntRange(1, 256),
    default=4,
    show_default=True,
    help="How many jobs to run at the same time.",
)
@click.option(
    "--alive-file",
    type=click.Path(path_type=Path),
    callback=refuse_dash,
    help="File that the worker touches every few seconds; by default in PPCFETCH_DATA_DIR.",
)
@click.option(
    "--check",
    is_flag=True,
    help="Only test this machine's worker of the pool: exit with 0 if it is healthy, else with 1.",
)
def worker(pool: str, threads: int, alive_file: Path | None, *, check: bool) -> None:
    """Run jobs until SIGTERM, then requeue the unfinished jobs and exit with 0.

    A second signal ends the process immediately. Even then, no job is lost.
    """
    name = f"worker-{pool}.alive"
    if check:
        _check_health(alive_file or _data_dir() / name)
        return

    # Start fast, because the jobs of a killed worker may be waiting. Imports leave little garbage,
    # so the garbage collector is off until they are done.
    gc.disable()
    from ppcfetch.settings import load_settings
    from ppcfetch.wiring.startup_scan import run_startup_scan

    settings = load_settings()
    # A new worker takes over the jobs of dead workers. To be sure of a death, it must look twice,
    # a second apart. So take the first look now, and use that second to import the rest.
    startup_scan = run_startup_scan(settings, Pool(pool))
    from ppcfetch.cli.terminal import log_unknown_settings
    from ppcfetch.infrastructure import logs
    from workers.main import run_worker

    gc.freeze()  # Later collections skip all that was imported.
    gc.enable()

    logs.configure(pool=pool)
    log_unknown_settings()
    file = alive_file or settings.data_dir / name
    exit_code = run_worker(
        settings, pool=Pool(pool), threads=threads, alive_file=file, startup_scan=startup_scan
    )
    sys.exit(exit_code)


def _data_dir() -> Path:
    """Return `Settings.data_dir` without importing the settings, which takes ten times as long."""
    from ppcfetch.settings.parsing import data_folder, read_env_variables

    variables = [*os.environ.items(), *read_env_variables().items()]
    for name, value in variables:
        if value and name.upper() == "PPCFETCH_DATA_DIR":
            return data_folder(Path(value))
    return data_folder(Path("var"))


def _check_health(file: Path) -> None:
    """Raise PpcFetchError if the worker that touches the file is gone, hangs or has a problem."""
    try:
        age = time.time() - file.stat().st_mtime
    except OSError as error:
        raise PpcFetchError(f"{file}: {str(error.strerror).lower()}") from None
    problem = ""
    with suppress(OSError):  # A healthy worker has no such file.
        problem = Path(f"{file}.problem").read_text(encoding="utf-8") or "see its log"
    if age > MAX_SILENCE_SECONDS:
        advice = f"it last reported that {problem}" if problem else "start it again"
        raise PpcFetchError(f"the worker has been silent for {age:,.0f} s: {advice}")
    if _has_lost_lock(file):
        raise PpcFetchError("the worker's process has ended: start it again")
    if problem:
        raise PpcFetchError(f"the worker is unhealthy: {problem}")
    click.echo("The worker is healthy.")


def _has_lost_lock(file: Path) -> bool:
    """Return whether the worker that locked the file has exited."""
    try:
        with file.open("rb") as stream:
            fcntl.flock(stream, fcntl.LOCK_EX | fcntl.LOCK_NB)
            # Nobody holds the lock. Where locks are unsupported, a worker leaves the file empty,
            # so only content proves that a worker once held the lock.
            return bool(stream.read(1))
    except OSError:  # The worker still holds the lock, or the file cannot be opened or locked.
        return False
