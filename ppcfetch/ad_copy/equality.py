"""Test whether two offers, or two whole ads, are identical except for one amount.

`evidence_levels` uses this to tell a price change from another product's price. Every word, symbol
and date counts, but case does not. If either text came from OCR, look-alike letters are equal too.

A *bare* amount, like "From $80", names no product.
"""

import re
from functools import lru_cache
from itertools import pairwise

from ppcfetch.ad_copy.changes import can_replace
from ppcfetch.ad_copy.history import PhraseHistory, Sighting
from ppcfetch.ad_copy.keys import ocr_key, within_one_edit, without_amounts
from ppcfetch.ad_copy.phrase import QUOTE_JOINER, Phrase, terms_of
from ppcfetch.ad_copy.splitting import ends_in_ellipsis
from ppcfetch.days import ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.text.languages.loader import ENGLISH, lower_unaccented, vocab_pattern
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import changed_terms

_SYMBOL_PATTERN = re.compile(r"\d+|[^\w\s.,:;!'’®™–—-]")
_NUMBER_PATTERN = re.compile(r"(?<![^\W\d]{2})\d+(?![^\W\d]{2})|\d\d+|\+")
"""Matches numbers and "+", but not a misread letter such as the 0 in "Fr0m"."""


def are_equal_ads(history: PhraseHistory, new: Sighting, old: Sighting) -> bool:
    """Return whether two whole ads differ only in one amount and in the order of their phrases."""
    if len(new.version.phrase_ids) != len(old.version.phrase_ids):
        return False
    if not _differ_in_one_amount(new.phrase, old.phrase):
        return False
    new_ad, old_ad = (history.phrases_in(sighting.version) for sighting in (new, old))
    is_price = bool(terms_of(new.phrase).of_role(AmountRole.PRICE))
    if is_price and not any(phrase.words for phrase in new_ad):
        return False  # Only the ad's image shows which product the price is for.
    # Truncation may have removed the model or town that distinguishes the ads.
    quoted_parts = [new.phrase.text, *new.phrase.headline.split(QUOTE_JOINER)]
    if any(map(ends_in_ellipsis, quoted_parts)):
        return False
    if _may_be_reversed_route(new.phrase, new_ad, old_ad):
        return False
    # Ignore the order, unless it assigns prices to products: "Sofas - £399 - Beds - £199".
    place = new.phrase.place
    bare_amounts = {phrase.topic for phrase in new_ad if phrase.is_bare and phrase.place is place}
    if len(bare_amounts) <= 1:
        new_ad, old_ad = sorted(new_ad, key=_sort_key), sorted(old_ad, key=_sort_key)
    is_exact = new.version.picture is None and old.version.picture is None
    # Other phrases may repeat the offer's change of amount, but must not differ in anything else.
    offer_change = _changed_values(new.phrase, old.phrase)
    return all(
        _is_same_text(_masked_text(new_phrase), _masked_text(old_phrase), is_exact=is_exact)
        and (
            new_phrase.text == old_phrase.text
            or _changed_values(new_phrase, old_phrase) <= offer_change
        )
        for new_phrase, old_phrase in zip(new_ad, old_ad, strict=True)
    )


def _may_be_reversed_route(offer: Phrase, new_ad: list[Phrase], old_ad: list[Phrase]) -> bool:
    """Return whether two ads are like "London - Paris - From £49" and "Paris - London - £79"."""
    swapped = {(second.topic, first.topic) for first, second in pairwise(old_ad)}
    has_swapped_names = any(
        (first.topic, second.topic) in swapped and _is_short_name(first) and _is_short_name(second)
        for first, second in pairwise(new_ad)
    )
    journeys = (
        vocab_pattern(ENGLISH, "journeys").search(lower_unaccented(phrase.text))
        for phrase in new_ad
    )
    return has_swapped_names and (offer.is_bare or any(journeys))


def _is_short_name(phrase: Phrase) -> bool:
    return bool(phrase.words) and not phrase.terms and phrase.text.count(" ") <= 1


