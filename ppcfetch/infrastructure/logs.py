"""Logs: one line of JSON for each event, in UTC, without passwords."""

import json
import logging
import re
import sys
import threading
from collections.abc import Iterator, MutableMapping
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import Any, TextIO

import structlog

MAX_VALUE_LENGTH = 2_000
WARNING = logging.WARNING
_CREDENTIALS = re.compile(r"(?<=://)[^/\s@]*:[^/\s@]*(?=@)")
_REPORT_LINK = re.compile(r"(?<=/reports/)[0-9a-f]{16,}")
"""Gunicorn quotes the path of a request that it cannot handle."""

_ENCODER = json.JSONEncoder(ensure_ascii=True, default=repr)
"""Created once: a job writes two lines, and creating it costs more than using it."""
_ATOMIC_BYTES = 4096
"""A longer write to a pipe may be mixed with that of another process."""


class _Batch(threading.local):
    texts: "dict[_Log, str] | None" = None


_batch = _Batch()


def configure(
    *, stream: TextIO | None = None, level: int = logging.INFO, **context: object
) -> None:
    """Write every event of this process to the stream, by default standard error.

    Each event contains the context. Warnings of libraries are written in the same form.
    """
    out: Any = _Log(stream or sys.stderr)
    complete = _completing(context)
    structlog.configure(
        processors=[complete, _line],
        wrapper_class=structlog.make_filtering_bound_logger(level),
        logger_factory=structlog.WriteLoggerFactory(file=out),
        cache_logger_on_first_use=False,
    )
    handler = logging.StreamHandler(out)
    handler.setFormatter(
        structlog.stdlib.ProcessorFormatter(
            foreign_pre_chain=[complete],
            processors=[
                structlog.stdlib.ProcessorFormatter.remove_processors_meta,
                _line,
            ],
        )
    )
    root = logging.getLogger()
    root.handlers = [handler]
    root.setLevel(max(level, logging.WARNING))


@contextmanager
def batched() -> Iterator[None]:
    """Write the lines that this thread logs meanwhile together, at the latest at the end.

    Do not nest it.
    """
    _batch.texts = texts = dict[_Log, str]()
    try:
        yield
    finally:
        _batch.texts = None
        for log, text in texts.items():
            log.write(text)


class _Log:
    """A stream that may fail: losing lines must end nothing. The next one says how often it did."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self._failed = 0

    def write(self, text: str) -> None:
        """Write and send text, if possible."""
        if (held := _batch.texts) is not None:
            earlier = held.get(self, "")
            if not earlier or len(earlier) + len(text) <= _ATOMIC_BYTES:
                held[self] = earlier + text
                return
            held[self], text = text, earlier
        if self._failed:
            text = f"{_ENCODER.encode({'event': 'log.failed', 'times': self._failed})}\n{text}"
        try:
            self._stream.write(text)
            self._stream.flush()
        except (OSError, ValueError):  # the disk is full, or nobody reads any more
            self._failed += 1
        else:
            self._failed = 0

    def flush(self) -> None:
        """Do nothing: every text was sent."""


def _completing(context: dict[str, object]) -> Any:
    """Return one function that completes an event; a chain of several would be twice as slow."""

    def complete(
        logger: Any, method: str, event: MutableMapping[str, Any]
    ) -> MutableMapping[str, Any]:
        event = structlog.contextvars.merge_contextvars(logger, method, {**context, **event})
        event = structlog.stdlib.add_log_level(logger, method, event)
        event["ts"] = datetime.now(UTC).isoformat().replace("+00:00", "Z")
        if "exc_info" in event:
            event = structlog.processors.format_exc_info(logger, method, event)
        for name, value in event.items():
            if isinstance(value, str) and (len(value) > MAX_VALUE_LENGTH or "/" in value):
                event[name] = _shown(value)
        return event

    return complete


def _line(_logger: object, _method: str, event: MutableMapping[str, Any]) -> str:
    """Return the event as one line of ASCII."""
    return _ENCODER.encode(event)


def without_passwords(text: str) -> str:
    """Return a text without the users and passwords of the addresses in it."""
    return _CREDENTIALS.sub("***", text)


def _shown(value: str) -> str:
    """Take the middle out of a long value, and passwords out of addresses.

    A trace ends with its reason.
    """
    hidden = _REPORT_LINK.sub("***", without_passwords(value))
    if len(hidden) <= MAX_VALUE_LENGTH:
        return hidden
    half = MAX_VALUE_LENGTH // 2
    return f"{hidden[:half]} … {hidden[-half:]}"
