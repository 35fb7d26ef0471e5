"""Load the names, phrases and example ads that are needed to write sentences about news rows.

An inbox may rank 5,000 events by their numbers alone, and then show 20 rows. Only those rows go
through `with_details`, which learns that the advertiser AR123 is "Summit", and that phrase 7 is
"Tents from $60". Each kind of detail is read for all rows at once.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from itertools import islice

from sqlalchemy import Connection

from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.phrase_store import read_phrases_by_key
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, STORED_AD_COLUMNS, stored_ads
from ppcfetch.catalogue.titles import read_advertiser_names, read_brand_names
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.events.kinds import MAX_AD_IDS, MAX_EXPANDED
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import DetailedRow, Event, NewsRow, as_row
from ppcfetch.news.queries.message_quotes import read_message_quotes
from ppcfetch.news.queries.rough_days import AdKey
from ppcfetch.news.queries.volume_details import with_volume_change_details

_MAX_VARIANTS = 5


def with_details(
    connection: Connection, events: Sequence[Event], ads: int = 1
) -> list[DetailedRow]:
    """Return rows or single events with their names, phrases and up to `ads` example ads each.

    Unless `ads` is 0, a volume change gets up to three distinct examples.
    """
    # A row's steps (an offer's successive changes) need details too, so load all in one batch.
    blank_rows = [DetailedRow.blank(as_row(event)) for event in events]
    blank_steps = [step for row in blank_rows for step in row.steps]
    batch = _with_names_and_ads(connection, blank_rows + blank_steps, max_ads=ads)
    batch = with_volume_change_details(connection, batch)

    # The batch has the rows first, and then each row's steps in turn.
    rows = []
    steps_start = len(blank_rows)
    for row in batch[: len(blank_rows)]:
        steps_end = steps_start + len(row.steps)
        if row.steps:
            rows.append(replace(row, steps=batch[steps_start:steps_end]))
        else:
            rows.append(row)
        steps_start = steps_end
    return _with_expandable_lists(connection, rows)


def _with_names_and_ads(
    connection: Connection, rows: Sequence[DetailedRow], max_ads: int
) -> list[DetailedRow]:
    example_keys_by_row = [_example_ad_keys(row, max_ads) for row in rows]
    old_ad_keys = {key for key in map(_old_ad_key, rows) if key}
    ads_by_key = read_ads_by_key(connection, old_ad_keys.union(*example_keys_by_row))

    advertiser_ids = {row.advertiser_id for row in rows if row.advertiser_id}
    advertiser_ids |= {row.domain.advertiser_id for row in rows if row.domain.advertiser_id}
    names = read_advertiser_names(connection, advertiser_ids)
    quotes = read_message_quotes(connection, rows)
    # A brand's name is needed only where the sentence's template has a place for it.
    domains_to_name = {row.domain for row in rows if "{who}" in row.news_kind.sentence}
    brands = read_brand_names(connection, domains_to_name)
    phrases = read_phrases_by_key(connection, {key for row in rows for key in _phrase_keys(row)})

    detailed_rows = []
    for row, example_keys in zip(rows, example_keys_by_row, strict=True):
        advertiser_id = row.advertiser_id or ""
        old_ad_key = _old_ad_key(row)
        detailed_row = replace(
            _with_phrases(row, phrases),
            # An advertiser that is followed directly has its ID in place of the domain's name.
            title=names.get(row.domain.name) or row.domain.unicode,
            advertiser=names.get(advertiser_id) or advertiser_id,
            example_ads=[ads_by_key[key] for key in example_keys if key in ads_by_key],
            old_ad=ads_by_key.get(old_ad_key) if old_ad_key else None,
            brand=brands.get(row.domain.name, ""),
            message_quote=quotes.get(row.id, ""),
        )
        detailed_rows.append(detailed_row)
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


def read_ads_by_key(connection: Connection, keys: Collection[AdKey]) -> Mapping[AdKey, StoredAd]:
    """Return ads by (domain, advertiser ID, creative ID), omitting ads that are not stored."""
    if not keys:
        return {}
    domains, advertisers, creatives = map(list, zip(*keys, strict=True))
    query = t"""
        SELECT {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS}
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
        LEFT JOIN advertisers ON advertisers.advertiser_id = selected.advertiser_id
        {JOIN_CONTENT_SQL}
    """
    ads = stored_ads(run_sql(connection, query, plan_once=True).all())
    return {(item.domain.name, item.ad.advertiser_id, item.ad.creative_id): item for item in ads}


def _with_expandable_lists(
    connection: Connection, rows: Sequence[DetailedRow]
) -> list[DetailedRow]:
    """Set `listed_rows`, the events that an expanded row lists. These need only their phrases."""
    listed_by_row = []
    phrase_keys = set()
    for row in rows:
        if row.copy_change:
            listed = row.parts[:MAX_EXPANDED]
        else:
            listed = row.nested_rows[:MAX_EXPANDED]
        listed_by_row.append(listed)
        for event in listed:
            phrase_keys.update(_phrase_keys(event))
    phrases = read_phrases_by_key(connection, phrase_keys) if phrase_keys else {}

    expandable_rows = []
    for row, listed in zip(rows, listed_by_row, strict=True):
        if listed:
            opened = [_with_phrases(DetailedRow.blank(event), phrases) for event in listed]
            expandable_rows.append(replace(row, listed_rows=opened))
        else:
            expandable_rows.append(row)
    return expandable_rows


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


def _with_phrases(row: DetailedRow, phrases: Mapping[tuple[str, int], Phrase]) -> DetailedRow:
    if row.copy_change is None:
        return row
    domain = row.domain.name
    current_phrases = [phrases[domain, phrase_id] for phrase_id in _current_phrase_ids(row)]
    first, *variants = current_phrases
    parsed_phrases, old_excerpt = [first], ""
    if row.copy_change.old_phrase_id:
        old_phrase = phrases[domain, row.copy_change.old_phrase_id]
        parsed_phrases.append(old_phrase)
        old_excerpt = old_phrase.excerpt
    return replace(
        row,
        phrase=first.excerpt,
        old_phrase=old_excerpt,
        variants=[phrase.excerpt for phrase in variants],
        former_topics=[topic for phrase in current_phrases for topic in phrase.former_topics],
        phrases=parsed_phrases,
    )
