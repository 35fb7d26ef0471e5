"""Which ads have shown which phrases, and when.

A *version* is what one ad said for some days, and a *sighting* is one phrase in a version. A
*topic* is the number that phrases with the same meaning share, such as "Only $80" and "Tents $80".
"""

from bisect import insort
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import NamedTuple

from ppcfetch.days import ACTIVE
from ppcfetch.days import LAG as LAG  # noqa: PLC0414 - released here
from ppcfetch.tracking.phrases import offer_keys
from ppcfetch.tracking.phrases.phrase import Phrase
from ppcfetch.tracking.phrases.splitting import Place, is_cut

SAMPLE = 16
"""The rules look at so many versions of an advertiser's ads with one topic: those seen last."""
COUNTED = 4 * SAMPLE
"""An offer whose share of the ads doubles is noticed if it was in fewer ads than this before."""


@dataclass(frozen=True, slots=True, eq=False)
class Version:
    """The words that one preview of an ad showed."""

    advertiser_id: str
    creative_id: str
    phrase_ids: Sequence[int]
    first_day: date
    """The ad's first day or, after an edit, the day of the check that saw the edit."""
    last_day: date
    is_current: bool = True
    is_edit: bool = False
    picture: bytes | None = None
    """Identifies the picture that the words were read from. None for exact words."""
    named_ids: list[int] = field(default_factory=list)
    """Its offers as they are quoted, with the whole headline."""
    longest_pause: int = 0
    """The most days for which checks have seen its ad pause."""

    @property
    def ad(self) -> tuple[str, str]:
        """The IDs of advertiser and creative."""
        return self.advertiser_id, self.creative_id


class Sighting(NamedTuple):
    """A phrase in a version of an ad."""

    version: Version
    phrase: Phrase


class History:
    """The sightings of each topic of a domain, as of the day of its last check."""

    def __init__(
        self,
        phrases: Mapping[int, Phrase],
        today: date,
        *,
        topics: Collection[int] | None = None,
        active: Counter[str] | None = None,
        count_ads: Callable[[str, date], int] | None = None,
    ) -> None:
        """With `topics`, other topics are ignored, and the caller must supply the counts of ads."""
        self.count_ads = count_ads or self._count_ads
        """Counts the ads that an advertiser showed on a day; with an empty ID, those of all."""
        self._versions: list[Version] = []
        self.phrases = phrases if isinstance(phrases, dict) else dict(phrases)
        self.today, self._topics = today, topics
        self.sightings: defaultdict[int, list[Sighting]] = defaultdict(list)
        self.latest: dict[tuple[str, str], Version] = {}
        """The last version of each ad."""
        self.active, self._is_counting = active or Counter[str](), active is None
        """The active ads of each advertiser."""
        self.first_day = date.max
        """The first day of any version."""
        self._samples: defaultdict[int, dict[str, list[Sighting]]] = defaultdict(dict)

    @property
    def topics(self) -> list[int]:
        """The topics that have sightings."""
        return sorted(key for key in self.sightings if key > 0)

    def add(self, version: Version) -> None:
        """Note a version. Those of one ad must come in their order."""
        self.latest[version.ad] = version
        self._versions.append(version)
        self.first_day = min(self.first_day, version.first_day)
        if self._is_counting and version.is_current and version.last_day > self.today - ACTIVE:
            self.active[version.advertiser_id] += 1
        for topic, phrase in keys_of(version, self.phrases):
            if self._topics is None or topic in self._topics:
                self.sightings[topic].append(sighting := Sighting(version, phrase))
                sample = self._samples[topic].setdefault(version.advertiser_id, [])
                insort(sample, sighting, key=lambda one: (one[0].last_day, one[0].is_current))
                del sample[:-SAMPLE]

    def sample(self, topic: int, advertiser_id: str | None = None) -> list[Sighting]:
        """Return the latest sightings of a topic, by one advertiser or by each."""
        samples = self._samples.get(topic, {})
        if advertiser_id is not None:
            return list(samples.get(advertiser_id, ()))
        return [one for own in samples.values() for one in own]

    def topics_in(self, version: Version | None) -> Mapping[int, Phrase]:
        """Return the first phrase of each topic in a version."""
        return topics_of(version, self.phrases) if version else {}

    def phrases_in(self, version: Version) -> list[Phrase]:
        """Return the phrases of a version in their order."""
        return [self.phrases[one] for one in version.phrase_ids]

    def offers_in(self, version: Version) -> list[Phrase]:
        """Return the offers of a version, as they are quoted."""
        return [self.phrases[one] for one in version.named_ids]

    def rest_of(self, sighting: Sighting) -> int:
        """Return a number that is equal for ads which say the same apart from this offer."""
        return offer_keys.rest_number(sighting.phrase, self.phrases_in(sighting.version))

    def related(self, shown: Iterable[Sighting]) -> list[Sighting]:
        """Return the latest offers that share their words, an amount or the rest of their ad."""
        keys = set[int]()
        for version, offer in shown:
            keys.update(offer_keys.numbers_of(offer, self.phrases_in(version)))
            keys.update(offer_keys.benefit_numbers(offer), [offer_keys.former_price_number(offer)])
        return [*dict.fromkeys(one for key in sorted(keys) for one in self.sample(key))]

    def beside_same_phrases(self, sighting: Sighting) -> list[Sighting]:
        """For the price in "Tents - From $60", return the offers of all ads that say "Tents"."""
        version, offer = sighting
        quoted = (one for one in self.phrases_in(version) if one.text in offer.own_words)
        ads = (ad for one in quoted for ad, _ in self.sample(one.topic, offer.advertiser_id))
        return [Sighting(ad, one) for ad in ads for one in self.offers_in(ad)]

    def is_confirmed(self, shown: Sequence[Sighting]) -> bool:
        """Return whether an amount is exact, or in two pictures that began or ended together."""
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
        return self._count(
            (one for one, _ in self.sightings[offer.topic]), offer.advertiser_id, day
        )

    def _count_ads(self, advertiser_id: str, day: date) -> int:
        return self._count(self._versions, advertiser_id, day)

    def _count(self, versions: Iterable[Version], advertiser_id: str, day: date) -> int:
        own = (one for one in versions if advertiser_id in {"", one.advertiser_id})
        return len({one.ad for one in own if one.first_day <= day <= one.last_day})

    def is_running(self, version: Version) -> bool:
        """Return whether an ad still runs with the words of this version."""
        return version.is_current and version.last_day >= self.today - LAG

    def is_gone(self, topic: int, advertiser_id: str, since: date) -> bool:
        """Return whether no ad of an advertiser runs with a topic that it had on a day."""
        own = (one for one, _ in self.sample(topic, advertiser_id) if one.first_day <= since)
        return not any(map(self.is_running, own))


