"""Reduce memory use. By default, glibc keeps freed memory for the lifetime of the process."""

import ctypes
import sys
from datetime import timedelta

RELEASE_EVERY = timedelta(seconds=20)

_TRIM_THRESHOLD, _MMAP_THRESHOLD = -1, -3
"""Parameters of `mallopt`."""
_MIB = 2**20
_OBJECT_SIZES, _BLOCK_SIZES = range(48, 513, 16), (4000, 1000, 500, 250, 120, 56, 24)
"""The size classes of Python's allocator, and a selection of `malloc` sizes, largest first."""
_fillers: list[bytes] = []


def limit_free_memory() -> None:
    """Keep few freed bytes at the top of each thread's heap, where `release_memory` cannot reach.

    By default glibc raises both limits to the size of the largest block freed, such as a picture.
    """
    if mallopt := getattr(ctypes.CDLL(None), "mallopt", None):
        mallopt(_MMAP_THRESHOLD, _MIB)
        mallopt(_TRIM_THRESHOLD, 2 * _MIB)


def release_memory() -> None:
    """Release the heaps' free pages to the system. Without glibc, do nothing."""
    if trim := getattr(ctypes.CDLL(None), "malloc_trim", None):
        trim(0)


def fill_heap_gaps() -> None:
    """Permanently fill the free gaps in the heaps. Call this before forking several children.

    A child that writes into a gap copies the whole page around it. Filling takes 6 MiB once, and
    saves each child about 5.
    """
    # Allocate, and never free, 128 KiB per Python size class and 256 KiB per `malloc` size.
    for size in _OBJECT_SIZES:
        _fillers.extend(bytes(size - sys.getsizeof(b"")) for _ in range(_MIB // 8 // size))
    malloc = ctypes.CDLL(None).malloc
    for size in _BLOCK_SIZES:
        for _ in range(_MIB // 4 // size):
            malloc(size)
