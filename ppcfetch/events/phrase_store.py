"""The tables `phrases` and `ad_versions`: store the words of ads as versions, and read them."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import date, datetime
from typing import Any, NamedTuple

import msgspec
from sqlalchemy import Connection, Row, text

from ppcfetch.archive.content import Source
from ppcfetch.database.reading import planned_once
from ppcfetch.days import archive_day
from ppcfetch.phrases.phrasebook import Phrase, Phrasebook
from ppcfetch.phrases.splitting import Piece, Place, split_ad
from ppcfetch.prices.terms import Terms

_TERMS = msgspec.json.Decoder(Terms)
_PHRASE = "id, topic, advertiser_id, text, place, is_exact, CAST(terms AS text), is_variant"

_OF_DOMAIN = text(f"SELECT {_PHRASE} FROM phrases WHERE domain = :domain ORDER BY id")

_BY_KEY = planned_once(f"""
SELECT asked.domain, found.*
FROM unnest(CAST(:domains AS text[]), CAST(:ids AS integer[])) AS asked (domain, number)
CROSS JOIN LATERAL (
    SELECT {_PHRASE} FROM phrases WHERE domain = asked.domain AND id = asked.number OFFSET 0
) found
""")

_WORDS = text("""
SELECT said.*, current.id AS version_id, current.picture AS version_picture,
    current.phrase_ids
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS asked (advertiser, creative)
CROSS JOIN LATERAL (
    SELECT advertiser_id, creative_id, source, headline, description, sitelinks, picture, earlier
    FROM ad_content
    WHERE domain = :domain AND advertiser_id = advertiser AND creative_id = creative
        AND wording IS NOT NULL
    OFFSET 0
) said
LEFT JOIN LATERAL (
    SELECT * FROM ad_versions
    WHERE domain = :domain AND advertiser_id = advertiser AND creative_id = creative
        AND replaced_on IS NULL
    OFFSET 0
) current ON true
ORDER BY advertiser, creative
""")

_ADD_PHRASES = text("""
INSERT INTO phrases SELECT * FROM jsonb_populate_recordset(NULL::phrases, CAST(:rows AS jsonb))
""")

_ADD_VERSIONS = text("""
INSERT INTO ad_versions (
    domain, advertiser_id, creative_id, fetch_id, edited_on, replaced_on, pending, picture,
    phrase_ids, offer_topics, offer_phrase_ids
)
SELECT :domain, advertiser_id, creative_id, fetch_id, edited_on, replaced_on, pending, picture,
    phrase_ids, offer_topics, offer_phrase_ids
FROM jsonb_populate_recordset(NULL::ad_versions, CAST(:rows AS jsonb))
""")

_REPLACE = text("UPDATE ad_versions SET replaced_on = :day WHERE id = :id")

_CORRECT = text("""
UPDATE ad_versions SET phrase_ids = CAST(:phrase_ids AS integer[]),
    offer_topics = CAST(:offer_topics AS integer[]),
    offer_phrase_ids = CAST(:offer_phrase_ids AS integer[])
