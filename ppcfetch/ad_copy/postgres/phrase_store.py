"""Store and load ad text in the tables `phrases`, `phrase_keys` and `ad_versions`.

A *phrase* is a headline part, sentence or title, stored once with search keys that find similar
phrases. A *version* lists the phrases that one ad showed for a range of days. `wording_queue` calls
`record_words` when text arrives; the versions stay `pending` until evaluated for changed offers.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from functools import partial
from typing import Any, NamedTuple
from zlib import crc32

import msgspec
from sqlalchemy import Connection, Row, TextClause, text

from ppcfetch.ad_copy.phrase import HIDDEN_MARKER, Phrase, search_keys
from ppcfetch.ad_copy.phrasebook import MAX_PHRASES_PER_KEY, Phrasebook
from ppcfetch.ad_copy.splitting import Piece, Place, split_ad
from ppcfetch.archive.content import TextOrigin
from ppcfetch.days import archive_day
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.text.prices.terms import Terms

_TERMS_DECODER = msgspec.json.Decoder(Terms)
_PHRASE_FIELDS = (
    *("id", "topic", "advertiser_id", "text", "place", "is_exact", "terms", "is_variant"),
    *("former_topics", "language"),
)

# `name_id` is the phrase quoted as context, usually the ad's headline. `OFFSET 0`, here and below,
# makes PostgreSQL run the subquery as one index lookup per row.
_SELECT_PHRASES = planned_once("""
SELECT requested.domain, found.*
FROM unnest(CAST(:domains AS text[]), CAST(:ids AS integer[])) AS requested (domain, number)
CROSS JOIN LATERAL (
    SELECT id, topic, advertiser_id, text, place, is_exact, CAST(terms AS text), is_variant,
        language, name_id, former_topics
    FROM phrases WHERE domain = requested.domain AND id = requested.number OFFSET 0
) found
""")

_SELECT_IDS = text("SELECT id FROM phrases WHERE domain = :domain ORDER BY id")

_SELECT_LAST_ID = text("""
SELECT coalesce((SELECT id FROM phrases WHERE domain = :domain ORDER BY id DESC LIMIT 1), 0)
""")

_SEARCH_BY_KEYS = text("""
SELECT DISTINCT phrase_id FROM unnest(CAST(:keys AS integer[])) AS requested (key)
CROSS JOIN LATERAL (
    SELECT phrase_id FROM phrase_keys WHERE domain = :domain AND key = requested.key
    ORDER BY phrase_id DESC LIMIT :most
) latest
""")

_ADD_KEYS = text("""
INSERT INTO phrase_keys (domain, key, phrase_id)
SELECT :domain, * FROM unnest(CAST(:keys AS integer[]), CAST(:ids AS integer[]))
ON CONFLICT DO NOTHING
""")

# An operator can redact an advertiser's name, after which a phrase's stored keys no longer fit.
_SELECT_REDACTED = text(f"""
SELECT id FROM phrases
WHERE domain = :domain AND strpos(text, '{HIDDEN_MARKER}') > 0
    AND id >= (SELECT first_phrase_id FROM phrase_rules WHERE domain = :domain)
ORDER BY id DESC LIMIT 1000
""")

# One row per requested ad that has text, with its current version if there is one.
_SELECT_AD_TEXTS = text("""
SELECT content.*, current.id AS version_id, current.picture AS version_picture,
    current.phrase_ids
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS requested (advertiser, creative)
CROSS JOIN LATERAL (
    SELECT advertiser_id, creative_id, source, headline, description, sitelinks, picture, earlier
    FROM ad_content
    WHERE domain = :domain AND advertiser_id = advertiser AND creative_id = creative
        AND wording IS NOT NULL
    OFFSET 0
) content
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

_MARK_REPLACED = text("""
UPDATE ad_versions SET replaced_on = :day, shown_until = NULL, review_on = :day WHERE id = :id
""")

# Replaces a version's phrases, and clears what was derived from them, so that it is indexed again.
_CORRECT_VERSION = text("""
WITH unseen AS (DELETE FROM sightings WHERE version_id = :id)
UPDATE ad_versions SET phrase_ids = CAST(:phrase_ids AS integer[]), named_ids = '{}',
    offer_topics = CAST(:offer_topics AS integer[]),
    offer_phrase_ids = CAST(:offer_phrase_ids AS integer[]),
    pending = coalesce(pending, :pending), ad_stopped_on = NULL, shown_until = NULL,
    review_on = NULL
WHERE id = :id
""")

_EXTEND_IDLE_TIMEOUT = text("""
SELECT set_config(name, CAST(CAST(setting AS bigint) + 50 * :versions AS text), true)
FROM pg_settings WHERE name = 'idle_in_transaction_session_timeout' AND setting <> '0'
""")


