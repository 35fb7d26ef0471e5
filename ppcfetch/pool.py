"""The two worker pools, which keep background jobs from delaying those that users wait for."""

from enum import StrEnum


class Pool(StrEnum):
    """INTERACTIVE runs jobs that a user waits for; BULK runs scheduled, imported and long jobs."""

    INTERACTIVE = "interactive"
    BULK = "bulk"
