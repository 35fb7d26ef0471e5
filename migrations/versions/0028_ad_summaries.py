"""Stored details of ads get the summary that exports read."""

import json

import sqlalchemy as sa
from alembic import op

from ppcfetch.archive.details import AdDetails

revision = "0028"
down_revision = "0027"

_BATCH = sa.text("""
SELECT advertiser_id, creative_id, details FROM ad_details
WHERE (advertiser_id, creative_id) > (:advertiser, :creative)
ORDER BY advertiser_id, creative_id LIMIT 1000
""")
_ADD = sa.text("""
UPDATE ad_details SET summary = :summary
WHERE advertiser_id = :advertiser AND creative_id = :creative
""")


def upgrade() -> None:
    op.execute("ALTER TABLE ad_details ADD COLUMN summary jsonb")
    op.execute("COMMENT ON COLUMN ad_details.summary IS 'what exports give of the details'")
    connection = op.get_bind()
    last = {"advertiser": "", "creative": ""}
    while rows := connection.execute(_BATCH, last).all():
        values = [
            {
                "advertiser": advertiser,
                "creative": creative,
                "summary": json.dumps(AdDetails.from_json(details).summary.to_json()),
            }
            for advertiser, creative, details in rows
        ]
        connection.execute(_ADD, values)
        last = values[-1]
