"""Find older ads with the same wording (text) as a new ad, so that repeats are recognised.

A shop starts an ad "Save 20% on tents" today, but ran the same text last spring under another ID.
The domain's page should not present that text as new.

The column `wording` has an ad's normalised headline and description, with numbers masked. An index
on it keeps the cost from growing with a domain's history.
"""

import re
from collections.abc import Iterable, Sequence
from datetime import datetime
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, STORED_AD_COLUMNS, stored_ad
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import wordings
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.text.folding import wording_key

MAX_SIMILAR_ADS = 10
"""If no older ad has exactly the same headline, up to this many similar ads are returned."""

# The index `ad_content_by_wording` has this many digits of the headline, and this many characters
# of the wording. A query can use the index only if it repeats its expressions exactly.
_INDEXED_DIGITS = 40
_INDEXED_CHARACTERS = 100
_HIGHEST_CODE_POINT = 0x10FFFF
_NON_DIGITS_PATTERN = re.compile("[^0-9]+")


def _read_older_ads(
    connection: Connection, ads: Sequence[StoredAd], before: datetime
) -> Sequence[StoredAd]:
    """Return, for each ad, a few ads of its domain that began `before` and may have its wording.

    The caller must drop those whose text only begins alike.
    """
    if not ads:
        return ()
    # The ads are sent as one array per column, which `unnest` turns back into rows.
    domains = [stored.domain.name for stored in ads]
    contents = [stored.content for stored in ads]
    headlines = [content.words.headline for content in contents]
    keys = [wording_key(content.words.headline, None) or content.wording for content in contents]
    digits = [_NON_DIGITS_PATTERN.sub("", text or "")[:_INDEXED_DIGITS] for text in headlines]
    # For each ad: one older ad with the same headline, or else the candidates closest in length.
    # The imported fragments expect the ads under the name `selected`.
    statement = t"""
        SELECT {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS}
        FROM unnest(
            CAST({domains} AS text[]),
            CAST({headlines} AS text[]),
            CAST({keys} AS text[]),
            CAST({digits} AS text[])
        ) AS wanted (domain, headline, key, digits)
        CROSS JOIN LATERAL (
            WITH same_headline AS MATERIALIZED (
                {_candidates_sql(t"candidate.headline = wanted.headline", before)}
                LIMIT 1
            )
            SELECT * FROM same_headline
            UNION ALL (
                {_candidates_sql(t"NOT EXISTS (SELECT FROM same_headline)", before)}
                ORDER BY abs(
                    coalesce(length(candidate.headline), 0) - coalesce(length(wanted.headline), 0)
                )
                LIMIT {MAX_SIMILAR_ADS:literal}
            )
        ) selected
        LEFT JOIN advertisers ON advertisers.advertiser_id = selected.advertiser_id
        {JOIN_CONTENT_SQL}
    """
    return [stored_ad(row) for row in run_sql(connection, statement, plan_once=True)]


def _candidates_sql(condition: Template, before: datetime) -> Template:
    """Return a subquery for the older ads that may have the wording of the row `wanted`.

    `wanted.key` is the normalised headline of the new ad, or its wording if it has no headline.
    """
    key_start = t"left(wanted.key, {_INDEXED_CHARACTERS:literal})"
    return t"""
        SELECT older.*
        FROM ad_content candidate
        CROSS JOIN LATERAL (
            SELECT * FROM ads
            WHERE domain = wanted.domain AND advertiser_id = candidate.advertiser_id
                AND creative_id = candidate.creative_id
            OFFSET 0  -- Forces one index look-up per candidate.
        ) older
        WHERE candidate.domain = wanted.domain AND candidate.wording IS NOT NULL
            -- The digits of the headlines must match, so that "Save 20" differs from "Save 30".
            AND left(
                regexp_replace(coalesce(candidate.headline, ''), '[^0-9]+', '', 'g'),
                {_INDEXED_DIGITS:literal}
            ) = wanted.digits
            -- The wording must begin with the key. Unlike LIKE, this range can use the index.
            AND left(candidate.wording, {_INDEXED_CHARACTERS:literal})
                BETWEEN {key_start} AND {key_start} || chr({_HIGHEST_CODE_POINT:literal})
            -- An ad without a description has only its headline, which must then be the same.
            AND (
                candidate.description IS NOT NULL
                OR candidate.wording = wanted.key
                OR candidate.headline = wanted.headline
            )
            -- The ad must be older. IS NOT TRUE also accepts an unknown start.
            AND (older.first_shown >= {before}) IS NOT TRUE
            AND {condition}
    """


def read_repeats(
    connection: Connection, ads: Iterable[StoredAd], before: datetime
) -> frozenset[str]:
    """Return the IDs of the ads whose wording predates `before`, and of their older matches."""
    groups = wordings(ads)
    older = _read_older_ads(connection, [group.ads[0] for group in groups], before)

    # Group the ads again, now with the older ones. An older ad that only begins alike forms a
    # group of its own. A group that has an old or undated ad is a repeat.
    grouped_ads = [stored for group in groups for stored in group.ads]
    repeat_ids: set[str] = set()
    for group in wordings([*grouped_ads, *older]):
        if group.first_shown is None or group.first_shown < before:
            repeat_ids.update(group.ids)
    return frozenset(repeat_ids)
