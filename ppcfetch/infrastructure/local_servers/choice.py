"""Choose the builds of PostgreSQL and Valkey for `ppcfetch up`, `ppcfetch incident` and the tests.

An installed server comes first, and then conda-forge's. The wheels are built by third parties, so
`EmbeddedPostgres` and `EmbeddedValkey` use them only if none of these candidates fits.
"""

import sys
from pathlib import Path

from ppcfetch.infrastructure.local_servers import conda_forge, installed, system_user, wheels
from ppcfetch.infrastructure.local_servers.installed import Installed
from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey

_PRODUCTS = {"postgres": "PostgreSQL", "valkey-server": "Valkey", "redis-server": "Redis"}


def postgres_candidates() -> list[Installed]:
    """Return the PostgreSQL servers that are preferred to the wheel's, best first."""
    return [*installed.postgres_servers(), *_from_conda_forge(conda_forge.POSTGRES, "postgres")]


def stream_candidates() -> list[Installed]:
    """Return the Valkey and Redis servers that are preferred to the wheel's, best first."""
    return [*installed.stream_servers(), *_from_conda_forge(conda_forge.VALKEY, "valkey-server")]


def database_server(data_dir: Path) -> EmbeddedPostgres:
    """Return the PostgreSQL of a data folder, without starting it."""
    return EmbeddedPostgres(data_dir / "postgres", installed=postgres_candidates())


def stream_server(data_dir: Path) -> EmbeddedValkey:
    """Return the Valkey or Redis of a data folder, without starting it."""
    return EmbeddedValkey(data_dir / "valkey", installed=stream_candidates())


def is_open_to_postgres(path: Path) -> bool:
    """Return whether the system user who would run a new database can reach a program or folder."""
    return system_user.reachable(path, system_user.new_account())


def fetch_from_conda_forge(*, database: bool, stream: bool) -> None:
    """Install these servers, except for a PostgreSQL that its system user could not reach."""
    packages = []
    if database and is_open_to_postgres(Path(sys.prefix).resolve()):
        packages.append(conda_forge.POSTGRES)
    if stream:
        packages.append(conda_forge.VALKEY)
    if packages:
        conda_forge.fetch_servers(packages)


def has_postgres() -> bool:
    """Return whether any build of PostgreSQL is here, including the wheel's."""
    return wheels.has_wheel(wheels.POSTGRES_PACKAGE) or bool(postgres_candidates())


def has_stream_server() -> bool:
    """Return whether any build of Valkey or Redis is here, including the wheel's."""
    return wheels.has_wheel(wheels.VALKEY_PACKAGE) or bool(stream_candidates())


def describe_server(program: Path) -> str:
    """Return a server's name, version and origin, such as "PostgreSQL 18.1 from conda-forge"."""
    name = _PRODUCTS.get(program.name, program.name)
    if version := installed.version_of(program):
        name += f" {version[0]}.{version[1]}"
    if program.is_relative_to(conda_forge.FOLDER):
        return f"{name} from conda-forge"
    for package in (wheels.POSTGRES_PACKAGE, wheels.VALKEY_PACKAGE):
        if package in program.parts:
            return f"{name} from the wheel {package.replace('_', '-')}"
    return f"{name} from {program.parent}"


def _from_conda_forge(package: str, name: str) -> list[Installed]:
    bin_dir = conda_forge.find_bin_dir(package)
    if bin_dir is None:
        return []
    version = installed.version_of(bin_dir / name)
    return [Installed(bin_dir / name, version)] if version else []
