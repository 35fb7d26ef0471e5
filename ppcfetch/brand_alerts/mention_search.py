"""Find and store mentions: ads in which a rival names a client, such as "Cheaper Than Oak".

In a user's domain list, clients are the domains that the user works for, and rivals compete with
them. Client names are matched like the words of brand alerts, in stored ads only.

`brand_alerts.ads` passes ads with new text to `record_mentions`. When a list changes, a trigger
puts its rivals into `mention_queue`, and workers rescan their ads with `scan_for_mentions`. With
`is_quiet`, a mention is stored without being reported as news.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any
from zlib import crc32

from sqlalchemy import Connection, Row, text

from ppcfetch.ad_copy.splitting import split_ad
from ppcfetch.brand_alerts.matching import (
    MIN_LETTERS,
    brand_word_parts,
    has_brand_word,
    has_brand_word_in_forms,
)
from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.lists.rivalries import read_clients_of
from ppcfetch.text.comparing.letters import normalised_forms

_BATCH_SIZE = 200

_DEQUEUE_RIVAL = text("""
DELETE FROM mention_queue
WHERE id = (SELECT id FROM mention_queue ORDER BY is_quiet DESC, id LIMIT 1 FOR UPDATE SKIP LOCKED)
RETURNING rival, is_quiet, scan_after
""")
_SELECT_STORED_ADS = text(f"""
SELECT domain, advertiser_id, creative_id, CAST(:is_quiet AS boolean) AS is_quiet,
    array_remove(ARRAY[headline, description, call_to_action] || sitelinks || picture_text, NULL)
        AS texts
FROM ad_content WHERE domain = :rival AND (advertiser_id, creative_id) > (:advertiser, :creative)
ORDER BY advertiser_id, creative_id LIMIT {_BATCH_SIZE}
""")
_REQUEUE_RIVAL = text("""
INSERT INTO mention_queue (rival, is_quiet, scan_after) VALUES (:rival, :is_quiet, :after)
""")

# If an ad was inactive when its mention was found and has since resumed, deletes the mention so
# that it is evaluated again like that of a new ad.
_DELETE_RESUMED_MENTIONS = text("""
DELETE FROM mentions known USING jsonb_to_recordset(CAST(:hits AS jsonb)) AS hit (
    client text, rival text, advertiser text, creative text, checksum bigint, is_quiet boolean
)
WHERE (known.client, known.rival, known.advertiser_id, known.checksum, known.creative_id)
        = (hit.client, hit.rival, hit.advertiser, hit.checksum, hit.creative)
    AND NOT is_news AND NOT is_quiet AND EXISTS (
        SELECT FROM resumed_ads
        WHERE (advertiser_id, creative_id) = (hit.advertiser, hit.creative)
            AND found_at > known.found_at
    )
""")

# Inserts one row per ad, client and phrase (identified by `checksum`). A phrase is reported only
# once, however many ads repeat it.
_INSERT_MENTIONS = text(f"""
INSERT INTO mentions (client, rival, advertiser_id, creative_id, checksum, word, is_news)
SELECT client, rival, advertiser, creative, checksum, word, NOT is_quiet AND EXISTS (
    -- A mention is news only if its ad is active,
    SELECT FROM ads WHERE (domain, advertiser_id, creative_id) = (rival, advertiser, creative)
        AND coalesce(last_shown, now()) > now() - interval '{ACTIVE_PERIOD.days} days'
) AND NOT EXISTS (
    -- and no active ad of the same advertiser is already known to have the phrase.
    SELECT FROM mentions known JOIN ads USING (advertiser_id, creative_id)
    WHERE (known.client, known.rival, advertiser_id, known.checksum, ads.domain)
        = (hit.client, hit.rival, hit.advertiser, hit.checksum, hit.rival)
        AND coalesce(last_shown, now()) > now() - interval '{ACTIVE_PERIOD.days} days'
)
FROM jsonb_to_recordset(CAST(:hits AS jsonb)) AS hit (
    client text, rival text, advertiser text, creative text, checksum bigint, word text,
    is_quiet boolean
)
ORDER BY client, rival, advertiser, checksum, creative
ON CONFLICT DO NOTHING
""")


def scan_for_mentions(connection: Connection) -> int:
    """Search one batch of a queued rival's stored ads. Return 1, or 0 if the queue is empty."""
    task = connection.execute(_DEQUEUE_RIVAL).one_or_none()
    if task is None:
        return 0
    advertiser, creative = task.scan_after
    params = {"rival": task.rival, "is_quiet": task.is_quiet}
    cursor = {"advertiser": advertiser, "creative": creative}
    ads = connection.execute(_SELECT_STORED_ADS, params | cursor).all()
    if record_mentions(connection, ads) and len(ads) == _BATCH_SIZE:
        next_cursor = [ads[-1].advertiser_id, ads[-1].creative_id]
        connection.execute(_REQUEUE_RIVAL, params | {"after": next_cursor})
    return 1


