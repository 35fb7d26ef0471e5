"""The earlier name of `ppcfetch.events.wording_queue`."""

from ppcfetch.events.wording_queue import (
    BATCH,
    IS_UPGRADING,
    REREADING,
    judge_domain,
    judge_wordings,
    take_next,
)

__all__ = ["BATCH", "IS_UPGRADING", "REREADING", "judge_domain", "judge_wordings", "take_next"]
