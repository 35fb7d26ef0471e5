"""The archive's client on real sockets: answers that are slow, cut, broken, too large or good."""

import gzip
from collections.abc import Callable
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import Query
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveBlocked, ArchiveChanged, ArchiveThrottled, ArchiveUnavailable
from tests.support.archives.answers import answer, row
from tests.support.archives.answers import written as wire
from tests.support.servers.raw_server import Connection, serving
from tests.support.waiting import wait_until

ASKED = Query(DomainName("bluebird.example"))
PAGE = wire(answer(*(row(number) for number in range(100))))
PACKED = gzip.compress(PAGE)
SOON = timedelta(seconds=0.5)
"""Long before any of the slow answers here is complete."""


def head(length: int | None, *more: str, status: str = "200 OK") -> bytes:
    lines = [f"HTTP/1.1 {status}", "Content-Type: application/json; charset=utf-8", *more]
    if length is not None:
        lines.append(f"Content-Length: {length}")
    return "\r\n".join([*lines, "", ""]).encode()


def chunk(data: bytes) -> bytes:
    return b"%x\r\n%b\r\n" % (len(data), data)


def packed(body: bytes) -> bytes:
    return head(len(body), "Content-Encoding: gzip") + body


WHOLE = head(len(PAGE)) + PAGE
CHUNKED = head(None, "Transfer-Encoding: chunked")
CHUNKS = b"".join(map(chunk, [PAGE[:9], PAGE[9:], b""]))


def once(act: Callable[[Connection], None]) -> Callable[[Connection], None]:
    """Read one request, then act and close."""

    def script(connection: Connection) -> None:
        connection.request()
        act(connection)

    return script


def always(connection: Connection) -> None:
    while connection.request():
        connection.send(WHOLE)


def ads_of(address: str, deadline: timedelta = timedelta(seconds=30)) -> int:
    """Return how many ads a new client finds."""
    with ArchiveClient(address, timeout=deadline) as archive:
        return len(archive.page(ASKED, None).ads)


SLOW = {
    "silence": (b"", b""),
    "slow headers": (b"", WHOLE),
    "slow body": (WHOLE[:200], WHOLE[200:]),
    "slow gzip": (packed(PACKED)[:150], packed(PACKED)[150:]),
    "slow chunks": (CHUNKED, CHUNKS),
    "never begins": (b"", b"HTTP/1.1 100 Continue\r\n\r\n" * 200 + WHOLE),
    "last byte missing": (WHOLE[:-1], b""),
}
"""What is sent at once, and what follows one byte at a time."""


@pytest.mark.proof
@pytest.mark.parametrize(("at_once", "slowly"), SLOW.values(), ids=SLOW)
def test_one_deadline_ends_the_exchange_however_the_answer_is_delayed(
    at_once: bytes, slowly: bytes
) -> None:
    def act(connection: Connection) -> None:
        connection.send(at_once)
        connection.drip(slowly)
        connection.wait()

    with serving(once(act)) as server, pytest.raises(ArchiveUnavailable, match="in time"):
        ads_of(server.address, SOON)


def test_a_tls_handshake_that_never_ends_is_cut_as_well() -> None:
    with serving(lambda connection: connection.wait()) as server, pytest.raises(ArchiveUnavailable):
        ads_of(server.address.replace("http:", "https:"), SOON)


BROKEN = {
    "closed at once": b"",
    "closed in the headers": WHOLE[:60],
    "closed in the body": WHOLE[:5000],
    "last chunk missing": CHUNKED + chunk(PAGE),
    "cut without a length": head(None, "Connection: close") + PAGE[:5000],
    "cut gzip": packed(PACKED[:300]),
    "gzip without its end": packed(PACKED[:-4]),
    "gzip with a wrong checksum": packed(PACKED[:-8] + b"\0" * 8),
    "not HTTP": b"SSH-2.0-OpenSSH_9\r\n",
    "endless header": b"HTTP/1.1 200 OK\r\nX:" + b"x" * 300_000,
    "503": head(0, status="503 Service Unavailable"),
}


