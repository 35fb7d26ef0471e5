"""What a launch shows of its ads: a few that differ, and the words that most of them share."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import combinations

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import fold_ads
from ppcfetch.tracking.phrases.splitting import split_ad
from ppcfetch.words import plain

_EXAMPLES = 3
_FEWEST_WORDS, _MOST_WORDS = 2, 20
"""Of a part of a phrase, and of a phrase whose parts are compared."""


def distinct_ads(ads: Sequence[StoredAd]) -> Sequence[StoredAd]:
    """Return up to three ads whose words or pictures differ, the most common first."""
    visible = fold_ads(one for one in ads if one.content.picture or one.content.wording)
    return [same.face for same in sorted(visible, key=lambda same: -len(same.ads))[:_EXAMPLES]]


def shared_words(ads: Sequence[StoredAd], brand: str, share: float) -> str:
    """Return the longest words in a row that more than half of a launch's ads have, or nothing.

    `ads` are a sample of one account, which has this `share` of the launch.
    Headlines come before descriptions, and the brand's own name says nothing. A part of a phrase
    is marked as such: "Winter Sale: Sofas" and "Winter Sale: Beds" share "Winter Sale…".
    """
    said = [one.content.words for one in ads]
    headlines = [split_ad(one.headline, None, (), is_exact=True) for one in said]
    descriptions = [split_ad(None, one.description, (), is_exact=True) for one in said]
    name = brand.casefold().split()
    for texts in (headlines, descriptions):
        counts = Counter(
            run for own in texts for run in {run for one in own for run in _runs(one.text, name)}
        )
        repeated = (run for run, count in counts.items() if count > 1)
        if shared := [run for run in repeated if 2 * share * counts[run] > len(ads)]:
            return plain(max(shared, key=lambda run: (len(run.split()), counts[run], run)))
    return ""


def _runs(phrase: str, name: Sequence[str]) -> Iterator[str]:
    """Yield a phrase, and each of its parts that has two longer words beside the brand's name."""
    words = phrase.split()
    is_own = [word.casefold().strip(".,:®™") not in name for word in words]
    if any(is_own):
        yield phrase
    is_telling = [
        own and len(word) > _FEWEST_WORDS for word, own in zip(words, is_own, strict=True)
    ]
    for start, end in combinations(range(min(len(words), _MOST_WORDS) + 1), 2):
        if end - start < len(words) and sum(is_telling[start:end]) >= _FEWEST_WORDS:
            part = " ".join(words[start:end]).rstrip(",:;")
            yield "…" * (start > 0) + part + "…" * (end < len(words))
