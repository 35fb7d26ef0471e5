"""Store an advertiser's profile: what the archive says about the account itself."""

from sqlalchemy import Connection

from ppcfetch.archive.ad import Advertiser
from ppcfetch.infrastructure.database.sql import run_sql


def store_profile(connection: Connection, advertiser: Advertiser) -> None:
    """Store a profile, keeping the stored names and country if the archive has omitted them.

    A source that omits `is_verified` does not report `is_political` either, so that is kept too.
    """
    upsert_profile = t"""
        INSERT INTO advertisers AS stored
            (advertiser_id, name, legal_name, country, verified, political, profile_at)
        VALUES (
            {advertiser.advertiser_id}, {advertiser.name}, {advertiser.legal_name},
            {advertiser.country}, {advertiser.is_verified}, {advertiser.is_political}, now()
        )
        ON CONFLICT (advertiser_id) DO UPDATE SET
            name = coalesce(excluded.name, stored.name),
            legal_name = coalesce(excluded.legal_name, stored.legal_name),
            country = coalesce(excluded.country, stored.country),
            verified = coalesce(excluded.verified, stored.verified),
            political = excluded.political OR (excluded.verified IS NULL AND stored.political),
            profile_at = excluded.profile_at
    """
    run_sql(connection, upsert_profile)
