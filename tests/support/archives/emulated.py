"""The emulator for tests: as the protocol `Archive` without a socket, and as a server."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, date, datetime, time
from threading import Thread
from typing import Any

import httpx

from fixtures.emulator.answers import write_page
from fixtures.emulator.archive import Archive as EmulatorArchive
from fixtures.emulator.behaviour import Behaviour, Director
from fixtures.emulator.calls import Calls
from fixtures.emulator.cursor import Position
from fixtures.emulator.directory import Directory
from fixtures.emulator.providers.gateway import Gateway
from fixtures.emulator.server import EmulatorServer
from ppcfetch.archive.transport import ArchiveResponse
from ppcfetch.errors import LeaseLost
from ppcfetch.queue.job import Job
from ppcfetch.queue.lease import Lease
from tests.support.builders import a_lease

SEED, TODAY = 7, date(2026, 11, 30)
NOW = datetime.combine(TODAY, time(23, 59), UTC)


def advertiser_of(domain, slot=0, *, seed=SEED):
    """Return the ID of one of a domain's advertisers. That of `solo-<n>.example` has n ads."""
    directory = Directory(seed)
    return directory.advertiser_id(directory.company(domain), slot)


def answers(domain: str) -> Iterator[bytes]:
    """Return the archive's answers to a whole walk."""
    archive = EmulatorArchive(SEED, TODAY)
    place: Position | None = None
    while True:
        page = archive.page(domain, place, 100)
        yield write_page(page, domain).encode()
        if page.following is None:
            return
        place = page.following


@contextmanager
def running_emulator(today=TODAY) -> Iterator[EmulatorServer]:
    """Run an emulator on a free port."""
    server = EmulatorServer(host="127.0.0.1", port=0, seed=SEED, today=today)
    thread = Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02}, daemon=True)
    thread.start()
    try:
        yield server
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


def behave(server: EmulatorServer, **behaviour: Any) -> None:
    """Set how the emulator behaves; without arguments, well."""
    server.calls.director.put(Behaviour(**behaviour))


def truth(server: EmulatorServer, domain: str) -> list[dict[str, str | None]]:
    """Return the ads of a domain as the emulator's truth lists them."""
    lines = httpx.get(f"{server.url}/_emulator/truth/{domain}", trust_env=False).text
    return [json.loads(line) for line in lines.splitlines()]


class LoneRun:
    """A run of a job that nobody else works on, until `is_lost` is set."""

    def __init__(self, job: Job) -> None:
        self.lease: Lease = a_lease(job)
        self.is_lost = False

    def check(self) -> None:
        """Raise if the lease is lost."""
        if self.is_lost:
            raise LeaseLost("lost")

    def advanced(self, job: Job) -> None:
        """Keep the job as it is after a saved page."""
        self.lease = replace(self.lease, job=job)


class InProcess:
    """A transport that calls an emulator without a socket, whichever host a URL names."""

    def __init__(self, today=TODAY):
        self.calls = Calls(EmulatorArchive(SEED, today), Director())
        self.providers = Gateway(self.calls)
        self.requests = []

    def connect(self, _proxy):
        return self

    def answer(self, request):
        if not request.form:
            target = "/" + request.url.split("/", 3)[3]
            sold = self.providers.answer(target, request.headers.get("authorization", ""))
            return sold or self.calls.preview(target)
        if "SearchCreatives" in request.url:
            return self.calls.search(request.form)
        return self.calls.question(request.url.split("/rpc/")[1].split("?")[0], request.form)

    @contextmanager
    def exchange(self, request, **_limits):
        self.requests.append(request)
        reply = self.answer(request)
        headers = {name.lower(): value for name, value in reply.headers}
        yield ArchiveResponse(reply.status, {"content-type": reply.kind, **headers}, reply.body)

    def close(self):
        pass
