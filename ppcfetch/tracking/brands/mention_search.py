"""Search the ads of listed rivals for the names of their clients, as brand alerts match words.

Ads with new words come from the alerts' queue. A rival's stored ads are searched whenever a trigger
has put the rival into `mention_queue`, because its list has changed. The archive is never asked.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any
from zlib import crc32

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import ACTIVE
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.text.comparing.letters import readings
from ppcfetch.tracking.brands.matching import MIN_LETTERS, is_in_readings, parts_of, says
from ppcfetch.tracking.lists.rivalries import read_clients_of
from ppcfetch.tracking.phrases.splitting import split_ad

_BATCH = 200

_TAKE = text("""
DELETE FROM mention_queue
WHERE id = (SELECT id FROM mention_queue ORDER BY is_quiet DESC, id LIMIT 1 FOR UPDATE SKIP LOCKED)
RETURNING rival, is_quiet, scan_after
""")
_STORED = text(f"""
SELECT domain, advertiser_id, creative_id, CAST(:is_quiet AS boolean) AS is_quiet,
    array_remove(ARRAY[headline, description, call_to_action] || sitelinks || picture_text, NULL)
        AS texts
FROM ad_content WHERE domain = :rival AND (advertiser_id, creative_id) > (:advertiser, :creative)
ORDER BY advertiser_id, creative_id LIMIT {_BATCH}
""")
_CONTINUE = text("""
INSERT INTO mention_queue (rival, is_quiet, scan_after) VALUES (:rival, :is_quiet, :after)
""")

# An ad that was quiet when it was found, and runs again, is judged like a new ad.
_FORGET_RESUMED = text("""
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

# A phrase is news once, however many ads repeat it, unless none of them has been shown lately.
_ADD = text(f"""
INSERT INTO mentions (client, rival, advertiser_id, creative_id, checksum, word, is_news)
SELECT client, rival, advertiser, creative, checksum, word, NOT is_quiet AND EXISTS (
    SELECT FROM ads WHERE (domain, advertiser_id, creative_id) = (rival, advertiser, creative)
        AND coalesce(last_shown, now()) > now() - interval '{ACTIVE.days} days'
) AND NOT EXISTS (
    SELECT FROM mentions known JOIN ads USING (advertiser_id, creative_id)
    WHERE (known.client, known.rival, advertiser_id, known.checksum, ads.domain)
        = (hit.client, hit.rival, hit.advertiser, hit.checksum, hit.rival)
        AND coalesce(last_shown, now()) > now() - interval '{ACTIVE.days} days'
)
FROM jsonb_to_recordset(CAST(:hits AS jsonb)) AS hit (
    client text, rival text, advertiser text, creative text, checksum bigint, word text,
    is_quiet boolean
)
ORDER BY client, rival, advertiser, checksum, creative
ON CONFLICT DO NOTHING
""")


def search_stored(connection: Connection) -> int:
    """Search a batch of one queued rival's stored ads; return 0 if no rival is queued."""
    task = connection.execute(_TAKE).one_or_none()
    if task is None:
        return 0
    advertiser, creative = task.scan_after
    values = {"rival": task.rival, "is_quiet": task.is_quiet}
    start = {"advertiser": advertiser, "creative": creative}
    ads = connection.execute(_STORED, values | start).all()
    if record_mentions(connection, ads) and len(ads) == _BATCH:
        after = [ads[-1].advertiser_id, ads[-1].creative_id]
        connection.execute(_CONTINUE, values | {"after": after})
    return 1


def record_mentions(connection: Connection, ads: Sequence[Row[Any]]) -> bool:
    """Store which of some ads name a client; return whether any is the ad of a client's rival."""
    clients = read_clients_of(connection, {ad.domain for ad in ads}) if ads else {}
    domains = {*clients, *(one for own in clients.values() for one in own)}
    names = {one: _read_names(connection, DomainName(one)) for one in domains}
    hits: list[dict[str, object]] = []
    for rival, sought in clients.items():
        own = [ad for ad in ads if ad.domain == rival]
        # One search of the whole batch rules out nearly all clients, however many lists there are.
        whole = readings(" | ".join({said for ad in own for said in ad.texts}))
        named = [one for one in sought if any(is_in_readings(whole, word) for word in names[one])]
        hits += (hit for ad in own for hit in _hits(ad, named, names))
    if hits:
        values = {"hits": json.dumps(hits)}
        connection.execute(_FORGET_RESUMED, values)
        connection.execute(_ADD, values)
    return bool(clients)


def phrases_with(word: str, texts: Sequence[str]) -> Mapping[int, str]:
    """Return the checksum of each phrase that has a word, with the whole text that it stands in."""
    return {
        crc32(" ".join(parts_of(sentence.text)).encode()): said
        for said in reversed(texts)
        if says(said, word)
        for part in split_ad(said, None, (), is_exact=True)
        for sentence in split_ad(None, part.text, (), is_exact=True)
        if says(sentence.text, word)
    }


def _read_names(connection: Connection, domain: DomainName) -> Sequence[str]:
    """Return how ads may name a domain's business: "Fern Hill" and "fernhill"."""
    name = read_brand_names(connection, [domain])[domain.name]
    names = [*([name] if name != domain.unicode else []), domain.unicode.partition(".")[0]]
    return [one for one in names if len("".join(parts_of(one))) >= MIN_LETTERS]


def _hits(
    ad: Row[Any], clients: Sequence[str], names: Mapping[str, Sequence[str]]
) -> Iterator[dict[str, object]]:
    """Yield an ad's mentions. A rival called "Oak and Loom" does not name a client called Oak."""
    key = {"rival": ad.domain, "advertiser": ad.advertiser_id, "creative": ad.creative_id}
    for client in clients:
        found = {
            checksum: word
            for word in reversed(names[client])
            for checksum in phrases_with(word, ad.texts)
            if not any(says(own, word) for own in names[ad.domain])
        }
        for checksum, word in found.items():
            yield key | {
                "client": client,
                "checksum": checksum,
                "word": word,
                "is_quiet": ad.is_quiet,
            }
