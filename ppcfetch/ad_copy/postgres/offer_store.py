"""Keep the tables that say which offers a domain's ads have made, and when.

Suppose that one ad says "20% off" from 1 to 10 May, and another from 5 to 20 May. `offer_ads` has a
row for each ad. `offer_runs` has one row, from 1 to 20 May, which lists and reports show. Triggers
put an ad into `offer_queue` when its text or events change, and `store_offers` rewrites its rows.
Neither table has ad text, advertiser verdicts or takedowns: `reports.offers` adds those on reading.

- A *topic* is the ID that equivalent phrases share. An *offer* is one advertiser's topic.
- A *run* is a period in which any of the advertiser's ads showed the offer.
- A *version* is an ad's text over a range of days.

The SQL has three hints for the planner. `OFFSET 0` makes a subquery one index lookup per outer row.
`domain || ''` rules out the indexes by domain, which stale statistics might otherwise favour.
`ctid = ANY(ARRAY(…))` changes the rows just found by their physical address, without a join.

In both tables, the date '-infinity' means an unknown start, and 'infinity' that ads still run.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import date
from string.templatelib import Template
from typing import Any

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.postgres.offer_runs import Cohort, OfferEvent, rows_of_offer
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
_UNKNOWN_START = t"'0001-01-01'"
"""Stands for '-infinity' while a row is in Python, which has no infinite dates."""
_PICTURE_SAMPLE_SIZE = 16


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
    advertisers = [ad.advertiser_id for ad in queued]
    creatives = [ad.creative_id for ad in queued]
    deleted = _delete_ads(connection, domain, advertisers, creatives)
    inserted = _insert_ads(
        connection, domain, advertisers, creatives, stopped_by=today - ARCHIVE_LAG
    )

    affected_offers = {(row.advertiser_id, row.topic) for row in (*deleted, *inserted)}
    if affected_offers:
        _store_runs(connection, domain, today, sorted(affected_offers))
    return len(queued) < limit


def _delete_ads(
    connection: Connection, domain: str, advertisers: list[str], creatives: list[str]
) -> Sequence[Row[Any]]:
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
    """Insert a row for each period in which an ad showed an offer, and return each row's offer.

    If an ad's versions showed an offer on 1-5 May, 8-10 May and 1-3 June, the ad gets two rows:
    1-10 May with a pause of two days, and 1-3 June.
    """
    statement = t"""
        WITH version_offers AS (
            {_version_offers_sql(domain, advertisers, creatives, stopped_by)}
        ), numbered AS (
            -- Counting the starts so far gives all versions of one period the same number.
            SELECT *, count(*) FILTER (WHERE starts_period)
                OVER (PARTITION BY advertiser, creative, topic ORDER BY id) AS period_number
            FROM version_offers
            -- The first version starts a period. So does one after a gap of over a week, because
            -- such a gap may end a run.
            CROSS JOIN coalesce(first_day > previous_day + {RECENT_PERIOD.days:literal}, true)
                AS starts_period
        )
        INSERT INTO offer_ads (
            domain, advertiser_id, creative_id, topic, phrase_id, first_day, last_day, previous_day,
            longest_pause
        )
        SELECT {domain}, advertiser, creative, topic,
            (array_agg(phrase_id ORDER BY id DESC))[1], -- The latest version's phrase.
            min(first_day),
            CASE WHEN bool_or(is_shown) THEN 'infinity' ELSE max(last_day) END,
            max(previous_day) FILTER (WHERE starts_period),
            greatest(
                max(longest_pause),
                -- The shorter gaps, within a period, count as pauses too.
                max(first_day - previous_day - 1)
                    FILTER (WHERE NOT starts_period AND isfinite(first_day))
            )
        FROM numbered
        GROUP BY advertiser, creative, topic, period_number
        ON CONFLICT DO NOTHING
        RETURNING advertiser_id, topic
    """
    return run_sql(connection, statement).all()


def _version_offers_sql(
    domain: str, advertisers: list[str], creatives: list[str], stopped_by: date
) -> Template:
    """Return SQL with a row for each offer of each version of the ads, with the version's days."""
    return t"""
        SELECT advertiser, creative, version.id, topic, phrase_id, first_day, last_day,
            longest_pause,
            replaced_on IS NULL AND last_day > {stopped_by} AS is_shown,
            -- The last day of the ad's previous version with this offer.
            lag(last_day) OVER (PARTITION BY advertiser, creative, topic ORDER BY version.id)
                AS previous_day
        FROM unnest(CAST({advertisers} AS text[]), CAST({creatives} AS text[]))
            AS wanted (advertiser, creative)
        CROSS JOIN LATERAL (
            SELECT {archive_day_sql(t"first_shown")} AS ad_first_day,
                {archive_day_sql(t"last_shown")} AS ad_last_day
            FROM ads
            WHERE domain = {domain} AND advertiser_id = advertiser AND creative_id = creative
            OFFSET 0
        ) ad
        CROSS JOIN LATERAL (
            SELECT * FROM ad_versions
            WHERE domain = {domain} AND advertiser_id = advertiser AND creative_id = creative
            OFFSET 0
        ) version
        -- These two joins only name values. A version begins with an edit or with its ad, and
        -- lasts until it is replaced or the ad stops.
        CROSS JOIN coalesce(edited_on, ad_first_day, '-infinity') AS first_day
        CROSS JOIN greatest(first_day, least(ad_last_day, replaced_on - 1)) AS last_day
        CROSS JOIN unnest(offer_topics, offer_phrase_ids) AS offer (topic, phrase_id)
        WHERE ad_last_day IS NOT NULL
    """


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
    advertisers = [advertiser for advertiser, _topic in offers]
    topics = [topic for _advertiser, topic in offers]
    extend_idle_timeout(connection, len(offers))

    # An offer may be in thousands of ads, so the ads are counted by their first and last day.
    cohorts = defaultdict[_Offer, list[Cohort]](list)
    phrase_ids = {}
    for row in _count_starts(connection, domain, advertisers, topics, today=today):
        offer = (row.advertiser, row.offer_topic)
        run = OfferRun(row.first_day, row.last_day, row.longest_pause)
        cohorts[offer].append(Cohort(run, row.is_shown, row.ads))
        phrase_ids[offer] = row.phrase_id
    ads_by_last_day = defaultdict[_Offer, dict[date, int]](dict)
    for row in _count_stops(connection, domain, advertisers, topics):
        ads_by_last_day[row.advertiser, row.offer_topic][row.last_day] = row.ads
    phrases = read_phrases(connection, domain, set(phrase_ids.values()))
    events = _read_offer_events(connection, domain, advertisers, topics)

    rows = []
    for offer, offer_cohorts in cohorts.items():
        phrase = phrases.get(phrase_ids[offer])
        if not phrase:
            continue  # New rules delete the old phrases, while some ads may still be in the queue.
        advertiser, topic = offer
        columns = {"advertiser_id": advertiser, "topic": topic, "is_offer": phrase.is_offer}
        columns |= _benefit_columns(phrase.terms)
        runs = rows_of_offer(topic, offer_cohorts, ads_by_last_day[offer], events.get(offer, ()))
        for run_row in runs:
            rows.append(columns | msgspec.to_builtins(run_row))

    _delete_runs(connection, domain, advertisers, topics)
    _insert_runs(connection, domain, msgspec.json.encode(rows).decode())
    _update_steady_from(connection, domain, list(set(topics)))


