"""Load just enough of a domain's history to detect copy changes in new ad text.

A new ad says "Tents From $60". To tell whether that is a price cut, the detector needs the latest
ads that said "Tents From" with any amount, and the events that are stored about them. It does not
need the domain's other 100,000 ads. So the cost depends on the new text, not on the domain's size.

A *version* is an ad's text over a range of days. The table `sightings` finds versions by *index
key*. A positive key is a *topic*, the ID that equivalent phrases share. A negative key is a hash
from `offer_keys`, such as that of the *wording* "Tents From #", an offer without its amount.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import date, timedelta
from functools import cache
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.detector import quote_offers
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog
from ppcfetch.ad_copy.history import (
    MAX_COUNTED_ADS,
    MAX_SIGHTINGS,
    AdVersion,
    PhraseHistory,
    index_keys,
    topics_of,
)
from ppcfetch.ad_copy.offer_keys import exact_offer_hash, former_price_hash, wording_hash
from ppcfetch.ad_copy.phrase import Phrase, comparison_keys, word_keys
from ppcfetch.ad_copy.postgres.event_store import read_topic_events
from ppcfetch.ad_copy.postgres.phrase_store import (
    extend_idle_timeout,
    open_phrasebook,
    read_phrases,
    search_phrases,
    store_phrases,
)
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, archive_day_sql
from ppcfetch.events.checks import BACKFILL_PERIOD
from ppcfetch.infrastructure.database.sql import run_sql

_DAY = timedelta(days=1)
_START_OF_UNDATED_AD = date.min + BACKFILL_PERIOD
"""A very early day, with room to subtract days without overflow."""


class StoredHistory:
    """Loads and caches a domain's versions and phrases. `today` is the day of its last check."""

    def __init__(self, connection: Connection, domain: str, today: date) -> None:
        self._connection = connection
        self._domain = domain
        self._today = today
        self.phrases: dict[int, Phrase] = {}
        self.new_quotations: Sequence[Phrase] = ()
        """The phrases that the last call of `store_quotations` stored."""
        self._versions: dict[int, AdVersion] = {}
        self._evaluated_ids: set[int] = set()
        self._loaded_keys: set[int] = set()

    def read_versions(self, ids: Collection[int]) -> dict[int, AdVersion]:
        """Return versions by their IDs, and load their phrases."""
        missing_ids = [version_id for version_id in ids if version_id not in self._versions]
        phrase_ids = []
        for row in _select_versions(self._connection, self._domain, missing_ids):
            self._versions[row.id] = _version_from_row(row)
            if not row.pending:  # Only text that was searched for changes counts as history.
                self._evaluated_ids.add(row.id)
            # The column `named_ids` has the offers as news quotes them.
            phrase_ids += [*row.phrase_ids, *row.named_ids]
        self._load_phrases(phrase_ids)

        found_ids = [version_id for version_id in ids if version_id in self._versions]
        return {version_id: self._versions[version_id] for version_id in found_ids}

    def read_ads(self, ads: Collection[tuple[str, str]], limit: int = 1) -> dict[int, AdVersion]:
        """Return up to `limit` latest evaluated versions per (advertiser ID, creative ID)."""
        advertisers = [advertiser for advertiser, _creative in ads]
        creatives = [creative for _advertiser, creative in ads]
        ids_by_ad_query = t"""
            SELECT id FROM unnest(CAST({advertisers} AS text[]), CAST({creatives} AS text[]))
                AS requested (advertiser, creative)
            CROSS JOIN LATERAL (
                SELECT id FROM ad_versions
                WHERE domain = {self._domain} AND creative_id = creative
                    AND advertiser_id = advertiser
                    AND pending IS NULL
                -- `id + 0` keeps PostgreSQL from scanning the primary key through all versions.
                ORDER BY id + 0 DESC LIMIT {limit}
            ) latest
        """
        return self.read_versions(run_sql(self._connection, ids_by_ad_query).scalars().all())

    def store_quotations(self, versions: Mapping[int, AdVersion]) -> dict[int, AdVersion]:
        """Store each offer with its headline, as news quotes it, and return the versions."""
        extend_idle_timeout(self._connection, len(versions))
        book = open_phrasebook(self._connection, self._domain)
        quote_offers(self.phrases, versions.values(), book)
        self.new_quotations = book.added
        store_phrases(self._connection, self._domain, book.added)
        return dict(versions)

    def topics_in(self, versions: Iterable[AdVersion]) -> set[int]:
        """Return the topics that the versions show."""
        topics = set[int]()
        for version in versions:
            topics.update(topics_of(version, self.phrases))
        return topics

    def load_around(self, versions: Collection[AdVersion]) -> tuple[PhraseHistory, CopyEventLog]:
        """Load the history and the stored copy changes that are relevant to the versions.

        Each `_load_…` call adds versions and phrases to this object's cache. Later steps search
        that cache, so the order matters.
        """
        extend_idle_timeout(self._connection, len(versions))
        own_phrases = set[Phrase]()
        own_offers = set[Phrase]()
        for version in versions:
            own_phrases.update(topics_of(version, self.phrases).values())
            own_offers.update(self.phrases[phrase_id] for phrase_id in version.quoted_offer_ids)
        own_topics = {phrase.topic for phrase in own_phrases}
        own_wordings = {wording_hash(offer) for offer in own_offers}

        # 1. The ads with the same phrases or comparable offers, and the similar phrases.
        self._load_comparable_versions(versions, own_offers)
        similar_phrases = self._load_similar_phrases(own_phrases)

        # 2. The events of the versions' topics, and of the same wordings with other amounts.
        same_wording_offers = self._loaded_offers_in(own_wordings)
        topics_of_other_amounts = {offer.topic for offer in same_wording_offers} - own_topics
        events = self._read_events(own_topics, with_revisable=True)
        events += self._read_events(topics_of_other_amounts)
        self._load_event_phrases(events)

        # 3. The ads behind those events, and the ads with the similar phrases.
        event_phrases = self._load_event_phrases(self._events_about(own_wordings, events))
        self._load_by_keys({phrase.topic for phrase in (*event_phrases, *similar_phrases)})
        offers = [phrase for phrase in (*event_phrases, *same_wording_offers) if phrase.terms]
        exact_keys = {exact_offer_hash(offer) for offer in offers}
        wording_keys = {wording_hash(offer) for offer in offers}
        self._load_by_keys(exact_keys | wording_keys)

        # 4. The events of all other topics whose ads are now loaded.
        added_topics = {key for key in self._loaded_keys - own_topics if key > 0}  # No hashes.
        events += self._read_events(added_topics)
        self._load_event_phrases(events)

        events_by_id = {event.event_id: event for event in events}
        in_order = sorted(events_by_id.values(), key=lambda event: (event.day, event.event_id))
        return self._build_history(), CopyEventLog(in_order)

    def store_first_day(self, history: PhraseHistory) -> None:
        """Store a history's first day, unless the stored day is as early."""
        update_first_day = t"""
            UPDATE phrase_rules SET first_day = {history.first_day}
            WHERE domain = {self._domain} AND (first_day IS NULL OR first_day > {history.first_day})
        """
        run_sql(self._connection, update_first_day)

    def _load_comparable_versions(
        self, versions: Collection[AdVersion], offers: Collection[Phrase]
    ) -> None:
        # The offers come first, because a key is loaded only once, and their ads are counted.
        self._load_by_keys({offer.topic for offer in offers}, MAX_COUNTED_ADS)

        own_keys = set[int]()
        for version in versions:
            own_keys.update(key for key, _phrase in index_keys(version, self.phrases))
        self._load_by_keys(own_keys)

        # For "Was $80, Now $60", the ads that have shown $80.
        self._load_by_keys({former_price_hash(offer) for offer in offers})
        self._load_by_keys(self._topics_beside_lone_amounts(versions))

    def _topics_beside_lone_amounts(self, versions: Iterable[AdVersion]) -> set[int]:
        """Return the topics shown beside a lone "From $80" until just before the versions began.

        Other ads with those topics are needed to distinguish a product's name from a slogan.
        """
        starts_of_offers = {version.first_day for version in versions if version.quoted_offer_ids}
        days_just_before = set()
        for start in starts_of_offers:
            for gap in range(1, ARCHIVE_LAG.days + 1):
                days_just_before.add(start - timedelta(days=gap))

        topics = set[int]()
        for old_version in self._versions.values():
            if old_version.last_day not in days_just_before:
                continue
            for offer_id in old_version.quoted_offer_ids:
                offer = self.phrases[offer_id]
                if offer.is_bare:
                    topics |= self._topics_quoted_with(offer, old_version)
        return topics

    def _topics_quoted_with(self, offer: Phrase, version: AdVersion) -> set[int]:
        """Return the topic of "Tents" for the quotation "Tents - From $80"."""
        topics = set()
        for phrase_id in version.phrase_ids:
            phrase = self.phrases[phrase_id]
            if not phrase.terms and phrase.text in offer.own_words:
                topics.add(phrase.topic)
        return topics

    def _load_similar_phrases(self, phrases: Iterable[Phrase]) -> list[Phrase]:
        search_keys = set[str]()
        for phrase in phrases:
            if not phrase.terms:
                search_keys.update(comparison_keys(phrase), word_keys(phrase))
        similar_ids = search_phrases(self._connection, self._domain, search_keys, MAX_SIGHTINGS)
        self._load_phrases(similar_ids)
        return [self.phrases[phrase_id] for phrase_id in similar_ids]

    def _loaded_offers_in(self, wordings: Collection[int]) -> list[Phrase]:
        offers = (phrase for phrase in self.phrases.values() if phrase.terms)
        return [offer for offer in offers if wording_hash(offer) in wordings]

    def _read_events(self, topics: set[int], *, with_revisable: bool = False) -> list[CopyEvent]:
        return read_topic_events(
            self._connection, self._domain, topics, with_revisable=with_revisable
        )

    def _events_about(self, wordings: set[int], events: Iterable[CopyEvent]) -> list[CopyEvent]:
        """Drop the events that are about other wordings, such as another product at this price."""
        offer_ids = {offer.id for offer in self._loaded_offers_in(wordings)}
        relevant_events = []
        for event in events:
            change = event.change
            has_wording = change.phrase_id in offer_ids or change.old_phrase_id in offer_ids
            if has_wording or not change.wording:  # An event without a wording is about no offer.
                relevant_events.append(event)
        return relevant_events

    def _load_phrases(self, ids: Iterable[int]) -> None:
        self.phrases |= read_phrases(self._connection, self._domain, set(ids) - self.phrases.keys())

    def _load_event_phrases(self, events: Iterable[CopyEvent]) -> list[Phrase]:
        ids = set()
        for event in events:
            for phrase_id in (event.change.phrase_id, event.change.old_phrase_id):
                if phrase_id:
                    ids.add(phrase_id)
        self._load_phrases(ids)
        return [self.phrases[phrase_id] for phrase_id in ids]

    def _count_ads(self, advertiser_id: str, day: date) -> int:
        count_ads_on_day = t"""
            SELECT CAST(
                -- The ads last shown on the day or later, less those that only began later.
                coalesce(sum(ended), 0) - coalesce(sum(started) FILTER (WHERE day > {day}), 0)
                AS bigint
            )
            FROM ad_days
            WHERE domain = {self._domain} AND advertiser_id = {advertiser_id} AND day >= {day}
        """
        return int(run_sql(self._connection, count_ads_on_day).scalar_one())

    def _load_by_keys(self, keys: set[int], limit: int = MAX_SIGHTINGS) -> None:
        missing_keys = keys - self._loaded_keys
        if not missing_keys:
            return
        self._loaded_keys |= missing_keys
        ids = _select_ids_by_key(self._connection, self._domain, list(missing_keys), limit)
        self.read_versions(ids)

    def _build_history(self) -> PhraseHistory:
        advertisers = list({version.advertiser_id for version in self._versions.values()})
        after = self._today - ACTIVE_PERIOD
        # In `ad_days`, `ended` counts the ads that were last shown on each day.
        count_active_ads = t"""
            SELECT advertiser, (
                SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
                WHERE domain = {self._domain} AND advertiser_id = advertiser AND day > {after}
            ) AS ads
            FROM unnest(CAST({advertisers} AS text[])) AS advertiser
        """
        rows = run_sql(self._connection, count_active_ads)
        active = Counter({row.advertiser: row.ads for row in rows})
        history = PhraseHistory(
            self.phrases,
            self._today,
            keys_to_index=self._loaded_keys,
            active_ad_counts=active,
            count_ads=cache(self._count_ads),
        )
        for version_id in sorted(self._evaluated_ids):
            history.add(self._versions[version_id])
        first_day_query = t"SELECT first_day FROM phrase_rules WHERE domain = {self._domain}"
        history.first_day = run_sql(self._connection, first_day_query).scalar() or date.max
        return history


