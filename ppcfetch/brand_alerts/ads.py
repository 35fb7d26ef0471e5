"""Search the text of ads for the words of brand alerts.

If Ada's alert has the word "Oak", the ad "Cheap Oak Tents" is a *hit*. It is stored in `brand_ads`,
and its advertiser becomes a *finding*, a row of `brand_findings` for Ada to review.

Workers search in two ways:

- `match_queued` takes ads from a queue. A trigger queues an ad whenever its text changes or it
  resumes after a gap, so the order of commits does not matter and unchanged ads cost nothing.
- `match_stored` scans all stored ads, once, for an alert that has new words.

An ad is queued as *quiet* if only our reading of it has changed, say by better OCR. Its hits are
corrected, but nobody is notified.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence
from functools import lru_cache
from math import ceil
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.hits import Hit, upsert_hits
from ppcfetch.brand_alerts.matching import domain_has_word, has_brand_word
from ppcfetch.brand_alerts.mention_search import AD_TEXTS_SQL, record_mentions
from ppcfetch.brand_alerts.suspects import plan_checks
from ppcfetch.domains.targets import domain_in
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.domain_status import read_now

QUEUE_BATCH_SIZE = 200
SCAN_BATCH_SIZE = 2_000
MAX_BATCH_COMPARISONS = 20_000
"""Limits ads times brand words per batch: a batch that timed out would be retried forever."""
MAX_ADVERTISERS = 1_000
"""An alert tracks the ads of at most this many advertisers."""
MAX_QUOTE_LENGTH = 300

_AD_KEY = t"domain, advertiser_id, creative_id"
# `earlier` is a JSON array of the ad's previous texts, so its last `until` is the latest edit.
_TEXT_COLUMNS = t"""
{_AD_KEY}, display_url, business, picture_text, source, read_at,
earlier -> -1 ->> 'until' AS reworded_at, {AD_TEXTS_SQL} AS texts
"""

_cached_domain_in = lru_cache(maxsize=1_000)(domain_in)

type _AdKey = tuple[str, str]
"""An advertiser ID and a creative ID."""


def match_queued(connection: Connection) -> int:
    """Match a batch of queued ads against all alerts, and return the number of ads."""
    count_brand_words = t"SELECT sum(cardinality(words)) FROM brand_alerts"
    word_count = run_sql(connection, count_brand_words).scalar() or 1
    batch_size = min(QUEUE_BATCH_SIZE, ceil(MAX_BATCH_COMPARISONS / word_count))
    ads = _dequeue_ads(connection, batch_size)
    if not ads:
        return 0

    # Read the alerts after the ads: brand words saved later will find these ads in their own scan.
    alerts_query = t"SELECT id, domain, words, changed_at FROM brand_alerts ORDER BY id"
    alerts = run_sql(connection, alerts_query).all()
    hits_by_alert = defaultdict(list)
    for ad in ads:
        for alert in alerts:
            if hit := _first_hit(ad, alert, may_be_news=not ad.is_quiet):
                hits_by_alert[alert.id].append(hit)

    quiet_ads = [ad for ad in ads if ad.is_quiet]
    reread_by_alert = _read_ads_with_ocr_hits(connection, quiet_ads, alerts)
    for alert in alerts:
        hits = hits_by_alert[alert.id]
        reread_ads = reread_by_alert[alert.id]
        if hits or reread_ads:
            _update_alert(connection, alert, hits, reread_ads)
    record_mentions(connection, ads)
    return len(ads)


def _update_alert(
    connection: Connection, alert: Row[Any], hits: Sequence[Hit], reread_ads: set[_AdKey]
) -> None:
    """Lock an alert, correct the stored hits of `reread_ads`, and store the hits of queued ads."""
    lock_alert = t"SELECT words FROM brand_alerts WHERE id = {alert.id} FOR NO KEY UPDATE"
    current_words = run_sql(connection, lock_alert).scalar() or ()
    # The user may have removed a word since the alerts were read.
    hits = [hit for hit in hits if hit.word in current_words]

    _correct_hits(connection, alert.id, reread_ads, hits)
    # A queued ad may be news unless it is quiet.
    _record_hits(connection, alert, [hit for hit in hits if hit.may_be_news])
    _record_hits(connection, alert, [hit for hit in hits if not hit.may_be_news], is_quiet=True)


def _dequeue_ads(connection: Connection, batch_size: int) -> Sequence[Row[Any]]:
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
            OFFSET 0  -- Forces one index look-up per ad.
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
    hits = []
    for ad in ads:
        is_read_since_saving = ad.read_at is not None and ad.read_at > alert.changed_at
        if hit := _first_hit(ad, alert, may_be_news=is_read_since_saving):
            hits.append(hit)
    _record_hits(connection, alert, hits)

    next_cursor = None  # Marks the scan as finished.
    if len(ads) == SCAN_BATCH_SIZE:
        next_cursor = [ads[-1].domain, ads[-1].advertiser_id, ads[-1].creative_id]
    save_scan_progress = t"""
        UPDATE brand_alerts SET scan_after = {next_cursor}, scanned = scanned + {len(ads)}
        WHERE id = {alert.id}
    """
    run_sql(connection, save_scan_progress)
    return 1


def _first_hit(ad: Row[Any], alert: Row[Any], *, may_be_news: bool) -> Hit | None:
    match = _find_brand_word(ad, alert)
    if match is None:
        return None
    word, ad_text = match
    return Hit(
        advertiser=ad.advertiser_id,
        creative=ad.creative_id,
        word=word,
        quote=sanitise_text(" ".join(ad_text.split()), MAX_QUOTE_LENGTH),
        from_picture=ad.source == "picture" or ad_text == ad.picture_text,
        may_be_news=may_be_news,
        reworded_at=ad.reworded_at,
    )


def _find_brand_word(ad: Row[Any], alert: Row[Any]) -> tuple[str, str] | None:
    """Return the first brand word in an ad and the text that contains it, or None."""
    for ad_text in ad.texts:
        for word in alert.words:
            if has_brand_word(ad_text, word):
                return word, ad_text

    for ad_text in (ad.business, ad.display_url):
        if not ad_text:
            continue
        domain = _cached_domain_in(ad_text)
        if domain and domain.name == alert.domain:
            continue  # Showing the brand's own address is not a use of the brand word.
        for word in alert.words:
            if has_brand_word(ad_text, word) or (domain and domain_has_word(domain, word)):
                return word, ad_text
    return None


def _read_ads_with_ocr_hits(
    connection: Connection, ads: Sequence[Row[Any]], alerts: Sequence[Row[Any]]
) -> defaultdict[int, set[_AdKey]]:
    """Return, by alert ID, which of the ads have a stored hit that was read by OCR."""
    ads_by_alert = defaultdict[int, set[_AdKey]](set)
    if not ads or not alerts:
        return ads_by_alert

    alert_ids = [alert.id for alert in alerts]
    advertisers = [ad.advertiser_id for ad in ads]
    creatives = [ad.creative_id for ad in ads]
    reworded = [ad.reworded_at for ad in ads]
    ocr_hits_query = t"""
        SELECT alert_id, advertiser_id, creative_id
        FROM unnest(CAST({alert_ids} AS bigint[])) AS alert_id
        CROSS JOIN unnest(
            CAST({advertisers} AS text[]), CAST({creatives} AS text[]),
            CAST({reworded} AS timestamptz[])
        ) AS ad (advertiser_id, creative_id, reworded_at)
        JOIN brand_ads USING (alert_id, advertiser_id, creative_id)
        WHERE from_picture
            -- New OCR says nothing about a text from before the ad was last reworded.
            AND found_at >= coalesce(reworded_at, '-infinity')
    """
    for row in run_sql(connection, ocr_hits_query):
        ads_by_alert[row.alert_id].add((row.advertiser_id, row.creative_id))
    return ads_by_alert


def _correct_hits(
    connection: Connection, alert_id: int, reread_ads: set[_AdKey], hits: Sequence[Hit]
) -> None:
    """Update the quotes of re-read ads, or withdraw those without a hit. Needs the alert's lock."""
    hits_by_ad = {(hit.advertiser, hit.creative): hit for hit in hits}
    has_withdrawn = False
    for advertiser, creative in reread_ads:
        if hit := hits_by_ad.get((advertiser, creative)):
            update_quote = t"""
                UPDATE brand_ads SET word = {hit.word}, quote = {hit.quote}
                WHERE alert_id = {alert_id} AND advertiser_id = {advertiser}
                    AND creative_id = {creative}
            """
            run_sql(connection, update_quote)
        else:
            _withdraw_hit(connection, alert_id, advertiser, creative)
            has_withdrawn = True
    if has_withdrawn:
        # An advertiser that has lost its last hit may need no more regular checks.
        plan_checks(connection, alert_id)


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
    _clear_said_at(connection, alert_id, advertiser)
    # Reports that have already said that the advertiser uses the brand must show a correction.
    note_revised_claim = t"""
        SELECT note_revised_claim(domain, 'use:' || target)
        FROM brand_alerts JOIN brand_findings ON alert_id = id
        WHERE id = {alert_id} AND target = {advertiser} AND said_at IS NULL
    """
    run_sql(connection, note_revised_claim)
    _delete_empty_finding(connection, alert_id, advertiser)


