"""Hash keys for finding the ads that an offer should be compared with.

`PhraseHistory` indexes ads by these keys and by *topic* (the positive ID of equivalent phrases).
The keys are negative, so that both fit in one index and one database column.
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
    """Return an offer's keys for: its wording, its wording and amount, the rest of its ad."""
    return wording_hash(offer), variant_hash(offer), rest_of_ad_hash(offer, ad)


def wording_hash(offer: Phrase) -> int:
    """Return the key that "Tents From $80" shares with "Tents From $60"."""
    return _hash_key("wording", ocr_key(offer.own_words))


def variant_hash(offer: Phrase) -> int:
    """Return a key that "Tents $60" shares neither with "Tents $80" nor with "Boots $60"."""
    return _hash_key("variant", ocr_key(offer.own_words), offer.topic)


def rest_of_ad_hash(offer: Phrase, ad: Sequence[Phrase]) -> int:
    """Return the key that is equal for ads whose other phrases differ only in their amounts."""
    others = (part for part in ad if part.text != offer.text)
    return _hash_key(
        "rest", *sorted(part.own_shape if part.terms else str(part.topic) for part in others)
    )


def benefit_hashes(offer: Phrase) -> list[int]:
    """Return a key for each amount of an offer, or else one for its perk, trial, bundle or sale."""
    return _keys_of_terms(offer.text, terms_of(offer))


def former_price_hash(offer: Phrase) -> int:
    """Return the key of the ads that have shown the $80 of "Was $80, Now $60"; 0 without one."""
    former = terms_of(offer).former
    return _amount_key(AmountRole.PRICE, former) if former else 0


@lru_cache(maxsize=50_000)
def mentioned_hashes(text: str, terms: Terms) -> frozenset[int]:
    """Return the keys of all benefits in a phrase: "Spring Sale: 20% Off" also shows the sale."""
    keys = _keys_of_terms(text, terms)
    # Amounts take precedence in parsing, so parse again without them to find a sale or a perk.
    if terms.amounts:
        words = without_amounts(text, terms)
        if extra := read_terms(words):
            keys += (
                _keys_of_terms(words, extra) if extra.amounts else mentioned_hashes(words, extra)
            )
    if not terms.detail:  # An amount of unknown role may be a discount, unless it is a deposit.
        unknown = terms.of_role(AmountRole.UNKNOWN)
        keys += [_amount_key(AmountRole.DISCOUNT, amount) for amount in unknown]
    if terms.kind is OfferKind.PERK:  # "Free Delivery and Returns" shows both.
        for part in ("perks", "amenities"):
            matches = named_matches(terms.language, part, lower_unaccented(text))
            keys += [_hash_key(terms.kind, name) for name, _words in matches if name != "other"]
    if terms.kind is OfferKind.TRIAL:
        keys += _keys_of_terms(text, Terms(OfferKind.TRIAL))
    if terms.kind is OfferKind.SALE or terms.of_role(AmountRole.DISCOUNT):
        keys.append(ANY_SALE)
    return frozenset(keys)


def _keys_of_terms(text: str, terms: Terms) -> list[int]:
    if terms.kind is OfferKind.SALE:
        return [_hash_key(terms.kind, sale_name(text, terms.language))]
    if terms.detail == "half":
        return [_amount_key(AmountRole.DISCOUNT, amount) for amount in find_amounts("50%")]
    amounts = [_amount_key(term.role, term.amount) for term in terms.amounts]
    return amounts or [_hash_key(terms.kind, terms.detail)]


def _amount_key(role: AmountRole, amount: Amount) -> int:
    """Hash an amount without its currency, and an unknown role as a price.

    Another wording of the same price may omit the currency, or not show that it is a price.
    """
    role = AmountRole.PRICE if role is AmountRole.UNKNOWN else role
    return _hash_key(role, amount.value.normalize(), amount.unit == PERCENT)


def _hash_key(*parts: object) -> int:
    # Map the checksum to the negative half of PostgreSQL's `integer`.
    return -1 - crc32(" ".join(map(str, parts)).encode()) // 2


ANY_SALE = _hash_key(OfferKind.SALE, "")
"""The key of a sale without a name, which every sale and every discount mentions."""
