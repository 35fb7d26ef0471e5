"""The embedded Valkey: its settings and what it keeps."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from redis import Redis

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers.installed import version_of
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.support.moved_clock import COMPILER
from tests.support.programs import require
from tests.support.servers.chosen import (
    ChosenValkey,
)
from tests.support.servers.clocked import ClockedValkey
from tests.support.servers.embedded import short_folder
from tests.support.waiting import wait_until


@pytest.fixture
def folder() -> Iterator[Path]:
    with short_folder() as made:
        yield made / "valkey"


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("appendonly", "yes"),
        ("appendfsync", "everysec"),
        ("maxmemory-policy", "noeviction"),
        ("save", ""),
        ("port", "0"),
    ],
)
def test_it_is_set_up_to_keep_its_data(
    valkey_server: EmbeddedValkey, redis_url: str, name: str, value: str
) -> None:
    with Redis.from_url(redis_url, decode_responses=True) as client:
        assert client.config_get(name) == {name: value}


@pytest.mark.proof
@pytest.mark.parametrize(
    ("files", "damage"),
    [
        ("*.incr.aof", lambda content: content + b"\0\xff garbage\n" * 20),
        ("*.base.*", lambda content: content[:20]),
        ("*.manifest", lambda content: b"\0" * len(content)),
    ],
    ids=["end of the log", "base", "manifest"],
)
def test_it_starts_empty_if_its_data_is_damaged(folder: Path, files: str, damage) -> None:
    with ChosenValkey(folder) as server, Redis.from_url(server.url) as client:
        client.set("kept", "yes")
    if version_of(server.program) < (7, 0):
        pytest.skip("Redis 6 keeps its data in a single file")
    [part] = (folder / "data" / "appendonlydir").glob(files)
    part.write_bytes(damage(part.read_bytes()))

    with server, Redis.from_url(server.url) as client:
        assert client.dbsize() == 0
        assert "starts empty" in server.loss
    with server:
        assert server.loss is None


@pytest.mark.proof
def test_data_is_kept_if_the_server_fails_for_another_reason(folder: Path) -> None:
    with ChosenValkey(folder) as server, Redis.from_url(server.url) as client:
        client.set("kept", "yes")

    with server.log.open("a") as log:
        log.write("FATAL:  the cause of an earlier failure\n")

    with pytest.raises(ConfigurationError, match=r"did not start: no message .*server\.log"):
        EmbeddedValkey(folder, binary=Path(shutil.which("false"))).start()

    with server, Redis.from_url(server.url) as client:
        assert client.get("kept") == b"yes"


@pytest.mark.proof
def test_the_chaos_tests_can_set_its_clock_back(folder: Path) -> None:
    require("a C compiler for Linux", found=COMPILER)
    with ClockedValkey(folder) as server, Redis.from_url(server.url) as client:
        before = client.time()
        server.set_back(3600.5)

        wait_until(lambda: client.time() < before, describe="the server has read the clock again")
