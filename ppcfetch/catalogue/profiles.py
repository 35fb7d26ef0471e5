"""Read advertisers' profiles, such as legal name and country, as saved from Google's archive."""

from collections.abc import Collection, Mapping

from sqlalchemy import Connection

from ppcfetch.archive.ad import Advertiser
from ppcfetch.infrastructure.database.sql import run_sql


def read_profiles(connection: Connection, ids: Collection[str]) -> Mapping[str, Advertiser]:
    """Return the profiles by advertiser ID, omitting unknown IDs."""
    if not ids:
        return {}
    query = t"""
        SELECT advertiser_id, name, country, legal_name,
            verified AS is_verified, political AS is_political
        FROM advertisers
        WHERE advertiser_id = ANY(CAST({list(ids)} AS text[]))
    """
    rows = run_sql(connection, query, plan_once=True).mappings()
    return {row["advertiser_id"]: Advertiser(**row) for row in rows}
