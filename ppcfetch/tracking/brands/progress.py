"""Detect whether a brand alert's first search is still in progress, for the alert's page."""

from sqlalchemy import Connection, text

# Searching stored ads and the archive's name suggestions yields suspects, whose ads must then be
# fetched and read. Only that shows who advertises a look-alike domain, and which ads use the brand.
_HAS_PENDING_WORK = text("""
SELECT EXISTS (
    SELECT FROM brand_alerts alert JOIN suggestions ON text = ANY(searches)
    WHERE alert.id = :alert AND read_at > coalesce(planned_at, '-infinity')
) OR EXISTS (
    SELECT FROM brand_findings LEFT JOIN domains ON domains.domain = target
    WHERE alert_id = :alert AND check_every IS NOT NULL AND (
        attempted_at IS NULL
        OR EXISTS (SELECT FROM preview_backlog WHERE domain = target AND ads > 0)
        OR EXISTS (SELECT FROM brand_queue WHERE domain = target)
    )
)
""")


def has_pending_search(connection: Connection, alert_id: int) -> bool:
    """Return whether name suggestions are unprocessed, or suspects' ads unfetched or unread."""
    return bool(connection.scalar(_HAS_PENDING_WORK, {"alert": alert_id}))
