"""Summarise a launch of ads for the news: a few distinct examples, and the text most ads share."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import combinations

from ppcfetch.ad_copy.splitting import split_ad
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import group_into_cards
from ppcfetch.formatting import sanitise_text

_MAX_EXAMPLES = 3
_MIN_WORD_LENGTH = 3
_MIN_WORDS, _MAX_WORDS = 2, 20
"""An excerpt has at least `_MIN_WORDS` words, all among its phrase's first `_MAX_WORDS`."""


def distinct_ads(ads: Sequence[StoredAd]) -> Sequence[StoredAd]:
    """Return up to three ads whose words or pictures differ, the most common first."""
    groups = group_into_cards(ad for ad in ads if ad.content.picture or ad.content.wording)
    largest_first = sorted(groups, key=lambda group: -len(group.ads))
    return [group.representative for group in largest_first[:_MAX_EXAMPLES]]


def shared_words(ads: Sequence[StoredAd], brand: str, fraction: float) -> str:
    """Return the longest run of words that over half of a launch's ads have, or "".

    `ads` is a sample from one advertiser, who has this `fraction` of the launch's ads. Headlines
    are preferred to descriptions, and the brand's name alone does not count. An ellipsis marks an
    excerpt: "Winter Sale: Sofas" and "Winter Sale: Beds" share "Winter Sale…".
    """
    ad_texts = [ad.content.words for ad in ads]
    headlines = Counter((text.headline, None) for text in ad_texts)
    descriptions = Counter((None, text.description) for text in ad_texts)
    brand_words = brand.casefold().split()
    for ads_by_text in (headlines, descriptions):
        counts = Counter[str]()  # How many ads have each run of words.
        for (headline, description), ad_count in ads_by_text.items():
            phrases = split_ad(headline, description, (), is_exact=True)
            runs = {run for phrase in phrases for run in _excerpts(phrase.text, brand_words)}
            counts.update(dict.fromkeys(runs, ad_count))
        shared = [run for run, n in counts.items() if n > 1 and fraction * n > len(ads) / 2]
        if shared:
            return sanitise_text(max(shared, key=lambda run: (len(run.split()), counts[run], run)))
    return ""


def _excerpts(phrase: str, brand_words: Sequence[str]) -> Iterator[str]:
    """Yield a phrase, and each excerpt with two non-brand words of three or more characters."""
    words = phrase.split()
    is_non_brand = [word.casefold().strip(".,:®™") not in brand_words for word in words]
    if any(is_non_brand):
        yield phrase
    is_significant = [
        non_brand and len(word) >= _MIN_WORD_LENGTH
        for word, non_brand in zip(words, is_non_brand, strict=True)
    ]
    for start, end in combinations(range(min(len(words), _MAX_WORDS) + 1), 2):
        if end - start < len(words) and sum(is_significant[start:end]) >= _MIN_WORDS:
            excerpt = " ".join(words[start:end]).rstrip(",:;")
            if start > 0:
                excerpt = "…" + excerpt
            if end < len(words):
                excerpt += "…"
            yield excerpt
