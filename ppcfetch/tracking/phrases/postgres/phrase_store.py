"""The tables `phrases` and `ad_versions`: store the words of ads as versions, and read them."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from functools import partial
from typing import Any, NamedTuple
from zlib import crc32

import msgspec
from sqlalchemy import Connection, Row, TextClause, text

from ppcfetch.archive.content import Source
from ppcfetch.days import archive_day
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.text.prices.terms import Terms
from ppcfetch.tracking.phrases.phrase import HIDDEN, Phrase, search_keys
from ppcfetch.tracking.phrases.phrasebook import COMPARED, Phrasebook
from ppcfetch.tracking.phrases.splitting import Piece, Place, split_ad

_TERMS = msgspec.json.Decoder(Terms)
_FIELDS = (
    *("id", "topic", "advertiser_id", "text", "place", "is_exact", "terms", "is_variant"),
    *("former_topics", "language"),
)

_BY_KEY = planned_once("""
SELECT asked.domain, found.*
FROM unnest(CAST(:domains AS text[]), CAST(:ids AS integer[])) AS asked (domain, number)
CROSS JOIN LATERAL (
    SELECT id, topic, advertiser_id, text, place, is_exact, CAST(terms AS text), is_variant,
        language, name_id, former_topics
    FROM phrases WHERE domain = asked.domain AND id = asked.number OFFSET 0
) found
""")

_IDS = text("SELECT id FROM phrases WHERE domain = :domain ORDER BY id")

_LAST_ID = text("""
SELECT coalesce((SELECT id FROM phrases WHERE domain = :domain ORDER BY id DESC LIMIT 1), 0)
""")

_SEARCH = text("""
SELECT DISTINCT phrase_id FROM unnest(CAST(:keys AS integer[])) AS asked (key)
CROSS JOIN LATERAL (
    SELECT phrase_id FROM phrase_keys WHERE domain = :domain AND key = asked.key
    ORDER BY phrase_id DESC LIMIT :most
) latest
""")

_ADD_KEYS = text("""
INSERT INTO phrase_keys (domain, key, phrase_id)
SELECT :domain, * FROM unnest(CAST(:keys AS integer[]), CAST(:ids AS integer[]))
ON CONFLICT DO NOTHING
""")

# Hiding a name changes the text of stored phrases, and so their search keys.
_WITH_HIDDEN_NAMES = text(f"""
SELECT id FROM phrases
WHERE domain = :domain AND strpos(text, '{HIDDEN}') > 0
    AND id >= (SELECT first_phrase_id FROM phrase_rules WHERE domain = :domain)
ORDER BY id DESC LIMIT 1000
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

_REPLACE = text("""
UPDATE ad_versions SET replaced_on = :day, shown_until = NULL, review_on = :day WHERE id = :id
""")

_CORRECT = text("""
WITH unseen AS (DELETE FROM sightings WHERE version_id = :id)
UPDATE ad_versions SET phrase_ids = CAST(:phrase_ids AS integer[]), named_ids = '{}',
    offer_topics = CAST(:offer_topics AS integer[]),
    offer_phrase_ids = CAST(:offer_phrase_ids AS integer[]),
    pending = coalesce(pending, :pending), ad_stopped_on = NULL, shown_until = NULL,
    review_on = NULL
WHERE id = :id
""")

