"""A fork behaves like a program that was started anew."""

import subprocess
import sys

import pytest

from tests.support.source import ROOT

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks its programs")

PARENT = """
import atexit, fcntl, signal, sys
from ppcfetch.infrastructure.local_servers.forked import Forked

atexit.register(print, "parent ends")
signal.signal(signal.SIGTERM, lambda *_: None)
lock = open("lock", "w")
fcntl.flock(lock, fcntl.LOCK_EX)
try:
    child = Forked(["program", "--flag"], log=open("log", "wb"), settings={"GIVEN": "yes"})
    if sys.argv[1] == "stop":
        child.send_signal(signal.SIGTERM)
    print(child.wait(60))
finally:
    print("parent cleans up")
"""
PROGRAM = """
import atexit, os, sys
from pathlib import Path

atexit.register(print, "program ends")
title = Path("/proc/self/cmdline").read_text().rstrip("\\0")
files = {one.resolve().name for one in Path("/proc/self/fd").iterdir()}
print(title, sys.argv[1:], os.environ["GIVEN"], "lock" in files, os.getsid(0) == os.getpid())
"""


def run(folder, program, action="wait"):
    (folder / "program.py").write_text(program)
    command = [sys.executable, "-c", PARENT, action]
    printed = subprocess.check_output(command, cwd=folder, env={"PYTHONPATH": str(ROOT)}, text=True)
    code, *rest = printed.splitlines()
    assert rest == ["parent cleans up", "parent ends"]
    return int(code), (folder / "log").read_text()


def test_it_has_its_own_name_settings_log_and_session_and_none_of_our_files(tmp_path):
    log = "program --flag ['--flag'] yes False True\nprogram ends\n"

    assert run(tmp_path, PROGRAM) == (0, log)


@pytest.mark.parametrize(
    ("program", "code", "last_words"),
    [
        ("raise SystemExit(2)", 2, ""),
        ("raise SystemExit('no key')", 1, "no key\n"),
        ("raise ValueError('odd')", 1, "ValueError: odd\n"),
    ],
)
def test_it_ends_as_a_program_does(tmp_path, program, code, last_words):
    ended, log = run(tmp_path, program)

    assert (ended, log.endswith(last_words), "parent" in log) == (code, True, False)


def test_a_signal_right_after_the_start_is_not_lost(tmp_path):
    assert run(tmp_path, "import time; time.sleep(600)", "stop") == (-15, "")
