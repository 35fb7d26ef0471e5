"""Fixtures for every layer: which tests may open sockets, and the real servers.

One server of each kind runs per test process, started by the first test that asks for it.
A test may kill, suspend, stop and start it again: address and data stay, and the next test
that asks for a database or a Redis gets a running server. `tests.support.servers.chosen` says
which builds are used.

`make test`, `make proof`, `make soak-tests` and `make suite` take these variables:

- `JOBS=2` sets the number of test processes. The default is one more than the cores for
  `make test` and two more for the others, at most 8.
- `TMPDIR=/tmp` keeps temporary files on disk. The default is /dev/shm if that has 8 GiB of room.
- `SOAK=1` runs the larger samples of `make soak`.
- `BARE=1` runs as if no optional program were installed, and so on the wheels' servers.
- `REQUIRE_ALL=1` fails tests whose Debian package is missing.
- `OWN_POSTGRES=1` uses the machine's PostgreSQL, whatever its version. Comparisons with
  `schema.sql` need version 18.
- `EXTRA_REDIS=/path/to/server` adds a Redis or Valkey to those of `make proof`.

With `micromamba`, `make servers` (a part of `make soak`) tests other versions of Redis and Valkey,
and `make package` Python 3.15.
"""

import asyncio
import fcntl
import gc
import os
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import cache
from pathlib import Path
from typing import Any

import psycopg
import pytest
import structlog
from hypothesis import HealthCheck, settings, strategies
from hypothesis.internal.conjecture import providers
from sqlalchemy import make_url
from xdist.scheduler import LoadFileScheduling

from ppcfetch.days import archive_day
from ppcfetch.infrastructure.local_servers.choice import describe_server
from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.e2e.fork_server import ForkServer, open_fork_server
from tests.support.programs import IS_BARE, link_all_but_optional, summary_of_skips
from tests.support.servers.chosen import (
    ChosenPostgres,
    ChosenValkey,
    postgres_program,
    stream_program,
)
from tests.support.servers.embedded import Databases, flush, heal, libpq, short_folder, tune
from tests.support.templates import share_compiled_templates
from tests.support.tiers import (
    has_only_proofs,
    is_only_a_proof,
    is_quick_run,
    mark_tier,
    require_named_cases,
)
from tests.support.waiting import wait_until

_TESTS = Path(__file__).parent
_LAYERS_WITHOUT_SOCKETS = {"unit", "simulation"}
_SHORT_LEASES = (
    "test_chaos.py",
    "test_incident_command.py",
    "test_crash_matrix.py",
    "test_proofs_can_fail.py",
)
_LONGEST = (
    *_SHORT_LEASES,
    "test_site_in_a_browser.py",
    "test_routes.py",
    "test_fuzzing.py",
    "installed_package.py",
    "fresh_clone.py",
    "test_quiet_market.py",
    "test_writing_systems.py",
    "test_chat.py",
)
_SLOW_LAYERS = ("simulation", "contract", "e2e", "browser", "unit", "bench")
_PROCESSORS = structlog.get_config()["processors"]
_LOOPBACK = ["127.0.0.1", "::1", "localhost"]

