"""Whose account an advertiser is, as seen from a domain. Start reading at `rule`."""

from ppcfetch.verdicts.rule import Verdict
from ppcfetch.verdicts.store import PostgresVerdicts

__all__ = ["PostgresVerdicts", "Verdict"]
