"""Write each domain's main offers at the end of a period as one text, for rows and assistants."""

from collections.abc import Mapping
from datetime import date

from sqlalchemy import Connection

from ppcfetch.ad_volume.known_until import earliest_covering_day
from ppcfetch.formatting import _, day_in_words
from ppcfetch.lists.roles import Roles
from ppcfetch.reports.current_offers import MAIN_OFFERS_PER_BENEFIT, Shop, load_shops
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.reports.overview import compared_domains
from ppcfetch.reports.period import DAY, ReportPeriod


def read_main_offer_texts(
    connection: Connection, roles: Roles, period: ReportPeriod, viewer: int
) -> Mapping[str, str]:
    """Return the main offers of each domain whose offers are known; "" if it makes none."""
    domains = compared_domains(roles)
    selection = OfferSelection(connection, domains, period, viewer, clients=roles.clients)
    rows = selection.most_advertised(domains, MAIN_OFFERS_PER_BENEFIT)
    texts = {}
    for shop in load_shops(selection, domains, rows):
        name, known_until = shop.domain.name, shop.known_until
        if shop.offers:
            texts[name] = _describe_main_offers(shop, period.last)
        elif not shop.is_read or known_until is None or known_until < period.first:
            continue  # We may say that a shop offers nothing only if some of the period was read.
        elif known_until >= earliest_covering_day(period.first, period.last):
            texts[name] = ""
        else:
            texts[name] = _("none found (as of {})").format(day_in_words(known_until, period.last))
    return texts


def _describe_main_offers(shop: Shop, last: date) -> str:
    """Return a text such as "Tents From $60; 20% Off", for a period that ends on `last`."""
    known_on = shop.known_until or shop.checked_on or last
    # Date the offers if they are not known up to the last day of the period, or the day before.
    needs_date = known_on < last - DAY

    phrases, later_phrases = [], []
    for current in shop.main_offers:
        phrase = current.offer.phrase or current.offer.headline
        if current.last_seen:
            phrase += _(" (last seen on {})").format(day_in_words(current.last_seen, last))
        if needs_date and current.since and current.since > known_on:
            began = day_in_words(current.since, last)
            later_phrases.append(phrase + _(" (first seen on {})").format(began))
        else:
            phrases.append(phrase)

    text = "; ".join(dict.fromkeys(phrases))
    if text and needs_date:
        text += _(" (as of {})").format(day_in_words(known_on, last))
    return "; ".join(filter(None, [text, *dict.fromkeys(later_phrases)]))
