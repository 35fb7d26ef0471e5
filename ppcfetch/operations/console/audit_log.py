"""The audit log in pages, with the addresses of accounts that still exist."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.titles import short_id
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICTS
from ppcfetch.words import _, plain

_VERDICT = re.compile(r"(AR[0-9]+): (own|partner|other)(, set by user [0-9]+)?(.*)", re.DOTALL)
"""The reason that is stored with a change of a verdict."""

_ENTRIES = text("""
SELECT entry.id, at, coalesce(actor.email, who) AS who, action,
    coalesce(person.email, target) AS target, reason, advertisers.name, author.email AS author
FROM (
    SELECT * FROM audit
    WHERE id < :before AND CAST(:action AS text) IN ('', action) AND action <> ALL(:without)
    ORDER BY id DESC LIMIT :count
) entry
LEFT JOIN users actor ON actor.id = CAST(substring(who FROM '^user ([0-9]+)$') AS bigint)
LEFT JOIN users person ON person.id = CAST(substring(target FROM '^user ([0-9]+)$') AS bigint)
LEFT JOIN advertisers ON advertiser_id = substring(reason FROM '^(AR[0-9]+): ')
LEFT JOIN users author
    ON author.id = CAST(substring(reason FROM ', set by user ([0-9]{1,18})') AS bigint)
ORDER BY entry.id DESC
""")


@dataclass(frozen=True, slots=True)
class LogLine:
    """An entry as operators read it."""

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
) -> list[LogLine]:
    """Return entries newest first, of one action or all; `after` ended the previous page."""
    values = {"count": count, "action": action, "before": after or 2**63 - 1}
    return list(map(_line, connection.execute(_ENTRIES, values | {"without": list(without)})))


def _line(row: Row[Any]) -> LogLine:
    """Return an entry, with a verdict in the words of the site."""
    line = LogLine(row.id, row.at, row.who, row.action, row.target, row.reason)
    kind, _space, domain = line.target.partition(" ")
    found = _VERDICT.fullmatch(line.reason or "")
    if kind != "verdicts" or found is None:
        return line
    advertiser, verdict, by, rest = found.groups()
    if by and row.author:
        by = _(", set by {}").format(row.author)
    name = f"{plain(row.name)} ({short_id(advertiser)})" if row.name else advertiser
    reason = f"{name}: {VERDICTS[Verdict(verdict)]}{by or ''}{rest}"
    return replace(line, target=domain, reason=reason)
