"""Start the servers and subprocesses of `ppcfetch up`, the all-in-one launcher, in order.

These are the embedded PostgreSQL and Valkey (Redis), the emulator of Google's ad archive, the site,
the workers, the transcriber (OCR) and the daily backups. The launcher only supervises them. On
Linux it imports the application once and forks, so that the last four share one copy in memory.
"""

import gc
import json
import socket
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, replace
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from importlib import import_module
from pathlib import Path

import structlog

from ppcfetch.ad_content.model import ocr_install_advice, rapid_model_files
from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure import logs
from ppcfetch.infrastructure.database import DB_WAIT_MESSAGE
from ppcfetch.infrastructure.local_servers import choice, running
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.running import Addresses
from ppcfetch.infrastructure.local_servers.server import EmbeddedServer
from ppcfetch.infrastructure.local_servers.supervisor import (
    MAX_BACKOFF_SECONDS,
    MIN_BACKOFF_SECONDS,
    Program,
    Supervisor,
)
from ppcfetch.infrastructure.local_servers.wheels import require_local
from ppcfetch.infrastructure.memory import fill_heap_gaps, release_memory
from ppcfetch.pool import Pool
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import find_source, source_key
from ppcfetch.wiring.foreign_files import hide_from_git, refuse_foreign_files
from ppcfetch.wiring.site_security import SECRET_FILE, ensure_secret_key
from ppcfetch.wiring.site_server import PROCESSES, THREADS, gunicorn_arguments

READY_SECONDS = 300.0
"""How long each startup step waits for a slow database or site."""
_WARN_AFTER_SECONDS = 30.0
POLL_SECONDS = 0.1
LOOPBACK = "127.0.0.1"
_LOOPBACK_OF_WILDCARD = {"0.0.0.0": LOOPBACK, "::": "::1"}  # noqa: S104 - compared, not bound
"""Where to reach a site that listens on all addresses."""
_DEMO_SHOPS_FILE = "demo-shops"
_SHARED_CODE = (
    "gunicorn.app.wsgiapp",
    "ppcfetch.ad_content.transcribe",
    "ppcfetch.wiring.startup_scan",
    "sqlalchemy.dialects.postgresql.psycopg",
    "web.wsgi",
    "workers.main",
)
"""The modules to import before forking."""


@dataclass(frozen=True, slots=True)
class _Retry:
    """When to try again to start a server whose restart has failed."""

    at: float
    """The time by `time.monotonic`."""
    delay_seconds: float


