"""Show where a text has brand words. Only `matching` decides what counts, so both agree."""

import re
import unicodedata
from bisect import bisect_left
from collections.abc import Iterator, Sequence

from ppcfetch.domains.targets import domain_in
from ppcfetch.tracking.brands.matching import is_named, says

_ADDRESS = re.compile(r"[\w-]+(?:\.[\w-]+)+")
_UNSPACED_SCRIPTS = ("THAI", "LAO", "MYANMAR", "KHMER", "CJK", "HIRAGANA", "KATAKANA", "HANGUL")


def find_brand(text: str, words: Sequence[str]) -> Iterator[tuple[str, bool]]:
    """Yield the parts of a text, each with whether it is a brand word or a domain with one."""
    spans = [span for word in words if says(text, word) for span in _spans(text, word)]
    for address in _ADDRESS.finditer(text):
        domain = domain_in(address[0])
        if domain and any(is_named(domain, word) for word in words):
            spans.append(address.span())
    done = 0
    for start, end in sorted(spans, key=lambda span: (span[0], -span[1])):
        if start > done:
            yield text[done:start], False
        if end > done:
            yield text[max(start, done) : end], True
            done = end
    if text[done:]:
        yield text[done:], False


def _spans(text: str, word: str) -> Iterator[tuple[int, int]]:
    """Yield the shortest runs of whole words that say a brand word."""
    edges = [place for place in range(len(text) + 1) if _is_edge(text, place)]
    while edges and says(text[edges[0] :], word):
        start, end = _first_span(text, word, edges)
        yield start, end
        edges = [edge for edge in edges if edge >= end]


def _first_span(text: str, word: str, edges: Sequence[int]) -> tuple[int, int]:
    end = edges[bisect_left(edges, 1, key=lambda edge: says(text[edges[0] : edge], word))]
    after = bisect_left(edges, 1, key=lambda edge: not says(text[edge:end], word))
    return edges[after - 1], end


def _is_edge(text: str, place: int) -> bool:
    if place in {0, len(text)}:
        return True
    before, after = text[place - 1], text[place]
    is_attached = unicodedata.category(after)[0] == "M"
    return not is_attached and not (_is_in_word(before) and _is_in_word(after))


def _is_in_word(letter: str) -> bool:
    is_letter = unicodedata.category(letter)[0] in "LMN"
    return is_letter and not unicodedata.name(letter, "").startswith(_UNSPACED_SCRIPTS)