def _version_from_row(row: Row[Any]) -> AdVersion:
    # A version begins with an edit or with its ad, and lasts until it is replaced or the ad stops.
    first_day = row.edited_on or row.first_day or _START_OF_UNDATED_AD
    last_day = row.last_day or first_day
    if row.replaced_on:
        last_day = min(last_day, row.replaced_on - _DAY)
    return AdVersion(
        row.advertiser_id,
        row.creative_id,
        row.phrase_ids,
        first_day=first_day,
        last_day=max(first_day, last_day),
        is_current=row.replaced_on is None,
        is_edit=row.edited_on is not None,
        picture=row.picture,
        quoted_offer_ids=row.named_ids,
        longest_pause=row.longest_pause,
    )


def _select_versions(connection: Connection, domain: str, ids: list[int]) -> Sequence[Row[Any]]:
    if not ids:
        return ()
    # `OFFSET 0` forces one index lookup per row.
    query = t"""
        SELECT version.*, {archive_day_sql(t"first_shown")} AS first_day,
            {archive_day_sql(t"last_shown")} AS last_day
        FROM unnest(CAST({ids} AS bigint[])) AS requested (number)
        CROSS JOIN LATERAL (
            SELECT id, advertiser_id, creative_id, phrase_ids, named_ids, picture, edited_on,
                replaced_on, pending, longest_pause
            FROM ad_versions WHERE id = requested.number OFFSET 0
        ) version
        CROSS JOIN LATERAL (
            SELECT first_shown, last_shown FROM ads
            WHERE domain = {domain} AND advertiser_id = version.advertiser_id
                AND creative_id = version.creative_id
            OFFSET 0
        ) ad
    """
    return run_sql(connection, query).all()


