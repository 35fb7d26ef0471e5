"""The pictures that are never pruned: those of advertisers marked "somebody else".

A verdict counts for as long as it stands, also after its author's account is disabled or deleted:
colleagues still see it and rely on it.
"""

from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.following.verdicts import MARKED_OTHER

_MARKED = f"advertiser_id IN (SELECT advertiser_id FROM ({MARKED_OTHER}) marked)"

KEPT_PICTURES = f"""
SELECT advertiser_id, picture FROM domain_advertisers held
CROSS JOIN LATERAL (
    SELECT picture FROM ad_content
    WHERE domain = held.domain AND advertiser_id = held.advertiser_id AND picture IS NOT NULL
    OFFSET 0
) shown
WHERE {_MARKED}
UNION SELECT advertiser_id, picture FROM earlier_pictures WHERE {_MARKED}
"""
"""Under every target, including pictures that an ad has since replaced."""

_USE = text(f"""
SELECT CAST(sum(sum(bytes)) OVER () AS bigint) AS bytes, advertiser_id FROM (
    SELECT min(advertiser_id) AS advertiser_id, min(octet_length(body)) AS bytes
    FROM ({KEPT_PICTURES}) kept JOIN pictures ON hash = picture GROUP BY hash
) sized
GROUP BY advertiser_id ORDER BY sum(bytes) DESC LIMIT 1
""")

_MARKED_FOR = text(f"""
SELECT min(domain) FROM ({MARKED_OTHER}) marked WHERE advertiser_id = :advertiser
""")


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


def marked_for(connection: Connection, advertiser_id: str) -> str | None:
    """Return a domain for which an advertiser is marked "somebody else", if there is one."""
    domain: str | None = connection.scalar(_MARKED_FOR, {"advertiser": advertiser_id})
    return domain
