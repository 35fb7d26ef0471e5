"""Load the verdicts on advertisers, for every page and notification that shows them.

A verdict says whether an advertiser is a domain's own account, a partner or somebody else. It comes
from a user, or else from the advertiser's record: its name and ad history (see `verdicts.rule`).
Keys are (domain, advertiser ID) pairs. `viewer` is a user's ID, or None for an anonymous visitor.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.days import RECORDS_BEGIN
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.verdicts.names import likeness
from ppcfetch.verdicts.rule import (
    ESTABLISHED_AFTER,
    YEAR,
    AccountRecord,
    AdvertiserAccount,
    Verdict,
    is_attributed_to_owner,
)
from ppcfetch.verdicts.store import (
    AdvertiserKey,
    read_flagged,
    read_given_verdicts,
    read_user_verdicts,
)

# One row per requested key, with the advertiser's name, ads and dates, and its domain's totals.
_SELECT_RECORDS = planned_once("""
WITH requested AS (
    SELECT * FROM unnest(CAST(:domains AS text[]), CAST(:ids AS text[])) AS pair (domain, id)
), domain_totals AS MATERIALIZED (
    SELECT *, (SELECT created_at FROM domains WHERE domain = target.domain) AS tracked_since
    FROM (SELECT DISTINCT domain FROM requested) target CROSS JOIN LATERAL (
        SELECT CAST(sum(ads) AS bigint) AS all_ads,
            -- When the first established advertiser began.
            min(first_shown) FILTER (WHERE last_shown - first_shown >= :established)
                AS established_since,
            bool_or(first_shown IS NULL AND ads > 0) AS has_undated
        FROM domain_advertisers WHERE domain = target.domain
    ) counted
)
SELECT requested.domain, requested.id, all_ads, established_since, has_undated, tracked_since,
    history.*, (SELECT name FROM advertisers WHERE advertiser_id = requested.id) AS name
FROM requested JOIN domain_totals USING (domain)
LEFT JOIN LATERAL (
    -- came_later means that the first complete check of the domain missed the advertiser.
    SELECT ads, first_shown, last_shown, came_later FROM domain_advertisers
    WHERE domain = requested.domain AND advertiser_id = requested.id LIMIT 1
) history ON true
""")

# One row per key: how many ads started after the given day, for the advertiser and for the whole
# domain. `ad_days` stores the domain's totals under an empty advertiser ID.
_COUNT_RECENT_ADS = planned_once("""
SELECT requested.domain, requested.id, recent.*
FROM unnest(CAST(:domains AS text[]), CAST(:ids AS text[]), CAST(:days AS date[]))
    AS requested (domain, id, day)
CROSS JOIN LATERAL (
    SELECT CAST(coalesce(sum(started) FILTER (WHERE advertiser_id <> ''), 0) AS bigint) AS ads,
        CAST(coalesce(sum(started) FILTER (WHERE advertiser_id = ''), 0) AS bigint) AS all_ads
    FROM ad_days
    WHERE domain = requested.domain AND advertiser_id IN (requested.id, '') AND day > requested.day
) recent
""")


def read_accounts(
    connection: Connection, keys: Collection[AdvertiserKey], viewer: int | None
) -> Mapping[AdvertiserKey, AdvertiserAccount]:
    """Return each advertiser's record, with the verdict that applies for the viewer."""
    return accounts_for_viewer(connection, read_records(connection, keys), viewer)


def read_verdicts_and_owners(
    connection: Connection,
    keys: Collection[AdvertiserKey],
    viewer: int | None,
    user_verdict_only: Collection[AdvertiserKey] = (),
) -> tuple[Mapping[AdvertiserKey, Verdict | None], Collection[AdvertiserKey]]:
    """Return the verdicts, and the advertisers whose ads are attributed to the domain's owner.

    This is faster than `read_accounts`, since it loads no record for an advertiser that has a
    user's verdict. Keys in `user_verdict_only` get neither a record nor an automatic verdict.
    """
    user_verdicts = read_given_verdicts(connection, keys, viewer)
    records = read_records(connection, {*keys}.difference(user_verdicts, user_verdict_only))
    verdicts = user_verdicts | {
        key: AdvertiserAccount(record).verdict for key, record in records.items()
    }
    shares = {key: record.share for key, record in records.items()}
    owners = {key for key in verdicts if is_attributed_to_owner(verdicts[key], shares.get(key, 0))}
    return verdicts, owners


def accounts_for_viewer(
    connection: Connection, records: Mapping[AdvertiserKey, AccountRecord], viewer: int | None
) -> Mapping[AdvertiserKey, AdvertiserAccount]:
    """Like `read_accounts`, but for records that are already loaded."""
    if not records:
        return {}
    domains = {domain for domain, _advertiser in records}
    verdicts = read_user_verdicts(connection, domains, viewer)
    flagged: Collection[AdvertiserKey] = ()
    if viewer is not None:
        flagged = read_flagged(connection, domains, viewer)
    return {
        key: AdvertiserAccount(record, verdicts.get(key), key in flagged)
        for key, record in records.items()
    }


def read_records(
    connection: Connection, keys: Collection[AdvertiserKey]
) -> Mapping[AdvertiserKey, AccountRecord]:
    """Return each advertiser's name match and ad history, which are the same for all viewers."""
    if not keys:
        return {}
    result = connection.execute(
        _SELECT_RECORDS, {**_key_parameters(keys), "established": ESTABLISHED_AFTER}
    )
    rows = {(row.domain, row.id): row for row in as_named_tuples(result.all())}
    records = {key: _record_from_row(row) for key, row in rows.items()}
    # Having most ads can prove ownership (`may_be_main`), unless the majority is a recent flood.
    candidates = {key: rows[key] for key, record in records.items() if record.may_be_main}
    for key, early_share in _read_early_shares(connection, candidates).items():
        records[key] = replace(records[key], early_share=early_share)
    return records


def _read_early_shares(
    connection: Connection, rows: Mapping[AdvertiserKey, Row[Any]]
) -> Mapping[AdvertiserKey, float]:
    """Return each advertiser's fraction of its domain's ads half a year before its last showing."""
    if not rows:
        return {}
    cutoffs = [(row.last_shown - YEAR / 2).date() for row in rows.values()]
    shares = {}
    for recent in connection.execute(_COUNT_RECENT_ADS, {**_key_parameters(rows), "days": cutoffs}):
        key = recent.domain, recent.id
        shares[key] = (rows[key].ads - recent.ads) / max(1, rows[key].all_ads - recent.all_ads)
    return shares


def _key_parameters(keys: Collection[AdvertiserKey]) -> dict[str, list[str]]:
    return {"domains": [key[0] for key in keys], "ids": [key[1] for key in keys]}


def _record_from_row(row: Row[Any]) -> AccountRecord:
    # Another advertiser without a first date may have been there since the archive began.
    has_undated_peer = row.has_undated and row.first_shown is not None
    return AccountRecord(
        likeness=likeness(row.name, DomainName(row.domain)),
        share=(row.ads or 0) / (row.all_ads or 1),
        first_shown=row.first_shown,
        last_shown=row.last_shown,
        established_since=RECORDS_BEGIN if has_undated_peer else row.established_since,
        tracked_since=row.tracked_since,
        came_later=bool(row.came_later),
    )
