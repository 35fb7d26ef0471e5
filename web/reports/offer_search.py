"""The offers that an author can pin or unpin although the report's table does not show them."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from werkzeug.datastructures import MultiDict

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.competitor_report import CompetitorReport
from ppcfetch.reporting.reports.current_offers import CurrentOffer, find_offers
from ppcfetch.reporting.reports.edits import MAX_NAME, domain_in
from ppcfetch.reporting.reports.pins import quote_pins
from ppcfetch.reporting.reports.typed import parse_line
from ppcfetch.words import _
from web.http.visitor import services


@dataclass(frozen=True, slots=True)
class _OfferSearch:
    domain: DomainName | None
    found: Sequence[CurrentOffer]
    more: int
    idle_pins: Mapping[str, str]
    """The words of the pinned offers that are not in the table, by their keys."""


def parse_search(form: MultiDict[str, str]) -> str:
    """Return the words that an offer is to have. Raises: NotAllowedNow."""
    refusal = _("The words to find have {} characters, but at most {} fit.")
    return parse_line(form.get("find", ""), MAX_NAME, refusal)


def search_offers(
    report: CompetitorReport, shop: str, words: str, pins: Collection[str]
) -> _OfferSearch:
    """Return the offers of one of a report's domains that have some words, and the idle pins."""
    read = services().catalogue.read
    domain = next((one for one in report.compared if one.name == shop), None)
    found, more = read(find_offers, report.brief, domain, words) if domain else ((), 0)
    shown = {one.pin for own in report.shops for one in own.offers}
    idle = sorted(key for key in pins if key not in shown and domain_in(key) in report.names)
    quotes = read(quote_pins, idle) if idle else {}
    return _OfferSearch(domain, found, more, {key: quotes.get(key, "") for key in idle})
