"""Return freed memory to the system, which glibc would keep for the life of the process."""

import ctypes
from datetime import timedelta

RELEASE_EVERY = timedelta(seconds=20)

_TRIM_THRESHOLD, _MMAP_THRESHOLD = -1, -3
"""Parameters of `mallopt`."""
_MIB = 2**20


def limit_free_memory() -> None:
    """Keep few freed bytes at the top of each thread's heap, where `release_memory` cannot reach.

    By default glibc raises both limits to the size of the largest block freed, such as a picture.
    """
    if mallopt := getattr(ctypes.CDLL(None), "mallopt", None):
        mallopt(_MMAP_THRESHOLD, _MIB)
        mallopt(_TRIM_THRESHOLD, 2 * _MIB)


def release_memory() -> None:
    """Return the free pages inside the heaps. With another C library, do nothing."""
    if trim := getattr(ctypes.CDLL(None), "malloc_trim", None):
        trim(0)
