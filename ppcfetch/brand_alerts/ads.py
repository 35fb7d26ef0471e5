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
from functools import lru_cache
from math import ceil
from typing import Any

from sqlalchemy import Connection, Row, text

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
from ppcfetch.watches.domain_status import read_now

QUEUE_BATCH_SIZE, SCAN_BATCH_SIZE = 200, 2_000
MAX_BATCH_COMPARISONS = 20_000
"""Limits ads times brand words per batch: a batch that timed out would be retried forever."""
MAX_ADVERTISERS = 1_000
"""An alert tracks the ads of at most this many advertisers."""
MAX_QUOTE_LENGTH = 300

_AD_KEY = "domain, advertiser_id, creative_id"
# `earlier` is a JSON array of the ad's previous texts, so its last `until` is the latest edit.
_TEXT_COLUMNS = f"""
{_AD_KEY}, display_url, business, picture_text, source, read_at,
earlier -> -1 ->> 'until' AS reworded_at,
array_remove(ARRAY[headline, description, call_to_action] || sitelinks || picture_text, NULL)
    AS texts
"""

# Removes a batch from the queue and returns its texts. `OFFSET 0` forces one index look-up per ad.
_DEQUEUE_ADS = text(f"""
WITH dequeued AS (
    DELETE FROM brand_queue WHERE id = ANY(ARRAY(
        SELECT id FROM brand_queue ORDER BY id LIMIT :count FOR UPDATE SKIP LOCKED
    ))
    RETURNING {_AD_KEY}, is_quiet
)
SELECT content.*, is_quiet FROM dequeued CROSS JOIN LATERAL (
    SELECT {_TEXT_COLUMNS} FROM ad_content
    WHERE ({_AD_KEY}) = (dequeued.domain, dequeued.advertiser_id, dequeued.creative_id) OFFSET 0
) content
""")
_COUNT_BRAND_WORDS = text("SELECT sum(cardinality(words)) FROM brand_alerts")
_SELECT_ALERTS = text("SELECT id, domain, words, changed_at FROM brand_alerts ORDER BY id")
_LOCK_ALERT = text("SELECT words FROM brand_alerts WHERE id = :alert FOR NO KEY UPDATE")

_LOCK_ALERT_TO_SCAN = text("""
SELECT * FROM brand_alerts WHERE scan_after IS NOT NULL ORDER BY scanned, id LIMIT 1
FOR NO KEY UPDATE SKIP LOCKED
""")
_SELECT_STORED_ADS = text(f"""
SELECT {_TEXT_COLUMNS} FROM ad_content WHERE ({_AD_KEY}) > (:domain, :advertiser, :creative)
ORDER BY {_AD_KEY} LIMIT {SCAN_BATCH_SIZE}
""")
_SAVE_SCAN_PROGRESS = text("""
UPDATE brand_alerts SET scan_after = :after, scanned = scanned + :count WHERE id = :alert
""")

_SELECT_TRACKED_IDS = text(
    "SELECT target FROM brand_findings WHERE alert_id = :alert AND said_at IS NOT NULL"
)
# `said_at` is when the advertiser's first hit was found. With `is_quiet` it is set to the epoch, so
# that no notification or feed reports the advertiser as new.
_ADD_ADVERTISERS = text("""
INSERT INTO brand_findings (alert_id, target, found_at, said_at)
SELECT :alert, unnest(CAST(:advertisers AS text[])), :now,
    CASE WHEN :is_quiet THEN timestamptz 'epoch' ELSE :now END
ON CONFLICT (alert_id, target) DO UPDATE SET said_at = excluded.said_at
""")

