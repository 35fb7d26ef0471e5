"""Cut withdrawn claims out of a stored page whose clauses name their own grounds.

Nothing here reads our own sentences, so those can be reworded or translated. `stored_page`
describes the attributes and classes.
"""

from collections.abc import Mapping, Sequence

from lxml.html import HtmlElement

from ppcfetch.reporting.reports.repeats import cut_repeated_phrase, says
from ppcfetch.reporting.reports.stored_page import grounds_of_part, parts_resting_on
from ppcfetch.reporting.reports.withdrawals import ToldClaim

_OPENING_JOINTS = ".//*[@class='series']/*[1]/*[@class='joint']"
_QUOTATIONS_OF_ROW = "ancestor-or-self::li[1]//*[@class='quotation']"


def has_clauses(body: HtmlElement) -> bool:
    """Return whether a page's clauses name their grounds, as they do from 0.11.0 on."""
    return body.find(".//*[@data-clauses]") is not None


def cut_clauses(body: HtmlElement, claims: Mapping[str, ToldClaim]) -> None:
    """Remove the withdrawn ones of some claims, given by ground, from the body of a page."""
    withdrawn = {ground for ground, claim in claims.items() if claim.withdrawn_on}
    for part in body.findall(".//*[@data-rests-on]"):
        own = claims.keys() & grounds_of_part(part)
        if own & withdrawn and (own <= withdrawn or "data-shared" not in part.attrib):
            part.drop_tree()
    for joint in body.xpath(_OPENING_JOINTS):
        joint.drop_tree()
    for ground in withdrawn:
        for part in parts_resting_on(body, claims[ground].domain):
            cut_repeated_phrase(part, claims[ground], claims)


def find_quotation_in(parts: Sequence[HtmlElement], phrase: str) -> str:
    """Return the quotation among the parts of a claim, or else one in its row with its phrase."""
    own = [part for part in parts if part.get("class") == "quotation"]
    beside = (found for part in parts for found in part.xpath(_QUOTATIONS_OF_ROW))
    quotations = own or [found for found in beside if says(found.text_content(), phrase)]
    return str(min((found.text_content() for found in quotations), key=len, default=""))