def _select_ids_by_key(
    connection: Connection, domain: str, keys: list[int], limit: int
) -> Sequence[int]:
    """Return the IDs of the latest `limit` versions for each index key and advertiser."""
    # The column `topic` holds the key. The recursion lists each key's advertisers with one index
    # lookup each, whereas DISTINCT would read all of the key's rows.
    query = t"""
        WITH RECURSIVE topic_advertisers (topic, advertiser) AS (
            -- Begin each topic with a dummy that sorts before every advertiser.
            SELECT topic, CAST('' AS text) COLLATE "C"
            FROM unnest(CAST({keys} AS integer[])) AS topic
            UNION ALL
            -- Skip through the index to the topic's next advertiser.
            SELECT topic, advertiser_id FROM topic_advertisers
            CROSS JOIN LATERAL (
                SELECT advertiser_id FROM sightings
                WHERE domain = {domain} AND topic = topic_advertisers.topic
                    AND advertiser_id > advertiser
                ORDER BY advertiser_id LIMIT 1
            ) next
        )
        SELECT DISTINCT version_id FROM topic_advertisers
        CROSS JOIN LATERAL (
            SELECT version_id FROM sightings
            WHERE domain = {domain} AND topic = topic_advertisers.topic
                AND advertiser_id = advertiser
            ORDER BY shown_until DESC, version_id DESC LIMIT {limit}
        ) latest
        WHERE advertiser <> '' -- Leave out the dummies.
    """
    return run_sql(connection, query).scalars().all()
