"""Write the events of the acts that a count has established, and decide which of them are news."""

from dataclasses import dataclass, replace
from datetime import date, timedelta

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.activity.act_ads import read_act_ads
from ppcfetch.activity.acts import Act, DatedAct
from ppcfetch.activity.counts import TODAY, Counts
from ppcfetch.activity.revision import revise_acts
from ppcfetch.activity.rules import lasting_stop
from ppcfetch.activity.thresholds import LATE, STALE, WEEK
from ppcfetch.tracking.events.kinds import ACTS, SHOWN, Kind

_KNOWN = text("""
SELECT id, kind, day, act FROM events
WHERE domain = :domain AND kind = ANY(CAST(:kinds AS text[])) AND act IS NOT NULL
    AND NOT is_withdrawn
""")

_ADD = text("""
INSERT INTO events (domain, kind, fetch_id, day, is_news, ads, act, advertiser_id, creative_ids)
VALUES (
    :domain, :kind, :fetch, :day, :is_news, :ads, CAST(:act AS jsonb), :advertiser,
    CAST(:creatives AS text[])
)
""")

_UPDATE = text("""
UPDATE events SET day = :day, ads = :ads, act = CAST(:act AS jsonb), advertiser_id = :advertiser,
    creative_ids = CAST(:creatives AS text[])
WHERE id = :id
""")

_WITHDRAW = text("""
UPDATE events SET is_withdrawn = true, is_superseded = true WHERE id = :id AND NOT is_withdrawn
""")


@dataclass(frozen=True, slots=True)
class CountedCheck:
    """The check as of which a domain's ads were counted."""

    domain: str
    fetch_id: int
    day: date
    tracked_from: date
    counted_before: date | None
    """The day of the check that was counted before it."""
    news_from: date | None
    """The first day that no earlier check has covered; None if nobody is to be notified."""
    has_earlier_rules: bool = False
    """Whether the stored acts were written by earlier rules."""

    def index_of(self, day: date) -> int:
        """Return the index of a day in the series of this check."""
        return TODAY - (self.day - day).days


def write_acts(connection: Connection, check: CountedCheck, counts: Counts) -> None:
    """Add the new acts of a domain, and correct the stored ones without making them news again."""
    rows = connection.execute(_KNOWN, {"domain": check.domain, "kinds": list(map(str, ACTS))})
    known = {
        row.id: DatedAct(Kind(row.kind), check.index_of(row.day), msgspec.convert(row.act, Act))
        for row in rows
    }
    since = check.index_of(check.counted_before) - LATE if check.counted_before else 0
    kept, withdrawn, new = revise_acts(counts.by_format, known, since)
    for event_id in withdrawn:
        connection.execute(_WITHDRAW, {"id": event_id})
    rewrites_all = check.news_from is None or check.has_earlier_rules
    for event_id, corrected in kept.items():
        if corrected != known[event_id] or (rewrites_all and corrected.day > 0):
            connection.execute(_UPDATE, {**_values(connection, check, corrected), "id": event_id})
    stop = lasting_stop(kept.values())
    for one in new:
        # Late ads can put a cutback before a known stop, which has told of that fall already.
        is_told = one.kind is Kind.ADS_CUT_BACK and stop is not None and one.day < stop.day
        is_news = not is_told and _is_news(check, one, is_lasting_stop=one is lasting_stop(new))
        # A first check finds at once what earlier checks would have established one by one.
        wait = TODAY - one.day if is_news and check.counted_before else one.act.established_after
        told = one._replace(act=replace(one.act, established_after=wait))
        connection.execute(_ADD, {**_values(connection, check, told), "is_news": is_news})


def _is_news(check: CountedCheck, found: DatedAct, *, is_lasting_stop: bool) -> bool:
    if check.news_from is None:
        return False
    if check.counted_before:
        return is_lasting_stop or TODAY - found.day <= STALE
    if check.news_from <= check.tracked_from:  # A first check.
        return is_lasting_stop or found.day > check.index_of(check.tracked_from) - WEEK
    # A domain from before an upgrade, which was checked again before its past was counted.
    return found.day + found.act.established_after >= check.index_of(check.news_from)


def _values(connection: Connection, check: CountedCheck, found: DatedAct) -> dict[str, object]:
    day = check.day - timedelta(days=TODAY - found.day)
    ads = read_act_ads(connection, check.domain, found, day, examples=SHOWN)
    return {
        "domain": check.domain,
        "kind": found.kind.value,
        "fetch": check.fetch_id,
        "day": day,
        "ads": found.ads,
        "act": msgspec.json.encode(replace(found.act, shares=ads.shares)).decode(),
        "advertiser": ads.advertiser_id,
        "creatives": list(ads.creative_ids),
    }
