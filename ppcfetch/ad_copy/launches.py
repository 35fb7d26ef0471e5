"""Decide whether an offer in an ad is newly launched, and when it has ended.

An offer is identified by what it promises (its `topic`), not by its text. So "Only $6/month" is not
a launch while another ad says "Protect your photos for $6/month", and has not ended while that ad
runs. A known offer can still *spread* to many more ads.
"""

import re
from collections.abc import Sequence
from datetime import date

from ppcfetch.ad_copy.copy_changes import MANY, MIN_SPREAD_ADS
from ppcfetch.ad_copy.event_log import CopyEvent, build_event
from ppcfetch.ad_copy.evidence_levels import AmountSightings, strongest_claim
from ppcfetch.ad_copy.history import (
    MAX_COUNTED_ADS,
    PhraseHistory,
    Sighting,
    best_phrase,
    is_certain,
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


def find_launch(
    history: PhraseHistory, day: date, shown: list[Sighting], earlier: list[Sighting]
) -> CopyEvent | None:
    """Return the launch or spread of an offer that replaces no other, or None if it is neither.

    `shown` are the offer's sightings that begin on `day`; `earlier` are those of related offers.
    """
    offer = best_phrase(shown)
    if _has_stray_space(offer, day, earlier):
        return None
    recent_keys = _recent_offer_keys(history, offer, day, earlier)
    is_known = offer.topic in recent_keys or recent_keys.issuperset(benefit_hashes(offer))
    if is_known or _accompanies_new_discount(history, offer, day):
        is_spread = offer.is_offer and _has_doubled(history, offer, day)
        return build_event(CopyChangeKind.OFFER_SPREAD, day, shown) if is_spread else None
    if is_unnamed_perk(offer) or (offer.is_sale and _is_routine_sale(history, shown, day)):
        return build_event(CopyChangeKind.VARIANT, day, shown)
    # Prefer to quote "Was $80, Now $60", which proves a cut without an older ad.
    with_former_price = [sighting for sighting in shown if sighting.phrase.says_was]
    quoted = with_former_price or [sighting for sighting in shown if sighting.phrase is offer]
    claim = strongest_claim(history, AmountSightings(day, quoted))
    # The only new amounts are neither prices nor discounts. In job ads, they may be wages.
    if _new_roles(offer, recent_keys) == {AmountRole.UNKNOWN}:
        kind = (
            CopyChangeKind.RARE_PHRASE if are_job_ads(history, shown) else CopyChangeKind.NEW_AMOUNT
        )
        return build_event(kind, day, [claim.new])
    launch = build_event(claim.kind, day, [claim.new], size=claim.size)
    launch.is_doubted = claim.kind is CopyChangeKind.PRICE_CUT and not is_certain(shown)
    return launch


def day_of_end(shown: Sequence[Sighting]) -> date:
    """Return the day from which an offer counts as ended, given its latest sightings."""
    runs = (OfferRun(ad.first_day, ad.last_day, ad.longest_pause) for ad, _ in shown)
    return join_runs(runs)[-1].ends_on


def _recent_offer_keys(
    history: PhraseHistory, offer: Phrase, day: date, earlier: list[Sighting]
) -> set[int]:
    """Return the keys of the offers, amounts and perks in similar ads of the last 30 days."""
    if offer.says_was:  # Another product at the new price must not hide this cut.
        words = content_words(without_amounts(offer.quote, offer.terms))
        earlier = [
            seen for seen in earlier if not words or words & content_words(seen.phrase.quote)
        ]
    # A reseller's offer is news again when an advertiser with more ads adopts it.
    ad_count = history.active[offer.advertiser_id]
    return {
        key
        for version, other in earlier
        if history.active[other.advertiser_id] >= ad_count
        and version.last_day >= day - ACTIVE_PERIOD
        for key in (other.topic, *mentioned_hashes(other.text, terms_of(other)))
    }


def _has_stray_space(offer: Phrase, day: date, earlier: list[Sighting]) -> bool:
    """Return whether an offer with "2, 99 €" only repeats a recent one with "2,99 €".

    Without that earlier offer, the space may be meant, as in "Pack of 2, 99 €".
    """
    rejoined = _SPLIT_DECIMAL_PATTERN.sub(r"\1\2", offer.text)
    if rejoined == offer.text:
        return False
    amounts = {(amount.value, amount.currency) for amount in find_amounts(rejoined)}
    return bool(amounts) and any(
        amounts <= {(amount.value, amount.currency) for amount in find_amounts(other.text)}
        for version, other in earlier
        if version.last_day >= day - ACTIVE_PERIOD
    )


def _new_roles(offer: Phrase, recent_keys: set[int]) -> set[AmountRole]:
    """Return the roles of those amounts of an offer that were not shown before."""
    amounts = zip(terms_of(offer).amounts, benefit_hashes(offer), strict=False)
    return {term.role for term, key in amounts if key not in recent_keys}


def _accompanies_new_discount(history: PhraseHistory, offer: Phrase, day: date) -> bool:
    """Return whether an offer is a sale whose discount another ad launches on the same day."""
    if not offer.is_sale:
        return False
    shown = history.sample(benefit_hashes(offer)[0], offer.advertiser_id)
    return any(
        terms_of(other).of_role(AmountRole.DISCOUNT)
        and all(ad.first_day == day for ad, _ in history.sample(other.topic))
        for version, _ in shown
        for other in history.offers_in(version)
    )


def is_unnamed_perk(offer: Phrase) -> bool:
    """Return whether a sentence is like "And it's free!", which does not say what is free."""
    is_perk = terms_of(offer).detail == "other"
    return is_perk and offer.place is Place.DESCRIPTION and not offer.words


def _is_routine_sale(history: PhraseHistory, shown: list[Sighting], day: date) -> bool:
    """Return whether a sale joins two other sales, or is only mentioned in a long text."""
    offer = best_phrase(shown)
    is_aside = len(sale_name(offer.text, offer.language).split()) >= MANY or all(
        has_long_description(history.phrases_in(sighting.version)) for sighting in shown
    )
    other_sales = {
        other.topic
        for version, other in history.sample(ANY_SALE, offer.advertiser_id)
        if other.is_sale and version.first_day < day <= version.last_day + RECENT_PERIOD
    }
    return len(other_sales) > 1 or (offer.place is Place.DESCRIPTION and is_aside)


def _has_doubled(history: PhraseHistory, offer: Phrase, day: date) -> bool:
    """Return whether, in a week, an offer gained three ads and doubled its fraction of all ads.

    The offer must have had fewer than 64 ads, and must now have at least five.
    """
    advertiser, week_ago = offer.advertiser_id, day - RECENT_PERIOD
    # An ad's previews rotate, so one day's count may be low by chance. Take the highest of six.
    before = max(history.count_showing(offer, week_ago - step * ARCHIVE_LAG) for step in range(6))
    new_count = history.count_showing(offer, day)
    if not 0 < before < MAX_COUNTED_ADS or new_count < max(MIN_SPREAD_ADS, before + MANY):
        return False
    # Google's archive lists some running ads late, so the count of the last days is too low.
    total = max(
        history.count_ads(advertiser, when) for when in (day, min(day, history.today - ARCHIVE_LAG))
    )
    # This compares the two fractions of all ads, cross-multiplied to avoid dividing by zero.
    return new_count * history.count_ads(advertiser, week_ago) >= 2 * before * total
