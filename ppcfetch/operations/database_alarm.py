"""The alarm for a database that does not work, which no table can remember."""

import time
from collections.abc import Callable
from datetime import timedelta

from redis import Redis

from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.redis.connections import command, translated
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.monitoring.alarm_news import Post, log_alarm, news_of

NAME = "database_away"
_REMEMBERED_MS = 7 * 24 * 3600 * 1000


class DatabaseAlarm:
    """What one process knows of the problem.

    All workers notice it. Redis lets one of them tell the operators; if it is unavailable as well,
    each of them does.
    """

    def __init__(
        self,
        redis: Redis,
        keys: Keys,
        *,
        patience: timedelta,
        post: Post | None = None,
        now: Callable[[], float] = time.monotonic,
    ) -> None:
        """Prepare to tell of a problem that lasts longer than patience."""
        self._redis = redis
        self._key = keys.database_alarm
        self._patience = patience.total_seconds()
        self._post = post
        self._now = now
        self._since: float | None = None
        self._is_alarm = False
        self._told_alone = False

    def note(self, problem: str | None) -> None:
        """Note what was wrong with the database a moment ago, None if it worked."""
        if problem is None:
            if self._is_alarm and (self._forget() or self._told_alone):
                self._tell("ended", "the database works again")
            self._since, self._is_alarm, self._told_alone = None, False, False
            return
        if self._since is None:
            self._since = self._now()
        if not self._is_alarm and self._now() - self._since >= self._patience:
            self._is_alarm = True
            if self._is_first():
                self._tell("began", f"{problem}; ppcfetch doctor says what to do")

    def _is_first(self) -> bool:
        try:
            with translated():
                args = (self._key, "1", "NX", "PX", _REMEMBERED_MS)
                return command(self._redis, "SET", *args) is not None
        except StreamUnavailable:
            self._told_alone = True
            return True

    def _forget(self) -> bool:
        try:
            with translated():
                return bool(command(self._redis, "DEL", self._key))
        except StreamUnavailable:
            return False

    def _tell(self, state: str, message: str) -> None:
        log_alarm(NAME, state, message)
        if self._post is not None:
            self._post(news_of(NAME, state, message))
