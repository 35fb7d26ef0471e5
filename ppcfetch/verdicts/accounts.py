"""Load the verdicts on advertisers, for every page and notification that shows them.

Ada looks at oak.example, which both "Oak Ltd" and "Best Deals" advertise. A *verdict* says whether
each of them is the domain's own account, a partner or somebody else. It is built in two steps:

1. An advertiser's *record* is its name and its history of ads. It is the same for every viewer,
   and may prove that the advertiser is the owner; see `verdicts.rule`.
2. Its *account* is the record together with the user's verdict that applies for one viewer.

Keys are (domain, advertiser ID) pairs. `viewer` is a user's ID, or None for an anonymous visitor.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.days import RECORDS_BEGIN
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
from ppcfetch.infrastructure.database.sql import run_sql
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
    user's verdict. To save more work, a caller can name in `user_verdict_only` the advertisers for
    which it needs no automatic verdict. They are left out unless a user has given one.
    """
    user_verdicts = read_given_verdicts(connection, keys, viewer)
    keys_needing_record = set(keys).difference(user_verdicts, user_verdict_only)

    verdicts = dict(user_verdicts)
    shares = {}
    for key, record in read_records(connection, keys_needing_record).items():
        verdicts[key] = AdvertiserAccount(record).verdict
        shares[key] = record.share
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
    marked_by_others: Collection[AdvertiserKey] = ()
    if viewer is not None:
        marked_by_others = read_flagged(connection, domains, viewer)
    return {
        key: AdvertiserAccount(record, verdicts.get(key), key in marked_by_others)
        for key, record in records.items()
    }


@once_per_snapshot
def read_records(
    connection: Connection, keys: Collection[AdvertiserKey]
) -> Mapping[AdvertiserKey, AccountRecord]:
    """Return each advertiser's name match and ad history, which are the same for all viewers."""
    rows = _read_histories(connection, keys)
    records = {key: _record_from_row(row) for key, row in rows.items()}

    # An advertiser with a similar name and most of the ads may be the owner (`may_be_main`), unless
    # its majority is a recent flood. Ruling that out takes another query, which only those need.
    candidates = {key: rows[key] for key, record in records.items() if record.may_be_main}
    for key, early_share in _read_early_shares(connection, candidates).items():
        records[key] = replace(records[key], early_share=early_share)
    return records


def _read_histories(
    connection: Connection, keys: Collection[AdvertiserKey]
) -> Mapping[AdvertiserKey, Row[Any]]:
    """Return a row for each key: the advertiser's name, ads and dates, and its domain's totals."""
    domains = [domain for domain, _advertiser_id in keys]
    advertiser_ids = [advertiser_id for _domain, advertiser_id in keys]
    # One row for each requested domain.
    domain_totals = t"""
        SELECT *, (SELECT created_at FROM domains WHERE domain = target.domain) AS tracked_since
        FROM (SELECT DISTINCT domain FROM requested) AS target
        CROSS JOIN LATERAL (
            SELECT CAST(sum(ads) AS bigint) AS all_ads,
                -- When the first established advertiser began.
                min(first_shown) FILTER (WHERE last_shown - first_shown >= {ESTABLISHED_AFTER})
                    AS established_since,
                bool_or(first_shown IS NULL AND ads > 0) AS has_undated_advertiser
            FROM domain_advertisers
            WHERE domain = target.domain
        ) AS totals
    """
    select_histories = t"""
        WITH requested AS (
            SELECT *
            FROM unnest(CAST({domains} AS text[]), CAST({advertiser_ids} AS text[]))
                AS pair (domain, id)
        ), domain_totals AS MATERIALIZED ({domain_totals})
        SELECT requested.domain, requested.id, history.*,
            (SELECT name FROM advertisers WHERE advertiser_id = requested.id) AS name,
            all_ads, established_since, has_undated_advertiser, tracked_since
        FROM requested
        JOIN domain_totals USING (domain)
        LEFT JOIN LATERAL (
            SELECT ads, first_shown, last_shown,
                came_later  -- The domain's first complete check missed the advertiser.
            FROM domain_advertisers
            WHERE domain = requested.domain AND advertiser_id = requested.id
            LIMIT 1
        ) AS history ON true
    """
    rows = run_sql(connection, select_histories, plan_once=True).all()
    return {(row.domain, row.id): row for row in as_named_tuples(rows)}


def _read_early_shares(
    connection: Connection, histories: Mapping[AdvertiserKey, Row[Any]]
) -> Mapping[AdvertiserKey, float]:
    """Return each advertiser's fraction of its domain's ads half a year before its last showing."""
    if not histories:
        return {}
    domains = [history.domain for history in histories.values()]
    advertiser_ids = [history.id for history in histories.values()]
    cutoffs = [(history.last_shown - YEAR / 2).date() for history in histories.values()]
    # One row for each key, with the ads that started after its cutoff.
    count_recent_ads = t"""
        SELECT requested.domain, requested.id, recent.*
        FROM unnest(
            CAST({domains} AS text[]), CAST({advertiser_ids} AS text[]), CAST({cutoffs} AS date[])
        ) AS requested (domain, id, cutoff)
        CROSS JOIN LATERAL (
            -- `ad_days` stores the domain's totals under an empty advertiser ID.
            SELECT
                CAST(coalesce(sum(started) FILTER (WHERE advertiser_id <> ''), 0) AS bigint) AS ads,
                CAST(coalesce(sum(started) FILTER (WHERE advertiser_id = ''), 0) AS bigint)
                    AS all_ads
            FROM ad_days
            WHERE domain = requested.domain
                AND advertiser_id IN (requested.id, '')
                AND day > requested.cutoff
        ) AS recent
    """
    # The early ads are all ads minus the recent ones.
    shares = {}
    for recent in run_sql(connection, count_recent_ads, plan_once=True):
        key = recent.domain, recent.id
        early_ads = histories[key].ads - recent.ads
        all_early_ads = histories[key].all_ads - recent.all_ads
        shares[key] = early_ads / max(1, all_early_ads)
    return shares


def _record_from_row(row: Row[Any]) -> AccountRecord:
    established_since = row.established_since
    if row.has_undated_advertiser and row.first_shown is not None:
        # Another advertiser has no first date, so it may have been there since the archive began.
        established_since = RECORDS_BEGIN
    return AccountRecord(
        likeness=likeness(row.name, DomainName(row.domain)),
        share=(row.ads or 0) / (row.all_ads or 1),
        first_shown=row.first_shown,
        last_shown=row.last_shown,
        established_since=established_since,
        tracked_since=row.tracked_since,
        came_later=bool(row.came_later),
    )
