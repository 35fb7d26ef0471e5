"""The page of one check: how it went, and the ads that were new or changed in it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection, TextClause, text

from ppcfetch.archive.ad_codes import FORMATS
from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.progress import FETCH
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day, first_new_day, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.fetching.refresh.fetch import Fetch
from ppcfetch.fetching.refresh.postgres.fetches import fetch_of

LOOKED_AT = 5_000
"""Of each format, the newest ads among which those of the check are looked for."""
MOST = 300
AHEAD = timedelta(days=1)
"""The archive's days may begin before ours."""

# The first complete check of a domain has none before it, so nothing is new in it.
_BEFORE = text("""
SELECT finished_at FROM complete_checks
WHERE domain = :domain AND id < :id ORDER BY id DESC LIMIT 1
""")

_ADS = """
SELECT kept.*, advertisers.name, {content}
FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT shown_then.*, count(*) OVER () AS counted FROM (
        SELECT * FROM ads
        WHERE format = wanted.format AND domain = :domain
            AND {shown} >= :start AND {shown} <= :until
        ORDER BY {shown} DESC NULLS LAST, advertiser_id, creative_id LIMIT :looked_at
    ) shown_then
    WHERE {column} = :id LIMIT :count
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{with_content}
ORDER BY kept.{shown} DESC, kept.advertiser_id, kept.creative_id
"""


_WITH = {"content": CONTENT, "with_content": WITH_CONTENT}
_NEW = text(_ADS.format(column="first_fetch_id", shown="first_shown", **_WITH))
_CHANGED = text(_ADS.format(column="changed_fetch_id", shown="last_shown", **_WITH))


@dataclass(frozen=True, slots=True)
class Found:
    """Ads of a check."""

    ads: Sequence[StoredAd] = ()
    """At most a few hundred of them."""
    count: int = 0


@dataclass(frozen=True, slots=True)
class CheckPage:
    """One check of a domain."""

    fetch: Fetch
    before: datetime | None
    """End of the last complete check before it; None if there is nothing to compare with."""
    new: Found = Found()
    """Ads that it was the first to find, the newest first."""
    changed: Found = Found()
    """Ads that it was the last to find changed."""


def read_check(connection: Connection, domain: DomainName, fetch_id: int) -> CheckPage:
    """Return a check with what was new in it. Raises: NotFound."""
    row = connection.execute(FETCH, {"id": fetch_id}).one_or_none()
    if row is None or row.domain != domain.name:
        raise NotFound(f"there is no check {fetch_id} of {domain}")
    fetch = fetch_of(row)
    asked = {"domain": domain.name, "id": fetch_id}
    before: datetime | None = connection.scalar(_BEFORE, asked)
    if before is None:
        return CheckPage(fetch, before)
    limits = {"formats": sorted(FORMATS), "looked_at": LOOKED_AT, "count": MOST}
    ended = fetch.finished_at or fetch.asked_at
    first_day = first_new_day(archive_day(ended), archive_day(before))
    that_time = {"start": start_of(first_day), "until": ended + AHEAD}
    always = {"start": "-infinity", "until": "infinity"}
    return CheckPage(
        fetch=fetch,
        before=before,
        new=_found(connection, _NEW, asked | limits | that_time),
        changed=_found(connection, _CHANGED, asked | limits | always),
    )


def _found(connection: Connection, statement: TextClause, values: Mapping[str, object]) -> Found:
    rows = connection.execute(statement, values).all()
    return Found(
        [stored_ad(row) for row in rows],
        sum({row.format: row.counted for row in rows}.values()),
    )
