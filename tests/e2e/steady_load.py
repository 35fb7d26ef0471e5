"""`python -m tests.e2e.steady_load --minutes 60 --json FILE`: what a long run uses up.

The site and two workers serve a steady load and are never restarted, while faults happen around
them. What they hold after the first minutes must be what they hold at the end.
"""

import argparse
import json
import logging
import signal
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from tempfile import mkdtemp
from typing import Any

import httpx
import structlog
from redis import Redis

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, request_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import Unavailable
from ppcfetch.settings import load_settings
from ppcfetch.wiring.site import Services, open_site
from tests.e2e.deployment import SHORT_LEASES, Deployment, Process, assert_truth
from tests.e2e.loopback import ask
from tests.support.servers.chosen import (
    ChosenPostgres,
    ChosenValkey,
)
from tests.support.servers.embedded import Databases
from tests.support.waiting import wait_until

DOMAINS = [f"ads-{ads}.example" for ads in range(50, 2050, 40)]
SECONDS_BETWEEN_CHECKS = 1.0
SECONDS_BETWEEN_FAULTS = 90.0
WARM, WINDOW = 0.15, 0.25
"""The first part of the run fills caches; the next part is compared with one as long at the end."""

END_SESSIONS = """
SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
WHERE datname = current_database() AND pid <> pg_backend_pid()
"""
SESSIONS = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()"


@dataclass
class Run:
    """A running product, its load, and what was measured."""

    deployment: Deployment
    services: Services
    lasting: dict[str, Process]
    """The processes that are never restarted."""
    other: Process
    """The worker that faults hit."""
    random: Random
    checks: int = 0
    visits: int = 0
    failed_visits: int = 0
    faults: dict[str, int] = field(default_factory=dict)
    samples: list[dict[str, int]] = field(default_factory=list)

    def play(self, seconds: float) -> None:
        """Keep up the load, with a fault now and then, and measure every few seconds."""
        began = time.monotonic()
        fault_at = began + SECONDS_BETWEEN_FAULTS
        while (now := time.monotonic()) < began + seconds:
            self._load()
            if now >= fault_at:
                self._break_something()
                fault_at = now + SECONDS_BETWEEN_FAULTS
            with suppress(httpx.HTTPError, OSError):
                self.samples.append(self._sample())
            wait(SECONDS_BETWEEN_CHECKS)

    def figures(self) -> dict[str, Any]:
        """Return what was done, and the highest of each measurement early and late in the run."""
        first, window = (int(len(self.samples) * part) for part in (WARM, WINDOW))
        parts = self.samples[first : first + window], self.samples[-window:]
        return {
            "checks": self.checks,
            "visits": self.visits,
            "failed_visits": self.failed_visits,
            "faults": self.faults,
            **{name: [max(one[name] for one in part) for part in parts] for name in parts[0][0]},
        }

    def check(self, domain: str) -> None:
        """Request a check of a domain."""
        with suppress(Unavailable):
            request_check(
                CheckRequest(DomainName(domain), CheckReason.COMMAND),
                checks=self.services.checks,
                publisher=self.services.publisher,
            )
            self.checks += 1

    def _load(self) -> None:
        self.check(self.random.choice(DOMAINS))
        self.visits += 1
        try:
            page = f"{self.deployment.site}/domains/{self.random.choice(DOMAINS)}"
            ask(page, timeout=30).raise_for_status()
        except httpx.HTTPError:
            self.failed_visits += 1

    def _break_something(self) -> None:
        kind, act = self.random.choice(list(FAULTS.items()))
        act(self)
        self.faults[kind] = self.faults.get(kind, 0) + 1

    def _sample(self) -> dict[str, int]:
        sample = {}
        for name, process in self.lasting.items():
            family = list(_family(process.popen.pid))
            sample[f"{name}_memory"] = round(sum(map(_memory, family)) / 2**20)
            sample[f"{name}_files"] = sum(map(_files, family))
        with Redis.from_url(self.deployment.redis) as client:
            clients: Any = client.info("clients")
            names = [client.xinfo_consumers(key, "workers") for key in self._streams(client)]
            return sample | {
                "database_connections": self.deployment.one(SESSIONS),
                "redis_connections": clients["connected_clients"],
                "names": sum(map(len, names)),
                "keys": int(client.dbsize()),
            }

    def _streams(self, client: Redis) -> Iterator[str]:
        for pool in ("interactive", "bulk"):
            if client.exists(f"{{ppcfetch}}:{pool}"):
                yield f"{{ppcfetch}}:{pool}"

    def restart_other(self, end: Callable[[Process], object]) -> None:
        """End the worker that may be restarted, and start its successor."""
        end(self.other)
        self.deployment.processes.remove(self.other)
        self.other = self.deployment.start_worker()


