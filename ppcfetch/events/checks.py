"""Write the events of a check, in the transaction that ends it.

The events are new ads, advertisers that arrive or go quiet (no ad for 30 days), and *takedowns*, in
which almost all running ads leave Google's archive. Users are notified of events with `is_news`.

A complete check reads the large table `ads` only after a takedown. Otherwise it uses `pending_ads`,
where each saved page records its recently started ads, and `domain_advertisers.state`, the state at
the last complete check. So what a failed check found is reported by the next complete one.

An ad is new in the check that first finds it, unless it began before `days.first_new_day`: then a
more thorough check has found an old ad. If that ad is running, it still warns users who marked its
advertiser as "somebody else". In a first check, the ads of the last 7 days are new.

A check has a *recent gap* if it may have missed running ads (`ppcfetch.checks.lifecycle.coverage`).
It reports only what it has found. The next check without one *fills the gap*: it reports what has
ended since the last check before the gap. Of the ads that it adds, only those that began in the
week up to that earlier check, or later, are new.
"""

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import Any, TypedDict

from ppcfetch.days import (
    ACTIVE_PERIOD,
    RECENT_PERIOD,
    archive_day,
    archive_day_sql,
    first_new_day,
    start_of,
)
from ppcfetch.events.day_queue import MERGE_DAYS_SQL
from ppcfetch.events.kinds import MAX_AD_IDS
from ppcfetch.infrastructure.database.driver import RawConnection, run_prepared
from ppcfetch.infrastructure.database.sql import fragment_text
from ppcfetch.news_kinds import Kind

BACKFILL_PERIOD = timedelta(days=365)
"""How far before a domain's first check its events are backfilled."""
PHRASE_END_AGE = timedelta(days=7)
"""A phrase has ended when no ad has shown it for this long."""

_DAY = timedelta(days=1)
_MERGE_DAYS = fragment_text(MERGE_DAYS_SQL)

# One row about the domain's earlier checks. `previous` is the last complete one without a recent
# gap. `fetches` has one row per check.
_SELECT_PREVIOUS_STATE = f"""
SELECT previous.checked_at AS compared_at,
    (
        SELECT day FROM events
        WHERE domain = %(domain)s AND advertiser_id IS NULL AND kind = '{Kind.TRACKING_BEGAN}'
        LIMIT 1
    ) AS tracked_from,
    -- The day on which an ongoing takedown began.
    (SELECT max(day) FROM takedowns WHERE domain = %(domain)s) AS taken_down_on,
    (
        SELECT CAST(sum(new) AS bigint) FROM fetches
        WHERE domain = %(domain)s AND id > coalesce(previous.id, 0)
    ) AS new,  -- The ads first found since the previous check.
    EXISTS (
        SELECT FROM removals, fetches
        WHERE removals.domain = %(domain)s AND fetches.id = %(fetch)s AND fetches.kind = 'full'
    ) AS may_find_removed  -- Whether removed ads may have reappeared.
FROM (SELECT) single_row  -- Yields a row even without a previous check.
LEFT JOIN (
    SELECT id, checked_at FROM complete_checks
    WHERE domain = %(domain)s AND id < %(fetch)s AND NOT has_recent_gap
    ORDER BY id DESC LIMIT 1
) previous ON true
""".encode()

_INSERT_DOMAIN_EVENT = b"""
INSERT INTO events (domain, kind, fetch_id, known_at, day, ads, away_since)
VALUES (%(domain)s, %(kind)s, %(fetch)s, %(known_at)s, %(day)s, %(ads)s, %(away_since)s)
"""

# Marks the advertisers that this check missed. If seen again they count as having returned, however
# short the gap.
_REMOVE_ADVERTISERS = b"""
UPDATE domain_advertisers SET is_removed = true, state = 'removed', away_since = last_shown
WHERE domain = %(domain)s AND seen_in IS DISTINCT FROM %(fetch)s
"""

# Counts the ads that advertisers have regained since the ongoing takedown. `ads_left` is how many
# the takedown left them (NULL if they lost none), and `seen_in` the last check that found them.
_COUNT_RETURNED_ADS = b"""
SELECT CAST(coalesce(sum(listed.ads - account.ads_left), 0) AS bigint) AS ads
FROM takedowns JOIN domain_advertisers account USING (domain), LATERAL (
    SELECT count(*) AS ads FROM ads
    WHERE domain = account.domain AND advertiser_id = account.advertiser_id
        AND last_fetch_id >= takedowns.fetch_id
) listed
WHERE takedowns.domain = %(domain)s AND ads_left IS NOT NULL AND seen_in > takedowns.fetch_id
"""