def update_findings_after_deletion(
    connection: Connection, alert_id: int, advertisers: Collection[str]
) -> None:
    """Lock an alert, and update the findings of advertisers whose hits went with their ads."""
    run_sql(connection, t"SELECT FROM brand_alerts WHERE id = {alert_id} FOR NO KEY UPDATE")
    for advertiser in advertisers:
        _clear_said_at(connection, alert_id, advertiser)
        _delete_empty_finding(connection, alert_id, advertiser)
    plan_checks(connection, alert_id)


def _clear_said_at(connection: Connection, alert_id: int, advertiser: str) -> None:
    # `said_at` is when the advertiser's first hit was found, and NULL if it has none.
    clear_said_at = t"""
        UPDATE brand_findings SET said_at = NULL
        WHERE alert_id = {alert_id} AND target = {advertiser} AND NOT EXISTS (
            SELECT FROM brand_ads WHERE alert_id = {alert_id} AND advertiser_id = target
        )
    """
    run_sql(connection, clear_said_at)


def _delete_empty_finding(connection: Connection, alert_id: int, advertiser: str) -> None:
    delete_finding = t"""
        DELETE FROM brand_findings
        WHERE alert_id = {alert_id} AND target = {advertiser}
            AND named IS NULL AND said_at IS NULL AND review IS NULL
    """
    run_sql(connection, delete_finding)


