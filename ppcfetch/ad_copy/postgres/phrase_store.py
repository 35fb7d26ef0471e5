"""Store and load the text of ads, split into phrases.

An ad's headline arrives as "Tents From $80 | Oakly". `record_words` stores each of the two phrases
unless it is known, and notes that the ad shows them. If the ad later says $60, that is an edit. If
better OCR reads the same picture differently, the stored text is only corrected.

- A *phrase* is a headline part, sentence or title. Its *search keys* find similar phrases, and its
  *topic* is the ID that equivalent phrases share.
- A *version* lists the phrases that one ad showed for a range of days. Until it is evaluated for
  changed offers, its column `pending` says how to report them; the module `pending` has the values.

In the SQL, `OFFSET 0` makes PostgreSQL run a subquery as one index lookup per outer row.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from functools import partial
from typing import Any, NamedTuple
from zlib import crc32

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.phrase import HIDDEN_MARKER, Phrase, search_keys
from ppcfetch.ad_copy.phrasebook import MAX_PHRASES_PER_KEY, Phrasebook
from ppcfetch.ad_copy.postgres.pending import PendingState
from ppcfetch.ad_copy.splitting import Piece, Place, split_ad
from ppcfetch.archive.content import TextOrigin
from ppcfetch.days import archive_day
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
from ppcfetch.infrastructure.database.sql import run_for_each_row, run_sql
from ppcfetch.text.prices.terms import Terms

_TERMS_DECODER = msgspec.json.Decoder(Terms)
_MAX_REDACTED_PHRASES = 1_000
_IDLE_MILLISECONDS_PER_VERSION = 50

type _PhrasesByPiece = Mapping[tuple[str, Piece], Sequence[Phrase]]
"""The phrases that each advertiser's pieces of unparsed text have become."""


class ReportingMode(NamedTuple):
    """How to report a version's changes: the check to credit, and the value of `pending`."""

    check_id: int
    pending: PendingState


@dataclass(frozen=True, slots=True)
class NewWords:
    """An ad whose text has arrived or changed."""

    advertiser_id: str
    creative_id: str
    if_first: ReportingMode
    """Applies if the ad has no version yet."""
    if_edit: ReportingMode | None
    """Applies if it has one. None if new text can only be a correction, such as by better OCR."""
    seen_on: date
    """The day of the check that saw the words."""
    has_edited_amount: bool = False
    """Whether checks saw an amount change while the ad waited for its first version. `if_edit`
    then applies to the present text, and `if_first` to the earlier texts."""


class _AdText(NamedTuple):
    """The present or an earlier text of an ad."""

    pieces: Sequence[Piece]
    picture: bytes | None
    """Identifies the picture that OCR has read. None if the text is exact."""
    replaced_on: date | None = None

    def phrases(self, advertiser_id: str, phrases_by_piece: _PhrasesByPiece) -> list[Phrase]:
        """Return the text's phrases in their order."""
        phrases: list[Phrase] = []
        for piece in self.pieces:
            phrases += phrases_by_piece[advertiser_id, piece]
        return phrases


def record_words(connection: Connection, domain: str, ads: Sequence[NewWords]) -> None:
    """Store each ad's present text as its current version. The domain must be locked."""
    ads_by_key = {(ad.advertiser_id, ad.creative_id): ad for ad in ads}
    rows = _select_ad_texts(connection, domain, ads_by_key)
    ad_texts = [(row, _split_texts(row)) for row in rows]
    phrases_by_piece = _store_new_phrases(connection, domain, ad_texts)

    new_versions = []
    for row, texts in ad_texts:
        ad = ads_by_key[row.advertiser_id, row.creative_id]
        if not row.version_id:
            # The ad is new to us. Each of its texts begins when the previous text is replaced.
            edited_on = None
            for text in texts:
                phrases = text.phrases(ad.advertiser_id, phrases_by_piece)
                reporting = ad.if_first
                if text is texts[-1] and edited_on and ad.has_edited_amount and ad.if_edit:
                    reporting = ad.if_edit
                new_versions.append(_version_row(ad, reporting, text, phrases, edited_on=edited_on))
                edited_on = text.replaced_on
            continue

        [text] = texts
        phrases = text.phrases(ad.advertiser_id, phrases_by_piece)
        has_same_phrases = [phrase.id for phrase in phrases] == row.phrase_ids
        if ad.if_edit and _is_edited(row, has_same_phrases=has_same_phrases):
            mark_replaced = t"""
                UPDATE ad_versions
                SET replaced_on = {ad.seen_on}, shown_until = NULL, review_on = {ad.seen_on}
                WHERE id = {row.version_id}
            """
            run_sql(connection, mark_replaced)
            new_versions.append(_version_row(ad, ad.if_edit, text, phrases, edited_on=ad.seen_on))
        elif not has_same_phrases:
            # The ad was only read again, so correct its current version in place.
            correct_versions(connection, {row.version_id: phrases}, "corrected")
    _insert_versions(connection, domain, new_versions)


