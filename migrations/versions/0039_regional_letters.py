"""Index ads with countries, and renew what was stored by older rules for letters and names."""

import json

import sqlalchemy as sa
from alembic import op

from ppcfetch.text.comparing.index import build_tsvector

revision = "0039"
down_revision = "0038"

_BATCH = 2_000

# Every search reads the whole pending list of the word index, once for each spelling that it tries.
_INDEXES = """
CREATE INDEX ad_content_with_countries ON ad_content (domain) INCLUDE (countries)
    WHERE countries IS NOT NULL;
ALTER INDEX ad_content_by_word SET (gin_pending_list_limit = 256);
"""

# The name of an advertiser now counts later. A summary without this time is computed again.
_OUTDATE_SUMMARIES = (
    "UPDATE domain_summaries SET attempted_at = NULL WHERE own OR namesakes <> '{}'"
)

# Only ads with a letter or digit that may be a regional form, so that few rows are rewritten.
_TEXTS = sa.text(r"""
SELECT domain, advertiser_id, creative_id, texts
FROM ad_content, LATERAL (
    SELECT ARRAY[headline, description, business, display_url, call_to_action]
        || sitelinks || picture_text AS texts
) said
WHERE (domain, advertiser_id, creative_id) > (:domain, :advertiser_id, :creative_id)
    AND CAST(search AS text) ~ '[\u00F0\u01DD\u0600-\u1CFF]'
ORDER BY domain, advertiser_id, creative_id LIMIT :count
""")

# The numbers put these ads behind all that are read later, whose news a quiet entry would take.
_INDEX = sa.text("""
WITH changed AS (
    UPDATE ad_content held SET search = CAST(new.search AS tsvector)
    FROM json_to_recordset(CAST(:rows AS json))
        AS new (domain text, advertiser_id text, creative_id text, search text)
    WHERE (held.domain, held.advertiser_id, held.creative_id)
        = (new.domain, new.advertiser_id, new.creative_id)
        AND held.search <> CAST(new.search AS tsvector)
    RETURNING held.domain, held.advertiser_id, held.creative_id
)
INSERT INTO brand_queue (id, domain, advertiser_id, creative_id, is_quiet)
SELECT greatest(4000000000000000000, (SELECT max(id) FROM brand_queue)) + row_number() OVER (),
    *, true
FROM changed WHERE EXISTS (SELECT FROM brand_alerts)
""")


def upgrade() -> None:
    connection = op.get_bind()
    connection.exec_driver_sql(_INDEXES)
    connection.exec_driver_sql(_OUTDATE_SUMMARIES)
    after = {"domain": "", "advertiser_id": "", "creative_id": ""}
    while rows := connection.execute(_TEXTS, {**after, "count": _BATCH}).mappings().all():
        indexed = [
            {**{name: row[name] for name in after}, "search": build_tsvector(*row["texts"])}
            for row in rows
        ]
        connection.execute(_INDEX, {"rows": json.dumps(indexed)})
        after = {name: rows[-1][name] for name in after}
