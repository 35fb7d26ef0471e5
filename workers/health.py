"""Tell `ppcfetch worker --check` why a worker that still runs can keep no lease."""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import structlog

from workers.threads import Signal

EVERY_SECONDS = 0.5


def report_problems(finished: Signal, problem: Callable[[], str], alive_file: Path) -> None:
    """Keep the problem in a file beside the other; the body of a thread that asks no server."""
    file = Path(f"{alive_file}.problem")
    with suppress(OSError):
        file.unlink()
    last = ""
    while not finished.wait(EVERY_SECONDS):
        now = problem()
        if now and not last:
            structlog.get_logger().error("worker.unhealthy", problem=now)
        with suppress(OSError):  # a full disk must not end a worker
            if now and now != last:
                file.write_text(now, encoding="utf-8")
            elif last and not now:
                file.unlink()
        last = now
