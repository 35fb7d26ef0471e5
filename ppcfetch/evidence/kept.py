"""Decide which ad pictures are *kept*, that is, exempt from pruning when storage is full.

A user pins pictures in three ways. The pins fill a quota of `MAX_KEPT_PICTURES` in this order:

1. *Marking* an advertiser as "somebody else" (not a domain's owner or partner) pins all its
   pictures, even after the user is disabled or deleted. Marking a look-alike domain pins the
   pictures of its advertisers, for as long as the brand alert that found it exists.
2. Saving an ad pins its pictures while the ad stays in its list.
3. Sharing a report by secret link pins its pictures until the link ends.

The quota exists because anybody may register. Only an operator's mark on an advertiser is exempt.
Kept pictures do not count towards the storage limit; otherwise they could evict every new picture
before its text is read.
"""

from dataclasses import dataclass
from enum import StrEnum
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.brand_alerts.findings import LOOK_ALIKE_ADVERTISERS_SQL
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.user_data import LIST_OWNERS
from ppcfetch.verdicts.store import MARKED_OTHER

MAX_KEPT_PICTURES = 10_000
MARKS_SQL = t"{MARKED_OTHER} UNION ALL {LOOK_ALIKE_ADVERTISERS_SQL}"
"""Selects each mark on an advertiser, given directly or through a look-alike domain."""

# Ads saved by a deleted user count towards the quota of the list's owner.
_SAVED_ADS_SQL = t"""
SELECT coalesce(saved_ads.user_id, owners.user_id) AS set_by, saved_at, domain, advertiser_id,
    creative_id
FROM saved_ads JOIN ({LIST_OWNERS}) owners USING (list_id)
"""

_REPORT_PICTURES_SQL = t"""
SELECT DISTINCT user_id AS set_by, advertiser_id, picture FROM report_pictures
"""


def _pins_sql(user_filter: Template) -> Template:
    """Return a query with a row per pin of a picture; `is_kept` says whether it fits the quota.

    `user_filter` is a SQL condition on `set_by`, the ID of the user who pinned the picture.
    """
    marked_advertisers = t"""
        SELECT set_by, advertiser_id, min(set_at) AS set_at, bool_or(by_operator) AS by_operator
        FROM ({MARKS_SQL}) marked
        WHERE {user_filter}
        GROUP BY set_by, advertiser_id
    """
    # The current and the replaced pictures of those advertisers, which the query calls `marks`.
    marked_pictures = t"""
        SELECT advertiser_id, picture
        FROM domain_advertisers
        CROSS JOIN LATERAL (
            SELECT picture FROM ad_content
            WHERE domain = domain_advertisers.domain
                AND advertiser_id = domain_advertisers.advertiser_id
                AND picture IS NOT NULL
            OFFSET 0  -- Forces a lookup per advertiser and domain.
        ) current_pictures
        WHERE advertiser_id IN (SELECT advertiser_id FROM marks)
        UNION
        SELECT advertiser_id, picture FROM earlier_pictures
        WHERE advertiser_id IN (SELECT advertiser_id FROM marks)
    """
    pins_by_marks = t"""
        SELECT set_by, by_operator, set_at, advertiser_id, picture,
            true AS is_by_mark, NULL AS saved_ad_id
        FROM marks JOIN marked_pictures USING (advertiser_id)
    """
    pins_by_saved_ads = t"""
        SELECT set_by, false AS by_operator, saved_at AS set_at, advertiser_id, picture,
            false AS is_by_mark, creative_id AS saved_ad_id
        FROM ({_SAVED_ADS_SQL}) saved
        CROSS JOIN LATERAL (
            SELECT picture FROM ad_content
            WHERE domain = saved.domain AND advertiser_id = saved.advertiser_id
                AND creative_id = saved.creative_id
            UNION
            SELECT picture FROM earlier_pictures
            WHERE advertiser_id = saved.advertiser_id AND creative_id = saved.creative_id
        ) ad_pictures
        WHERE {user_filter}
    """
    # Pins fill the quota in order of `set_at`, so 'infinity' puts report links after saved ads.
    pins_by_report_links = t"""
        SELECT set_by, false AS by_operator, 'infinity' AS set_at, advertiser_id, picture,
            false AS is_by_mark, NULL AS saved_ad_id
        FROM ({_REPORT_PICTURES_SQL}) linked
        WHERE {user_filter}
    """
    return t"""
        WITH marks AS ({marked_advertisers}),
            marked_pictures AS ({marked_pictures}),
            pins AS ({pins_by_marks} UNION ALL {pins_by_saved_ads} UNION ALL {pins_by_report_links})
        SELECT set_by, by_operator, advertiser_id, is_by_mark, saved_ad_id, picture,
            (by_operator OR row_number() OVER quota_order <= {MAX_KEPT_PICTURES:literal}) AS is_kept
        FROM pins JOIN pictures ON pictures.hash = pins.picture
        WINDOW quota_order AS (
            PARTITION BY set_by, by_operator
            -- Marks come first, then the earliest pin, then the oldest picture.
            ORDER BY is_by_mark DESC, set_at, advertiser_id, stored_at, picture
        )
    """


