"""The earlier name of `ppcfetch.following.summary`."""

from ppcfetch.following.summary import IS_ACTIVE, LIKELY, Summary, summarise

__all__ = ["IS_ACTIVE", "LIKELY", "Summary", "summarise"]
