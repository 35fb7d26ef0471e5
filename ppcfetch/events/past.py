"""Backfill a domain's history with events for new ads and advertisers, from the ads' dates.

Ada starts to watch oak.example today, and its *History* page should show what happened last spring.
No check reported that, so workers derive the events of the year before the first check. They do
the same for old ads that a later check finds. Only missing events are written, so the backfill is
idempotent. Nobody is notified of them.

The table `ad_days` counts each advertiser's ads that were first shown (`started`) and last shown
(`ended`) on each day. An unknown day is '-infinity', and an empty advertiser ID is the total.
"""

from datetime import date, timedelta
from string.templatelib import Template

from sqlalchemy import Connection, Engine

from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import ACTIVE_PERIOD, archive_day_sql, start_of_sql
from ppcfetch.events.day_queue import QueuedDays, process_day_queue
from ppcfetch.events.kinds import MAX_AD_IDS
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind

_AD_BATCH_SIZE = 20_000
"""Roughly how many ads one transaction reads. Ads that started on the same day are never split."""
_ADVERTISER_BATCH_SIZE = 250


def backfill_events(engine: Engine, length: timedelta) -> int:
    """Backfill queued domains for `length`, latest days first; return the number of batches.

    Raises: DatabaseUnavailable.
    """
    return process_day_queue(engine, "past", length, _backfill_batch)


def _backfill_batch(connection: Connection, queued: QueuedDays) -> date:
    """Backfill the latest queued days, and return the earliest day covered."""
    domain = queued.domain
    # Count back from the last day until a batch of started ads is full.
    select_first_day = t"""
        SELECT max(day)
        FROM (
            -- The inner sum is the ads of one day, and the outer sum adds all later days.
            SELECT day, sum(sum(started)) OVER (ORDER BY day DESC) AS ads_since_day
            FROM ad_days
            WHERE domain = {domain}
                AND advertiser_id = ''
                AND day BETWEEN {queued.first_day} AND {queued.last_day}
            GROUP BY day
        ) AS days
        WHERE ads_since_day >= {_AD_BATCH_SIZE}
    """
    first_day: date = run_sql(connection, select_first_day).scalar() or queued.first_day

    # All backfilled events belong to the domain's first check.
    select_first_check = t"""
        SELECT min(fetch_id)
        FROM events
        WHERE domain = {domain} AND kind = {Kind.TRACKING_BEGAN} AND advertiser_id IS NULL
    """
    check_id = run_sql(connection, select_first_check).scalar()

    _insert_new_ad_events(
        connection, domain, check_id, first_day=first_day, last_day=queued.last_day
    )

    # Advertisers are backfilled once, with the final batch.
    if first_day == queued.first_day:
        advertiser_ids = _read_recent_advertisers(connection, domain, first_day)
        for start in range(0, len(advertiser_ids), _ADVERTISER_BATCH_SIZE):
            batch = advertiser_ids[start : start + _ADVERTISER_BATCH_SIZE]
            _insert_advertiser_events(connection, domain, check_id, batch, first_day=first_day)
    return first_day


