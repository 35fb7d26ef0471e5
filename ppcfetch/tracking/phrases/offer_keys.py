"""The keys by which the ads are found that an offer has to be compared with.

The keys are negative numbers, so that they can be stored beside the topics of an ad.
"""

from collections.abc import Sequence
from functools import lru_cache
from zlib import crc32

from ppcfetch.text.languages.loader import named_matches, plain
from ppcfetch.text.prices.amounts import PERCENT, Amount, find_amounts
from ppcfetch.text.prices.terms import AmountRole, OfferKind, Terms, read_terms
from ppcfetch.tracking.phrases.keys import key_of, sale_name, without_amounts
from ppcfetch.tracking.phrases.phrase import Phrase, terms_of


def numbers_of(offer: Phrase, ad: Sequence[Phrase]) -> tuple[int, int, int]:
    """Return the keys of an offer's words, of those with its amount, and of the rest of its ad."""
    return wording_number(offer), variant_number(offer), rest_number(offer, ad)


def wording_number(offer: Phrase) -> int:
    """Return the key that "Tents From $80" shares with "Tents From $60"."""
    return _number("wording", key_of(offer.own_words))


def variant_number(offer: Phrase) -> int:
    """Return a key that "Tents $60" shares neither with "Tents $80" nor with "Boots $60"."""
    return _number("variant", key_of(offer.own_words), offer.topic)


def rest_number(offer: Phrase, ad: Sequence[Phrase]) -> int:
    """Return the key that is equal for ads whose other phrases are equal but for their amounts."""
    rest = (one for one in ad if one.text != offer.text)
    return _number("rest", *sorted(one.own_shape if one.terms else str(one.topic) for one in rest))


def benefit_numbers(offer: Phrase) -> list[int]:
    """Return a key for each amount of an offer, or else one for its perk, trial, bundle or sale."""
    return _benefits(offer.text, terms_of(offer))


def former_price_number(offer: Phrase) -> int:
    """Return the key of the ads that have shown the $80 of "Was $80, Now $60"; 0 without one."""
    former = terms_of(offer).former
    return _amount_number(AmountRole.PRICE, former) if former else 0


@lru_cache(maxsize=50_000)
def mentioned_numbers(text: str, terms: Terms) -> frozenset[int]:
    """Return the keys of all benefits in a phrase: "Spring Sale: 20% Off" also shows the sale."""
    found = _benefits(text, terms)
    if terms.amounts and (beside := read_terms(words := without_amounts(text, terms))):
        found += _benefits(words, beside) if beside.amounts else mentioned_numbers(words, beside)
    if not terms.detail:  # An amount of unknown role may be a discount, unless it is a deposit.
        unknown = terms.of_role(AmountRole.UNKNOWN)
        found += [_amount_number(AmountRole.DISCOUNT, one) for one in unknown]
    if terms.kind is OfferKind.PERK:  # "Free Delivery and Returns" shows both.
        for part in ("perks", "amenities"):
            named = named_matches(terms.language, part, plain(text))
            found += [_number(terms.kind, name) for name, _words in named if name != "other"]
    if terms.kind is OfferKind.TRIAL:
        found += _benefits(text, Terms(OfferKind.TRIAL))
    if terms.kind is OfferKind.SALE or terms.of_role(AmountRole.DISCOUNT):
        found.append(ANY_SALE)
    return frozenset(found)


def _benefits(text: str, terms: Terms) -> list[int]:
    if terms.kind is OfferKind.SALE:
        return [_number(terms.kind, sale_name(text, terms.language))]
    if terms.detail == "half":
        return [_amount_number(AmountRole.DISCOUNT, one) for one in find_amounts("50%")]
    amounts = [_amount_number(one.role, one.amount) for one in terms.amounts]
    return amounts or [_number(terms.kind, terms.detail)]


def _amount_number(role: AmountRole, amount: Amount) -> int:
    """Other words for the same price may leave out its currency, or not show its role."""
    role = AmountRole.PRICE if role is AmountRole.UNKNOWN else role
    return _number(role, amount.value.normalize(), amount.unit == PERCENT)


def _number(*parts: object) -> int:
    return -1 - crc32(" ".join(map(str, parts)).encode()) // 2


ANY_SALE = _number(OfferKind.SALE, "")
"""The key of a sale without a name, which every sale and every discount mentions."""
