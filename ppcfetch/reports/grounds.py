"""Track the facts that a stored report depends on, and find those that are no longer valid.

A *ground* is the key of one such fact, stored as text in the report's HTML:

- `oak.example` is valid while that domain has been in the list without a break.
- `event:12` is valid until that event is withdrawn, or revised to a weaker claim.
- `use:AR01…` is valid while that advertiser or domain counts as having used the client's brand.
- `mention:oak.example/mention7` is valid while an ad of that rival has the quoted text.
- `fall:oak.example` is valid until a stop or cutback of that domain proves to be false.
- `idle:oak.example/2026-09-22/2026-10-01` says that on the second day, no ad had been shown since
  the first. It is valid until the archive belatedly lists an ad that ran on the second day.

`withdrawals` finds out why a ground is invalid, and so what the shared report loses. A move is an
event that changes an offer or phrase, such as a price cut.
"""

from collections.abc import Collection, Mapping
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.ad_copy.moves import CONFIRMED_KINDS, Move
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import MoveKind
from ppcfetch.reports.brand_use import read_brand_uses
from ppcfetch.reports.changes import RivalChange
from ppcfetch.reports.mention_rows import is_mention, read_mention_rows
from ppcfetch.reports.report import Brief, read_report_domains

FALL, IDLE = "fall", "idle"
"""The prefixes of the grounds for "ads have dropped" and "no ads since"."""

_NEW_TEXT_KINDS = frozenset({MoveKind.NEW_OFFER, MoveKind.NEW_AMOUNT, MoveKind.NEW_PHRASE})

_SELECT_EVENTS = text("""
SELECT id, is_withdrawn, is_doubted, move ->> 'kind' AS move FROM events
WHERE id = ANY(CAST(:ids AS bigint[]))
""")


def grounds_of_row(domain: DomainName, row: RivalChange) -> list[str]:
    """Return the grounds that a row about a rival depends on."""
    mentions = [f"mention:{row.key}"] if is_mention(row) else []
    return [domain.name, *mentions, *(f"event:{event_id}" for event_id in row.event_ids)]


def read_move_kinds(connection: Connection, grounds: Collection[str]) -> Mapping[str, str]:
    """Return the kind of each confirmed move among the grounds, by event ID, for a new link."""
    rows = _read_events(connection, grounds)
    return {str(row.id): row.move for row in rows if row.move and not row.is_doubted}


def read_invalid_grounds(
    connection: Connection, brief: Brief, grounds: Collection[str], told_moves: Mapping[str, str]
) -> set[str]:
    """Return a link's invalidated grounds. `told_moves` has the reported kinds by event ID."""
    domains = read_report_domains(connection, brief)
    valid = set(domains)
    if uses := keys_of_kind("use", grounds):
        valid |= {f"use:{use.target}" for use in read_brand_uses(connection, brief, uses)}
    if keys_of_kind("mention", grounds):
        mentions = read_mention_rows(connection, brief, dict.fromkeys(domains, ""))
        valid |= {f"mention:{row.key}" for rival in mentions for row in rival.rows}
    events = _read_events(connection, grounds)
    withdrawn = {
        f"event:{event.id}"
        for event in events
        if not supports_claim(event, told_moves.get(str(event.id)))
    }
    prefixes = ("event:", f"{FALL}:", f"{IDLE}:")  # No user can remove these kinds of ground.
    return withdrawn | {ground for ground in grounds if not ground.startswith(prefixes)} - valid


def keys_of_kind(kind: str, grounds: Collection[str]) -> list[str]:
    """Return what follows the colon in the grounds of one kind."""
    return [ground.removeprefix(f"{kind}:") for ground in grounds if ground.startswith(f"{kind}:")]


def _read_events(connection: Connection, grounds: Collection[str]) -> list[Row[Any]]:
    return list(
        connection.execute(_SELECT_EVENTS, {"ids": list(map(int, keys_of_kind("event", grounds)))})
    )


def supports_claim(event: Row[Any], told: str | None) -> bool:
    """Return whether an event still supports the kind of move that a page reported (`told`).

    A new offer that proves to be a cut, or is merged with another as its variant, was still new.
    """
    if event.is_withdrawn or told is None:
        return not event.is_withdrawn
    # These dummy moves serve only to look up the properties of the two kinds.
    reported, current = (Move(MoveKind(kind), 0, 0) for kind in (told, event.move))
    if reported.is_minor or (reported.kind in _NEW_TEXT_KINDS and current.kind is MoveKind.VARIANT):
        return True
    # Level 1 states a direction, so its kind must stay or be confirmed ("lower price" to "cut").
    keeps_direction = reported.level != 1 or current.kind in {
        reported.kind,
        CONFIRMED_KINDS.get(reported.kind),
    }
    return keeps_direction and not (event.is_doubted or current.is_minor)
