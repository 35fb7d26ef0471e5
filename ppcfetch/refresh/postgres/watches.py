"""The earlier name of `ppcfetch.following.watches`."""

from ppcfetch.following.watches import MAX_WATCHES, PostgresWatches, WatchedDomain, WatchFacts

__all__ = ["MAX_WATCHES", "PostgresWatches", "WatchFacts", "WatchedDomain"]
