"""Names that people wanted removed: the advertiser stays, and pages show its ID instead."""

from sqlalchemy import Connection, Engine, text

from ppcfetch.audit import OperatorAction, note
from ppcfetch.database.engine import translated
from ppcfetch.errors import NotFound
from ppcfetch.following.scope import WATCHED
from ppcfetch.suggestions.forgetting import hide_suggested

# The next check of one of its domains stores a name again, unless it is hidden.
_SET = text("""
UPDATE advertisers SET hidden = :hidden, name = CASE WHEN NOT :hidden THEN name END,
    legal_name = CASE WHEN NOT :hidden THEN legal_name END
WHERE advertiser_id = :advertiser
""")
_FORGET = text("""
UPDATE ad_details SET details = details - 'payer' WHERE advertiser_id = :advertiser
""")
# A finding outlives the suggestion that named it.
_HIDE_FOUND = text("""
INSERT INTO advertisers (advertiser_id, hidden)
SELECT target, true FROM brand_findings WHERE target = :advertiser AND name IS NOT NULL LIMIT 1
ON CONFLICT DO NOTHING
""")
_FORGET_FINDINGS = text("UPDATE brand_findings SET name = NULL WHERE target = :advertiser")
# A message that waits for another attempt has its text in the checkpoint. It is written anew.
# Its notes name watched advertisers without their IDs.
_REWRITE_MESSAGES = text(f"""
UPDATE jobs SET checkpoint = '{{}}' WHERE id IN (
    SELECT id FROM jobs
    WHERE kind = 'message' AND (state = 'queued' OR state = 'dead') AND (
        strpos(CAST(checkpoint AS text), :advertiser) > 0 OR requester IN (
            SELECT 'message:' || user_id FROM ({WATCHED}) watched WHERE domain = :advertiser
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
            connection.execute(_REWRITE_MESSAGES, values)
            hide_suggested(connection, advertiser_id)
            connection.execute(_HIDE_FOUND, values)
        if not connection.execute(_SET, values).rowcount:
            raise NotFound(f"there is no advertiser {advertiser_id} here")
        if hidden:
            connection.execute(_FORGET, values)
            connection.execute(_FORGET_FINDINGS, values)
        note(connection, action, f"advertiser {advertiser_id}")


def hidden_advertisers(connection: Connection, count: int, *, after: str = "") -> list[str]:
    """Return the IDs of advertisers whose names are hidden; `after` ended the previous page."""
    return list(connection.scalars(_HIDDEN, {"count": count, "after": after}))
