"""Choose the few example ads ("cards") that a page or a report shows for a domain."""

import re
from collections.abc import Sequence
from datetime import date

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import group_into_cards, headline_key
from ppcfetch.days import ARCHIVE_LAG, start_of

_MAX_CARDS = 3


def choose_cards(
    featured: Sequence[StoredAd], newest: Sequence[StoredAd], day: date
) -> list[StoredAd]:
    """Return up to three different ads: `featured` ones, which illustrate news, then the newest.

    The third place is reserved for a new ad: featured A, B, C and newest X, Y give A, B, X.
    """
    # An ad that ended before `day` may show an old price, so it is only a fallback.
    cutoff = start_of(day - ARCHIVE_LAG)
    running = [card for card in newest if not card.ad.last_shown or card.ad.last_shown >= cutoff]
    new_ads = _distinct_best_first(running or newest)
    first_choice = list(featured)
    if new_ads:
        first_choice.insert(_MAX_CARDS - 1, new_ads[0])
    cards = _distinct_best_first(first_choice)[:_MAX_CARDS]
    # Further new ads fill any free places, unless they duplicate a card.
    further = [card for card in _distinct_best_first(cards + new_ads) if card not in cards]
    return (cards + further)[:_MAX_CARDS]


def add_longest_running(
    cards: list[StoredAd], longest: StoredAd, featured: Sequence[StoredAd]
) -> list[StoredAd]:
    """Add the longest-running ad as an extra card. It replaces its duplicates, unless featured."""
    if longest in cards:
        return cards
    kept = [card for card in cards if card in featured or not _is_duplicate(card, longest)]
    return [*kept, longest]


def has_visible_content(card: StoredAd) -> bool:
    """Return whether an ad has a picture or words to show."""
    words = card.content.words
    return bool(card.content.picture or words.headline or words.description)


def _is_duplicate(card: StoredAd, other: StoredAd) -> bool:
    same_headline = headline_key(_headline(card)) == headline_key(_headline(other))
    looks_alike = len(group_into_cards([card, other])) == 1
    return has_visible_content(card) and (same_headline or looks_alike)


def _distinct_best_first(ads: Sequence[StoredAd]) -> list[StoredAd]:
    """Keep the first ad of each picture or headline, and move the less interesting ones back."""
    by_headline: dict[object, StoredAd] = {}
    by_opening: dict[str, StoredAd] = {}
    for lookalikes in group_into_cards(ads):
        card = lookalikes.ads[0]
        by_headline.setdefault(headline_key(_headline(card)), card)
        by_opening.setdefault(_opening(card), card)
    # For variety, "Oak - Boots" moves back if "Oak - Tents" came before.
    cards = sorted(by_headline.values(), key=lambda card: card is not by_opening[_opening(card)])
    # An unfilled placeholder, as in "Tents in {City}", goes last.
    return sorted(cards, key=lambda card: "{" in _headline(card))


def _headline(card: StoredAd) -> str:
    return card.content.words.headline or card.ad.creative_id


def _opening(card: StoredAd) -> str:
    return re.split(" [-–|] ", _headline(card))[0]
