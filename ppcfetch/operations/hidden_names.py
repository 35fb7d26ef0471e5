"""Hide an advertiser's name on request (`ppcfetch hide`), so that pages show its ID instead.

This module sets `advertisers.hidden`. The triggers `hide_name` and `apply_hidden` in the schema
remove the name from stored data and from later writes, so other code need not check the flag.
"""

from sqlalchemy import Connection, Engine

from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import OperatorAction, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.name_search.forgetting import hide_suggested
from ppcfetch.notifications.scope import COVERED_DOMAINS


def hide_name(engine: Engine, advertiser_id: str, action: OperatorAction, *, hidden: bool) -> None:
    """Hide the name of an advertiser, or let it be shown again. Raises: NotFound."""
    with translate_db_errors(), engine.begin() as connection:
        if hidden:
            # Waits for transactions that write names, and blocks new ones; see `hidden_pattern` in
            # the schema.
            lock_names = t"""
                SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.hidden names', 0))
            """
            run_sql(connection, lock_names)
            _reset_unsent_notifications(connection, advertiser_id)
            hide_suggested(connection, advertiser_id)
            # A brand alert's finding may keep a name after the search suggestion that supplied it
            # is gone.
            hide_brand_finding = t"""
                INSERT INTO advertisers (advertiser_id, hidden)
                SELECT target, true FROM brand_findings
                WHERE target = {advertiser_id} AND name IS NOT NULL LIMIT 1
                ON CONFLICT DO NOTHING
            """
            run_sql(connection, hide_brand_finding)
        else:
            # Forces a new download of the profile, so that the legal name returns with the display
            # name.
            reset_profile = t"""
                UPDATE advertisers SET profile_at = NULL, verified = NULL
                WHERE advertiser_id = {advertiser_id} AND hidden
            """
            run_sql(connection, reset_profile)
        set_hidden = t"""
            UPDATE advertisers SET hidden = {hidden} WHERE advertiser_id = {advertiser_id}
        """
        if not run_sql(connection, set_hidden).rowcount:
            raise NotFound(f"there is no advertiser {advertiser_id} here")
        record_audit(connection, action, f"advertiser {advertiser_id}")


def _reset_unsent_notifications(connection: Connection, advertiser_id: str) -> None:
    # A notification that awaits a retry has its text in the job's checkpoint; clearing that
    # regenerates the text. Followers are matched too, since a notification's notes name advertisers
    # without their IDs.
    statement = t"""
        UPDATE jobs SET checkpoint = '{{}}' WHERE id IN (
            SELECT id FROM jobs
            WHERE kind = 'message' AND (state = 'queued' OR state = 'dead') AND (
                strpos(CAST(checkpoint AS text), {advertiser_id}) > 0 OR requester IN (
                    SELECT 'message:' || user_id FROM subscriptions
                    CROSS JOIN LATERAL ({COVERED_DOMAINS}) followed
                    WHERE domain = {advertiser_id}
                )
            )
            ORDER BY id FOR UPDATE
        )
    """
    run_sql(connection, statement)


def hidden_advertisers(connection: Connection, count: int, *, after: str = "") -> list[str]:
    """Return a page of hidden advertisers' IDs; `after` is the previous page's last ID."""
    hidden_ids_query = t"""
        SELECT advertiser_id FROM advertisers WHERE hidden AND advertiser_id > {after}
        ORDER BY advertiser_id LIMIT {count}
    """
    return list(run_sql(connection, hidden_ids_query).scalars())