WHERE id = :id
""")


class Telling(NamedTuple):
    """With which check the moves of a version are told, and the value of its column `pending`."""

    fetch_id: int
    pending: str


@dataclass(frozen=True, slots=True)
class NewWords:
    """An ad whose words have arrived or changed."""

    advertiser_id: str
    creative_id: str
    if_first: Telling
    if_edit: Telling | None
    """None if other words only correct the current version, as a better reading does."""
    seen_on: date
    """The day of the check that saw the words."""


class _Preview(NamedTuple):
    pieces: Sequence[Piece]
    picture: bytes | None
    until: date | None = None


def record_words(connection: Connection, domain: str, ads: Sequence[NewWords]) -> None:
    """Store what some ads say now as their current versions. The domain must be locked."""
    by_key = {(one.advertiser_id, one.creative_id): one for one in ads}
    keys = {"advertisers": [key[0] for key in by_key], "creatives": [key[1] for key in by_key]}
    rows = connection.execute(_WORDS, {"domain": domain, **keys}).all()
    read = [(row, by_key[row.advertiser_id, row.creative_id], list(_previews(row))) for row in rows]
    book = Phrasebook(read_phrases(connection, domain).values() if rows else ())
    found: dict[tuple[str, Piece], Sequence[Phrase]] = {}
    pieces = defaultdict[bool, list[tuple[str, Piece]]](list)
    for row, ad, previews in read:
        is_news = bool(ad.if_edit) if row.version_id else ad.if_first.pending != "past"
        pieces[is_news] += [(ad.advertiser_id, piece) for one in previews for piece in one.pieces]
    for is_news in (False, True):
        found |= book.read(pieces[is_news], is_news=is_news)
    _insert(
        connection, _ADD_PHRASES, domain, (asdict(one) | {"domain": domain} for one in book.added)
    )
    versions = []
    for row, ad, previews in read:
        edited_on = ad.seen_on if row.version_id else None
        telling = ad.if_edit if row.version_id else ad.if_first
        for preview in previews:
            said = _columns(
                one for piece in preview.pieces for one in found[ad.advertiser_id, piece]
            )
            if telling is None or (row.version_id and _is_same_preview(row, said)):
                connection.execute(_CORRECT, {"id": row.version_id, **said})
                break
            if row.version_id:
                connection.execute(_REPLACE, {"id": row.version_id, "day": ad.seen_on})
            versions.append(
                {"advertiser_id": ad.advertiser_id, "creative_id": ad.creative_id, **said}
                | telling._asdict()
                | {"edited_on": edited_on, "replaced_on": preview.until}
                | {"picture": None if preview.picture is None else f"\\x{preview.picture.hex()}"}
            )
            edited_on = preview.until
    _insert(connection, _ADD_VERSIONS, domain, versions)


def read_phrases(connection: Connection, domain: str) -> Mapping[int, Phrase]:
    """Return all phrases of a domain by their IDs."""
    return {row[0]: _phrase(*row) for row in connection.execute(_OF_DOMAIN, {"domain": domain})}


def read_phrases_by_key(
    connection: Connection, keys: Collection[tuple[str, int]]
) -> Mapping[tuple[str, int], Phrase]:
    """Return some phrases, each asked for by its domain and its ID."""
    values = {"domains": [key[0] for key in keys], "ids": [key[1] for key in keys]}
    rows = connection.execute(_BY_KEY, values) if keys else ()
    return {(domain, row[0]): _phrase(*row) for domain, *row in rows}


def _previews(row: Row[Any]) -> Iterator[_Preview]:
    """Yield an ad's present words and, if it has no version yet, its earlier words before them."""
    for said in () if row.version_id else row.earlier:
        if said.get("headline"):
            is_exact = said.get("words_from") == Source.SCRIPT
            texts = said["headline"], said.get("description"), said.get("sitelinks") or ()
            picture = None if is_exact else f"{row.creative_id} {said['until']}".encode()
            until = archive_day(datetime.fromisoformat(said["until"]))
            yield _Preview(split_ad(*texts, is_exact=is_exact), picture, until)
    is_exact = row.source == Source.SCRIPT
    pieces = split_ad(row.headline, row.description, row.sitelinks, is_exact=is_exact)
    yield _Preview(pieces, None if is_exact else row.picture or b"")


def _is_same_preview(row: Row[Any], said: Mapping[str, list[int]]) -> bool:
    """Return whether an ad still has the preview of its current version."""
    if row.source == Source.SCRIPT:
        return row.version_picture is None and said["phrase_ids"] == row.phrase_ids
    return bool(row.version_picture == row.picture)


def _columns(phrases: Iterable[Phrase]) -> dict[str, list[int]]:
    every = list(phrases)
    offers = {one.topic: one.id for one in reversed(every) if one.terms}
    return {
        "phrase_ids": [one.id for one in every],
        "offer_topics": list(offers),
        "offer_phrase_ids": list(offers.values()),
    }


def _insert(connection: Connection, statement: Any, domain: str, rows: Iterable[object]) -> None:
    if every := list(rows):
        connection.execute(
            statement, {"domain": domain, "rows": msgspec.json.encode(every).decode()}
        )


def _phrase(*row: Any) -> Phrase:
    number, topic, advertiser_id, words, place, is_exact, terms, is_variant = row
    offer = _TERMS.decode(terms) if terms else None
    return Phrase(number, topic, advertiser_id, words, Place(place), is_exact, offer, is_variant)
