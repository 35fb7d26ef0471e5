"""Load the data for a check's page: its result, and the ads that were new or changed.

A check is compared with the previous complete check: the last one that did not stop or fail midway.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row, TextClause, text

from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, stored_ad
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.checks.lifecycle.postgres.checks import find_check
from ppcfetch.days import archive_day, first_new_day, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound

MAX_SCANNED_PER_FORMAT = 5_000
"""Per ad format, this many of the newest ads are scanned for new or changed ones."""
MAX_ADS_PER_FORMAT = 300
"""Per ad format, at most this many new ads and this many changed ads are loaded."""
ARCHIVE_DATE_MARGIN = timedelta(days=1)
"""Ads may be dated this long after the check, because the archive's days may begin before ours."""

# The first complete check of a domain has none before it, so nothing is new in it.
_SELECT_PREVIOUS_CHECK = text("""
SELECT id, checked_at, (SELECT fills_gap FROM fetches WHERE id = :id) AS had_gap
FROM complete_checks WHERE domain = :domain AND id < :id AND NOT has_recent_gap
ORDER BY id DESC LIMIT 1
""")

# The ID of a domain's first complete check, or no row.
_SELECT_FIRST_COMPLETE_CHECK = text("""
SELECT id FROM (
    SELECT id, found FROM fetches
    WHERE id = (SELECT min(id) FROM complete_checks WHERE domain = :domain AND NOT has_recent_gap)
) oldest
-- Retention may have deleted earlier checks. Then the checks that are left do not account for the
-- ads which this check found.
WHERE found <= (SELECT sum(new) FROM fetches WHERE domain = :domain AND id <= oldest.id)
""")

# Selects the ads that the checks :first_id to :id added or changed; {column} holds that check's ID.
# To bound the cost, `shown_then` scans only the :looked_at newest ads per format, by the date
# {shown}. `counted` is the number of matches in the row's format, before the :count limit.
_CHECK_ADS_SQL = """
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


_CONTENT_SQL = {"content": CONTENT_COLUMNS, "with_content": JOIN_CONTENT_SQL}
_SELECT_NEW = text(
    _CHECK_ADS_SQL.format(column="first_fetch_id", shown="first_shown", **_CONTENT_SQL)
)
_SELECT_CHANGED = text(
    _CHECK_ADS_SQL.format(column="changed_fetch_id", shown="last_shown", **_CONTENT_SQL)
)

# One row for each format. It counts what `_SELECT_NEW` lists, without reading the ads' content.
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

# Counts all ads that these checks stored for the first time, including those too old to be "new".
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
    """Whether the scan hit its limit before it had found all the ads that were added."""


@dataclass(frozen=True, slots=True)
class CheckAds:
    """The new or the changed ads of a check."""

    ads: Sequence[StoredAd] = ()
    """A few hundred at most, so possibly fewer than `count`."""
    count: int = 0


@dataclass(frozen=True, slots=True)
class CheckPage:
    """The data for a check's page."""

    check: Check
    before: datetime | None
    """End of the last complete check before it; None if there is nothing to compare with."""
    new: CheckAds = CheckAds()
    """Ads that are new since `before`, the newest first."""
    changed: CheckAds = CheckAds()
    """Ads whose most recent change was found by this check."""


def read_check(connection: Connection, domain: DomainName, check_id: int) -> CheckPage:
    """Load a check with its new and changed ads. Raises: NotFound."""
    check = find_check(connection, check_id)
    if check is None or check.domain.name != domain.name:
        raise NotFound(f"there is no check {check_id} of {domain}")
    previous = connection.execute(
        _SELECT_PREVIOUS_CHECK, {"domain": domain.name, "id": check_id}
    ).one_or_none()
    if previous is None:
        return CheckPage(check, None)
    new_parameters = _new_ads_parameters(check, previous) | {"count": MAX_ADS_PER_FORMAT}
    changed_parameters = new_parameters | {
        "first_id": check.id,
        "start": "-infinity",
        "until": "infinity",
    }
    return CheckPage(
        check=check,
        before=previous.checked_at,
        new=_read_check_ads(connection, _SELECT_NEW, new_parameters),
        changed=_read_check_ads(connection, _SELECT_CHANGED, changed_parameters),
    )


def read_outcome(connection: Connection, check: Check) -> CheckOutcome:
    """Count the ads that the page of a check lists as new."""
    key = {"domain": check.domain.name, "id": check.id}
    previous = connection.execute(_SELECT_PREVIOUS_CHECK, key).one_or_none()
    if previous is None:
        return CheckOutcome()
    parameters = _new_ads_parameters(check, previous)
    added_count = connection.scalar(_COUNT_ADDED, parameters)
    if not added_count:
        return CheckOutcome(previous.checked_at)
    format_rows = connection.execute(_COUNT_NEW, parameters).all()
    new_ads = sum(row.new_ads for row in format_rows)
    reached_limit = any(row.looked_at == MAX_SCANNED_PER_FORMAT for row in format_rows)
    return CheckOutcome(previous.checked_at, new_ads, reached_limit and new_ads < added_count)


def read_first_complete_id(connection: Connection, domain: DomainName) -> int | None:
    """Return the ID of a domain's first complete check; None if there is none, or it is deleted."""
    check_id: int | None = connection.scalar(_SELECT_FIRST_COMPLETE_CHECK, {"domain": domain.name})
    return check_id


def _new_ads_parameters(check: Check, previous: Row[Any]) -> dict[str, object]:
    """Return the SQL parameters that select the ads new since the previous complete check.

    A complete check includes the ads that stopped or failed checks found in between. Otherwise it
    would report "no new ads" for a period that had some.
    """
    ended_at = check.finished_at or check.asked_at
    first_day = first_new_day(
        archive_day(ended_at), archive_day(previous.checked_at), after_gap=previous.had_gap
    )
    return {
        "domain": check.domain.name,
        "first_id": previous.id + 1 if check.state is CheckState.DONE else check.id,
        "id": check.id,
        "formats": sorted(FORMATS_BY_CODE),
        "looked_at": MAX_SCANNED_PER_FORMAT,
        "start": start_of(first_day),
        "until": ended_at + ARCHIVE_DATE_MARGIN,
    }


def _read_check_ads(
    connection: Connection, statement: TextClause, parameters: Mapping[str, object]
) -> CheckAds:
    rows = connection.execute(statement, parameters).all()
    return CheckAds(
        [stored_ad(row) for row in rows],
        # Every row repeats its format's total, so add up one value per format.
        sum({row.format: row.counted for row in rows}.values()),
    )