class ReportingMode(NamedTuple):
    """How to report a version's changes: the check to credit, and the value of `pending`."""

    check_id: int
    pending: str


@dataclass(frozen=True, slots=True)
class NewWords:
    """An ad whose text has arrived or changed. `if_first` applies if it has no version yet."""

    advertiser_id: str
    creative_id: str
    if_first: ReportingMode
    if_edit: ReportingMode | None
    """Applies otherwise. None if new text only corrects the current version, as better OCR does."""
    seen_on: date
    """The day of the check that saw the words."""


class _Preview(NamedTuple):
    pieces: Sequence[Piece]
    picture: bytes | None
    until: date | None = None


def record_words(connection: Connection, domain: str, ads: Sequence[NewWords]) -> None:
    """Store each ad's present text as its current version. The domain must be locked."""
    by_key = {(ad.advertiser_id, ad.creative_id): ad for ad in ads}
    keys = {"advertisers": [key[0] for key in by_key], "creatives": [key[1] for key in by_key]}
    rows = connection.execute(_SELECT_AD_TEXTS, {"domain": domain, **keys}).all()
    parsed = [
        (row, by_key[row.advertiser_id, row.creative_id], list(_previews(row))) for row in rows
    ]
    extend_idle_timeout(connection, len(rows))
    book = open_phrasebook(connection, domain)
    by_piece = book.read(
        (ad.advertiser_id, piece)
        for _, ad, previews in parsed
        for preview in previews
        for piece in preview.pieces
    )
    store_phrases(connection, domain, book.added)
    # Add a version per text. Only an ad without a version can have several texts (`previews`).
    versions = []
    for row, ad, previews in parsed:
        edited_on = ad.seen_on if row.version_id else None
        reporting = ad.if_edit if row.version_id else ad.if_first
        for preview in previews:
            phrases = [
                phrase for piece in preview.pieces for phrase in by_piece[ad.advertiser_id, piece]
            ]
            columns = phrase_columns(phrases)
            # The ad was only read again, not edited: correct its current version in place.
            if reporting is None or (row.version_id and _is_same_preview(row, columns)):
                if columns["phrase_ids"] != row.phrase_ids:
                    correct_versions(connection, {row.version_id: phrases}, "corrected")
                break
            if row.version_id:
                connection.execute(_MARK_REPLACED, {"id": row.version_id, "day": ad.seen_on})
            versions.append(
                {"advertiser_id": ad.advertiser_id, "creative_id": ad.creative_id, **columns}
                | {"fetch_id": reporting.check_id, "pending": reporting.pending}
                | {"edited_on": edited_on, "replaced_on": preview.until}
                | {"picture": None if preview.picture is None else f"\\x{preview.picture.hex()}"}
            )
            edited_on = preview.until
    _insert(connection, _ADD_VERSIONS, domain, versions)


def extend_idle_timeout(connection: Connection, versions: int) -> None:
    """Extend the transaction's idle timeout by 50 ms for each version to be processed."""
    connection.execute(_EXTEND_IDLE_TIMEOUT, {"versions": versions})


def correct_versions(
    connection: Connection, phrases: Mapping[int, Sequence[Phrase]], pending: str
) -> None:
    """Replace the phrases of versions, by version ID, and set `pending` where it is NULL."""
    rows = [{"id": key, "pending": pending, **phrase_columns(new)} for key, new in phrases.items()]
    if rows:
        connection.execute(_CORRECT_VERSION, rows)


def open_phrasebook(connection: Connection, domain: str) -> Phrasebook:
    """Return a phrasebook that loads a domain's phrases as it needs them."""
    parameters = {"domain": domain}
    hidden = read_phrases(
        connection, domain, connection.scalars(_SELECT_REDACTED, parameters).all()
    )
    search = partial(_search_unloaded, connection, domain, set(hidden))
    return Phrasebook(hidden.values(), search, connection.scalar(_SELECT_LAST_ID, parameters))


def store_phrases(connection: Connection, domain: str, phrases: Sequence[Phrase]) -> None:
    """Store new phrases with their search keys."""
    rows = (
        {field: getattr(phrase, field) for field in _PHRASE_FIELDS}
        | {"domain": domain, "name_id": phrase.name.id if phrase.name else None}
        for phrase in phrases
    )
    _insert(connection, _ADD_PHRASES, domain, rows)
    if keys := [(_checksum(key), phrase.id) for phrase in phrases for key in search_keys(phrase)]:
        columns = {"keys": [key for key, _ in keys], "ids": [phrase_id for _, phrase_id in keys]}
        connection.execute(_ADD_KEYS, {"domain": domain, **columns})