# Counts the ads that the domain's owner started in another account since the old were last found.
_COUNT_MOVED_ADS = f"""
SELECT count(*) AS ads
FROM takedowns JOIN owner_accounts USING (domain)
JOIN domain_advertisers USING (domain, advertiser_id) JOIN ads USING (domain, advertiser_id)
WHERE domain = %(domain)s AND ads_left IS NULL AND last_fetch_id >= takedowns.fetch_id
    AND {fragment_text(archive_day_sql(t"ads.first_shown"))}
        >= takedowns.day - {RECENT_PERIOD.days}
    AND first_fetch_id > (
        SELECT coalesce(max(id), 0) FROM complete_checks
        WHERE domain = %(domain)s AND id < takedowns.fetch_id AND NOT is_doubted
    )
""".encode()

_END_TAKEDOWN = b"""
UPDATE domain_advertisers SET ads_left = NULL WHERE domain = %(domain)s AND ads_left IS NOT NULL
"""

# Removed ads count again once the returned ads outnumber the active ads that are still missing.
# This runs only in a full check, and in the check that ends the takedown.
_UNDO_REMOVAL = f"""
UPDATE events takedown SET is_undone = true
WHERE domain = %(domain)s AND kind = '{Kind.TAKEN_DOWN}' AND advertiser_id IS NULL
    AND NOT is_undone AND (
        SELECT count(*) FILTER (WHERE last_fetch_id > takedown.fetch_id) > count(*) FILTER (
            WHERE last_fetch_id < takedown.fetch_id
                AND last_shown > takedown.day - {ACTIVE_PERIOD.days}
        )
        FROM ads WHERE domain = takedown.domain AND first_fetch_id < takedown.fetch_id
    )
""".encode()

# One row per advertiser whose stored state is outdated. It `has_come` if it has become active
# since the previous check, even if it has gone quiet again. An advertiser stored as quiet needs a
# showing after `away_since` for that: otherwise the clock was merely set back.
_SELECT_STATE_CHANGES = b"""
SELECT advertiser_id, state, first_shown, last_shown, away_since, has_come, was_active, is_active
FROM domain_advertisers, LATERAL (
    SELECT state IS DISTINCT FROM 'active' AND last_shown >= %(was_active_from)s
        AND (state = 'quiet' AND last_shown <= away_since) IS NOT true AS has_come
) arrival, LATERAL (
    SELECT (has_come OR state = 'active') IS true AS was_active,
        ((has_come OR state = 'active') AND last_shown >= %(active_from)s) IS true AS is_active
) judged
WHERE domain = %(domain)s AND NOT is_removed AND (
    state IS DISTINCT FROM CASE WHEN is_active THEN 'active' ELSE 'quiet' END
    OR NOT is_active AND away_since IS DISTINCT FROM last_shown
)
"""

# The same columns, for a domain without a complete check: the active advertisers that no earlier
# partial check (one that stopped at its spending limit, `needs_consent`) has found.
_SELECT_NEWCOMERS = b"""
SELECT advertiser_id, state, first_shown, last_shown, away_since,
    true AS has_come, true AS was_active, true AS is_active
FROM domain_advertisers account, (
    SELECT max(id) AS id FROM fetches WHERE domain = %(domain)s AND id < %(fetch)s AND needs_consent
) earlier
WHERE domain = %(domain)s AND state IS NULL AND last_shown >= %(active_from)s
    AND earlier.id IS NOT NULL AND NOT EXISTS (
        SELECT FROM ads WHERE domain = account.domain AND advertiser_id = account.advertiser_id
            AND first_fetch_id <= earlier.id
    )
"""

_SET_STATE = b"""
UPDATE domain_advertisers SET state = %(state)s,
    away_since = CASE %(state)s WHEN 'active' THEN away_since ELSE last_shown END
WHERE domain = %(domain)s AND advertiser_id = ANY(CAST(%(advertisers)s AS text[]))
"""

