"""Find older ads with the same wording (text) as a new ad, so that repeats are recognised.

The domain's page and phrase tracking use this. The cost does not grow with a domain's history.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection

from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, STORED_AD_COLUMNS, stored_ad
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import wordings
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.text.folding import wording_key

MAX_SIMILAR_ADS = 10
"""If no older ad has exactly the same headline, up to this many similar ads are returned."""

# Selects the older ads that may have the same wording as `asked`, which is one `WordingQuery`.
# `wording` is an ad's normalised headline and description, numbers masked, and `asked.key` such a
# headline alone. The lengths 40 and 100 are those of the index `ad_content_by_wording`, whose
# expressions these must repeat exactly.
_CANDIDATES_SQL = t"""
SELECT old.* FROM ad_content worded
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = asked.domain AND advertiser_id = worded.advertiser_id
        AND creative_id = worded.creative_id
    OFFSET 0
) old
WHERE worded.domain = asked.domain AND worded.wording IS NOT NULL
    -- The digits of the headlines must match, so that "Save 20" differs from "Save 30".
    AND left(regexp_replace(coalesce(worded.headline, ''), '[^0-9]+', '', 'g'), 40) = asked.digits
    -- The wording must begin with the key. chr(1114111) is the highest character.
    AND left(worded.wording, 100) BETWEEN left(asked.key, 100)
        AND left(asked.key, 100) || chr(1114111)
    -- Without a description, the wording must be the whole key, or the headlines must be equal.
    AND (worded.description IS NOT NULL OR worded.wording = asked.key
        OR worded.headline = asked.headline)
    AND (old.first_fetch_id <= asked.known OR (old.first_shown >= asked.before) IS NOT true)
    AND (asked.after IS NULL OR old.last_shown > asked.after)
"""


_NON_DIGITS_PATTERN = re.compile("[^0-9]+")


@dataclass(frozen=True, slots=True)
class WordingQuery:
    """A search for older ads of the same domain with the wording of `ad`."""

    ad: StoredAd
    before: datetime
    """An ad counts as older if it was first shown before this time, or at an unknown time."""
    known: int = 0
    """An ad also counts as older if the check with this ID, or an earlier check, found it."""
    after: datetime | None = None
    """If set, only ads that were still shown after this time count."""


def read_older_ads(connection: Connection, queries: Collection[WordingQuery]) -> Sequence[StoredAd]:
    """Return a few older ads per query. Callers must drop those whose text only begins alike."""
    if not queries:
        return ()
    contents = [query.ad.content for query in queries]
    domains = [query.ad.domain.name for query in queries]
    headlines = [content.words.headline for content in contents]
    keys = [wording_key(content.words.headline, None) or content.wording for content in contents]
    digits = [_NON_DIGITS_PATTERN.sub("", headline or "")[:40] for headline in headlines]
    known = [query.known for query in queries]
    before = [query.before for query in queries]
    after = [query.after for query in queries]
    # For each query: one older ad with the same headline, or else the candidates closest in length.
    statement = t"""
        SELECT {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS}
        FROM unnest(
            CAST({domains} AS text[]), CAST({headlines} AS text[]), CAST({keys} AS text[]),
            CAST({digits} AS text[]), CAST({known} AS bigint[]), CAST({before} AS timestamptz[]),
            CAST({after} AS timestamptz[])
        ) AS asked (domain, headline, key, digits, known, before, after)
        CROSS JOIN LATERAL (
            WITH same AS MATERIALIZED (
                {_CANDIDATES_SQL} AND worded.headline = asked.headline LIMIT 1
            )
            SELECT * FROM same UNION ALL (
                {_CANDIDATES_SQL} AND NOT EXISTS (SELECT FROM same)
                ORDER BY
                    abs(coalesce(length(worded.headline), 0) - coalesce(length(asked.headline), 0))
                LIMIT {MAX_SIMILAR_ADS:literal}
            )
        ) kept
        LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
        {JOIN_CONTENT_SQL}
    """
    return [stored_ad(row) for row in run_sql(connection, statement, plan_once=True)]


def read_repeats(
    connection: Connection, ads: Iterable[StoredAd], before: datetime
) -> frozenset[str]:
    """Return the IDs of the ads whose wording predates `before`, and of their older matches."""
    groups = wordings(ads)
    older = read_older_ads(connection, [WordingQuery(group.ads[0], before) for group in groups])
    # Regroup with the older ads. A group whose first ad is old or undated is a repeat.
    grouped_ads = [stored for group in groups for stored in group.ads]
    repeat_ids: set[str] = set()
    for group in wordings([*grouped_ads, *older]):
        if group.first_shown is None or group.first_shown < before:
            repeat_ids.update(group.ids)
    return frozenset(repeat_ids)