def topics_of(version: Version, phrases: Mapping[int, Phrase]) -> Mapping[int, Phrase]:
    """Return the first phrase of each topic in a version. An offer comes as it is quoted."""
    offers = [phrases[one] for one in version.named_ids]
    shown = [phrases[one] for one in version.phrase_ids if not (offers and phrases[one].terms)]
    return {one.topic: one for one in reversed(shown + offers)}


def keys_of(version: Version, phrases: Mapping[int, Phrase]) -> list[tuple[int, Phrase]]:
    """Return the numbers under which a version is indexed: its topics and its `offer_keys`."""
    ad, offers = ([phrases[one] for one in own] for own in (version.phrase_ids, version.named_ids))
    keys = [(key, one) for one in offers for key in offer_keys.numbers_of(one, ad)]
    mentioned = {
        key: one
        for one in (*ad, *offers)
        if one.terms
        for key in offer_keys.mentioned_numbers(one.text, one.terms)
    }
    return [*topics_of(version, phrases).items(), *keys, *mentioned.items()]


def is_certain(sightings: Iterable[Sighting]) -> bool:
    """Return whether words are exact, or were read in two different pictures."""
    pictures = {one.version.picture for one in sightings}
    return None in pictures or len(pictures) > 1


def best_phrase(sightings: Sequence[Sighting]) -> Phrase:
    """Return the phrase to quote: a whole one, as most ads show it, best in a headline."""
    counts = Counter(one.phrase.id for one in sightings)
    return max(
        {one.phrase.id: one.phrase for one in sightings}.values(),
        key=lambda one: (
            one.terms is not None,
            not is_cut(one.text),
            counts[one.id],
            one.is_exact,
            one.place is Place.HEADLINE,
            bool(one.words),
            -one.id,
        ),
    )


def first_seen(sightings: Iterable[Sighting]) -> date:
    """Return the first day of some sightings."""
    return min(one.version.first_day for one in sightings)


def last_seen(sightings: Iterable[Sighting]) -> date:
    """Return the last day of some sightings."""
    return max(one.version.last_day for one in sightings)
