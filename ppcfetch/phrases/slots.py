"""Find phrases that differ in one slot, such as "Watch <a show> Online" or "Brand - <a town>"."""

import re
from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping

from ppcfetch.folding import fold
from ppcfetch.phrases.history import History, Sighting
from ppcfetch.phrases.keys import words_of
from ppcfetch.phrases.moves import MANY
from ppcfetch.phrases.splitting import Place

_MODEL = re.compile(r"[A-Z]-?\d|\d[A-Z]")
_SLOT = 4
"""The most words in a slot."""
_FRAME = 2
"""The fewest words around a slot."""


def find_families(history: History) -> Mapping[int, int]:
    """Map each of three or more such phrases to the topic of the first, to give them one row."""
    members: defaultdict[Hashable, list[int]] = defaultdict(list)
    for topic in history.topics:
        if (sightings := history.sample(topic)) and not sightings[0].phrase.terms:
            for frame in set(_frames(history, sightings)):
                members[frame].append(topic)
    families: dict[int, int] = {}
    for topics in sorted(members.values(), key=lambda own: (-len(own), own[0])):
        if len(topics) >= MANY:
            families |= {topic: families.get(topic, topics[0]) for topic in topics}
    return families


def _frames(history: History, sightings: list[Sighting]) -> Iterator[Hashable]:
    phrase = sightings[0].phrase
    words = tuple(words_of(phrase.text))
    # A slot may hold a model, such as "Kite X-5", but no number that stands alone.
    numbers = fold(" ".join(one for one in phrase.text.split() if not _MODEL.search(one))).split()
    is_number = [not word.isalpha() and word in numbers for word in fold(phrase.text).split()]
    for length in range(1, min(_SLOT, len(words) - _FRAME, (len(words) + 1) // 2) + 1):
        for start in range(len(words) - length + 1):
            if not any(is_number[start : start + length]):
                yield phrase.place, words[:start], words[start + length :]
    if phrase.place is Place.HEADLINE and len(words) < _SLOT:
        before = {_topic_before(history, one) for one in sightings}
        if len(before) == 1 and None not in before:
            yield before.pop()


def _topic_before(history: History, sighting: Sighting) -> int | None:
    """Return the topic of the short phrase, such as a brand, that stands before another."""
    ids = list(sighting.version.phrase_ids)
    place = ids.index(sighting.phrase.id)
    before = history.phrases[ids[place - 1]]
    return before.topic if place and len(before.text.split()) < _SLOT else None
