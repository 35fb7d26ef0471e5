"""Store an advertiser's profile: what the archive says about the account itself."""

from dataclasses import asdict

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import Advertiser

_UPSERT_PROFILE = text("""
INSERT INTO advertisers AS stored
    (advertiser_id, name, legal_name, country, verified, political, profile_at)
VALUES (:advertiser_id, :name, :legal_name, :country, :is_verified, :is_political, now())
ON CONFLICT (advertiser_id) DO UPDATE SET
    name = coalesce(excluded.name, stored.name),
    legal_name = coalesce(excluded.legal_name, stored.legal_name),
    country = coalesce(excluded.country, stored.country),
    verified = coalesce(excluded.verified, stored.verified),
    political = excluded.political OR excluded.verified IS NULL AND stored.political,
    profile_at = excluded.profile_at
""")


def store_profile(connection: Connection, advertiser: Advertiser) -> None:
    """Store a profile, keeping the stored names and country if the archive has omitted them.

    A source that omits `is_verified` does not report `is_political` either, so that is kept too.
    """
    connection.execute(_UPSERT_PROFILE, asdict(advertiser))
