"""Remove the ads and offers that repeat a withdrawn phrase from a stored report's HTML.

If we withdraw a misread price, say, `clause_cuts` and `page_cuts` must not leave it in an example.
"""

import re
from collections.abc import Mapping

from lxml.html import HtmlElement

from ppcfetch.reporting.reports.stored_page import grounds_of_part
from ppcfetch.reporting.reports.withdrawals import ToldClaim
from ppcfetch.tracking.phrases.moves import ENDINGS

ADS_AND_OFFERS = "(.//ul[@class='ads' or @class='newest'] | .//td/ul)/li[@data-rests-on]"


def says(words: str, phrase: str) -> bool:
    """Return whether a text contains a phrase. "From £5" is not in "From £50" or "From £5.99"."""
    pattern = rf"(?<![\da-z]){re.escape(phrase.removesuffix('…').strip())}(?![a-z]|[.,]?\d)"
    return bool(phrase and re.search(pattern, " ".join(words.split()), re.IGNORECASE))


def cut_repeated_phrase(
    part: HtmlElement, claim: ToldClaim, claims: Mapping[str, ToldClaim]
) -> None:
    """Remove the ads and offers that repeat a withdrawn claim, unless they show another claim."""
    if claim.kind in ENDINGS or claim.is_backdated:
        return
    for entry in part.xpath(ADS_AND_OFFERS):
        words = " ".join(entry.xpath(".//text() | .//@alt"))
        entry_claims = [claims[ground] for ground in grounds_of_part(entry) & claims.keys()]
        shows_other_claim = (
            any(other.phrase for other in entry_claims) and claim not in entry_claims
        )
        if says(words, claim.phrase) and not shows_other_claim:
            entry.drop_tree()
