"""Store a domain's volume changes in `events`, after `events.activity` has counted its ads.

A volume change is a launch, stop or similar change in the number of ads. Suppose that a first check
shows that Oak launched 25 ads last spring, and 10 more this week. Both launches are stored, but
only the recent one is *news*, of which users are notified. The figures of a volume change are JSON
in the column `events.act`.

The `day` of a `DatedVolumeChange` is an index into the daily counts, from 0 (a year ago) to
`TODAY_INDEX` (the day of the check). `CountedCheck.index_of` converts a date to such an index.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from datetime import date, timedelta
from typing import NamedTuple

import msgspec
from sqlalchemy import Connection

from ppcfetch.ad_volume.change_ads import attribute_change
from ppcfetch.ad_volume.counts import TODAY_INDEX, ActivityCounts
from ppcfetch.ad_volume.revision import find_contradicted, revise_volume_changes
from ppcfetch.ad_volume.rules import baseline_start, ongoing_stop
from ppcfetch.ad_volume.thresholds import LOOKBACK_DAYS, MAX_NEWS_DAYS, WEEK
from ppcfetch.ad_volume.volume_changes import FALL_KINDS, DatedVolumeChange, VolumeChange
from ppcfetch.events.kinds import MAX_AD_IDS, VOLUME_CHANGE_KINDS
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind


@dataclass(frozen=True, slots=True)
class CountedCheck:
    """The check as of which a domain's ads were counted."""

    domain: str
    id: int
    day: date
    tracked_from: date
    """The day of the domain's first complete check."""
    last_examined_on: date | None
    """The day of the last count that looked for volume changes; None if this is the first."""
    news_from: date | None
    """The first day that no earlier check has covered; None if nobody is to be notified."""
    has_earlier_rules: bool = False
    """Whether an earlier version of the counting rules wrote the stored volume changes."""
    complete_from: date = date.min
    """The first day whose count no *gap* affects. A gap is ads that no check could read."""
    lacks_only_oldest_ads: bool = False
    """Whether the gap hides at most the oldest ads, which cannot fake a stop or cutback."""
    has_filled_past_gap: bool = False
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
    kinds = [kind.value for kind in VOLUME_CHANGE_KINDS]
    select_changes = t"""
        SELECT id, kind, day, act AS figures, fetch_id
        FROM events
        WHERE domain = {check.domain}
            AND kind = ANY(CAST({kinds} AS text[]))
            AND act IS NOT NULL
            AND NOT is_withdrawn
    """
    rows = run_sql(connection, select_changes).all()
    stored = {}
    for row in rows:
        figures = msgspec.convert(row.figures, VolumeChange)
        stored[row.id] = DatedVolumeChange(Kind(row.kind), check.index_of(row.day), figures)

    # The days long before the previous count have been examined already.
    lookback_index = 0
    if check.last_examined_on:
        lookback_index = check.index_of(check.last_examined_on) - LOOKBACK_DAYS

    contradicted: Collection[int] = ()
    if check.reviews_from_id is not None:
        reviewed = [row.id for row in rows if row.fetch_id >= check.reviews_from_id]
        contradicted = find_contradicted(counts.by_format, stored, reviewed, lookback_index)
    to_revise = {key: dated for key, dated in stored.items() if key not in contradicted}

    # The ads that were missing in a gap may reveal changes anywhere in the year.
    first_index = 0 if check.has_filled_past_gap else lookback_index
    revision = revise_volume_changes(counts.by_format, to_revise, first_index)

    for event_id in [*contradicted, *revision.withdrawn]:
        withdraw = t"""
            UPDATE events
            SET is_withdrawn = true, is_superseded = true
            WHERE id = {event_id} AND NOT is_withdrawn
        """
        run_sql(connection, withdraw)

    # A recount also updates the advertisers and example ads where the figures are unchanged.
    is_recount = check.news_from is None or check.has_earlier_rules
    for event_id, revised in revision.valid.items():
        is_in_counted_year = revised.day > 0
        if revised != stored[event_id] or (is_recount and is_in_counted_year):
            _update_event(connection, check, event_id, revised)

    new_changes = [dated for dated in revision.new if _is_clear_of_gap(check, dated)]
    known_stop = ongoing_stop(revision.valid.values())
    _insert_changes(connection, check, new_changes, known_stop=known_stop)


def _is_clear_of_gap(check: CountedCheck, dated: DatedVolumeChange) -> bool:
    """Return whether the ads that no check has found cannot have faked a volume change."""
    if check.complete_from == date.min:
        return True  # There is no gap.
    if check.lacks_only_oldest_ads and dated.kind in FALL_KINDS:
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

        # Users learn of the change only now, so record that it became certain today. But a first
        # count keeps the day on which regular checks would have been certain of it.
        figures = dated.change
        if is_news and check.last_examined_on is not None:
            figures = replace(figures, established_after=dated.age_days)
        _insert_event(connection, check, dated._replace(change=figures), is_news=is_news)


def _is_news(check: CountedCheck, dated: DatedVolumeChange, *, is_lasting_stop: bool) -> bool:
    """Return whether to notify users of a new change: mainly if it is recent or an ongoing stop."""
    if check.news_from is None:
        return False
    if check.last_examined_on:  # The usual case.
        return is_lasting_stop or dated.age_days <= MAX_NEWS_DAYS

    is_first_check = check.news_from <= check.tracked_from
    if is_first_check:
        days_before_check = check.index_of(check.tracked_from) - dated.day
        return is_lasting_stop or days_before_check < WEEK

    # The domain was checked again before its past was counted, or before its gap was filled. Report
    # what has become certain since the earlier check.
    certain_from_index = dated.day + dated.change.established_after
    return certain_from_index >= check.index_of(check.news_from)


def _insert_event(
    connection: Connection, check: CountedCheck, dated: DatedVolumeChange, *, is_news: bool
) -> None:
    columns = _event_columns(connection, check, dated)
    insert = t"""
        INSERT INTO events (
            domain, kind, fetch_id, day, is_news, ads,
            act, advertiser_id, creative_ids
        )
        VALUES (
            {check.domain}, {dated.kind.value}, {check.id}, {columns.day}, {is_news}, {dated.ads},
            CAST({columns.figures_json} AS jsonb), {columns.advertiser_id},
            CAST({columns.creative_ids} AS text[])
        )
    """
    run_sql(connection, insert)


def _update_event(
    connection: Connection, check: CountedCheck, event_id: int, dated: DatedVolumeChange
) -> None:
    columns = _event_columns(connection, check, dated)
    update = t"""
        UPDATE events
        SET day = {columns.day},
            ads = {dated.ads},
            act = CAST({columns.figures_json} AS jsonb),
            advertiser_id = {columns.advertiser_id},
            creative_ids = CAST({columns.creative_ids} AS text[])
        WHERE id = {event_id}
    """
    run_sql(connection, update)


class _EventColumns(NamedTuple):
    day: date
    figures_json: str
    advertiser_id: str | None
    creative_ids: list[str]


def _event_columns(
    connection: Connection, check: CountedCheck, dated: DatedVolumeChange
) -> _EventColumns:
    """Look up the advertisers and example ads of a volume change, and return what to store."""
    day = check.day - timedelta(days=dated.age_days)
    attribution = attribute_change(connection, check.domain, dated, day, max_examples=MAX_AD_IDS)
    figures = replace(dated.change, shares=attribution.contributions)
    return _EventColumns(
        day=day,
        figures_json=msgspec.json.encode(figures).decode(),
        advertiser_id=attribution.advertiser_id,
        creative_ids=list(attribution.creative_ids),
    )
