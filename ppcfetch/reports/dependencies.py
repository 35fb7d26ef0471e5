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

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.copy_changes import CONFIRMED_KINDS, CopyChange
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.reports.brand_use import read_brand_uses
from ppcfetch.reports.changes import ReportRow
from ppcfetch.reports.hidden_domains import HiddenDomains
from ppcfetch.reports.mention_rows import is_mention, read_mention_rows
from ppcfetch.reports.redaction import redact_brand_uses
from ppcfetch.reports.report import ReportOptions, read_report_domains

FALL = "fall"
"""The prefix of the dependency of a remark that ads have dropped, such as "down from 40"."""
IDLE = "idle"
"""The prefix of the dependency of a remark that no ads run, such as "none since May"."""

_UNREMOVABLE_PREFIXES = ("event:", f"{FALL}:", f"{IDLE}:")
"""We may withdraw these dependencies, but no user can remove them."""
_NEW_TEXT_KINDS = frozenset(
    {CopyChangeKind.NEW_OFFER, CopyChangeKind.NEW_AMOUNT, CopyChangeKind.NEW_PHRASE}
)


def row_dependencies(domain: DomainName, row: ReportRow) -> list[str]:
    """Return the dependencies of a row about a rival."""
    dependencies = [domain.name]
    if is_mention(row):
        dependencies.append(f"mention:{row.key}")
    dependencies += [f"event:{event_id}" for event_id in row.event_ids]
    return dependencies


def keys_of_kind(kind: str, dependencies: Collection[str]) -> list[str]:
    """Return what follows the colon in the dependencies of one kind."""
    prefix = f"{kind}:"
    return [key.removeprefix(prefix) for key in dependencies if key.startswith(prefix)]


def event_ids_in(dependencies: Collection[str]) -> list[int]:
    """Return the IDs of the events among some dependencies."""
    return [int(key) for key in keys_of_kind("event", dependencies)]


def read_copy_change_kinds(
    connection: Connection, dependencies: Collection[str]
) -> Mapping[str, str]:
    """Return the kind of each confirmed copy change that a new link depends on, by event ID."""
    kinds = {}
    for event in _read_events(connection, dependencies):
        if event.copy_change_kind and not event.is_doubted:
            kinds[str(event.id)] = event.copy_change_kind
    return kinds


def read_invalid_dependencies(
    connection: Connection,
    options: ReportOptions,
    dependencies: Collection[str],
    reported_kinds: Mapping[str, str],
) -> set[str]:
    """Return a link's invalid dependencies. `reported_kinds` is from `read_copy_change_kinds`."""
    domains = read_report_domains(connection, options)
    valid = set(domains)

    if targets := keys_of_kind("use", dependencies):
        uses = read_brand_uses(connection, options, targets)
        hidden = HiddenDomains(connection, options)
        valid.update(f"use:{use.target}" for use in redact_brand_uses(hidden, uses))

    if keys_of_kind("mention", dependencies):
        blank_names = dict.fromkeys(domains, "")  # Only the keys of the rows are needed.
        for rival in read_mention_rows(connection, options, blank_names):
            valid.update(f"mention:{row.key}" for row in rival.rows)

    withdrawn = set()
    for event in _read_events(connection, dependencies):
        if not supports_claim(event, reported_kinds.get(str(event.id))):
            withdrawn.add(f"event:{event.id}")

    removable = {key for key in dependencies if not key.startswith(_UNREMOVABLE_PREFIXES)}
    return withdrawn | (removable - valid)


def supports_claim(event: Row[Any], reported_kind: str | None) -> bool:
    """Return whether an event, as it is today, still supports what a page reported.

    `reported_kind` is None unless the page reported a confirmed copy change.
    """
    if event.is_withdrawn:
        return False
    if reported_kind is None:
        return True

    reported = _blank_copy_change(reported_kind)
    current = _blank_copy_change(event.copy_change_kind)
    if reported.is_minor:
        return True
    if reported.kind in _NEW_TEXT_KINDS and current.kind is CopyChangeKind.VARIANT:
        return True  # The text was merged with another as its variant, but was still new.
    if event.is_doubted or current.is_minor:
        return False
    if reported.has_proven_direction:
        # Its kind must stay, or be confirmed, as when "lower price" becomes "price cut".
        return current.kind in {reported.kind, CONFIRMED_KINDS.get(reported.kind)}
    # A new offer that proves to be a price cut, say, was still new.
    return True


def is_minor_kind(kind: str) -> bool:
    """Return whether copy changes of this kind are minor."""
    return _blank_copy_change(kind).is_minor


def _blank_copy_change(kind: str) -> CopyChange:
    """Return a copy change without content, to look up the properties of its kind."""
    return CopyChange(CopyChangeKind(kind), 0, 0)


def _read_events(connection: Connection, dependencies: Collection[str]) -> Sequence[Row[Any]]:
    event_ids = event_ids_in(dependencies)
    query = t"""
        SELECT id, is_withdrawn, is_doubted, move ->> 'kind' AS copy_change_kind
        FROM events
        WHERE id = ANY(CAST({event_ids} AS bigint[]))
    """
    return run_sql(connection, query).all()
