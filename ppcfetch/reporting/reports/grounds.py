"""What the parts of a stored report rest on, and which of those grounds have fallen since.

A ground is stored as text:

- `oak.example` holds while that domain has been in the list without a break.
- `event:12` holds until that event is withdrawn, or claims less than the author read.
- `use:AR01…` holds while that advertiser or domain counts as having used the client's brand.
- `mention:oak.example/mention7` holds while an ad of that rival has those words.
- `fall:oak.example` holds until a stop or cutback of that domain proves to be no fall at all.
- `idle:oak.example/2026-09-22/2026-10-01` says that on the second day, no ad had been shown since
  the first. It holds until an ad that was running on the second day is listed late.

`withdrawals` finds out why a ground has fallen, and so whether a link loses anything by that.
"""

from collections.abc import Collection, Mapping
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.brand_use import read_brand_uses
from ppcfetch.reporting.reports.changes import Change
from ppcfetch.reporting.reports.mention_rows import is_mention, read_mention_rows
from ppcfetch.reporting.reports.report import Brief, read_named
from ppcfetch.tracking.phrases.moves import SETTLED, Move, MoveKind

FALL, IDLE = "fall", "idle"
"""The kinds of the grounds of figures."""

_NEW_WORDS = frozenset({MoveKind.NEW_OFFER, MoveKind.NEW_AMOUNT, MoveKind.NEW_PHRASE})

_EVENTS = text("""
SELECT id, is_withdrawn, is_doubted, move ->> 'kind' AS move FROM events
WHERE id = ANY(CAST(:ids AS bigint[]))
""")


def grounds_of_row(domain: DomainName, row: Change) -> list[str]:
    """Return what a row about a rival rests on."""
    mentions = [f"mention:{row.key}"] if is_mention(row) else []
    return [domain.name, *mentions, *(f"event:{one}" for one in row.event_ids)]


def read_told_moves(connection: Connection, grounds: Collection[str]) -> Mapping[str, str]:
    """Return the kind of each confirmed move among some grounds, by the ID of its event."""
    rows = _read_events(connection, grounds)
    return {str(row.id): row.move for row in rows if row.move and not row.is_doubted}


def read_fallen(
    connection: Connection, brief: Brief, grounds: Collection[str], told_moves: Mapping[str, str]
) -> set[str]:
    """Return those grounds of a link that hold no longer."""
    named = read_named(connection, brief)
    holding = set(named)
    if uses := keys_of_kind("use", grounds):
        holding |= {f"use:{one.target}" for one in read_brand_uses(connection, brief, uses)}
    if keys_of_kind("mention", grounds):
        mentions = read_mention_rows(connection, brief, dict.fromkeys(named, ""))
        holding |= {f"mention:{row.key}" for rival in mentions for row in rival.rows}
    events = _read_events(connection, grounds)
    withdrawn = {
        f"event:{event.id}"
        for event in events
        if not event_holds(event, told_moves.get(str(event.id)))
    }
    ours = ("event:", f"{FALL}:", f"{IDLE}:")  # No person can remove these.
    return withdrawn | {ground for ground in grounds if not ground.startswith(ours)} - holding


def keys_of_kind(kind: str, grounds: Collection[str]) -> list[str]:
    """Return what follows the colon in the grounds of one kind."""
    return [one.removeprefix(f"{kind}:") for one in grounds if one.startswith(f"{kind}:")]


def _read_events(connection: Connection, grounds: Collection[str]) -> list[Row[Any]]:
    return list(
        connection.execute(_EVENTS, {"ids": list(map(int, keys_of_kind("event", grounds)))})
    )


def event_holds(event: Row[Any], told: str | None) -> bool:
    """Return whether a stored event still bears out the kind of move that a page has told.

    A new offer that proves to be a cut, or is merged with another as its variant, was still new.
    """
    if event.is_withdrawn or told is None:
        return not event.is_withdrawn
    was, now = (Move(MoveKind(kind), 0, 0) for kind in (told, event.move))
    if was.is_minor or (was.kind in _NEW_WORDS and now.kind is MoveKind.VARIANT):
        return True
    keeps_direction = was.level != 1 or now.kind in {was.kind, SETTLED.get(was.kind)}
    return keeps_direction and not (event.is_doubted or now.is_minor)
