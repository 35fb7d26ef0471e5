"""Store a domain's volume changes in `events`, after `events.activity` has counted its ads.

A volume change is a launch, stop or similar change in the number of ads (see `ppcfetch.ad_volume`).
Recent ones are stored as *news*, of which users are notified; older ones are only history. The
`day` of a `DatedVolumeChange` is an index into the daily counts, in which `TODAY_INDEX` is the day
of the check.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from datetime import date, timedelta

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.ad_volume.change_ads import attribute_change
from ppcfetch.ad_volume.counts import TODAY_INDEX, ActivityCounts
from ppcfetch.ad_volume.revision import find_contradicted, revise_volume_changes
from ppcfetch.ad_volume.rules import baseline_start, ongoing_stop
from ppcfetch.ad_volume.thresholds import LOOKBACK_DAYS, MAX_NEWS_DAYS, WEEK
from ppcfetch.ad_volume.volume_changes import FALL_KINDS, DatedVolumeChange, VolumeChange
from ppcfetch.events.kinds import MAX_AD_IDS, VOLUME_CHANGE_KINDS
from ppcfetch.news_kinds import Kind

_SELECT_CHANGES = text("""
SELECT id, kind, day, act, fetch_id FROM events
WHERE domain = :domain AND kind = ANY(CAST(:kinds AS text[])) AND act IS NOT NULL
    AND NOT is_withdrawn
""")

_INSERT_CHANGE = text("""
INSERT INTO events (domain, kind, fetch_id, day, is_news, ads, act, advertiser_id, creative_ids)
VALUES (
    :domain, :kind, :fetch, :day, :is_news, :ads, CAST(:act AS jsonb), :advertiser,
    CAST(:creatives AS text[])
)
""")

_UPDATE_CHANGE = text("""
UPDATE events SET day = :day, ads = :ads, act = CAST(:act AS jsonb), advertiser_id = :advertiser,
    creative_ids = CAST(:creatives AS text[])
WHERE id = :id
""")

_WITHDRAW_CHANGE = text("""
UPDATE events SET is_withdrawn = true, is_superseded = true WHERE id = :id AND NOT is_withdrawn
""")


@dataclass(frozen=True, slots=True)
class CountedCheck:
    """The check as of which a domain's ads were counted."""

    domain: str
    id: int
    day: date
    tracked_from: date
    """The day of the domain's first complete check."""
    counted_before: date | None
    """The day of the previously counted check; None if this is the first count."""
    news_from: date | None
    """The first day that no earlier check has covered; None if nobody is to be notified."""
    has_earlier_rules: bool = False
    """Whether an earlier version of the counting rules wrote the stored volume changes."""
    complete_from: date = date.min
    """The first day whose count no gap affects."""
    shows_all_falls: bool = False
    """Whether the gap hides at most the oldest ads, which cannot fake a stop or cutback."""
    fills_past: bool = False
    """Whether this is the first count since a gap in the past was filled."""
    reviews_from_id: int | None = None
    """The earliest check whose volume changes are withdrawn if this count contradicts them.

    Set only if no gap is left, and a full check has ended or the previous count was a minimum.
    """

    def index_of(self, day: date) -> int:
        """Return the index of a day in the series of this check."""
        return TODAY_INDEX - (self.day - day).days