@pytest.mark.parametrize("sent", BROKEN.values(), ids=BROKEN)
def test_a_broken_exchange_can_be_tried_again(sent: bytes) -> None:
    with (
        serving(once(lambda connection: connection.send(sent))) as server,
        pytest.raises(ArchiveUnavailable),
    ):
        ads_of(server.address)


LARGE = {
    "plain": head(None) + b'{"1":[' + b" " * (9 << 20),
    "bomb": packed(gzip.compress(b" " * (64 << 20))),
    "more after gzip": head(None, "Content-Encoding: gzip") + PACKED + b" " * (9 << 20),
}


@pytest.mark.proof
@pytest.mark.parametrize("body", LARGE.values(), ids=LARGE)
def test_a_body_that_is_too_large_is_not_read_to_its_end(body: bytes) -> None:
    with (
        serving(once(lambda connection: connection.send(body))) as server,
        pytest.raises(ArchiveChanged) as changed,
    ):
        ads_of(server.address)

    assert changed.value.field == "body"


GOOD = {
    "plain": WHOLE,
    "gzip": packed(PACKED),
    "chunks": CHUNKED + CHUNKS,
    "ended by closing": head(None, "Connection: close") + PAGE,
}


@pytest.mark.parametrize("sent", GOOD.values(), ids=GOOD)
def test_a_good_answer_is_read_however_it_is_sent(sent: bytes) -> None:
    with serving(once(lambda connection: connection.send(sent))) as server:
        assert ads_of(server.address.replace("127.0.0.1", "localhost")) == 100


def test_a_redirect_is_not_followed() -> None:
    with serving(always) as other:
        moved = head(0, f"Location: {other.address}/anji", status="302 Found")
        with (
            serving(once(lambda connection: connection.send(moved))) as server,
            pytest.raises(ArchiveBlocked),
        ):
            ads_of(server.address)

        assert other.accepted == 0


def test_a_refusal_counts_without_its_body() -> None:
    def act(connection: Connection) -> None:
        more = ("Content-Encoding: br", "Retry-After: 7")
        connection.send(head(900, *more, status="429 Too Many Requests"))
        connection.wait()

    with serving(once(act)) as server, pytest.raises(ArchiveThrottled) as throttled:
        ads_of(server.address)

    assert throttled.value.retry_after == timedelta(seconds=7)


def test_no_proxy_is_taken_from_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    with serving(always) as proxy, serving(always) as server:
        for name in ("HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy"):
            monkeypatch.setenv(name, proxy.address)

        assert ads_of(server.address) == 100
        assert (proxy.accepted, server.accepted) == (0, 1)


def test_a_kept_connection_that_the_archive_has_closed_is_replaced() -> None:
    with (
        serving(once(lambda connection: connection.send(WHOLE))) as server,
        ArchiveClient(server.address) as archive,
    ):
        archive.page(ASKED, None)
        wait_until(lambda: server.ended == 1, describe="the archive has closed the connection")

        assert len(archive.page(ASKED, None).ads) == 100
        assert server.accepted == 2


UNREADABLE = {
    "cut": head(10) + b'{"1":[[1]]}'[:10],
    "another structure": head(11) + b'{"1":[[1]]}',
    "unknown encoding": head(4, "Content-Encoding: br") + b"abcd",
}


@pytest.mark.proof
@pytest.mark.parametrize("odd", UNREADABLE.values(), ids=UNREADABLE)
def test_a_connection_is_kept_until_an_answer_cannot_be_read(odd: bytes) -> None:
    answers = iter([WHOLE, odd, WHOLE, WHOLE])

    def act(connection: Connection) -> None:
        while connection.request():
            connection.send(next(answers))

    with serving(act) as server, ArchiveClient(server.address) as archive:
        archive.page(ASKED, None)
        with pytest.raises((ArchiveChanged, ArchiveUnavailable)):
            archive.page(ASKED, None)
        assert server.accepted == 1

        archive.page(ASKED, None)
        archive.page(ASKED, None)

        assert server.accepted == 2
