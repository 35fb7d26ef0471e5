"""Compare ads with the words of alerts.

A trigger queues an ad whenever its words change or it is resumed, so the order of commits does not
matter and stored ads cost nothing. Only an alert with new words goes through all of them, once. If
only our reading of an ad has changed, it is queued as quiet: findings are corrected, and nothing is
announced.
"""

import json
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import lru_cache
from math import ceil
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.figures import ACTIVE, RECENT
from ppcfetch.days import LAG, LATE, archive_day_sql
from ppcfetch.domains.targets import domain_in
from ppcfetch.tracking.brands.findings import FINDINGS, Review
from ppcfetch.tracking.brands.matching import is_named, says
from ppcfetch.tracking.brands.mention_search import record_mentions
from ppcfetch.tracking.brands.suspects import plan_checks
from ppcfetch.tracking.watches.news import read_now
from ppcfetch.words import plain

QUEUE_BATCH, SCAN_BATCH = 200, 2_000
COMPARISONS = 20_000
"""Ads times words in a batch of the queue. One that outlasted its transaction would never end."""
MAX_ADVERTISERS = 1_000
"""Whose ads one alert keeps track of."""
MAX_QUOTE = 300

_KEY = "domain, advertiser_id, creative_id"
_WORDS = f"""
{_KEY}, display_url, business, picture_text, source, read_at,
earlier -> -1 ->> 'until' AS reworded_at,
array_remove(ARRAY[headline, description, call_to_action] || sitelinks || picture_text, NULL)
    AS texts
"""

_TAKE = text(f"""
WITH taken AS (
    DELETE FROM brand_queue WHERE id = ANY(ARRAY(
        SELECT id FROM brand_queue ORDER BY id LIMIT :count FOR UPDATE SKIP LOCKED
    ))
    RETURNING {_KEY}, is_quiet
)
SELECT said.*, is_quiet FROM taken CROSS JOIN LATERAL (
    SELECT {_WORDS} FROM ad_content
    WHERE ({_KEY}) = (taken.domain, taken.advertiser_id, taken.creative_id) OFFSET 0
) said
""")
_WORD_COUNT = text("SELECT sum(cardinality(words)) FROM brand_alerts")
_ALERTS = text("SELECT id, domain, words, changed_at FROM brand_alerts ORDER BY id")
_LOCK = text("SELECT words FROM brand_alerts WHERE id = :alert FOR NO KEY UPDATE")

_SCANNING = text("""
SELECT * FROM brand_alerts WHERE scan_after IS NOT NULL ORDER BY scanned, id LIMIT 1
FOR NO KEY UPDATE SKIP LOCKED
""")
_STORED = text(f"""
SELECT {_WORDS} FROM ad_content WHERE ({_KEY}) > (:domain, :advertiser, :creative)
ORDER BY {_KEY} LIMIT {SCAN_BATCH}
""")
_SCANNED = text("""
UPDATE brand_alerts SET scan_after = :after, scanned = scanned + :count WHERE id = :alert
""")

_KNOWN = text("SELECT target FROM brand_findings WHERE alert_id = :alert AND said_at IS NOT NULL")
# Whoever is found quietly has said it since before any message or feed.
_ADD_ADVERTISERS = text("""
INSERT INTO brand_findings (alert_id, target, found_at, said_at)
SELECT :alert, unnest(CAST(:advertisers AS text[])), :now,
    CASE WHEN :is_quiet THEN timestamptz 'epoch' ELSE :now END
ON CONFLICT (alert_id, target) DO UPDATE SET said_at = excluded.said_at
""")

