"""Index the words of stored ads as search and brand alerts now compare them."""

import json

import sqlalchemy as sa
from alembic import op

from ppcfetch.brand_alerts.suspects import searches_for
from ppcfetch.text.comparing.index import build_tsvector

revision = "0032"
down_revision = "0031"

_BATCH = 2_000

_TEXTS = sa.text(f"""
SELECT domain, advertiser_id, creative_id,
    ARRAY[headline, description, business, display_url, call_to_action] || sitelinks || picture_text
        AS texts
FROM ad_content
WHERE (domain, advertiser_id, creative_id) > (:domain, :advertiser_id, :creative_id)
ORDER BY domain, advertiser_id, creative_id LIMIT {_BATCH}
""")  # noqa: S608 -- our own number

_INDEX = sa.text("""
UPDATE ad_content held SET search = CAST(new.search AS tsvector)
FROM json_to_recordset(CAST(:rows AS json))
    AS new (domain text, advertiser_id text, creative_id text, search text)
WHERE (held.domain, held.advertiser_id, held.creative_id)
    = (new.domain, new.advertiser_id, new.creative_id)
""")

# With numbers that put them behind every ad that is read later: those must not wait, and a quiet
# entry that came first would take the news away from them.
_COMPARE_AGAIN = sa.text("""
INSERT INTO brand_queue (id, domain, advertiser_id, creative_id, is_quiet)
SELECT 4000000000000000000 + row_number() OVER (), domain, advertiser_id, creative_id, true
FROM ad_content WHERE length(search) > 0 AND EXISTS (SELECT FROM brand_alerts)
""")

_ALERTS = sa.text("SELECT id, words FROM brand_alerts")
_SEARCHES = sa.text("UPDATE brand_alerts SET searches = :searches WHERE id = :id")


def upgrade() -> None:
    connection = op.get_bind()
    after = {"domain": "", "advertiser_id": "", "creative_id": ""}
    while rows := connection.execute(_TEXTS, after).mappings().all():
        indexed = [
            {**{name: row[name] for name in after}, "search": build_tsvector(*row["texts"])}
            for row in rows
            if any(row["texts"])
        ]
        connection.execute(_INDEX, {"rows": json.dumps(indexed)})
        after = {name: rows[-1][name] for name in after}
    connection.execute(_COMPARE_AGAIN)
    for alert in connection.execute(_ALERTS).all():
        connection.execute(_SEARCHES, {"id": alert.id, "searches": searches_for(alert.words)})