def _count_starts(
    connection: Connection, domain: str, advertisers: list[str], topics: list[int], *, today: date
) -> Sequence[Row[*tuple[Any, ...]]]:
    """Return a row for each offer and day on which ads began to show it."""
    query = t"""
        SELECT advertiser, offer_topic, phrase_id, ads, longest_pause,
            last_day = 'infinity' AS is_shown,
            greatest(first_day, {_UNKNOWN_START}) AS first_day,
            -- Ads that still show the offer count as shown until today.
            coalesce(nullif(last_day, 'infinity'), greatest(first_day, {today})) AS last_day
        FROM unnest(CAST({advertisers} AS text[]), CAST({topics} AS integer[]))
            AS wanted (advertiser, offer_topic)
        CROSS JOIN LATERAL (
            SELECT first_day, max(last_day) AS last_day, count(*) AS ads,
                max(longest_pause) AS longest_pause, min(phrase_id) AS phrase_id
            FROM offer_ads
            WHERE domain = {domain} AND topic = offer_topic AND advertiser_id = advertiser
            GROUP BY first_day
        ) cohort
    """
    return run_sql(connection, query).all()


def _count_stops(
    connection: Connection, domain: str, advertisers: list[str], topics: list[int]
) -> Sequence[Row[*tuple[Any, ...]]]:
    """Return a row for each offer and day on which ads showed it for the last time."""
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
    """Insert runs from JSON. `offer_runs._RunRow` explains the columns."""
    statement = t"""
        INSERT INTO offer_runs (
            domain, advertiser_id, topic, first_day, last_day, ends_on, is_replaced, is_doubted,
            is_offer, benefit, cost, unit, days, started, stopped, move_days, moves, ending,
            changed_on, last_ads
        )
        SELECT {domain}, advertiser_id, topic,
            coalesce(nullif(first_day, {_UNKNOWN_START}), '-infinity'),
            coalesce(last_day, 'infinity'), coalesce(ends_on, 'infinity'), is_replaced, is_doubted,
            is_offer, benefit, cost, unit, days, started, stopped, move_days, moves, ending,
            changed_on, last_ads
        FROM jsonb_populate_recordset(NULL::offer_runs, CAST({rows_json} AS jsonb))
    """
    run_sql(connection, statement)


