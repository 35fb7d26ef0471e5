"""An in-memory index of which of a domain's ads showed which phrases, and when.

When a new ad says "Tents $60", the rules ask questions such as "Has any ad shown $60 before?" and
"Which ads said the same with another price?". `PhraseHistory` answers them without SQL.

- A *version* is one ad's text over a range of days. Editing the ad adds a version.
- A *sighting* is one phrase (a headline part, a sentence or a title) in a version.
- A *topic* is the ID shared by phrases that mean or offer the same: "Only $80" and "Tents $80".

Sightings are found by an *index key*. A positive key is a topic. A negative key is a hash from
`offer_keys`, such as that of "Tents <any price>". One database column stores both kinds.
"""

from bisect import insort
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import NamedTuple

from ppcfetch.ad_copy import offer_keys
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.splitting import Place, ends_in_ellipsis
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG

MAX_SIGHTINGS = 16
"""The rules inspect this many of the latest sightings per topic and advertiser."""
MAX_COUNTED_ADS = 4 * MAX_SIGHTINGS
"""An offer's spread to more ads is only detected if it began in fewer ads than this."""
ALL_ADVERTISERS = ""
"""Takes the place of an advertiser's ID to count the ads of the whole domain."""

type AdKey = tuple[str, str]
"""Identifies an ad: (advertiser ID, creative ID)."""


@dataclass(frozen=True, slots=True, eq=False)
class AdVersion:
    """The text of one ad over a range of days."""

    advertiser_id: str
    creative_id: str
    phrase_ids: Sequence[int]
    first_day: date
    """The ad's first day or, after an edit, the day of the check that saw the edit."""
    last_day: date
    is_current: bool = True
    """False if an edit has since replaced this text."""
    is_edit: bool = False
    """Whether this text replaced an earlier text of the same ad."""
    picture: bytes | None = None
    """Identifies the picture that OCR read the text from. None if the text is exact."""
    quoted_offer_ids: list[int] = field(default_factory=list)
    """The IDs of the ad's offers as news quotes them: "Tents - From $80" for "From $80"."""
    longest_pause: int = 0
    """The longest observed gap in the ad's showings, in days."""

    @property
    def ad(self) -> AdKey:
        """The IDs of advertiser and creative."""
        return self.advertiser_id, self.creative_id


class Sighting(NamedTuple):
    """A phrase in a version of an ad."""

    version: AdVersion
    phrase: Phrase


