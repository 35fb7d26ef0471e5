"""The pictures that are never pruned: of advertisers marked "somebody else", saved ads and links.

A verdict keeps them for as long as it stands, also after its author's account is disabled or
deleted. Anybody may have an account, so only an operator's verdicts keep any number.
The mark on a look-alike domain keeps those of its advertisers, for as long as its alert exists.
A saved ad keeps its pictures while it is in its list, within what its author's verdicts leave over.
A secret link to a report keeps its pictures until it ends, within what is left after that.

These pictures come on top of the limit, or they could push out each new one before it is read.
"""

from dataclasses import dataclass
from enum import StrEnum

from sqlalchemy import Connection, text

from ppcfetch.tracking.brands.findings import MARKED_PAYERS
from ppcfetch.tracking.lists.people import LIST_OWNERS
from ppcfetch.verdicts.store import MARKED_OTHER

MAX_KEPT = 10_000
"""For one account: the oldest pictures of the advertisers it marked first, then its saved ads,
then its links."""
_MARKED = f"{MARKED_OTHER} UNION ALL {MARKED_PAYERS}"

# The ads that a deleted account has saved count for the owner of their list.
_SAVED = f"""
SELECT coalesce(saved_ads.user_id, owners.user_id) AS set_by, saved_at, domain, advertiser_id,
    creative_id
FROM saved_ads JOIN ({LIST_OWNERS}) owners USING (list_id)
"""

_LINKED = "SELECT DISTINCT user_id AS set_by, advertiser_id, picture FROM report_pictures"


def _pinned(marks: str) -> str:
    """Return a query of some people's pictures, and whether each is within the limit."""
    return f"""
    WITH marks AS (
        SELECT set_by, advertiser_id, min(set_at) AS set_at, bool_or(by_operator) AS by_operator
        FROM ({_MARKED}) marked WHERE {marks} GROUP BY set_by, advertiser_id
    ), shown AS (
        SELECT advertiser_id, picture FROM domain_advertisers held
        CROSS JOIN LATERAL (
            SELECT picture FROM ad_content
            WHERE domain = held.domain AND advertiser_id = held.advertiser_id
                AND picture IS NOT NULL
            OFFSET 0
        ) own
        WHERE advertiser_id IN (SELECT advertiser_id FROM marks)
        UNION SELECT advertiser_id, picture FROM earlier_pictures
        WHERE advertiser_id IN (SELECT advertiser_id FROM marks)
    ), claimed AS (
        SELECT set_by, by_operator, set_at, advertiser_id, NULL AS saved_id, picture
        FROM marks JOIN shown USING (advertiser_id)
        UNION ALL
        SELECT set_by, false, saved_at, advertiser_id, creative_id, picture FROM ({_SAVED}) saved
        CROSS JOIN LATERAL (
            SELECT picture FROM ad_content
            WHERE domain = saved.domain AND advertiser_id = saved.advertiser_id
                AND creative_id = saved.creative_id
            UNION SELECT picture FROM earlier_pictures
            WHERE advertiser_id = saved.advertiser_id AND creative_id = saved.creative_id
        ) own
        WHERE {marks}
        UNION ALL
        SELECT set_by, false, 'infinity', advertiser_id, '', picture FROM ({_LINKED}) linked
        WHERE {marks}
    )
    SELECT set_by, by_operator, advertiser_id, saved_id, picture, by_operator OR row_number() OVER (
        PARTITION BY set_by, by_operator
        ORDER BY saved_id IS NOT NULL, set_at, advertiser_id, stored_at, picture
    ) <= {MAX_KEPT} AS is_kept
    FROM claimed JOIN pictures ON hash = picture
    """


KEPT_PICTURES = f"SELECT DISTINCT advertiser_id, picture FROM ({_pinned('true')}) one WHERE is_kept"
"""Under every target, including pictures that an ad has since replaced."""

_KEEPS = text(f"""
SELECT NOT bool_or(by_operator) AND EXISTS (
    SELECT FROM ({_pinned("set_by = :user")}) pinned
    WHERE advertiser_id = :advertiser AND saved_id IS NULL AND NOT is_kept
) AS is_over_limit
FROM ({_MARKED}) marked WHERE advertiser_id = :advertiser AND (set_by = :user OR by_operator)
HAVING count(*) > 0
""")

_IS_OVER_LIMIT = text(f"""
SELECT bool_or(NOT is_kept) FROM ({_pinned("set_by = :user")}) pinned
WHERE advertiser_id = :advertiser AND saved_id = :creative
""")

_USE = text(f"""
SELECT CAST(sum(sum(bytes)) OVER () AS bigint) AS bytes, advertiser_id FROM (
    SELECT min(advertiser_id) AS advertiser_id, min(octet_length(body)) AS bytes
    FROM ({KEPT_PICTURES}) kept JOIN pictures ON hash = picture GROUP BY hash
) sized
GROUP BY advertiser_id ORDER BY sum(bytes) DESC LIMIT 1
""")

_MARKED_FOR = text(f"""
SELECT min(domain) FROM ({_MARKED}) marked WHERE advertiser_id = :advertiser
""")


class Keeping(StrEnum):
    """What a person can rely on for the pictures of an advertiser."""

    UNMARKED = "unmarked"
    KEPT = "kept"
    OVER_LIMIT = "over limit"


@dataclass(frozen=True, slots=True)
class KeptSpace:
    """How much space these pictures take."""

    bytes: int
    largest: str
    """The advertiser that takes the most."""


def read_kept_space(connection: Connection) -> KeptSpace | None:
    """Return the space of kept pictures, None without any."""
    row = connection.execute(_USE).one_or_none()
    return None if row is None else KeptSpace(*row)


def read_keeping(connection: Connection, advertiser_id: str, user_id: int) -> Keeping:
    """Return whether a person's own verdict or an operator's keeps an advertiser's pictures."""
    row = connection.execute(_KEEPS, {"advertiser": advertiser_id, "user": user_id}).first()
    if row is None:
        return Keeping.UNMARKED
    return Keeping.OVER_LIMIT if row.is_over_limit else Keeping.KEPT


def is_over_limit(
    connection: Connection, advertiser_id: str, creative_id: str, user_id: int
) -> bool:
    """Return whether an ad that a person has saved has a picture beyond their `MAX_KEPT`."""
    values = {"advertiser": advertiser_id, "creative": creative_id, "user": user_id}
    return bool(connection.scalar(_IS_OVER_LIMIT, values))


def marked_for(connection: Connection, advertiser_id: str) -> str | None:
    """Return a domain for which an advertiser is marked "somebody else", if there is one."""
    domain: str | None = connection.scalar(_MARKED_FOR, {"advertiser": advertiser_id})
    return domain
