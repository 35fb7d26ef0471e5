"""The whole product as processes, for tests that kill and stop them.

The test process owns the servers. Emulator, site and workers are separate programs, which only
know the servers from their settings.
"""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from typing import Any

import httpx
import psycopg
from bs4 import BeautifulSoup
from redis import Redis

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, request_check
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.settings import load_settings
from ppcfetch.wiring.local_stack import free_port
from ppcfetch.wiring.site import open_site
from tests.e2e.fork_server import ForkedProcess, ForkServer
from tests.e2e.loopback import ask
from tests.e2e.visitor import Visitor
from tests.support.archives.sources import environment_for
from tests.support.logins import as_login
from tests.support.servers.embedded import libpq
from tests.support.waiting import PATIENCE, wait_until

SHORT_LEASES = {"PPCFETCH_LEASE_SECONDS": "2", "PPCFETCH_STALL_SECONDS": "60"}
"""For tests that wait for a lease to expire. On a busy machine, a healthy worker can lose one."""
SLOW_PAGE_MS = 400
"""Leaves a test ample time to interrupt a check; afterwards it lets the archive answer at once."""
PARTS = {"web": "site", "worker": "workers", "transcribe": "workers"}
"""Commands that run with a limited login."""
SECRET = "only-for-tests-" + "x" * 32

STORED = """
SELECT a.advertiser_id AS advertiser, a.creative_id AS creative, v.name,
    CASE a.format WHEN 1 THEN 'text' WHEN 2 THEN 'image' WHEN 3 THEN 'video' END AS format,
    to_char(a.first_shown AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"+00:00"') AS first_shown,
    to_char(a.last_shown AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"+00:00"') AS last_shown
FROM ads a JOIN advertisers v USING (advertiser_id)
WHERE a.domain = %s
"""
_UNFINISHED = """
SELECT 'job' AS work FROM jobs WHERE subject = %s AND state IN ('queued', 'running')
UNION SELECT work FROM (
    SELECT domain, 'previews' AS work FROM preview_backlog WHERE due_at <= now()
    UNION SELECT domain, 'words' FROM wording_queue
    UNION SELECT domain, task FROM event_queue
    UNION SELECT domain, 'screenshots'
    FROM ad_content JOIN ads USING (domain, advertiser_id, creative_id)
    WHERE to_transcribe AND ads.format = 1
) waiting
WHERE domain = %s
"""


@dataclass(eq=False)
class Process:
    """One of our programs and its log."""

    name: str
    popen: subprocess.Popen[bytes] | ForkedProcess
    log: Path

    def kill(self) -> None:
        """Kill it, as a crash of the machine would."""
        self.signal(signal.SIGKILL)
        self.popen.wait()

    def signal(self, number: signal.Signals) -> None:
        """Send it a signal."""
        if self.popen.poll() is None:
            with suppress(ProcessLookupError):
                os.kill(self.popen.pid, number)

    def wait(self, seconds: float = PATIENCE) -> int:
        """Wait until it exits; return its exit code."""
        return self.popen.wait(seconds)

    def is_suspended(self) -> bool:
        """Return whether it is suspended."""
        with suppress(FileNotFoundError):
            stat = Path(f"/proc/{self.popen.pid}/stat").read_text(encoding="utf-8")
            return stat.rpartition(")")[2].split()[0] == "T"
        return False

    def events(self, *names: str) -> list[dict[str, Any]]:
        """Return its log events with these names, or all of them."""
        lines = self.log.read_text(encoding="utf-8", errors="replace").split("\n")[:-1]
        events = [json.loads(line) for line in lines if line.startswith("{")]
        return [e for e in events if not names or e.get("event") in names]


