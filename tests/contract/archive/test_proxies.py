"""The archive over real proxies: bad ones rest, the check continues, no password is repeated."""

import io
import json
import logging
import socket
import ssl
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from datetime import timedelta
from functools import partial
from inspect import unwrap
from pathlib import Path

import pytest

from fixtures.emulator.server import EmulatorServer
from ppcfetch.archive.ad import Query
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.egress import Permit, egress_names, parse_proxies
from ppcfetch.archive.rate_limit.shared import RateRules, RedisRateLimiter
from ppcfetch.archive.transport import Transport
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.paging.fetch_page import ArchiveAccess, fetch_page
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ProxyFailed
from ppcfetch.infrastructure import logs
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.infrastructure.redis.connections import Connections, connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from ppcfetch.settings import load_settings
from ppcfetch.wiring.worker import open_worker
from tests.contract.cli.commands_rig import Commands
from tests.support.archives.answers import NOW
from tests.support.archives.emulated import LoneRun, behave, running_emulator
from tests.support.builders import a_job
from tests.support.servers.proxies import (
    PASSWORD,
    USER,
    Proxy,
    babble,
    forward,
    hang_up,
    refuse,
    running,
    socks,
)

CERTIFICATE = Path(__file__).parents[2] / "support" / "servers" / "localhost.pem"
LONG = timedelta(minutes=10)
RULES = RateRules(throttled_cooldown=LONG, failed_cooldown=LONG, max_cooldown=LONG)
"""Rests that outlast any slow test."""
BUSY = Query(DomainName("ads-2350.example"))


@pytest.fixture
def redis(redis_url: str) -> Iterator[Connections]:
    """Connections to the Redis with the rate limit."""
    made = connect(redis_url, block=timedelta(0))
    yield made
    made.close()


@pytest.fixture
def emulator() -> Iterator[EmulatorServer]:
    with running_emulator() as server:
        yield server


def limiter_of(redis: Connections, egresses: tuple[str, ...]) -> RedisRateLimiter:
    return RedisRateLimiter(
        redis.general,
        Keys(),
        egresses=egresses,
        rate_per_second=10_000,
        clock=SystemClock(),
        process_name="host.bulk.1",
        rules=RULES,
    )


def walk(archive: ArchiveClient, limiter: RedisRateLimiter) -> set[str]:
    """Read a domain to its end as a worker does; return the ads."""
    access = ArchiveAccess(archive, limiter, SystemClock(), timedelta(minutes=1))
    found: set[str] = set()
    cursor: str | None = None
    while True:
        steps = fetch_page(LoneRun(a_job()), BUSY, cursor, access=access)
        try:
            while True:
                next(steps)
        except StopIteration as end:
            found |= {ad.creative_id for ad in end.value.ads}
            cursor = end.value.next_cursor
        if cursor is None:
            return found


@pytest.mark.proof
def test_a_check_continues_over_the_good_proxies_and_leaves_the_bad_ones_alone(
    redis: Connections, emulator: EmulatorServer, commands: Commands
) -> None:
    log = io.StringIO()
    logs.configure(stream=log, level=logging.DEBUG)
    with ExitStack() as stack:
        proxies = stack.enter_context(running(forward, socks, refuse, forward))
        plain, sock, refusing, throttled = proxies
        blocked = stack.enter_context(running_emulator())
        behave(blocked, fault="json_429", retry_after=600)
        throttled.instead = ("127.0.0.1", blocked.server_port)
        unused = stack.enter_context(socket.socket())
        unused.bind(("127.0.0.1", 0))
        closed = f"127.0.0.1:{unused.getsockname()[1]}"
        text = ",".join(
            [one.address("socks5" if one is sock else "http") for one in proxies]
            + [f"http://{USER}:{PASSWORD}@{closed}"]
        )
        parsed = parse_proxies(text)
        archive = stack.enter_context(ArchiveClient(emulator.url, proxies=parsed, now=lambda: NOW))

        found = walk(archive, limiter_of(redis, egress_names(parsed)))

        commands.settings["PPCFETCH_PROXIES"] = text
        rows = {row["egress"]: row for row in commands.json("status", "--egresses")}
        printed = commands.run("status").stdout + commands.run("doctor").stdout

    assert len(found) == 2350
    assert [one.asked for one in (refusing, throttled)] == [1, 1]
    assert min(plain.asked, sock.asked) > 0
    assert {name: row["state"] for name, row in rows.items()} == {
        plain.name: "well",
        sock.name: "well",
        refusing.name: "resting",
        throttled.name: "resting",
        closed: "resting",
    }
    assert "status 407" in rows[refusing.name]["why"]
    assert "429" in rows[throttled.name]["why"]
    assert "could not connect" in rows[closed]["why"]
    assert refusing.name in printed
    stored = [(key, redis.general.dump(key)) for key in redis.general.scan_iter("*pace*")]
    everything = f"{printed}{log.getvalue()}{stored}{rows}"
    assert PASSWORD not in everything
    assert f"{USER}:" not in everything


