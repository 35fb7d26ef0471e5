"""The earlier name of `ppcfetch.following.watch_list`."""

from ppcfetch.following.watch_list import (
    LOOK_UPS,
    MOST,
    LookUp,
    WatchList,
    read_watch_list,
    watched_by,
)

__all__ = ["LOOK_UPS", "MOST", "LookUp", "WatchList", "read_watch_list", "watched_by"]
