"""Which ads have shown which phrases, and when."""

from bisect import insort
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import NamedTuple

from ppcfetch.days import ACTIVE
from ppcfetch.days import LAG as LAG  # noqa: PLC0414 - released here
from ppcfetch.phrases.phrase import Phrase
from ppcfetch.phrases.splitting import Place, is_cut

SAMPLE = 16
"""The rules look at so many versions of an advertiser's ads with one topic: those seen last."""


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
    """The phrases that its bare offers make with their names. They stand for those offers."""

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
    ) -> None:
        """A part of a history has the sightings of some `topics`, and is given the `active` ads."""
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

    def add(self, version: Version) -> None:
        """Note a version. Those of one ad must come in their order."""
        self.latest[version.ad] = version
        self.first_day = min(self.first_day, version.first_day)
        if self._is_counting and version.is_current and version.last_day > self.today - ACTIVE:
            self.active[version.advertiser_id] += 1
        for topic, phrase in self.topics_in(version).items():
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

    def is_running(self, version: Version) -> bool:
        """Return whether an ad still runs with the words of this version."""
        return version.is_current and version.last_day >= self.today - LAG

    def is_gone(self, topic: int, advertiser_id: str, since: date) -> bool:
        """Return whether an advertiser no longer shows a topic, or paused it after a day."""
        own = [one for one, _ in self.sample(topic, advertiser_id)]
        has_paused = len(own) < SAMPLE and not any(
            one.first_day <= since < one.last_day for one in own
        )
        return (has_paused and since < self.today - LAG) or not any(map(self.is_running, own))


def topics_of(version: Version, phrases: Mapping[int, Phrase]) -> Mapping[int, Phrase]:
    """Return the first phrase of each topic in a version. A bare offer comes with its name."""
    named = [phrases[one] for one in version.named_ids]
    bare = {one.text for one in named}
    shown = [phrase for one in version.phrase_ids if (phrase := phrases[one]).text not in bare]
    return {one.topic: one for one in reversed(shown + named)}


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
            bool(one.subject),
            -one.id,
        ),
    )


def last_seen(sightings: Iterable[Sighting]) -> date:
    """Return the last day of some sightings."""
    return max(one.version.last_day for one in sightings)
