"""The supervisor keeps programs running for months."""

import os
import shutil
import signal
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.local_servers.supervisor import MAX_LOG_BYTES, Program, Supervisor
from tests.support.waiting import wait_until

TALKS = """
import os, signal
signal.signal(signal.SIGUSR1, lambda *_: print("more", flush=True))
print(os.getpid(), flush=True)
while True:
    signal.pause()
"""


def a_program(folder: Path, code: str) -> Program:
    """Return a program that runs Python code."""
    return Program("talker", [sys.executable, "-c", code], {}, folder / "logs" / "talker.log")


def test_the_log_of_a_program_that_never_ends_stays_bounded(tmp_path: Path) -> None:
    """The program continues in the same file, and one older file is kept."""
    program = a_program(tmp_path, TALKS)
    supervisor = Supervisor(grace_seconds=5, print_line=lambda _: None)
    supervisor.start(program)
    wait_until(lambda: program.log.read_bytes().endswith(b"\n"), describe="it has started")
    pid = int(program.log.read_text())
    os.truncate(program.log, MAX_LOG_BYTES + 1)

    supervisor.poll()
    length = program.log.stat().st_size
    os.kill(pid, signal.SIGUSR1)
    wait_until(lambda: program.log.read_bytes() != b"", describe="it has written more")
    after = program.log.read_bytes()
    supervisor.stop()

    assert (length, after) == (0, b"more\n")
    assert program.log.with_suffix(".log.1").stat().st_size == MAX_LOG_BYTES + 1


@pytest.mark.proof
def test_a_program_that_cannot_be_started_again_is_tried_later(tmp_path: Path) -> None:
    """A full disk must not stop all other programs."""
    program = a_program(tmp_path, "raise SystemExit(3)")
    lines: list[str] = []
    supervisor = Supervisor(grace_seconds=5, print_line=lines.append)
    supervisor.start(program)
    look_until(supervisor, lambda: bool(lines))
    program.log.unlink()
    program.log.mkdir()

    look_until(supervisor, lambda: "cannot be started" in lines[-1])
    program.log.rmdir()
    look_until(supervisor, lambda: "ended with code 3" in lines[-1])
    supervisor.stop()


def test_a_full_disk_is_named_instead_of_the_step_that_it_made_fail(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    full = shutil.disk_usage(tmp_path)._replace(free=0)
    monkeypatch.setattr(shutil, "disk_usage", lambda _folder: full)

    with pytest.raises(PpcFetchError, match=r"^the disk is full: make room in "):
        Supervisor(grace_seconds=1, print_line=print).run_once(
            a_program(tmp_path, "raise SystemExit(1)")
        )


def look_until(supervisor: Supervisor, has_happened: Callable[[], bool]) -> None:
    """Let the supervisor check its programs until something has happened."""

    def looked() -> bool:
        supervisor.poll()
        return has_happened()

    wait_until(looked, describe="the supervisor has seen it")
