"""Detect whether a brand alert's first search is still in progress, for the alert's page."""

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql


def has_pending_search(connection: Connection, alert_id: int) -> bool:
    """Return whether name suggestions are unprocessed, or suspects' ads unfetched or unread."""
    pending_work_query = t"""
        SELECT EXISTS (
            -- Name suggestions have arrived since the alert last processed them.
            SELECT FROM brand_alerts JOIN suggestions ON text = ANY(searches)
            WHERE brand_alerts.id = {alert_id} AND read_at > coalesce(planned_at, '-infinity')
        ) OR EXISTS (
            -- A scheduled suspect is not checked yet, or its ads are not yet read or searched.
            -- Only those ads show who advertises a look-alike domain, and which ads use the brand.
            SELECT FROM brand_findings LEFT JOIN domains ON domains.domain = target
            WHERE alert_id = {alert_id} AND check_every IS NOT NULL AND (
                attempted_at IS NULL
                OR EXISTS (SELECT FROM preview_backlog WHERE domain = target AND ads > 0)
                OR EXISTS (SELECT FROM brand_queue WHERE domain = target)
            )
        )
    """
    return bool(run_sql(connection, pending_work_query).scalar())
