"""Read advertisers' profiles, such as legal name and country, as saved from Google's archive."""

from collections.abc import Collection, Mapping

from sqlalchemy import Connection

from ppcfetch.archive.ad import Advertiser
from ppcfetch.infrastructure.database.cached_plans import planned_once

_SELECT_PROFILES = planned_once("""
SELECT advertiser_id, name, country, legal_name, verified AS is_verified, political AS is_political
FROM advertisers WHERE advertiser_id = ANY(CAST(:ids AS text[]))
""")


def read_profiles(connection: Connection, ids: Collection[str]) -> Mapping[str, Advertiser]:
    """Return the profiles by advertiser ID, omitting unknown IDs."""
    rows = connection.execute(_SELECT_PROFILES, {"ids": list(ids)}).mappings() if ids else ()
    return {row["advertiser_id"]: Advertiser(**row) for row in rows}
