"""Give an offer enough of its ad to be understood when news quotes it.

"From $60" alone tells a user nothing. Its *quotation* adds the ad's whole headline: "Tents - From
$60 - Oakly". An offer may also get a *label*, one more phrase that says what it is for, as "Adults"
does in "Adults. £20.". A quotation is a copy of the offer's `Phrase`, with the context in `name`.
"""

from collections.abc import Sequence
from dataclasses import replace

from ppcfetch.ad_copy.phrase import (
    NO_ID,
    QUOTE_JOINER,
    Phrase,
    has_long_description,
    terms_of,
    unparsed_phrase,
)
from ppcfetch.ad_copy.splitting import Piece, Place
from ppcfetch.text.prices.roles import AmountRole

_MAX_WORDS_OF_SHORT_OFFER = 4


def quotations_in(ad: Sequence[Phrase]) -> list[Phrase]:
    """Return an ad's offers with their context. A sale is omitted if the ad has a discount."""
    headline = _whole_headline(ad)
    has_discount = any(phrase.terms and phrase.terms.of_role(AmountRole.DISCOUNT) for phrase in ad)
    quotations = []
    for position, offer in enumerate(ad):
        if not offer.terms or (offer.is_sale and has_discount):
            continue
        context = headline
        if label := _find_label(ad, position):
            context = _with_context(headline, label)
        quotations.append(_with_context(context, offer))
    return quotations


def _whole_headline(ad: Sequence[Phrase]) -> Phrase | None:
    parts = [phrase for phrase in ad if phrase.place is Place.HEADLINE]
    if not parts:
        return None
    if len(parts) == 1:
        return parts[0]
    text = QUOTE_JOINER.join(part.text for part in parts)
    is_exact = all(part.is_exact for part in parts)
    return unparsed_phrase(ad[0].advertiser_id, Piece(text, Place.HEADLINE, is_exact))


def _find_label(ad: Sequence[Phrase], position: int) -> Phrase | None:
    """Return the phrase that says what the offer at `position` is for, if it needs one."""
    offer = ad[position]
    if position > 0 and ad[position - 1].place is offer.place and offer.needs_previous_phrase:
        return ad[position - 1]
    if not _says_too_little(offer, ad):
        return None

    # Take the first sentence that names something and is no offer, unless it follows the offer.
    for phrase in ad:
        if phrase.place is not Place.DESCRIPTION:
            continue
        if phrase is offer:
            break
        if phrase.words and not phrase.terms:
            return phrase
    return None


def _says_too_little(offer: Phrase, ad: Sequence[Phrase]) -> bool:
    """Return whether an offer, such as "Only £89", may be unclear even beside its headline."""
    if offer.place is Place.HEADLINE:
        is_whole_headline = sum(phrase.place is Place.HEADLINE for phrase in ad) == 1
        is_bare_price = offer.is_bare and bool(terms_of(offer).of_role(AmountRole.PRICE))
        return is_whole_headline and (is_bare_price or has_long_description(ad))
    if offer.place is Place.DESCRIPTION:
        is_short = offer.is_offer and len(offer.words) <= _MAX_WORDS_OF_SHORT_OFFER
        return offer.is_bare or (is_short and has_long_description(ad))
    return False


def _with_context(context: Phrase | None, phrase: Phrase) -> Phrase:
    if context is None or context is phrase:
        return phrase
    return replace(phrase, id=NO_ID, context=context, is_exact=phrase.is_exact and context.is_exact)
