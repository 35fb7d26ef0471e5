"""An in-memory index of which ads showed which phrases and when, for detecting changed offers.

A *version* is one ad's text over a range of days, so an edit adds a version. A *sighting* is one
phrase (headline part, sentence or title) in a version. A *topic* is the ID shared by phrases with
the same meaning or amounts, such as "Only $80" and "Tents $80".

Sightings are indexed by topic, and by the negative hash keys of `offer_keys`.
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
    is_edit: bool = False
    picture: bytes | None = None
    """Identifies the picture that OCR read the text from. None if the text is exact."""
    named_ids: list[int] = field(default_factory=list)
    """The phrase IDs of the ad's offers as quoted in news, that is with the whole headline."""
    longest_pause: int = 0
    """The longest observed gap in the ad's showings, in days."""

    @property
    def ad(self) -> tuple[str, str]:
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
        topics: Collection[int] | None = None,
        active: Counter[str] | None = None,
        count_ads: Callable[[str, date], int] | None = None,
    ) -> None:
        """Index only `topics` if given; the caller must then supply `active` and `count_ads`."""
        self.count_ads = count_ads or self._count_ads
        """Counts the ads that an advertiser showed on a day; with an empty ID, those of all."""
        self._versions: list[AdVersion] = []
        self.phrases = phrases if isinstance(phrases, dict) else dict(phrases)
        self.today, self._topics = today, topics
        self.sightings: defaultdict[int, list[Sighting]] = defaultdict(list)
        self.latest: dict[tuple[str, str], AdVersion] = {}
        """The last version of each ad."""
        self.active, self._counts_active = active or Counter[str](), active is None
        """The number of active ads by advertiser ID."""
        self.first_day = date.max
        """The first day of any version."""
        self._samples: defaultdict[int, dict[str, list[Sighting]]] = defaultdict(dict)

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
        if self._counts_active and is_active:
            self.active[version.advertiser_id] += 1
        for topic, phrase in index_keys(version, self.phrases):
            if self._topics is None or topic in self._topics:
                sighting = Sighting(version, phrase)
                self.sightings[topic].append(sighting)
                sample = self._samples[topic].setdefault(version.advertiser_id, [])
                insort(sample, sighting, key=lambda seen: (seen[0].last_day, seen[0].is_current))
                del sample[:-MAX_SIGHTINGS]

    def sample(self, topic: int, advertiser_id: str | None = None) -> list[Sighting]:
        """Return the latest sightings of a topic, for one advertiser or for all."""
        samples = self._samples.get(topic, {})
        if advertiser_id is not None:
            return list(samples.get(advertiser_id, ()))
        return [sighting for sample in samples.values() for sighting in sample]

    def topics_in(self, version: AdVersion | None) -> Mapping[int, Phrase]:
        """Return the first phrase of each topic in a version."""
        return topics_of(version, self.phrases) if version else {}

    def phrases_in(self, version: AdVersion) -> list[Phrase]:
        """Return the phrases of a version in their order."""
        return [self.phrases[phrase_id] for phrase_id in version.phrase_ids]

    def offers_in(self, version: AdVersion) -> list[Phrase]:
        """Return the offers of a version, each joined with its headline."""
        return [self.phrases[phrase_id] for phrase_id in version.named_ids]

    def rest_of_ad(self, sighting: Sighting) -> int:
        """Return a hash of the ad's other phrases, ignoring their amounts."""
        return offer_keys.rest_of_ad_hash(sighting.phrase, self.phrases_in(sighting.version))

    def related(self, shown: Iterable[Sighting]) -> list[Sighting]:
        """Return recent offers that share a wording, a benefit or the other phrases of an ad."""
        keys = set[int]()
        for version, offer in shown:
            keys.update(offer_keys.offer_hashes(offer, self.phrases_in(version)))
            keys.update(offer_keys.benefit_hashes(offer), [offer_keys.former_price_hash(offer)])
        return [*dict.fromkeys(sighting for key in sorted(keys) for sighting in self.sample(key))]

    def beside_same_phrases(self, sighting: Sighting) -> list[Sighting]:
        """For the price in "Tents - From $60", return the offers of all ads that say "Tents"."""
        version, offer = sighting
        quoted = (phrase for phrase in self.phrases_in(version) if phrase.text in offer.own_words)
        ads = (ad for phrase in quoted for ad, _ in self.sample(phrase.topic, offer.advertiser_id))
        return [Sighting(ad, phrase) for ad in ads for phrase in self.offers_in(ad)]

    def is_confirmed(self, shown: Sequence[Sighting]) -> bool:
        """Return whether an amount is exact text, or was read from two different pictures.

        Besides `shown`, ads count that have the same amount and began or ended on the same day.
        """
        together = (
            other
            for version, offer in shown[:1]
            for other in self.sample(offer.topic, offer.advertiser_id)
            if other.version.first_day == version.first_day
            or other.version.last_day == version.last_day < self.today
        )
        return is_certain(shown) or is_certain([*shown, *together])

    def count_showing(self, offer: Phrase, day: date) -> int:
        """Return how many of an advertiser's ads showed an offer on a day."""
        return self._count_shown_on(
            (ad for ad, _ in self.sightings[offer.topic]), offer.advertiser_id, day
        )

    def _count_ads(self, advertiser_id: str, day: date) -> int:
        return self._count_shown_on(self._versions, advertiser_id, day)

    def _count_shown_on(self, versions: Iterable[AdVersion], advertiser_id: str, day: date) -> int:
        selected = (version for version in versions if advertiser_id in {"", version.advertiser_id})
        return len(
            {version.ad for version in selected if version.first_day <= day <= version.last_day}
        )

    def is_running(self, version: AdVersion) -> bool:
        """Return whether an ad still runs with the words of this version."""
        return version.is_current and version.last_day >= self.today - ARCHIVE_LAG


