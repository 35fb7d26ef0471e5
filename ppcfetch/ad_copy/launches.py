"""Decide whether an offer that replaces no other is news.

A competitor's new ad says "Only $6/month". That is a *launch* if the price is new, but not while
another ad says "Protect your photos for $6/month": an offer is identified by what it promises (its
*topic*), not by its text. A known offer is news again if it *spreads* to many more ads.

A *sighting* is a phrase in one ad, with its days. A *perk* is something free, such as delivery.
"""

import re
from collections.abc import Sequence
from datetime import date

from ppcfetch.ad_copy.copy_changes import MIN_SPREAD_ADS
from ppcfetch.ad_copy.event_log import CopyEvent, build_event
from ppcfetch.ad_copy.evidence_levels import AmountSightings, strongest_claim
from ppcfetch.ad_copy.history import (
    MAX_COUNTED_ADS,
    PhraseHistory,
    Sighting,
    best_phrase,
    is_reliably_read,
)
from ppcfetch.ad_copy.keys import content_words, sale_name, without_amounts
from ppcfetch.ad_copy.messages import are_job_ads
from ppcfetch.ad_copy.offer_keys import ANY_SALE, benefit_hashes, mentioned_hashes
from ppcfetch.ad_copy.phrase import Phrase, has_long_description, terms_of
from ppcfetch.ad_copy.runs import OfferRun, join_runs
from ppcfetch.ad_copy.splitting import Place
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.text.prices.amounts import find_amounts
from ppcfetch.text.prices.roles import AmountRole

_SPLIT_DECIMAL_PATTERN = re.compile(r"(?<![\d.,])(\d+,) (\d\d)(?!\d)")
"""Matches "2, 99", and captures the parts on each side of the space."""
_MIN_WORDS_OF_ASIDE = 3
"""A sale whose name has this many content words is mentioned in passing, not announced."""
_MIN_GAINED_ADS = 3
"""An offer must gain this many ads in a week to count as spreading."""
_BASELINE_DAYS = 6
"""On how many earlier days an offer's ads are counted, to tell whether it has spread."""


def find_launch(
    history: PhraseHistory, day: date, sightings: list[Sighting], earlier: list[Sighting]
) -> CopyEvent | None:
    """Return the launch or spread of an offer, or None if it is neither.

    The offer's `sightings` begin on `day`; `earlier` are those of related offers.
    """
    offer = best_phrase(sightings)
    if _has_stray_space(offer, day, earlier):
        return None

    # A known offer can only spread.
    recently_offered = _recently_offered(history, offer, day, earlier)
    is_known = offer.topic in recently_offered or recently_offered.issuperset(benefit_hashes(offer))
    if is_known or _accompanies_new_discount(history, offer, day):
        if offer.is_offer and _has_spread(history, offer, day):
            return build_event(CopyChangeKind.OFFER_SPREAD, day, sightings)
        return None

    # These offers are new, but say so little that they get a minor kind of event.
    if is_unnamed_perk(offer) or (offer.is_sale and _is_routine_sale(history, sightings, day)):
        return build_event(CopyChangeKind.VARIANT, day, sightings)

    # Prefer to quote "Was $80, Now $60", which proves a cut without an older ad.
    quotable = [sighting for sighting in sightings if sighting.phrase.says_was]
    if not quotable:
        quotable = [sighting for sighting in sightings if sighting.phrase is offer]
    claim = strongest_claim(history, AmountSightings(day, quotable))

    if _roles_of_new_amounts(offer, recently_offered) == {AmountRole.UNKNOWN}:
        # The new amounts are neither prices nor discounts. In job ads, they may be wages.
        if are_job_ads(history, sightings):
            return build_event(CopyChangeKind.RARE_PHRASE, day, [claim.new])
        return build_event(CopyChangeKind.NEW_AMOUNT, day, [claim.new])

    launch = build_event(claim.kind, day, [claim.new], size=claim.size)
    launch.is_doubted = claim.kind is CopyChangeKind.PRICE_CUT and not is_reliably_read(sightings)
    return launch


def day_of_end(sightings: Sequence[Sighting]) -> date:
    """Return the day from which an offer counts as ended, given its latest sightings."""
    periods = [
        OfferRun(version.first_day, version.last_day, version.longest_pause)
        for version, _phrase in sightings
    ]
    return join_runs(periods)[-1].ends_on


