"""Export everything that is stored about a user, for the download on their account page."""

from collections.abc import Mapping
from typing import Any

from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.lists.user_data import OWN_DATA

SECRET_COLUMNS = (
    "user_id",
    "password_hash",
    "token_hash",
    "key_hash",
    "secret",
    "stop_token",
    "feed",
    "recovery_hashes",
)
"""These columns are omitted: hashes and tokens are useless to the user, but valuable to thieves."""

TABLES = {
    "account": "SELECT * FROM users WHERE id = :user",
    "sessions": "SELECT * FROM sessions WHERE user_id = :user ORDER BY created_at",
    "api_keys": "SELECT * FROM api_keys WHERE user_id = :user ORDER BY id",
    "password_links": "SELECT * FROM password_links WHERE user_id = :user",
    "second_factor": "SELECT * FROM second_factors WHERE user_id = :user",
    "address_changes": "SELECT * FROM address_changes WHERE user_id = :user ORDER BY id",
    "sign_ins_and_changes": """
        SELECT at, action, reason FROM audit
        WHERE target = 'user ' || :user AND who = target ORDER BY id
    """,
    **OWN_DATA,
    "offer_links": "SELECT * FROM offer_links WHERE user_id = :user ORDER BY list_id",
    "reports": "SELECT * FROM reports WHERE user_id = :user ORDER BY id",
    "report_pictures": "SELECT * FROM report_pictures WHERE user_id = :user ORDER BY report_id",
    "report_choices": "SELECT * FROM report_choices WHERE user_id = :user ORDER BY chosen_at",
    "report_drafts": "SELECT * FROM report_drafts WHERE user_id = :user ORDER BY edited_at",
    "logo": """
        SELECT uploaded_at, encode(body, 'base64') AS webp_base64 FROM logos WHERE user_id = :user
    """,
    "saved_ads": "SELECT * FROM saved_ads WHERE user_id = :user ORDER BY id",
    "subscriptions": "SELECT * FROM subscriptions WHERE user_id = :user ORDER BY id",
    "name_searches": "SELECT * FROM suggestion_requests WHERE user_id = :user ORDER BY id",
    "billed_searches": "SELECT * FROM spending WHERE user_id = :user ORDER BY id",
    "requested_checks": """
        SELECT fetches.id, domain, joined_at FROM followers
        JOIN fetches ON fetches.id = followers.fetch_id
        WHERE user_id = :user ORDER BY fetches.id
    """,
}
"""The query for each section of the export. A test compares these with the database's tables."""


def read_own_data(engine: Engine, user_id: int) -> Mapping[str, Any]:
    """Return the user's rows as JSON objects, by section of the export."""
    rows_by_section: dict[str, Any] = {}
    with translate_db_errors(), engine.connect() as connection:
        for section, query in TABLES.items():
            as_json = text(f"SELECT to_jsonb(found) - CAST(:secret AS text[]) FROM ({query}) found")  # noqa: S608 - our own names
            parameters = {"user": user_id, "secret": list(SECRET_COLUMNS)}
            rows_by_section[section] = list(connection.scalars(as_json, parameters))
    return rows_by_section