def search_phrases(
    connection: Connection, domain: str, keys: Collection[str], limit: int
) -> Sequence[int]:
    """Return the IDs of the latest phrases with any of the search keys, up to `limit` per key."""
    parameters = {"domain": domain, "keys": list(map(_checksum, keys)), "most": limit}
    return connection.scalars(_SEARCH_BY_KEYS, parameters).all() if keys else ()


def read_phrases(
    connection: Connection, domain: str, ids: Iterable[int] | None = None
) -> Mapping[int, Phrase]:
    """Return some or all phrases of a domain by their IDs."""
    phrase_ids = connection.scalars(_SELECT_IDS, {"domain": domain}) if ids is None else ids
    phrases = read_phrases_by_key(connection, [(domain, phrase_id) for phrase_id in phrase_ids])
    return {phrase_id: phrase for (_, phrase_id), phrase in phrases.items()}


def read_phrases_by_key(
    connection: Connection, keys: Collection[tuple[str, int]]
) -> Mapping[tuple[str, int], Phrase]:
    """Return phrases by (domain, ID), each with the context that is quoted with it."""
    parameters = {"domains": [key[0] for key in keys], "ids": [key[1] for key in keys]}
    rows = connection.execute(_SELECT_PHRASES, parameters).all() if keys else ()
    name_keys = {(row.domain, row.name_id) for row in rows if row.name_id}
    names = read_phrases_by_key(connection, name_keys) if name_keys else {}
    return {(row[0], row[1]): _phrase_from_row(row, names) for row in rows}


def phrase_columns(phrases: Iterable[Phrase]) -> dict[str, list[int]]:
    """Return the columns of a version that name its phrases and its offers."""
    all_phrases = list(phrases)
    offers = {phrase.topic: phrase.id for phrase in reversed(all_phrases) if phrase.terms}
    return {
        "phrase_ids": [phrase.id for phrase in all_phrases],
        "offer_topics": list(offers),
        "offer_phrase_ids": list(offers.values()),
    }


def _search_unloaded(
    connection: Connection, domain: str, loaded: set[int], keys: Collection[str]
) -> Iterable[Phrase]:
    missing = set(search_phrases(connection, domain, keys, MAX_PHRASES_PER_KEY)) - loaded
    loaded |= missing
    return read_phrases(connection, domain, missing).values()


def _checksum(key: str) -> int:
    # Shift the unsigned CRC into the range of PostgreSQL's `integer`.
    return crc32(key.encode()) - 2**31


def _previews(row: Row[Any]) -> Iterator[_Preview]:
    """Yield an ad's present words and, if it has no version yet, its earlier words before them."""
    earlier_texts = () if row.version_id else row.earlier
    for earlier in earlier_texts:
        if earlier.get("headline"):
            is_exact = earlier.get("words_from") == TextOrigin.SCRIPT
            texts = earlier["headline"], earlier.get("description"), earlier.get("sitelinks") or ()
            picture = None if is_exact else f"{row.creative_id} {earlier['until']}".encode()
            until = archive_day(datetime.fromisoformat(earlier["until"]))
            yield _Preview(split_ad(*texts, is_exact=is_exact), picture, until)
    is_exact = row.source == TextOrigin.SCRIPT
    pieces = split_ad(row.headline, row.description, row.sitelinks, is_exact=is_exact)
    yield _Preview(pieces, None if is_exact else row.picture or b"")


def _is_same_preview(row: Row[Any], columns: Mapping[str, list[int]]) -> bool:
    """Return whether an ad still has the preview of its current version."""
    if row.source == TextOrigin.SCRIPT:
        return row.version_picture is None and columns["phrase_ids"] == row.phrase_ids
    return bool(row.version_picture == row.picture)


def _insert(
    connection: Connection, statement: TextClause, domain: str, rows: Iterable[object]
) -> None:
    row_list = list(rows)
    if row_list:
        connection.execute(
            statement, {"domain": domain, "rows": msgspec.json.encode(row_list).decode()}
        )


def _phrase_from_row(row: Sequence[Any], names: Mapping[tuple[str, int], Phrase]) -> Phrase:
    domain, phrase_id, topic, advertiser_id, words, place, is_exact, terms, *others = row
    is_variant, language, name_id, former_topics = others
    return Phrase(
        *(phrase_id, topic, advertiser_id, words, Place(place), is_exact),
        terms=_TERMS_DECODER.decode(terms) if terms else None,
        is_variant=is_variant,
        name=names.get((domain, name_id)),
        former_topics=tuple(former_topics),
        language=language,
    )