_SOMEBODY_ELSE = f"""
SELECT target FROM ({FINDINGS}) finding WHERE alert_id = :alert AND review = '{Review.OTHER}'
"""
# An old ad is no news just because it is read late, as in the first check of a suspect. It has to
# be new for the alert, and in a recent check that found it by the rule of `events.checks`. An
# ad that is resumed after a pause is new again.
_ADD_ADS = text(f"""
INSERT INTO brand_ads AS held
    (alert_id, advertiser_id, creative_id, word, quote, from_picture, found_at, is_new)
SELECT :alert, advertiser, creative, word, quote, from_picture, :now, (is_fresh AND (
    reworded_at > greatest(:since, :now - interval '{RECENT.days} days') OR EXISTS (
        SELECT FROM resumed_ads
        WHERE advertiser_id = hit.advertiser AND creative_id = hit.creative
            AND found_at > greatest(:since, :now - interval '{ACTIVE.days} days')
    ) OR (
        SELECT found.at > :now - interval '{ACTIVE.days} days' AND (
            coalesce(first_shown, last_shown, :now) + interval '{RECENT.days} days'
                > greatest(:since, coalesce(compared.at, found.at))
            OR found.at > :since AND compared.at IS NOT NULL AND (
                {archive_day_sql("first_shown")} >= {archive_day_sql("found.at")} - {LATE.days}
                OR {archive_day_sql("last_shown")} >= {archive_day_sql("compared.at")} - {LAG.days}
                    AND hit.advertiser IN ({_SOMEBODY_ELSE})
            )
        )
        FROM (
            SELECT * FROM ads WHERE advertiser_id = hit.advertiser AND creative_id = hit.creative
            ORDER BY first_fetch_id LIMIT 1
        ) ads, LATERAL (
            SELECT max(coalesce(finished_at, :now)) AS at FROM fetches WHERE id = first_fetch_id
        ) found, LATERAL (
            SELECT max(finished_at) AS at FROM complete_checks
            WHERE domain = ads.domain AND id < first_fetch_id
        ) compared
    )
)) IS true
FROM jsonb_to_recordset(CAST(:hits AS jsonb)) AS hit (
    target text, advertiser text, creative text, word text, quote text, from_picture boolean,
    is_fresh boolean, reworded_at timestamptz
)
ON CONFLICT (alert_id, advertiser_id, creative_id) DO UPDATE SET word = excluded.word,
    quote = excluded.quote, from_picture = excluded.from_picture, found_at = :now, is_new = true
WHERE excluded.is_new AND EXISTS (
    SELECT FROM resumed_ads
    WHERE advertiser_id = held.advertiser_id AND creative_id = held.creative_id
        AND found_at > held.found_at
)
RETURNING is_new
""")
_HAS_NEWS = text("UPDATE brand_alerts SET news_at = :now WHERE id = :alert")