@dataclass
class Deployment:
    """The addresses of everything, and the processes that were started."""

    folder: Path
    database: str
    redis: str
    settings: dict[str, str] = field(default_factory=dict)
    processes: list[Process] = field(default_factory=list)
    visitors: list[Visitor] = field(default_factory=list)
    archive: str = ""
    site: str = ""
    fork_server: ForkServer | None = None
    program: Sequence[str] = ("-m", "ppcfetch")
    """How Python runs our commands."""
    _has_reading_workers: bool = False
    _logins: dict[tuple[str, str], str] = field(default_factory=dict)
    _connections: dict[str, psycopg.Connection[dict[str, Any]]] = field(default_factory=dict)

    def environment(self) -> dict[str, str]:
        """Return the environment of every program."""
        ours = {
            "PPCFETCH_DATA_DIR": str(self.folder / "var"),
            "PPCFETCH_DATABASE_URL": self.database,
            "PPCFETCH_REDIS_URL": self.redis,
            "PPCFETCH_SOURCE": "emulator",
            "PPCFETCH_ARCHIVE_URL": self.archive,
            "PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND": "10000",
            "PPCFETCH_PREVIEWS_PER_SECOND": "10000",
            "PPCFETCH_PREVIEWS": "0",
            "PPCFETCH_SECRET_KEY": SECRET,
            "PPCFETCH_SWEEP_SECONDS": "1.5",
            "PPCFETCH_INTERACTIVE_PAGES": "100000",
            "PPCFETCH_INTERACTIVE_SECONDS": "3600",
            **self.settings,
        }
        kept = {n: v for n, v in os.environ.items() if not n.startswith("PPCFETCH_")}
        return {**kept, **{name: value for name, value in ours.items() if value}}

    def start(self, name: str, *arguments: str, **settings: str) -> Process:
        """Start one of our programs, with settings of its own."""
        log = self.folder / f"{name}-{len(self.processes)}.log"
        environment = {**self.environment(), **settings}
        if self.fork_server and arguments[:2] == ("-m", "ppcfetch"):
            log.touch()
            wanted = arguments[2:]
            forked = self.fork_server.start(
                wanted, environment=environment, folder=self.folder, log=log
            )
            process = Process(name, forked, log)
        else:
            process = Process(name, self._popen(arguments, environment, log), log)
        self.processes.append(process)
        return process

    def _popen(
        self, arguments: Sequence[str], environment: dict[str, str], log: Path
    ) -> subprocess.Popen[bytes]:
        with log.open("wb") as out:
            return subprocess.Popen(
                [sys.executable, *arguments],
                env=environment,
                cwd=self.folder,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=out,
            )

    def start_archive(self, *options: str) -> Process:
        """Start the emulator; programs that start later use it."""
        port = free_port()
        process = self.command("archive", "serve", "--port", str(port), *options)
        self.archive = f"http://127.0.0.1:{port}"
        self._wait_for(process, f"{self.archive}/_emulator/healthz")
        return process

    def start_site(self, *, processes: int | None = 1, **settings: str) -> Process:
        """Start the site under gunicorn, with its default number of processes for None."""
        port = free_port()
        options = ["--host", "127.0.0.1", "--port", str(port)]
        if processes is not None:
            options += ["--processes", str(processes)]
        process = self.command("web", *options, **settings)
        self.site = f"http://127.0.0.1:{port}"
        self._wait_for(process, f"{self.site}/livez")
        return process

    def start_worker(
        self, pool: str = "interactive", *, threads: int = 2, **settings: str
    ) -> Process:
        """Start a worker and wait until it looks for work."""
        arguments = ("worker", "--pool", pool, "--threads", str(threads))
        process = self.command(*arguments, **settings)
        wait_until(
            lambda: process.events("worker.started") or process.popen.poll() is not None,
            describe=f"the {pool} worker has started; see {process.log}",
        )
        assert process.popen.poll() is None, process.log.read_text()
        return process

    def command(self, *arguments: str, **settings: str) -> Process:
        """Start one of our commands."""
        if arguments[0] in PARTS and "PPCFETCH_DATABASE_URL" not in self.settings | settings:
            key = self.database, PARTS[arguments[0]]
            self._logins[key] = self._logins.get(key) or as_login(*key)
            settings["PPCFETCH_DATABASE_URL"] = self._logins[key]
        return self.start("-".join(arguments[:2]), *self.program, *arguments, **settings)

    def run(self, *arguments: str) -> tuple[int, str]:
        """Run one of our commands; return its exit code and its output."""
        process = self.command(*arguments)
        code = process.wait()
        return code, process.log.read_text(encoding="utf-8")

    def ask(
        self,
        *domains: str,
        reason: CheckReason = CheckReason.PERSON,
        who: int | None = None,
    ) -> list[int]:
        """Request domains as the site does; return their checks, in order."""
        settings = load_settings(
            database_url=self.database,
            redis_url=self.redis,
            window=self.settings.get("PPCFETCH_WINDOW", 32),
        )
        requests = [CheckRequest(DomainName(domain), reason, asked_by=who) for domain in domains]
        with open_site(settings, threads=1) as site:
            return [
                request_check(one, checks=site.checks, publisher=site.publisher).check.id
                for one in requests
            ]

    def behave(self, **behaviour: object) -> None:
        """Change how the archive behaves; without arguments, it behaves well."""
        address = f"{self.archive}/_emulator/behaviour"
        response = ask(address, method="PUT", json=behaviour)
        assert response.is_success, f"{response.text}; see fixtures/emulator/behaviour.py"

    def serve_recording(self, file: str | Path) -> str:
        """Make the emulator answer from a file of `archive record`; return the recorded domain.

        The path starts at the repository. Programs that start later use the recorded source.
        """
        content = (Path(__file__).parents[2] / file).read_bytes()
        response = ask(f"{self.archive}/_emulator/recording", method="PUT", content=content)
        assert response.is_success, f"{file} is no recording: {response.text}"
        recording = json.loads(content)
        self.settings |= environment_for(recording["source"], self.archive)
        return str(recording["domain"])

    def add_ad(self, domain: str, headline: str, *, days_ago: int = 0, **fields: object) -> str:
        """Add a text ad to the archive, which began so many days ago and still runs; return its ID.

        The advertiser is named after the domain. fixtures/emulator/added.py has the other fields.
        """
        owner = domain.partition(".")[0].replace("-", " ").title()
        first_day = _date(days_ago) if days_ago else None
        ad = {"domain": domain, "advertiser": owner, "headline": headline, "first_day": first_day}
        return self._send_ad("POST", ad | fields)

    def edit_ad(self, ad: str, headline: str | None = None, **fields: object) -> None:
        """Change an ad's words in the archive. fixtures/emulator/edits.py has the other fields."""
        self._send_ad("PATCH", {"creative": ad, "headline": headline, **fields})

    def end_ad(self, ad: str, *, days_ago: int) -> None:
        """Make the archive say that an added ad was last shown so many days ago."""
        assert not self.query("SELECT 1 FROM ads WHERE creative_id = %s", ad), (
            "a check has seen this ad running, and stored dates never move back: end the ad first"
        )
        self.edit_ad(ad, last_day=_date(days_ago))

    def _send_ad(self, method: str, fields: dict[str, Any]) -> str:
        response = ask(f"{self.archive}/_emulator/ads", method=method, json=fields)
        assert response.is_success, response.text
        return str(response.json()["creative"])

    def check(self, domain: str) -> None:
        """Check a domain, and wait until the words of its ads are read and its news is stored.

        The first call starts a worker for each pool. Unlike others, these read words.
        """
        if not self._has_reading_workers:
            assert not self._is_running("worker"), "check() starts its own workers: start no other"
            reading = {"PPCFETCH_PREVIEWS": "10000", "PPCFETCH_SWEEP_SECONDS": "0.2"}
            self.settings = reading | self.settings
            self.start_worker("interactive")
            self.start_worker("bulk")
            self._has_reading_workers = True
        self.ask(domain, reason=CheckReason.COMMAND)
        self.wait_for_end(domain)

        def is_finished() -> bool:
            left = {row["work"] for row in self.query(_UNFINISHED, domain, domain)}
            assert "screenshots" not in left or self._is_running("transcribe"), (
                f"{domain} has text ads that are screenshots, and its offers would wait for OCR:"
                " write `has_screenshots = false` in its file, or use add_ad() on a new domain"
            )
            return not left

        wait_until(is_finished, describe=f"the news of {domain} is stored; see {self.folder}")

    def _is_running(self, command: str) -> bool:
        return any(
            process.name.startswith(command) and process.popen.poll() is None
            for process in self.processes
        )

    def latest(self, domain: str) -> str:
        """Return the warnings and *Latest* of a domain's page; start the site if necessary."""
        if not self.site:
            self.start_site()
        page = BeautifulSoup(ask(f"{self.site}/domains/{domain}").text, "lxml")
        sections = page.select("#warnings, #latest")
        assert sections, f"the page of {domain} has no news: check() it first"
        return " ".join(word for section in sections for word in section.get_text().split())

    def requests(self, **wanted: str) -> dict[str, Any]:
        """Return the requests to the archive; `domain=…` selects those for one domain."""
        asked = ask(f"{self.archive}/_emulator/requests", params=wanted)
        answer: dict[str, Any] = asked.json()
        return answer

    def truth(self, domain: str) -> dict[str, dict[str, Any]]:
        """Return the archive's own ads of a domain, by creative ID."""
        answer = ask(f"{self.archive}/_emulator/truth/{domain}")
        return {ad["creative"]: ad for ad in map(json.loads, answer.text.splitlines())}

    def stored(self, domain: str) -> dict[str, dict[str, Any]]:
        """Return the stored ads of a domain in the same form."""
        return {row["creative"]: row for row in self.query(STORED, domain)}

    def query(self, statement: str, *values: object) -> Sequence[dict[str, Any]]:
        """Read rows from the database."""
        return self._connection().execute(statement.encode(), values).fetchall()

    def execute(self, statement: str) -> None:
        """Run a statement that returns no rows."""
        self._connection().execute(statement.encode())

    def _connection(self) -> psycopg.Connection[dict[str, Any]]:
        """Keep one connection: a new one for each poll would keep half a core busy."""
        if kept := self._connections.get(self.database):
            with suppress(psycopg.OperationalError):
                kept.execute(b"")
                return kept
            kept.close()
        self._connections[self.database] = psycopg.connect(
            libpq(self.database),
            autocommit=True,
            prepare_threshold=None,
            row_factory=psycopg.rows.dict_row,
        )
        return self._connections[self.database]

    def one(self, statement: str, *values: object) -> Any:
        """Read one value from the database."""
        (row,) = self.query(statement, *values)
        (value,) = row.values()
        return value

    def messages(self) -> int:
        """Count the messages of both pools."""
        with Redis.from_url(self.redis) as client:
            return sum(int(client.xlen(f"{{ppcfetch}}:{pool}")) for pool in ("interactive", "bulk"))

    def pages(self, domain: str) -> int:
        """Return how many pages the newest check of a domain has saved."""
        rows = self.query(
            "SELECT pages FROM fetches WHERE domain = %s ORDER BY id DESC LIMIT 1", domain
        )
        return int(rows[0]["pages"]) if rows else 0

    def wait_for_pages(self, domain: str, pages: int) -> None:
        """Wait until the newest check has saved this many pages."""
        wait_until(
            lambda: self.pages(domain) >= pages,
            describe=f"{pages} pages of {domain} are stored",
        )

    def wait_for_end(self, domain: str, state: str = "done") -> dict[str, Any]:
        """Wait until the newest check of a domain has ended; return its row."""
        statement = "SELECT * FROM fetches WHERE domain = %s ORDER BY id DESC LIMIT 1"

        def ended() -> dict[str, Any] | None:
            rows = self.query(statement, domain)
            return rows[0] if rows and rows[0]["state"] != "active" else None

        check = wait_until(ended, describe=f"the fetch of {domain} has ended")
        assert check is not None
        assert check["state"] == state, check
        return check

    def visitor(self, email: str = "ann@mail.example", *, address: str = "") -> Visitor:
        """Return a newly registered visitor; start the site if necessary."""
        if not self.site:
            self.start_site()
        visitor = Visitor(self.site)
        if address:  # as a proxy would name it
            visitor.client.headers["X-Forwarded-For"] = address
        self.visitors.append(visitor)
        visitor.register(email)
        return visitor

    def holder_and_other(self, *workers: Process) -> tuple[Process, Process]:
        """Return the worker that has taken the only lease so far, and the other one."""
        wait_until(
            lambda: any(worker.events("lease.taken") for worker in workers),
            describe="one of the workers has the job",
        )
        first, second = workers
        return (first, second) if first.events("lease.taken") else (second, first)

    def stop(self) -> None:
        """Close all browsers and stop all programs."""
        for visitor in self.visitors:
            visitor.close()
        for connection in self._connections.values():
            connection.close()
        for process in reversed(self.processes):
            if isinstance(process.popen, ForkedProcess) and process.popen.poll() is None:
                with suppress(ProcessLookupError):  # an orderly end takes up to two seconds
                    os.killpg(process.popen.pid, signal.SIGKILL)
            process.signal(signal.SIGCONT)
            process.signal(signal.SIGTERM)
        for process in reversed(self.processes):
            try:
                process.wait(15)
            except subprocess.TimeoutExpired:
                process.kill()

    def _wait_for(self, process: Process, address: str) -> None:
        def answers() -> bool:
            assert process.popen.poll() is None, process.log.read_text()
            with suppress(httpx.HTTPError):
                return ask(address).is_success
            return False

        wait_until(answers, describe=f"{process.name} answers; see {process.log}")


def _date(days_ago: int) -> str:
    return str(archive_today() - timedelta(days=days_ago))


def assert_truth(deployment: Deployment, domain: str) -> None:
    """Compare each ad's IDs, name, format and dates with the archive's truth, in both directions.

    A name belongs to its advertiser: the archive leaves it out of some rows.
    """
    truth, stored = deployment.truth(domain), deployment.stored(domain)
    names = {ad["advertiser"]: ad["name"] for ad in truth.values() if ad["name"]}
    for ad in truth.values():
        ad["name"] = names.get(ad["advertiser"])
    assert stored.keys() - truth.keys() == set()
    assert truth.keys() - stored.keys() == set()
    differences = [
        (stored[creative], {name: ad[name] for name in stored[creative]})
        for creative, ad in truth.items()
        if any(stored[creative][name] != ad[name] for name in stored[creative])
    ]
    assert differences == [], f"{len(differences)} of {len(truth)} ads differ: {differences[:3]}"
