"""Whether the first search of a brand alert may still find something."""

from sqlalchemy import Connection, text

# After the stored ads and the archive's suggestions, each suspect is checked and its ads are read.
# Only that shows who pays for a look-alike domain, and which ads use the brand.
_HAS_WORK = text("""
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


def is_following_up(connection: Connection, alert_id: int) -> bool:
    """Return whether suggestions wait to be taken in, or suspects to be checked or read."""
    return bool(connection.scalar(_HAS_WORK, {"alert": alert_id}))
