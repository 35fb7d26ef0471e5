"""Tell a changed price from the price of another product.

After "Tents From $80 - Oakly", the ad "Oakly - Tents From $60" shows a price cut, but "Kids' Tents
From $60 - Oakly" does not. There are two tests, for `evidence_levels`:

- `are_equal_ads` is strict, and proves a change. Every word, symbol and date counts, but case does
  not. If either text came from OCR, look-alike letters are equal too.
- `are_comparable` is looser, and only allows news to quote the two ads side by side.

A *bare* amount, like "From $80", names no product. An offer's `own_words` are its text with `#` for
amounts, plus its headline if it is bare. Its `subject` is those words without the stop words.
A *sighting* is an offer in one ad. Phrases with the same meaning or amount share a *topic*.
"""

import re
from datetime import date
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
"""Matches numbers, and symbols such as "%" or "&", but not ordinary punctuation."""
_LETTER = r"[^\W\d]"
_NUMBER_PATTERN = re.compile(
    rf"(?<!{_LETTER}{{2}})\d+(?!{_LETTER}{{2}})"  # Digits, unless beside two letters.
    r"|\d\d+"  # Two or more digits anywhere.
    r"|\+"
)
"""Matches numbers and "+", but not a misread letter such as the 0 in "Fr0m"."""


def are_equal_ads(history: PhraseHistory, new: Sighting, old: Sighting) -> bool:
    """Return whether two whole ads differ only in one amount and in the order of their phrases."""
    if len(new.version.phrase_ids) != len(old.version.phrase_ids):
        return False
    if not _differ_in_one_amount(new.phrase, old.phrase):
        return False
    new_ad = history.phrases_in(new.version)
    old_ad = history.phrases_in(old.version)
    if _is_product_unclear(new.phrase, new_ad):
        return False
    if _may_be_reversed_route(new.phrase, new_ad, old_ad):
        return False

    # Ignore the order, unless it assigns prices to products: "Sofas - £399 - Beds - £199".
    place = new.phrase.place
    bare_amounts = {phrase.topic for phrase in new_ad if phrase.is_bare and phrase.place is place}
    if len(bare_amounts) <= 1:
        new_ad.sort(key=_sort_key)
        old_ad.sort(key=_sort_key)

    is_exact = new.version.picture is None and old.version.picture is None
    offer_change = _changed_values(new.phrase, old.phrase)
    for new_phrase, old_phrase in zip(new_ad, old_ad, strict=True):
        if not _is_same_text(_masked_text(new_phrase), _masked_text(old_phrase), is_exact=is_exact):
            return False
        if new_phrase.text == old_phrase.text:
            continue
        # Another phrase may repeat the offer's change of amount, but make no change of its own.
        if not offer_change.issuperset(_changed_values(new_phrase, old_phrase)):
            return False
    return True


def _is_product_unclear(offer: Phrase, ad: list[Phrase]) -> bool:
    """Return whether ads with this text could still be for different products."""
    is_price = bool(terms_of(offer).of_role(AmountRole.PRICE))
    if is_price and not any(phrase.words for phrase in ad):
        return True  # Only the ad's image shows which product the price is for.
    # Truncation may have removed the model or town that distinguishes the ads.
    quoted_parts = [offer.text, *offer.headline.split(QUOTE_JOINER)]
    return any(ends_in_ellipsis(part) for part in quoted_parts)


def _may_be_reversed_route(offer: Phrase, new_ad: list[Phrase], old_ad: list[Phrase]) -> bool:
    """Return whether two ads are like "London - Paris - From £49" and "Paris - London - £79"."""
    old_neighbours = {(first.topic, second.topic) for first, second in pairwise(old_ad)}
    has_swapped_names = any(
        (second.topic, first.topic) in old_neighbours
        and _is_short_name(first)
        and _is_short_name(second)
        for first, second in pairwise(new_ad)
    )
    if not has_swapped_names:
        return False
    if offer.is_bare:
        return True
    journey_pattern = vocab_pattern(ENGLISH, "journeys")
    return any(journey_pattern.search(lower_unaccented(phrase.text)) for phrase in new_ad)