def _record_hits(
    connection: Connection, alert: Row[Any], hits: Sequence[Hit], *, is_quiet: bool = False
) -> None:
    """Store hits. Needs the alert's lock, which notifications also take so as to miss no hit.

    A hit's `may_be_news` is about its ad. `is_quiet` also keeps a new advertiser out of the news.
    """
    if not hits:
        return
    now = read_now(connection)
    tracked_ids_query = t"""
        SELECT target FROM brand_findings WHERE alert_id = {alert.id} AND said_at IS NOT NULL
    """
    tracked = set(run_sql(connection, tracked_ids_query).scalars())
    untracked = sorted({hit.advertiser for hit in hits} - tracked)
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
        plan_checks(connection, alert.id)  # Schedules regular checks of the new advertisers.
        tracked.update(added)

    first_hits: dict[_AdKey, Hit] = {}
    for hit in reversed(hits):  # An ad can be stored under several domains. Its first hit wins.
        if hit.advertiser in tracked:
            first_hits[hit.advertiser, hit.creative] = hit
    has_new_ads = upsert_hits(
        connection, alert.id, list(first_hits.values()), saved_at=alert.changed_at, now=now
    )
    if has_new_ads or (added and not is_quiet):
        run_sql(connection, t"UPDATE brand_alerts SET news_at = {now} WHERE id = {alert.id}")