def _store_new_phrases(
    connection: Connection, domain: str, ad_texts: Sequence[tuple[Row[Any], list[_AdText]]]
) -> _PhrasesByPiece:
    all_pieces = []
    for row, texts in ad_texts:
        for text in texts:
            all_pieces += [(row.advertiser_id, piece) for piece in text.pieces]
    extend_idle_timeout(connection, len(ad_texts))
    phrasebook = open_phrasebook(connection, domain)
    phrases_by_piece = phrasebook.read(all_pieces)
    store_phrases(connection, domain, phrasebook.added)
    return phrases_by_piece


def _select_ad_texts(
    connection: Connection, domain: str, ad_keys: Collection[tuple[str, str]]
) -> Sequence[Row[Any]]:
    """Return a row for each of the ads that has text, with its current version if there is one."""
    advertisers = [advertiser for advertiser, _creative in ad_keys]
    creatives = [creative for _advertiser, creative in ad_keys]
    query = t"""
        SELECT content.*, current.id AS version_id, current.picture AS version_picture,
            current.phrase_ids
        FROM unnest(CAST({advertisers} AS text[]), CAST({creatives} AS text[]))
            AS requested (advertiser, creative)
        CROSS JOIN LATERAL (
            SELECT advertiser_id, creative_id, source, headline, description, sitelinks, picture,
                earlier
            FROM ad_content
            WHERE domain = {domain} AND advertiser_id = advertiser AND creative_id = creative
                AND wording IS NOT NULL
            OFFSET 0
        ) content
        LEFT JOIN LATERAL (
            SELECT * FROM ad_versions
            WHERE domain = {domain} AND advertiser_id = advertiser AND creative_id = creative
                AND replaced_on IS NULL
            OFFSET 0
        ) current ON true
        ORDER BY advertiser, creative
    """
    return run_sql(connection, query).all()


def _split_texts(row: Row[Any]) -> list[_AdText]:
    """Return an ad's present text and, if it has no version yet, its earlier texts before that."""
    texts = []
    if not row.version_id:
        for earlier in row.earlier:
            if earlier.get("headline"):
                texts.append(_split_earlier_text(row.creative_id, earlier))

    is_exact = row.source == TextOrigin.SCRIPT
    pieces = split_ad(row.headline, row.description, row.sitelinks, is_exact=is_exact)
    picture = None
    if not is_exact:
        picture = row.picture or b""  # None would mean exact text, so a lost picture is empty.
    return [*texts, _AdText(pieces, picture)]


def _split_earlier_text(creative_id: str, earlier: Mapping[str, Any]) -> _AdText:
    is_exact = earlier.get("words_from") == TextOrigin.SCRIPT
    sitelinks = earlier.get("sitelinks") or ()
    pieces = split_ad(earlier["headline"], earlier.get("description"), sitelinks, is_exact=is_exact)
    picture = None
    if not is_exact:
        # The value only has to tell pictures apart, so the ad and the time can stand in for it.
        picture = f"{creative_id} {earlier['until']}".encode()
    return _AdText(pieces, picture, archive_day(datetime.fromisoformat(earlier["until"])))


def _is_edited(row: Row[Any], *, has_same_phrases: bool) -> bool:
    """Return whether an ad's preview differs from that of its current version."""
    if row.source == TextOrigin.SCRIPT:
        was_a_picture = row.version_picture is not None
        return was_a_picture or not has_same_phrases
    # Other words from the same picture are only a better reading.
    return bool(row.version_picture != row.picture)


def _version_row(
    ad: NewWords,
    reporting: ReportingMode,
    text: _AdText,
    phrases: Sequence[Phrase],
    *,
    edited_on: date | None,
) -> dict[str, object]:
    picture_as_bytea = None
    if text.picture is not None:
        picture_as_bytea = f"\\x{text.picture.hex()}"
    return {
        "advertiser_id": ad.advertiser_id,
        "creative_id": ad.creative_id,
        "fetch_id": reporting.check_id,
        "pending": reporting.pending,
        "edited_on": edited_on,
        "replaced_on": text.replaced_on,
        "picture": picture_as_bytea,
        **phrase_columns(phrases),
    }