def _update_steady_from(connection: Connection, domain: str, topics: list[int]) -> None:
    """Store since when each run has been its topic's only run, with no change of ads and no event.

    Reports about later days can then skip the offer's history. Any other run gets 'infinity'.
    """
    statement = t"""
        WITH changed_runs AS MATERIALIZED (
            SELECT run.* FROM unnest(CAST({topics} AS integer[])) AS offer_topic
            CROSS JOIN LATERAL (
                SELECT ctid AS row_address, steady_from AS old_day, CASE
                    -- The run has an end, or its amount has just changed.
                    WHEN isfinite(ends_on) OR changed_on IS NOT NULL THEN 'infinity'
                    -- The topic has another run without an end.
                    WHEN count(*) FILTER (WHERE NOT isfinite(ends_on)) OVER () > 1 THEN 'infinity'
                    ELSE greatest(
                        days[cardinality(days)], -- The last change in the number of ads.
                        move_days[cardinality(move_days)], -- The last event.
                        max(ends_on) FILTER (WHERE isfinite(ends_on)) OVER () -- Other runs' ends.
                    )
                END AS new_day
                FROM offer_runs
                WHERE domain = {domain} AND topic = offer_topic
            ) run
            WHERE new_day <> old_day
        )
        UPDATE offer_runs
        SET steady_from = CAST(
            -- Instead of a join, each row looks up its new day in one JSON object.
            (SELECT jsonb_object_agg(row_address, new_day) FROM changed_runs)
                ->> CAST(ctid AS text)
            AS date
        )
        WHERE ctid = ANY(ARRAY(SELECT row_address FROM changed_runs))
    """
    run_sql(connection, statement)


def _benefit_columns(terms: Terms | None) -> dict[str, Any]:
    benefit, cost, unit, _written = measure_terms(terms)
    if cost and benefit is not Benefit.PRICE:
        # Negate discounts and trial lengths, so that a lower cost is always the better offer.
        cost = -cost
    return {"benefit": benefit, "cost": cost, "unit": unit}


def _read_offer_events(
    connection: Connection, domain: str, advertisers: list[str], topics: list[int]
) -> Mapping[_Offer, Sequence[OfferEvent]]:
    """Return the events that lead to each offer or away from it. `move` is a `CopyChange`."""
    # The table `sightings` lists the versions that show a topic.
    comes_from_one_picture = t"""(
        SELECT count(picture) = count(*) -- No version has exact text,
            AND count(DISTINCT picture) = 1 -- and all have the same picture.
        FROM (
            SELECT (SELECT picture FROM ad_versions WHERE id = version_id)
            FROM sightings
            WHERE domain = {domain} AND topic = offer_topic AND advertiser_id = advertiser
            LIMIT {_PICTURE_SAMPLE_SIZE:literal}
        ) sample
    )"""
    query = t"""
        SELECT advertiser, offer_topic, id, day, away_since, ads, read_ads,
            CAST(move AS text) AS copy_change,
            -- An event is also doubted if OCR may only have misread the old amount. So the doubt
            -- only applies to this offer if no second picture, and no exact text, confirms it.
            move ->> 'kind' = {CopyChangeKind.PERHAPS_CHANGED}
                OR (is_doubted AND {comes_from_one_picture}) AS is_doubted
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
    events_by_offer = defaultdict(list)
    for row in run_sql(connection, query):
        copy_change = _COPY_CHANGE_DECODER.decode(row.copy_change)
        events_by_offer[row.advertiser, row.offer_topic].append(
            OfferEvent(
                row.id, row.day, copy_change, row.away_since, row.is_doubted, row.ads, row.read_ads
            )
        )
    return events_by_offer