_CONFIRMED_SUSPECTS_SQL = f"""
SELECT target FROM ({FINDINGS}) finding WHERE alert_id = :alert AND review = '{Review.OTHER}'
"""
# Stores hits, and returns for each stored row whether it is news (`is_new`). An old ad is not news
# just because we read it late. `:since` is when the alert's words were saved. A hit with `is_fresh`
# is news in three cases, of which the third follows the rule of `events.checks`.
_UPSERT_HITS = text(f"""
INSERT INTO brand_ads AS stored
    (alert_id, advertiser_id, creative_id, word, quote, from_picture, found_at, is_new)
SELECT :alert, advertiser, creative, word, quote, from_picture, :now, (is_fresh AND (
    -- 1. The ad was reworded recently, and after the words were saved.
    reworded_at > greatest(:since, :now - interval '{RECENT_PERIOD.days} days')
    -- 2. It resumed after a gap recently, and after the words were saved.
    OR EXISTS (
        SELECT FROM resumed_ads
        WHERE advertiser_id = hit.advertiser AND creative_id = hit.creative
            AND found_at > greatest(:since, :now - interval '{ACTIVE_PERIOD.days} days')
    ) OR (
        -- 3. A recent check was the first to find the ad, and either of the following is true.
        SELECT found.at > :now - interval '{ACTIVE_PERIOD.days} days' AND (
            -- It began at most a week before both the saving of the words and the previous check.
            coalesce(first_shown, last_shown, :now) + interval '{RECENT_PERIOD.days} days'
                > greatest(:since, coalesce(previous_check.at, found.at))
            -- The archive listed it late, so the previous check lacked it. It must have begun
            -- within the longest listing delay, or else belong to a confirmed third party and
            -- have run until about the previous check or later.
            OR found.at > :since AND previous_check.at IS NOT NULL AND (
                {archive_day_sql("first_shown")}
                    >= {archive_day_sql("found.at")} - {MAX_LISTING_DELAY.days}
                OR {archive_day_sql("last_shown")}
                    >= {archive_day_sql("previous_check.at")} - {ARCHIVE_LAG.days}
                    AND hit.advertiser IN ({_CONFIRMED_SUSPECTS_SQL})
            )
        )
        FROM (
            SELECT * FROM ads WHERE advertiser_id = hit.advertiser AND creative_id = hit.creative
            ORDER BY first_fetch_id LIMIT 1
        ) ads, LATERAL (
            -- The end of the check that first found the ad.
            SELECT max(coalesce(finished_at, :now)) AS at FROM fetches WHERE id = first_fetch_id
        ) found, LATERAL (
            -- The end of the last complete check before that one, or NULL.
            SELECT max(finished_at) AS at FROM complete_checks
            WHERE domain = ads.domain AND id < first_fetch_id
        ) previous_check
    )
)) IS true
FROM jsonb_to_recordset(CAST(:hits AS jsonb)) AS hit (
    target text, advertiser text, creative text, word text, quote text, from_picture boolean,
    is_fresh boolean, reworded_at timestamptz
)
ON CONFLICT (alert_id, advertiser_id, creative_id) DO UPDATE SET word = excluded.word,
    quote = excluded.quote, from_picture = excluded.from_picture, found_at = :now, is_new = true
-- An existing hit is updated only if its ad has resumed since.
WHERE excluded.is_new AND EXISTS (
    SELECT FROM resumed_ads
    WHERE advertiser_id = stored.advertiser_id AND creative_id = stored.creative_id
        AND found_at > stored.found_at
)
RETURNING is_new
""")
_SET_NEWS_TIME = text("UPDATE brand_alerts SET news_at = :now WHERE id = :alert")

# Skips hits from before the ad was last reworded: new OCR says nothing about the earlier text.
_SELECT_OCR_HITS = text("""
SELECT alert_id, advertiser_id, creative_id
FROM unnest(CAST(:alerts AS bigint[])) AS alert_id
CROSS JOIN unnest(
    CAST(:advertisers AS text[]), CAST(:creatives AS text[]), CAST(:reworded AS timestamptz[])
) AS ad (advertiser_id, creative_id, reworded_at)
JOIN brand_ads USING (alert_id, advertiser_id, creative_id)
WHERE from_picture AND found_at >= coalesce(reworded_at, '-infinity')
""")
_SAME_AD_SQL = "alert_id = :alert AND advertiser_id = :advertiser AND creative_id = :creative"
_UPDATE_QUOTE = text(f"UPDATE brand_ads SET word = :word, quote = :quote WHERE {_SAME_AD_SQL}")
# Deletes a hit. If it was the advertiser's last, also records that the claim "uses the brand" was
# revised, and deletes the finding unless it has a review or a brand word in its name.
_WITHDRAW_HIT = (
    f"DELETE FROM brand_ads WHERE {_SAME_AD_SQL}",
    """
    UPDATE brand_findings SET said_at = NULL
    WHERE alert_id = :alert AND target = :advertiser
        AND NOT EXISTS (SELECT FROM brand_ads WHERE alert_id = :alert AND advertiser_id = target)
    """,
    """
    SELECT note_revised_claim(domain, 'use:' || target)
    FROM brand_alerts JOIN brand_findings ON alert_id = id
    WHERE id = :alert AND target = :advertiser AND said_at IS NULL
    """,
    """
    DELETE FROM brand_findings
    WHERE alert_id = :alert AND target = :advertiser AND (named, said_at, review) IS NULL
    """,
)

type _Hit = dict[str, Any]


