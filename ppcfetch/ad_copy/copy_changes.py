"""Define and rank copy changes: news about an advertiser's ad text, such as a cut from $80 to $60.

A user who watches many competitors should read the biggest news first. So each copy change has an
*impact*: its size times the fraction of ads affected. A 25% cut in a tenth of the ads has 0.025.

Phrases that mean or offer the same share a *topic* ID. A *family* is one change made in several
similar phrases, such as a cut in 42 towns, and takes one row in the news.
"""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import date, timedelta

from ppcfetch.news_kinds import NEWS, CopyChangeKind, Weight

SMALL_CHANGE = 0.05
"""Price changes up to this fraction are routine in product feeds; outliers may be OCR errors."""
MIN_GROUP_SIZE = 3
"""This many similar items form a group: small changes or similar phrases then share a news row."""
MIN_SPREAD_ADS = 5
"""An offer needs this many ads to count as spreading, even if its fraction of ads has doubled."""
REPLACEMENT_GRACE = timedelta(days=14)
"""An offer last seen within this time of being replaced is not also reported as ended."""

PRICE_CHANGE_KINDS = frozenset(
    {
        CopyChangeKind.PRICE_CUT,
        CopyChangeKind.LOWER_PRICE,
        CopyChangeKind.PRICE_RISE,
        CopyChangeKind.HIGHER_PRICE,
        CopyChangeKind.PRICE_RESTORED,
    }
)
"""A price has gone up or down."""
CONFIRMED_KINDS = {
    CopyChangeKind.LOWER_PRICE: CopyChangeKind.PRICE_CUT,
    CopyChangeKind.HIGHER_PRICE: CopyChangeKind.PRICE_RISE,
}
"""Maps a provisional kind to its confirmed kind, used once the old price is no longer shown."""
UNDIRECTED_KINDS = frozenset({CopyChangeKind.OFFER_CHANGED, CopyChangeKind.ALSO_ADVERTISED})
"""Changes with no proven direction. They may gain one once the old amount has stopped."""
ENDING_KINDS = frozenset(
    {CopyChangeKind.OFFER_ENDED, CopyChangeKind.OFFER_UNSEEN, CopyChangeKind.PHRASE_ENDED}
)
"""An offer or a phrase is no longer shown."""
_DIRECTED_KINDS = PRICE_CHANGE_KINDS | {
    CopyChangeKind.BIGGER_DISCOUNT,
    CopyChangeKind.SMALLER_DISCOUNT,
}
"""A price or a discount has gone up or down."""
_NEW_OFFER_KINDS = frozenset(
    {CopyChangeKind.NEW_OFFER, CopyChangeKind.NEW_AMOUNT, CopyChangeKind.OFFER_SPREAD}
)
"""An offer has appeared, with no older amount to compare it with."""
REPLACING_KINDS = _DIRECTED_KINDS | {CopyChangeKind.OFFER_CHANGED}
"""The copy changes after which the old amount is no longer shown in the same words."""

MIN_IMPACT = 0.005
"""News with less impact is minor. A 10% cut in one ad out of 20 just reaches this impact.

Even the greatest size, 1, falls short if fewer than one ad in 200 is affected.
"""
CAPPED_KINDS = UNDIRECTED_KINDS | {CopyChangeKind.PRICE_RESTORED}
"""Kinds that never rank above their default size, however much their amounts differ.

Without a direction, the amounts may be for two products. A restored price merely ends a cut.
"""
PERK_SIZE = 0.05
"""A perk, such as free delivery, ranks like a price cut by this fraction."""


