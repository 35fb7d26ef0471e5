"""Write the events of the acts that a count has established, and decide which of them are news."""

from dataclasses import dataclass, replace
from datetime import date, timedelta

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.activity.act_ads import read_act_ads
from ppcfetch.activity.acts import Act, DatedAct
from ppcfetch.activity.counts import TODAY, Counts, add_up
from ppcfetch.activity.rules import find_acts, is_undone, lasting_stop, with_late_ads
from ppcfetch.activity.thresholds import LATE, STALE, WEEK
from ppcfetch.tracking.events.kinds import ACTS, SHOWN, Kind

# A stop that is withdrawn still needs the return that corrects it.
_KNOWN = text("""
SELECT id, kind, day, act FROM events
WHERE domain = :domain AND kind = ANY(CAST(:kinds AS text[])) AND act IS NOT NULL
    AND NOT (is_withdrawn AND kind = 'ads_cut_back')
""")

_ADD = text("""
INSERT INTO events (domain, kind, fetch_id, day, is_news, ads, act, advertiser_id, creative_ids)
VALUES (
    :domain, :kind, :fetch, :day, :is_news, :ads, CAST(:act AS jsonb), :advertiser,
    CAST(:creatives AS text[])
)
""")

_UPDATE = text("""
UPDATE events SET ads = :ads, act = CAST(:act AS jsonb), advertiser_id = :advertiser,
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

    def index_of(self, day: date) -> int:
        """Return the index of a day in the series of this check."""
        return TODAY - (self.day - day).days


def write_acts(connection: Connection, check: CountedCheck, counts: Counts) -> None:
    """Add the new acts of a domain, and correct its recent ones by ads that were listed late."""
    rows = connection.execute(_KNOWN, {"domain": check.domain, "kinds": list(map(str, ACTS))})
    known = {
        row.id: DatedAct(Kind(row.kind), check.index_of(row.day), msgspec.convert(row.act, Act))
        for row in rows
    }
    since = check.index_of(check.counted_before) - LATE if check.counted_before else 0
    for event_id, act in known.items():
        if act.day < since:
            continue
        if is_undone(add_up(counts.by_format.values()), act):
            connection.execute(_WITHDRAW, {"id": event_id})
        elif (grown := with_late_ads(counts.by_format, act)) != act:
            known[event_id] = grown
            connection.execute(_UPDATE, {**_values(connection, check, grown), "id": event_id})
    new = find_acts(counts.by_format, list(known.values()), since)
    for found in new:
        is_news = _is_news(check, found, is_lasting_stop=found is lasting_stop(new))
        told = found._replace(act=replace(found.act, established_after=TODAY - found.day))
        values = _values(connection, check, told if is_news else found)
        connection.execute(_ADD, {**values, "is_news": is_news})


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
