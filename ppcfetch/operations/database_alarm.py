"""Alert operators to a database outage. Unlike other alarms, this one cannot use a table."""

import time
from collections.abc import Callable
from datetime import timedelta

from redis import Redis

from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.redis.connections import command, translate_redis_errors
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.monitoring.alarm_senders import AlarmSender, build_alarm_payload, log_alarm

NAME = "database_away"
_FLAG_TTL_MS = 7 * 24 * 3600 * 1000


class DatabaseAlarm:
    """Tracks a database outage within one process, and reports its beginning and end.

    Every worker notices the outage, but only the first to set a flag in Redis notifies operators.
    If Redis is down too, every worker does.
    """

    def __init__(
        self,
        redis: Redis,
        keys: Keys,
        *,
        grace_period: timedelta,
        post: AlarmSender | None = None,
        now: Callable[[], float] = time.monotonic,
    ) -> None:
        """Report outages that last longer than `grace_period`, in the log and through `post`."""
        self._redis = redis
        self._key = keys.database_alarm
        self._grace_seconds = grace_period.total_seconds()
        self._post = post
        self._now = now
        self._failing_since: float | None = None
        self._is_active = False
        self._notified_without_redis = False

    def record(self, problem: str | None) -> None:
        """Record the result of the latest database access: an error message, or None on success."""
        if problem is None:
            if self._is_active and (self._clear_flag() or self._notified_without_redis):
                self._notify("ended", "the database works again")
            self._failing_since, self._is_active, self._notified_without_redis = None, False, False
            return
        if self._failing_since is None:
            self._failing_since = self._now()
        if not self._is_active and self._now() - self._failing_since >= self._grace_seconds:
            self._is_active = True
            if self._set_flag():
                self._notify("began", f"{problem}; ppcfetch doctor says what to do")

    def _set_flag(self) -> bool:
        """Return whether this process must notify: it set the flag first, or Redis is down."""
        try:
            with translate_redis_errors():
                args = (self._key, "1", "NX", "PX", _FLAG_TTL_MS)
                return command(self._redis, "SET", *args) is not None
        except StreamUnavailable:
            self._notified_without_redis = True
            return True

    def _clear_flag(self) -> bool:
        """Return whether this process was the one that deleted the flag."""
        try:
            with translate_redis_errors():
                return bool(command(self._redis, "DEL", self._key))
        except StreamUnavailable:
            return False

    def _notify(self, state: str, message: str) -> None:
        log_alarm(NAME, state, message)
        if self._post is not None:
            self._post(build_alarm_payload(NAME, state, message))