class LocalStack:
    """The servers and programs of one `ppcfetch up`."""

    def __init__(
        self,
        settings: Settings,
        supervisor: Supervisor,
        *,
        print_line: Callable[[str], None],
        ocr_lock: Path | None = None,
    ) -> None:
        """Store the options. `ocr_lock` is a lock file to install RapidOCR from, if needed."""
        self._ocr_lock = ocr_lock
        self._settings = settings
        self._supervisor = supervisor
        self._print_line = print_line
        self._servers: list[EmbeddedServer] = []
        self._retries: dict[EmbeddedServer, _Retry] = {}
        self._folder = settings.data_dir.absolute()
        self._logs = self._folder / "logs"
        self._stack = ExitStack()

    def start(self, *, before_workers: Callable[[], None] | None = None) -> Addresses:
        """Start servers, emulator, site and workers, and return the servers' addresses.

        `before_workers` runs when the schema is ready, and no worker can yet lock a row.
        Call `stop` also after an error. Raises: ConfigurationError if, say, the port is in use.
        """
        self._check_prerequisites()
        self._open_data_folder()
        host, port = self._settings.host, self._settings.port
        _require_free_port(host, port)
        addresses = self._start_servers()
        # A missing secret key shows that the folder is new, so look before creating the key.
        has_demo_shops = _keep_demo_shops(self._folder)
        ensure_secret_key(self._folder)
        # Publish the servers' URLs in the data folder, where other ppcfetch processes find them.
        running.announce(self._folder, addresses)
        self._stack.callback(running.withdraw, self._folder)
        self._print_line("Updating the database schema …")
        self.run_once("upgrade", "ppcfetch.cli.preparation", "upgrade")
        if self._supervisor.stopping.is_set():
            return addresses
        if addresses.emulated:
            self._start_emulator(addresses.archive, with_demo_shops=has_demo_shops)
        _import_shared_code()
        site_arguments = gunicorn_arguments(host, port, workers=PROCESSES, threads=THREADS)
        self._start_program("web", *site_arguments, module="gunicorn")
        if before_workers is not None:
            before_workers()
        for pool in Pool:
            self._start_program(f"worker-{pool}", "worker", "--pool", str(pool))
        return addresses

    def stop(self) -> None:
        """Stop everything in the reverse order."""
        self._supervisor.stop()
        self._stack.close()

    def run_once(self, name: str, module: str, *arguments: str, is_shown: bool = True) -> list[str]:
        """Run a module to completion and return its output lines; `is_shown` also prints them."""
        program = self._program(name, module, *arguments)
        return self._supervisor.run_once(program, is_shown=is_shown, notices=(DB_WAIT_MESSAGE,))

    def start_backups(self) -> None:
        """Start the program that backs up real ads once a day."""
        self._start_program("backups", module="ppcfetch.cli.automatic_backups")

    def restart_dead_servers(self) -> None:
        """Restart an embedded server that has died; it keeps its data and address.

        A failed restart is retried with backoff: a full disk must not stop site and workers.
        """
        for server in self._servers:
            if server.alive():
                continue
            retry = self._retries.get(server)
            if retry is None:
                structlog.get_logger().warning("server.died", name=server.name)
                self._print_line(f"{server.name} has died; restarting it")
                self._restart_server(server, last_delay=0.0)
            elif time.monotonic() >= retry.at:
                self._restart_server(server, last_delay=retry.delay_seconds)

    def _restart_server(self, server: EmbeddedServer, *, last_delay: float) -> None:
        """Start a dead server. If that fails, schedule a retry after twice the last delay."""
        try:
            self._start_server(server)
        except ConfigurationError as error:
            delay = min(max(last_delay * 2, MIN_BACKOFF_SECONDS), MAX_BACKOFF_SECONDS)
            self._retries[server] = _Retry(time.monotonic() + delay, delay)
            structlog.get_logger().warning("server.not_started", name=server.name, error=str(error))
            self._print_line(f"{error}; trying again in {delay:g} s")
            return
        if server in self._retries:
            del self._retries[server]
            self._print_line(f"{server.name} is running again")

    def wait_until_ready(self) -> None:
        """Wait until the site is ready; only then start the transcriber, which would delay it.

        Raises: ConfigurationError if it takes too long.
        """
        started_at, has_warned = time.monotonic(), False
        while not self._supervisor.stopping.wait(POLL_SECONDS):
            cause = _why_not_ready(self._settings)
            if cause is None:
                self._start_transcriber()
                return
            # Meanwhile, restart any subprocess that has exited.
            self._supervisor.poll()
            waited = time.monotonic() - started_at
            if waited > READY_SECONDS:
                raise ConfigurationError(
                    f"the site is not ready after {READY_SECONDS:.0f} s ({cause}): see {self._logs}"
                )
            if waited > _WARN_AFTER_SECONDS and not has_warned:
                has_warned = True
                self._print_line(f"Waiting up to {READY_SECONDS:.0f} s for the site: {cause}")

    def _check_prerequisites(self) -> None:
        """Fail early if a server, API key or OCR model is missing, or if files would be lost."""
        settings = self._settings
        _require_embedded_servers(settings)
        if settings.is_billed:
            source_key(settings, find_source(settings))
        if settings.rapidocr_models_dir and settings.may_transcribe:
            rapid_model_files(settings.rapidocr_models_dir)
        refuse_foreign_files(
            self._folder,
            with_postgres=settings.database_url is None,
            with_valkey=settings.redis_url is None,
        )

    def _open_data_folder(self) -> None:
        """Create and lock the data folder, and log to a file in it to keep the terminal clear."""
        self._folder.mkdir(parents=True, exist_ok=True)
        hide_from_git(self._folder)
        files.lock(self._folder)
        self._logs.mkdir(exist_ok=True)
        self._logs.chmod(0o700)  # The logs reveal who requested which domain.
        log = self._stack.enter_context((self._logs / "up.log").open("a", encoding="utf-8"))
        logs.configure(stream=log, process="up")

    def _start_emulator(self, url: str, *, with_demo_shops: bool) -> None:
        arguments = ["archive", "serve", "--port", url.rpartition(":")[2]]
        if with_demo_shops:
            arguments.append("--demo")
        self._supervisor.start(self._program("archive", "ppcfetch", *arguments))

    def _start_transcriber(self) -> None:
        if not self._settings.may_transcribe:
            return
        why_ocr_is_missing = ocr_install_advice()
        if self._ocr_lock is not None:
            if why_ocr_is_missing:
                self._print_line("Installing RapidOCR in the background, to read pictures …")
            lock_file = str(self._ocr_lock.absolute())
            self._start_program("transcriber", "transcribe", "--install-ocr", lock_file)
        elif why_ocr_is_missing:
            self._print_line(f"The words in pictures are not read, because {why_ocr_is_missing}.")
        else:
            self._start_program("transcriber", "transcribe")

    def _start_servers(self) -> Addresses:
        settings = self._settings
        if settings.database_url:
            database_url = settings.database_url.get_secret_value()
        else:
            database_url = self._add_server(choice.database_server(self._folder))
        if settings.redis_url:
            redis_url = settings.redis_url.get_secret_value()
        else:
            redis_url = self._add_server(choice.stream_server(self._folder))
        return Addresses(
            database=database_url,
            redis=redis_url,
            archive=settings.source_address or f"http://{LOOPBACK}:{free_port()}",
            emulated=settings.source_address is None,
            source=settings.source,
        )

    def _add_server(self, server: EmbeddedServer) -> str:
        """Start an embedded server, register it for restarts and shutdown, and return its URL."""
        label = "database" if isinstance(server, EmbeddedPostgres) else "stream"
        self._print_line(f"Starting the {label} …")
        self._stack.callback(server.stop)
        self._start_server(server)
        self._print_line(f"  {choice.describe_server(server.program)}")
        self._servers.append(server)
        return server.url

    def _start_server(self, server: EmbeddedServer) -> None:
        server.start()
        # `loss` is a message that is set if the server could only start by discarding its data.
        if server.loss is not None:
            structlog.get_logger().warning("server.emptied", name=server.name, why=server.loss)
            self._print_line(f"{server.loss} Waiting jobs are published again from the database.")

    def _start_program(self, name: str, *arguments: str, module: str = "ppcfetch") -> None:
        """Start a supervised subprocess, which on Linux is forked to share the imported code."""
        self._supervisor.start(replace(self._program(name, module, *arguments), may_fork=True))

    def _program(self, name: str, module: str, *arguments: str) -> Program:
        environment = {
            "PPCFETCH_DATA_DIR": str(self._folder),
            "PPCFETCH_HOST": self._settings.host,
            "PPCFETCH_PORT": str(self._settings.port),
        }
        command = [sys.executable, "-m", module, *arguments]
        return Program(name, command, environment, self._logs / f"{name}.log")