def _recently_offered(
    history: PhraseHistory, offer: Phrase, day: date, earlier: list[Sighting]
) -> set[int]:
    """Return the topics and benefit hashes of what similar ads offered in the last 30 days.

    A *benefit* is one part of an offer, such as the 20% of "20% Off Boots From $50". Topics are
    positive and hashes negative, so one set can hold both.
    """
    # For "Tents: Was $80, Now $60", only ads about tents count. Boots at $60 must not hide the cut.
    product_words: frozenset[str] = frozenset()
    if offer.says_was:
        product_words = content_words(without_amounts(offer.quote, offer.terms))

    own_ad_count = history.active_ad_counts[offer.advertiser_id]
    keys = set()
    for version, other in earlier:
        if version.last_day < day - ACTIVE_PERIOD:
            continue
        if product_words and product_words.isdisjoint(content_words(other.quote)):
            continue
        # A reseller's offer is news again when an advertiser with more ads adopts it.
        if history.active_ad_counts[other.advertiser_id] < own_ad_count:
            continue
        keys.add(other.topic)
        keys.update(mentioned_hashes(other.text, terms_of(other)))
    return keys


def _has_stray_space(offer: Phrase, day: date, earlier: list[Sighting]) -> bool:
    """Return whether an offer with "2, 99 €" only repeats a recent offer with "2,99 €".

    Without that earlier offer, the space may be meant, as in "Pack of 2, 99 €".
    """
    rejoined = _SPLIT_DECIMAL_PATTERN.sub(r"\1\2", offer.text)
    if rejoined == offer.text:
        return False
    amounts = _amounts_in(rejoined)
    if not amounts:
        return False
    for version, other in earlier:
        if version.last_day >= day - ACTIVE_PERIOD and amounts <= _amounts_in(other.text):
            return True
    return False


def _amounts_in(text: str) -> set[tuple[object, ...]]:
    return {(amount.value, amount.currency) for amount in find_amounts(text)}


def _roles_of_new_amounts(offer: Phrase, recently_offered: set[int]) -> set[AmountRole]:
    roles = set()
    for term, benefit_hash in zip(terms_of(offer).amounts, benefit_hashes(offer), strict=False):
        if benefit_hash not in recently_offered:
            roles.add(term.role)
    return roles


def _accompanies_new_discount(history: PhraseHistory, offer: Phrase, day: date) -> bool:
    """Return whether "Spring Sale" begins on the day on which "Spring Sale - 20% Off" does."""
    if not offer.is_sale:
        return False
    sale_hash = benefit_hashes(offer)[0]
    for version, _sale in history.latest_sightings(sale_hash, offer.advertiser_id):
        if any(_is_new_discount(history, other, day) for other in history.offers_in(version)):
            return True
    return False


def _is_new_discount(history: PhraseHistory, offer: Phrase, day: date) -> bool:
    if not terms_of(offer).of_role(AmountRole.DISCOUNT):
        return False
    sightings = history.latest_sightings(offer.topic)
    return all(sighting.version.first_day == day for sighting in sightings)


def is_unnamed_perk(offer: Phrase) -> bool:
    """Return whether a sentence is like "And it's free!", which does not say what is free."""
    is_unknown_perk = terms_of(offer).detail == "other"  # Known perks have a name, as delivery has.
    return is_unknown_perk and offer.place is Place.DESCRIPTION and not offer.words


def _is_routine_sale(history: PhraseHistory, sightings: list[Sighting], day: date) -> bool:
    """Return whether a sale joins two other sales, or is only mentioned in a long text."""
    sale = best_phrase(sightings)
    other_sales = set()
    for version, other in history.latest_sightings(ANY_SALE, sale.advertiser_id):
        if other.is_sale and version.first_day < day <= version.last_day + RECENT_PERIOD:
            other_sales.add(other.topic)
    if len(other_sales) > 1:
        return True

    if sale.place is not Place.DESCRIPTION:
        return False
    if len(sale_name(sale.text, sale.language).split()) >= _MIN_WORDS_OF_ASIDE:
        return True
    return all(has_long_description(history.phrases_in(sighting.version)) for sighting in sightings)


def _has_spread(history: PhraseHistory, offer: Phrase, day: date) -> bool:
    """Return whether an offer has doubled its fraction of its advertiser's ads in a week."""
    week_ago = day - RECENT_PERIOD
    # An ad's previews rotate, so one day's count may be low by chance. Take the highest of several
    # days: 7, 10, 13 and so on days ago.
    baseline_days = [week_ago - step * ARCHIVE_LAG for step in range(_BASELINE_DAYS)]
    old_count = max(history.count_showing(offer, earlier_day) for earlier_day in baseline_days)
    new_count = history.count_showing(offer, day)
    if old_count == 0 or old_count >= MAX_COUNTED_ADS:
        return False
    if new_count < MIN_SPREAD_ADS or new_count < old_count + _MIN_GAINED_ADS:
        return False

    # Google's archive lists some running ads late, so the count of the last days is too low.
    last_complete_day = min(day, history.today - ARCHIVE_LAG)
    new_total = max(
        history.count_ads(offer.advertiser_id, day),
        history.count_ads(offer.advertiser_id, last_complete_day),
    )
    old_total = history.count_ads(offer.advertiser_id, week_ago)
    # This compares the two fractions of all ads, cross-multiplied to avoid dividing by zero.
    return new_count * old_total >= 2 * old_count * new_total
