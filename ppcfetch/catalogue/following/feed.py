"""The earlier name of `ppcfetch.following.feed`."""

from ppcfetch.following.feed import MOST, Entry, read_feed

__all__ = ["MOST", "Entry", "read_feed"]