class PhraseHistory:
    """A domain's sightings by topic, as of `today`, the day of its last check."""

    def __init__(
        self,
        phrases: Mapping[int, Phrase],
        today: date,
        *,
        keys_to_index: Collection[int] | None = None,
        active_ad_counts: Counter[str] | None = None,
        count_ads: Callable[[str, date], int] | None = None,
    ) -> None:
        """Start an empty history, to be filled with `add`.

        The keyword arguments are for a domain of which only some versions are loaded. Only
        `keys_to_index` are then indexed, and the caller supplies the counts of ads, which would be
        too low if they were taken from the loaded versions.
        """
        self.phrases = phrases if isinstance(phrases, dict) else dict(phrases)
        self.today = today
        self.first_day = date.max
        """The first day of any version."""
        self.latest: dict[AdKey, AdVersion] = {}
        """The last version of each ad."""
        self.sightings: defaultdict[int, list[Sighting]] = defaultdict(list)
        """All sightings by index key."""
        self.active_ad_counts = active_ad_counts or Counter[str]()
        """The number of active ads by advertiser ID."""
        self.count_ads = count_ads or self._count_ads
        """Counts the ads that an advertiser, or `ALL_ADVERTISERS`, showed on a day."""

        self._keys_to_index = keys_to_index
        self._must_count_active = active_ad_counts is None
        self._versions: list[AdVersion] = []
        self._latest_by_key: defaultdict[int, dict[str, list[Sighting]]] = defaultdict(dict)
        """The latest `MAX_SIGHTINGS` sightings, by index key and then by advertiser ID."""

    @property
    def topics(self) -> list[int]:
        """The topics that have sightings."""
        return sorted(key for key in self.sightings if key > 0)

    def add(self, version: AdVersion) -> None:
        """Index a version. The versions of one ad must be added oldest first."""
        self.latest[version.ad] = version
        self._versions.append(version)
        self.first_day = min(self.first_day, version.first_day)
        is_active = version.is_current and version.last_day > self.today - ACTIVE_PERIOD
        if self._must_count_active and is_active:
            self.active_ad_counts[version.advertiser_id] += 1

        for key, phrase in index_keys(version, self.phrases):
            if self._keys_to_index is not None and key not in self._keys_to_index:
                continue
            sighting = Sighting(version, phrase)
            self.sightings[key].append(sighting)
            latest = self._latest_by_key[key].setdefault(version.advertiser_id, [])
            insort(latest, sighting, key=_recency)
            del latest[:-MAX_SIGHTINGS]

    def latest_sightings(self, key: int, advertiser_id: str | None = None) -> list[Sighting]:
        """Return the latest sightings under an index key, for one advertiser or for all."""
        by_advertiser = self._latest_by_key.get(key, {})
        if advertiser_id is not None:
            return list(by_advertiser.get(advertiser_id, ()))
        sightings: list[Sighting] = []
        for latest in by_advertiser.values():
            sightings += latest
        return sightings

    def topics_in(self, version: AdVersion | None) -> Mapping[int, Phrase]:
        """Return the first phrase of each topic in a version."""
        if version is None:
            return {}
        return topics_of(version, self.phrases)

    def phrases_in(self, version: AdVersion) -> list[Phrase]:
        """Return the phrases of a version in their order."""
        return [self.phrases[phrase_id] for phrase_id in version.phrase_ids]

    def offers_in(self, version: AdVersion) -> list[Phrase]:
        """Return the offers of a version, each joined with its headline."""
        return [self.phrases[phrase_id] for phrase_id in version.quoted_offer_ids]

    def other_phrases_hash(self, sighting: Sighting) -> int:
        """Return a hash of the ad's other phrases, ignoring their amounts."""
        return offer_keys.other_phrases_hash(sighting.phrase, self.phrases_in(sighting.version))

    def related_offers(self, sightings: Iterable[Sighting]) -> list[Sighting]:
        """Return recent offers that these offers might replace or repeat.

        They have the same words apart from the amount, promise the same benefit (such as 20% off),
        or stand beside the same other phrases.
        """
        keys: set[int] = set()
        for version, offer in sightings:
            keys.update(offer_keys.offer_hashes(offer, self.phrases_in(version)))
            keys.update(offer_keys.benefit_hashes(offer))
            keys.add(offer_keys.former_price_hash(offer))
        related: list[Sighting] = []
        for key in sorted(keys):
            related += self.latest_sightings(key)
        return list(dict.fromkeys(related))

    def offers_for_same_product(self, sighting: Sighting) -> list[Sighting]:
        """For the price in "Tents - From $60", return the offers of recent ads that say "Tents"."""
        offer = sighting.phrase
        offer_sightings = []
        for phrase in self.phrases_in(sighting.version):
            if phrase.text not in offer.own_words:
                continue
            for version, _phrase in self.latest_sightings(phrase.topic, offer.advertiser_id):
                offer_sightings += [Sighting(version, other) for other in self.offers_in(version)]
        return offer_sightings

    def is_amount_confirmed(self, sightings: Sequence[Sighting]) -> bool:
        """Return whether an amount is exact text, or was read from two different pictures.

        Unlike `is_reliably_read`, this also counts other ads with the same amount, if they began or
        ended on the same day.
        """
        if not sightings:
            return False
        if is_reliably_read(sightings):
            return True
        version, offer = sightings[0]
        has_ended = version.last_day < self.today
        witnesses = list(sightings)
        for other in self.latest_sightings(offer.topic, offer.advertiser_id):
            began_together = other.version.first_day == version.first_day
            ended_together = has_ended and other.version.last_day == version.last_day
            if began_together or ended_together:
                witnesses.append(other)
        return is_reliably_read(witnesses)

    def count_showing(self, offer: Phrase, day: date) -> int:
        """Return how many of an advertiser's ads showed an offer on a day."""
        versions = (sighting.version for sighting in self.sightings[offer.topic])
        return _count_shown_on(versions, offer.advertiser_id, day)

    def _count_ads(self, advertiser_id: str, day: date) -> int:
        return _count_shown_on(self._versions, advertiser_id, day)

    def is_running(self, version: AdVersion) -> bool:
        """Return whether an ad still runs with the words of this version."""
        return version.is_current and version.last_day >= self.today - ARCHIVE_LAG