def write_volume_changes(
    connection: Connection, check: CountedCheck, counts: ActivityCounts
) -> None:
    """Add a domain's new volume changes, and correct stored ones without making them news again."""
    parameters = {"domain": check.domain, "kinds": list(map(str, VOLUME_CHANGE_KINDS))}
    rows = connection.execute(_SELECT_CHANGES, parameters).all()
    stored = {
        row.id: DatedVolumeChange(
            Kind(row.kind), check.index_of(row.day), msgspec.convert(row.act, VolumeChange)
        )
        for row in rows
    }
    since = check.index_of(check.counted_before) - LOOKBACK_DAYS if check.counted_before else 0
    contradicted: Collection[int] = ()
    if check.reviews_from_id is not None:
        reviewed = [row.id for row in rows if row.fetch_id >= check.reviews_from_id]
        contradicted = find_contradicted(counts.by_format, stored, reviewed, since)
    valid = {event_id: dated for event_id, dated in stored.items() if event_id not in contradicted}
    revised, withdrawn, new_changes = revise_volume_changes(
        counts.by_format, valid, 0 if check.fills_past else since
    )
    new_changes = [dated for dated in new_changes if _is_clear_of_gap(check, dated)]
    for event_id in (*contradicted, *withdrawn):
        connection.execute(_WITHDRAW_CHANGE, {"id": event_id})
    # A recount also updates the advertisers and example ads where the figures are unchanged.
    rewrites_all = check.news_from is None or check.has_earlier_rules
    for event_id, corrected in revised.items():
        if corrected != stored[event_id] or (rewrites_all and corrected.day > 0):
            columns = _event_columns(connection, check, corrected)
            connection.execute(_UPDATE_CHANGE, {**columns, "id": event_id})
    _insert_changes(connection, check, new_changes, known_stop=ongoing_stop(revised.values()))


def _is_clear_of_gap(check: CountedCheck, dated: DatedVolumeChange) -> bool:
    """Return whether the ads that no check has found cannot have faked a volume change."""
    if check.complete_from == date.min or (check.shows_all_falls and dated.kind in FALL_KINDS):
        return True
    return baseline_start(dated) >= check.index_of(check.complete_from)


def _insert_changes(
    connection: Connection,
    check: CountedCheck,
    changes: Collection[DatedVolumeChange],
    *,
    known_stop: DatedVolumeChange | None,
) -> None:
    new_stop = ongoing_stop(changes)
    for dated in changes:
        # Late-listed ads can reveal a cutback before a stop that users already know of.
        precedes_known_stop = known_stop is not None and dated.day < known_stop.day
        is_redundant = dated.kind is Kind.ADS_CUT_BACK and precedes_known_stop
        is_news = not is_redundant and _is_news(check, dated, is_lasting_stop=dated is new_stop)
        # News is confirmed today. A first count instead keeps the days on which regular checks
        # would have confirmed its volume changes.
        is_confirmed_today = is_news and check.counted_before is not None
        wait_days = dated.age_days if is_confirmed_today else dated.change.established_after
        confirmed = dated._replace(change=replace(dated.change, established_after=wait_days))
        columns = _event_columns(connection, check, confirmed)
        connection.execute(_INSERT_CHANGE, {**columns, "is_news": is_news})


def _is_news(check: CountedCheck, dated: DatedVolumeChange, *, is_lasting_stop: bool) -> bool:
    """Return whether to notify users of a new change: mainly if it is recent or an ongoing stop."""
    if check.news_from is None:
        return False
    if check.counted_before:
        return is_lasting_stop or dated.age_days <= MAX_NEWS_DAYS
    if check.news_from <= check.tracked_from:  # A first check.
        return is_lasting_stop or dated.day > check.index_of(check.tracked_from) - WEEK
    # The domain was checked again before its past was counted, or before its gap was filled.
    return dated.day + dated.change.established_after >= check.index_of(check.news_from)


def _event_columns(
    connection: Connection, check: CountedCheck, dated: DatedVolumeChange
) -> dict[str, object]:
    day = check.day - timedelta(days=dated.age_days)
    ads = attribute_change(connection, check.domain, dated, day, max_examples=MAX_AD_IDS)
    return {
        "domain": check.domain,
        "kind": dated.kind.value,
        "fetch": check.id,
        "day": day,
        "ads": dated.ads,
        "act": msgspec.json.encode(replace(dated.change, shares=ads.contributions)).decode(),
        "advertiser": ads.advertiser_id,
        "creatives": list(ads.creative_ids),
    }
