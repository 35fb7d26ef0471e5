"""Servers whose clock can be set, while all others are right."""

import os
import shlex
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime
from pathlib import Path

from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.support.moved_clock import COMPILER, compile_clock, moved_to
from tests.support.programs import require
from tests.support.servers.chosen import (
    ChosenPostgres,
    stream_program,
)


class ClockedValkey(EmbeddedValkey):
    """Valkey started by a script that puts `moved_clock` between it and the clock."""

    def __init__(self, folder: Path) -> None:
        """Write the script. It has the name of the program, by which a server is recognized."""
        folder.mkdir(parents=True)
        program = stream_program()
        self._offset = folder / "clock"
        self._offset.touch()
        library = compile_clock(folder, 0, f'-DSET_BACK="{self._offset}"') if COMPILER else ""
        variables = f"LD_PRELOAD={shlex.quote(str(library))}"
        script = folder / program.name
        script.write_text(f'#!/bin/sh\n{variables} exec {shlex.quote(str(program))} "$@"\n')
        script.chmod(0o700)
        super().__init__(folder, binary=script)

    def set_back(self, seconds: float) -> bool:
        """Set the clock back from the right time; return False if that is not possible here."""
        os.truncate(self._offset, round(seconds * 1000))
        return COMPILER is not None


class _PostgresWithVariables(ChosenPostgres):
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
