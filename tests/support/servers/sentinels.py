"""A Redis with a replica and three sentinels, all with passwords."""

import re
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote

from redis import Redis, RedisError

from tests.support.servers.daemons import program
from tests.support.source import ROOT
from tests.support.waiting import wait_until

PASSWORD = "of/redis@tests"
SENTINEL_PASSWORD = "of-sentinels"
CERTIFICATE = Path(__file__).with_name("localhost.pem")
LOGIN = f":{quote(PASSWORD, safe='')}"


def port_behind(url: str) -> int | None:
    """Return the port of the Redis that a new connection reaches, or None if it reaches none."""
    with suppress(RedisError), Redis.from_url(url, socket_timeout=1) as client:
        return client.info("server")["tcp_port"]
    return None


class Sentinels:
    """The servers have the eviction policy that hosted ones come with."""

    def __init__(self, prepare, *, tls):
        self._prepare, self._tls = prepare, tls
        server = [
            f"requirepass {PASSWORD}",
            f"masterauth {PASSWORD}",
            "maxmemory-policy volatile-lru",
            "appendonly yes",
            "repl-diskless-sync-delay 0",
        ]
        self.primary = self._start("redis-a", server)
        follow = f"replicaof 127.0.0.1 {self.primary.port}"
        self.replica = self._start("redis-b", [*server, follow])
        wait_until(
            lambda: self._info(self.replica)["master_link_status"] == "up",
            describe="the replica follows",
        )
        watch = [
            f"requirepass {SENTINEL_PASSWORD}",
            f"sentinel monitor ads 127.0.0.1 {self.primary.port} 2",
            f"sentinel auth-pass ads {PASSWORD}",
            "sentinel down-after-milliseconds ads 3000",
            "sentinel failover-timeout ads 10000",
        ]
        self.sentinels = [self._start(f"sentinel-{n}", watch, "--sentinel") for n in range(3)]
        wait_until(
            lambda: all(one.log.read_text().count("+sentinel ") >= 2 for one in self.sentinels),
            describe="the sentinels know each other",
        )

    @property
    def url(self):
        hosts = ",".join(f"127.0.0.1:{one.port}" for one in self.sentinels)
        rest = f"+sentinel://{LOGIN}@{hosts}/ads/2?sentinel_password={SENTINEL_PASSWORD}"
        return (
            f"rediss{rest}&ssl_ca_certs={quote(str(CERTIFICATE))}" if self._tls else f"redis{rest}"
        )

    def is_promoted(self):
        return "MASTER MODE enabled" in self.replica.log.read_text()

    def behind_haproxy(self):
        """Start HAProxy with the manual's configuration, and return its URL."""
        proxy = self._prepare("haproxy")
        manual = (ROOT / "docs/availability.md").read_text("utf-8")
        [lines] = re.findall(r"```haproxy\n([^`]+)", manual)
        for number, sentinel in enumerate(self.sentinels, 1):
            lines = lines.replace(f"10.0.0.{number}:26379", f"127.0.0.1:{sentinel.port}")
        for number, server in enumerate((self.primary, self.replica), 1):
            host_then_port = rf"10\.0\.0\.{number}(:|\\r.*\n.*)6379"
            lines = re.sub(host_then_port, rf"127.0.0.1\g<1>{server.port}", lines)
        for example, ours in {
            "bind 127.0.0.1:6380": f"bind 127.0.0.1:{proxy.port}",
            "redis-password": PASSWORD,
            "sentinel-password": SENTINEL_PASSWORD,
            "mymaster": "ads",
        }.items():
            lines = lines.replace(example, ours)
        proxy.start(program("haproxy"), "-n", "200", "-f", proxy.write("conf", lines))
        url = f"redis://{LOGIN}@127.0.0.1:{proxy.port}/0"
        first_port = wait_until(lambda: port_behind(url), describe="HAProxy knows the primary")
        assert first_port == self.primary.port
        return url

    def _info(self, server):
        options = {"ssl": True, "ssl_ca_certs": CERTIFICATE} if self._tls else {}
        with Redis("127.0.0.1", server.port, password=PASSWORD, **options) as client:
            return client.info()

    def _start(self, name, lines, *arguments):
        server = self._prepare(name)
        ports = [f"port {server.port}"]
        if self._tls:
            file = server.write("pem", CERTIFICATE.read_text())
            ports = [f"tls-{kind}-file {file}" for kind in ("cert", "key", "ca-cert")]
            ports += ["port 0", f"tls-port {server.port}"]
            ports += ["tls-replication yes", "tls-auth-clients no"]
        file = server.write("conf", "\n".join(["bind 127.0.0.1", *ports, *lines]))
        return server.start(program("redis-server"), file, *arguments)
