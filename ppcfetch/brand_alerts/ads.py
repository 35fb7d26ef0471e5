"""Search the text of ads for the words of brand alerts, and store the matches ("hits").

If a user's alert has the word "Oak", the ad "Cheap Oak Tents" is a hit. It is stored in
`brand_ads`, and its advertiser becomes a finding, a row of `brand_findings` for the user to review.

Workers call `match_queued` periodically. A trigger queues an ad whenever its text changes or it
resumes after a gap, so the order of commits does not matter and unchanged ads cost nothing. Only an
alert with new words scans all stored ads, once, in `match_stored`. If only our reading of an ad has
changed (say, by better OCR), it is queued with `is_quiet`: hits are corrected, but nobody is
notified.
"""

import json
from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import datetime
from functools import lru_cache
from math import ceil
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.findings import FINDINGS, Review
from ppcfetch.brand_alerts.matching import domain_has_word, has_brand_word
from ppcfetch.brand_alerts.mention_search import record_mentions
from ppcfetch.brand_alerts.suspects import plan_checks
from ppcfetch.days import (
    ACTIVE_PERIOD,
    ARCHIVE_LAG,
    MAX_LISTING_DELAY,
    RECENT_PERIOD,
    archive_day_sql,
)
from ppcfetch.domains.targets import domain_in
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.domain_status import read_now

QUEUE_BATCH_SIZE, SCAN_BATCH_SIZE = 200, 2_000
MAX_BATCH_COMPARISONS = 20_000
"""Limits ads times brand words per batch: a batch that timed out would be retried forever."""
MAX_ADVERTISERS = 1_000
"""An alert tracks the ads of at most this many advertisers."""
MAX_QUOTE_LENGTH = 300

_AD_KEY = t"domain, advertiser_id, creative_id"
# `earlier` is a JSON array of the ad's previous texts, so its last `until` is the latest edit.
_TEXT_COLUMNS = t"""
{_AD_KEY}, display_url, business, picture_text, source, read_at,
earlier -> -1 ->> 'until' AS reworded_at,
array_remove(ARRAY[headline, description, call_to_action] || sitelinks || picture_text, NULL)
    AS texts
"""


type _Hit = dict[str, Any]


def match_queued(connection: Connection) -> int:
    """Match a batch of queued ads against all alerts, and return the number of ads."""
    count_brand_words = t"SELECT sum(cardinality(words)) FROM brand_alerts"
    word_count = run_sql(connection, count_brand_words).scalar() or 1
    batch_size = min(QUEUE_BATCH_SIZE, ceil(MAX_BATCH_COMPARISONS / word_count))
    ads = _dequeue_ads(connection, batch_size)
    # Read the alerts after the ads: brand words saved later will find these ads in their own scan.
    alerts_query = t"SELECT id, domain, words, changed_at FROM brand_alerts ORDER BY id"
    alerts = run_sql(connection, alerts_query).all() if ads else ()
    hits = defaultdict[int, list[_Hit]](list)
    for ad in ads:
        for alert in alerts:
            if hit := _first_hit(ad, alert, is_fresh=not ad.is_quiet):
                hits[alert.id].append(hit | {"is_quiet": ad.is_quiet})
    ocr_hits = _read_ocr_hits(connection, [ad for ad in ads if ad.is_quiet], alerts)
    for alert in alerts:
        if hits[alert.id] or ocr_hits[alert.id]:
            # The user may have removed a word since the alerts were read.
            lock_alert = t"SELECT words FROM brand_alerts WHERE id = {alert.id} FOR NO KEY UPDATE"
            current_words = run_sql(connection, lock_alert).scalar() or ()
            valid = [hit for hit in hits[alert.id] if hit["word"] in current_words]
            _correct_hits(connection, alert, ocr_hits[alert.id], valid)
            quiet_hits = [hit for hit in valid if hit["is_quiet"]]
            other_hits = [hit for hit in valid if not hit["is_quiet"]]
            _record_hits(connection, alert, other_hits)
            _record_hits(connection, alert, quiet_hits, is_quiet=True)
    record_mentions(connection, ads)
    return len(ads)


