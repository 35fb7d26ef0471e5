"""Logs: one line for each event, and none of them can end the process."""

import json
import subprocess
import sys
from contextlib import suppress
from io import StringIO
from types import SimpleNamespace

import pytest
import structlog

from ppcfetch.infrastructure import logs

SPEAK = """
import logging, sys
import structlog
from ppcfetch.infrastructure import logs
logs.configure()
for _ in range(3):
    structlog.get_logger().info("spoken")
    logging.getLogger("library").error("spoken")
print("alive")
"""


@pytest.mark.parametrize("target", ["/dev/full", "a closed pipe"])
@pytest.mark.proof
def test_a_log_that_cannot_be_written_ends_nothing(target: str) -> None:
    """A full disk, and a program such as `head` that has stopped reading."""
    redirect = "2>/dev/full" if target == "/dev/full" else "2> >(exit)"
    program = f'"$0" -c "$1" {redirect}'
    said = subprocess.run(
        ["/bin/bash", "-c", program, sys.executable, SPEAK],
        check=False,
        capture_output=True,
        text=True,
    )

    assert said.stdout == "alive\n"


class Full(StringIO):
    """A stream that can be full for a while."""

    is_full = False

    def write(self, text: str) -> int:
        if self.is_full:
            raise OSError(28, "No space left on device")
        return super().write(text)


def test_failures_are_counted_and_long_values_keep_their_end() -> None:
    log = Full()
    logs.configure(stream=log)
    try:
        for log.is_full in (True, True, False):
            structlog.get_logger().info("trace", text=f"Traceback {'x' * 5000} the reason")
    finally:
        structlog.reset_defaults()

    failed, line = map(json.loads, log.getvalue().splitlines())
    assert failed == {"event": "log.failed", "times": 2}
    assert line["text"].startswith("Traceback")
    assert line["text"].endswith("the reason")


def test_the_secret_of_a_report_is_taken_out():
    stream = StringIO()
    logs.configure(stream=stream)

    structlog.get_logger().error("Error handling request GET /reports/" + "0f" * 16)

    assert json.loads(stream.getvalue())["event"].endswith("GET /reports/***")


def test_batched_lines_are_whole_in_order_and_written_even_after_an_error():
    writes = []
    logs.configure(stream=SimpleNamespace(write=writes.append, flush=lambda: None))

    with suppress(ZeroDivisionError), logs.batched_logs():
        for number in range(100):
            structlog.get_logger().info("job.done", job=number)
        _ = 1 / 0
    structlog.get_logger().info("job.done", job=100)

    lines = [json.loads(line) for text in writes for line in text.splitlines()]
    assert [line["job"] for line in lines] == list(range(101))
    assert len(writes) < 6
    assert max(map(len, writes)) <= 4096