def _insert_versions(connection: Connection, domain: str, rows: list[dict[str, object]]) -> None:
    if not rows:
        return
    rows_json = msgspec.json.encode(rows).decode()
    statement = t"""
        INSERT INTO ad_versions (
            domain, advertiser_id, creative_id, fetch_id, edited_on, replaced_on, pending, picture,
            phrase_ids, offer_topics, offer_phrase_ids
        )
        SELECT {domain}, advertiser_id, creative_id, fetch_id, edited_on, replaced_on, pending,
            picture, phrase_ids, offer_topics, offer_phrase_ids
        FROM jsonb_populate_recordset(NULL::ad_versions, CAST({rows_json} AS jsonb))
    """
    run_sql(connection, statement)


def extend_idle_timeout(connection: Connection, versions: int) -> None:
    """Extend the transaction's idle timeout, so that Python has time to process some versions."""
    extra_milliseconds = _IDLE_MILLISECONDS_PER_VERSION * versions
    statement = t"""
        SELECT set_config(name, CAST(CAST(setting AS bigint) + {extra_milliseconds} AS text), true)
        FROM pg_settings
        WHERE name = 'idle_in_transaction_session_timeout' AND setting <> '0'
    """
    run_sql(connection, statement)


def correct_versions(
    connection: Connection, phrases: Mapping[int, Sequence[Phrase]], pending: PendingState
) -> None:
    """Replace the phrases of versions, by version ID, and set `pending` where it is NULL.

    All that was derived from the old phrases is cleared, so that the versions are indexed again.
    """
    updates = []
    for version_id, new_phrases in phrases.items():
        columns = phrase_columns(new_phrases)
        updates.append(t"""
            WITH deleted_sightings AS (DELETE FROM sightings WHERE version_id = {version_id})
            UPDATE ad_versions SET
                phrase_ids = CAST({columns["phrase_ids"]} AS integer[]),
                offer_topics = CAST({columns["offer_topics"]} AS integer[]),
                offer_phrase_ids = CAST({columns["offer_phrase_ids"]} AS integer[]),
                pending = coalesce(pending, {pending}),
                named_ids = '{{}}', ad_stopped_on = NULL, shown_until = NULL, review_on = NULL
            WHERE id = {version_id}
        """)
    run_for_each_row(connection, updates)


def open_phrasebook(connection: Connection, domain: str) -> Phrasebook:
    """Return a phrasebook that loads a domain's phrases as it needs them."""
    # An operator can redact an advertiser's name, after which a phrase's stored keys no longer fit.
    # A search would miss such phrases, so they are loaded in advance.
    redacted_ids_query = t"""
        SELECT id FROM phrases
        WHERE domain = {domain} AND strpos(text, {HIDDEN_MARKER:literal}) > 0
            AND id >= (SELECT first_phrase_id FROM phrase_rules WHERE domain = {domain})
        ORDER BY id DESC LIMIT {_MAX_REDACTED_PHRASES:literal}
    """
    redacted_ids = run_sql(connection, redacted_ids_query).scalars().all()
    redacted = read_phrases(connection, domain, redacted_ids)

    last_id_query = t"""
        SELECT id FROM phrases WHERE domain = {domain} ORDER BY id DESC LIMIT 1
    """
    last_id = run_sql(connection, last_id_query).scalar() or 0
    search = partial(_search_unloaded, connection, domain, set(redacted))
    return Phrasebook(redacted.values(), search, last_id)


def store_phrases(connection: Connection, domain: str, phrases: Sequence[Phrase]) -> None:
    """Store new phrases with their search keys."""
    if not phrases:
        return
    rows_json = msgspec.json.encode([_phrase_row(domain, phrase) for phrase in phrases]).decode()
    insert_phrases = t"""
        INSERT INTO phrases
        SELECT * FROM jsonb_populate_recordset(NULL::phrases, CAST({rows_json} AS jsonb))
    """
    run_sql(connection, insert_phrases)

    checksums = []
    phrase_ids = []
    for phrase in phrases:
        for key in search_keys(phrase):
            checksums.append(_checksum(key))
            phrase_ids.append(phrase.id)
    if checksums:
        insert_keys = t"""
            INSERT INTO phrase_keys (domain, key, phrase_id)
            SELECT {domain}, *
            FROM unnest(CAST({checksums} AS integer[]), CAST({phrase_ids} AS integer[]))
            ON CONFLICT DO NOTHING
        """
        run_sql(connection, insert_keys)


