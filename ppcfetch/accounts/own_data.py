"""Export everything that is stored about a user, for the download on their account page."""

from collections.abc import Mapping
from string.templatelib import Template
from typing import Any

from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.user_data import own_data

SECRET_COLUMNS = (
    "user_id",
    "password_hash",
    "token_hash",
    "key_hash",
    "secret",
    "domains_secret",
    "client_secrets",
    "stop_token",
    "feed",
    "recovery_hashes",
)
"""These columns are omitted: hashes and tokens are useless to the user, but valuable to thieves."""


def section_queries(user_id: int) -> dict[str, Template]:
    """Return the query for each section of the export. A test compares them with the tables."""
    return {
        "account": t"SELECT * FROM users WHERE id = {user_id}",
        "sessions": t"SELECT * FROM sessions WHERE user_id = {user_id} ORDER BY created_at",
        "api_keys": t"SELECT * FROM api_keys WHERE user_id = {user_id} ORDER BY id",
        "password_links": t"SELECT * FROM password_links WHERE user_id = {user_id}",
        "second_factor": t"SELECT * FROM second_factors WHERE user_id = {user_id}",
        "address_changes": t"SELECT * FROM address_changes WHERE user_id = {user_id} ORDER BY id",
        "sign_ins_and_changes": t"""
            SELECT at, action, reason FROM audit
            WHERE target = 'user ' || {user_id} AND who = target ORDER BY id
        """,
        **own_data(user_id),
        "offer_links": t"SELECT * FROM offer_links WHERE user_id = {user_id} ORDER BY list_id",
        "reports": t"SELECT * FROM reports WHERE user_id = {user_id} ORDER BY id",
        "report_pictures": t"""
            SELECT * FROM report_pictures WHERE user_id = {user_id} ORDER BY report_id
        """,
        "report_choices": t"""
            SELECT * FROM report_choices WHERE user_id = {user_id} ORDER BY chosen_at
        """,
        "report_drafts": t"""
            SELECT * FROM report_drafts WHERE user_id = {user_id} ORDER BY edited_at
        """,
        "logo": t"""
            SELECT uploaded_at, encode(body, 'base64') AS webp_base64
            FROM logos WHERE user_id = {user_id}
        """,
        "saved_ads": t"SELECT * FROM saved_ads WHERE user_id = {user_id} ORDER BY id",
        "subscriptions": t"SELECT * FROM subscriptions WHERE user_id = {user_id} ORDER BY id",
        "name_searches": t"SELECT * FROM suggestion_requests WHERE user_id = {user_id} ORDER BY id",
        "billed_searches": t"SELECT * FROM spending WHERE user_id = {user_id} ORDER BY id",
        "requested_checks": t"""
            SELECT fetches.id, domain, joined_at FROM followers
            JOIN fetches ON fetches.id = followers.fetch_id
            WHERE user_id = {user_id} ORDER BY fetches.id
        """,
    }


def read_own_data(engine: Engine, user_id: int) -> Mapping[str, Any]:
    """Return the user's rows as JSON objects, by section of the export."""
    rows_by_section: dict[str, Any] = {}
    with translate_db_errors(), engine.connect() as connection:
        for section, query in section_queries(user_id).items():
            as_json = t"""
                SELECT to_jsonb(found) - CAST({list(SECRET_COLUMNS)} AS text[]) FROM ({query}) found
            """
            rows_by_section[section] = list(run_sql(connection, as_json).scalars())
    return rows_by_section