def _recency(sighting: Sighting) -> tuple[date, bool]:
    return sighting.version.last_day, sighting.version.is_current


def _count_shown_on(versions: Iterable[AdVersion], advertiser_id: str, day: date) -> int:
    ads = set()
    for version in versions:
        is_selected = advertiser_id in {ALL_ADVERTISERS, version.advertiser_id}
        if is_selected and version.first_day <= day <= version.last_day:
            ads.add(version.ad)
    return len(ads)


def topics_of(version: AdVersion, phrases: Mapping[int, Phrase]) -> Mapping[int, Phrase]:
    """Map each topic in a version to its first phrase. Offers include their headline."""
    ad_phrases = [phrases[phrase_id] for phrase_id in version.phrase_ids]
    if version.quoted_offer_ids:
        # Swap the plain offers for their copies that are joined with the headline.
        ad_phrases = [phrase for phrase in ad_phrases if not phrase.terms]
        ad_phrases += [phrases[phrase_id] for phrase_id in version.quoted_offer_ids]
    # Go backwards, so that a topic's first phrase overwrites its later ones.
    return {phrase.topic: phrase for phrase in reversed(ad_phrases)}


def index_keys(version: AdVersion, phrases: Mapping[int, Phrase]) -> list[tuple[int, Phrase]]:
    """Return the (key, phrase) pairs that index a version: its topics and its `offer_keys`."""
    ad_phrases = [phrases[phrase_id] for phrase_id in version.phrase_ids]
    offers = [phrases[phrase_id] for phrase_id in version.quoted_offer_ids]

    entries = list(topics_of(version, phrases).items())
    for offer in offers:
        entries += [(key, offer) for key in offer_keys.offer_hashes(offer, ad_phrases)]

    # Each benefit is indexed once, with the last phrase that mentions it.
    phrase_by_benefit = {}
    for phrase in ad_phrases + offers:
        if phrase.terms:
            for key in offer_keys.mentioned_hashes(phrase.text, phrase.terms):
                phrase_by_benefit[key] = phrase
    return entries + list(phrase_by_benefit.items())


def ads_of(sightings: Iterable[Sighting]) -> frozenset[AdKey]:
    """Return the ads in which the sightings are."""
    return frozenset(sighting.version.ad for sighting in sightings)


def is_reliably_read(sightings: Iterable[Sighting]) -> bool:
    """Return whether any sighting is exact text, or OCR read two different pictures."""
    pictures = {sighting.version.picture for sighting in sightings}
    return None in pictures or len(pictures) > 1


def best_phrase(sightings: Sequence[Sighting]) -> Phrase:
    """Pick the phrase to quote, preferring offers, untruncated text, then the most frequent."""
    counts = Counter(sighting.phrase.id for sighting in sightings)
    phrases_by_id = {sighting.phrase.id: sighting.phrase for sighting in sightings}

    def preference(phrase: Phrase) -> tuple[int, ...]:
        return (
            phrase.terms is not None,
            not ends_in_ellipsis(phrase.text),
            counts[phrase.id],
            phrase.is_exact,
            phrase.place is Place.HEADLINE,
            bool(phrase.words),
            -phrase.id,  # The oldest phrase wins a tie.
        )

    return max(phrases_by_id.values(), key=preference)


def first_seen(sightings: Iterable[Sighting]) -> date:
    """Return the earliest day on which any of the sightings was shown."""
    return min(sighting.version.first_day for sighting in sightings)


def last_seen(sightings: Iterable[Sighting]) -> date:
    """Return the latest day on which any of the sightings was shown."""
    return max(sighting.version.last_day for sighting in sightings)