_ALLOW_TIME = text("""
SELECT set_config(name, CAST(CAST(setting AS bigint) + 50 * :versions AS text), true)
FROM pg_settings WHERE name = 'idle_in_transaction_session_timeout' AND setting <> '0'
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
    allow_time(connection, len(rows))
    book = open_phrasebook(connection, domain)
    found = book.read(
        (ad.advertiser_id, piece) for _, ad, own in read for one in own for piece in one.pieces
    )
    store_phrases(connection, domain, book.added)
    versions = []
    for row, ad, previews in read:
        edited_on = ad.seen_on if row.version_id else None
        telling = ad.if_edit if row.version_id else ad.if_first
        for preview in previews:
            phrases = [one for piece in preview.pieces for one in found[ad.advertiser_id, piece]]
            said = phrase_columns(phrases)
            if telling is None or (row.version_id and _is_same_preview(row, said)):
                if said["phrase_ids"] != row.phrase_ids:
                    correct_versions(connection, {row.version_id: phrases}, "corrected")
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


def allow_time(connection: Connection, versions: int) -> None:
    """Let the transaction be idle while the rules work on so many versions, some ms for each."""
    connection.execute(_ALLOW_TIME, {"versions": versions})


def correct_versions(
    connection: Connection, phrases: Mapping[int, Sequence[Phrase]], pending: str
) -> None:
    """Give versions other phrases, by their IDs. Those that were judged become `pending`."""
    rows = [{"id": key, "pending": pending, **phrase_columns(own)} for key, own in phrases.items()]
    if rows:
        connection.execute(_CORRECT, rows)


def open_phrasebook(connection: Connection, domain: str) -> Phrasebook:
    """Return a phrasebook that loads a domain's phrases as it needs them."""
    values = {"domain": domain}
    hidden = read_phrases(connection, domain, connection.scalars(_WITH_HIDDEN_NAMES, values).all())
    search = partial(_search, connection, domain, set(hidden))
    return Phrasebook(hidden.values(), search, connection.scalar(_LAST_ID, values))


def store_phrases(connection: Connection, domain: str, phrases: Sequence[Phrase]) -> None:
    """Store new phrases with their search keys."""
    rows = (
        {field: getattr(one, field) for field in _FIELDS}
        | {"domain": domain, "name_id": one.name.id if one.name else None}
        for one in phrases
    )
    _insert(connection, _ADD_PHRASES, domain, rows)
    if keys := [(_checksum(key), one.id) for one in phrases for key in search_keys(one)]:
        columns = {"keys": [key for key, _ in keys], "ids": [number for _, number in keys]}
        connection.execute(_ADD_KEYS, {"domain": domain, **columns})


def search_phrases(
    connection: Connection, domain: str, keys: Collection[str], most: int
) -> Sequence[int]:
    """Return the IDs of the latest phrases with some search keys, at most so many for each key."""
    values = {"domain": domain, "keys": list(map(_checksum, keys)), "most": most}
    return connection.scalars(_SEARCH, values).all() if keys else ()


def read_phrases(
    connection: Connection, domain: str, ids: Iterable[int] | None = None
) -> Mapping[int, Phrase]:
    """Return some or all phrases of a domain by their IDs."""
    wanted = connection.scalars(_IDS, {"domain": domain}) if ids is None else ids
    found = read_phrases_by_key(connection, [(domain, one) for one in wanted])
    return {number: phrase for (_, number), phrase in found.items()}


def read_phrases_by_key(
    connection: Connection, keys: Collection[tuple[str, int]]
) -> Mapping[tuple[str, int], Phrase]:
    """Return some phrases, each asked for by its domain and its ID."""
    values = {"domains": [key[0] for key in keys], "ids": [key[1] for key in keys]}
    rows = connection.execute(_BY_KEY, values).all() if keys else ()
    wanted = {(row.domain, row.name_id) for row in rows if row.name_id}
    names = read_phrases_by_key(connection, wanted) if wanted else {}
    return {(row[0], row[1]): _phrase(row, names) for row in rows}


def phrase_columns(phrases: Iterable[Phrase]) -> dict[str, list[int]]:
    """Return the columns of a version that name its phrases and its offers."""
    every = list(phrases)
    offers = {one.topic: one.id for one in reversed(every) if one.terms}
    return {
        "phrase_ids": [one.id for one in every],
        "offer_topics": list(offers),
        "offer_phrase_ids": list(offers.values()),
    }


def _search(
    connection: Connection, domain: str, loaded: set[int], keys: Collection[str]
) -> Iterable[Phrase]:
    wanted = set(search_phrases(connection, domain, keys, COMPARED)) - loaded
    loaded |= wanted
    return read_phrases(connection, domain, wanted).values()


def _checksum(key: str) -> int:
    return crc32(key.encode()) - 2**31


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


def _insert(
    connection: Connection, statement: TextClause, domain: str, rows: Iterable[object]
) -> None:
    if every := list(rows):
        connection.execute(
            statement, {"domain": domain, "rows": msgspec.json.encode(every).decode()}
        )


def _phrase(row: Sequence[Any], names: Mapping[tuple[str, int], Phrase]) -> Phrase:
    domain, number, topic, advertiser_id, words, place, is_exact, terms, *others = row
    is_variant, language, name_id, former_topics = others
    return Phrase(
        *(number, topic, advertiser_id, words, Place(place), is_exact),
        terms=_TERMS.decode(terms) if terms else None,
        is_variant=is_variant,
        name=names.get((domain, name_id)),
        former_topics=tuple(former_topics),
        language=language,
    )