def _insert_new_ad_events(
    connection: Connection, domain: str, check_id: int | None, *, first_day: date, last_day: date
) -> None:
    """Insert one event for each advertiser and day with started ads that no event covers.

    If an advertiser started 10 ads on a day and events cover 7, the new event is for the other 3.
    """
    # The ads that are in an event, or are waiting for one.
    reported = t"""
        SELECT advertiser_id, day, ads, creative_ids
        FROM events
        WHERE domain = {domain} AND kind = {Kind.NEW_ADS} AND day BETWEEN {first_day} AND {last_day}
        UNION ALL
        SELECT advertiser_id, {archive_day_sql(t"first_shown")}, 1, ARRAY[creative_id]
        FROM pending_ads
        WHERE domain = {domain}
    """
    # One row for each advertiser and day: its started ads minus its reported ads.
    missing = t"""
        SELECT advertiser_id, day, CAST(sum(ads) AS integer) AS ads
        FROM (
            SELECT advertiser_id, day, started AS ads
            FROM ad_days
            WHERE domain = {domain}
                AND advertiser_id <> ''
                AND day BETWEEN {first_day} AND {last_day}
            UNION ALL SELECT advertiser_id, day, -ads FROM reported
        ) AS counted
        GROUP BY advertiser_id, day
        HAVING sum(ads) > 0
    """
    # One row for each ad that started on one of those days, and that no event names.
    examples = t"""
        SELECT advertiser_id, day, creative_id, first_shown, first_fetch_id
        FROM (SELECT DISTINCT day FROM missing) AS days
        CROSS JOIN unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS wanted (format)
        CROSS JOIN LATERAL (
            SELECT *
            FROM ads
            WHERE format = wanted.format
                AND domain = {domain}
                AND first_shown >= {start_of_sql(t"day")}
                AND first_shown < {start_of_sql(t"day + 1")}
            OFFSET 0  -- Stops the planner from flattening this index look-up per day and format.
        ) AS ads_of_day
        WHERE creative_id NOT IN (SELECT unnest(creative_ids) FROM reported)
    """
    # Join `missing` with `examples` by grouping their rows together. A group has a row for each
    # example, and at most one row from `missing`.
    missing_with_examples = t"""
        SELECT advertiser_id, day,
            max(ads) AS ads,  -- Only the row from `missing` has a value.
            array_agg(creative_id ORDER BY first_fetch_id DESC, first_shown DESC, creative_id)
                FILTER (WHERE creative_id IS NOT NULL) AS example_ids
        FROM (
            SELECT advertiser_id, day, ads, NULL, NULL, NULL FROM missing
            UNION ALL
            SELECT advertiser_id, day, NULL, creative_id, first_shown, first_fetch_id FROM examples
        ) AS combined (advertiser_id, day, ads, creative_id, first_shown, first_fetch_id)
        GROUP BY day, advertiser_id
    """
    insert_events = t"""
        WITH reported AS MATERIALIZED ({reported}),
            missing AS MATERIALIZED ({missing}),
            examples AS ({examples})
        INSERT INTO events (domain, kind, fetch_id, is_news, advertiser_id, day, ads, creative_ids)
        SELECT {domain}, {Kind.NEW_ADS}, {check_id}, false, advertiser_id, day, ads,
            -- An event names no more ads than it counts.
            coalesce(example_ids[1 : least(ads, {MAX_AD_IDS:literal})], '{{}}')
        FROM ({missing_with_examples}) AS new_events
        WHERE ads > 0
        ORDER BY day, advertiser_id
    """
    run_sql(connection, insert_events)


def _read_recent_advertisers(connection: Connection, domain: str, first_day: date) -> list[str]:
    """Return the advertisers that may have arrived or gone quiet since `first_day`."""
    active_from = t"CAST({first_day} AS date) - {ACTIVE_PERIOD.days:literal}"
    select_advertisers = t"""
        SELECT advertiser_id
        FROM domain_advertisers
        WHERE domain = {domain}
            AND state IS NOT NULL  -- Otherwise the next check treats the advertiser as new.
            -- If checks have missed ads, that gap would fake arrivals and pauses. The check that
            -- fills the gap queues the backfill again.
            AND (
                SELECT gap_before IS NULL AND gap_after IS NULL FROM domains WHERE domain = {domain}
            )
            AND last_shown >= {start_of_sql(active_from)}
        ORDER BY advertiser_id
    """
    return list(run_sql(connection, select_advertisers).scalars())


