"""The earlier name of `ppcfetch.following.verdicts`."""

from ppcfetch.following.verdicts import PostgresVerdicts, Verdict

__all__ = ["PostgresVerdicts", "Verdict"]
