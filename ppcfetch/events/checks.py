"""Write the events of a check, in the transaction that ends it.

Suppose that today's check of oak.example has found three new ads, one of them from a stranger.
`write_events` stores events for the new ads, and one for the stranger's arrival. Users are notified
of the events that have `is_news`. Slower work, such as detecting a launch, is only queued.

Not every check can prove that something is absent:

- A *partial* check has read only the newest ads, because the archive's listing broke off or the
  domain has never been read completely. It reports only arrivals and new ads.
- A check with a *recent gap* has read to the end, but may have missed running ads (see
  `ppcfetch.checks.lifecycle.coverage`). It reports no advertiser as quiet. The next check without
  such a gap *fills the gap*, and reports what has ended meanwhile. `days.first_new_day` says which
  of the ads that it adds are new.

Except after a takedown, a complete check does not read the large table `ads`. It uses
`pending_ads`, where each saved page records its recently started ads, and the stored state of each
advertiser. So what a failed check found is reported by the next complete one.
"""

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import NamedTuple

from ppcfetch.days import RECENT_PERIOD, archive_day, archive_day_sql, first_new_day
from ppcfetch.events import advertisers, takedowns
from ppcfetch.events.check_context import CheckContext, run_in_check
from ppcfetch.events.day_queue import MERGE_DAYS_SQL
from ppcfetch.events.kinds import MAX_AD_IDS
from ppcfetch.infrastructure.database.driver import RawConnection
from ppcfetch.news_kinds import Kind

BACKFILL_PERIOD = timedelta(days=365)
"""How far before a domain's first check its events are backfilled."""
PHRASE_END_AGE = timedelta(days=7)
"""A phrase has ended when no ad has shown it for this long."""

_DAY = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class AcceptedCheck:
    """A complete or partial check that has just ended, and whose result is accepted."""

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


class _History(NamedTuple):
    """What was known about a domain before a check."""

    previous_checked_at: datetime | None
    """The time of the *previous check*: the last complete one without a recent gap."""
    tracked_from: date | None
    """The day of the first complete check."""
    taken_down_on: date | None
    """The day on which an ongoing takedown began."""
    added_ads: int | None
    """How many ads were first found since the previous check."""
    may_find_removed: bool
    """Whether this is a full check, and the domain has removed ads that may have reappeared."""


def write_events(raw: RawConnection, check: AcceptedCheck, *, is_partial: bool = False) -> None:
    """Store a check's events, and queue the slower work. The caller must lock the domain."""
    history = _read_history(raw, check)
    is_first = history.tracked_from is None and not is_partial
    context = _build_context(raw, check, history, is_first=is_first)
    if is_partial:
        _write_partial_check(context, history)
    else:
        _write_complete_check(context, check, history)


def _write_partial_check(context: CheckContext, history: _History) -> None:
    if history.tracked_from:
        changes = advertisers.read_state_changes(context)
    else:
        changes = advertisers.read_newcomers(context)
    advertisers.write_advertiser_events(context, [change for change in changes if change.is_active])
    _insert_new_ad_events(context)


def _write_complete_check(context: CheckContext, check: AcceptedCheck, history: _History) -> None:
    if context.is_first:
        context.insert_domain_event(Kind.TRACKING_BEGAN, day=context.today, ads=check.found)

    if check.lost:
        first_missed_on = archive_day(check.checked_before or check.finished_at)
        takedowns.begin_takedown(context, check.lost, first_missed_on)
    elif history.taken_down_on:
        takedowns.end_takedown_if_ads_are_back(context, history.taken_down_on)
    elif history.may_find_removed:
        takedowns.undo_removal_if_most_are_back(context)

    changes = advertisers.read_state_changes(context)
    if check.has_recent_gap:
        changes = [change for change in changes if change.is_active]
    advertisers.write_advertiser_events(context, changes)

    recent_ads = _insert_new_ad_events(context)

    _queue_count(context)
    # `pending_ads` has only recently started ads. If more ads than those were added, the others are
    # older, and their events must be backfilled.
    has_older_ads = recent_ads < (history.added_ads or 0) or (context.is_first and check.found > 0)
    if has_older_ads or check.may_fill_gap:
        _queue_backfill(context, history.tracked_from or context.today)
    if context.today > context.previous_day and not check.has_recent_gap:
        _queue_phrase_endings(context)


