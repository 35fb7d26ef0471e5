"""Find the two amounts for a sentence such as "Oak cut a price from $80 to $60 a month"."""

from dataclasses import replace

from ppcfetch.formatting import _, sanitise_text
from ppcfetch.news.event import DetailedRow
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferTerm, changed_terms

_BILLING_PERIODS = {"week": _("{} a week"), "month": _("{} a month"), "year": _("{} a year")}


def changed_amounts(row: DetailedRow) -> dict[str, str]:
    """Return the old and the new amount as `was` and `now`; nothing if no amount has changed."""
    # `phrases` has the new phrase and then the old one. Their `terms` are the parsed offers.
    offers = [phrase.terms for phrase in row.phrases if phrase.terms]
    if not offers:
        return {}
    new_offer = offers[0]
    if len(offers) > 1:
        old_offer = offers[1]
    elif row.phrases[0].says_was and new_offer.former:
        # An ad that says "$60, was $80" supplies its own old price.
        old_offer = replace(new_offer, amounts=(OfferTerm(AmountRole.PRICE, new_offer.former),))
    else:
        return {}

    changes = changed_terms(old_offer, new_offer)
    if not changes:
        return {}
    old_term, new_term = changes[0]
    old_amount = sanitise_text(old_term.amount.written)
    new_amount = sanitise_text(new_term.amount.written)
    if old_term.role is AmountRole.DISCOUNT:
        if old_offer.is_up_to:
            old_amount = _("up to {}").format(old_amount)
        if new_offer.is_up_to:
            new_amount = _("up to {}").format(new_amount)
    elif new_offer.detail in _BILLING_PERIODS and len(new_offer.of_role(AmountRole.PRICE)) == 1:
        new_amount = _BILLING_PERIODS[new_offer.detail].format(new_amount)
    return {"was": old_amount, "now": new_amount}
