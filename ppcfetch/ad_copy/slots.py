"""Group ad phrases that follow one template, so that they are reported in one news row.

In "Watch <a show> Online", the varying words are the *slot* and the fixed words the *frame*.
"""

import re
from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping

from ppcfetch.ad_copy.copy_changes import MIN_GROUP_SIZE
from ppcfetch.ad_copy.history import PhraseHistory
from ppcfetch.ad_copy.keys import ocr_word_keys
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.text.folding import fold_text

_MODEL_PATTERN = re.compile(r"[A-Z]-?\d|\d[A-Z]")
_MAX_SLOT_WORDS = 4
_MIN_FRAME_WORDS = 2


def find_families(history: PhraseHistory) -> Mapping[int, int]:
    """Map the ID (`topic`) of each non-offer phrase to that of the first with the same frame.

    A frame needs three or more phrases. A phrase that fits several joins the largest group.
    """
    members: defaultdict[Hashable, list[int]] = defaultdict(list)
    for topic in history.topics:
        sightings = history.latest_sightings(topic)
        if sightings and not sightings[0].phrase.terms:
            for frame in set(_frames(sightings[0].phrase)):
                members[frame].append(topic)
    families: dict[int, int] = {}
    for topics in sorted(members.values(), key=lambda group: (-len(group), group[0])):
        if len(topics) >= MIN_GROUP_SIZE:
            families |= {topic: families.get(topic, topics[0]) for topic in topics}
    return families


def _frames(phrase: Phrase) -> Iterator[Hashable]:
    """Yield (ad field, words before, words after) for every possible slot in a phrase."""
    words = tuple(ocr_word_keys(phrase.text))
    # A slot may hold a model, such as "Kite X-5", but no number that stands alone.
    without_models = [word for word in phrase.text.split() if not _MODEL_PATTERN.search(word)]
    numbers = fold_text(" ".join(without_models)).split()
    is_number = [not word.isalpha() and word in numbers for word in fold_text(phrase.text).split()]
    # A slot has at most four words and half the phrase (rounded up), and leaves two fixed words.
    max_length = min(_MAX_SLOT_WORDS, len(words) - _MIN_FRAME_WORDS, (len(words) + 1) // 2)
    for length in range(1, max_length + 1):
        for start in range(len(words) - length + 1):
            if not any(is_number[start : start + length]):
                yield phrase.place, words[:start], words[start + length :]