# The same examples in every run, however long the machine needs for them.
settings.register_profile(
    "thorough", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.register_profile("quick", settings.get_profile("thorough"), max_examples=25)
settings.load_profile("quick")  # make proof chooses the other
# Hypothesis also draws constants from whichever modules earlier tests have imported.
providers._get_local_constants = providers.Constants  # noqa: SLF001 - it has no setting for this


class _GroupedFiles(LoadFileScheduling):
    """Gives each file to one test process, and some groups of files to the same one.

    Side by side, the many workers of `_SHORT_LEASES` miss heartbeats of one-second leases, and
    work is repeated. The few end-to-end and browser tests of `make test` share one fork server
    and one Chromium, which take longer to start than most of these tests take to run.
    """

    def _split_scope(self, nodeid: str) -> str:
        file = super()._split_scope(nodeid)
        if is_quick_run(self.config) and file.startswith(("tests/e2e/", "tests/browser/")):
            return "real processes"
        return "short leases" if file.endswith(_SHORT_LEASES) else file


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> LoadFileScheduling | None:
    """Choose how `--dist loadfile` shares the tests out."""
    return _GroupedFiles(config, log) if config.getoption("dist") == "loadfile" else None


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    """Allow Unix sockets, because our servers use them and they lead to no other machine."""
    config.option.allow_unix_socket = True


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Spare `make test` the import of files from which it would run nothing."""
    if is_quick_run(config) and collection_path.match("test_*.py"):
        if has_only_proofs(collection_path):
            return True
    return None  # Other hooks decide.


@pytest.hookimpl(tryfirst=True, specname="pytest_pycollect_makeitem")
def pytest_leave_out_proofs(collector: pytest.Module, name: str, obj: object) -> list | None:
    """Spare `make test` the making of cases that it would leave out."""
    if name.startswith("test_") and callable(obj) and is_quick_run(collector.config):
        if is_only_a_proof(collector, obj):
            return []
    return None  # pytest makes the cases.


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(collector: pytest.Module) -> Iterator[None]:
    """Check the cases that a test's marks name.

    A file that was named on the command line runs whole, and may be given other seeds.
    """
    cases = yield
    if cases and isinstance(cases, list) and not collector.session.isinitpath(collector.path):
        require_named_cases(cases)
    return cases


@pytest.hookimpl(wrapper=True, tryfirst=True)  # before ``-m`` chooses by these marks
def pytest_collection_modifyitems(items: list[pytest.Item]) -> Iterator[None]:
    """Mark each test with its tier and its layer, and forbid sockets in some layers.

    Then move slow layers and the longest files to the front, so that short tests are left for the
    end and all test processes finish at about the same time. The files of a folder stay together,
    so that they can share the folder's fixtures.
    """
    for item in items:
        mark_tier(item)
        layer = _layer_of(item.path)
        item.add_marker(getattr(pytest.mark, layer))
        if layer in _LAYERS_WITHOUT_SOCKETS:
            item.add_marker(pytest.mark.disable_socket)
        else:
            item.add_marker(pytest.mark.allow_hosts(_LOOPBACK))
    yield
    items.sort(key=lambda item: _place_of(item.path))


@cache
def _place_of(file: Path) -> tuple[bool, int, Path]:
    return file.name not in _LONGEST, _SLOW_LAYERS.index(_layer_of(file)), file.parent


@cache
def _layer_of(file: Path) -> str:
    return file.relative_to(_TESTS).parts[0]


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Iterator[None]:
    """Keep the garbage collector away from modules and tests, which stay until the end."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.set_threshold(20_000)
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Iterator[None]:
    """Collect a file in one test process at a time, so that only the first has to compile it."""
    if not isinstance(collector, pytest.Module):
        return (yield)
    with collector.path.open("rb") as file:
        with suppress(OSError):  # Some network drives refuse this lock.
            fcntl.flock(file, fcntl.LOCK_EX)
        return (yield)


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session: pytest.Session) -> None:
    """Fill Hypothesis's cache of Unicode tables once, while the test processes are collecting."""
    if session.config.pluginmanager.has_plugin("dsession"):
        strategies.text().validate()


def pytest_report_header() -> str:
    """Say which servers the tests run on."""
    programs = (postgres_program("postgres"), stream_program())
    return f"servers: {', '.join(map(describe_server, programs))}"


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Print one line for each missing program."""
    for line in summary_of_skips(terminalreporter.stats.get("skipped", [])):
        terminalreporter.write_line(line, yellow=True)


@pytest.fixture(scope="session", autouse=True)
def _own_surroundings(tmp_path_factory: pytest.TempPathFactory) -> None:
    """Ignore the developer's settings, and with BARE=1 the optional programs."""
    os.chdir(tmp_path_factory.mktemp("work"))  # After `make setup`, .env holds a real key.
    for name in [name for name in os.environ if name.startswith("PPCFETCH_")]:
        del os.environ[name]
    if IS_BARE:
        folder = tmp_path_factory.mktemp("path")
        link_all_but_optional(folder)
        os.environ["PATH"] = str(folder)
    own = tmp_path_factory.getbasetemp()
    templates = (own.parent if "PYTEST_XDIST_WORKER" in os.environ else own) / "templates"
    templates.mkdir(exist_ok=True)  # All test processes of a run share it.
    share_compiled_templates(templates)


