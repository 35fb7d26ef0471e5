"""Find the advertisers behind a volume change, such as a launch or a cutback, and example ads.

Several accounts may advertise one domain. Each is classified as its owner's or a third party's.
"""

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import NamedTuple

from sqlalchemy import Connection, TextClause, text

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
from ppcfetch.verdicts.accounts import read_records

_COUNT_BY_ADVERTISER = """
SELECT advertiser_id, count(*) AS ads,
    -- Ordering by hash makes the examples a representative sample.
    (array_agg(creative_id ORDER BY hashtext(creative_id)))[1 : :max_examples] AS example_ids
FROM ads WHERE format = ANY(CAST(:formats AS smallint[])) AND domain = :domain AND {}
GROUP BY advertiser_id ORDER BY count(*) DESC, advertiser_id LIMIT 50
"""
_COUNT_STARTED = text(_COUNT_BY_ADVERTISER.format("first_shown >= :start AND first_shown < :end"))
_COUNT_ENDED = text(_COUNT_BY_ADVERTISER.format("last_shown >= :start AND last_shown < :end"))
_COUNT_SHOWN = text(_COUNT_BY_ADVERTISER.format("last_shown >= :start AND first_shown < :end"))

# One row per account in the change, except the domain's main account, with which it is compared.
_COMPARE_WITH_MAIN_ACCOUNT = text("""
WITH accounts AS (
    SELECT advertiser_id, coalesce(first_shown >= :end, false) AS began_after_change,
        coalesce(counted.ads, 0) AS ads_in_change,
        domain_advertisers.ads - coalesce(counted.ads, 0) AS ads_outside_change
    FROM domain_advertisers
    LEFT JOIN unnest(CAST(:ids AS text[]), CAST(:ads AS bigint[])) AS counted (advertiser_id, ads)
        USING (advertiser_id)
    WHERE domain = :domain
), main AS (  -- The largest account apart from the change, preferably one that existed by then.
    SELECT advertiser_id AS main_id FROM accounts
    ORDER BY began_after_change, ads_outside_change DESC, ads_in_change DESC, advertiser_id LIMIT 1
)
SELECT advertiser_id, main_id,
    ads_outside_change / (SELECT greatest(sum(ads_outside_change), 1) FROM accounts) AS usual_share,
    (SELECT name_key(name) FROM advertisers WHERE advertiser_id = accounts.advertiser_id)
        = (SELECT name_key(name) FROM advertisers WHERE advertiser_id = main_id) AS has_main_name
FROM accounts, main WHERE ads_in_change > 0 AND advertiser_id <> main_id
""")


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
    statement, formats = _choose_ads_to_count(event)
    scope = {"domain": domain, "formats": formats, "start": start, "end": end}
    rows = connection.execute(statement, {**scope, "max_examples": max_examples}).all()
    if not rows:
        return Attribution()

    counts = {row.advertiser_id: row.ads for row in rows}
    is_recent = event.age_days <= LOOKBACK_DAYS
    owner_ids = _read_owner_ids(connection, domain, counts, end, is_recent=is_recent)
    # A new account's name is distrusted only while the change is recent. So that an impostor does
    # not turn into the owner when an old change is revised, its stored classification is kept.
    stored = {earlier.advertiser_id: earlier.is_owners for earlier in event.change.shares}
    contributions = [
        Contribution(advertiser_id, count, stored.get(advertiser_id, advertiser_id in owner_ids))
        for advertiser_id, count in counts.items()
    ]
    if event.kind in FALL_KINDS:  # A stop or a cutback gets no examples.
        return Attribution(contributions)

    # Quote the largest third party if third parties have most of the ads, and otherwise the owner.
    largest_own = next((part.advertiser_id for part in contributions if part.is_owners), None)
    quoted_id = main_third_party(contributions, verdicts={}) or largest_own
    example_ids = next(row.example_ids for row in rows if row.advertiser_id == quoted_id)
    return Attribution(contributions, quoted_id, example_ids)


def _choose_ads_to_count(event: DatedVolumeChange) -> tuple[TextClause, list[int]]:
    all_formats = list(FORMAT_CODES.values())
    if event.kind in FALL_KINDS:
        return _COUNT_ENDED, all_formats
    if event.change.is_of_new_ads(event.ads):
        return _COUNT_STARTED, [FORMAT_CODES[ad_format] for ad_format in event.change.started]
    return _COUNT_SHOWN, all_formats  # The domain mostly resumed old ads, so few have started.


def _read_owner_ids(
    connection: Connection, domain: str, counts: dict[str, int], end: datetime, *, is_recent: bool
) -> set[str]:
    """Return the owner's accounts: the main account, and those that seem to belong with it."""
    parameters = {"domain": domain, "ids": list(counts), "ads": list(counts.values()), "end": end}
    accounts = connection.execute(_COMPARE_WITH_MAIN_ACCOUNT, parameters).all()
    if not accounts:  # Only the main account took part.
        return set(counts)
    main_id = accounts[0].main_id
    records = read_records(connection, [(domain, account_id) for account_id in {main_id, *counts}])
    return {main_id} | {
        account.advertiser_id
        for account in accounts
        if is_owners_account(
            records[domain, account.advertiser_id],
            records[domain, main_id],
            has_main_name=bool(account.has_main_name),
            other_share=account.usual_share,
            is_recent=is_recent,
        )
    }
