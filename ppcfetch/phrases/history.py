"""Which ads have shown which phrases, and when."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from typing import NamedTuple

from ppcfetch.days import ACTIVE
from ppcfetch.phrases.phrasebook import Phrase
from ppcfetch.phrases.splitting import Place, is_cut

LAG = timedelta(days=3)
"""The archive may list a running ad as last shown this long ago."""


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

    def __init__(self, phrases: Mapping[int, Phrase], today: date) -> None:
        self.phrases, self.today = phrases, today
        self.sightings: defaultdict[int, list[Sighting]] = defaultdict(list)
        self.latest: dict[tuple[str, str], Version] = {}
        """The last version of each ad."""
        self.active = Counter[str]()
        """The active ads of each advertiser."""

    def add(self, version: Version) -> None:
        """Note a version. Those of one ad must come in their order."""
        self.latest[version.ad] = version
        if version.is_current and version.last_day > self.today - ACTIVE:
            self.active[version.advertiser_id] += 1
        for topic, phrase in self.topics_in(version).items():
            self.sightings[topic].append(Sighting(version, phrase))

    def topics_in(self, version: Version | None) -> Mapping[int, Phrase]:
        """Return the first phrase of each topic in a version."""
        phrases = [self.phrases[one] for one in version.phrase_ids] if version else []
        return {one.topic: one for one in reversed(phrases)}

    def is_running(self, version: Version) -> bool:
        """Return whether an ad still runs with the words of this version."""
        return version.is_current and version.last_day >= self.today - LAG

    def is_gone(self, topic: int, advertiser_id: str, since: date) -> bool:
        """Return whether an advertiser no longer shows a topic, or paused it after a day."""
        own = [one for one, _ in self.sightings[topic] if one.advertiser_id == advertiser_id]
        if since < self.today - LAG and not any(
            one.first_day <= since < one.last_day for one in own
        ):
            return True
        return not any(map(self.is_running, own))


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
