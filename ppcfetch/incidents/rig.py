"""The temporary environment in which `ppcfetch incident` replays queue outages.

`open_rig` starts PostgreSQL, Redis or Valkey, and an emulator of Google's ad archive. A replay
then uses the `Rig` to request jobs, and to start and stop ppcfetch's workers and naive ones.
"""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from itertools import count
from pathlib import Path
from urllib.request import Request, urlopen

from redis import Redis

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, request_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.local_servers import choice
from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.process import start_child
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from ppcfetch.infrastructure.local_servers.wheels import require_local
from ppcfetch.settings import PREFIX, Settings, load_settings
from ppcfetch.wiring.commands import CommandServices, open_commands
from ppcfetch.wiring.connections import open_redis
from ppcfetch.wiring.local_stack import LOOPBACK, free_port

POLL_SECONDS = 0.02
WAIT_SECONDS = 600.0
"""This timeout only ends hung replays. It is generous, because a busy machine can be very slow."""
EMULATOR_TIMEOUT_SECONDS = 120.0
RIG_REDIS_TIMEOUT = timedelta(seconds=5)
STOP_SECONDS = 10.0
STALL_LEASES = 60
HIGH_RETRY_LIMIT = "1000"
"""A limit on starts and attempts so high that leases lost on a slow machine never fail a job."""

type Process = subprocess.Popen[bytes]


@dataclass
class Rig:
    """Controls the servers and worker processes of a replay."""

    folder: Path
    settings: Settings
    """The workers' settings; `environment` has the same values as environment variables."""
    environment: dict[str, str]
    services: CommandServices
    redis: Redis
    emulator_url: str
    print_line: Callable[[str], None]
    _running: list[Process] = field(default_factory=list)
    _log_numbers: Iterator[int] = field(default_factory=count)

    @property
    def lease(self) -> float:
        """The lease period in seconds: how long a worker keeps a job without a heartbeat."""
        return self.settings.lease_seconds

    def start_workers(self, *pools: str, **settings: object) -> list[Process]:
        """Start a single-threaded ppcfetch worker for each pool, and wait until all are ready."""
        environment = self.environment | _as_environment(settings)
        workers = []
        for pool in pools:
            log = self._next_log_path()
            command = ["ppcfetch", "worker", "--pool", pool, "--threads", "1"]
            workers.append(start_program(command, log, environment))
            self._running.append(workers[-1])
            self.wait(partial(_has_logged, log, b"worker.started"), f"{log.stem} works")
        return workers

    def start_naive(self, queue: str, name: str, *, claim_seconds: float | None = None) -> Process:
        """Start a worker of `ppcfetch.incidents.naive` under the consumer name `name`."""
        command = ["ppcfetch.incidents.naive", queue, name]
        if claim_seconds is not None:
            command += ["--claim-seconds", str(claim_seconds)]
        self._running.append(start_program(command, self._next_log_path(), self.environment))
        return self._running[-1]

    def _next_log_path(self) -> Path:
        return self.folder / f"worker-{next(self._log_numbers)}.log"

    def stop(self, processes: Sequence[Process], *, stop_signal: int = signal.SIGTERM) -> None:
        """Send `stop_signal` to the processes, and kill any that do not exit in time."""
        for process in processes:
            process.send_signal(stop_signal)
        for process in processes:
            try:
                process.wait(STOP_SECONDS)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
            self._running.remove(process)

    def stop_all(self) -> None:
        """Stop all processes that still run."""
        self.stop(list(self._running))

    def request(self, domains: Collection[str], reason: CheckReason = CheckReason.COMMAND) -> None:
        """Request a check of each domain, as `ppcfetch fetch` does."""
        for domain in domains:
            request_check(
                CheckRequest(DomainName.parse(domain), reason, force=True),
                checks=self.services.checks,
                publisher=self.services.publisher,
            )

    def configure_emulator(self, **behaviour: object) -> None:
        """Configure the emulator, as with `latency_ms=100`; no arguments restore its defaults."""
        self._call_emulator("PUT", "behaviour", json.dumps(behaviour).encode())

    def expected_ad_ids(self, domain: str) -> set[str]:
        """Return the IDs of all ads that the archive has for a domain."""
        lines = self._call_emulator("GET", f"truth/{domain}").splitlines()
        return {json.loads(line)["creative"] for line in lines}

    def wait(self, predicate: Callable[[], object], what: str) -> None:
        """Wait until `predicate` is true; fail on a timeout or if a worker exits."""
        seconds = WAIT_SECONDS * max(1.0, self.lease)
        wait(predicate, what, seconds=seconds, children=self._running)

    def _call_emulator(self, method: str, path: str, body: bytes | None = None) -> bytes:
        request = Request(f"{self.emulator_url}/_emulator/{path}", data=body, method=method)  # noqa: S310 - our own emulator
        with urlopen(request, timeout=EMULATOR_TIMEOUT_SECONDS) as response:  # noqa: S310 - as above
            content: bytes = response.read()
            return content