@dataclass(frozen=True, slots=True)
class CopyChange:
    """One change to a phrase or offer. The IDs refer to the domain's stored phrases."""

    kind: CopyChangeKind
    phrase_id: int
    """The phrase that the news is about: "Tents $60"."""
    topic: int
    old_phrase_id: int | None = None
    """The phrase that it is compared with, if any: "Tents $80"."""
    old_topic: int | None = None
    family: int | None = None
    """Shared by phrases that follow one template, and by one change in several wordings."""
    size: float = 0
    """The fraction by which an amount changed, or that a new offer takes off."""
    share: float = 0
    """The fraction of the domain's running ads with the old or new text, whichever is larger."""
    is_inferred: bool = False
    """Whether the copy change was not observed, but inferred from an ad's first day."""
    is_perk: bool = False
    """Whether the offer is something free, such as delivery."""
    follows_pause: bool = False
    """Whether, at detection, the old phrase had last been seen before the new phrase began."""
    wording: int = 0
    """A key for the text without its amount, which separates two products with one price."""
    old_first_day: date | None = None
    old_last_day: date | None = None
    """When the old phrase was first shown, and last shown if it has stopped."""
    is_lower: bool = False
    """Whether the new price is lower. Used for ranking only; it does not assert a cut."""
    is_earliest: bool = False
    """Whether no older ad is known, so that the offer may have existed before."""
    is_single_day: bool = False
    """Whether only one ad showed the words, and only on one day. The impact is then zero."""

    @property
    def level(self) -> int | None:
        """The evidence level, as the API gives it; None for endings and other copy changes."""
        if self.kind in _DIRECTED_KINDS:
            return 1  # The ads prove that an amount went up or down.
        if self.kind in UNDIRECTED_KINDS:
            return 2  # An old and a new ad differ.
        if self.kind in _NEW_OFFER_KINDS:
            return 3  # A new ad shows the offer.
        return None

    @property
    def has_proven_direction(self) -> bool:
        """Whether the ads prove that a price or a discount went up or down."""
        return self.kind in _DIRECTED_KINDS

    @property
    def announces_offer(self) -> bool:
        """Whether this is the launch, the spread or the change of an offer."""
        return self.level is not None

    @property
    def replaces_offer(self) -> bool:
        """Whether an offer is compared with an older offer. Only offers have a `wording`."""
        return bool(self.old_topic and self.wording)

    def concerns(self, topics: Collection[int]) -> bool:
        """Return whether the new phrase or the old phrase has one of these topics."""
        return self.topic in topics or self.old_topic in topics

    @property
    def is_minor(self) -> bool:
        """Whether the copy change is only counted, not described, where space is short."""
        # `Weight` is a rank, so a greater value is less important.
        return NEWS[self.kind].weight >= Weight.OTHER

    @property
    def only_adds_product(self) -> bool:
        """Whether an existing offer was only extended to another product.

        Such a copy change is stored as a variant whose family is the offer's own topic.
        """
        return self.kind is CopyChangeKind.VARIANT and self.family == self.topic

    @property
    def changes_price(self) -> bool:
        """Whether a price differs from an older one, with or without a proven direction."""
        return (self.kind in PRICE_CHANGE_KINDS or self.kind in UNDIRECTED_KINDS) and self.size > 0

    @property
    def is_small(self) -> bool:
        """Whether a price changed only slightly. Only legacy report links use this."""
        # Unlike `changes_price`, this includes a cut or a rise whose size is 0.
        is_about_price = self.kind in PRICE_CHANGE_KINDS or self.changes_price
        return is_about_price and self.size <= SMALL_CHANGE


def size_for_impact(copy_change: CopyChange) -> float:
    """Return a copy change's size for ranking: its relative change, or else its kind's default."""
    default_size = NEWS[copy_change.kind].size
    if copy_change.is_perk:
        return min(default_size, PERK_SIZE)
    size = copy_change.size or default_size
    if copy_change.kind in CAPPED_KINDS:
        return min(size, default_size)
    return min(size, 1)


def copy_change_impact(copy_change: CopyChange, ads: int = 0, read_ads: int | None = None) -> float:
    """Return a copy change's impact: its size times the fraction of the domain's ads affected.

    If only `read_ads` ads had their text read, the fraction is at least `ads / read_ads`.
    `news.queries.biggest_changes` has the same rule in SQL.
    """
    if copy_change.is_single_day:
        return 0
    share = copy_change.share
    if read_ads:
        share = max(share, min(1, ads / read_ads))
    return size_for_impact(copy_change) * share
