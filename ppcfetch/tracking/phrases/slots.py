"""Find phrases that differ in one slot, such as "Watch <a show> Online"."""

import re
from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping

from ppcfetch.text.folding import fold
from ppcfetch.tracking.phrases.history import History
from ppcfetch.tracking.phrases.keys import words_of
from ppcfetch.tracking.phrases.moves import MANY
from ppcfetch.tracking.phrases.phrase import Phrase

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
            for frame in set(_frames(sightings[0].phrase)):
                members[frame].append(topic)
    families: dict[int, int] = {}
    for topics in sorted(members.values(), key=lambda own: (-len(own), own[0])):
        if len(topics) >= MANY:
            families |= {topic: families.get(topic, topics[0]) for topic in topics}
    return families


def _frames(phrase: Phrase) -> Iterator[Hashable]:
    words = tuple(words_of(phrase.text))
    # A slot may hold a model, such as "Kite X-5", but no number that stands alone.
    numbers = fold(" ".join(one for one in phrase.text.split() if not _MODEL.search(one))).split()
    is_number = [not word.isalpha() and word in numbers for word in fold(phrase.text).split()]
    for length in range(1, min(_SLOT, len(words) - _FRAME, (len(words) + 1) // 2) + 1):
        for start in range(len(words) - length + 1):
            if not any(is_number[start : start + length]):
                yield phrase.place, words[:start], words[start + length :]
