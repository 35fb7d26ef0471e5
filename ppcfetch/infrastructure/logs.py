"""Configure structlog to write each event as one line of JSON, in UTC, with secrets redacted."""

import json
import logging
import re
import sys
import threading
from collections.abc import Iterator, MutableMapping
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import partial
from typing import Any, TextIO

import structlog

MAX_VALUE_LENGTH = 2_000
WARNING = logging.WARNING
"""A `level` for `configure`, so that its callers need not import `logging`."""
_URL_CREDENTIALS_PATTERN = re.compile(r"(?<=://)[^/\s@]*:[^/\s@]*(?=@)")
_SECRET_IN_PATH_PATTERN = re.compile(r"(?<=/reports/)[0-9a-f]{16,}|(?<=/mcp/)ppcfetch_[\w-]+")
"""Matches the secret in a report's URL, or the API key in an assistant's.

Gunicorn logs the path of a request that it rejects."""

_ENCODER = json.JSONEncoder(ensure_ascii=True, default=repr)
"""The encoder is shared: every job logs two lines, and creating it costs more than using it."""
_ATOMIC_BYTES = 4096
"""A longer write to a pipe may be mixed with that of another process."""


class _Batch(threading.local):
    """The log lines that this thread has not written yet."""

    buffers: dict[_SafeStream, str] | None = None
    """The unwritten text for each stream. None outside a block of `batched_logs`."""


_batch = _Batch()


def configure(
    *, stream: TextIO | None = None, level: int = logging.INFO, **context: object
) -> None:
    """Write every event of this process to the stream, by default standard error.

    The `context` fields are added to every event. Libraries' warnings get the same format.
    """
    output: Any = _SafeStream(stream or sys.stderr)
    enrich = partial(_enrich, context)
    structlog.configure(
        processors=[enrich, _render_json],
        wrapper_class=structlog.make_filtering_bound_logger(level),
        logger_factory=structlog.WriteLoggerFactory(file=output),
        cache_logger_on_first_use=False,
    )
    handler = logging.StreamHandler(output)
    formatter = structlog.stdlib.ProcessorFormatter(
        foreign_pre_chain=[enrich],
        processors=[structlog.stdlib.ProcessorFormatter.remove_processors_meta, _render_json],
    )
    handler.setFormatter(formatter)
    root = logging.getLogger()
    root.handlers = [handler]
    root.setLevel(max(level, logging.WARNING))


@contextmanager
def batched_logs() -> Iterator[None]:
    """Buffer this thread's log lines inside the block, and write them out by its end.

    Blocks must not be nested.
    """
    buffers: dict[_SafeStream, str] = {}
    _batch.buffers = buffers
    try:
        yield
    finally:
        _batch.buffers = None
        for stream, text in buffers.items():
            stream.write(text)


class _SafeStream:
    """A stream that ignores write errors, and logs their number with the next successful write."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self._failures = 0

    def write(self, text: str) -> None:
        """Write and flush the text, or buffer it inside `batched_logs`."""
        buffers = _batch.buffers
        if buffers is None:
            self._write_now(text)
            return
        buffered = buffers.get(self, "")
        if buffered and len(buffered) + len(text) > _ATOMIC_BYTES:
            buffers[self] = text
            self._write_now(buffered)
        else:
            buffers[self] = buffered + text

    def _write_now(self, text: str) -> None:
        if self._failures:
            failure_line = _ENCODER.encode({"event": "log.failed", "times": self._failures})
            text = f"{failure_line}\n{text}"
        try:
            self._stream.write(text)
            self._stream.flush()
        except OSError, ValueError:  # the disk is full, or nobody reads any more
            self._failures += 1
        else:
            self._failures = 0

    def flush(self) -> None:
        """Do nothing, because `write` flushes."""


def _enrich(
    context: dict[str, object], logger: Any, method: str, event: MutableMapping[str, Any]
) -> MutableMapping[str, Any]:
    """Add context, level and time, and redact values. Separate processors are twice as slow."""
    event = structlog.contextvars.merge_contextvars(logger, method, {**context, **event})
    event = structlog.stdlib.add_log_level(logger, method, event)
    event["ts"] = datetime.now(UTC).isoformat().replace("+00:00", "Z")
    if "exc_info" in event:
        event = structlog.processors.format_exc_info(logger, method, event)
    for name, value in event.items():
        # Only URLs and paths can hold the secrets that we redact, and both contain a slash.
        if isinstance(value, str) and (len(value) > MAX_VALUE_LENGTH or "/" in value):
            event[name] = _redact_and_truncate(value)
    return event


def _render_json(_logger: object, _method: str, event: MutableMapping[str, Any]) -> str:
    """Return the event as one line of ASCII."""
    return _ENCODER.encode(event)


def without_passwords(text: str) -> str:
    """Replace the `user:password` of every URL in the text with `***`."""
    return _URL_CREDENTIALS_PATTERN.sub("***", text)


def _redact_and_truncate(value: str) -> str:
    """Redact secrets, and drop the middle of a long value: a traceback ends with its reason."""
    redacted = _SECRET_IN_PATH_PATTERN.sub("***", without_passwords(value))
    if len(redacted) <= MAX_VALUE_LENGTH:
        return redacted
    half = MAX_VALUE_LENGTH // 2
    return f"{redacted[:half]} … {redacted[-half:]}"
