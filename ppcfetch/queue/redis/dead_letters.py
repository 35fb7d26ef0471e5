"""Read and delete dead letters, the stream messages that workers have given up on.

Dead letters only inform operators. A job's row in PostgreSQL decides what happens to the job.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from redis import Redis

from ppcfetch.infrastructure.redis.connections import command, translate_redis_errors
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool

LETTER_BATCH_SIZE = 500
UNIX_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


@dataclass(frozen=True, slots=True)
class DeadLetter:
    """A message that was given up, and why."""

    id: str
    """The ID in the dead-letter stream; `message_id` is the ID of the original message."""
    job_id: int | None
    raw: bytes
    reason: str
    pool: Pool
    message_id: str
    deliveries: int
    at: datetime
    """When the message was given up, by the Redis clock."""


class RedisDeadLetters:
    """The stream of dead letters."""

    def __init__(self, client: Redis, keys: Keys) -> None:
        self._client = client
        self._key = keys.dead

    def of_job(self, job_id: int) -> list[DeadLetter]:
        """Return the letters of a job, oldest first."""
        return [letter for letter in self._read_all() if letter.job_id == job_id]

    def unreadable(self) -> list[DeadLetter]:
        """Return the letters without a job ID, oldest first. The database has no trace of them."""
        return [letter for letter in self._read_all() if letter.job_id is None]

    def forget(self, job_ids: Collection[int]) -> int:
        """Delete the letters of these jobs; return how many."""
        letter_ids = [letter.id for letter in self._read_all() if letter.job_id in job_ids]
        if not letter_ids:
            return 0
        with translate_redis_errors():
            return int(command(self._client, "XDEL", self._key, *letter_ids))

    def _read_all(self) -> Iterator[DeadLetter]:
        """Yield all dead letters. The stream's length is capped on writing."""
        start = "-"
        while entries := self._read_batch(start):
            yield from (_parse_letter(*entry) for entry in entries)
            last_id = entries[-1][0].decode()
            start = f"({last_id}"  # The parenthesis makes XRANGE exclude this ID.

    def _read_batch(self, start: str) -> list[Any]:
        with translate_redis_errors():
            return list(
                command(self._client, "XRANGE", self._key, start, "+", "COUNT", LETTER_BATCH_SIZE)
            )


def _parse_letter(letter_id: bytes, fields: Mapping[bytes, bytes]) -> DeadLetter:
    return DeadLetter(
        id=letter_id.decode(),
        job_id=int(fields[b"job"]) if fields[b"job"] else None,
        raw=fields[b"raw"],
        reason=fields[b"reason"].decode(errors="replace"),
        pool=Pool(fields[b"pool"].decode()),
        message_id=fields[b"message"].decode(),
        deliveries=int(fields[b"deliveries"]),
        at=UNIX_EPOCH + timedelta(milliseconds=int(fields[b"at_ms"])),
    )
