"""Backfill a domain's history with events for new ads and advertisers, from the ads' dates.

Normally a check writes these events. Workers call `backfill_events` for what no check reported: the
year before the first check, and old ads that a later check finds. Only missing events are written,
so the backfill is idempotent. Nobody is notified of them.

`ad_days` counts the ads that started and ended on each day; an empty advertiser ID is the total.
"""

from datetime import date, timedelta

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
    # Counts back from the last day, and returns the day on which a batch of started ads is full.
    query = t"""
        SELECT max(day) FROM (
            SELECT day, sum(sum(started)) OVER (ORDER BY day DESC) AS ads FROM ad_days
            WHERE domain = {domain} AND advertiser_id = ''
                AND day BETWEEN {queued.first_day} AND {queued.last_day}
            GROUP BY day
        ) latest WHERE ads >= {_AD_BATCH_SIZE}
    """
    first: date = run_sql(connection, query).scalar() or queued.first_day

    query = t"""
        SELECT min(fetch_id) FROM events
        WHERE domain = {domain} AND kind = {Kind.TRACKING_BEGAN} AND advertiser_id IS NULL
    """
    check_id = run_sql(connection, query).scalar()

    _insert_new_ad_events(connection, domain, check_id, first_day=first, last_day=queued.last_day)
    # Advertisers are backfilled once, with the final batch.
    if first == queued.first_day:
        advertiser_ids = _read_recent_advertisers(connection, domain, first)
        for start in range(0, len(advertiser_ids), _ADVERTISER_BATCH_SIZE):
            batch = advertiser_ids[start : start + _ADVERTISER_BATCH_SIZE]
            _insert_advertiser_events(connection, domain, check_id, batch, first_day=first)
    return first


def _insert_new_ad_events(
    connection: Connection, domain: str, check_id: int | None, *, first_day: date, last_day: date
) -> None:
    formats = sorted(FORMATS_BY_CODE)
    # If an advertiser started 10 ads on a day and events cover 7, this inserts an event for the
    # other 3. The final UNION and GROUP BY join the `missing` counts with the `started` ads.
    query = t"""
        WITH reported AS MATERIALIZED (  -- The ads that are in an event, or are waiting for one.
            SELECT advertiser_id, day, ads, creative_ids FROM events
            WHERE domain = {domain} AND kind = {Kind.NEW_ADS}
                AND day BETWEEN {first_day} AND {last_day}
            UNION ALL
            SELECT advertiser_id, {archive_day_sql(t"first_shown")}, 1, ARRAY[creative_id]
            FROM pending_ads WHERE domain = {domain}
        ), missing AS MATERIALIZED (
            -- How many started ads no event covers, by advertiser and day.
            SELECT advertiser_id, day, CAST(sum(ads) AS integer) AS ads FROM (
                SELECT advertiser_id, day, started AS ads FROM ad_days
                WHERE domain = {domain} AND advertiser_id <> ''
                    AND day BETWEEN {first_day} AND {last_day}
                UNION ALL SELECT advertiser_id, day, -ads FROM reported
            ) counted
            GROUP BY advertiser_id, day HAVING sum(ads) > 0
        ), started AS (  -- The candidates for example ads.
            SELECT advertiser_id, day, creative_id, first_shown, first_fetch_id
            FROM (SELECT DISTINCT day FROM missing) days
            CROSS JOIN unnest(CAST({formats} AS smallint[])) AS wanted (format)
            CROSS JOIN LATERAL (
                SELECT * FROM ads
                WHERE format = wanted.format AND domain = {domain}
                    AND first_shown >= {start_of_sql(t"day")}
                    AND first_shown < {start_of_sql(t"day + 1")}
                -- Stops the planner from flattening this index look-up per day and format.
                OFFSET 0
            ) found
            WHERE creative_id NOT IN (SELECT unnest(creative_ids) FROM reported)
        )
        INSERT INTO events (domain, kind, fetch_id, is_news, advertiser_id, day, ads, creative_ids)
        SELECT {domain}, {Kind.NEW_ADS}, {check_id}, false, advertiser_id, day, max(ads), coalesce((
            array_agg(creative_id ORDER BY first_fetch_id DESC, first_shown DESC, creative_id)
                FILTER (WHERE creative_id IS NOT NULL)
        )[1 : least(max(ads), {MAX_AD_IDS:literal})], '{{}}')
        FROM (
            SELECT advertiser_id, day, ads, NULL, NULL, NULL FROM missing
            UNION ALL
            SELECT advertiser_id, day, NULL, creative_id, first_shown, first_fetch_id FROM started
        ) combined (advertiser_id, day, ads, creative_id, first_shown, first_fetch_id)
        GROUP BY day, advertiser_id HAVING max(ads) > 0 ORDER BY day, advertiser_id
    """
    run_sql(connection, query)


