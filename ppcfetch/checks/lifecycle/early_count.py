"""The early count: a domain's running ads as far as known before its first complete check.

A check downloads the domain's ads, most recently shown first, so it has all running ads long before
it ends: 120 after two pages, say. The count is only displayed or used to estimate costs; no chart,
comparison or news depends on it. `postgres.early_counts` stores it.
"""

from dataclasses import dataclass
from datetime import date


@dataclass(frozen=True, slots=True)
class EarlyCount:
    """The running ads of a partly read domain on one of the archive's days."""

    ads: int
    day: date
    is_exact: bool = False
    """If false, `ads` is a lower bound."""


def choose_count(stored: EarlyCount | None, found: EarlyCount, pages: int) -> EarlyCount:
    """Choose between the `stored` count and the count `found` by a check of `pages` pages."""
    if stored is None or found.is_exact:
        return found
    if pages == 1 or (stored.is_exact and found.day == stored.day):
        return stored
    return found if found.ads > stored.ads else stored
