"""The earlier name of `ppcfetch.following.lists`."""

from ppcfetch.following.cancelling import BATCH
from ppcfetch.following.lists import (
    MAX_DOMAINS,
    MAX_LISTS,
    MAX_NAME_LENGTH,
    MAX_SHOWN,
    KeptList,
    PostgresLists,
    requester_of,
)

__all__ = [
    "BATCH",
    "MAX_DOMAINS",
    "MAX_LISTS",
    "MAX_NAME_LENGTH",
    "MAX_SHOWN",
    "KeptList",
    "PostgresLists",
    "requester_of",
]
