"""Load the names, phrases and example ads that are needed to write sentences about news rows.

An inbox may rank 5,000 events by their numbers alone, and then show 20 rows. Only those rows go
through `with_details`, which learns that the advertiser AR123 is "Summit", and that phrase 7 is
"Tents from $60". Each kind of detail is read for all rows at once.
"""

from collections.abc import Collection, Mapping, Sequence
from itertools import islice

from sqlalchemy import Connection

from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.phrase_store import read_phrases_by_key
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, STORED_AD_COLUMNS, stored_ads
from ppcfetch.catalogue.titles import read_advertiser_names, read_brand_names
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.events.kinds import MAX_AD_IDS, MAX_EXPANDED
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import DetailedRow, Event, NewsRow, as_row
from ppcfetch.news.queries.message_quotes import read_messages
from ppcfetch.news.queries.rough_days import AdKey
from ppcfetch.news.queries.volume_details import read_statuses, with_volume_change_details

_MAX_VARIANTS = 5


def with_details(
    connection: Connection, events: Sequence[Event], ads: int = 1
) -> list[DetailedRow]:
    """Return rows or single events with their names, phrases and up to `ads` example ads each.

    Unless `ads` is 0, a volume change gets up to three distinct examples.
    """
    rows = [as_row(event) for event in events]
    # A row's steps (an offer's successive changes) need details too, so load all in one batch.
    batch = rows + [step for row in rows for step in row.steps]
    listed_rows = [listed for row in rows for listed in _listed_rows(row)]

    ad_keys = {key for key in map(_old_ad_key, batch) if key}
    for row in batch:
        ad_keys.update(_example_ad_keys(row, ads))
    ads_by_key = read_ads_by_key(connection, ad_keys)
    advertiser_ids = {row.advertiser_id for row in batch if row.advertiser_id}
    advertiser_ids |= {row.domain.advertiser_id for row in batch if row.domain.advertiser_id}
    names = read_advertiser_names(connection, advertiser_ids)
    # A brand's name is needed only where the sentence's template has a place for it.
    domains_to_name = {row.domain for row in batch if "{who}" in row.news_kind.sentence}
    brands = read_brand_names(connection, domains_to_name)
    statuses = read_statuses(connection, {row.domain.name for row in batch if row.volume_change})
    messages = read_messages(connection, batch)
    phrase_keys = {key for row in batch + listed_rows for key in _phrase_keys(row)}
    for message in messages.values():
        phrase_keys.update(message.ad_phrase_keys)
    phrases = read_phrases_by_key(connection, phrase_keys)

    def detail(row: NewsRow, **related_rows: Sequence[DetailedRow]) -> DetailedRow:
        advertiser_id = row.advertiser_id or ""
        old_ad_key = _old_ad_key(row)
        message = messages.get(row.id)
        detailed = DetailedRow.of(
            row,
            # An advertiser that is followed directly has its ID in place of the domain's name.
            title=names.get(row.domain.name) or row.domain.unicode,
            advertiser=names.get(advertiser_id) or advertiser_id,
            brand=brands.get(row.domain.name, ""),
            example_ads=[
                ads_by_key[key] for key in _example_ad_keys(row, ads) if key in ads_by_key
            ],
            old_ad=ads_by_key.get(old_ad_key) if old_ad_key else None,
            message_quote=message.quote(phrases) if message else "",
            **_phrase_details(row, phrases),
            **related_rows,
        )
        return with_volume_change_details(detailed, statuses)

    detailed_rows = []
    for row in rows:
        steps = tuple(detail(step) for step in row.steps)
        listed = tuple(
            DetailedRow.of(part, **_phrase_details(part, phrases)) for part in _listed_rows(row)
        )
        detailed_rows.append(detail(row, steps=steps, listed_rows=listed))
    return detailed_rows


def _example_ad_keys(row: NewsRow, max_ads: int) -> list[AdKey]:
    """Return the keys of the ads to load. A volume change needs all, to choose distinct ones."""
    if row.volume_change and max_ads:
        max_ads = MAX_AD_IDS
    distinct_keys = dict.fromkeys(row.ad_keys)
    return [(row.domain.name, *key) for key in islice(distinct_keys, max_ads)]


def _old_ad_key(event: Event) -> AdKey | None:
    if event.advertiser_id is None or event.old_creative_id is None:
        return None
    return event.domain.name, event.advertiser_id, event.old_creative_id


@once_per_snapshot
def read_ads_by_key(connection: Connection, keys: Collection[AdKey]) -> Mapping[AdKey, StoredAd]:
    """Return ads by (domain, advertiser ID, creative ID), omitting ads that are not stored."""
    domains, advertisers, creatives = map(list, zip(*keys, strict=True))
    query = t"""
        SELECT {STORED_AD_COLUMNS}, {CONTENT_COLUMNS},
            (SELECT name FROM advertisers WHERE advertiser_id = selected.advertiser_id)
        FROM unnest(
            CAST({domains} AS text[]), CAST({advertisers} AS text[]), CAST({creatives} AS text[])
        ) AS asked (domain, advertiser_id, creative_id)
        CROSS JOIN LATERAL (
            SELECT *
            FROM ads
            WHERE domain = asked.domain
                AND advertiser_id = asked.advertiser_id
                AND creative_id = asked.creative_id
            OFFSET 0  -- Keeps one index look-up per key.
        ) selected
        {JOIN_CONTENT_SQL}
    """
    ads = stored_ads(run_sql(connection, query, plan_once=True).all())
    return {(item.domain.name, item.ad.advertiser_id, item.ad.creative_id): item for item in ads}


def _listed_rows(row: NewsRow) -> Sequence[NewsRow]:
    """Return the events that an expanded row lists. These need only their phrases."""
    if row.copy_change:
        return row.parts[:MAX_EXPANDED]
    return row.nested_rows[:MAX_EXPANDED]


def _phrase_keys(row: NewsRow) -> list[tuple[str, int]]:
    """Return the keys of a row's phrase, of its first variants, and of its old phrase."""
    if row.copy_change is None:
        return []
    phrase_ids = _current_phrase_ids(row)
    if row.copy_change.old_phrase_id:
        phrase_ids.append(row.copy_change.old_phrase_id)
    return [(row.domain.name, phrase_id) for phrase_id in phrase_ids]


def _current_phrase_ids(row: NewsRow) -> list[int]:
    phrase_ids = []
    for part in row.parts[: 1 + _MAX_VARIANTS] or [row]:
        if part.copy_change and part.copy_change.phrase_id:
            phrase_ids.append(part.copy_change.phrase_id)
    return phrase_ids


def _phrase_details(row: NewsRow, phrases: Mapping[tuple[str, int], Phrase]) -> dict[str, object]:
    """Return the fields of a `DetailedRow` that come from a copy change's phrases."""
    if row.copy_change is None:
        return {}
    domain = row.domain.name
    current_phrases = [phrases[domain, phrase_id] for phrase_id in _current_phrase_ids(row)]
    first, *variants = current_phrases
    parsed_phrases, old_excerpt = [first], ""
    if row.copy_change.old_phrase_id:
        old_phrase = phrases[domain, row.copy_change.old_phrase_id]
        parsed_phrases.append(old_phrase)
        old_excerpt = old_phrase.excerpt
    return {
        "phrase": first.excerpt,
        "old_phrase": old_excerpt,
        "variants": [phrase.excerpt for phrase in variants],
        "former_topics": [topic for phrase in current_phrases for topic in phrase.former_topics],
        "phrases": parsed_phrases,
    }
