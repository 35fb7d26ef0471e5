"""Durable servers, jobs to add, and worker processes that run them."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import psycopg
from redis import Redis

from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from ppcfetch.queue.redis.stream import RedisPublisher
from ppcfetch.wiring.connections import MAX_STREAM_BLOCK
from tests.bench.raw_worker import GROUP, STREAM
from tests.support.servers.embedded import libpq
from tests.support.source import ROOT
from tests.support.waiting import wait_until

# These jobs belong to no check, so only the queue is measured.
ADD = """
INSERT INTO jobs (kind, pool, subject)
SELECT 'empty', 'bulk', format('job %%s', number) FROM generate_series(1, %(count)s::int) AS number
RETURNING id
"""
SPAN = """
SELECT extract(epoch FROM max(finished_at) - min(taken_at))::float8 AS seconds
FROM jobs WHERE id = ANY(%s) AND state = 'done'
"""

KEEP = "UPDATE jobs SET error = error WHERE id = %s"


@dataclass
class Queues:
    """The bulk queue, and a plain stream to compare it with."""

    database: str
    redis: str
    folder: Path
    source: Path = ROOT
    """The checkout whose workers run the jobs."""

    def __post_init__(self) -> None:
        """Connect."""
        self.client = Redis.from_url(self.redis)
        self.clients = connect(self.redis, block=MAX_STREAM_BLOCK)
        self.publisher = RedisPublisher(self.clients.general, Keys())
        self.connection = psycopg.connect(libpq(self.database), autocommit=True)
        self.stream = Keys().stream(Pool.BULK)
        self.client.xgroup_create(STREAM, GROUP, "0", mkstream=True)

    def close(self) -> None:
        """Close every connection."""
        self.connection.close()
        self.clients.close()
        self.client.close()

    def add(self, count: int) -> list[int]:
        """Add jobs without messages; return their IDs."""
        ids = [int(row[0]) for row in self.connection.execute(ADD.encode(), {"count": count})]
        self.connection.execute(b"ANALYZE jobs")
        return ids

    def publish(self, ids: Sequence[int]) -> None:
        """Publish jobs in one step."""
        self.publisher.publish([(job_id, Pool.BULK) for job_id in ids])

    def drain(self, ids: Sequence[int]) -> float:
        """Publish jobs and wait until all are settled; return jobs per second."""
        self.publish(ids)
        wait_until(
            lambda: self.client.xlen(self.stream) == 0, describe="all is settled", timeout=300
        )
        row = self.connection.execute(SPAN.encode(), [list(ids)]).fetchone()
        assert row is not None
        return len(ids) / float(row[0])

    def drain_raw(self, loops: Sequence[Raw], count: int) -> float:
        """Let plain loops share this many messages; return messages per second."""
        with self.client.pipeline(transaction=False) as pipe:
            for number in range(count):
                pipe.xadd(STREAM, {"d": f'{{"v":1,"job":{number}}}'})
            pipe.execute()
        for loop in loops:
            loop.begin(count // len(loops))
        spans = [loop.answer() for loop in loops]
        self.client.xtrim(STREAM, maxlen=0)
        return count * 1e9 / (max(span[1] for span in spans) - min(span[0] for span in spans))

    def keep(self, job_id: int) -> float:
        """Change one row; return the milliseconds until it is on disk."""
        began = time.monotonic_ns()
        self.connection.execute(KEEP.encode(), [job_id], prepare=True)
        return (time.monotonic_ns() - began) / 1e6

    def done(self, ids: Sequence[int]) -> int:
        """Count the jobs that ended under their first lease."""
        query = b"SELECT count(*) FROM jobs WHERE id = ANY(%s) AND state = 'done' AND fence = 1"
        row = self.connection.execute(query, [list(ids)]).fetchone()
        assert row is not None
        return int(row[0])


class Raw:
    """A process with the plain loop."""

    def __init__(self, url: str, consumer: str, *, prints: bool = False) -> None:
        self.popen = subprocess.Popen(
            [
                sys.executable,
                "-m",
                "tests.bench.raw_worker",
                url,
                consumer,
                "starts" * prints or "-",
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        assert self._line() == "ready"

    def begin(self, count: int) -> None:
        """Start this many jobs."""
        assert self.popen.stdin is not None
        self.popen.stdin.write(f"{count}\n")
        self.popen.stdin.flush()

    def answer(self) -> list[int]:
        """Wait until it is done and return the times that it prints."""
        return [int(word) for word in self._line().split()]

    def stop(self) -> None:
        """Kill it."""
        self.popen.kill()
        self.popen.communicate()

    def _line(self) -> str:
        assert self.popen.stdout is not None
        return self.popen.stdout.readline().strip()


class Empty:
    """A worker process whose handler does nothing."""

    def __init__(self, queues: Queues, *, threads: int, prints: bool = False) -> None:
        self.log = queues.folder / f"empty-{time.monotonic_ns()}.log"
        arguments = ["-m", "tests.bench.empty_worker", "--threads", str(threads)]
        with self.log.open("wb") as log:
            self.popen = subprocess.Popen(
                [sys.executable, *arguments, *(["--print-starts"] * prints)],
                env={**os.environ, **_settings(queues)},
                stdout=subprocess.PIPE,
                stderr=log,
            )
        wait_until(lambda: b"worker.started" in self.log.read_bytes(), describe="it has started")

    def starts(self, count: int) -> Iterator[tuple[int, int]]:
        """Yield the next jobs and the times at which they started."""
        assert self.popen.stdout is not None
        for _ in range(count):
            job_id, at = self.popen.stdout.readline().split()
            yield int(job_id), int(at)

    def stop(self) -> None:
        """Stop it."""
        self.popen.send_signal(signal.SIGTERM)
        self.popen.communicate(timeout=60)


@contextmanager
def empty_workers(queues: Queues, count: int, *, threads: int) -> Iterator[list[Empty]]:
    """Run worker processes until the block ends."""
    workers = [Empty(queues, threads=threads) for _ in range(count)]
    try:
        yield workers
    finally:
        for worker in workers:
            worker.stop()


@contextmanager
def raw_loops(queues: Queues, count: int) -> Iterator[list[Raw]]:
    """Run processes with the plain loop until the block ends."""
    loops = [Raw(queues.redis, f"raw-{number}") for number in range(count)]
    try:
        yield loops
    finally:
        for loop in loops:
            loop.stop()


def _settings(queues: Queues) -> dict[str, str]:
    return {
        "PYTHONPATH": str(queues.source),
        "PPCFETCH_DATABASE_URL": queues.database,
        "PPCFETCH_REDIS_URL": queues.redis,
        "PPCFETCH_ARCHIVE_URL": "http://127.0.0.1:9",
        # A sweep would publish jobs before the measurement does.
        "PPCFETCH_SWEEP_SECONDS": "86400",
        "PPCFETCH_DATA_DIR": str(queues.folder / "var"),
    }