# Inserts one event per new or returning advertiser. `counted` has its active ads, and `resumed` the
# start of its first new ad since it was away. At a first check, an advertiser is new only if all
# its ads are, so an undated ad ('-infinity') rules it out.
_INSERT_ARRIVALS = f"""
INSERT INTO events (domain, kind, fetch_id, known_at, advertiser_id, day, away_since, ads, is_news)
SELECT %(domain)s, '{Kind.ADVERTISER_ACTIVE}', %(fetch)s, %(known_at)s, arrived.advertiser_id,
    least(arrived.day, resumed.day), away_since, counted.ads, is_news
FROM unnest(
    CAST(%(advertisers)s AS text[]), CAST(%(days)s AS date[]), CAST(%(away)s AS date[]),
    CAST(%(news)s AS boolean[])
) AS arrived (advertiser_id, day, away_since, is_news)
CROSS JOIN LATERAL (
    SELECT coalesce(sum(ended) FILTER (WHERE day > %(quiet_until)s), 0) AS ads,
        bool_or(day = '-infinity' AND started > 0) AS is_undated
    FROM ad_days WHERE domain = %(domain)s AND advertiser_id = arrived.advertiser_id
) counted
CROSS JOIN LATERAL (
    SELECT min(day) AS day FROM ad_days
    WHERE domain = %(domain)s AND advertiser_id = arrived.advertiser_id AND started > 0
        AND day > arrived.away_since
) resumed
WHERE (%(is_first)s AND is_undated) IS NOT true
ORDER BY arrived.advertiser_id
""".encode()

_INSERT_QUIET_EVENTS = f"""
INSERT INTO events (domain, kind, fetch_id, known_at, advertiser_id, day, away_since, is_news)
SELECT %(domain)s, '{Kind.ADVERTISER_QUIET}', %(fetch)s, %(known_at)s, advertiser_id,
    away_since + {ACTIVE_PERIOD.days}, away_since, is_news
FROM unnest(
    CAST(%(advertisers)s AS text[]), CAST(%(away)s AS date[]), CAST(%(news)s AS boolean[])
) AS gone (advertiser_id, away_since, is_news)
ORDER BY advertiser_id
""".encode()

# Consumes the domain's `pending_ads`, and inserts their events, grouped by advertiser and day. Ads
# that began by `old_until` are not news, except as a warning about "somebody else" (`may_warn`).
_INSERT_NEW_AD_EVENTS = f"""
WITH found AS (
    DELETE FROM pending_ads WHERE domain = %(domain)s
    RETURNING *, {fragment_text(archive_day_sql(t"first_shown"))} AS day
)
INSERT INTO events
    (domain, kind, fetch_id, known_at, advertiser_id, day, ads, creative_ids, is_news, only_warns)
SELECT %(domain)s, '{Kind.NEW_ADS}', %(fetch)s, %(known_at)s, advertiser_id, day, count(*),
    (array_agg(creative_id ORDER BY first_shown DESC, creative_id))[:{MAX_AD_IDS}],
    is_new OR only_warns, only_warns
FROM found,
    LATERAL (SELECT day > %(old_until)s AS is_new) dated,
    LATERAL (SELECT may_warn AND NOT (is_new OR %(is_first)s) AS only_warns) older
GROUP BY advertiser_id, day, is_new, only_warns ORDER BY day, advertiser_id
RETURNING ads
""".encode()

_QUEUE_BACKFILL = f"""
INSERT INTO event_queue (domain, task, first_day, last_day)
VALUES (%(domain)s, 'past', %(past_from)s, %(today)s) {_MERGE_DAYS}
""".encode()

_QUEUE_ACTIVITY = f"""
INSERT INTO event_queue (domain, task, first_day, last_day, news_from)
VALUES (%(domain)s, 'activity', %(today)s, %(today)s, %(news_from)s) {_MERGE_DAYS}
""".encode()

_QUEUE_PHRASE_ENDINGS = f"""
INSERT INTO event_queue (domain, task, first_day, last_day, news_from)
SELECT %(domain)s, 'endings', %(next_day)s, %(today)s, %(next_day)s
WHERE EXISTS (SELECT FROM ad_versions WHERE domain = %(domain)s) {_MERGE_DAYS}
""".encode()


