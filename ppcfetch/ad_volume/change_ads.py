"""Find the advertisers behind a volume change, such as a launch or a cutback, and example ads.

Suppose that 25 new ads point to oak.example. It matters to the reader whether Oak launched them or
a reseller did. So we count the ads of each advertiser account, and compare each account with the
domain's *main account* to guess whether it advertises for the owner.
"""

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.credit import is_owners_account, main_third_party
from ppcfetch.ad_volume.thresholds import LOOKBACK_DAYS
from ppcfetch.ad_volume.volume_changes import (
    FALL_KINDS,
    Contribution,
    DatedVolumeChange,
    volume_change_dates,
)
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.days import start_of
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.accounts import read_records

_MAX_ADVERTISERS = 50
"""A volume change records the contributions of this many advertisers, the largest first."""


class Attribution(NamedTuple):
    """Each advertiser's part in a volume change, and example ads from one of them."""

    contributions: Sequence[Contribution] = ()
    advertiser_id: str | None = None
    creative_ids: Sequence[str] = ()


def attribute_change(
    connection: Connection, domain: str, event: DatedVolumeChange, day: date, *, max_examples: int
) -> Attribution:
    """Return the advertisers of the volume change on `day`, the largest first, and examples."""
    first, last = volume_change_dates(event.kind, day, event.change)
    start, end = start_of(first), start_of(last + timedelta(days=1))
    rows = _count_by_advertiser(
        connection, domain, event, start=start, end=end, max_examples=max_examples
    )
    if not rows:
        return Attribution()

    counts = {row.advertiser_id: row.ads for row in rows}
    is_recent = event.age_days <= LOOKBACK_DAYS
    owner_ids = _read_owner_ids(connection, domain, counts, end, is_recent=is_recent)

    # An impostor can copy the owner's name, so a new account's name is ignored while the change is
    # recent. Later the name would count. The first answer is therefore kept when an old change is
    # revised, or the impostor would turn into the owner.
    stored_answers = {share.advertiser_id: share.is_owners for share in event.change.shares}
    contributions = []
    for advertiser_id, ads in counts.items():
        is_owners = stored_answers.get(advertiser_id, advertiser_id in owner_ids)
        contributions.append(Contribution(advertiser_id, ads, is_owners))

    if event.kind in FALL_KINDS:  # A stop or a cutback gets no examples.
        return Attribution(contributions)

    # Quote the largest third party if third parties have most of the ads, and otherwise the owner.
    # The event is stored for all users, so nobody's verdicts apply.
    quoted_id = main_third_party(contributions, verdicts={})
    if not quoted_id:
        quoted_id = next(share.advertiser_id for share in contributions if share.is_owners)
    examples_by_advertiser = {row.advertiser_id: row.example_ids for row in rows}
    return Attribution(contributions, quoted_id, examples_by_advertiser[quoted_id])


def _count_by_advertiser(
    connection: Connection,
    domain: str,
    event: DatedVolumeChange,
    *,
    start: datetime,
    end: datetime,
    max_examples: int,
) -> Sequence[Row[Any]]:
    """Return one row for each advertiser in a change, with its number of `ads` and examples."""
    formats = list(FORMAT_CODES.values())
    if event.kind in FALL_KINDS:
        is_in_change = t"last_shown >= {start} AND last_shown < {end}"
    elif event.change.is_of_new_ads(event.ads):
        is_in_change = t"first_shown >= {start} AND first_shown < {end}"
        formats = [FORMAT_CODES[ad_format] for ad_format in event.change.started]
    else:
        # The domain mostly resumed old ads, so count all that were shown.
        is_in_change = t"last_shown >= {start} AND first_shown < {end}"

    count_ads = t"""
        SELECT advertiser_id, count(*) AS ads,
            -- Ordering by hash makes the examples a representative sample.
            (array_agg(creative_id ORDER BY hashtext(creative_id)))[1 : {max_examples}]
                AS example_ids
        FROM ads
        WHERE format = ANY(CAST({formats} AS smallint[])) AND domain = {domain} AND {is_in_change}
        GROUP BY advertiser_id
        ORDER BY count(*) DESC, advertiser_id
        LIMIT {_MAX_ADVERTISERS:literal}
    """
    return run_sql(connection, count_ads).all()


def _read_owner_ids(
    connection: Connection, domain: str, counts: dict[str, int], end: datetime, *, is_recent: bool
) -> set[str]:
    """Return the owner's accounts: the main account, and those that seem to belong with it."""
    accounts = _compare_with_main_account(connection, domain, counts, end)
    if not accounts:  # Only the main account took part.
        return set(counts)

    main_id = accounts[0].main_id
    records = read_records(connection, [(domain, account_id) for account_id in {main_id, *counts}])
    owner_ids = {main_id}
    for account in accounts:
        if is_owners_account(
            records[domain, account.advertiser_id],
            records[domain, main_id],
            has_main_name=bool(account.has_main_name),
            usual_share=account.usual_share,
            is_recent=is_recent,
        ):
            owner_ids.add(account.advertiser_id)
    return owner_ids


def _compare_with_main_account(
    connection: Connection, domain: str, counts: dict[str, int], end: datetime
) -> Sequence[Row[Any]]:
    """Return one row for each account in a change, except the domain's main account."""
    compare_accounts = t"""
        WITH accounts AS (
            SELECT advertiser_id,
                coalesce(first_shown >= {end}, false) AS began_after_change,
                coalesce(counted.ads, 0) AS ads_in_change,
                domain_advertisers.ads - coalesce(counted.ads, 0) AS ads_outside_change
            FROM domain_advertisers
            LEFT JOIN unnest(
                CAST({list(counts)} AS text[]), CAST({list(counts.values())} AS bigint[])
            ) AS counted (advertiser_id, ads) USING (advertiser_id)
            WHERE domain = {domain}
        ), main AS (
            SELECT advertiser_id AS main_id
            FROM accounts
            ORDER BY
                began_after_change,  -- Prefer an account that existed by then,
                ads_outside_change DESC,  -- and take the largest apart from the change.
                ads_in_change DESC,
                advertiser_id
            LIMIT 1
        )
        SELECT advertiser_id, main_id,
            -- The account's fraction of the domain's ads, apart from the change.
            ads_outside_change / (SELECT greatest(sum(ads_outside_change), 1) FROM accounts)
                AS usual_share,
            (SELECT name_key(name) FROM advertisers WHERE advertiser_id = accounts.advertiser_id)
                = (SELECT name_key(name) FROM advertisers WHERE advertiser_id = main_id)
                AS has_main_name
        FROM accounts, main
        WHERE ads_in_change > 0 AND advertiser_id <> main_id
    """
    return run_sql(connection, compare_accounts).all()
