"""Load just enough of a domain's history to detect copy changes in new ad text.

A *version* is an ad's text over a range of days, and a *topic* is the ID of equivalent phrases. For
a batch of versions, this loads the latest versions with the same or similar phrases, and the last
copy changes of their topics. So the cost depends on the batch, not on the domain's size.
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
from ppcfetch.ad_copy.offer_keys import former_price_hash, variant_hash, wording_hash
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


class StoredHistory:
    """Loads and caches a domain's versions and phrases. `today` is the day of its last check."""

    def __init__(self, connection: Connection, domain: str, today: date) -> None:
        self._connection, self._domain, self._today = connection, domain, today
        self.phrases: dict[int, Phrase] = {}
        self.new_quotations: Sequence[Phrase] = ()
        """The phrases that the last call of `quote_offers` stored: offers with their headlines."""
        self._versions: dict[int, AdVersion] = {}
        self._evaluated_ids: set[int] = set()
        self._topics: set[int] = set()

    def read_versions(self, ids: Collection[int]) -> dict[int, AdVersion]:
        """Return versions by their IDs, and load their phrases."""
        missing = [key for key in ids if key not in self._versions]
        rows = _select_versions(self._connection, self._domain, missing) if missing else ()
        for row in rows:
            # An undated ad gets a very early day, with room to subtract days without overflow.
            first = row.edited_on or row.first_day or date.min + BACKFILL_PERIOD
            until = row.replaced_on - _DAY if row.replaced_on else date.max
            self._versions[row.id] = AdVersion(
                *(row.advertiser_id, row.creative_id, row.phrase_ids),
                first_day=first,
                last_day=max(first, min(row.last_day or first, until)),
                is_current=row.replaced_on is None,
                is_edit=row.edited_on is not None,
                picture=row.picture,
                named_ids=row.named_ids,
                longest_pause=row.longest_pause,
            )
        self._evaluated_ids.update(row.id for row in rows if not row.pending)
        self._load_phrases(key for row in rows for key in (*row.phrase_ids, *row.named_ids))
        return {key: self._versions[key] for key in ids if key in self._versions}

    def read_ads(self, ads: Collection[tuple[str, str]], limit: int = 1) -> dict[int, AdVersion]:
        """Return up to `limit` latest evaluated versions per (advertiser ID, creative ID)."""
        advertisers = [ad[0] for ad in ads]
        creatives = [ad[1] for ad in ads]
        ids_by_ad_query = t"""
            SELECT id FROM unnest(CAST({advertisers} AS text[]), CAST({creatives} AS text[]))
                AS requested (advertiser, creative)
            CROSS JOIN LATERAL (
                SELECT id FROM ad_versions
                WHERE domain = {self._domain} AND creative_id = creative
                    AND advertiser_id = advertiser
                    AND pending IS NULL
                ORDER BY id + 0 DESC LIMIT {limit}
            ) latest
        """
        return self.read_versions(run_sql(self._connection, ids_by_ad_query).scalars().all())

    def quote_offers(self, versions: Mapping[int, AdVersion]) -> dict[int, AdVersion]:
        """Join the versions' offers with their headlines, store those, and return the versions."""
        extend_idle_timeout(self._connection, len(versions))
        book = open_phrasebook(self._connection, self._domain)
        quote_offers(self.phrases, versions.values(), book)
        self.new_quotations = book.added
        store_phrases(self._connection, self._domain, book.added)
        return dict(versions)

    def topics_in(self, versions: Iterable[AdVersion]) -> set[int]:
        """Return the topics that the versions show."""
        return {topic for version in versions for topic in topics_of(version, self.phrases)}

    def load_around(self, versions: Collection[AdVersion]) -> tuple[PhraseHistory, CopyEventLog]:
        """Load the history and the stored copy changes that are relevant to the versions."""
        connection, domain = self._connection, self._domain
        extend_idle_timeout(connection, len(versions))
        phrases = {
            phrase for version in versions for phrase in topics_of(version, self.phrases).values()
        }
        topics = {phrase.topic for phrase in phrases}
        offers = {self.phrases[key] for version in versions for key in version.named_ids}
        # Load the ads with the same phrases or comparable offers, then find similar phrases.
        self._load_topics({offer.topic for offer in offers}, MAX_COUNTED_ADS)
        self._load_topics({key for ad in versions for key, _ in index_keys(ad, self.phrases)})
        self._load_topics(set(map(former_price_hash, offers)))
        self._load_topics(self._topics_beside_bare_amounts(versions))
        keys = {
            key
            for phrase in phrases
            if not phrase.terms
            for key in (*comparison_keys(phrase), *word_keys(phrase))
        }
        similar_ids = search_phrases(connection, domain, keys, MAX_SIGHTINGS)
        self._load_phrases(similar_ids)
        # The same words with other amounts have copy changes of their own.
        wordings = set(map(wording_hash, offers))
        same_wording = self._loaded_offers_in(wordings)
        events = read_topic_events(connection, domain, topics, with_unsettled=True)
        events += read_topic_events(
            connection, domain, {offer.topic for offer in same_wording} - topics
        )
        self._load_event_phrases(events)
        # Only events that involve one of these wordings, or no offer at all, need their ads loaded.
        alike_ids = {offer.id for offer in self._loaded_offers_in(wordings)}
        event_phrases = self._load_event_phrases(
            event
            for event in events
            if not event.change.wording
            or not alike_ids.isdisjoint((event.change.phrase_id, event.change.old_phrase_id))
        )
        # Load the ads of those events and similar phrases, then the events of the added topics.
        similar = [self.phrases[phrase_id] for phrase_id in similar_ids]
        self._load_topics({phrase.topic for phrase in (*event_phrases, *similar)})
        related_offers = [phrase for phrase in (*event_phrases, *same_wording) if phrase.terms]
        self._load_topics({*map(variant_hash, related_offers), *map(wording_hash, related_offers)})
        events += read_topic_events(
            connection, domain, {topic for topic in self._topics - topics if topic > 0}
        )
        self._load_event_phrases(events)
        distinct = {event.event_id: event for event in events}.values()
        in_order = sorted(distinct, key=lambda event: (event.day, event.event_id))
        return self._build_history(), CopyEventLog(in_order)

    def store_first_day(self, history: PhraseHistory) -> None:
        """Store a history's first day, if it is earlier than the stored day."""
        update_first_day = t"""
            UPDATE phrase_rules SET first_day = {history.first_day}
            WHERE domain = {self._domain} AND (first_day <= {history.first_day}) IS NOT true
        """
        run_sql(self._connection, update_first_day)

    def _loaded_offers_in(self, wordings: Collection[int]) -> list[Phrase]:
        offers = (phrase for phrase in self.phrases.values() if phrase.terms)
        return [offer for offer in offers if wording_hash(offer) in wordings]

    def _topics_beside_bare_amounts(self, versions: Iterable[AdVersion]) -> set[int]:
        """Return the topics shown beside a lone "From $80" until just before the versions began.

        Other ads with those topics are needed to distinguish a product's name from a slogan.
        """
        begun = {version.first_day for version in versions if version.named_ids}
        days = {day - timedelta(gap) for day in begun for gap in range(1, ARCHIVE_LAG.days + 1)}
        return {
            phrase.topic
            for old in self._versions.values()
            if old.last_day in days
            for offer in map(self.phrases.__getitem__, old.named_ids)
            if offer.is_bare
            for phrase in map(self.phrases.__getitem__, old.phrase_ids)
            if not phrase.terms and phrase.text in offer.own_words
        }

    def _load_phrases(self, ids: Iterable[int]) -> None:
        self.phrases |= read_phrases(self._connection, self._domain, set(ids) - self.phrases.keys())

    def _load_event_phrases(self, events: Iterable[CopyEvent]) -> list[Phrase]:
        ids = {
            key
            for event in events
            for key in (event.change.phrase_id, event.change.old_phrase_id)
            if key
        }
        self._load_phrases(ids)
        return [self.phrases[phrase_id] for phrase_id in ids]

    def _count_ads(self, advertiser_id: str, day: date) -> int:
        count_ads_on_day = t"""
            SELECT CAST(
                coalesce(sum(ended), 0) - coalesce(sum(started) FILTER (WHERE day > {day}), 0)
                AS bigint
            )
            FROM ad_days
            WHERE domain = {self._domain} AND advertiser_id = {advertiser_id} AND day >= {day}
        """
        return int(run_sql(self._connection, count_ads_on_day).scalar_one())

    def _load_topics(self, topics: set[int], limit: int = MAX_SIGHTINGS) -> None:
        """Load the latest versions for each topic, or negative key from `offer_keys`."""
        if missing := topics - self._topics:
            self._topics |= missing
            self.read_versions(
                _select_ids_by_topic(self._connection, self._domain, list(missing), limit)
            )

    def _build_history(self) -> PhraseHistory:
        advertisers = list({version.advertiser_id for version in self._versions.values()})
        after = self._today - ACTIVE_PERIOD
        # In `ad_days`, `started` and `ended` count the ads that were first and last shown on each
        # day.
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
            topics=self._topics,
            active=active,
            count_ads=cache(self._count_ads),
        )
        for key in sorted(self._evaluated_ids):
            history.add(self._versions[key])
        first_day_query = t"SELECT first_day FROM phrase_rules WHERE domain = {self._domain}"
        history.first_day = run_sql(self._connection, first_day_query).scalar() or date.max
        return history


def _select_versions(connection: Connection, domain: str, ids: list[int]) -> Sequence[Row[Any]]:
    # One row per requested version, with its ad's dates. `OFFSET 0` forces one index lookup per
    # row.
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


def _select_ids_by_topic(
    connection: Connection, domain: str, topics: list[int], limit: int
) -> Sequence[int]:
    # The IDs of the latest `limit` versions per topic and advertiser. The recursion skips
    # through the index from one advertiser of a topic to the next.
    query = t"""
        WITH RECURSIVE topic_advertisers (topic, advertiser) AS (
            SELECT topic, CAST('' AS text) COLLATE "C"
            FROM unnest(CAST({topics} AS integer[])) AS topic
            UNION ALL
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
        WHERE advertiser <> ''
    """
    return run_sql(connection, query).scalars().all()
