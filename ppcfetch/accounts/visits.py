"""The earlier name of `ppcfetch.following.visits`."""

from ppcfetch.following.visits import PAUSE, Visit, Visits

__all__ = ["PAUSE", "Visit", "Visits"]
