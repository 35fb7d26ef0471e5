"""Find the advertisers behind an act, and pick example ads, for `events.act_store`.

An act is a big change in the number of a domain's ads, such as a launch; a fall is a cutback or a
stop (see `ppcfetch.ad_volume`). Several advertiser accounts may run ads for one domain, so each is
classified as advertising for the domain's owner or not.
"""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import Any, NamedTuple

from sqlalchemy import Connection, text

from ppcfetch.ad_volume.acts import FALL_KINDS, Contribution, DatedAct, act_date_range
from ppcfetch.ad_volume.counts import TODAY_INDEX
from ppcfetch.ad_volume.credit import is_owners_account, is_owners_act
from ppcfetch.ad_volume.thresholds import LOOKBACK_DAYS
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

# The domain's main account, then one row per other account with ads in the act. The main account is
# the one with most ads outside the act, among those that existed by the act's end.
_SELECT_ACCOUNTS = text("""
WITH accounts AS (
    SELECT advertiser_id, first_shown, coalesce(act.ads, 0) AS act_ads,
        held.ads - coalesce(act.ads, 0) AS other_ads
    FROM domain_advertisers held
    LEFT JOIN unnest(CAST(:ids AS text[]), CAST(:ads AS bigint[])) AS act (advertiser_id, ads)
        USING (advertiser_id)
    WHERE domain = :domain
), ranked AS (
    SELECT *, other_ads / greatest(sum(other_ads) OVER (), 1) AS other_share, row_number() OVER (
        ORDER BY (first_shown >= :until) IS true, other_ads DESC, act_ads DESC, advertiser_id
    ) AS place
    FROM accounts
)
SELECT advertiser_id, other_share,
    (SELECT name_key(name) FROM advertisers WHERE advertiser_id = ranked.advertiser_id) AS name
FROM ranked WHERE place = 1 OR act_ads > 0 ORDER BY place
""")


class _ActAds(NamedTuple):
    """Each advertiser's contribution to an act, and example ads from one of the advertisers."""

    shares: Sequence[Contribution] = ()
    advertiser_id: str | None = None
    creative_ids: Sequence[str] = ()


def read_act_ads(
    connection: Connection, domain: str, found: DatedAct, day: date, *, examples: int
) -> _ActAds:
    """Return the advertisers of the act `found`, whose calendar date is `day`.

    Except for a fall, also return up to `examples` ad IDs. They come from the owner's largest
    account if the act is mostly the owner's, and otherwise from the largest third party.
    """
    first, last = act_date_range(found.kind, day, found.act)
    is_fall, is_of_new_ads = found.kind in FALL_KINDS, found.act.is_of_new_ads(found.ads)
    formats = found.act.started if is_of_new_ads else FORMAT_CODES
    parameters = {
        "domain": domain,
        "formats": [FORMAT_CODES[ad_format] for ad_format in formats],
        "since": start_of(first),
        "until": start_of(last + timedelta(days=1)),
        "examples": examples,
    }
    # A return that mostly resumes old ads starts too few, so it counts all ads that were shown.
    statement = _COUNT_ENDED if is_fall else _COUNT_STARTED if is_of_new_ads else _COUNT_SHOWN
    if not (rows := connection.execute(statement, parameters).all()):
        return _ActAds()
    parameters |= {"ids": [row.advertiser_id for row in rows], "ads": [row.ads for row in rows]}
    owner_ids = _read_owner_ids(
        connection, parameters, is_recent=TODAY_INDEX - found.day <= LOOKBACK_DAYS
    )
    # Keep a stored classification, although an account's name gains credibility with age.
    was_owner = {share.advertiser_id: share.is_owners for share in found.act.shares}
    owner_ids = {
        account_id
        for account_id, *_ads in rows
        if was_owner.get(account_id, account_id in owner_ids)
    }
    contributions = [
        Contribution(row.advertiser_id, row.ads, row.advertiser_id in owner_ids) for row in rows
    ]
    is_owners = is_owners_act(contributions, {})
    example_account = next(
        (row for row in rows if (row.advertiser_id in owner_ids) == is_owners), rows[0]
    )
    return (
        _ActAds(contributions)
        if is_fall
        else _ActAds(contributions, example_account.advertiser_id, example_account.creative_ids)
    )


def _read_owner_ids(
    connection: Connection, parameters: dict[str, Any], *, is_recent: bool
) -> set[str]:
    """Return the IDs of the accounts that seem to advertise for the domain's owner."""
    domain, accounts = parameters["domain"], connection.execute(_SELECT_ACCOUNTS, parameters).all()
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
