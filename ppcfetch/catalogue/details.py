"""Read the details that were saved from ads' own pages in Google's ad archive, for the API."""

from collections.abc import Mapping, Sequence

from sqlalchemy import Connection

from ppcfetch.archive.ad import Ad
from ppcfetch.archive.details import AdDetails
from ppcfetch.infrastructure.database.sql import run_sql


def read_ad_details(connection: Connection, ads: Sequence[Ad]) -> Mapping[str, AdDetails]:
    """Return the ads' details by creative ID, omitting ads whose details are not stored."""
    advertiser_ids = [ad.advertiser_id for ad in ads]
    creative_ids = [ad.creative_id for ad in ads]
    select_details = t"""
        SELECT creative_id, details
        FROM unnest(CAST({advertiser_ids} AS text[]), CAST({creative_ids} AS text[]))
            AS wanted (advertiser_id, creative_id)
        JOIN ad_details USING (advertiser_id, creative_id)
    """
    rows = run_sql(connection, select_details)
    return {row.creative_id: AdDetails.from_json(row.details) for row in rows}