@dataclass(frozen=True, slots=True)
class CompleteCheck:
    """A check that has just read its domain's ads to the end, and whose result is accepted."""

    domain: str
    check_id: int
    finished_at: datetime
    checked_before: datetime | None
    """When the previous check that read to the end finished, accepted or not."""
    found: int
    lost: int = 0
    """The number of ads lost in a takedown that this check confirms; otherwise 0."""
    as_of: datetime | None = None
    """The time that the result describes; None for `finished_at`."""
    has_recent_gap: bool = False
    """Whether the check may have missed running ads."""
    may_fill_gap: bool = False
    """Whether earlier checks may have missed the ads that this one has added."""


class _Parameters(TypedDict):
    """The parameters that this module's statements share. Days are in the archive's time zone."""

    domain: str
    fetch: int  # The ID of the check.
    known_at: datetime
    is_first: bool  # This is the domain's first complete check.
    may_find_old: bool  # What this check adds may have been running long before.
    today: date
    next_day: date  # The day after the previous check.
    old_until: date  # An ad that began on or before this day is not new.
    quiet_until: date  # An ad last shown on or before this day is no longer active.
    active_from: datetime  # An advertiser last shown at or after this time is active.
    was_active_from: datetime  # The same limit, as it was at the previous check.
    past_from: date  # The earliest day to backfill.


def write_events(raw: RawConnection, check: CompleteCheck, *, is_partial: bool = False) -> None:
    """Store a check's events, and queue the slower work. The caller must lock the domain.

    A check that `is_partial` has read only the newest ads: the archive's listing broke off, or the
    domain has never been read completely. It can prove arrivals and new ads, but no absence.
    """
    check_key = {"domain": check.domain, "fetch": check.check_id}
    previous = run_prepared(raw, _SELECT_PREVIOUS_STATE, check_key).fetchall()[0]
    is_first = previous.tracked_from is None and not is_partial
    values = _shared_parameters(check, previous, is_first=is_first)
    if is_partial:
        query = _SELECT_STATE_CHANGES if previous.tracked_from else _SELECT_NEWCOMERS
        active_rows = [row for row in run_prepared(raw, query, values).fetchall() if row.is_active]
        _write_advertiser_events(raw, values, active_rows)
        run_prepared(raw, _INSERT_NEW_AD_EVENTS, values)
        return

    _write_domain_events(raw, check, previous, values)
    changed_rows = run_prepared(raw, _SELECT_STATE_CHANGES, values).fetchall()
    if check.has_recent_gap:
        changed_rows = [row for row in changed_rows if row.is_active]
    _write_advertiser_events(raw, values, changed_rows)
    recent_ads = sum(row.ads for row in run_prepared(raw, _INSERT_NEW_AD_EVENTS, values).fetchall())
    # Older ads were not in `pending_ads`, so their events must be backfilled.
    has_older_ads = recent_ads < (previous.new or 0) or (is_first and check.found > 0)
    _queue_slow_work(raw, check, values, has_older_ads=has_older_ads)


def _queue_slow_work(
    raw: RawConnection, check: CompleteCheck, values: _Parameters, *, has_older_ads: bool
) -> None:
    """Queue the search for volume changes and, if needed, for past events and ended phrases."""
    news_from = values["today"] if values["is_first"] else values["next_day"]
    run_prepared(raw, _QUEUE_ACTIVITY, {**values, "news_from": news_from})
    if has_older_ads or check.may_fill_gap:
        run_prepared(raw, _QUEUE_BACKFILL, values)
    is_new_day = values["today"] >= values["next_day"]
    if is_new_day and not check.has_recent_gap:
        run_prepared(raw, _QUEUE_PHRASE_ENDINGS, values)


def _shared_parameters(check: CompleteCheck, previous: Any, *, is_first: bool) -> _Parameters:
    """Compute a check's parameters. `previous` is the row of `_SELECT_PREVIOUS_STATE`."""
    today = archive_day(check.as_of or check.finished_at)
    # Retention may have deleted the previous check, and the clock may have been set back.
    compared_at = None if is_first else previous.compared_at or check.checked_before
    previous_day = min(archive_day(compared_at), today) if compared_at else today
    if is_first:
        old_until = today - RECENT_PERIOD
    else:
        old_until = first_new_day(today, previous_day, after_gap=check.may_fill_gap) - _DAY
    return {
        "domain": check.domain,
        "fetch": check.check_id,
        "known_at": check.finished_at,
        "is_first": is_first,
        "may_find_old": is_first or check.may_fill_gap,
        "today": today,
        "next_day": previous_day + _DAY,
        "old_until": old_until,
        "quiet_until": today - ACTIVE_PERIOD,
        "active_from": start_of(today - ACTIVE_PERIOD + _DAY),
        "was_active_from": start_of(previous_day - ACTIVE_PERIOD + _DAY),
        "past_from": (previous.tracked_from or today) - BACKFILL_PERIOD,
    }


