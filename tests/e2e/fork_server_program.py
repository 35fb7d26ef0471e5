"""Import everything once, then fork a process for each line of standard input.

At the end of the input, kill all children.
"""

import gc
import importlib
import json
import os
import pkgutil
import random
import runpy
import selectors
import signal
import sys
import traceback
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import gunicorn.config

import ppcfetch.cli
from ppcfetch.cli import main
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure import http
from ppcfetch.text.prices.terms import read_terms
from ppcfetch.verdicts.names import likeness
from tests.e2e import crashing_worker
from tests.support.templates import share_compiled_templates

WARM = (
    *(module.name for module in pkgutil.iter_modules(ppcfetch.cli.__path__, "ppcfetch.cli.")),
    "fixtures.emulator.server",
    "gunicorn.app.wsgiapp",
    "gunicorn.workers.gthread",
    "ppcfetch.infrastructure.logs",
    "ppcfetch.wiring.worker",
    "workers.main",
    "web.wsgi",
    "anyio._backends._asyncio",
    "httpcore",
    "psycopg",
    "sqlalchemy.dialects.postgresql.psycopg",
)
LOOK_SECONDS = 0.02
_PHRASES = (
    "Walking Boots From £39",
    "Save Up to 40% on All the Tents",
    "Free Delivery on Orders Over $50",
    "Made for the Hills",
    "Tarnside",
)


def _fill_caches() -> None:
    """Build the tables and patterns that would take each child up to a few seconds."""
    http.HttpClient()  # loads the certificate authorities, and starts no thread
    DomainName.parse("github.io")  # loads both lists of public suffixes
    likeness("Tarnside Ltd", DomainName("tarnside.example"))  # loads the names of all countries
    for phrase in _PHRASES:
        read_terms(phrase)


def serve() -> None:
    """Fork children until the input ends; write each exit code into a file."""
    gc.disable()
    for module in WARM:
        importlib.import_module(module)
    _fill_caches()
    gc.freeze()
    gc.enable()
    os.write(1, b"ready\n")
    children: dict[int, str] = {}
    buffer = b""
    with selectors.DefaultSelector() as selector:
        selector.register(0, selectors.EVENT_READ)
        while True:
            if selector.select(LOOK_SECONDS):
                data = os.read(0, 65536)
                if not data:
                    break
                *lines, buffer = (buffer + data).split(b"\n")
                for line in lines:
                    command = json.loads(line)
                    pid = fork(command)
                    children[pid] = command["exit"]
                    os.write(1, f"{pid}\n".encode())
            reap(children)
    for pid in children:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)  # it may not have its own group yet
            os.killpg(pid, signal.SIGKILL)
        os.waitpid(pid, 0)


def reap(children: dict[int, str]) -> None:
    """Write the exit codes of children that have ended."""
    for pid, exit_file in list(children.items()):
        ended, status = os.waitpid(pid, os.WNOHANG)
        if ended:
            del children[pid]
            partly = Path(f"{exit_file}.part")
            partly.write_text(str(os.waitstatus_to_exitcode(status)))
            partly.rename(exit_file)


def fork(command: dict[str, Any]) -> int:
    """Fork a child that runs the command; return its process ID."""
    pid = os.fork()
    if pid:
        return pid
    code = 1
    try:
        os.setsid()  # as under `up`; Linux shares the cores between sessions
        os.execv = os.execve = run_module
        os.chdir(command["folder"])
        # gunicorn would return to the folder of its import: the clone, whose .env has real keys.
        gunicorn.config.Chdir.default = command["folder"]
        log = os.open(command["log"], os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        nothing = os.open(os.devnull, os.O_RDONLY)
        for target, source in ((0, nothing), (1, log), (2, log)):
            os.dup2(source, target)
        os.environ.clear()
        os.environ.update(command["environment"])
        sys.argv = ["ppcfetch", *command["arguments"]]
        random.seed()
        code = run()
    except Exception:  # noqa: BLE001 - as the interpreter would
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code)


def run_module(_python: str, command: list[str], environment: dict[str, str] | None = None) -> None:
    """Stand in for an exec of `python -m MODULE`, which would import everything again."""
    assert command[:2] == [sys.executable, "-m"], command
    os.environ.update(environment or {})
    sys.argv = command[2:]
    runpy.run_module(command[2], run_name="__main__", alter_sys=True)
    sys.exit(0)


def run() -> int:
    """Run the command, or the worker that crashes if the environment asks for it."""
    try:
        if crashing_worker.VARIABLE in os.environ:
            return crashing_worker.run(sys.argv[1:])
        main()
    except SystemExit as left:
        return left.code if isinstance(left.code, int) else int(left.code is not None)
    return 0


if __name__ == "__main__":
    with TemporaryDirectory() as templates:
        share_compiled_templates(Path(templates))
        serve()
