"""The offers that the rules have seen so far, by their search keys."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import islice

from ppcfetch.phrases.history import SAMPLE, History, Sighting
from ppcfetch.phrases.phrase import Phrase, comparison_keys, terms_key


class FiledOffers:
    """Finds the few offers that are worth comparing with a new one."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._filed: defaultdict[str, dict[int, Phrase]] = defaultdict(dict)

    def file(self, phrases: Iterable[Phrase]) -> None:
        """Make offers known. Under each search key, the latest comes last."""
        for phrase in phrases:
            for key in comparison_keys(phrase):
                self._filed[key].pop(phrase.topic, None)
                self._filed[key][phrase.topic] = phrase

    def latest(self, key: str) -> Iterator[Phrase]:
        """Return the latest offers with a search key."""
        return islice(reversed(self._filed.get(key, {}).values()), SAMPLE)

    def siblings(self, phrase: Phrase) -> list[Sighting]:
        """Return the advertiser's sightings of other offers with the same terms."""
        payer = phrase.advertiser_id
        topics = {one.topic for one in self.latest(f"{payer} {terms_key(phrase.terms)}")}
        shown = (self._history.sample(one, payer) for one in sorted(topics - {phrase.topic}))
        return [one for own in shown for one in own if one.phrase.terms]
