"""Read whose ads an act consists of, and some of them as examples."""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import Any, NamedTuple

from sqlalchemy import Connection, text

from ppcfetch.activity.acts import FALLS, DatedAct, Share, days_of_ads
from ppcfetch.activity.counts import TODAY
from ppcfetch.activity.credit import is_owners_account, is_owners_act
from ppcfetch.activity.thresholds import LATE
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.days import start_of
from ppcfetch.verdicts.accounts import read_records

# The examples are spread evenly, so that they show what most of the ads say.
_ADVERTISERS = """
SELECT advertiser_id, count(*) AS ads,
    (array_agg(creative_id ORDER BY hashtext(creative_id)))[1 : :examples] AS creative_ids
FROM ads
WHERE format = ANY(CAST(:formats AS smallint[])) AND domain = :domain AND {days}
GROUP BY advertiser_id ORDER BY count(*) DESC, advertiser_id LIMIT 50
"""
_OF_STARTED = text(_ADVERTISERS.format(days="first_shown >= :since AND first_shown < :until"))
_OF_ENDED = text(_ADVERTISERS.format(days="last_shown >= :since AND last_shown < :until"))
_OF_SHOWN = text(_ADVERTISERS.format(days="last_shown >= :since AND first_shown < :until"))

# The first is the main account: of those that were there by then, the largest without the act.
_ACCOUNTS = text("""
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
    shares: Sequence[Share] = ()
    advertiser_id: str | None = None
    creative_ids: Sequence[str] = ()


def read_act_ads(
    connection: Connection, domain: str, found: DatedAct, day: date, *, examples: int
) -> _ActAds:
    """Return the advertisers of an act on a day, and examples of its ads unless it is a fall."""
    first, last = days_of_ads(found.kind, day, found.act)
    is_fall, is_of_new_ads = found.kind in FALLS, found.act.is_of_new_ads(found.ads)
    formats = found.act.started if is_of_new_ads else FORMAT_CODES
    values = {
        "domain": domain,
        "formats": [FORMAT_CODES[one] for one in formats],
        "since": start_of(first),
        "until": start_of(last + timedelta(days=1)),
        "examples": examples,
    }
    statement = _OF_ENDED if is_fall else _OF_STARTED if is_of_new_ads else _OF_SHOWN
    if not (rows := connection.execute(statement, values).all()):
        return _ActAds()
    values |= {"ids": [one.advertiser_id for one in rows], "ads": [one.ads for one in rows]}
    owners = _read_owners(connection, values, is_recent=TODAY - found.day <= LATE)
    # A name counts for more as an account grows older, but that changes no stored act.
    stored = {one.advertiser_id: one.is_owners for one in found.act.shares}
    owners = {one for one, *_ads in rows if stored.get(one, one in owners)}
    shares = [Share(one.advertiser_id, one.ads, one.advertiser_id in owners) for one in rows]
    is_owners = is_owners_act(shares, {})
    shown = next((one for one in rows if (one.advertiser_id in owners) == is_owners), rows[0])
    return _ActAds(shares) if is_fall else _ActAds(shares, shown.advertiser_id, shown.creative_ids)


def _read_owners(connection: Connection, values: dict[str, Any], *, is_recent: bool) -> set[str]:
    domain, accounts = values["domain"], connection.execute(_ACCOUNTS, values).all()
    if len(accounts) <= 1:
        return set(values["ids"])
    main = accounts[0]
    records = read_records(connection, [(domain, one.advertiser_id) for one in accounts])
    return {
        one.advertiser_id
        for one in accounts
        if one is main
        or is_owners_account(
            records[domain, one.advertiser_id],
            records[domain, main.advertiser_id],
            has_main_name=one.name is not None and one.name == main.name,
            other_share=one.other_share,
            is_recent=is_recent,
        )
    }
