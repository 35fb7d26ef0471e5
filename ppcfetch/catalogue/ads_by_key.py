"""Read a few ads whose keys are known."""

from collections.abc import Collection, Mapping

from sqlalchemy import Connection, text

from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.views import StoredAd

_ADS = text(f"""
SELECT kept.*, advertisers.name, {CONTENT}
FROM unnest(CAST(:domains AS text[]), CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS asked (domain, advertiser_id, creative_id)
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = asked.domain AND advertiser_id = asked.advertiser_id
        AND creative_id = asked.creative_id
    OFFSET 0
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
""")  # noqa: S608 -- our own names

_Key = tuple[str, str, str]


def read_ads_by_key(connection: Connection, keys: Collection[_Key]) -> Mapping[_Key, StoredAd]:
    """Return the stored ads among some, each given by domain, advertiser and creative."""
    if not keys:
        return {}
    domains, advertisers, creatives = map(list, zip(*keys, strict=True))
    values = {"domains": domains, "advertisers": advertisers, "creatives": creatives}
    rows = connection.execute(_ADS, values)
    return {(row.domain, row.advertiser_id, row.creative_id): stored_ad(row) for row in rows}
