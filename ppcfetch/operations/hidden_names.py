"""Names that people wanted removed: the advertiser stays, and pages show its ID instead.

Only `advertisers.hidden` is set here. The triggers `hide_name` and `apply_hidden` in the schema
remove the name from what is stored and from all that is written later, so no other code checks it.
"""

from sqlalchemy import Connection, Engine, text

from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import OperatorAction, note
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.reporting.messages.scope import DOMAINS
from ppcfetch.tracking.suggestions.forgetting import hide_suggested

# Waits for all who are writing names, and has later ones wait: see `hidden_pattern`.
_LOCK = text("SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.hidden names', 0))")
_SET = text("UPDATE advertisers SET hidden = :hidden WHERE advertiser_id = :advertiser")
# So that the legal name comes back as soon as the name does.
_FORGET_PROFILE = text("""
UPDATE advertisers SET profile_at = NULL, verified = NULL
WHERE advertiser_id = :advertiser AND hidden
""")
# A finding outlives the suggestion that named it.
_HIDE_FOUND = text("""
INSERT INTO advertisers (advertiser_id, hidden)
SELECT target, true FROM brand_findings WHERE target = :advertiser AND name IS NOT NULL LIMIT 1
ON CONFLICT DO NOTHING
""")
# A message that waits for another attempt has its text in the checkpoint. It is written anew.
# Its notes name followed advertisers without their IDs.
_REWRITE_MESSAGES = text(f"""
UPDATE jobs SET checkpoint = '{{}}' WHERE id IN (
    SELECT id FROM jobs
    WHERE kind = 'message' AND (state = 'queued' OR state = 'dead') AND (
        strpos(CAST(checkpoint AS text), :advertiser) > 0 OR requester IN (
            SELECT 'message:' || user_id FROM subscriptions CROSS JOIN LATERAL ({DOMAINS}) followed
            WHERE domain = :advertiser
        )
    )
    ORDER BY id FOR UPDATE
)
""")  # noqa: S608 -- our own text
_HIDDEN = text("""
SELECT advertiser_id FROM advertisers WHERE hidden AND advertiser_id > :after
ORDER BY advertiser_id LIMIT :count
""")


def hide_name(engine: Engine, advertiser_id: str, action: OperatorAction, *, hidden: bool) -> None:
    """Hide the name of an advertiser, or let it be shown again. Raises: NotFound."""
    with translated(), engine.begin() as connection:
        values = {"advertiser": advertiser_id, "hidden": hidden}
        if hidden:
            connection.execute(_LOCK)
            connection.execute(_REWRITE_MESSAGES, values)
            hide_suggested(connection, advertiser_id)
            connection.execute(_HIDE_FOUND, values)
        else:
            connection.execute(_FORGET_PROFILE, values)
        if not connection.execute(_SET, values).rowcount:
            raise NotFound(f"there is no advertiser {advertiser_id} here")
        note(connection, action, f"advertiser {advertiser_id}")


def hidden_advertisers(connection: Connection, count: int, *, after: str = "") -> list[str]:
    """Return the IDs of advertisers whose names are hidden; `after` ended the previous page."""
    return list(connection.scalars(_HIDDEN, {"count": count, "after": after}))