def are_comparable(history: PhraseHistory, new: Sighting, old: Sighting) -> bool:
    """Return whether two ads' offers are similar enough to quote side by side.

    Google recombines headlines, so "Tents - From $80 - Oakly" may be followed by "Free Returns -
    Tents - From $60". A bare amount is taken to belong to the phrases never shown without it.
    """
    if new.phrase.topic == old.phrase.topic or new.phrase.advertiser_id != old.phrase.advertiser_id:
        return False
    if _differ_in_one_amount(new.phrase, old.phrase) or _is_was_price_for(new.phrase, old.phrase):
        return True
    # Differently worded offers need a bare amount, and an old ad that stopped just before the new.
    day = new.version.first_day
    is_followed = day - ARCHIVE_LAG <= old.version.last_day < day
    if not (is_followed and (old.phrase.is_bare or new.phrase.is_bare)):
        return False
    if not can_replace(terms_of(old.phrase), terms_of(new.phrase)):
        return False
    # The new offer must name the old product. `own_words` includes a bare amount's headline.
    product_words = set(old.phrase.words)
    for phrase in history.phrases_in(old.version):
        if not phrase.terms and phrase.text in old.phrase.own_words.split(QUOTE_JOINER):
            ads = (ad for ad, _ in history.sample(phrase.topic, phrase.advertiser_id))
            recent_ads = (ad for ad in ads if ad.first_day < day <= ad.last_day + RECENT_PERIOD)
            if all(old.phrase.topic in history.topics_in(ad) for ad in recent_ads):
                product_words |= phrase.words
    return bool(product_words) and product_words <= new.phrase.subject


@lru_cache(maxsize=1_000)
def _differ_in_one_amount(new: Phrase, old: Phrase) -> bool:
    """Return whether two offers have the same wording, and differ in exactly one amount."""
    is_comparable = is_same_wording(new, old) and can_replace(terms_of(old), terms_of(new))
    return is_comparable and len(_changed_values(new, old)) == 1


def is_same_wording(first: Phrase, second: Phrase) -> bool:
    """Return whether two offers are equal except for their amounts and one misread letter."""
    return _is_nearly_same_text(
        first.own_words, second.own_words, is_exact=first.is_exact and second.is_exact
    )


def names_old_price(new: Phrase, old: Phrase) -> bool:
    """Return whether a new "Tents: Was $80, Now $60" names the price of an old "Tents Only $80"."""
    former = terms_of(new).former
    if not (former and _is_was_price_for(new, old)):
        return False
    was, _now = changed_terms(terms_of(old), terms_of(new))[0]
    return was.amount.value == former.value


def _is_was_price_for(new: Phrase, old: Phrase) -> bool:
    """Return whether `new` is a "was/now" price for the same product as `old`.

    The two must be compared: after "Tents Only $50", "Tents: Was $80, Now $60" is not a cut.
    """
    if not (new.says_was and can_replace(terms_of(old), terms_of(new))):
        return False
    fewer, more = sorted((new.subject, old.subject), key=len)
    return bool(fewer) and fewer <= more


def _changed_values(new: Phrase, old: Phrase) -> set[tuple[object, object]]:
    """Return the (old, new) values that differ, pairing the phrases' amounts in order."""
    pairs = zip(_offer_values(old), _offer_values(new), strict=False)
    return {(was, now) for was, now in pairs if was != now}


def _offer_values(phrase: Phrase) -> list[object]:
    if (terms := phrase.terms) is None:
        return []
    amounts = [*(term.amount for term in terms.amounts), terms.former]
    return [(amount.value, amount.currency) for amount in amounts if amount] or [terms.detail]


def _masked_text(phrase: Phrase) -> str:
    return without_amounts(phrase.text, phrase.terms)


def _sort_key(phrase: Phrase) -> str:
    return ocr_key(_masked_text(phrase))


def _is_same_text(first: str, second: str, *, is_exact: bool) -> bool:
    """Compare ignoring case or, for OCR text, also spacing, punctuation and look-alikes."""
    if is_exact:
        return first.casefold() == second.casefold()
    has_same_signs = _SYMBOL_PATTERN.findall(first) == _SYMBOL_PATTERN.findall(second)
    return has_same_signs and ocr_key(first) == ocr_key(second)


@lru_cache(maxsize=50_000)
def _is_nearly_same_text(first: str, second: str, *, is_exact: bool) -> bool:
    """Compare like `_is_same_text`, but allow OCR text one wrong letter outside its numbers."""
    if is_exact:
        return first.casefold() == second.casefold()
    first_key, second_key = ocr_key(first), ocr_key(second)
    find_numbers = _NUMBER_PATTERN.findall
    if first_key != second_key and find_numbers(first) != find_numbers(second):
        return False
    return within_one_edit(first_key, second_key)