def _dequeue_ads(connection: Connection, batch_size: int) -> Sequence[Row[Any]]:
    # Removes a batch from the queue and returns its texts. `OFFSET 0` forces one index look-up per
    # ad.
    statement = t"""
        WITH dequeued AS (
            DELETE FROM brand_queue WHERE id = ANY(ARRAY(
                SELECT id FROM brand_queue ORDER BY id LIMIT {batch_size} FOR UPDATE SKIP LOCKED
            ))
            RETURNING {_AD_KEY}, is_quiet
        )
        SELECT content.*, is_quiet FROM dequeued CROSS JOIN LATERAL (
            SELECT {_TEXT_COLUMNS} FROM ad_content
            WHERE ({_AD_KEY}) = (dequeued.domain, dequeued.advertiser_id, dequeued.creative_id)
            OFFSET 0
        ) content
    """
    return run_sql(connection, statement).all()


def match_stored(connection: Connection) -> int:
    """Scan one batch of stored ads for an alert with new words. Return 1, or 0 if none is due."""
    lock_alert_to_scan = t"""
        SELECT * FROM brand_alerts WHERE scan_after IS NOT NULL ORDER BY scanned, id LIMIT 1
        FOR NO KEY UPDATE SKIP LOCKED
    """
    alert = run_sql(connection, lock_alert_to_scan).one_or_none()
    if alert is None:
        return 0
    domain, advertiser, creative = alert.scan_after
    stored_ads_query = t"""
        SELECT {_TEXT_COLUMNS} FROM ad_content
        WHERE ({_AD_KEY}) > ({domain}, {advertiser}, {creative})
        ORDER BY {_AD_KEY} LIMIT {SCAN_BATCH_SIZE:literal}
    """
    ads = run_sql(connection, stored_ads_query).all()
    hits = (
        _first_hit(ad, alert, is_fresh=bool(ad.read_at and ad.read_at > alert.changed_at))
        for ad in ads
    )
    _record_hits(connection, alert, list(filter(None, hits)))
    next_cursor = None  # Marks the scan as finished.
    if len(ads) == SCAN_BATCH_SIZE:
        next_cursor = [ads[-1].domain, ads[-1].advertiser_id, ads[-1].creative_id]
    save_scan_progress = t"""
        UPDATE brand_alerts SET scan_after = {next_cursor}, scanned = scanned + {len(ads)}
        WHERE id = {alert.id}
    """
    run_sql(connection, save_scan_progress)
    return 1


def _first_hit(ad: Row[Any], alert: Row[Any], *, is_fresh: bool) -> _Hit | None:
    """Return an ad's first match with an alert, or None.

    Without `is_fresh` the hit cannot be news: its text is older than the alert's words, or is only
    our own correction.
    """
    match = next(_find_brand_words(ad, alert), None)
    if match is None:
        return None
    word, ad_text = match
    return {
        "target": ad.domain,
        "advertiser": ad.advertiser_id,
        "creative": ad.creative_id,
        "word": word,
        "quote": sanitise_text(" ".join(ad_text.split()), MAX_QUOTE_LENGTH),
        "from_picture": ad.source == "picture" or ad_text == ad.picture_text,
        "is_fresh": is_fresh,
        "reworded_at": ad.reworded_at,
    }


def _find_brand_words(ad: Row[Any], alert: Row[Any]) -> Iterator[tuple[str, str]]:
    """Yield (brand word, text containing it) for an ad, ignoring the brand's own display URL."""
    for ad_text in ad.texts:
        yield from ((word, ad_text) for word in alert.words if has_brand_word(ad_text, word))
    for ad_text in filter(None, (ad.business, ad.display_url)):
        domain = _cached_domain_in(ad_text)
        if domain is None or domain.name != alert.domain:
            for word in alert.words:
                if has_brand_word(ad_text, word) or (domain and domain_has_word(domain, word)):
                    yield word, ad_text


_cached_domain_in = lru_cache(maxsize=1_000)(domain_in)