@pytest.fixture(autouse=True)
def _within_one_day() -> None:
    """Let a midnight that is close go by, so that a test stores and reads on the same day."""

    def is_far() -> bool:
        now = datetime.now(UTC)
        soon = now + timedelta(seconds=30)
        return now.date() == soon.date() and archive_day(now) == archive_day(soon)

    wait_until(is_far, describe="midnight has passed")


@pytest.fixture(autouse=True)
def _own_logs() -> Iterator[None]:
    """Write plain tracebacks, and reset the log settings of commands that ran in this process.

    The default draws them with all local variables, which takes seconds for each exception.
    """
    plain = structlog.dev.ConsoleRenderer(exception_formatter=structlog.dev.plain_traceback)
    structlog.configure(processors=[*_PROCESSORS[:-1], plain])
    yield
    structlog.reset_defaults()


@pytest.fixture(scope="session")
def server_folder() -> Iterator[Path]:
    """Create a folder for the servers of this test process."""
    with short_folder() as folder:
        yield folder


@pytest.fixture(scope="session")
def postgres_server(
    request: pytest.FixtureRequest, server_folder: Path
) -> Iterator[EmbeddedPostgres]:
    """Start the PostgreSQL of this test process."""
    server = ChosenPostgres(server_folder / "postgres", durable=False)
    with server:
        if not any(item.get_closest_marker("bench") for item in request.session.items):
            tune(server)
        yield server
    server.destroy()


@pytest.fixture(scope="session")
def databases(postgres_server: EmbeddedPostgres) -> Databases:
    """Return a way to create several databases, or one for a module."""
    return Databases(postgres_server)


@pytest.fixture
def database_url(databases: Databases) -> Iterator[str]:
    """Create a database with the newest schema and no rows; return its address."""
    url = databases.migrated()
    yield url
    heal(databases.server)
    databases.drop(url)


@pytest.fixture
def empty_database_url(databases: Databases) -> Iterator[str]:
    """Create a database without tables; return its address."""
    url = databases.empty()
    yield url
    heal(databases.server)
    databases.drop(url)


@pytest.fixture
def plain_url(databases: Databases) -> Iterator[str]:
    """Return a database of a user who may not create roles; its address has unusual characters."""
    name, owner = "per%cent and space", "plain"
    address = make_url(databases.server.url)
    with psycopg.connect(libpq(databases.server.url), autocommit=True) as server:
        server.execute(f"CREATE ROLE {owner} LOGIN PASSWORD 'open%40sesame'".encode())
        server.execute(f'CREATE DATABASE "{name}" OWNER {owner}'.encode())
    url = address.set(username=owner, password="open%40sesame", database=name)
    yield url.render_as_string(hide_password=False).replace(" ", "%20")
    with psycopg.connect(libpq(databases.server.url), autocommit=True) as server:
        server.execute(f'DROP DATABASE "{name}" WITH (FORCE)'.encode())
        server.execute(f"DROP ROLE {owner}".encode())


@pytest.fixture(scope="session")
def valkey_server(server_folder: Path) -> Iterator[EmbeddedValkey]:
    """Start the Valkey of this test process, which keeps its data after a kill."""
    server = ChosenValkey(server_folder / "valkey")
    with server:
        yield server
    server.destroy()


@pytest.fixture
def redis_url(valkey_server: EmbeddedValkey) -> str:
    """Empty the Valkey and return its address."""
    heal(valkey_server)
    flush(valkey_server.url)
    return valkey_server.url


@pytest.fixture(scope="session")
def fork_server() -> Iterator[ForkServer]:
    """Start the process that programs are forked from, because importing takes each a second."""
    with open_fork_server() as made:
        yield made


@pytest.fixture(autouse=True)
def _without_playwrights_loop(request):
    """Let a test use `asyncio.run`, as the MCP server does, after a browser test in its process.

    Playwright leaves its event loop marked as running in this thread until the session ends.
    """
    if "browser" in request.path.parts[-3:]:
        yield
        return
    loop = asyncio._get_running_loop()  # noqa: SLF001 - asyncio has no public way
    asyncio._set_running_loop(None)  # noqa: SLF001
    yield
    asyncio._set_running_loop(loop)  # noqa: SLF001
