"""The audit log in pages, with the addresses of accounts that still exist."""

from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

_ENTRIES = text("""
SELECT entry.id, at, coalesce(actor.email, who), action, coalesce(person.email, target), reason
FROM (
    SELECT * FROM audit
    WHERE id < :before AND CAST(:action AS text) IN ('', action) ORDER BY id DESC LIMIT :count
) entry
LEFT JOIN users actor ON actor.id = CAST(substring(who FROM '^user ([0-9]+)$') AS bigint)
LEFT JOIN users person ON person.id = CAST(substring(target FROM '^user ([0-9]+)$') AS bigint)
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
    connection: Connection, count: int, *, action: str = "", after: int | None = None
) -> list[LogLine]:
    """Return entries newest first, of one action or all; `after` ended the previous page."""
    values = {"count": count, "action": action, "before": after or 2**63 - 1}
    return [LogLine(*row) for row in connection.execute(_ENTRIES, values)]
