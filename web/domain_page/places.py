"""Rows and cards that somebody has on screen keep their places while the page fills.

The browser names them by an ID. Their figures are current; only their order is the old one.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import TypeVar

T = TypeVar("T")


def in_place(
    ranked: Sequence[T], kept: Sequence[str], ids_of: Callable[[T], Iterable[str]]
) -> Sequence[T]:
    """Return the items with each kept one in its place. The best others take the free places."""
    if not kept:
        return ranked
    places = {key: place for place, key in enumerate(kept)}
    fixed: dict[int, T] = {}
    free = []
    for item in ranked:
        own = [places.pop(key) for key in ids_of(item) if key in places]
        if own:
            fixed[min(own)] = item
        else:
            free.append(item)
    for place in sorted(fixed):
        free.insert(place, fixed[place])
    return free
