"""Commands run in this process on real servers, as their users see them."""

import json
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

from click.testing import CliRunner, Result

from ppcfetch.cli import entry
from ppcfetch.infrastructure.redis.connections import Connections, connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.redis.consumers import lock_consumer_name
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance
from ppcfetch.queue.redis.stream import RedisDeliveries, RedisPublisher
from tests.contract.database_rig import LEASE, RealRig

SECRET = "only-for-tests-" + "x" * 32
NOWHERE = "redis://127.0.0.1:1"


@dataclass
class Commands:
    """The command line on one database and one Redis, and what is behind it."""

    database: RealRig
    redis_url: str
    database_url: str
    settings: dict[str, str] = field(default_factory=dict)
    redis: Connections = field(init=False)

    def __post_init__(self) -> None:
        self.redis = connect(self.redis_url, block=timedelta(seconds=2))
        RedisStreamMaintenance(self.redis.general, Keys()).ensure_groups()

    def run(self, *arguments: str, content: bytes | None = None) -> Result:
        """Run a command to its end, with this on its standard input."""
        environment = {
            "PPCFETCH_DATABASE_URL": self.database_url,
            "PPCFETCH_REDIS_URL": self.redis_url,
            "PPCFETCH_SECRET_KEY": SECRET,
            "COLUMNS": "250",
            **self.settings,
        }
        return CliRunner(env=environment).invoke(entry, arguments, input=content)

    def json(self, *arguments: str, content: bytes | None = None) -> Any:
        """Run a command and read the JSON that it prints; its exit code does not matter."""
        result = self.run(*arguments, "--json", content=content)
        assert result.exception is None or isinstance(result.exception, SystemExit), result
        return json.loads(result.stdout)

    def findings(self) -> dict[str, dict[str, str]]:
        """Return what `doctor` finds, by check."""
        return {one["check"]: one for one in self.json("doctor")}

    def report_memory(self, share: float) -> None:
        """Limit Redis, and let `redis.general` read this share as used: the real use varies."""
        client, limit = self.redis.general, 10**10
        client.config_set("maxmemory", limit)
        parse = client.response_callbacks["INFO"]
        used = {"used_memory": round(limit * share)}
        client.set_response_callback("INFO", lambda reply: parse(reply) | used)

    def publish(self, *jobs: int, pool: Pool = Pool.INTERACTIVE) -> None:
        """Add a message for each job."""
        RedisPublisher(self.redis.general, Keys()).publish([(job, pool) for job in jobs])

    def start_worker(self, process: str = "p1", pool: Pool = Pool.INTERACTIVE) -> LeaseHolder:
        """Take a consumer name, as a worker does."""
        return lock_consumer_name(
            self.redis.general, Keys(), pool=pool, process=process, lease=LEASE
        ).holder

    def receive(self, consumer: str, pool: Pool = Pool.INTERACTIVE) -> None:
        """Let a consumer receive one message."""
        stream = RedisDeliveries(self.redis, Keys(), pool=pool, consumer=consumer, lease=LEASE)
        while not stream.receive(1, timedelta(0)):
            continue
