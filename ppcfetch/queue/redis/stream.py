"""Publish, receive and acknowledge the Redis stream messages that announce jobs to workers.

Each pool of workers has one stream. A message holds only a format version and a job ID, as in
`{"v":1,"job":42}`. It is *live* while it is unread or pending, and a job has at most one live
message. A *delivery* is a message held by a consumer. Its *token* (message ID, consumer, and the
delivery count `token.deliveries`) proves that nobody has taken it over.

Atomic operations are Lua scripts, which take a flat list with a few arguments per message. The keys
`live_and_streams` are a hash from job IDs to live messages, followed by both pools' streams.
"""

import json
import re
from collections.abc import Iterator, Sequence
from datetime import timedelta
from itertools import chain
from typing import Any

from redis import Redis
from redis.exceptions import ResponseError

from ppcfetch.infrastructure.redis.connections import Connections, command, translate_redis_errors
from ppcfetch.infrastructure.redis.keys import CONSUMER_GROUP, Keys
from ppcfetch.infrastructure.redis.scripts import QUEUE_SCRIPTS, Argument, Scripts
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery, DeliveryToken, PendingDelivery
from ppcfetch.queue.redis.consumers import ensure_group

PAYLOAD_FIELD = b"d"
VERSION = 1
MAX_PAYLOAD_BYTES = 1024
MAX_BIGINT = 2**63 - 1
SCRIPT_BATCH_SIZE = 500
"""The most messages in one call of a script. Redis does nothing else while a script runs."""
STREAM_START_ID = "0-0"
MAX_DEAD_LETTERS = 10_000
MAX_REASON_LENGTH = 500
MAX_RAW_BYTES = 4096
GROUP_LOST_ERRORS = ("NOGROUP", "UNBLOCKED")
"""Redis errors begin like this if the stream or its group is lost before or during a read."""
_PAYLOAD_PATTERN = re.compile(rb'\{"v":1,"job":([1-9][0-9]{0,17})\}')
"""Matches the output of `encode`, so that nearly all messages need no JSON parser."""


def encode(job_id: int) -> bytes:
    """Return the payload of a job's message."""
    return json.dumps({"v": VERSION, "job": job_id}, separators=(",", ":")).encode()


def decode(pool: Pool, token: DeliveryToken, fields: Sequence[bytes]) -> Delivery:
    """Build a delivery from a stream entry's alternating field names and values; never raise."""
    has_only_payload = len(fields) == 2 and fields[0] == PAYLOAD_FIELD  # noqa: PLR2004
    raw = fields[1] if has_only_payload else b" ".join(fields)
    job_id, version = _parse_payload(raw)
    return Delivery(pool=pool, token=token, job_id=job_id, version=version, raw=raw)


def _parse_payload(raw: bytes) -> tuple[int | None, int | None]:
    """Return (job ID, version): both None if malformed, and no ID for an unknown version."""
    if match := _PAYLOAD_PATTERN.fullmatch(raw):
        return int(match[1]), VERSION
    if len(raw) > MAX_PAYLOAD_BYTES:
        return None, None
    try:
        content = json.loads(raw)
    except ValueError, RecursionError:
        return None, None
    if not isinstance(content, dict):
        return None, None
    version = _positive_bigint(content.get("v"))
    if version != VERSION:
        return None, version
    job_id = _positive_bigint(content.get("job"))
    if job_id is None:
        return None, None
    return job_id, VERSION


def _positive_bigint(value: object) -> int | None:
    # `isinstance` would accept True, which is not an ID.
    if type(value) is int and 0 < value <= MAX_BIGINT:
        return value
    return None


class RedisPublisher:
    """The Redis implementation of `ppcfetch.queue.ports.Publisher`."""

    def __init__(self, client: Redis, keys: Keys) -> None:
        self._scripts = Scripts(client, QUEUE_SCRIPTS)
        self._keys = keys.live_and_streams

    def publish(self, jobs: Sequence[tuple[int, Pool]]) -> int:
        """Publish jobs that have no live message; return how many messages were added."""
        return sum(
            self._publish_batch(jobs[start : start + SCRIPT_BATCH_SIZE])
            for start in range(0, len(jobs), SCRIPT_BATCH_SIZE)
        )

    def _publish_batch(self, jobs: Sequence[tuple[int, Pool]]) -> int:
        arguments: list[Argument] = []
        for job_id, pool in jobs:
            arguments += [job_id, pool.value, encode(job_id)]
        return int(self._scripts.run("publish", self._keys, arguments))


def live_messages(client: Redis, keys: Keys, pool: Pool) -> Iterator[Delivery]:
    """Yield a pool's live messages in ID order. An unread message has an empty consumer.

    Raises: StreamUnavailable.
    """
    scripts = Scripts(client, QUEUE_SCRIPTS)
    after = STREAM_START_ID
    while True:
        rows, cursor = scripts.run("live_messages", [keys.stream(pool)], [after, SCRIPT_BATCH_SIZE])
        for message_id, owner, delivery_count, fields in rows:
            token = DeliveryToken(message_id.decode(), owner.decode(), delivery_count)
            yield decode(pool, token, fields)
        after = cursor.decode()
        if after == STREAM_START_ID:
            return