def _insert_advertiser_events(
    connection: Connection,
    domain: str,
    check_id: int | None,
    advertiser_ids: list[str],
    *,
    first_day: date,
) -> None:
    """Insert an event for each day on which an advertiser became active or went quiet."""
    # One row for each such day. `away_since` is the last showing before the advertiser's absence.
    transitions = t"""
        SELECT advertiser_id, day, active_ads,
            CASE
                WHEN active_ads = 0 THEN {Kind.ADVERTISER_QUIET}
                ELSE {Kind.ADVERTISER_ACTIVE}
            END AS kind,
            CASE
                WHEN active_ads = 0 THEN day
                ELSE lag(day) OVER (PARTITION BY advertiser_id ORDER BY day)  -- When it went quiet.
            END - {ACTIVE_PERIOD.days:literal} AS away_since
        FROM ({_active_ads_sql(domain, advertiser_ids)}) AS daily_totals
        WHERE change <> 0
            AND (
                active_ads = 0  -- It has no active ad left.
                OR active_ads - change = 0  -- It had none the day before.
            )
    """
    # An event's kind and the start of the absence identify it, even if its day differs.
    event_key = t"concat(kind, away_since)"
    # One row for each advertiser that already has events.
    reported = t"""
        SELECT advertiser_id, min(day) AS first_day, array_agg({event_key}) AS event_keys
        FROM events
        WHERE domain = {domain}
            AND kind IN ({Kind.ADVERTISER_ACTIVE}, {Kind.ADVERTISER_QUIET})
            AND advertiser_id = ANY({advertiser_ids})
        GROUP BY advertiser_id
    """
    last_check_day = t"SELECT {archive_day_sql(t'checked_at')} FROM domains WHERE domain = {domain}"
    insert_events = t"""
        WITH transitions AS ({transitions}), reported AS ({reported})
        INSERT INTO events (domain, kind, fetch_id, is_news, advertiser_id, day, away_since, ads)
        SELECT {domain}, kind, {check_id}, false, advertiser_id, day, away_since, active_ads
        FROM transitions
        LEFT JOIN reported USING (advertiser_id)
        WHERE day BETWEEN {first_day} AND ({last_check_day})
            AND NOT coalesce(
                day >= reported.first_day  -- From its first event on, checks report its changes.
                    OR {event_key} = ANY(reported.event_keys),  -- This event exists already.
                false  -- The advertiser has no events.
            )
            -- An advertiser that is tracked directly gets no event for its first arrival.
            AND (advertiser_id <> {domain} OR away_since IS NOT NULL)
        ORDER BY day, advertiser_id
    """
    run_sql(connection, insert_events)


def _active_ads_sql(domain: str, advertiser_ids: list[str]) -> Template:
    """Return a query for each advertiser's `active_ads` by day, and their `change` on that day."""
    # An ad is active from its first day until 30 days after its last.
    starts_and_ends = t"""
        SELECT advertiser_id, step.day, change
        FROM ad_days, LATERAL (
            VALUES (day, started), (day + {ACTIVE_PERIOD.days:literal}, -ended)
        ) AS step (day, change)
        WHERE domain = {domain} AND advertiser_id = ANY({advertiser_ids}) AND change <> 0
    """
    # An ad with an unknown last day was never active, so it must not count. But `ad_days` has it as
    # started on its first day (+1) and as ended at '-infinity' (-1). These rows cancel both.
    corrections = t"""
        SELECT advertiser_id, coalesce(step.day, '-infinity'), change
        FROM ads, LATERAL (
            VALUES ({archive_day_sql(t"first_shown")}, -1), (NULL, 1)
        ) AS step (day, change)
        WHERE format = ANY(CAST({sorted(FORMATS_BY_CODE)} AS smallint[]))
            AND domain = {domain}
            AND last_shown IS NULL
            AND advertiser_id = ANY({advertiser_ids})
    """
    return t"""
        SELECT advertiser_id, day, change,
            sum(change) OVER (PARTITION BY advertiser_id ORDER BY day) AS active_ads
        FROM (
            SELECT advertiser_id, day, sum(change) AS change
            FROM ({starts_and_ends} UNION ALL {corrections}) AS changes
            GROUP BY advertiser_id, day
        ) AS daily_changes
    """