def _read_ocr_hits(
    connection: Connection, ads: Sequence[Row[Any]], alerts: Sequence[Row[Any]]
) -> defaultdict[int, set[tuple[str, str]]]:
    """Map alert IDs to the (advertiser, creative) keys of `ads` with a stored hit from OCR."""
    ads_by_alert = defaultdict[int, set[tuple[str, str]]](set)
    if ads and alerts:
        alert_ids = [alert.id for alert in alerts]
        advertisers = [ad.advertiser_id for ad in ads]
        creatives = [ad.creative_id for ad in ads]
        reworded = [ad.reworded_at for ad in ads]
        # Skips hits from before the ad was last reworded: new OCR says nothing about the earlier
        # text.
        ocr_hits_query = t"""
            SELECT alert_id, advertiser_id, creative_id
            FROM unnest(CAST({alert_ids} AS bigint[])) AS alert_id
            CROSS JOIN unnest(
                CAST({advertisers} AS text[]), CAST({creatives} AS text[]),
                CAST({reworded} AS timestamptz[])
            ) AS ad (advertiser_id, creative_id, reworded_at)
            JOIN brand_ads USING (alert_id, advertiser_id, creative_id)
            WHERE from_picture AND found_at >= coalesce(reworded_at, '-infinity')
        """
        for row in run_sql(connection, ocr_hits_query):
            ads_by_alert[row.alert_id].add((row.advertiser_id, row.creative_id))
    return ads_by_alert


def _correct_hits(
    connection: Connection, alert: Row[Any], ad_keys: set[tuple[str, str]], hits: Sequence[_Hit]
) -> None:
    """Update the quotes of re-read ads, or withdraw those without a hit. Needs the alert's lock."""
    hits_by_ad = {(hit["advertiser"], hit["creative"]): hit for hit in hits}
    for advertiser, creative in ad_keys:
        if hit := hits_by_ad.get((advertiser, creative)):
            update_quote = t"""
                UPDATE brand_ads SET word = {hit["word"]}, quote = {hit["quote"]}
                WHERE alert_id = {alert.id} AND advertiser_id = {advertiser}
                    AND creative_id = {creative}
            """
            run_sql(connection, update_quote)
        else:
            _withdraw_hit(connection, alert.id, advertiser, creative)
    if ad_keys - hits_by_ad.keys():
        plan_checks(connection, alert.id)


def _withdraw_hit(connection: Connection, alert_id: int, advertiser: str, creative: str) -> None:
    """Delete a hit.

    If it was the advertiser's last, also record that the claim "uses the brand" was revised, and
    delete the finding unless it has a review or a brand word in its name.
    """
    delete_hit = t"""
        DELETE FROM brand_ads
        WHERE alert_id = {alert_id} AND advertiser_id = {advertiser} AND creative_id = {creative}
    """
    run_sql(connection, delete_hit)
    clear_said_at = t"""
        UPDATE brand_findings SET said_at = NULL
        WHERE alert_id = {alert_id} AND target = {advertiser} AND NOT EXISTS (
            SELECT FROM brand_ads WHERE alert_id = {alert_id} AND advertiser_id = target
        )
    """
    run_sql(connection, clear_said_at)
    note_revised_claim = t"""
        SELECT note_revised_claim(domain, 'use:' || target)
        FROM brand_alerts JOIN brand_findings ON alert_id = id
        WHERE id = {alert_id} AND target = {advertiser} AND said_at IS NULL
    """
    run_sql(connection, note_revised_claim)
    delete_finding = t"""
        DELETE FROM brand_findings
        WHERE alert_id = {alert_id} AND target = {advertiser} AND (named, said_at, review) IS NULL
    """
    run_sql(connection, delete_finding)


def _record_hits(
    connection: Connection, alert: Row[Any], hits: Sequence[_Hit], *, is_quiet: bool = False
) -> None:
    """Store hits. Needs the alert's lock, which notifications also take so as to miss no hit."""
    if not hits:
        return
    now = read_now(connection)
    tracked_ids_query = t"""
        SELECT target FROM brand_findings WHERE alert_id = {alert.id} AND said_at IS NOT NULL
    """
    tracked = set(run_sql(connection, tracked_ids_query).scalars())
    untracked = sorted({hit["advertiser"] for hit in hits} - tracked)
    added = untracked[: MAX_ADVERTISERS - len(tracked)]
    if added:
        # `said_at` is when the advertiser's first hit was found. With `is_quiet` it is set to the
        # epoch, so that no notification or feed reports the advertiser as new.
        add_advertisers = t"""
            INSERT INTO brand_findings (alert_id, target, found_at, said_at)
            SELECT {alert.id}, unnest(CAST({added} AS text[])), {now},
                CASE WHEN {is_quiet} THEN timestamptz 'epoch' ELSE {now} END
            ON CONFLICT (alert_id, target) DO UPDATE SET said_at = excluded.said_at
        """
        run_sql(connection, add_advertisers)
        plan_checks(connection, alert.id)
        tracked.update(added)
    # An ad can be stored under several domains. Reversing keeps its first hit.
    first_hits = {(hit["advertiser"], hit["creative"]): hit for hit in reversed(hits)}
    rows = json.dumps([hit for hit in first_hits.values() if hit["advertiser"] in tracked])
    has_new_ads = any(_upsert_hits(connection, alert.id, rows, since=alert.changed_at, now=now))
    if has_new_ads or (added and not is_quiet):
        run_sql(connection, t"UPDATE brand_alerts SET news_at = {now} WHERE id = {alert.id}")