@contextmanager
def open_rig(lease: float, print_line: Callable[[str], None]) -> Iterator[Rig]:
    """Start servers and emulator in a temporary folder, and remove everything at the end."""
    if not (choice.has_postgres() and choice.has_stream_server()):
        require_local("`ppcfetch incident`")
    with ExitStack() as stack:
        folder = Path(tempfile.mkdtemp(prefix="ppcfetch-incident-"))
        stack.callback(shutil.rmtree, folder, ignore_errors=True)
        folder.chmod(0o711)  # the database's own user must be able to enter
        print_line("Starting a separate PostgreSQL, stream server and archive emulator …")
        database = EmbeddedPostgres(
            folder / "postgres", durable=False, installed=choice.postgres_candidates()
        )
        redis = EmbeddedValkey(folder / "valkey", installed=choice.stream_candidates())
        for server in (database, redis):
            stack.callback(server.destroy)
            server.start()
        migrate.upgrade(database.url)
        emulator_url = _start_emulator(stack, folder)
        values = {
            "data_dir": str(folder / "var"),
            "database_url": database.url,
            "redis_url": redis.url,
            "archive_url": emulator_url,
            "archive_requests_per_second": "10000",
            "previews": "0",
            "lease_seconds": str(lease),
            "stall_seconds": str(lease * STALL_LEASES),
            "sweep_seconds": str(lease / 4),
            "window": "1000",
            "max_starts": HIGH_RETRY_LIMIT,
            "max_attempts": HIGH_RETRY_LIMIT,
        }
        settings = load_settings(**values)
        environment = _as_environment(values)
        services = stack.enter_context(open_commands(settings))
        client = open_redis(stack, redis.url, timeout=RIG_REDIS_TIMEOUT).general
        rig = Rig(folder, settings, environment, services, client, emulator_url, print_line)
        stack.callback(rig.stop_all)
        yield rig


def _start_emulator(stack: ExitStack, folder: Path) -> str:
    port = free_port()
    log = folder / "archive.log"
    child = start_program(["ppcfetch", "archive", "serve", "--port", str(port)], log, {})
    stack.callback(child.wait)
    stack.callback(child.kill)
    is_ready = partial(_has_logged, log, b"emulator.ready")
    wait(is_ready, "the archive emulator works", seconds=WAIT_SECONDS, children=[child])
    return f"http://{LOOPBACK}:{port}"


def start_program(command: Sequence[str], log: Path, settings: dict[str, str]) -> Process:
    """Start `python -m <command>` as a child that dies with this process.

    `settings` replaces all inherited `PPCFETCH_` environment variables.
    """
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(PREFIX)}
    with log.open("wb") as log_file:
        return start_child(
            [sys.executable, "-m", *command],
            log=log_file,
            environment={**inherited, **settings},
            death_signal=signal.SIGKILL,
            folder=log.parent,
        )


def _as_environment(settings: Mapping[str, object]) -> dict[str, str]:
    return {f"{PREFIX}{name.upper()}": str(value) for name, value in settings.items()}


def _has_logged(log: Path, event: bytes) -> bool:
    return event in log.read_bytes()


def wait(
    predicate: Callable[[], object],
    what: str,
    *,
    seconds: float,
    children: Sequence[Process] = (),
) -> None:
    """Poll until `predicate` is true; `what` describes the condition for error messages.

    Raises: PpcFetchError if one of `children` exits first, or after `seconds`.
    """
    deadline = time.monotonic() + seconds
    while not predicate():
        for child in children:
            if child.poll() is not None:
                raise PpcFetchError(f"a program ended with code {child.returncode} before {what}")
        if time.monotonic() > deadline:
            raise PpcFetchError(
                f"gave up after {seconds:,.0f} seconds of waiting until {what}. This machine"
                " seems to be overloaded: try again later, with one incident at a time and longer"
                " leases, such as `ppcfetch incident deploys --lease-seconds 5`"
            )
        time.sleep(POLL_SECONDS)
