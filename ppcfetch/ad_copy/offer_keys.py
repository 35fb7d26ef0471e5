"""Hash an offer in several ways, to find the older ads that it should be compared with.

For a new ad with "Tents $60", the rules look up the ads with tents at any price (`wording_hash`),
with tents at $60 (`exact_offer_hash`), and with $60 for anything (`benefit_hashes`). A *benefit* is
one thing that an offer promises: an amount, a trial, a bundle, a sale, or a perk such as free
delivery.

`PhraseHistory` indexes ads by these hashes and by *topic* (the positive ID of equivalent phrases).
The hashes are negative, so that both fit in one index and one database column.
"""

from collections.abc import Sequence
from functools import lru_cache
from zlib import crc32

from ppcfetch.ad_copy.keys import ocr_key, sale_name, without_amounts
from ppcfetch.ad_copy.phrase import Phrase, terms_of
from ppcfetch.text.languages.loader import lower_unaccented, named_matches
from ppcfetch.text.prices.amounts import PERCENT, Amount, find_amounts
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, Terms, read_terms


def offer_hashes(offer: Phrase, ad: Sequence[Phrase]) -> tuple[int, int, int]:
    """Return the hashes of an offer's wording, its wording and amount, and the rest of its ad."""
    return wording_hash(offer), exact_offer_hash(offer), other_phrases_hash(offer, ad)


def wording_hash(offer: Phrase) -> int:
    """Return the hash that "Tents From $80" shares with "Tents From $60"."""
    return _hash_key("wording", ocr_key(offer.own_words))


def exact_offer_hash(offer: Phrase) -> int:
    """Return a hash that "Tents $60" shares neither with "Tents $80" nor with "Boots $60"."""
    return _hash_key("variant", ocr_key(offer.own_words), offer.topic)


def other_phrases_hash(offer: Phrase, ad: Sequence[Phrase]) -> int:
    """Return the hash that is equal for ads whose other phrases differ only in their amounts."""
    parts = []
    for phrase in ad:
        if phrase.text == offer.text:
            continue
        if phrase.terms:
            parts.append(phrase.own_shape)  # The text without amounts and deadlines.
        else:
            parts.append(str(phrase.topic))
    return _hash_key("rest", *sorted(parts))


def benefit_hashes(offer: Phrase) -> list[int]:
    """Return a hash for each amount of an offer, or else one for its other benefit."""
    return _hash_terms(offer.text, terms_of(offer))


def former_price_hash(offer: Phrase) -> int:
    """Return the hash of the $80 in "Was $80, Now $60", or 0, which finds nothing."""
    former = terms_of(offer).former
    if not former:
        return 0
    return _hash_amount(AmountRole.PRICE, former)


@lru_cache(maxsize=50_000)
def mentioned_hashes(text: str, terms: Terms) -> frozenset[int]:
    """Return the hashes of all benefits in a phrase, including those that its terms leave out.

    The terms of "Spring Sale: 20% Off" are only the discount, but the ad shows the sale too.
    """
    hashes = _hash_terms(text, terms)
    if terms.amounts:
        hashes += _hash_benefits_beside_amounts(text, terms)

    # An amount of unknown role may be a discount, unless `detail` says that it is a deposit, say.
    if not terms.detail:
        for amount in terms.of_role(AmountRole.UNKNOWN):
            hashes.append(_hash_amount(AmountRole.DISCOUNT, amount))

    # "Free Delivery and Returns" shows two perks.
    if terms.kind is OfferKind.PERK:
        for list_name in ("perks", "amenities"):
            for perk, _words in named_matches(terms.language, list_name, lower_unaccented(text)):
                if perk != "other":
                    hashes.append(_hash_key(terms.kind, perk))

    # A "30-Day Free Trial" is also a plain "Free Trial", and any discount is also a plain "Sale".
    if terms.kind is OfferKind.TRIAL:
        hashes += _hash_terms(text, Terms(OfferKind.TRIAL))
    if terms.kind is OfferKind.SALE or terms.of_role(AmountRole.DISCOUNT):
        hashes.append(ANY_SALE)
    return frozenset(hashes)


def _hash_benefits_beside_amounts(text: str, terms: Terms) -> list[int]:
    """Parse a phrase again without its amounts, which take precedence over a sale or a perk."""
    remaining_text = without_amounts(text, terms)
    remaining_terms = read_terms(remaining_text)
    if not remaining_terms:
        return []
    if remaining_terms.amounts:
        return _hash_terms(remaining_text, remaining_terms)  # Do not parse a third time.
    return list(mentioned_hashes(remaining_text, remaining_terms))


def _hash_terms(text: str, terms: Terms) -> list[int]:
    if terms.kind is OfferKind.SALE:
        return [_hash_key(terms.kind, sale_name(text, terms.language))]
    if terms.detail == "half":
        # "Half Price" is the same benefit as "50% Off".
        return [_hash_amount(AmountRole.DISCOUNT, amount) for amount in find_amounts("50%")]
    if terms.amounts:
        return [_hash_amount(term.role, term.amount) for term in terms.amounts]
    # `detail` is the name of a perk, the days of a trial, or the numbers of a bundle.
    return [_hash_key(terms.kind, terms.detail)]


def _hash_amount(role: AmountRole, amount: Amount) -> int:
    """Hash an amount without its currency, and an unknown role as a price.

    Another wording of the same price may omit the currency, or not show that it is a price.
    """
    if role is AmountRole.UNKNOWN:
        role = AmountRole.PRICE
    return _hash_key(role, amount.value.normalize(), amount.unit == PERCENT)


def _hash_key(*parts: object) -> int:
    # Map the checksum to the negative half of PostgreSQL's `integer`.
    return -1 - crc32(" ".join(map(str, parts)).encode()) // 2


ANY_SALE = _hash_key(OfferKind.SALE, "")
"""The hash of a sale without a name, which every sale and every discount mentions."""
