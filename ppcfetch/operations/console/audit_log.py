"""Read the audit log page by page, for the operators' web console.

References such as `user 7` are shown as e-mail addresses if the user still exists.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.titles import short_id
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICT_LABELS

_MAX_BIGINT = 2**63 - 1
_VERDICT_REASON_PATTERN = re.compile(
    r"(AR[0-9]+): (own|partner|other)(, set by user [0-9]+)?(.*)", re.DOTALL
)
"""Matches the reason logged when a verdict (whose account an advertiser is) changes, such as
`AR123: partner, set by user 7`."""


@dataclass(frozen=True, slots=True)
class AuditLogEntry:
    """An audit entry, formatted for display."""

    id: int
    at: datetime
    who: str
    action: str
    target: str
    reason: str | None


def read_audit_log(
    connection: Connection,
    count: int,
    *,
    action: str = "",
    after: int | None = None,
    without: Sequence[str] = (),
) -> list[AuditLogEntry]:
    """Return up to `count` entries, newest first; `after` is the previous page's last ID.

    `action` restricts the result to one action, and `without` lists actions to exclude.
    """
    before = after or _MAX_BIGINT
    # One page of entries; an empty `action` matches all. The log stores references as text, such as
    # "user 7" or "AR123: ...". The joins extract those IDs to look up addresses and names.
    entries_query = t"""
        SELECT entry.id, at, coalesce(actor.email, who) AS who, action,
            coalesce(person.email, target) AS target, reason, advertisers.name,
            author.email AS author
        FROM (
            SELECT * FROM audit
            WHERE id < {before} AND CAST({action} AS text) IN ('', action)
                AND action <> ALL({list(without)})
            ORDER BY id DESC LIMIT {count}
        ) entry
        LEFT JOIN users actor ON actor.id = CAST(substring(who FROM '^user ([0-9]+)$') AS bigint)
        LEFT JOIN users person
            ON person.id = CAST(substring(target FROM '^user ([0-9]+)$') AS bigint)
        LEFT JOIN advertisers ON advertiser_id = substring(reason FROM '^(AR[0-9]+): ')
        LEFT JOIN users author
            ON author.id = CAST(substring(reason FROM ', set by user ([0-9]{{1,18}})') AS bigint)
        ORDER BY entry.id DESC
    """
    return [_format_entry(row) for row in run_sql(connection, entries_query)]


def _format_entry(row: Row[Any]) -> AuditLogEntry:
    """Convert a row, rewriting a verdict change with the advertiser's name and a readable label."""
    entry = AuditLogEntry(row.id, row.at, row.who, row.action, row.target, row.reason)
    kind, _space, domain = entry.target.partition(" ")
    match = _VERDICT_REASON_PATTERN.fullmatch(entry.reason or "")
    if kind != "verdicts" or match is None:
        return entry
    advertiser, verdict, set_by, suffix = match.groups(default="")
    if set_by and row.author:
        set_by = _(", set by {}").format(row.author)
    name = advertiser
    if row.name:
        name = f"{sanitise_text(row.name)} ({short_id(advertiser)})"
    reason = f"{name}: {VERDICT_LABELS[Verdict(verdict)]}{set_by}{suffix}"
    return replace(entry, target=domain, reason=reason)
