"""What the archive's own pages say about some ads, as far as they were read."""

from collections.abc import Mapping, Sequence

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import Ad
from ppcfetch.archive.details import AdDetails

_DETAILS = text("""
SELECT creative_id, details
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS wanted (advertiser_id, creative_id)
JOIN ad_details USING (advertiser_id, creative_id)
""")


def read_ad_details(connection: Connection, ads: Sequence[Ad]) -> Mapping[str, AdDetails]:
    """Return the stored details of these ads, by their IDs."""
    keys = {
        "advertisers": [ad.advertiser_id for ad in ads],
        "creatives": [ad.creative_id for ad in ads],
    }
    rows = connection.execute(_DETAILS, keys)
    return {row.creative_id: AdDetails.from_json(row.details) for row in rows}
