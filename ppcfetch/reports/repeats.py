"""Remove the ads and offers that repeat a withdrawn phrase from a stored report's HTML.

If we withdraw a misread price, say, `clause_cuts` and `page_cuts` must not leave it in an example.
"""

import re
from collections.abc import Mapping

from lxml.html import HtmlElement

from ppcfetch.ad_copy.copy_changes import ENDING_KINDS
from ppcfetch.reports.claims import ReportedClaim
from ppcfetch.reports.stored_page import element_dependencies

EXAMPLES_XPATH = "(.//ul[@class='ads' or @class='newest'] | .//td/ul)/li[@data-rests-on]"


def contains_phrase(words: str, phrase: str) -> bool:
    """Return whether a text contains a phrase. "From £5" is not in "From £50" or "From £5.99"."""
    pattern = rf"(?<![\da-z]){re.escape(phrase.removesuffix('…').strip())}(?![a-z]|[.,]?\d)"
    return bool(phrase and re.search(pattern, " ".join(words.split()), re.IGNORECASE))


def cut_repeated_phrase(
    part: HtmlElement, claim: ReportedClaim, claims: Mapping[str, ReportedClaim]
) -> None:
    """Remove the ads and offers that repeat a withdrawn claim, unless they show another claim."""
    if claim.kind in ENDING_KINDS or claim.is_backdated:
        return
    for entry in part.xpath(EXAMPLES_XPATH):
        words = " ".join(entry.xpath(".//text() | .//@alt"))
        entry_claims = [
            claims[dependency] for dependency in element_dependencies(entry) & claims.keys()
        ]
        shows_other_claim = (
            any(other.phrase for other in entry_claims) and claim not in entry_claims
        )
        if contains_phrase(words, claim.phrase) and not shows_other_claim:
            entry.drop_tree()
