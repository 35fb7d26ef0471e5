"""Load the part of a domain's history that is needed to judge some versions of its ads.

That is the latest versions with the same topics, the same for similar phrases, and the last moves
of all those topics. Its size depends on the versions that are judged, and not on the domain.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import date, timedelta
from functools import cache

from sqlalchemy import Connection, text

from ppcfetch.days import ACTIVE, LAG, archive_day_sql
from ppcfetch.tracking.events.checks import PAST
from ppcfetch.tracking.phrases.findings import Finding, Findings
from ppcfetch.tracking.phrases.history import COUNTED, SAMPLE, History, Version, keys_of, topics_of
from ppcfetch.tracking.phrases.judging import quote_offers
from ppcfetch.tracking.phrases.offer_keys import former_price_number, variant_number, wording_number
from ppcfetch.tracking.phrases.phrase import Phrase, comparison_keys, word_keys
from ppcfetch.tracking.phrases.postgres.move_store import read_findings
from ppcfetch.tracking.phrases.postgres.phrase_store import (
    allow_time,
    open_phrasebook,
    read_phrases,
    search_phrases,
    store_phrases,
)

_DAY = timedelta(days=1)

_VERSIONS = text(f"""
SELECT version.*, {archive_day_sql("first_shown")} AS first_day,
    {archive_day_sql("last_shown")} AS last_day
