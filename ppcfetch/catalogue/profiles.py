"""What the archive says about advertisers' accounts, as far as it was asked."""

from collections.abc import Collection, Mapping

from sqlalchemy import Connection

from ppcfetch.archive.ad import Advertiser
from ppcfetch.infrastructure.database.reading import planned_once

_PROFILES = planned_once("""
SELECT advertiser_id, name, country, legal_name, verified AS is_verified, political AS is_political
FROM advertisers WHERE advertiser_id = ANY(CAST(:ids AS text[]))
""")


def read_profiles(connection: Connection, ids: Collection[str]) -> Mapping[str, Advertiser]:
    """Return the known advertisers among these, by ID."""
    rows = connection.execute(_PROFILES, {"ids": list(ids)}).mappings() if ids else ()
    return {row["advertiser_id"]: Advertiser(**row) for row in rows}
