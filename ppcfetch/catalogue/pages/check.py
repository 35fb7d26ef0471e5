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
from ppcfetch.fetching.refresh.fetch import Fetch, FetchState
from ppcfetch.fetching.refresh.postgres.fetches import fetch_of

LOOKED_AT = 5_000
"""Of each format, the newest ads among which those of the check are looked for."""
MOST = 300
AHEAD = timedelta(days=1)
"""The archive's days may begin before ours."""

# The first complete check of a domain has none before it, so nothing is new in it.
_BEFORE = text("""
SELECT id, finished_at FROM complete_checks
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
    WHERE {column} BETWEEN :first_id AND :id LIMIT :count
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{with_content}
ORDER BY kept.{shown} DESC, kept.advertiser_id, kept.creative_id
"""


_WITH = {"content": CONTENT, "with_content": WITH_CONTENT}
_NEW = text(_ADS.format(column="first_fetch_id", shown="first_shown", **_WITH))
_CHANGED = text(_ADS.format(column="changed_fetch_id", shown="last_shown", **_WITH))

# One row for each format. It counts what `_NEW` lists, without reading the ads' content.
_COUNT_NEW = text("""
SELECT count(*) AS looked_at,
    count(*) FILTER (WHERE first_fetch_id BETWEEN :first_id AND :id) AS new_ads
FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT first_fetch_id FROM ads
    WHERE format = wanted.format AND domain = :domain
        AND first_shown >= :start AND first_shown <= :until
    ORDER BY first_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT :looked_at
) shown_then
GROUP BY wanted.format
""")

_COUNT_ADDED = text("""
SELECT sum(new) FROM fetches WHERE domain = :domain AND id BETWEEN :first_id AND :id
""")


@dataclass(frozen=True, slots=True)
class CheckOutcome:
    """How many ads are new in a check."""

    before: datetime | None = None
    """End of the last complete check before it; None if there is nothing to compare with."""
    new_ads: int = 0
    may_be_more: bool = False
    """Whether the count stopped at `LOOKED_AT` ads before it had met all that were added."""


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
    """Ads that are new since `before`, the newest first."""
    changed: Found = Found()
    """Ads that it was the last to find changed."""


def read_check(connection: Connection, domain: DomainName, fetch_id: int) -> CheckPage:
    """Return a check with what was new in it. Raises: NotFound."""
    row = connection.execute(FETCH, {"id": fetch_id}).one_or_none()
    if row is None or row.domain != domain.name:
        raise NotFound(f"there is no check {fetch_id} of {domain}")
    fetch = fetch_of(row)
    previous = connection.execute(_BEFORE, {"domain": domain.name, "id": fetch_id}).one_or_none()
    if previous is None:
        return CheckPage(fetch, None)
    new = _new_ads_parameters(fetch, previous.id, previous.finished_at) | {"count": MOST}
    changed = new | {"first_id": fetch.id, "start": "-infinity", "until": "infinity"}
    return CheckPage(
        fetch=fetch,
        before=previous.finished_at,
        new=_found(connection, _NEW, new),
        changed=_found(connection, _CHANGED, changed),
    )


def read_outcome(connection: Connection, fetch: Fetch) -> CheckOutcome:
    """Count the ads that the page of a check lists as new."""
    check = {"domain": fetch.domain.name, "id": fetch.id}
    previous = connection.execute(_BEFORE, check).one_or_none()
    if previous is None:
        return CheckOutcome()
    parameters = _new_ads_parameters(fetch, previous.id, previous.finished_at)
    added = connection.scalar(_COUNT_ADDED, parameters)
    if not added:
        return CheckOutcome(previous.finished_at)
    formats = connection.execute(_COUNT_NEW, parameters).all()
    new_ads = sum(row.new_ads for row in formats)
    reached_limit = any(row.looked_at == LOOKED_AT for row in formats)
    return CheckOutcome(previous.finished_at, new_ads, reached_limit and new_ads < added)


def _new_ads_parameters(fetch: Fetch, previous_id: int, before: datetime) -> dict[str, object]:
    """Return which ads are new in a check, given the previous complete one.

    A complete check includes the ads that stopped or failed checks found in between. Otherwise it
    would report "no new ads" for a period that had some.
    """
    ended = fetch.finished_at or fetch.asked_at
    return {
        "domain": fetch.domain.name,
        "first_id": previous_id + 1 if fetch.state is FetchState.DONE else fetch.id,
        "id": fetch.id,
        "formats": sorted(FORMATS),
        "looked_at": LOOKED_AT,
        "start": start_of(first_new_day(archive_day(ended), archive_day(before))),
        "until": ended + AHEAD,
    }


def _found(connection: Connection, statement: TextClause, values: Mapping[str, object]) -> Found:
    rows = connection.execute(statement, values).all()
    return Found(
        [stored_ad(row) for row in rows],
        sum({row.format: row.counted for row in rows}.values()),
    )
