"""Hide an advertiser's name on request (`ppcfetch hide`), so that pages show its ID instead.

This module sets `advertisers.hidden`. The triggers `hide_name` and `apply_hidden` in the schema
remove the name from stored data and from later writes, so other code need not check the flag.
"""

from sqlalchemy import Connection, Engine, text

from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import OperatorAction, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.name_search.forgetting import hide_suggested
from ppcfetch.notifications.scope import COVERED_DOMAINS

# Waits for transactions that write names, and blocks new ones; see `hidden_pattern` in the schema.
_LOCK_NAMES = text("SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.hidden names', 0))")
_SET_HIDDEN = text("UPDATE advertisers SET hidden = :hidden WHERE advertiser_id = :advertiser")
# Forces a new download of the profile, so that the legal name returns with the display name.
_RESET_PROFILE = text("""
UPDATE advertisers SET profile_at = NULL, verified = NULL
WHERE advertiser_id = :advertiser AND hidden
""")
# A brand alert's finding may keep a name after the search suggestion that supplied it is gone.
_HIDE_BRAND_FINDING = text("""
INSERT INTO advertisers (advertiser_id, hidden)
SELECT target, true FROM brand_findings WHERE target = :advertiser AND name IS NOT NULL LIMIT 1
ON CONFLICT DO NOTHING
""")
# A notification that awaits a retry has its text in the job's checkpoint; clearing that regenerates
# the text. Followers are matched too, since a notification's notes name advertisers without their
# IDs.
_RESET_UNSENT_NOTIFICATIONS = text(f"""
UPDATE jobs SET checkpoint = '{{}}' WHERE id IN (
    SELECT id FROM jobs
    WHERE kind = 'message' AND (state = 'queued' OR state = 'dead') AND (
        strpos(CAST(checkpoint AS text), :advertiser) > 0 OR requester IN (
            SELECT 'message:' || user_id FROM subscriptions
            CROSS JOIN LATERAL ({COVERED_DOMAINS}) followed
            WHERE domain = :advertiser
        )
    )
    ORDER BY id FOR UPDATE
)
""")  # noqa: S608 -- interpolates only constants
_SELECT_HIDDEN_IDS = text("""
SELECT advertiser_id FROM advertisers WHERE hidden AND advertiser_id > :after
ORDER BY advertiser_id LIMIT :count
""")


def hide_name(engine: Engine, advertiser_id: str, action: OperatorAction, *, hidden: bool) -> None:
    """Hide the name of an advertiser, or let it be shown again. Raises: NotFound."""
    with translate_db_errors(), engine.begin() as connection:
        parameters = {"advertiser": advertiser_id, "hidden": hidden}
        if hidden:
            connection.execute(_LOCK_NAMES)
            connection.execute(_RESET_UNSENT_NOTIFICATIONS, parameters)
            hide_suggested(connection, advertiser_id)
            connection.execute(_HIDE_BRAND_FINDING, parameters)
        else:
            connection.execute(_RESET_PROFILE, parameters)
        if not connection.execute(_SET_HIDDEN, parameters).rowcount:
            raise NotFound(f"there is no advertiser {advertiser_id} here")
        record_audit(connection, action, f"advertiser {advertiser_id}")


def hidden_advertisers(connection: Connection, count: int, *, after: str = "") -> list[str]:
    """Return a page of hidden advertisers' IDs; `after` is the previous page's last ID."""
    return list(connection.scalars(_SELECT_HIDDEN_IDS, {"count": count, "after": after}))
