"""Find and store mentions: ads in which a rival names a client, such as "Cheaper Than Oak".

In a user's domain list, clients are the domains that the user works for, and rivals compete with
them. Client names are matched like the words of brand alerts, in stored ads only.

`brand_alerts.ads` passes ads with new text to `record_mentions`. When a list changes, a trigger
puts its rivals into `mention_queue`, and workers rescan their ads with `scan_for_mentions`. With
`is_quiet`, a mention is stored without being reported as news.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple
from zlib import crc32

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.splitting import split_ad
from ppcfetch.brand_alerts.matching import (
    MIN_LETTERS,
    brand_word_parts,
    count_letters,
    has_brand_word,
    has_brand_word_in_forms,
)
from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.rivalries import read_clients_of
from ppcfetch.text.comparing.letters import normalised_forms

_BATCH_SIZE = 200

AD_TEXTS_SQL = t"""
array_remove(ARRAY[headline, description, call_to_action] || sitelinks || picture_text, NULL)
"""
"""The array of all texts in a row of `ad_content`."""


class _Hit(NamedTuple):
    """A phrase in a rival's ad that names a client."""

    client: str
    rival: str
    advertiser: str
    creative: str
    checksum: int
    """Identifies the phrase."""
    word: str
    """The client's name that was found."""
    is_quiet: bool


def scan_for_mentions(connection: Connection) -> int:
    """Search one batch of a queued rival's stored ads. Return 1, or 0 if the queue is empty."""
    dequeue_rival = t"""
        DELETE FROM mention_queue
        WHERE id = (
            SELECT id FROM mention_queue ORDER BY is_quiet DESC, id LIMIT 1 FOR UPDATE SKIP LOCKED
        )
        RETURNING rival, is_quiet, scan_after
    """
    task = run_sql(connection, dequeue_rival).one_or_none()
    if task is None:
        return 0

    advertiser, creative = task.scan_after
    stored_ads_query = t"""
        SELECT domain, advertiser_id, creative_id, {AD_TEXTS_SQL} AS texts,
            CAST({task.is_quiet} AS boolean) AS is_quiet
        FROM ad_content
        WHERE domain = {task.rival} AND (advertiser_id, creative_id) > ({advertiser}, {creative})
        ORDER BY advertiser_id, creative_id
        LIMIT {_BATCH_SIZE:literal}
    """
    ads = run_sql(connection, stored_ads_query).all()
    is_still_rival = record_mentions(connection, ads)

    if is_still_rival and len(ads) == _BATCH_SIZE:
        last_key = [ads[-1].advertiser_id, ads[-1].creative_id]
        queue_next_batch = t"""
            INSERT INTO mention_queue (rival, is_quiet, scan_after)
            VALUES ({task.rival}, {task.is_quiet}, {last_key})
        """
        run_sql(connection, queue_next_batch)
    return 1


def record_mentions(connection: Connection, ads: Sequence[Row[Any]]) -> bool:
    """Store the mentions in the given ads. Return whether any ad belongs to a client's rival."""
    if not ads:
        return False
    clients_by_rival = read_clients_of(connection, {ad.domain for ad in ads})
    domains = set(clients_by_rival)
    for clients in clients_by_rival.values():
        domains.update(clients)
    names = {domain: _read_names(connection, DomainName(domain)) for domain in domains}

    hits = []
    for rival, clients in clients_by_rival.items():
        rival_ads = [ad for ad in ads if ad.domain == rival]
        likely_clients = _clients_named_anywhere(rival_ads, clients, names)
        for ad in rival_ads:
            for client in likely_clients:
                hits += _find_hits(ad, client, names)
    if hits:
        _store_hits(connection, hits)
    return bool(clients_by_rival)


def _clients_named_anywhere(
    ads: Sequence[Row[Any]], clients: Sequence[str], names: Mapping[str, Sequence[str]]
) -> list[str]:
    """Search all the ads at once, which rules out nearly all clients however many there are."""
    texts = {ad_text for ad in ads for ad_text in ad.texts}
    forms = normalised_forms(" | ".join(texts))
    named_clients = []
    for client in clients:
        if any(has_brand_word_in_forms(forms, name) for name in names[client]):
            named_clients.append(client)
    return named_clients