def _upsert_hits(
    connection: Connection, alert_id: int, hits_json: str, *, since: datetime, now: datetime
) -> Sequence[bool]:
    # Stores hits, and returns for each stored row whether it is news (`is_new`). An old ad is not
    # news just because we read it late. `since` is when the alert's words were saved. A hit with
    # `is_fresh` is news in three cases, of which the third follows the rule of `events.checks`.
    statement = t"""
        INSERT INTO brand_ads AS stored
            (alert_id, advertiser_id, creative_id, word, quote, from_picture, found_at, is_new)
        SELECT {alert_id}, advertiser, creative, word, quote, from_picture, {now}, (is_fresh AND (
            -- 1. The ad was reworded recently, and after the words were saved.
            reworded_at > greatest({since}, {now} - {RECENT_PERIOD:literal})
            -- 2. It resumed after a gap recently, and after the words were saved.
            OR EXISTS (
                SELECT FROM resumed_ads
                WHERE advertiser_id = hit.advertiser AND creative_id = hit.creative
                    AND found_at > greatest({since}, {now} - {ACTIVE_PERIOD:literal})
            ) OR (
                -- 3. A recent check was the first to find the ad, and either of the following is
                -- true.
                SELECT found.at > {now} - {ACTIVE_PERIOD:literal} AND (
                    -- It began at most a week before both the saving of the words and the previous
                    -- check.
                    coalesce(first_shown, last_shown, {now}) + {RECENT_PERIOD:literal}
                        > greatest({since}, coalesce(previous_check.at, found.at))
                    -- The archive listed it late, so the previous check lacked it. It must have
                    -- begun within the longest listing delay, or else belong to a confirmed third
                    -- party and have run until about the previous check or later.
                    OR found.at > {since} AND previous_check.at IS NOT NULL AND (
                        {archive_day_sql(t"first_shown")}
                            >= {archive_day_sql(t"found.at")} - {MAX_LISTING_DELAY.days:literal}
                        OR {archive_day_sql(t"last_shown")}
                            >= {archive_day_sql(t"previous_check.at")} - {ARCHIVE_LAG.days:literal}
                            AND hit.advertiser IN (
                                SELECT target FROM ({FINDINGS}) finding
                                WHERE alert_id = {alert_id} AND review = {Review.OTHER}
                            )
                    )
                )
                FROM (
                    SELECT * FROM ads
                    WHERE advertiser_id = hit.advertiser AND creative_id = hit.creative
                    ORDER BY first_fetch_id LIMIT 1
                ) ads, LATERAL (
                    -- The end of the check that first found the ad.
                    SELECT max(coalesce(finished_at, {now})) AS at FROM fetches
                    WHERE id = first_fetch_id
                ) found, LATERAL (
                    -- The end of the last complete check before that one, or NULL.
                    SELECT max(finished_at) AS at FROM complete_checks
                    WHERE domain = ads.domain AND id < first_fetch_id
                ) previous_check
            )
        )) IS true
        FROM jsonb_to_recordset(CAST({hits_json} AS jsonb)) AS hit (
            target text, advertiser text, creative text, word text, quote text,
            from_picture boolean, is_fresh boolean, reworded_at timestamptz
        )
        ON CONFLICT (alert_id, advertiser_id, creative_id) DO UPDATE SET word = excluded.word,
            quote = excluded.quote, from_picture = excluded.from_picture, found_at = {now},
            is_new = true
        -- An existing hit is updated only if its ad has resumed since.
        WHERE excluded.is_new AND EXISTS (
            SELECT FROM resumed_ads
            WHERE advertiser_id = stored.advertiser_id AND creative_id = stored.creative_id
                AND found_at > stored.found_at
        )
        RETURNING is_new
    """
    return run_sql(connection, statement).scalars().all()
