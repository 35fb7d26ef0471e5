"""What was read in a picture, and how it is stored with the ads that show the picture."""

import json
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.content import Source, Words
from ppcfetch.catalogue.unread import UNCLEAR
from ppcfetch.content.broken import give_back, is_broken_text
from ppcfetch.content.ocr.engine import Transcript
from ppcfetch.content.store import derived, domain_named_in, says_the_same, words_in
from ppcfetch.content.window import lock_advertisers
from ppcfetch.text.folding import distance

VERSION = 1
"""Of the reader. Raise it when the reader improves, and all kept pictures are read again."""
MAX_MISREAD = 2
"""Letters of a domain that may have been read wrong."""

IS_OUTDATED = f"""(
    source IS DISTINCT FROM 'script' AND NOT to_transcribe AND (
        coalesce(tried_version, 0) < {VERSION}
        OR tried_version = {VERSION} AND source IS NULL
            AND NOT tried_models @> CAST(:models AS text[])
    )
)"""
"""Whether a reader with these models may find more in the picture of a row of `ad_content`."""

TRIED = f"""
tried_version = {VERSION}, tried_models = ARRAY(
    SELECT unnest(CAST(:models AS text[]))
    UNION SELECT unnest(tried_models) WHERE tried_version = {VERSION} ORDER BY 1
)
"""
"""Records a try. Models add up, or transcribers with different ones would take turns for ever."""

_KEY = "domain = :domain AND advertiser_id = :advertiser_id AND creative_id = :creative_id"

_READ_BEFORE = text(f"""
SELECT source, headline, description, display_url, business, sitelinks, picture_text,
    read_by, unread
FROM ad_content
WHERE picture = :hash AND (source = 'picture' OR source IS NULL AND picture_text IS NOT NULL)
    AND tried_version = {VERSION} AND transcribe_at IS NULL AND NOT {IS_OUTDATED}
LIMIT 1
""")  # noqa: S608 -- our own names

_ADVERTISERS = text("SELECT DISTINCT advertiser_id FROM ad_content WHERE picture = :hash")

_ADS = text(f"""
SELECT domain, advertiser_id, creative_id, earlier, landing_url, source, picture_text, read_by,
    read_at, ARRAY(
        SELECT domain FROM ad_content copy WHERE copy.creative_id = ad_content.creative_id
        ORDER BY domain
    ) AS targets
FROM ad_content
WHERE picture = :hash AND source IS DISTINCT FROM 'script'
    AND (to_transcribe OR transcribe_at IS NOT NULL OR {IS_OUTDATED})
ORDER BY domain, advertiser_id, creative_id
FOR UPDATE
""")  # noqa: S608 -- our own names

_STORE = text(f"""
UPDATE ad_content SET source = :source, headline = :headline, description = :description,
    business = :business, display_url = :display_url, sitelinks = :sitelinks, wording = :wording,
    search = CAST(:search AS tsvector), earlier = :earlier, picture_text = :picture_text,
    to_transcribe = false, transcribe_at = NULL, named_domain = :named_domain,
    read_by = :read_by, unread = :unread, {TRIED}
WHERE {_KEY}
""")  # noqa: S608 -- our own names

_KEEP = text(f"UPDATE ad_content SET transcribe_at = NULL, {TRIED} WHERE {_KEY}")  # noqa: S608


def corrected(address: str | None, domain: str) -> str | None:
    """Return the address that an ad shows, with its domain if that was nearly read."""
    host, slash, path = (address or "").partition("/")
    begin = "www." if host.startswith("www.") else ""
    if distance(host.removeprefix("www."), domain) > MAX_MISREAD:
        return address
    return f"{begin}{domain}{slash}{path}"


def lock_picture(connection: Connection, picture: bytes | None) -> None:
    """Lock the advertisers whose ads show a picture, as `lock_advertisers` does."""
    lock_advertisers(connection, connection.scalars(_ADVERTISERS, {"hash": picture}))


def read_before(connection: Connection, picture: bytes, models: Sequence[str]) -> Transcript | None:
    """Return what was read in this picture for another ad, unless these models may do better."""
    ad = connection.execute(_READ_BEFORE, {"hash": picture, "models": list(models)}).one_or_none()
    if ad is None:
        return None
    links = tuple(ad.sitelinks)
    words = Words(ad.headline, ad.description, ad.display_url, ad.business, sitelinks=links)
    return Transcript(words if ad.source else ad.picture_text, _model(ad), ad.unread or UNCLEAR)


def store_transcript(
    connection: Connection, picture: bytes, transcript: Transcript, models: Sequence[str]
) -> None:
    """Store the words of a picture with every ad that waits for them or has outdated ones.

    Outdated words are replaced without a trace, since the ad never said them. They stay only if
    nothing was found and the model that read them is not among `models`.
    """
    tried = {"models": list(models)}
    lock_picture(connection, picture)
    for ad in connection.execute(_ADS, {"hash": picture, **tried}).all():
        key = {name: getattr(ad, name) for name in ("domain", "advertiser_id", "creative_id")}
        if is_broken_text(transcript.found):
            give_back(connection, ad, picture)
        elif not transcript.found and ad.read_by and _model(ad) not in models:
            connection.execute(_KEEP, key | tried)
        else:
            connection.execute(_STORE, _columns(ad, transcript) | key | tried)


def _columns(ad: Row[Any], transcript: Transcript) -> dict[str, Any]:
    found = transcript.found
    words, loose = (found, None) if isinstance(found, Words) else (Words(), found)
    host = (words.display_url or "").partition("/")[0].removeprefix("www.")
    nearest = min(ad.targets, key=lambda target: distance(host, target))
    words = replace(words, display_url=corrected(words.display_url, nearest))
    values = words_in(words, Source.PICTURE if loose is None else None) | {"picture_text": loose}
    earlier: list[Any] = ad.earlier
    if earlier and _is_same(earlier[-1], values):
        earlier = earlier[:-1]  # only the picture has changed
    return {
        **values,
        **derived(values),
        "named_domain": domain_named_in({**values, "landing_url": ad.landing_url}),
        "earlier": json.dumps(earlier),
        "read_by": f"{transcript.model}/{VERSION}" if found and transcript.model else None,
        "unread": None if found else transcript.unread,
    }


def _model(ad: Row[Any]) -> str | None:
    return str(ad.read_by).partition("/")[0] if ad.read_by else None


def _is_same(before: dict[str, Any], now: dict[str, Any]) -> bool:
    if before.get("words_from") == Source.SCRIPT:
        return False  # exact words are better evidence, and may have more
    return says_the_same(before, {**now, "description": now["description"] or now["picture_text"]})
