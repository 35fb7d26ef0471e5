"""Locate a brand alert's words in an ad's text, so that the site can highlight them.

Positions are found by calling `matching` on substrings, so highlights always agree with the alert.
"""

import re
import unicodedata
from bisect import bisect_left
from collections.abc import Iterator, Sequence

from ppcfetch.brand_alerts.matching import domain_has_word, has_brand_word
from ppcfetch.domains.targets import domain_in

_HOSTNAME_PATTERN = re.compile(r"[\w-]+(?:\.[\w-]+)+")
_UNSPACED_SCRIPTS = ("THAI", "LAO", "MYANMAR", "KHMER", "CJK", "HIRAGANA", "KATAKANA", "HANGUL")


def find_brand(text: str, words: Sequence[str]) -> Iterator[tuple[str, bool]]:
    """Split a text into (part, is_brand) pairs: "Buy Oak" gives ("Buy ", False), ("Oak", True).

    A domain that contains a brand word is one part.
    """
    spans = [
        span for word in words if has_brand_word(text, word) for span in _word_spans(text, word)
    ]
    for hostname in _HOSTNAME_PATTERN.finditer(text):
        domain = domain_in(hostname[0])
        if domain and any(domain_has_word(domain, word) for word in words):
            spans.append(hostname.span())
    offset = 0
    for start, end in sorted(spans, key=lambda span: (span[0], -span[1])):
        if start > offset:
            yield text[offset:start], False
        if end > offset:
            yield text[max(start, offset) : end], True
            offset = end
    if text[offset:]:
        yield text[offset:], False


def _word_spans(text: str, word: str) -> Iterator[tuple[int, int]]:
    """Yield (start, end) of each shortest run of whole words that matches a brand word."""
    edges = [index for index in range(len(text) + 1) if _is_word_boundary(text, index)]
    while edges and has_brand_word(text[edges[0] :], word):
        start, end = _first_span(text, word, edges)
        yield start, end
        edges = [edge for edge in edges if edge >= end]


def _first_span(text: str, word: str, edges: Sequence[int]) -> tuple[int, int]:
    """Bisect the word boundaries `edges` for the first match's end, and then for its start."""
    # Bisecting for 1 finds the first edge whose key is True. The match ends where the shortest
    # matching prefix ends, and starts one edge before trimming from the left would lose it.
    end = edges[bisect_left(edges, 1, key=lambda edge: has_brand_word(text[edges[0] : edge], word))]
    after = bisect_left(edges, 1, key=lambda edge: not has_brand_word(text[edge:end], word))
    return edges[after - 1], end


def _is_word_boundary(text: str, index: int) -> bool:
    if index in {0, len(text)}:
        return True
    before, after = text[index - 1], text[index]
    is_combining = unicodedata.category(after)[0] == "M"
    return not is_combining and not (_is_word_character(before) and _is_word_character(after))


def _is_word_character(char: str) -> bool:
    is_letter = unicodedata.category(char)[0] in "LMN"
    return is_letter and not unicodedata.name(char, "").startswith(_UNSPACED_SCRIPTS)
