"""Find the offers that a new offer may replace: those of the same advertiser and subject."""

from collections import defaultdict
from datetime import date, timedelta
from typing import NamedTuple

from ppcfetch.days import ACTIVE
from ppcfetch.phrases.filed_offers import FiledOffers
from ppcfetch.phrases.findings import Findings
from ppcfetch.phrases.history import (
    SAMPLE,
    History,
    Sighting,
    Version,
    best_phrase,
    is_certain,
    last_seen,
)
from ppcfetch.phrases.misreadings import Misreadings
from ppcfetch.phrases.naming import Names
from ppcfetch.phrases.phrase import comparison_keys
from ppcfetch.phrases.subjects import has_same_subject, is_only_offer, names_old_price

_DAY = timedelta(days=1)


class Pair(NamedTuple):
    """The sightings of a new offer and of an old offer that have the same subject."""

    new: list[Sighting]
    old: list[Sighting]


class Pairing:
    """Pairs a new offer with those of the last 30 days."""

    def __init__(self, history: History, found: Findings, filed: FiledOffers, names: Names) -> None:
        self._history, self._found, self._filed, self._names = history, found, filed, names
        self._misreadings = Misreadings(history, found, filed)

    def replaced_by(self, day: date, shown: list[Sighting], replaced: set[Version]) -> list[Pair]:
        """Return the offers that a new offer may replace, the likeliest first."""
        history, payer = self._history, best_phrase(shown).advertiser_id
        new = [one for one in shown if one.phrase.terms and one.phrase.advertiser_id == payer]
        new = new[:SAMPLE]
        candidates = self._candidates(day, new, replaced)
        found = []
        for own in candidates.values():
            same = [
                (ours, theirs)
                for ours in new
                if not self._names.stands_apart(ours, own)
                for theirs in own
                if has_same_subject(history, self._names, ours, theirs)
            ]
            if same:
                found.append(Pair(*([*dict.fromkeys(side)] for side in zip(*same, strict=True))))
        if not found and self._names.is_bare(new[0].phrase):
            bare = [own for own in candidates.values() if self._names.is_bare(own[0].phrase)]
            every = [one for own in bare for one in own]
            found = [Pair(new, own) for own in bare if is_only_offer(self._names, new, own, every)]

        def likelihood(pair: Pair) -> tuple[object, ...]:
            topic, is_sure = pair.old[0].phrase.topic, is_certain(pair.old)
            is_named = names_old_price(best_phrase(pair.new), best_phrase(pair.old))
            is_in_place = any(one.version in replaced for one in pair.old)
            began = self._found.began[topic].day if topic in self._found.began else date.min
            first = max(began, min(one.version.first_day for one in pair.old))
            last = min(last_seen(pair.old), day - _DAY)
            in_place = is_in_place and is_sure, is_in_place
            # Of two readings that were edited together, the likelier is quoted.
            reading = began, self._misreadings.support(pair.old[0].phrase, new[0].phrase)
            return is_named, in_place, last, is_sure, () if is_sure else reading, first, topic

        return sorted(found, key=likelihood, reverse=True)

    def _candidates(
        self, day: date, new: list[Sighting], replaced: set[Version]
    ) -> dict[int, list[Sighting]]:
        """Return the advertiser's recent offers that have anything in common with a new offer."""
        history, payer = self._history, new[0].phrase.advertiser_id
        keys = {key for one in new for key in comparison_keys(one.phrase)}
        topics = {one.topic for key in keys for one in self._filed.latest(key)}
        for name in {one.phrase.name for one in new if one.phrase.name}:
            ads = (one.version for one in history.sample(name.topic, payer))
            topics.update(topic for version in ads for topic in history.topics_in(version))
        edited: defaultdict[int, list[Sighting]] = defaultdict(list)
        for version in sorted(replaced, key=lambda one: one.ad)[:SAMPLE]:
            for topic, phrase in history.topics_in(version).items():
                edited[topic].append(Sighting(version, phrase))
        found = {}
        for topic in sorted(topics.union(edited) - {new[0].phrase.topic}):
            recent = (
                one
                for one in history.sample(topic, payer)
                if one.version.first_day < day and day - ACTIVE <= one.version.last_day
            )
            own = [one for one in dict.fromkeys([*edited[topic], *recent]) if one.phrase.terms]
            if own and own[0].phrase.advertiser_id == payer:
                found[topic] = own
        # Of two readings of one amount, only the likelier can be replaced.
        support = {
            topic: self._misreadings.support(own[0].phrase, new[0].phrase)
            for topic, own in found.items()
            if self._found.is_suspect(topic)
        }
        for topic, own_support in support.items():
            other = self._found.began[topic].move.old_topic or 0
            is_likelier = other in found and own_support > self._misreadings.support(
                found[other][0].phrase, new[0].phrase
            )
            found.pop(other if is_likelier else topic, None)
        return found
