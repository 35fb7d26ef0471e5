"""The report form's offer search, for pinning or unpinning offers that the table does not show."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from werkzeug.datastructures import MultiDict

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.current_offers import CurrentOffer, find_offers
from ppcfetch.reports.edits import MAX_NAME, key_domain
from ppcfetch.reports.pins import quote_pins
from ppcfetch.reports.user_text import parse_line
from web.http.visitor import services


@dataclass(frozen=True, slots=True)
class _OfferSearch:
    domain: DomainName | None
    found: Sequence[CurrentOffer]
    more: int
    idle_pins: Mapping[str, str]
    """The words of the pinned offers that are not in the table, by their keys."""


def parse_search(form: MultiDict[str, str]) -> str:
    """Return the form's search text. Raises: NotAllowedNow if it is too long."""
    refusal = _("The words to find have {} characters, but at most {} fit.")
    return parse_line(form.get("find", ""), MAX_NAME, refusal)


def search_offers(
    report: CompetitorReport, shop: str, words: str, pins: Collection[str]
) -> _OfferSearch:
    """Search the offers of the domain `shop`, and list the pins that are not in the table."""
    read = services().catalogue.read
    domain = {compared.name: compared for compared in report.compared}.get(shop)
    matches, more = read(find_offers, report.options, domain, words) if domain else ((), 0)
    shown_pins = {offer.pin for entry in report.shops for offer in entry.offers}
    unused = sorted(
        key for key in pins if key not in shown_pins and key_domain(key) in report.names
    )
    quotes = read(quote_pins, unused) if unused else {}
    return _OfferSearch(domain, matches, more, {key: quotes.get(key, "") for key in unused})