def _read_history(raw: RawConnection, check: AcceptedCheck) -> _History:
    select_history = t"""
        SELECT previous.checked_at AS previous_checked_at,
            (
                SELECT day
                FROM events
                WHERE domain = {check.domain}
                    AND advertiser_id IS NULL
                    AND kind = {Kind.TRACKING_BEGAN}
                LIMIT 1
            ) AS tracked_from,
            (SELECT max(day) FROM takedowns WHERE domain = {check.domain}) AS taken_down_on,
            (
                SELECT CAST(sum(new) AS bigint)
                FROM fetches
                WHERE domain = {check.domain} AND id > coalesce(previous.id, 0)
            ) AS added_ads,
            EXISTS (
                SELECT FROM removals, fetches
                WHERE removals.domain = {check.domain}
                    AND fetches.id = {check.check_id}
                    AND fetches.kind = 'full'
            ) AS may_find_removed
        FROM (SELECT) AS single_row  -- Yields a row even without a previous check.
        LEFT JOIN (
            SELECT id, checked_at
            FROM complete_checks
            WHERE domain = {check.domain} AND id < {check.check_id} AND NOT has_recent_gap
            ORDER BY id DESC
            LIMIT 1
        ) AS previous ON true
    """
    [row] = run_in_check(raw, select_history).fetchall()
    return _History(*row)


def _build_context(
    raw: RawConnection, check: AcceptedCheck, history: _History, *, is_first: bool
) -> CheckContext:
    today = archive_day(check.as_of or check.finished_at)
    previous_day = today
    if is_first:
        old_until = today - RECENT_PERIOD  # The ads of the last 7 days are new.
    else:
        # Retention may have deleted the previous check, and the clock may have been set back.
        previous_checked_at = history.previous_checked_at or check.checked_before
        if previous_checked_at:
            previous_day = min(archive_day(previous_checked_at), today)
        # An ad is new in the check that first finds it, unless it began long before: then a more
        # thorough check has merely found an old ad.
        old_until = first_new_day(today, previous_day, after_gap=check.may_fill_gap) - _DAY

    return CheckContext(
        raw=raw,
        domain=check.domain,
        id=check.check_id,
        finished_at=check.finished_at,
        is_first=is_first,
        may_find_old=is_first or check.may_fill_gap,
        today=today,
        previous_day=previous_day,
        old_until=old_until,
    )


def _insert_new_ad_events(context: CheckContext) -> int:
    """Turn the domain's `pending_ads` into events by advertiser and day. Return how many ads."""
    insert_events = t"""
        WITH recent_ads AS (
            DELETE FROM pending_ads
            WHERE domain = {context.domain}
            RETURNING *, {archive_day_sql(t"first_shown")} AS day
        )
        INSERT INTO events (
            domain, kind, fetch_id, known_at,
            advertiser_id, day, ads, creative_ids, is_news, only_warns
        )
        SELECT {context.domain}, {Kind.NEW_ADS}, {context.id}, {context.finished_at},
            advertiser_id, day, count(*),
            (array_agg(creative_id ORDER BY first_shown DESC, creative_id))[:{MAX_AD_IDS:literal}],
            is_new OR only_warns, only_warns
        FROM recent_ads,
            LATERAL (SELECT day > {context.old_until} AS is_new) AS dated,
            -- `may_warn` is set for a running ad of an advertiser that a user has marked as
            -- "somebody else". Even if that ad is old, its event warns such users, but no others.
            LATERAL (SELECT may_warn AND NOT (is_new OR {context.is_first}) AS only_warns) AS older
        GROUP BY advertiser_id, day, is_new, only_warns
        ORDER BY day, advertiser_id
        RETURNING ads
    """
    return sum(event.ads for event in context.run(insert_events).fetchall())


def _queue_count(context: CheckContext) -> None:
    """Queue the count of ads by day, which also detects launches and stops; see `activity`."""
    news_from = context.today if context.is_first else context.previous_day + _DAY
    context.run(t"""
        INSERT INTO event_queue (domain, task, first_day, last_day, news_from)
        VALUES ({context.domain}, 'activity', {context.today}, {context.today}, {news_from})
        {MERGE_DAYS_SQL}
    """)


def _queue_backfill(context: CheckContext, tracked_from: date) -> None:
    """Queue the events of the past; see `past`."""
    context.run(t"""
        INSERT INTO event_queue (domain, task, first_day, last_day)
        VALUES ({context.domain}, 'past', {tracked_from - BACKFILL_PERIOD}, {context.today})
        {MERGE_DAYS_SQL}
    """)


def _queue_phrase_endings(context: CheckContext) -> None:
    """Queue the search for phrases that have ended, if the words of any ad have been read."""
    first_day = context.previous_day + _DAY
    context.run(t"""
        INSERT INTO event_queue (domain, task, first_day, last_day, news_from)
        SELECT {context.domain}, 'endings', {first_day}, {context.today}, {first_day}
        WHERE EXISTS (SELECT FROM ad_versions WHERE domain = {context.domain})
        {MERGE_DAYS_SQL}
    """)
