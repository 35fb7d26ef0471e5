"""Track the facts that a stored report depends on, and find those that are no longer valid.

A *dependency* is the key of one such fact, stored as text in the report's HTML:

- `oak.example` is valid while that domain has been in the list without a break.
- `event:12` is valid until that event is withdrawn, or revised to a weaker claim.
- `use:AR01…` is valid while that advertiser or domain counts as having used the client's brand,
  and gives away no rival that has left the list.
- `mention:oak.example/mention7` is valid while an ad of that rival has the quoted text.
- `fall:oak.example` is valid until a stop or cutback of that domain proves to be false.
- `idle:oak.example/2026-09-22/2026-10-01` says that on the second day, no ad had been shown since
  the first. It is valid until the archive belatedly lists an ad that ran on the second day.

`withdrawals` finds out why a dependency is invalid, and so what the shared report loses. Attributes
such as `Clause.dependencies` hold these keys.
"""

from collections.abc import Collection, Mapping
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.ad_copy.copy_changes import CONFIRMED_KINDS, CopyChange
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.reports.brand_use import read_brand_uses
from ppcfetch.reports.changes import RivalChange
from ppcfetch.reports.hidden_domains import HiddenDomains
from ppcfetch.reports.mention_rows import is_mention, read_mention_rows
from ppcfetch.reports.redaction import redact_brand_uses
from ppcfetch.reports.report import ReportOptions, read_report_domains

FALL, IDLE = "fall", "idle"
"""The prefixes of the dependencies for "ads have dropped" and "no ads since"."""

_NEW_TEXT_KINDS = frozenset(
    {CopyChangeKind.NEW_OFFER, CopyChangeKind.NEW_AMOUNT, CopyChangeKind.NEW_PHRASE}
)

_SELECT_EVENTS = text("""
SELECT id, is_withdrawn, is_doubted, move ->> 'kind' AS move FROM events
WHERE id = ANY(CAST(:ids AS bigint[]))
""")


def row_dependencies(domain: DomainName, row: RivalChange) -> list[str]:
    """Return the dependencies of a row about a rival."""
    mentions = [f"mention:{row.key}"] if is_mention(row) else []
    return [domain.name, *mentions, *(f"event:{event_id}" for event_id in row.event_ids)]


def read_copy_change_kinds(
    connection: Connection, dependencies: Collection[str]
) -> Mapping[str, str]:
    """Return the kind of each confirmed copy change that a new link depends on, by event ID."""
    rows = _read_events(connection, dependencies)
    return {str(row.id): row.move for row in rows if row.move and not row.is_doubted}


def read_invalid_dependencies(
    connection: Connection,
    options: ReportOptions,
    dependencies: Collection[str],
    reported_kinds: Mapping[str, str],
) -> set[str]:
    """Return a link's invalid dependencies. `reported_kinds` is keyed by event ID."""
    domains = read_report_domains(connection, options)
    valid = set(domains)
    if targets := keys_of_kind("use", dependencies):
        uses = read_brand_uses(connection, options, targets)
        hidden = HiddenDomains(connection, options)
        valid |= {f"use:{use.target}" for use in redact_brand_uses(hidden, uses)}
    if keys_of_kind("mention", dependencies):
        mentions = read_mention_rows(connection, options, dict.fromkeys(domains, ""))
        valid |= {f"mention:{row.key}" for rival in mentions for row in rival.rows}
    events = _read_events(connection, dependencies)
    withdrawn = {
        f"event:{event.id}"
        for event in events
        if not supports_claim(event, reported_kinds.get(str(event.id)))
    }
    permanent = ("event:", f"{FALL}:", f"{IDLE}:")  # No user can remove these.
    removable = {dependency for dependency in dependencies if not dependency.startswith(permanent)}
    return withdrawn | (removable - valid)


def keys_of_kind(kind: str, dependencies: Collection[str]) -> list[str]:
    """Return what follows the colon in the dependencies of one kind."""
    prefix = f"{kind}:"
    return [key.removeprefix(prefix) for key in dependencies if key.startswith(prefix)]


def _read_events(connection: Connection, dependencies: Collection[str]) -> list[Row[Any]]:
    ids = list(map(int, keys_of_kind("event", dependencies)))
    return list(connection.execute(_SELECT_EVENTS, {"ids": ids}))


def supports_claim(event: Row[Any], reported_kind: str | None) -> bool:
    """Return whether an event still supports the kind of copy change that a page reported.

    A new offer that proves to be a cut, or is merged with another as its variant, was still new.
    """
    if event.is_withdrawn:
        return False
    if reported_kind is None:
        return True
    # These dummy changes serve only to look up the properties of the two kinds.
    reported = CopyChange(CopyChangeKind(reported_kind), 0, 0)
    current = CopyChange(CopyChangeKind(event.move), 0, 0)
    if reported.is_minor or (
        reported.kind in _NEW_TEXT_KINDS and current.kind is CopyChangeKind.VARIANT
    ):
        return True
    # Level 1 states a direction, so its kind must stay or be confirmed ("lower price" to "cut").
    keeps_direction = reported.level != 1 or current.kind in {
        reported.kind,
        CONFIRMED_KINDS.get(reported.kind),
    }
    return keeps_direction and not (event.is_doubted or current.is_minor)
