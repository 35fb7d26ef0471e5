"""The pace of each egress: blocks from the database, and short backoffs from Redis."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.archive.egress import EgressFacts
from ppcfetch.archive.pace import Lane, Plan
from ppcfetch.archive.postgres.blocks import Standing, read_standings


@dataclass(frozen=True, slots=True)
class EgressPace:
    """How one kind of request is doing on one egress."""

    lane: Lane
    facts: EgressFacts
    full_rate: float | None
    """Requests a second; None for no limit."""


def read_egresses(
    connection: Connection,
    now: datetime,
    plan: Plan,
    backoffs: Mapping[Lane, Sequence[EgressFacts]],
) -> Iterator[EgressPace]:
    """Yield each lane of each egress. `backoffs` is what Redis knows."""
    standings = {
        previews: read_standings(connection, now, of_previews=previews) if plan.first_rest else {}
        for previews in (False, True)
    }
    known = {(one.name, lane): one for lane, egresses in backoffs.items() for one in egresses}
    for name in plan.egresses:
        well = EgressFacts(name, timedelta(0), trying=False, rate=1, why="")
        for lane in Lane:
            block = standings[lane.is_preview].get(name, Standing())
            backoff = known.get((name, lane), well)
            facts = EgressFacts(
                name,
                rest=max(block.rest, backoff.rest),
                trying=block.needs_trial or backoff.trying,
                rate=min(block.factor, backoff.rate),
                why=backoff.why or block.reason,
            )
            yield EgressPace(lane, facts, plan.rates.get(lane))
