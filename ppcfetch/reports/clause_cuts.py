"""Remove withdrawn claims from the stored HTML of a shared report, for `corrections`.

In a page with `data-clauses`, each clause lists its dependencies, such as `event:12`, in
`data-rests-on`. Our own sentences are never parsed, so they can be reworded or translated. The
markup is stored data (see `stored_page`), and may only be extended:

- An element with `data-shared` stays until we have withdrawn all its events.
- The class `quotation` marks text that a correction can quote.
- The first remaining item of a `series` loses its `joint`, the comma or "and" before it.
"""

from collections.abc import Mapping, Sequence

from lxml.html import HtmlElement

from ppcfetch.reports.claims import ReportedClaim
from ppcfetch.reports.repeats import contains_phrase, cut_repeated_phrase
from ppcfetch.reports.stored_page import dependent_elements, element_dependencies

_LEADING_SEPARATORS_XPATH = ".//*[@class='series']/*[1]/*[@class='joint']"
_ROW_QUOTATIONS_XPATH = "ancestor-or-self::li[1]//*[@class='quotation']"


def has_clauses(body: HtmlElement) -> bool:
    """Return whether a page's clauses list their dependencies. If not, use `page_cuts`."""
    return body.find(".//*[@data-clauses]") is not None


def cut_clauses(body: HtmlElement, claims: Mapping[str, ReportedClaim]) -> None:
    """Remove the elements that depend on withdrawn claims. `claims` is keyed by dependency."""
    withdrawn = {dependency for dependency, claim in claims.items() if claim.withdrawn_on}
    for part in body.findall(".//*[@data-rests-on]"):
        dependencies = claims.keys() & element_dependencies(part)
        if not dependencies & withdrawn:
            continue
        # A `data-shared` element stays until all its claims are withdrawn.
        if dependencies <= withdrawn or "data-shared" not in part.attrib:
            part.drop_tree()
    for separator in body.xpath(_LEADING_SEPARATORS_XPATH):
        separator.drop_tree()
    for dependency in withdrawn:
        for part in dependent_elements(body, claims[dependency].domain):
            cut_repeated_phrase(part, claims[dependency], claims)


def find_quotation_in_clauses(parts: Sequence[HtmlElement], phrase: str) -> str:
    """Return the shortest quotation among a claim's elements, or in their row with `phrase`."""
    quotations = [part for part in parts if part.get("class") == "quotation"]
    if not quotations:
        for part in parts:
            for quote in part.xpath(_ROW_QUOTATIONS_XPATH):
                if contains_phrase(quote.text_content(), phrase):
                    quotations.append(quote)
    return str(min((quote.text_content() for quote in quotations), key=len, default=""))