def _read_recent_advertisers(connection: Connection, domain: str, first_day: date) -> list[str]:
    active_from = t"CAST({first_day} AS date) - {ACTIVE_PERIOD.days:literal}"
    query = t"""
        SELECT advertiser_id FROM domain_advertisers
        WHERE domain = {domain} AND state IS NOT NULL
            -- Missing ads would fake arrivals and pauses. The check that fills the gap queues this
            -- again.
            AND (
                SELECT gap_before IS NULL AND gap_after IS NULL FROM domains WHERE domain = {domain}
            )
            AND last_shown >= {start_of_sql(active_from)}
        ORDER BY advertiser_id
    """
    return list(run_sql(connection, query).scalars())


def _insert_advertiser_events(
    connection: Connection,
    domain: str,
    check_id: int | None,
    advertiser_ids: list[str],
    *,
    first_day: date,
) -> None:
    """Insert an event whenever an advertiser's number of active ads leaves or reaches zero."""
    formats = sorted(FORMATS_BY_CODE)
    query = t"""
        WITH changes AS (
            -- An ad counts from its first day until 30 days after its last.
            SELECT advertiser_id, turn.*
            FROM ad_days,
                LATERAL (VALUES (day, started), (day + {ACTIVE_PERIOD.days:literal}, -ended))
                    AS turn (day, change)
            WHERE domain = {domain} AND advertiser_id = ANY({advertiser_ids}) AND change <> 0
            UNION ALL
            -- Cancels out the ads without a last day (-infinity in ad_days), as never active.
            SELECT advertiser_id, coalesce(turn.day, '-infinity'), change
            FROM ads,
                LATERAL (VALUES ({archive_day_sql(t"first_shown")}, -1), (NULL, 1))
                    AS turn (day, change)
            WHERE format = ANY(CAST({formats} AS smallint[])) AND domain = {domain}
                AND last_shown IS NULL AND advertiser_id = ANY({advertiser_ids})
        ), counted AS (  -- The running total.
            SELECT advertiser_id, day, sum(change) AS change,
                sum(sum(change)) OVER (PARTITION BY advertiser_id ORDER BY day) AS active
            FROM changes GROUP BY advertiser_id, day
        ), turns AS (  -- The days on which the total reached or left zero.
            SELECT advertiser_id, day, active,
                CASE active WHEN 0 THEN {Kind.ADVERTISER_QUIET} ELSE {Kind.ADVERTISER_ACTIVE} END
                    AS kind,
                CASE active
                    WHEN 0 THEN day ELSE lag(day) OVER (PARTITION BY advertiser_id ORDER BY day)
                END - {ACTIVE_PERIOD.days:literal} AS away_since
            FROM counted WHERE change <> 0 AND active IN (0, change)
        ), reported AS (
            -- The existing events. From the first of them on, checks report the turns.
            SELECT advertiser_id, min(day) AS day, array_agg(concat(kind, away_since)) AS turns
            FROM events
            WHERE domain = {domain} AND kind IN ({Kind.ADVERTISER_ACTIVE}, {Kind.ADVERTISER_QUIET})
                AND advertiser_id = ANY({advertiser_ids})
            GROUP BY advertiser_id
        )
        INSERT INTO events (domain, kind, fetch_id, is_news, advertiser_id, day, away_since, ads)
        SELECT {domain}, kind, {check_id}, false, advertiser_id, turns.day, away_since, active
        FROM turns LEFT JOIN reported USING (advertiser_id)
        WHERE turns.day BETWEEN {first_day}
                AND (SELECT {archive_day_sql(t"checked_at")} FROM domains WHERE domain = {domain})
            AND (turns.day >= reported.day OR concat(kind, away_since) = ANY(reported.turns))
                IS NOT true
            -- An advertiser that is tracked directly gets no event for its first arrival.
            AND (advertiser_id <> {domain} OR away_since IS NOT NULL)
        ORDER BY turns.day, advertiser_id
    """
    run_sql(connection, query)