def match_queued(connection: Connection) -> int:
    """Match a batch of queued ads against all alerts, and return the number of ads."""
    word_count = connection.scalar(_COUNT_BRAND_WORDS) or 1
    batch_size = min(QUEUE_BATCH_SIZE, ceil(MAX_BATCH_COMPARISONS / word_count))
    ads = connection.execute(_DEQUEUE_ADS, {"count": batch_size}).all()
    # Read the alerts after the ads: brand words saved later will find these ads in their own scan.
    alerts = connection.execute(_SELECT_ALERTS).all() if ads else ()
    hits = defaultdict[int, list[_Hit]](list)
    for ad in ads:
        for alert in alerts:
            if hit := _first_hit(ad, alert, is_fresh=not ad.is_quiet):
                hits[alert.id].append(hit | {"is_quiet": ad.is_quiet})
    ocr_hits = _read_ocr_hits(connection, [ad for ad in ads if ad.is_quiet], alerts)
    for alert in alerts:
        if hits[alert.id] or ocr_hits[alert.id]:
            # The user may have removed a word since the alerts were read.
            current_words = connection.scalar(_LOCK_ALERT, {"alert": alert.id}) or ()
            valid = [hit for hit in hits[alert.id] if hit["word"] in current_words]
            _correct_hits(connection, alert, ocr_hits[alert.id], valid)
            quiet_hits = [hit for hit in valid if hit["is_quiet"]]
            other_hits = [hit for hit in valid if not hit["is_quiet"]]
            _record_hits(connection, alert, other_hits)
            _record_hits(connection, alert, quiet_hits, is_quiet=True)
    record_mentions(connection, ads)
    return len(ads)


def match_stored(connection: Connection) -> int:
    """Scan one batch of stored ads for an alert with new words. Return 1, or 0 if none is due."""
    alert = connection.execute(_LOCK_ALERT_TO_SCAN).one_or_none()
    if alert is None:
        return 0
    cursor = dict(zip(("domain", "advertiser", "creative"), alert.scan_after, strict=True))
    ads = connection.execute(_SELECT_STORED_ADS, cursor).all()
    hits = (
        _first_hit(ad, alert, is_fresh=bool(ad.read_at and ad.read_at > alert.changed_at))
        for ad in ads
    )
    _record_hits(connection, alert, list(filter(None, hits)))
    next_cursor = None  # Marks the scan as finished.
    if len(ads) == SCAN_BATCH_SIZE:
        next_cursor = [ads[-1].domain, ads[-1].advertiser_id, ads[-1].creative_id]
    connection.execute(
        _SAVE_SCAN_PROGRESS, {"alert": alert.id, "after": next_cursor, "count": len(ads)}
    )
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
    params = {
        "alerts": [alert.id for alert in alerts],
        "advertisers": [ad.advertiser_id for ad in ads],
        "creatives": [ad.creative_id for ad in ads],
        "reworded": [ad.reworded_at for ad in ads],
    }
    ads_by_alert = defaultdict[int, set[tuple[str, str]]](set)
    if ads and alerts:
        for row in connection.execute(_SELECT_OCR_HITS, params):
            ads_by_alert[row.alert_id].add((row.advertiser_id, row.creative_id))
    return ads_by_alert


def _correct_hits(
    connection: Connection, alert: Row[Any], ad_keys: set[tuple[str, str]], hits: Sequence[_Hit]
) -> None:
    """Update the quotes of re-read ads, or withdraw those without a hit. Needs the alert's lock."""
    hits_by_ad = {(hit["advertiser"], hit["creative"]): hit for hit in hits}
    for advertiser, creative in ad_keys:
        params = {"alert": alert.id, "advertiser": advertiser, "creative": creative}
        if hit := hits_by_ad.get((advertiser, creative)):
            connection.execute(_UPDATE_QUOTE, hit | params)
        else:
            for statement in _WITHDRAW_HIT:
                connection.execute(text(statement), params)
    if ad_keys - hits_by_ad.keys():
        plan_checks(connection, alert.id)


def _record_hits(
    connection: Connection, alert: Row[Any], hits: Sequence[_Hit], *, is_quiet: bool = False
) -> None:
    """Store hits. Needs the alert's lock, which notifications also take so as to miss no hit."""
    if not hits:
        return
    params = {"alert": alert.id, "now": read_now(connection), "since": alert.changed_at}
    tracked = set(connection.scalars(_SELECT_TRACKED_IDS, params))
    untracked = sorted({hit["advertiser"] for hit in hits} - tracked)
    added = untracked[: MAX_ADVERTISERS - len(tracked)]
    if added:
        connection.execute(_ADD_ADVERTISERS, params | {"advertisers": added, "is_quiet": is_quiet})
        plan_checks(connection, alert.id)
        tracked.update(added)
    # An ad can be stored under several domains. Reversing keeps its first hit.
    first_hits = {(hit["advertiser"], hit["creative"]): hit for hit in reversed(hits)}
    rows = json.dumps([hit for hit in first_hits.values() if hit["advertiser"] in tracked])
    has_new_ads = any(connection.scalars(_UPSERT_HITS, params | {"hits": rows}).all())
    if has_new_ads or (added and not is_quiet):
        connection.execute(_SET_NEWS_TIME, params)
