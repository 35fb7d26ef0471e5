"""The rate-limit status of each egress (route to the ad archive), for the operators' console.

Each lane (kind of request, such as searches or pictures) has its own limit. Its status is the
stricter of two records: the archive's blocks in PostgreSQL, and short backoffs in Redis.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.archive.egress import EgressFacts
from ppcfetch.archive.pace import Lane, PaceLimits
from ppcfetch.archive.postgres.blocks import BlockStatus, read_block_statuses


@dataclass(frozen=True, slots=True)
class EgressPace:
    """The rate-limit status of one lane on one egress."""

    lane: Lane
    facts: EgressFacts
    full_rate: float | None
    """The configured requests per second; None if unlimited."""


def read_egresses(
    connection: Connection,
    now: datetime,
    plan: PaceLimits,
    backoffs: Mapping[Lane, Sequence[EgressFacts]],
) -> Iterator[EgressPace]:
    """Yield the status of each lane of each egress in `plan`. `backoffs` comes from Redis."""
    # Searches and ad previews are blocked separately. A "rest" is the cooldown after a block.
    blocks = {
        previews: read_block_statuses(connection, now, of_previews=previews)
        if plan.first_rest
        else {}
        for previews in (False, True)
    }
    backoff_by_route = {
        (egress.name, lane): egress for lane, egresses in backoffs.items() for egress in egresses
    }
    for name in plan.egresses:
        healthy = EgressFacts(name, timedelta(0), trying=False, rate=1, why="")
        for lane in Lane:
            block = blocks[lane.is_preview].get(name, BlockStatus())
            backoff = backoff_by_route.get((name, lane), healthy)
            facts = EgressFacts(
                name,
                rest=max(block.rest, backoff.rest),
                trying=block.needs_trial or backoff.trying,
                rate=min(block.factor, backoff.rate),
                why=backoff.why or block.reason,
            )
            yield EgressPace(lane, facts, plan.rates.get(lane))