def search_phrases(
    connection: Connection, domain: str, keys: Collection[str], limit: int
) -> Sequence[int]:
    """Return the IDs of the latest phrases with any of the search keys, up to `limit` per key."""
    if not keys:
        return ()
    checksums = [_checksum(key) for key in keys]
    query = t"""
        SELECT DISTINCT phrase_id FROM unnest(CAST({checksums} AS integer[])) AS requested (key)
        CROSS JOIN LATERAL (
            SELECT phrase_id FROM phrase_keys WHERE domain = {domain} AND key = requested.key
            ORDER BY phrase_id DESC LIMIT {limit}
        ) latest
    """
    return run_sql(connection, query).scalars().all()


def read_phrases(connection: Connection, domain: str, ids: Iterable[int]) -> Mapping[int, Phrase]:
    """Return phrases of a domain by their IDs."""
    phrases = read_phrases_by_key(connection, [(domain, phrase_id) for phrase_id in ids])
    return {phrase_id: phrase for (_, phrase_id), phrase in phrases.items()}


@once_per_snapshot
def read_phrases_by_key(
    connection: Connection, keys: Collection[tuple[str, int]]
) -> Mapping[tuple[str, int], Phrase]:
    """Return phrases by (domain, ID), each with the context that is quoted with it."""
    domains = [domain for domain, _phrase_id in keys]
    phrase_ids = [phrase_id for _domain, phrase_id in keys]
    query = t"""
        SELECT requested.domain, found.*
        FROM unnest(CAST({domains} AS text[]), CAST({phrase_ids} AS integer[]))
            AS requested (domain, number)
        CROSS JOIN LATERAL (
            SELECT id, topic, advertiser_id, text, place, is_exact, CAST(terms AS text), is_variant,
                language, name_id, former_topics
            FROM phrases
            WHERE domain = requested.domain AND id = requested.number
            OFFSET 0
        ) found
    """
    rows = as_named_tuples(run_sql(connection, query, plan_once=True).all())
    # `name_id` is the phrase that is quoted as context, usually the ad's headline. A context may
    # have a context of its own, hence the recursion.
    context_keys = {(row.domain, row.name_id) for row in rows if row.name_id}
    contexts = read_phrases_by_key(connection, context_keys)
    return {(row.domain, row.id): _phrase_from_row(row, contexts) for row in rows}


def phrase_columns(phrases: Iterable[Phrase]) -> dict[str, list[int]]:
    """Return the columns of a version that name its phrases and its offers."""
    all_phrases = list(phrases)
    # Going backwards lets the first phrase of each topic overwrite the later ones.
    offers = {phrase.topic: phrase.id for phrase in reversed(all_phrases) if phrase.terms}
    return {
        "phrase_ids": [phrase.id for phrase in all_phrases],
        "offer_topics": list(offers),
        "offer_phrase_ids": list(offers.values()),
    }


def _search_unloaded(
    connection: Connection, domain: str, loaded: set[int], keys: Collection[str]
) -> Iterable[Phrase]:
    """Return the phrases with these keys that are not `loaded`, and add their IDs to that set."""
    missing = set(search_phrases(connection, domain, keys, MAX_PHRASES_PER_KEY)) - loaded
    loaded |= missing
    return read_phrases(connection, domain, missing).values()


def _checksum(key: str) -> int:
    # Shift the unsigned CRC into the range of PostgreSQL's `integer`.
    return crc32(key.encode()) - 2**31


def _phrase_row(domain: str, phrase: Phrase) -> dict[str, object]:
    return {
        "domain": domain,
        "id": phrase.id,
        "topic": phrase.topic,
        "advertiser_id": phrase.advertiser_id,
        "text": phrase.text,
        "place": phrase.place,
        "is_exact": phrase.is_exact,
        "terms": phrase.terms,
        "is_variant": phrase.is_variant,
        "name_id": phrase.context.id if phrase.context else None,
        "former_topics": phrase.former_topics,
        "language": phrase.language,
    }


def _phrase_from_row(row: Row[Any], contexts: Mapping[tuple[str, int], Phrase]) -> Phrase:
    return Phrase(
        row.id,
        row.topic,
        row.advertiser_id,
        row.text,
        Place(row.place),
        row.is_exact,
        terms=_TERMS_DECODER.decode(row.terms) if row.terms else None,
        is_variant=row.is_variant,
        context=contexts.get((row.domain, row.name_id)),
        former_topics=tuple(row.former_topics),
        language=row.language,
    )
