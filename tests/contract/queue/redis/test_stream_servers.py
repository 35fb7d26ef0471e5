"""Faults that only real servers and connections have: they hang, forget and refuse."""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from urllib.parse import urlsplit

import pytest
from redis import Redis

from ppcfetch.errors import ConfigurationError, StreamUnavailable
from ppcfetch.infrastructure.redis.connections import (
    Connections,
    command,
    connect,
    translate_redis_errors,
)
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.queue.redis.stream import RedisDeliveries, RedisPublisher
from tests.contract.queue.redis.stream_rig import INTERACTIVE, LEASE, NOW, RealRig
from tests.support.servers.embedded import short_folder
from tests.support.servers.matrix import SPARE
from tests.support.servers.raw_server import Connection, serving
from tests.support.waiting import wait_until

SHORT = timedelta(milliseconds=300)
LONG_BLOCK = timedelta(seconds=10)


@contextmanager
def impatient(url: str) -> Iterator[Connections]:
    """Open connections that wait only briefly for an answer."""
    connections = connect(url, block=SHORT, answer=SHORT * 7)
    yield connections
    connections.close()


LOSSES: dict[str, Callable[[RealRig], object]] = {
    "everything": lambda rig: rig.client.flushall(),
    "the stream": lambda rig: rig.delete_stream(),
    "the group": lambda rig: rig.destroy_group(),
}


@pytest.mark.parametrize("loss", LOSSES)
def test_a_waiting_reader_survives_the_loss_of_its_stream(real: RealRig, loss: str) -> None:
    real.maintenance.ensure_groups()
    consumer = real.deliveries("a")
    with ThreadPoolExecutor() as threads:
        waiting = threads.submit(consumer.receive, 5, timedelta(seconds=2))
        wait_until(
            lambda: int(real.client.info()["blocked_clients"]) == 1 or waiting.done(),
            describe="it waits",
        )
        LOSSES[loss](real)
        real.publisher.publish([(7, INTERACTIVE)])

        received = [*waiting.result(), *consumer.receive(5, NOW), *consumer.receive(5, NOW)]

    assert [one.job_id for one in received] == [7]


def test_a_waiting_reader_is_woken_by_a_message(real: RealRig) -> None:
    real.maintenance.ensure_groups()
    with ThreadPoolExecutor() as threads:
        waiting = threads.submit(real.deliveries("a").receive, 5, LONG_BLOCK)
        wait_until(lambda: int(real.client.info()["blocked_clients"]) == 1, describe="it waits")

        real.publisher.publish([(7, INTERACTIVE)])

        assert [one.job_id for one in waiting.result()] == [7]


@pytest.mark.proof
def test_a_quiet_read_may_last_longer_than_other_answers(real_redis_url: str) -> None:
    connections = connect(real_redis_url, block=LONG_BLOCK, answer=SHORT * 10)
    keys = Keys("{test}")
    consumer = RedisDeliveries(connections, keys, pool=INTERACTIVE, consumer="a", lease=LEASE)
    consumer.receive(1, NOW)

    received = consumer.receive(1, SHORT * 11)

    assert received == []
    connections.close()


@pytest.mark.proof
def test_a_command_that_is_not_answered_is_sent_once() -> None:
    seen = []

    def answer_all_but_rpush(connection: Connection) -> None:
        while words := connection.socket.recv(65536):
            if b"RPUSH" in words:
                seen.append(words)
            else:
                word = b"+PONG" if b"PING" in words else b"+OK"
                connection.send((word + b"\r\n") * (1 + words.count(b"\r\n*")))

    with (
        serving(answer_all_but_rpush) as server,
        impatient(server.address.replace("http:", "redis:")) as connections,
        pytest.raises(StreamUnavailable),
        translate_redis_errors(),
    ):
        command(connections.general, "RPUSH", "list", "once")

    assert len(seen) == 1


def test_scripts_that_the_server_has_forgotten_are_loaded_again(real: RealRig) -> None:
    real.publisher.publish([(1, INTERACTIVE)])
    real.client.script_flush()

    assert real.publisher.publish([(2, INTERACTIVE)]) == 1