def _write_domain_events(
    raw: RawConnection, check: CompleteCheck, previous: Any, values: _Parameters
) -> None:
    """Record the start of tracking, a takedown, or the end of a takedown."""

    def write(kind: Kind, **columns: object) -> None:
        defaults = {"day": values["today"], "ads": check.found, "away_since": None}
        event = {**defaults, "kind": kind.value, **columns}
        run_prepared(raw, _INSERT_DOMAIN_EVENT, {**values, **event})

    if values["is_first"]:
        write(Kind.TRACKING_BEGAN)
    if check.lost:
        run_prepared(raw, _REMOVE_ADVERTISERS, values)
        first_missed = archive_day(check.checked_before or check.finished_at)
        write(Kind.TAKEN_DOWN, ads=check.lost, day=min(first_missed, values["today"]))
    elif previous.taken_down_on:
        returned = run_prepared(raw, _COUNT_RETURNED_ADS, values).fetchall()[0].ads
        moved = run_prepared(raw, _COUNT_MOVED_ADS, values).fetchall()[0].ads
        if ads := returned + moved:
            run_prepared(raw, _END_TAKEDOWN, values)
            run_prepared(raw, _UNDO_REMOVAL, values)
            kind = Kind.ADS_BACK if returned else Kind.ADS_MOVED
            write(kind, ads=ads, away_since=previous.taken_down_on)
    elif previous.may_find_removed:
        run_prepared(raw, _UNDO_REMOVAL, values)


def _write_advertiser_events(raw: RawConnection, values: _Parameters, changed: list[Any]) -> None:
    """Store the state of the `changed` advertisers, and record who has arrived or gone quiet."""
    for state, is_active in (("active", True), ("quiet", False)):
        if advertisers := [row.advertiser_id for row in changed if row.is_active == is_active]:
            run_prepared(raw, _SET_STATE, {**values, "state": state, "advertisers": advertisers})
    arrivals = [row for row in changed if row.has_come and _is_arrival(row, values)]
    if arrivals:
        known_on = archive_day(values["known_at"])
        columns = {
            "advertisers": [row.advertiser_id for row in arrivals],
            "days": [min(_arrived_on(row, values), known_on) for row in arrivals],
            "away": [row.away_since and archive_day(row.away_since) for row in arrivals],
            # An advertiser that came and went between two checks is not news.
            "news": [row.is_active for row in arrivals],
        }
        run_prepared(raw, _INSERT_ARRIVALS, {**values, **columns})
    gone = [row for row in changed if row.was_active and row.last_shown and not row.is_active]
    if gone:
        columns = {
            "advertisers": [row.advertiser_id for row in gone],
            "away": [archive_day(row.last_shown) for row in gone],
            "news": [not row.has_come for row in gone],
        }
        run_prepared(raw, _INSERT_QUIET_EVENTS, {**values, **columns})


def _is_arrival(row: Any, values: _Parameters) -> bool:
    """Return whether an advertiser that became active gets an event.

    A returning advertiser always does. A new one does not if it is itself the target of the check,
    or if it has older ads and is found by a first check, or by one that fills a gap.
    """
    if row.away_since is not None:
        return True
    if row.advertiser_id == values["domain"]:
        return False
    is_recent = row.first_shown and archive_day(row.first_shown) > values["old_until"]
    return bool(is_recent or not values["may_find_old"])


def _arrived_on(row: Any, values: _Parameters) -> date:
    """Return the day by which an advertiser had arrived. A new ad may prove an earlier day."""
    if row.state == "removed":
        return archive_day(values["known_at"])
    if row.away_since:
        return archive_day(row.last_shown)
    return archive_day(row.first_shown or row.last_shown)
