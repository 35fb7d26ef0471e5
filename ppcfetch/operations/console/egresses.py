"""The rate-limit status of each egress (route to the ad archive), for the operators' console.

Each kind of request, such as searches or pictures, has its own limit. Its status is the
stricter of two records: the archive's blocks in PostgreSQL, and short backoffs in Redis.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.archive.egress import EgressStatus
from ppcfetch.archive.pace import PaceLimits, RequestKind
from ppcfetch.archive.postgres.blocks import BlockStatus, read_block_statuses


@dataclass(frozen=True, slots=True)
class EgressRateStatus:
    """The rate-limit status of one kind of request on one egress."""

    request_kind: RequestKind
    facts: EgressStatus
    full_rate: float | None
    """The configured requests per second; None if unlimited."""


def read_egresses(
    connection: Connection,
    now: datetime,
    limits: PaceLimits,
    backoffs: Mapping[RequestKind, Sequence[EgressStatus]],
) -> Iterator[EgressRateStatus]:
    """Yield the status of each kind of request on each egress. `backoffs` comes from Redis."""
    search_blocks: Mapping[str, BlockStatus] = {}
    preview_blocks: Mapping[str, BlockStatus] = {}
    if limits.first_rest:  # Blocks apply only if a cooldown after a block is configured.
        search_blocks = read_block_statuses(connection, now, of_previews=False)
        preview_blocks = read_block_statuses(connection, now, of_previews=True)
    backoff_by_route = {
        (egress.name, request_kind): egress
        for request_kind, egresses in backoffs.items()
        for egress in egresses
    }
    for name in limits.egresses:
        healthy = EgressStatus(name, timedelta(0), trying=False, rate=1, why="")
        for request_kind in RequestKind:
            blocks = preview_blocks if request_kind.is_preview else search_blocks
            block = blocks.get(name, BlockStatus())
            backoff = backoff_by_route.get((name, request_kind), healthy)
            facts = EgressStatus(
                name,
                rest=max(block.cooldown, backoff.rest),
                trying=block.needs_trial or backoff.trying,
                rate=min(block.rate_fraction, backoff.rate),
                why=backoff.why or block.reason,
            )
            yield EgressRateStatus(request_kind, facts, limits.rates.get(request_kind))