def record_mentions(connection: Connection, ads: Sequence[Row[Any]]) -> bool:
    """Store the mentions in the given ads. Return whether any ad belongs to a client's rival."""
    clients_by_rival = read_clients_of(connection, {ad.domain for ad in ads}) if ads else {}
    domains = set(clients_by_rival).union(*clients_by_rival.values())
    names = {domain: _read_names(connection, DomainName(domain)) for domain in domains}
    hits: list[dict[str, object]] = []
    for rival, candidates in clients_by_rival.items():
        rival_ads = [ad for ad in ads if ad.domain == rival]
        # One search of the whole batch rules out nearly all clients, however many lists there are.
        batch_text = normalised_forms(
            " | ".join({ad_text for ad in rival_ads for ad_text in ad.texts})
        )
        mentioned = [
            client
            for client in candidates
            if any(has_brand_word_in_forms(batch_text, word) for word in names[client])
        ]
        hits += (hit for ad in rival_ads for hit in _find_mentions(ad, mentioned, names))
    if hits:
        params = {"hits": json.dumps(hits)}
        connection.execute(_DELETE_RESUMED_MENTIONS, params)
        connection.execute(_INSERT_MENTIONS, params)
    return bool(clients_by_rival)


def phrases_with(word: str, texts: Sequence[str]) -> Mapping[int, str]:
    """Map the checksum of each phrase that contains `word` to the first text with that phrase."""
    text_by_checksum = {}
    for ad_text in reversed(texts):
        if not has_brand_word(ad_text, word):
            continue
        # Split the text like a headline (at separators), then like a description (into sentences).
        for part in split_ad(ad_text, None, (), is_exact=True):
            for sentence in split_ad(None, part.text, (), is_exact=True):
                if has_brand_word(sentence.text, word):
                    # The checksum ignores case and punctuation.
                    checksum = crc32(" ".join(brand_word_parts(sentence.text)).encode())
                    text_by_checksum[checksum] = ad_text
    return text_by_checksum


def _read_names(connection: Connection, domain: DomainName) -> Sequence[str]:
    """Return how ads may name a domain's business: "Fern Hill" and "fernhill"."""
    name = read_brand_names(connection, [domain])[domain.name]
    first_label = domain.unicode.partition(".")[0]
    names = [first_label] if name == domain.unicode else [name, first_label]
    return [
        spelling for spelling in names if len("".join(brand_word_parts(spelling))) >= MIN_LETTERS
    ]


def _find_mentions(
    ad: Row[Any], clients: Sequence[str], names: Mapping[str, Sequence[str]]
) -> Iterator[dict[str, object]]:
    """Yield an ad's mentions. A rival called "Oak and Loom" does not name a client called Oak."""
    ad_key = {"rival": ad.domain, "advertiser": ad.advertiser_id, "creative": ad.creative_id}
    for client in clients:
        # Reversing lets the client's first name win if a phrase matches several.
        word_by_checksum = {
            checksum: word
            for word in reversed(names[client])
            for checksum in phrases_with(word, ad.texts)
            if not any(has_brand_word(rival_name, word) for rival_name in names[ad.domain])
        }
        for checksum, word in word_by_checksum.items():
            yield ad_key | {
                "client": client,
                "checksum": checksum,
                "word": word,
                "is_quiet": ad.is_quiet,
            }