KEPT_PICTURES = (
    t"SELECT DISTINCT advertiser_id, picture FROM ({_pins_sql(t'true')}) pinned WHERE is_kept"
)
"""A query of all kept pictures, under any domain, including those that an ad has replaced."""


class PictureRetention(StrEnum):
    """Whether a user can rely on an advertiser's pictures being kept."""

    UNMARKED = "unmarked"
    KEPT = "kept"
    OVER_LIMIT = "over limit"


@dataclass(frozen=True, slots=True)
class KeptSpace:
    """The storage used by kept pictures."""

    bytes: int
    largest: str
    """The ID of the advertiser whose pictures use the most space."""


def read_kept_space(connection: Connection) -> KeptSpace | None:
    """Return the storage used by kept pictures, or None if there are none."""
    space_query = t"""
        SELECT advertiser_id,
            -- The inner sum is the space of one advertiser. The outer sum adds up all of them.
            CAST(sum(sum(bytes)) OVER () AS bigint) AS total_bytes
        FROM (
            -- One row per picture. If advertisers share it, it counts for only one of them.
            SELECT min(advertiser_id) AS advertiser_id, min(octet_length(body)) AS bytes
            FROM ({KEPT_PICTURES}) kept JOIN pictures ON pictures.hash = kept.picture
            GROUP BY pictures.hash
        ) picture_sizes
        GROUP BY advertiser_id
        ORDER BY sum(bytes) DESC
        LIMIT 1
    """
    largest = run_sql(connection, space_query).one_or_none()
    if largest is None:
        return None
    return KeptSpace(bytes=largest.total_bytes, largest=largest.advertiser_id)


def read_picture_retention(
    connection: Connection, advertiser_id: str, user_id: int
) -> PictureRetention:
    """Return whether the user's or an operator's mark protects an advertiser's pictures."""
    exceeds_quota = t"""EXISTS (
        SELECT FROM ({_pins_sql(t"set_by = {user_id}")}) pinned
        WHERE advertiser_id = {advertiser_id} AND is_by_mark AND NOT is_kept
    )"""
    marks_query = t"""
        SELECT NOT bool_or(by_operator) AND {exceeds_quota} AS is_over_limit
        FROM ({MARKS_SQL}) marked
        WHERE advertiser_id = {advertiser_id} AND (set_by = {user_id} OR by_operator)
        HAVING count(*) > 0  -- Without a mark, there is no row.
    """
    marks = run_sql(connection, marks_query).first()
    if marks is None:
        return PictureRetention.UNMARKED
    if marks.is_over_limit:
        return PictureRetention.OVER_LIMIT
    return PictureRetention.KEPT


def is_over_limit(
    connection: Connection, advertiser_id: str, creative_id: str, user_id: int
) -> bool:
    """Return whether a picture of the user's saved ad falls outside the user's quota."""
    query = t"""
        SELECT bool_or(NOT is_kept) FROM ({_pins_sql(t"set_by = {user_id}")}) pinned
        WHERE advertiser_id = {advertiser_id} AND saved_ad_id = {creative_id}
    """
    return bool(run_sql(connection, query).scalar())


def read_marked_domain(connection: Connection, advertiser_id: str) -> str | None:
    """Return a domain for which an advertiser is marked "somebody else", if there is one."""
    query = t"SELECT min(domain) FROM ({MARKS_SQL}) marked WHERE advertiser_id = {advertiser_id}"
    domain: str | None = run_sql(connection, query).scalar()
    return domain
