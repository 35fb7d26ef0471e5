"""What a process counts for operators, such as requests to the archive.

Counting only adds to numbers in memory. `operations.monitoring` adds them to those of all other
processes every few seconds, and gives them to Prometheus.
"""

from bisect import bisect_left
from collections import Counter
from threading import Lock

BUCKETS = (0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
"""Seconds: the upper limits of the parts of each histogram. Above the last one is one more part."""

FORWARDED = "http_forwarded"
"""Requests of a proxy that the settings do not mention."""
OTHER_PREFIX = "http_other_prefix"
"""Requests of a proxy that serves the site under a path that the settings do not mention."""

_lock = Lock()
_counts: Counter[str] = Counter()


def count(name: str, *labels: str) -> None:
    """Count one event. Labels have few values: never a domain, a job or a worker."""
    with _lock:
        _counts[":".join((name, *labels))] += 1


def observe(name: str, seconds: float) -> None:
    """Count one event that took this long."""
    with _lock:
        _counts[f"{name}:{bisect_left(BUCKETS, seconds)}"] += 1
        _counts[f"{name}:sum"] += round(seconds * 1000)


def take() -> Counter[str]:
    """Return what was counted since the last call."""
    global _counts
    with _lock:
        taken, _counts = _counts, Counter()
    return taken


def give_back(taken: Counter[str]) -> None:
    """Count again what could not be shared."""
    with _lock:
        _counts.update(taken)
