"""The earlier name of `ppcfetch.verdicts.store`."""

from ppcfetch.verdicts.rule import Verdict
from ppcfetch.verdicts.store import (
    MARKED_OTHER,
    PostgresVerdicts,
    change_own_verdicts,
    own_verdict_sql,
    own_verdicts,
    seen_verdicts,
    unmark_advertiser,
    verdicts_target,
    version_of,
)

__all__ = [
    "MARKED_OTHER",
    "PostgresVerdicts",
    "Verdict",
    "change_own_verdicts",
    "own_verdict_sql",
    "own_verdicts",
    "seen_verdicts",
    "unmark_advertiser",
    "verdicts_target",
    "version_of",
]