def _is_short_name(phrase: Phrase) -> bool:
    return bool(phrase.words) and not phrase.terms and phrase.text.count(" ") <= 1


def are_comparable(history: PhraseHistory, new: Sighting, old: Sighting) -> bool:
    """Return whether two ads' offers are similar enough to quote side by side.

    Google recombines headlines, so "Tents - From $80 - Oakly" may be followed by "Free Returns -
    Tents - From $60".
    """
    if new.phrase.topic == old.phrase.topic or new.phrase.advertiser_id != old.phrase.advertiser_id:
        return False
    if _differ_in_one_amount(new.phrase, old.phrase) or _is_was_price_for(new.phrase, old.phrase):
        return True

    # Differently worded offers need a bare amount, and an old ad that stopped just before the new.
    day = new.version.first_day
    has_just_stopped = day - ARCHIVE_LAG <= old.version.last_day < day  # In the last three days.
    if not has_just_stopped or not (old.phrase.is_bare or new.phrase.is_bare):
        return False
    if not can_replace(terms_of(old.phrase), terms_of(new.phrase)):
        return False
    # The new offer must also name the old product.
    product_words = _product_words(history, old, day)
    return bool(product_words) and product_words.issubset(new.phrase.subject)


def _product_words(history: PhraseHistory, sighting: Sighting, day: date) -> set[str]:
    """Return the words that name an offer's product, judging by the ads of the week before `day`.

    A bare amount belongs to the phrases that were never shown without it. In "Tents - From $80 -
    Oakly", that is "Tents" if "Oakly" was in other ads too.
    """
    offer = sighting.phrase
    offer_parts = offer.own_words.split(QUOTE_JOINER)
    words = set(offer.words)
    for phrase in history.phrases_in(sighting.version):
        if phrase.terms or phrase.text not in offer_parts:
            continue
        recent_versions = [
            version
            for version, _phrase in history.latest_sightings(phrase.topic, phrase.advertiser_id)
            if version.first_day < day <= version.last_day + RECENT_PERIOD
        ]
        if all(offer.topic in history.topics_in(version) for version in recent_versions):
            words |= phrase.words
    return words


@lru_cache(maxsize=1_000)
def _differ_in_one_amount(new: Phrase, old: Phrase) -> bool:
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
    old_term, _new_term = changed_terms(terms_of(old), terms_of(new))[0]
    return old_term.amount.value == former.value


def _is_was_price_for(new: Phrase, old: Phrase) -> bool:
    """Return whether `new` is a "was/now" price for the same product as `old`.

    The two must be compared: after "Tents Only $50", "Tents: Was $80, Now $60" is not a cut.
    """
    if not (new.says_was and can_replace(terms_of(old), terms_of(new))):
        return False
    fewer_words, more_words = sorted((new.subject, old.subject), key=len)
    return bool(fewer_words) and fewer_words <= more_words


def _changed_values(new: Phrase, old: Phrase) -> set[tuple[object, object]]:
    """Return the (old, new) values that differ, pairing the phrases' amounts in order."""
    pairs = zip(_offer_values(old), _offer_values(new), strict=False)
    return {(old_value, new_value) for old_value, new_value in pairs if old_value != new_value}


def _offer_values(phrase: Phrase) -> list[object]:
    terms = phrase.terms
    if terms is None:
        return []
    amounts = [term.amount for term in terms.amounts]
    if terms.former:
        amounts.append(terms.former)
    if not amounts:
        return [terms.detail]  # The days of a trial, or the numbers of a bundle, for example.
    return [(amount.value, amount.currency) for amount in amounts]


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
    if first_key == second_key:
        return True
    if _NUMBER_PATTERN.findall(first) != _NUMBER_PATTERN.findall(second):
        return False
    return within_one_edit(first_key, second_key)