def wait(seconds: float) -> None:
    """Let the product work for a while."""
    end = time.monotonic() + seconds
    wait_until(lambda: time.monotonic() >= end, describe="it is time", timeout=seconds + 60)


def _restart_politely(run: Run) -> None:
    def stop(process: Process) -> None:
        process.signal(signal.SIGTERM)
        process.wait(60)

    run.restart_other(stop)


def _empty_redis(run: Run) -> None:
    with Redis.from_url(run.deployment.redis) as client:
        client.flushall()


def _cut_redis(run: Run) -> None:
    with Redis.from_url(run.deployment.redis) as client:
        client.execute_command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")


def _break_archive(run: Run) -> None:
    run.deployment.behave(fault="unavailable_503")
    wait(5)
    run.deployment.behave()


FAULTS: Mapping[str, Callable[[Run], object]] = {
    "worker killed": lambda run: run.restart_other(Process.kill),
    "worker stopped politely": _restart_politely,
    "database sessions ended": lambda run: run.deployment.one(END_SESSIONS),
    "redis connections cut": _cut_redis,
    "redis emptied": _empty_redis,
    "archive unavailable": _break_archive,
}


def _family(pid: int) -> Iterator[int]:
    yield pid
    for children in Path(f"/proc/{pid}/task").glob("*/children"):
        for child in children.read_text().split():
            yield from _family(int(child))


def _memory(pid: int) -> int:
    """Return the bytes that only this process uses."""
    lines = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
    return sum(int(line.split()[1]) * 1024 for line in lines if line.startswith("Private_"))


def _files(pid: int) -> int:
    return len(list(Path(f"/proc/{pid}/fd").iterdir()))


def play(minutes: float, *, seed: int, folder: Path) -> dict[str, Any]:
    """Start everything, keep it busy, compare all ads with the archive's; return the figures."""
    with ExitStack() as stack:
        postgres = ChosenPostgres(folder / "postgres", durable=False)
        valkey = ChosenValkey(folder / "valkey")
        for server in (postgres, valkey):
            server.start()
            stack.callback(server.stop)
        deployment = Deployment(
            folder, Databases(postgres).migrated(), valkey.url, dict(SHORT_LEASES)
        )
        deployment.settings |= {"PPCFETCH_PREVIEWS": "1"}
        stack.callback(deployment.stop)
        deployment.start_archive()
        lasting = {
            "site": deployment.start_site(processes=2),
            "interactive": deployment.start_worker(),
            "bulk": deployment.start_worker("bulk"),
        }
        settings = load_settings(database_url=deployment.database, redis_url=deployment.redis)
        services = stack.enter_context(open_site(settings, threads=1))
        run = Run(deployment, services, lasting, deployment.start_worker(), Random(seed))
        for domain in DOMAINS:
            run.check(domain)
            deployment.wait_for_end(domain)
        run.play(minutes * 60)
        for domain in DOMAINS:
            deployment.wait_for_end(domain)
            assert_truth(deployment, domain)
        return {"minutes": minutes, **run.figures()}


def main() -> int:
    """Play one run and write its figures."""
    parser = argparse.ArgumentParser(prog="python -m tests.e2e.steady_load", description=__doc__)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--json", type=Path)
    chosen = parser.parse_args()
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.ERROR))
    folder = Path(mkdtemp(prefix="steady-"))
    folder.chmod(0o711)
    figures = json.dumps(play(chosen.minutes, seed=chosen.seed, folder=folder), indent=2)
    sys.stdout.write(f"{figures}\n")
    if chosen.json is not None:
        chosen.json.write_text(f"{figures}\n", encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