FROM unnest(CAST(:ids AS bigint[])) AS asked (number)
CROSS JOIN LATERAL (
    SELECT id, advertiser_id, creative_id, phrase_ids, named_ids, picture, edited_on, replaced_on,
        pending, longest_pause
    FROM ad_versions WHERE id = asked.number OFFSET 0
) version
CROSS JOIN LATERAL (
    SELECT first_shown, last_shown FROM ads
    WHERE domain = :domain AND advertiser_id = version.advertiser_id
        AND creative_id = version.creative_id
    OFFSET 0
) ad
""")

_OF_ADS = text("""
SELECT id FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS asked (advertiser, creative)
CROSS JOIN LATERAL (
    SELECT id FROM ad_versions
    WHERE domain = :domain AND creative_id = creative AND advertiser_id = advertiser
        AND pending IS NULL
    ORDER BY id + 0 DESC LIMIT :most
) latest
""")

# The recursion steps through the index from one advertiser of a topic to the next.
_LATEST_OF_TOPICS = text("""
WITH RECURSIVE payers (topic, payer) AS (
    SELECT topic, CAST('' AS text) COLLATE "C" FROM unnest(CAST(:topics AS integer[])) AS topic
    UNION ALL
    SELECT topic, advertiser_id FROM payers
    CROSS JOIN LATERAL (
        SELECT advertiser_id FROM sightings
        WHERE domain = :domain AND topic = payers.topic AND advertiser_id > payer
        ORDER BY advertiser_id LIMIT 1
    ) next
)
SELECT DISTINCT version_id FROM payers
CROSS JOIN LATERAL (
    SELECT version_id FROM sightings
    WHERE domain = :domain AND topic = payers.topic AND advertiser_id = payer
    ORDER BY shown_until DESC, version_id DESC LIMIT :most
) latest
WHERE payer <> ''
""")

_ACTIVE_ADS = text("""
SELECT payer, (
    SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
    WHERE domain = :domain AND advertiser_id = payer AND day > :after
) AS ads
FROM unnest(CAST(:advertisers AS text[])) AS payer
""")

_ADS_OF_DAY = text("""
SELECT CAST(coalesce(sum(ended), 0) - coalesce(sum(started) FILTER (WHERE day > :day), 0) AS bigint)
FROM ad_days WHERE domain = :domain AND advertiser_id = :advertiser AND day >= :day
""")

_FIRST_DAY = text("SELECT first_day FROM phrase_rules WHERE domain = :domain")

_NOTE_FIRST_DAY = text("""
UPDATE phrase_rules SET first_day = :day WHERE domain = :domain AND (first_day <= :day) IS NOT true
""")


class StoredHistory:
    """What has been loaded of one domain's history, as of the day of its last check."""

    def __init__(self, connection: Connection, domain: str, today: date) -> None:
        self._connection, self._domain, self._today = connection, domain, today
        self.phrases: dict[int, Phrase] = {}
        self.named: Sequence[Phrase] = ()
        """The phrases that `name` has added."""
        self._versions: dict[int, Version] = {}
        self._judged: set[int] = set()
        self._topics: set[int] = set()

    def read_versions(self, ids: Collection[int]) -> dict[int, Version]:
        """Return versions by their IDs, and load their phrases."""
        wanted = [one for one in ids if one not in self._versions]
        values = {"domain": self._domain, "ids": wanted}
        rows = self._connection.execute(_VERSIONS, values).all() if wanted else ()
        for row in rows:
            first = row.edited_on or row.first_day or date.min + PAST
            until = row.replaced_on - _DAY if row.replaced_on else date.max
            self._versions[row.id] = Version(
                *(row.advertiser_id, row.creative_id, row.phrase_ids),
                first_day=first,
                last_day=max(first, min(row.last_day or first, until)),
                is_current=row.replaced_on is None,
                is_edit=row.edited_on is not None,
                picture=row.picture,
                named_ids=row.named_ids,
                longest_pause=row.longest_pause,
            )
        self._judged.update(row.id for row in rows if not row.pending)
        self._read_phrases(one for row in rows for one in (*row.phrase_ids, *row.named_ids))
        return {one: self._versions[one] for one in ids if one in self._versions}

    def read_ads(self, ads: Collection[tuple[str, str]], most: int = 1) -> dict[int, Version]:
        """Return the latest judged versions of some ads, at most so many of each."""
        keys = {"advertisers": [ad[0] for ad in ads], "creatives": [ad[1] for ad in ads]}
        values = {"domain": self._domain, "most": most, **keys}
        return self.read_versions(self._connection.scalars(_OF_ADS, values).all())

    def name(self, versions: Mapping[int, Version]) -> dict[int, Version]:
        """Return pending versions with their offers quoted, and store the new phrases."""
        allow_time(self._connection, len(versions))
        book = open_phrasebook(self._connection, self._domain)
        quote_offers(self.phrases, versions.values(), book)
        self.named = book.added
        store_phrases(self._connection, self._domain, book.added)
        return dict(versions)

    def topics_in(self, versions: Iterable[Version]) -> set[int]:
        """Return the topics that some versions show."""
        return {topic for one in versions for topic in topics_of(one, self.phrases)}

    def around(self, versions: Collection[Version]) -> tuple[History, Findings]:
        """Return the judged history and the moves that bear on the topics of some versions."""
        connection, domain = self._connection, self._domain
        allow_time(connection, len(versions))
        own = {one for version in versions for one in topics_of(version, self.phrases).values()}
        topics = {one.topic for one in own}
        offers = {self.phrases[key] for one in versions for key in one.named_ids}
        self._read_topics({one.topic for one in offers}, COUNTED)
        self._read_topics({key for one in versions for key, _ in keys_of(one, self.phrases)})
        self._read_topics(set(map(former_price_number, offers)))
        self._read_topics(self._topics_beside_bare_amounts(versions))
        keys = {
            key for one in own if not one.terms for key in (*comparison_keys(one), *word_keys(one))
        }
        similar = search_phrases(connection, domain, keys, SAMPLE)
        self._read_phrases(similar)
        # The same words with other amounts have moves of their own.
        wordings = set(map(wording_number, offers))
        alike = [
            one for one in self.phrases.values() if one.terms and wording_number(one) in wordings
        ]
        moves = read_findings(connection, domain, topics, with_unsettled=True)
        moves += read_findings(connection, domain, {one.topic for one in alike} - topics)
        self._read_quoted(moves)
        ids = {
            one.id for one in self.phrases.values() if one.terms and wording_number(one) in wordings
        }
        quoted = self._read_quoted(
            one
            for one in moves
            if not one.move.wording
            or not ids.isdisjoint((one.move.phrase_id, one.move.old_phrase_id))
        )
        self._read_topics({one.topic for one in (*quoted, *map(self.phrases.__getitem__, similar))})
        changed = [one for one in (*quoted, *alike) if one.terms]
        self._read_topics({*map(variant_number, changed), *map(wording_number, changed)})
        moves += read_findings(
            connection, domain, {one for one in self._topics - topics if one > 0}
        )
        self._read_quoted(moves)
        distinct = {one.event_id: one for one in moves}.values()
        in_order = sorted(distinct, key=lambda one: (one.day, one.event_id))
        return self._history(), Findings(in_order)

    def note_first_day(self, history: History) -> None:
        """Store the first day of a history to which versions were added."""
        values = {"domain": self._domain, "day": history.first_day}
        self._connection.execute(_NOTE_FIRST_DAY, values)

    def _topics_beside_bare_amounts(self, versions: Iterable[Version]) -> set[int]:
        """Return the topics that stood beside a "From $80" until just before some versions began.

        Only the other ads with those topics tell a product's name from a slogan.
        """
        begun = {one.first_day for one in versions if one.named_ids}
        days = {day - timedelta(gap) for day in begun for gap in range(1, LAG.days + 1)}
        return {
            phrase.topic
            for old in self._versions.values()
            if old.last_day in days
            for offer in map(self.phrases.__getitem__, old.named_ids)
            if offer.is_bare
            for phrase in map(self.phrases.__getitem__, old.phrase_ids)
            if not phrase.terms and phrase.text in offer.own_words
        }

    def _read_phrases(self, ids: Iterable[int]) -> None:
        self.phrases |= read_phrases(self._connection, self._domain, set(ids) - self.phrases.keys())

    def _read_quoted(self, moves: Iterable[Finding]) -> list[Phrase]:
        ids = {key for one in moves for key in (one.move.phrase_id, one.move.old_phrase_id) if key}
        self._read_phrases(ids)
        return [self.phrases[one] for one in ids]

    def _count_ads(self, advertiser_id: str, day: date) -> int:
        values = {"domain": self._domain, "advertiser": advertiser_id, "day": day}
        return int(self._connection.execute(_ADS_OF_DAY, values).scalar_one())

    def _read_topics(self, topics: set[int], most: int = SAMPLE) -> None:
        if wanted := topics - self._topics:
            self._topics |= wanted
            values = {"domain": self._domain, "topics": list(wanted), "most": most}
            self.read_versions(self._connection.scalars(_LATEST_OF_TOPICS, values).all())

    def _history(self) -> History:
        payers = list({one.advertiser_id for one in self._versions.values()})
        values = {"domain": self._domain, "advertisers": payers, "after": self._today - ACTIVE}
        rows = self._connection.execute(_ACTIVE_ADS, values)
        active = Counter({row.payer: row.ads for row in rows})
        history = History(
            self.phrases,
            self._today,
            topics=self._topics,
            active=active,
            count_ads=cache(self._count_ads),
        )
        for key in sorted(self._judged):
            history.add(self._versions[key])
        history.first_day = self._connection.scalar(_FIRST_DAY, values) or date.max
        return history
