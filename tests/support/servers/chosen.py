"""The builds of PostgreSQL and Valkey (or Redis) on which the tests run.

They are chosen as for `ppcfetch up`, except that PostgreSQL must have its client programs, and the
major version that wrote `schema.sql`. If micromamba is installed, `make` first runs this module,
which fetches a missing server from conda-forge.
"""

import os
from functools import cache
from pathlib import Path

from ppcfetch.infrastructure.local_servers import choice, system_user, wheels
from ppcfetch.infrastructure.local_servers.installed import Installed, postgres_servers
from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.support.programs import IS_BARE

_CLIENTS = ("pg_dump", "psql")


def suits_the_tests(server: Installed) -> bool:
    """Return whether a PostgreSQL has the right version and the client programs, and can run."""
    return (
        str(server.version[0]) == wheels.POSTGRES_MAJOR
        and all(server.program.resolve().with_name(name).is_file() for name in _CLIENTS)
        and choice.is_open_to_postgres(server.program)
    )


@cache
def _postgres() -> Installed | None:
    """Return the tests' PostgreSQL, or None for the wheel's."""
    if os.environ.get("OWN_POSTGRES") == "1":
        return next(iter(postgres_servers()), None)
    return None if IS_BARE else next(filter(suits_the_tests, choice.postgres_candidates()), None)


@cache
def stream_program() -> Path:
    """Return the tests' Valkey or Redis."""
    candidates = [] if IS_BARE else choice.stream_candidates()
    return candidates[0].program if candidates else wheels.valkey_program()


def postgres_program(name: str) -> Path:
    """Return a program of the tests' PostgreSQL, such as `initdb` or `pg_dump`."""
    if server := _postgres():
        return server.program.resolve().with_name(name)
    wheel = wheels.postgres_wheel()
    if name not in _CLIENTS:
        wheel = system_user.reachable_wheel(
            wheel, wheels.postgres_parts(wheel), system_user.new_account()
        )
    return wheels.postgres_bin_dir(wheel) / name


class ChosenPostgres(EmbeddedPostgres):
    """An embedded server that runs the tests' PostgreSQL."""

    def __init__(self, folder: Path, **options) -> None:
        server = _postgres()
        super().__init__(folder, installed=[server] if server else [], **options)


class ChosenValkey(EmbeddedValkey):
    """An embedded server that runs the tests' Valkey or Redis."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, binary=stream_program())


if __name__ == "__main__" and not IS_BARE:
    choice.fetch_from_conda_forge(database=not _postgres(), stream=not choice.stream_candidates())