class RedisDeliveries:
    """Reads one pool's stream on behalf of one consumer; implements `ports.Deliveries`.

    A lost group is created again. On Redis 6.2 a blocked read notices the loss only when it ends.
    """

    def __init__(
        self,
        connections: Connections,
        keys: Keys,
        *,
        pool: Pool,
        consumer: str,
        lease: timedelta,
    ) -> None:
        self._reader = connections.reading
        self._scripts = Scripts(connections.general, QUEUE_SCRIPTS)
        self._pool = pool
        self._consumer = consumer
        self._stream = keys.stream(pool)
        self._lease_ms = _milliseconds(lease)

    def receive(self, count: int, block: timedelta) -> Sequence[Delivery]:
        """Wait up to `block` for new messages, and return at most `count` of them."""
        if count < 1:
            return []
        with translate_redis_errors():
            try:
                response = self._read_group(count, _milliseconds(block))
            except ResponseError as error:
                if not str(error).startswith(GROUP_LOST_ERRORS):
                    raise
                ensure_group(self._reader, self._stream)
                return []
        if not response:
            return []
        # The response is [(stream, entries)]. A new message has the delivery count 1.
        entries = response[0][1]
        return [
            self._delivery(message_id, 1, list(chain.from_iterable(fields.items())))
            for message_id, fields in entries
        ]

    def pending(self, after: str, count: int) -> Sequence[PendingDelivery]:
        """List pending deliveries of all consumers after a message id, without claiming any."""
        rows = self._scripts.run("pending", [self._stream], [self._lease_ms, after, count])
        entries = []
        for message_id, delivery_count, fields, owner, is_idle in rows:
            delivery = self._delivery(message_id, delivery_count, fields, owner.decode())
            entries.append(PendingDelivery(delivery, bool(is_idle)))
        return entries

    def claim(self, deliveries: Sequence[Delivery]) -> Sequence[Delivery]:
        """Take over the deliveries whose token is unchanged; only one of two workers can win."""
        arguments: list[Argument] = [self._consumer]
        for delivery in deliveries:
            arguments += _token_arguments(delivery.token)
        rows = self._scripts.run("claim", [self._stream], arguments)
        return [self._delivery(*row) for row in rows]

    def _read_group(self, count: int, block_ms: int) -> Any:
        block: list[str | int] = []
        if block_ms > 0:  # BLOCK 0 would wait forever.
            block = ["BLOCK", block_ms]
        return command(
            self._reader, "XREADGROUP", "GROUP", CONSUMER_GROUP, self._consumer,
            "COUNT", count, *block,
            "STREAMS", self._stream, ">",
        )  # fmt: skip

    def _delivery(
        self,
        message_id: bytes,
        delivery_count: int,
        fields: Sequence[bytes],
        owner: str | None = None,
    ) -> Delivery:
        token = DeliveryToken(message_id.decode(), owner or self._consumer, delivery_count)
        return decode(self._pool, token, fields)


def _milliseconds(duration: timedelta) -> int:
    return round(duration / timedelta(milliseconds=1))


class RedisAcknowledger:
    """Renews and ends deliveries whose token is still valid; implements `ports.Acknowledger`.

    An instance serves one pool, because tokens name no stream and message IDs are only unique
    within a stream.
    """

    def __init__(self, client: Redis, keys: Keys, pool: Pool) -> None:
        self._scripts = Scripts(client, QUEUE_SCRIPTS)
        self._keys = keys
        self._stream = keys.stream(pool)

    def renew(self, tokens: Sequence[DeliveryToken]) -> frozenset[str]:
        """Reset the deliveries' idle time; return the IDs of the renewed messages."""
        if not tokens:
            return frozenset()
        arguments: list[Argument] = []
        for token in tokens:
            arguments += _token_arguments(token)
        renewed = self._scripts.run("renew", [self._stream], arguments)
        return frozenset(message_id.decode() for message_id in renewed)

    def settle(self, deliveries: Sequence[Delivery]) -> int:
        """Acknowledge and delete the messages; return how many had a valid token."""
        if not deliveries:
            return 0
        arguments: list[Argument] = []
        for delivery in deliveries:
            arguments += _delivery_arguments(delivery)
        return int(self._scripts.run("settle", self._keys.live_and_streams, arguments))

    def move(self, deliveries: Sequence[Delivery], pool: Pool) -> int:
        """Atomically replace the messages with new ones in `pool`; return how many moved."""
        if not deliveries:
            return 0
        arguments: list[Argument] = [pool.value]
        for delivery in deliveries:
            if delivery.job_id is None:
                # A payload that we cannot read may be a newer worker's, so pass it on unchanged.
                payload = delivery.raw
            else:
                payload = encode(delivery.job_id)
            arguments += [*_delivery_arguments(delivery), payload]
        return int(self._scripts.run("move", self._keys.live_and_streams, arguments))

    def dead_letter(self, delivery: Delivery, reason: str) -> bool:
        """Atomically move a message to the dead-letter stream; return False if no longer held."""
        arguments = [
            *_delivery_arguments(delivery),
            delivery.raw[:MAX_RAW_BYTES],
            reason[:MAX_REASON_LENGTH],
            MAX_DEAD_LETTERS,
        ]
        keys = [*self._keys.live_and_streams, self._keys.dead]
        return bool(self._scripts.run("dead_letter", keys, arguments))


def _token_arguments(token: DeliveryToken) -> list[Argument]:
    return [token.message_id, token.consumer, token.deliveries]


def _delivery_arguments(delivery: Delivery) -> list[Argument]:
    """Return the five values by which the Lua scripts find a delivery and verify its token."""
    job_id = "" if delivery.job_id is None else delivery.job_id
    return [delivery.pool.value, *_token_arguments(delivery.token), job_id]