def silent(_proxy: Proxy, client: socket.socket) -> None:
    """Read everything and answer nothing."""
    while client.recv(4096):
        pass


@pytest.mark.proof
@pytest.mark.parametrize(
    ("scheme", "speak", "why"),
    [
        pytest.param("http", refuse, "status 407", id="407"),
        pytest.param("socks5", socks, "Invalid username/password", id="wrong password"),
        pytest.param("socks5", babble, "does not speak SOCKS5", id="not SOCKS"),
        pytest.param("socks5", hang_up, "hung up|was lost", id="hangs up"),
        pytest.param("socks5", silent, "timed out", id="never answers"),
    ],
)
def test_an_error_of_the_proxy_is_not_taken_for_one_of_the_archive(
    emulator: EmulatorServer, scheme: str, speak: Callable[[Proxy, socket.socket], None], why: str
) -> None:
    soon = timedelta(seconds=0.5 if speak is silent else 30)
    with running(speak) as (proxy,):
        parsed = parse_proxies(f"{scheme}://{USER}:wrong-{PASSWORD}@{proxy.name}")
        with (
            ArchiveClient(emulator.url, proxies=parsed, timeout=soon) as archive,
            pytest.raises(ProxyFailed, match=why) as failed,
        ):
            archive.page(BUSY, None)

    assert PASSWORD not in str(failed.value) + repr(failed.value.__cause__)


@pytest.mark.parametrize(("speak", "why"), [(refuse, "status 407"), (silent, "timed out")])
def test_a_tunnel_that_does_not_open_is_an_error_of_the_proxy(emulator, speak, why):
    soon = timedelta(seconds=0.3 if speak is silent else 30)
    address = emulator.url.replace("http:", "https:")
    with (
        running(speak) as (proxy,),
        ArchiveClient(address, proxies=parse_proxies(proxy.address()), timeout=soon) as archive,
        pytest.raises(ProxyFailed, match=why) as failed,
    ):
        archive.page(BUSY, None)

    assert PASSWORD not in str(failed.value)


def test_a_proxy_can_be_reached_over_tls(emulator):
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(CERTIFICATE)
    trusting = partial(Transport, certificates=str(CERTIFICATE))

    def encrypted(proxy, client):
        with server.wrap_socket(client, server_side=True) as inside:
            forward(proxy, inside)

    with running(encrypted) as (proxy,):
        parsed = parse_proxies(proxy.address("https").replace("127.0.0.1", "localhost"))
        with ArchiveClient(
            emulator.url, proxies=parsed, connect=trusting, now=lambda: NOW
        ) as archive:
            assert len(archive.page(BUSY, None).ads) == 100
        with (
            ArchiveClient(emulator.url, proxies=parsed) as doubting,
            pytest.raises(ProxyFailed, match="certificate"),
        ):
            doubting.page(BUSY, None)


@pytest.mark.proof
@pytest.mark.parametrize(("speak", "scheme"), [(forward, "http"), (socks, "socks5")])
def test_an_https_archive_is_reached_through_a_tunnel(
    emulator: EmulatorServer, speak: Callable[[Proxy, socket.socket], None], scheme: str
) -> None:
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(CERTIFICATE)
    emulator.socket = server.wrap_socket(emulator.socket, server_side=True)
    address = f"https://localhost:{emulator.server_port}"
    trusting = partial(Transport, certificates=str(CERTIFICATE))

    with running(speak) as (proxy,):
        parsed = parse_proxies(proxy.address(scheme))
        with ArchiveClient(address, proxies=parsed, connect=trusting, now=lambda: NOW) as archive:
            assert len(archive.page(BUSY, None).ads) == 100

        assert proxy.asked == 1


@pytest.mark.proof
def test_workers_and_commands_use_the_proxies_in_the_settings(
    emulator: EmulatorServer, commands: Commands, monkeypatch: pytest.MonkeyPatch
) -> None:
    with running(socks) as (sock,):
        commands.settings = {
            "PPCFETCH_ARCHIVE_URL": emulator.url,
            "PPCFETCH_PROXIES": sock.address("socks5"),
        }
        shown = commands.run("archive", "probe", "ads-7.example")
        for name, value in commands.settings.items():
            monkeypatch.setenv(name, value)
        monkeypatch.setenv("PPCFETCH_DATABASE_URL", commands.database_url)
        monkeypatch.setenv("PPCFETCH_REDIS_URL", commands.redis_url)
        with open_worker(load_settings(), pool=Pool.BULK, threads=1) as ports:
            walk = unwrap(ports.handlers[CHECK_JOB])
            assert isinstance(walk, partial)
            permit = walk.keywords["rate_limiter"].acquire(Pool.BULK)
            page = walk.keywords["archive"].page(BUSY, None, via=permit.egress)

    assert len(json.loads(shown.stdout)["ads"]) == 7
    assert permit == Permit(sock.name)
    assert len(page.ads) == 100
    assert sock.asked == 2
