"""Find the advertisers behind a volume change, and pick example ads, for `events.volume_changes`.

Several advertiser accounts may run ads for one domain, so each is classified as advertising for the
domain's owner or not.
"""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import Any, NamedTuple

from sqlalchemy import Connection, text

from ppcfetch.ad_volume.counts import TODAY_INDEX
from ppcfetch.ad_volume.credit import is_mostly_owners, is_owners_account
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

# One row per advertiser, the largest first. Ordering by hash makes the examples a representative
# sample of the advertiser's ads.
_ADVERTISERS_SQL = """
SELECT advertiser_id, count(*) AS ads,
    (array_agg(creative_id ORDER BY hashtext(creative_id)))[1 : :examples] AS creative_ids
FROM ads
WHERE format = ANY(CAST(:formats AS smallint[])) AND domain = :domain AND {days}
GROUP BY advertiser_id ORDER BY count(*) DESC, advertiser_id LIMIT 50
"""
_COUNT_STARTED = text(
    _ADVERTISERS_SQL.format(days="first_shown >= :since AND first_shown < :until")
)
_COUNT_ENDED = text(_ADVERTISERS_SQL.format(days="last_shown >= :since AND last_shown < :until"))
_COUNT_SHOWN = text(_ADVERTISERS_SQL.format(days="last_shown >= :since AND first_shown < :until"))

# The domain's main account, then one row per other account with ads in the volume change.
_SELECT_ACCOUNTS = text("""
WITH accounts AS (
    SELECT advertiser_id, first_shown, coalesce(changed.ads, 0) AS changed_ads,
        account.ads - coalesce(changed.ads, 0) AS other_ads
    FROM domain_advertisers account
    LEFT JOIN unnest(CAST(:ids AS text[]), CAST(:ads AS bigint[])) AS changed (advertiser_id, ads)
        USING (advertiser_id)
    WHERE domain = :domain
), ranked AS (
    SELECT *, other_ads / greatest(sum(other_ads) OVER (), 1) AS other_share, row_number() OVER (
        -- The main account has the most other ads, among those that existed when the change ended.
        ORDER BY (first_shown >= :until) IS true, other_ads DESC, changed_ads DESC, advertiser_id
    ) AS place
    FROM accounts
)
SELECT advertiser_id, other_share,
    (SELECT name_key(name) FROM advertisers WHERE advertiser_id = ranked.advertiser_id) AS name
FROM ranked WHERE place = 1 OR changed_ads > 0 ORDER BY place
""")


class _VolumeChangeAds(NamedTuple):
    """Each advertiser's contribution to a volume change, and example ads from one advertiser."""

    shares: Sequence[Contribution] = ()
    advertiser_id: str | None = None
    creative_ids: Sequence[str] = ()


def read_volume_change_ads(
    connection: Connection, domain: str, found: DatedVolumeChange, day: date, *, examples: int
) -> _VolumeChangeAds:
    """Return the advertisers of the volume change `found`, whose calendar date is `day`.

    Except for a fall, also return up to `examples` ad IDs. They come from the owner's largest
    account if the volume change is mostly the owner's, and otherwise from the largest third party.
    """
    first, last = volume_change_dates(found.kind, day, found.change)
    is_fall, is_of_new_ads = found.kind in FALL_KINDS, found.change.is_of_new_ads(found.ads)
    formats = found.change.started if is_of_new_ads else FORMAT_CODES
    parameters = {
        "domain": domain,
        "formats": [FORMAT_CODES[ad_format] for ad_format in formats],
        "since": start_of(first),
        "until": start_of(last + timedelta(days=1)),
        "examples": examples,
    }
    if is_fall:
        statement = _COUNT_ENDED
    elif is_of_new_ads:
        statement = _COUNT_STARTED
    else:  # A return that mostly resumes old ads starts too few, so count all that were shown.
        statement = _COUNT_SHOWN
    rows = connection.execute(statement, parameters).all()
    if not rows:
        return _VolumeChangeAds()
    parameters |= {"ids": [row.advertiser_id for row in rows], "ads": [row.ads for row in rows]}
    owner_ids = _read_owner_ids(
        connection, parameters, is_recent=TODAY_INDEX - found.day <= LOOKBACK_DAYS
    )
    # Keep a stored classification, although an account's name gains credibility with age.
    was_owner = {stored.advertiser_id: stored.is_owners for stored in found.change.shares}
    contributions = [
        Contribution(advertiser_id, ads, was_owner.get(advertiser_id, advertiser_id in owner_ids))
        for advertiser_id, ads, _creative_ids in rows
    ]
    if is_fall:
        return _VolumeChangeAds(contributions)
    is_owners = is_mostly_owners(contributions, {})
    for row, contribution in zip(rows, contributions, strict=True):
        if contribution.is_owners == is_owners:
            return _VolumeChangeAds(contributions, row.advertiser_id, row.creative_ids)
    return _VolumeChangeAds(contributions, rows[0].advertiser_id, rows[0].creative_ids)


def _read_owner_ids(
    connection: Connection, parameters: dict[str, Any], *, is_recent: bool
) -> set[str]:
    """Return the IDs of the accounts that seem to advertise for the domain's owner."""
    domain = parameters["domain"]
    accounts = connection.execute(_SELECT_ACCOUNTS, parameters).all()
    if len(accounts) <= 1:
        return set(parameters["ids"])
    main = accounts[0]
    records = read_records(connection, [(domain, account.advertiser_id) for account in accounts])
    return {
        account.advertiser_id
        for account in accounts
        if account is main
        or is_owners_account(
            records[domain, account.advertiser_id],
            records[domain, main.advertiser_id],
            has_main_name=account.name is not None and account.name == main.name,
            other_share=account.other_share,
            is_recent=is_recent,
        )
    }
