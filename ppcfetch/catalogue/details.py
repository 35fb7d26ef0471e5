"""Read the details that were saved from ads' own pages in Google's ad archive, for the API."""

from collections.abc import Mapping, Sequence

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import Ad
from ppcfetch.archive.details import AdDetails

_SELECT_DETAILS = text("""
SELECT creative_id, details
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS wanted (advertiser_id, creative_id)
JOIN ad_details USING (advertiser_id, creative_id)
""")


def read_ad_details(connection: Connection, ads: Sequence[Ad]) -> Mapping[str, AdDetails]:
    """Return the ads' details by creative ID, omitting ads whose details are not stored."""
    keys = {
        "advertisers": [ad.advertiser_id for ad in ads],
        "creatives": [ad.creative_id for ad in ads],
    }
    rows = connection.execute(_SELECT_DETAILS, keys)
    return {row.creative_id: AdDetails.from_json(row.details) for row in rows}