def topics_of(version: AdVersion, phrases: Mapping[int, Phrase]) -> Mapping[int, Phrase]:
    """Map each topic in a version to its first phrase. Offers include their headline."""
    offers = [phrases[key] for key in version.named_ids]
    others = [phrases[key] for key in version.phrase_ids if not (offers and phrases[key].terms)]
    return {phrase.topic: phrase for phrase in reversed(others + offers)}


def index_keys(version: AdVersion, phrases: Mapping[int, Phrase]) -> list[tuple[int, Phrase]]:
    """Return the (key, phrase) pairs that index a version: its topics and its `offer_keys`."""
    ad = [phrases[key] for key in version.phrase_ids]
    offers = [phrases[key] for key in version.named_ids]
    keys = [(key, offer) for offer in offers for key in offer_keys.offer_hashes(offer, ad)]
    mentioned = {
        key: phrase
        for phrase in (*ad, *offers)
        if phrase.terms
        for key in offer_keys.mentioned_hashes(phrase.text, phrase.terms)
    }
    return [*topics_of(version, phrases).items(), *keys, *mentioned.items()]


def is_certain(sightings: Iterable[Sighting]) -> bool:
    """Return whether any sighting is exact text, or OCR read two different pictures."""
    pictures = {sighting.version.picture for sighting in sightings}
    return None in pictures or len(pictures) > 1


def best_phrase(sightings: Sequence[Sighting]) -> Phrase:
    """Pick the phrase to quote, preferring offers, untruncated text, then the most frequent."""
    counts = Counter(sighting.phrase.id for sighting in sightings)
    return max(
        {sighting.phrase.id: sighting.phrase for sighting in sightings}.values(),
        key=lambda phrase: (
            phrase.terms is not None,
            not ends_in_ellipsis(phrase.text),
            counts[phrase.id],
            phrase.is_exact,
            phrase.place is Place.HEADLINE,
            bool(phrase.words),
            -phrase.id,
        ),
    )


def first_seen(sightings: Iterable[Sighting]) -> date:
    """Return the earliest day on which any of the sightings was shown."""
    return min(sighting.version.first_day for sighting in sightings)


def last_seen(sightings: Iterable[Sighting]) -> date:
    """Return the latest day on which any of the sightings was shown."""
    return max(sighting.version.last_day for sighting in sightings)