def _find_hits(ad: Row[Any], client: str, names: Mapping[str, Sequence[str]]) -> list[_Hit]:
    """Return a hit for each phrase that names the client, with the first name that matches."""
    hits: dict[int, _Hit] = {}
    for name in names[client]:
        phrases = phrases_with(name, ad.texts)
        if not phrases:
            continue
        # A rival called "Oak and Loom" does not name a client called Oak.
        if any(has_brand_word(rival_name, name) for rival_name in names[ad.domain]):
            continue
        for checksum in phrases:
            hit = _Hit(
                client, ad.domain, ad.advertiser_id, ad.creative_id, checksum, name, ad.is_quiet
            )
            hits.setdefault(checksum, hit)
    return list(hits.values())


def _store_hits(connection: Connection, hits: Sequence[_Hit]) -> None:
    """Insert the hits that are not stored yet, and decide which of them are news."""
    hits_json = json.dumps([hit._asdict() for hit in hits])
    hit_table = t"""
        jsonb_to_recordset(CAST({hits_json} AS jsonb)) AS hit (
            client text, rival text, advertiser text, creative text, checksum bigint, word text,
            is_quiet boolean
        )
    """
    has_same_phrase = t"""
        known.client = hit.client AND known.rival = hit.rival
        AND known.advertiser_id = hit.advertiser AND known.checksum = hit.checksum
    """
    # If an ad was inactive when its mention was found and has since resumed, the mention is
    # deleted, so that it is judged again like that of a new ad.
    forget_resumed_mentions = t"""
        DELETE FROM mentions known USING {hit_table}
        WHERE {has_same_phrase} AND known.creative_id = hit.creative
            AND NOT known.is_news AND NOT hit.is_quiet
            AND EXISTS (
                SELECT FROM resumed_ads
                WHERE advertiser_id = hit.advertiser AND creative_id = hit.creative
                    AND resumed_ads.found_at > known.found_at
            )
    """
    run_sql(connection, forget_resumed_mentions)

    was_shown_recently = t"coalesce(ads.last_shown, now()) > now() - {ACTIVE_PERIOD:literal}"
    is_ad_active = t"""EXISTS (
        SELECT FROM ads
        WHERE ads.domain = hit.rival AND ads.advertiser_id = hit.advertiser
            AND ads.creative_id = hit.creative AND {was_shown_recently}
    )"""
    # A phrase is reported only once, however many of the advertiser's active ads repeat it.
    is_phrase_known = t"""EXISTS (
        SELECT FROM mentions known JOIN ads USING (advertiser_id, creative_id)
        WHERE {has_same_phrase} AND ads.domain = hit.rival AND {was_shown_recently}
    )"""
    insert_mentions = t"""
        INSERT INTO mentions (client, rival, advertiser_id, creative_id, checksum, word, is_news)
        SELECT client, rival, advertiser, creative, checksum, word,
            NOT is_quiet AND {is_ad_active} AND NOT {is_phrase_known}
        FROM {hit_table}
        ORDER BY client, rival, advertiser, checksum, creative
        ON CONFLICT DO NOTHING
    """
    run_sql(connection, insert_mentions)


def phrases_with(word: str, texts: Sequence[str]) -> Mapping[int, str]:
    """Map the checksum of each phrase that contains `word` to the first text with that phrase."""
    text_by_checksum = {}
    for ad_text in reversed(texts):  # So that an earlier text overwrites a later one.
        if not has_brand_word(ad_text, word):
            continue
        # Split the text like a headline (at separators), then like a description (into sentences).
        for part in split_ad(headline=ad_text, description=None, titles=(), is_exact=True):
            for sentence in split_ad(
                headline=None, description=part.text, titles=(), is_exact=True
            ):
                if has_brand_word(sentence.text, word):
                    # The checksum ignores case and punctuation.
                    checksum = crc32(" ".join(brand_word_parts(sentence.text)).encode())
                    text_by_checksum[checksum] = ad_text
    return text_by_checksum


def _read_names(connection: Connection, domain: DomainName) -> Sequence[str]:
    """Return how ads may name a domain's business: "Fern Hill" and "fernhill"."""
    name = read_brand_names(connection, [domain])[domain.name]
    first_label = domain.unicode.partition(".")[0]
    names = [first_label]
    if name != domain.unicode:
        names = [name, first_label]
    return [spelling for spelling in names if count_letters(spelling) >= MIN_LETTERS]
