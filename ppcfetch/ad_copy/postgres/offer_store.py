"""Maintain the tables that list a domain's offers, such as "20% off", and when they ran.

`offer_ads` has the days on which each ad showed an offer; `offer_runs` merges those over all ads.
An offer's key is its advertiser and topic ID. Triggers put an ad into `offer_queue` when its text
versions or events change, and `store_offers` rewrites its rows.

Neither table has ad text, advertiser verdicts or takedowns: `reports.offers` adds those on reading.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import date
from typing import Any

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.postgres.offer_runs import AdDays, OfferEvent, rows_of_offer
from ppcfetch.ad_copy.postgres.phrase_store import extend_idle_timeout, read_phrases
from ppcfetch.ad_copy.runs import OfferRun
from ppcfetch.days import ARCHIVE_LAG, RECENT_PERIOD, archive_day_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.text.prices.benefits import Benefit, measure_terms
from ppcfetch.text.prices.terms import Terms

_COPY_CHANGE_DECODER = msgspec.json.Decoder(CopyChange)
type _Offer = tuple[str, int]
"""An advertiser and a topic."""


def store_offers(connection: Connection, domain: str, today: date, limit: int) -> bool:
    """Rewrite the offers of up to `limit` queued ads; return whether the queue is drained.

    `today` is the day of the domain's last check. Its row of `event_queue` must be locked.
    """
    dequeue_ads = t"""
        DELETE FROM offer_queue WHERE ctid = ANY(ARRAY(
            SELECT ctid FROM offer_queue WHERE domain = {domain} LIMIT {limit}
        ))
        RETURNING advertiser_id, creative_id
    """
    queued = run_sql(connection, dequeue_ads).all()
    if not queued:
        return True
    advertisers, creatives = map(list, zip(*queued, strict=True))
    before = _delete_ads(connection, domain, advertisers, creatives)
    after = _insert_ads(connection, domain, advertisers, creatives, stopped_by=today - ARCHIVE_LAG)
    if offers := {(row.advertiser_id, row.topic) for row in (*before, *after)}:
        _store_runs(connection, domain, today, sorted(offers))
    return len(queued) < limit


def _delete_ads(
    connection: Connection, domain: str, advertisers: list[str], creatives: list[str]
) -> Sequence[Row[Any]]:
    # No index serves `domain || ''`, so stale statistics cannot make each lookup scan the domain.
    # `OFFSET 0`, here and below, makes PostgreSQL run the subquery as one index lookup per row.
    statement = t"""
        DELETE FROM offer_ads WHERE ctid = ANY(ARRAY(
            SELECT stored.ctid
            FROM unnest(CAST({advertisers} AS text[]), CAST({creatives} AS text[]))
                AS wanted (advertiser, creative)
            CROSS JOIN LATERAL (
                SELECT ctid FROM offer_ads
                WHERE creative_id = creative AND advertiser_id = advertiser
                    AND domain || '' = {domain}
                OFFSET 0
            ) stored
        ))
        RETURNING advertiser_id, topic
    """
    return run_sql(connection, statement).all()


def _insert_ads(
    connection: Connection,
    domain: str,
    advertisers: list[str],
    creatives: list[str],
    *,
    stopped_by: date,
) -> Sequence[Row[Any]]:
    # Inserts one row per ad, offer and period; `last_day` is 'infinity' while the ad shows the
    # offer.
    statement = t"""
        WITH shown AS (
            -- One row per offer and version. `previous_day` is when the ad last showed the offer
            -- before.
            SELECT advertiser, creative, version.id, topic, phrase_id, first_day, last_day,
                longest_pause, replaced_on IS NULL AND last_day > {stopped_by} AS is_shown,
                lag(last_day) OVER (PARTITION BY advertiser, creative, topic ORDER BY version.id)
                    AS previous_day
            FROM unnest(CAST({advertisers} AS text[]), CAST({creatives} AS text[]))
                AS wanted (advertiser, creative)
            CROSS JOIN LATERAL (
                SELECT {archive_day_sql(t"first_shown")} AS began,
                    {archive_day_sql(t"last_shown")} AS seen
                FROM ads
                WHERE domain = {domain} AND advertiser_id = advertiser AND creative_id = creative
                OFFSET 0
            ) ad
            CROSS JOIN LATERAL (
                SELECT * FROM ad_versions
                WHERE domain = {domain} AND advertiser_id = advertiser AND creative_id = creative
                OFFSET 0
            ) version
            CROSS JOIN coalesce(edited_on, began, '-infinity') AS first_day
            CROSS JOIN greatest(first_day, least(seen, replaced_on - 1)) AS last_day
            CROSS JOIN unnest(offer_topics, offer_phrase_ids) AS offer (topic, phrase_id)
            WHERE seen IS NOT NULL
        ), numbered AS (
            -- A gap of over a week may end a run, so a new `part` starts there. Each part becomes
            -- one row.
            SELECT *, count(*) FILTER (WHERE is_apart)
                OVER (PARTITION BY advertiser, creative, topic ORDER BY id) AS part
            FROM shown
            CROSS JOIN coalesce(first_day > previous_day + {RECENT_PERIOD.days:literal}, true)
                AS is_apart
        )
        INSERT INTO offer_ads (
            domain, advertiser_id, creative_id, topic, phrase_id, first_day, last_day, previous_day,
            longest_pause
        )
        SELECT {domain}, advertiser, creative, topic, (array_agg(phrase_id ORDER BY id DESC))[1],
            min(first_day),
            CASE WHEN bool_or(is_shown) THEN 'infinity' ELSE max(last_day) END,
            max(previous_day) FILTER (WHERE is_apart),
            greatest(
                max(longest_pause),
                -- The shorter gaps, within a part, count as pauses too.
                max(first_day - previous_day - 1)
                    FILTER (WHERE NOT is_apart AND isfinite(first_day))
            )
        FROM numbered GROUP BY advertiser, creative, topic, part
        ON CONFLICT DO NOTHING
        RETURNING advertiser_id, topic
    """
    return run_sql(connection, statement).all()


def queue_pending_ads(connection: Connection, domain: str) -> None:
    """Queue the ads that still await evaluation, since nothing else notices when they stop."""
    queue_pending = t"""
        INSERT INTO offer_queue
        SELECT domain, advertiser_id, creative_id FROM ad_versions
        WHERE domain = {domain} AND pending IS NOT NULL AND offer_topics <> '{{}}'
        ON CONFLICT DO NOTHING
    """
    run_sql(connection, queue_pending)


def mark_all_read(connection: Connection, domain: str, today: date) -> None:
    """Record that all ads are read, so that runs which were over by `today` count as ended."""
    update_all_read_on = t"""
        UPDATE phrase_rules SET all_read_on = {today}
        WHERE domain = {domain} AND all_read_on IS DISTINCT FROM {today}
    """
    run_sql(connection, update_all_read_on)


def _store_runs(
    connection: Connection, domain: str, today: date, offers: Collection[_Offer]
) -> None:
    advertisers, topics = map(list, zip(*offers, strict=True))
    extend_idle_timeout(connection, len(offers))
    days, phrase_ids = defaultdict[_Offer, list[AdDays]](list), {}
    starts = _count_starts(connection, domain, advertisers, topics, today=today)
    for advertiser, topic, phrase_id, is_shown, ads, *run in starts:
        days[advertiser, topic].append(AdDays(OfferRun(*run), is_shown, ads))
        phrase_ids[advertiser, topic] = phrase_id
    stops = defaultdict[_Offer, dict[date, int]](dict)
    for advertiser, topic, last_day, ads in _count_stops(connection, domain, advertisers, topics):
        stops[advertiser, topic][last_day] = ads
    phrases = read_phrases(connection, domain, set(phrase_ids.values()))
    events = _read_offer_events(connection, domain, advertisers, topics)
    rows = []
    for offer, ad_days in days.items():
        phrase = phrases.get(phrase_ids[offer])
        if not phrase:
            continue  # New rules delete the old phrases, while some ads may still be in the queue.
        advertiser, topic = offer
        columns = {"advertiser_id": advertiser, "topic": topic, "is_offer": phrase.is_offer}
        columns |= _benefit_columns(phrase.terms)
        runs = rows_of_offer(topic, ad_days, stops[offer], events.get(offer, ()))
        rows += [columns | msgspec.to_builtins(run_row) for run_row in runs]
    _delete_runs(connection, domain, advertisers, topics)
    _insert_runs(connection, domain, msgspec.json.encode(rows).decode())
    _update_steady_from(connection, domain, list(set(topics)))


def _count_starts(
    connection: Connection, domain: str, advertisers: list[str], topics: list[int], *, today: date
) -> Sequence[Row[*tuple[Any, ...]]]:
    # An offer may be in thousands of ads, so this query and `_count_stops` group the ads by day.
    # Python has no infinite dates: '0001-01-01' stands for an unknown start until `_insert_runs`.
    query = t"""
        SELECT advertiser, offer_topic, phrase_id, last_day = 'infinity', ads,
            greatest(first_day, '0001-01-01'),
            coalesce(nullif(last_day, 'infinity'), greatest(first_day, {today})), pause
        FROM unnest(CAST({advertisers} AS text[]), CAST({topics} AS integer[]))
            AS wanted (advertiser, offer_topic)
        CROSS JOIN LATERAL (
            SELECT first_day, max(last_day) AS last_day, count(*) AS ads,
                max(longest_pause) AS pause, min(phrase_id) AS phrase_id
            FROM offer_ads
            WHERE domain = {domain} AND topic = offer_topic AND advertiser_id = advertiser
            GROUP BY first_day
        ) cohort
    """
    return run_sql(connection, query).all()


def _count_stops(
    connection: Connection, domain: str, advertisers: list[str], topics: list[int]
) -> Sequence[Row[*tuple[Any, ...]]]:
    query = t"""
        SELECT advertiser, offer_topic, last_day, ads
        FROM unnest(CAST({advertisers} AS text[]), CAST({topics} AS integer[]))
            AS wanted (advertiser, offer_topic)
        CROSS JOIN LATERAL (
            SELECT last_day, count(*) AS ads FROM offer_ads
            WHERE domain = {domain} AND topic = offer_topic AND advertiser_id = advertiser
                AND last_day < 'infinity'
            GROUP BY last_day
        ) cohort
    """
    return run_sql(connection, query).all()


def _delete_runs(
    connection: Connection, domain: str, advertisers: list[str], topics: list[int]
) -> None:
    statement = t"""
        DELETE FROM offer_runs WHERE ctid = ANY(ARRAY(
            SELECT stored.ctid
            FROM unnest(CAST({advertisers} AS text[]), CAST({topics} AS integer[]))
                AS wanted (advertiser, offer_topic)
            CROSS JOIN LATERAL (
                SELECT ctid FROM offer_runs
                WHERE domain = {domain} AND topic = offer_topic AND advertiser_id = advertiser
                OFFSET 0
            ) stored
        ))
    """
    run_sql(connection, statement)


def _insert_runs(connection: Connection, domain: str, rows_json: str) -> None:
    statement = t"""
        INSERT INTO offer_runs (
            domain, advertiser_id, topic, first_day, last_day, ends_on, is_replaced, is_doubted,
            is_offer, benefit, cost, unit, days, started, stopped, move_days, moves, ending,
            changed_on, last_ads
        )
        SELECT {domain}, advertiser_id, topic,
            coalesce(nullif(first_day, '0001-01-01'), '-infinity'),
            coalesce(last_day, 'infinity'), coalesce(ends_on, 'infinity'), is_replaced, is_doubted,
            is_offer, benefit, cost, unit, days, started, stopped, move_days, moves, ending,
            changed_on, last_ads
        FROM jsonb_populate_recordset(NULL::offer_runs, CAST({rows_json} AS jsonb))
    """
    run_sql(connection, statement)


def _update_steady_from(connection: Connection, domain: str, topics: list[int]) -> None:
    # Sets `steady_from`: the day since which a run has been its topic's only run, with the same ads
    # and no further event. It is 'infinity' for every other run. `runs` has the rows whose value
    # changes, and the UPDATE looks up each new value by row address (`ctid`) in a JSON object.
    statement = t"""
        WITH runs AS MATERIALIZED (
            SELECT own.* FROM unnest(CAST({topics} AS integer[])) AS offer_topic
            CROSS JOIN LATERAL (
                SELECT ctid AS row_address, steady_from AS old_day, CASE
                    WHEN isfinite(ends_on) OR changed_on IS NOT NULL THEN 'infinity'
                    WHEN count(*) FILTER (WHERE NOT isfinite(ends_on)) OVER () > 1 THEN 'infinity'
                    ELSE greatest(
                        days[cardinality(days)], move_days[cardinality(move_days)],
                        max(ends_on) FILTER (WHERE isfinite(ends_on)) OVER ()
                    )
                END AS day
                FROM offer_runs WHERE domain = {domain} AND topic = offer_topic
            ) own
            WHERE day <> old_day
        )
        UPDATE offer_runs SET steady_from = CAST(
            (SELECT jsonb_object_agg(row_address, day) FROM runs) ->> CAST(ctid AS text) AS date
        )
        WHERE ctid = ANY(ARRAY(SELECT row_address FROM runs))
    """
    run_sql(connection, statement)


def _benefit_columns(terms: Terms | None) -> dict[str, Any]:
    benefit, value, unit, _written = measure_terms(terms)
    # Negate discounts and trial lengths, so that a lower cost is always the better offer.
    cost = -value if value and benefit is not Benefit.PRICE else value
    return {"benefit": benefit, "cost": cost, "unit": unit}


def _read_offer_events(
    connection: Connection, domain: str, advertisers: list[str], topics: list[int]
) -> Mapping[_Offer, Sequence[OfferEvent]]:
    events_by_offer = defaultdict(list)
    # One row per offer and event that leads to or from it. The event's `is_doubted` (possible OCR
    # error) is also set if only the old amount is unsure. So here it only counts if a sample of 16
    # sightings of this offer all come from the same picture.
    query = t"""
        SELECT advertiser, offer_topic, id, day, away_since, ads, read_ads,
            CAST(move AS text) AS move,
            move ->> 'kind' = {CopyChangeKind.PERHAPS_CHANGED} OR is_doubted AND (
                SELECT count(picture) = count(*) AND count(DISTINCT picture) = 1 FROM (
                    SELECT (SELECT picture FROM ad_versions WHERE id = version_id) FROM sightings
                    WHERE domain = {domain} AND topic = offer_topic AND advertiser_id = advertiser
                    LIMIT 16
                ) sample
            ) AS is_doubted
        FROM unnest(CAST({advertisers} AS text[]), CAST({topics} AS integer[]))
            AS wanted (advertiser, offer_topic)
        CROSS JOIN LATERAL (
            SELECT * FROM events
            WHERE domain || '' = {domain} AND CAST(move ->> 'topic' AS integer) = offer_topic
            UNION ALL
            SELECT * FROM events
            WHERE domain || '' = {domain} AND CAST(move ->> 'old_topic' AS integer) = offer_topic
            OFFSET 0
        ) events
        WHERE advertiser_id = advertiser AND NOT is_withdrawn
    """
    for row in run_sql(connection, query):
        copy_change = _COPY_CHANGE_DECODER.decode(row.move)
        events_by_offer[row.advertiser, row.offer_topic].append(
            OfferEvent(
                row.id, row.day, copy_change, row.away_since, row.is_doubted, row.ads, row.read_ads
            )
        )
    return events_by_offer