def free_port() -> int:
    """Return an unused local TCP port."""
    with socket.create_server((LOOPBACK, 0)) as probe:
        port: int = probe.getsockname()[1]
        return port


def _import_shared_code() -> None:
    if sys.platform == "linux":
        for module in _SHARED_CODE:
            import_module(module)
        gc.collect()
        fill_heap_gaps()  # A child that allocated in a gap of the heap would copy the whole page.
        release_memory()


def _keep_demo_shops(folder: Path) -> bool:
    """Return whether the emulator should serve the extended demo shops, and persist the choice.

    Only a new data folder, which has no secret key yet, gets them. In a folder from an earlier
    release, their additional ads would wrongly be reported as news.
    """
    marker = folder / _DEMO_SHOPS_FILE
    if files.read(folder / SECRET_FILE) is None:
        marker.touch()
    return marker.exists()


def _require_embedded_servers(settings: Settings) -> None:
    """Raise ConfigurationError if a server has no URL, and no embedded build is installed."""
    unset = []
    if settings.database_url is None and not choice.has_postgres():
        unset.append("PPCFETCH_DATABASE_URL")
    if settings.redis_url is None and not choice.has_stream_server():
        unset.append("PPCFETCH_REDIS_URL")
    if unset:
        require_local("`ppcfetch up`", otherwise=f", or set {', '.join(unset)}")


def _require_free_port(host: str, port: int) -> None:
    """Raise ConfigurationError if the site cannot listen on this host and port."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        socket.create_server((host, port), family=family).close()
    except socket.gaierror:
        raise ConfigurationError(
            f"PPCFETCH_HOST: {host} is not an address of this machine"
        ) from None
    except OSError as exc:
        raise ConfigurationError(
            f"PPCFETCH_PORT: {host}:{port} cannot be used ({exc.strerror}). Another program may be"
            " listening there: stop it, or choose another port, such as"
            f" PPCFETCH_PORT={port + 1}"
        ) from None


def _why_not_ready(settings: Settings) -> str | None:
    """Request the site's readiness endpoint. Return why it is not ready, or None if it is."""
    host = _LOOPBACK_OF_WILDCARD.get(settings.host, settings.host)
    connection = HTTPConnection(host, settings.port, timeout=5)  # the site itself may take 2 s
    try:
        connection.request("GET", "/readyz")
        response = connection.getresponse()
        if response.status == HTTPStatus.OK:
            return None
        return str(json.load(response)["reason"])
    except OSError, HTTPException, ValueError, KeyError:
        return "no response yet"
    finally:
        connection.close()