@pytest.mark.proof
@pytest.mark.parametrize("serves_stale", ["yes", "no"], ids=["READONLY", "MASTERDOWN"])
def test_connections_follow_an_address_whose_server_became_a_replica(
    emptied_redis, real: RealRig, serves_stale: str
) -> None:
    old = real.client
    with (
        short_folder() as folder,
        Redis.from_url(emptied_redis(SPARE)) as new,
        ExitStack() as stack,
    ):
        address = folder / "address"
        for server in (old, new):
            server.acl_setuser("mover", enabled=True, nopass=True, keys=["*"], categories=["+@all"])
            stack.callback(server.acl_deluser, "mover")
        stack.callback(old.replicaof, "NO", "ONE")
        stack.callback(old.config_set, "replica-serve-stale-data", "yes")
        address.symlink_to(socket_of(old))
        connections = connect(f"unix://mover:any@{address}", block=SHORT)
        stack.callback(connections.close)
        publisher = RedisPublisher(connections.general, Keys("{test}"))
        publisher.publish([(1, INTERACTIVE)])
        open_several(connections.general)

        old.config_set("replica-serve-stale-data", serves_stale)
        old.replicaof("127.0.0.1", "1")
        address.unlink()
        address.symlink_to(socket_of(new))
        with pytest.raises(StreamUnavailable):
            publisher.publish([(2, INTERACTIVE)])

        wait_until(lambda: not users(old, "mover"), describe="all connections are dropped")
        assert publisher.publish([(2, INTERACTIVE)]) == 1
        assert new.xlen("{test}:interactive") == 1


def socket_of(client: Redis) -> str:
    """Return the path of the server's socket."""
    return str(client.get_connection_kwargs()["path"])


def open_several(client: Redis) -> None:
    """Leave three open connections in the client's pool."""
    pool = client.connection_pool
    for connection in [pool.get_connection() for _ in range(3)]:
        pool.release(connection)


def users(client: Redis, name: str) -> list[object]:
    """Return the server's connections of a user."""
    return [one for one in client.client_list() if one["user"] == name]


def test_a_redis_user_limited_to_our_keys_is_enough(real: RealRig) -> None:
    real.client.acl_setuser(
        "worker", enabled=True, passwords=["+word"], keys=["{test}:*"], categories=["+@all"],
        commands=["-flushall", "-flushdb", "-keys", "-config", "-debug"],
    )  # fmt: skip
    parts = urlsplit(real.url)
    limited = RealRig(
        parts._replace(netloc=f"worker:word@{parts.netloc.rpartition('@')[2]}").geturl()
    )

    name = limited.take_name("p1")
    received = limited.received(1, 2, 3, by=name.holder.consumer)
    limited.acks().dead_letter(received[0], "given up")
    limited.acks().move(received[1:2], INTERACTIVE)
    rescuer = limited.deliveries(name.holder.consumer)
    rescuer.claim([one.delivery for one in rescuer.pending("0", 5)])
    limited.maintenance.delete_orphans()
    limited.hasty_maintenance.forget_consumers()

    assert limited.counts().undelivered == 1
    limited.close()
    real.client.acl_deluser("worker")


def test_no_error_shows_a_password(real_redis_url: str) -> None:
    parts = urlsplit(real_redis_url)
    wrong = parts._replace(netloc=f":hunter2@{parts.netloc.rpartition('@')[2]}").geturl()
    with impatient(wrong) as connections:
        publisher = RedisPublisher(connections.general, Keys("{test}"))

        with pytest.raises(StreamUnavailable) as refused:
            publisher.publish([(1, INTERACTIVE)])

    assert "hunter2" not in str(refused.value)


@pytest.mark.parametrize(
    "address",
    [
        "http://u:hunter2@h/0",
        "redis://u:hunter2@h:port/0",
        "redis://u:hunter2@h:6379/first",
        "redis://u:hunter2@h/0?decode_responses=true",
        "redis://u:hunter2@h/0?ssl_cert_reqs=none",
        "rediss://u:hunter2@h/0?ssl_cert_reqs=CERT_NONE",
        "redis://u:hun?ter2=hunter2@h/0",
        "redis://u:\N{ACCOUNT OF}hunter2@h/0",
        "redis://u:[hunter2@h/0",
        "u:hunter2@h",
        "",
    ],
)
def test_an_invalid_address_is_refused_without_being_shown(address: str) -> None:
    with pytest.raises(ConfigurationError) as refused:
        connect(address, block=SHORT)

    assert "hunter2" not in str(refused.value)
    assert refused.value.__cause__ is None