# What was quoted from an earlier wording is not affected.
_MISREAD = text("""
SELECT alert_id, advertiser_id, creative_id
FROM unnest(CAST(:alerts AS bigint[])) AS alert_id
CROSS JOIN unnest(
    CAST(:advertisers AS text[]), CAST(:creatives AS text[]), CAST(:reworded AS timestamptz[])
) AS ad (advertiser_id, creative_id, reworded_at)
JOIN brand_ads USING (alert_id, advertiser_id, creative_id)
WHERE from_picture AND found_at >= coalesce(reworded_at, '-infinity')
""")
_ONE_AD = "alert_id = :alert AND advertiser_id = :advertiser AND creative_id = :creative"
_REQUOTE = text(f"UPDATE brand_ads SET word = :word, quote = :quote WHERE {_ONE_AD}")
_WITHDRAW = (
    f"DELETE FROM brand_ads WHERE {_ONE_AD}",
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

_Hit = dict[str, Any]


def match_queued(connection: Connection) -> int:
    """Compare a batch of ads that have new words with all alerts; return its size."""
    count = min(QUEUE_BATCH, ceil(COMPARISONS / (connection.scalar(_WORD_COUNT) or 1)))
    ads = connection.execute(_TAKE, {"count": count}).all()
    # Read after the ads: words that are saved later find them in their own scan.
    alerts = connection.execute(_ALERTS).all() if ads else ()
    hits = defaultdict[int, list[_Hit]](list)
    for ad in ads:
        for alert in alerts:
            if hit := _hit(ad, alert, is_fresh=not ad.is_quiet):
                hits[alert.id].append(hit | {"is_quiet": ad.is_quiet})
    misread = _misread(connection, [ad for ad in ads if ad.is_quiet], alerts)
    for alert in alerts:
        if hits[alert.id] or misread[alert.id]:
            words = connection.scalar(_LOCK, {"alert": alert.id}) or ()
            kept = [hit for hit in hits[alert.id] if hit["word"] in words]
            _correct(connection, alert, misread[alert.id], kept)
            _record(connection, alert, [hit for hit in kept if not hit["is_quiet"]])
            _record(connection, alert, [hit for hit in kept if hit["is_quiet"]], is_quiet=True)
    record_mentions(connection, ads)
    return len(ads)


def match_stored(connection: Connection) -> int:
    """Compare a batch of stored ads with an alert that has new words; return 0 if none has."""
    alert = connection.execute(_SCANNING).one_or_none()
    if alert is None:
        return 0
    start = dict(zip(("domain", "advertiser", "creative"), alert.scan_after, strict=True))
    ads = connection.execute(_STORED, start).all()
    hits = (
        _hit(ad, alert, is_fresh=bool(ad.read_at and ad.read_at > alert.changed_at)) for ad in ads
    )
    _record(connection, alert, list(filter(None, hits)))
    after = list(ads[-1][:3]) if len(ads) == SCAN_BATCH else None
    connection.execute(_SCANNED, {"alert": alert.id, "after": after, "count": len(ads)})
    return 1


def _hit(ad: Row[Any], alert: Row[Any], *, is_fresh: bool) -> _Hit | None:
    for word, said in _uses(ad, alert):
        return {
            "target": ad.domain,
            "advertiser": ad.advertiser_id,
            "creative": ad.creative_id,
            "word": word,
            "quote": plain(" ".join(said.split()), MAX_QUOTE),
            "from_picture": ad.source == "picture" or said == ad.picture_text,
            "is_fresh": is_fresh,
            "reworded_at": ad.reworded_at,
        }
    return None


def _uses(ad: Row[Any], alert: Row[Any]) -> Iterator[tuple[str, str]]:
    """Yield brand words with the text that has them. The brand's own address does not count."""
    for said in ad.texts:
        yield from ((word, said) for word in alert.words if says(said, word))
    for said in filter(None, (ad.business, ad.display_url)):
        domain = _domain_in(said)
        if domain is None or domain.name != alert.domain:
            for word in alert.words:
                if says(said, word) or (domain and is_named(domain, word)):
                    yield word, said


_domain_in = lru_cache(maxsize=1_000)(domain_in)


def _misread(
    connection: Connection, ads: Sequence[Row[Any]], alerts: Sequence[Row[Any]]
) -> defaultdict[int, set[tuple[str, str]]]:
    """Return which of these ads each alert has quoted from a picture."""
    values = {
        "alerts": [alert.id for alert in alerts],
        "advertisers": [ad.advertiser_id for ad in ads],
        "creatives": [ad.creative_id for ad in ads],
        "reworded": [ad.reworded_at for ad in ads],
    }
    found = defaultdict[int, set[tuple[str, str]]](set)
    for row in connection.execute(_MISREAD, values) if ads and alerts else ():
        found[row.alert_id].add((row.advertiser_id, row.creative_id))
    return found


def _correct(
    connection: Connection, alert: Row[Any], ads: set[tuple[str, str]], hits: Sequence[_Hit]
) -> None:
    """Quote these ads of a locked alert as they are read now, or withdraw them."""
    said = {(hit["advertiser"], hit["creative"]): hit for hit in hits}
    for advertiser, creative in ads:
        ad = {"alert": alert.id, "advertiser": advertiser, "creative": creative}
        if hit := said.get((advertiser, creative)):
            connection.execute(_REQUOTE, hit | ad)
        else:
            for statement in _WITHDRAW:
                connection.execute(text(statement), ad)
    if ads - said.keys():
        plan_checks(connection, alert.id)


def _record(
    connection: Connection, alert: Row[Any], hits: Sequence[_Hit], *, is_quiet: bool = False
) -> None:
    """Store hits of a locked alert. A message takes that lock too, so it misses none of them."""
    if not hits:
        return
    values = {"alert": alert.id, "now": read_now(connection), "since": alert.changed_at}
    known = set(connection.scalars(_KNOWN, values))
    added = sorted({hit["advertiser"] for hit in hits} - known)[: MAX_ADVERTISERS - len(known)]
    if added:
        connection.execute(_ADD_ADVERTISERS, values | {"advertisers": added, "is_quiet": is_quiet})
        plan_checks(connection, alert.id)
        known.update(added)
    once = {(hit["advertiser"], hit["creative"]): hit for hit in reversed(hits)}
    kept = json.dumps([hit for hit in once.values() if hit["advertiser"] in known])
    if any(connection.scalars(_ADD_ADS, values | {"hits": kept}).all()) or (added and not is_quiet):
        connection.execute(_HAS_NEWS, values)
