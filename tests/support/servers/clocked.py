"""Servers whose clock can be set, while all others are right."""

import shlex
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime
from pathlib import Path

from ppcfetch.infrastructure.embedded import wheels
from ppcfetch.infrastructure.embedded.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.embedded.valkey import EmbeddedValkey
from tests.support.moved_clock import COMPILER, moved_to
from tests.support.programs import require

FAKETIME = next(Path("/usr/lib").glob("*/faketime/libfaketime.so.1"), None)
"""From Debian's package `faketime`; without it the clock cannot be set."""


class ClockedValkey(EmbeddedValkey):
    """Valkey started by a script that puts `FAKETIME` between it and the clock."""

    def __init__(self, folder: Path) -> None:
        """Write the script. It has the name of the program, by which a server is recognized."""
        folder.mkdir(parents=True)
        program = wheels.valkey_program()
        self._offset = folder / "clock"
        self._offset.write_text("+0")
        clocked = {
            "LD_PRELOAD": FAKETIME or "",
            "FAKETIME_TIMESTAMP_FILE": self._offset,
            "FAKETIME_NO_CACHE": 1,
            "FAKETIME_DONT_FAKE_MONOTONIC": 1,
        }
        variables = " ".join(f"{name}={shlex.quote(str(to))}" for name, to in clocked.items())
        script = folder / program.name
        script.write_text(f'#!/bin/sh\n{variables} exec {shlex.quote(str(program))} "$@"\n')
        script.chmod(0o700)
        super().__init__(folder, binary=script)

    def set_back(self, seconds: float) -> bool:
        """Set the clock back from the right time; return False if that is not possible here."""
        self._offset.write_text(f"-{seconds:.3f}")
        return FAKETIME is not None


class _PostgresWithVariables(EmbeddedPostgres):
    def __init__(self, folder, variables):
        super().__init__(folder, durable=False)
        self._assignments = [f"{name}={value}" for name, value in variables.items()]

    def _prepare(self):
        launch = super()._prepare()
        return replace(launch, command=["/usr/bin/env", *self._assignments, *launch.command])


@contextmanager
def clocked_postgres(folder, start):
    """Run PostgreSQL with a clock that starts at a time in UTC, such as "2026-12-25 21:00:00"."""
    require("a C compiler for Linux", found=COMPILER)
    with (
        moved_to(datetime.fromisoformat(start)) as variables,
        _PostgresWithVariables(folder, variables) as server,
    ):
        yield server
