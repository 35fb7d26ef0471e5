"""In-memory metrics of this process, such as the number of requests to the ad archive.

Every few seconds, `operations.monitoring` adds them to the totals of all processes, which it
exports to Prometheus.
"""

from bisect import bisect_left
from collections import Counter
from threading import Lock

BUCKETS = (0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
"""The upper bounds of the histogram buckets, in seconds. One more bucket holds longer times."""

UNKNOWN_PROXY_METRIC = "http_forwarded"
"""The counter of requests from a reverse proxy that is not configured in the settings."""
UNKNOWN_PREFIX_METRIC = "http_other_prefix"
"""The counter of requests that a proxy serves under a path prefix that is not configured."""

_lock = Lock()
_counts: Counter[str] = Counter()


def count_metric(name: str, *labels: str) -> None:
    """Increment a counter. Labels must have few values: never a domain, a job or a worker."""
    with _lock:
        _counts[":".join((name, *labels))] += 1


def observe(name: str, seconds: float) -> None:
    """Add a duration to a histogram, whose sum is in milliseconds."""
    with _lock:
        _counts[f"{name}:{bisect_left(BUCKETS, seconds)}"] += 1
        _counts[f"{name}:sum"] += round(seconds * 1000)


def take() -> Counter[str]:
    """Return all counters and reset them."""
    global _counts
    with _lock:
        taken, _counts = _counts, Counter()
    return taken


def give_back(taken: Counter[str]) -> None:
    """Restore counters from `take` that could not be published."""
    with _lock:
        _counts.update(taken)
