"""Define and rank copy changes: changes in an advertiser's ad text, such as a cut from $80 to $60.

Each is stored in an event. News is ranked by *impact*: the size times the fraction of ads affected.
A *family* is one change made in several similar phrases, such as a cut in 42 towns.
"""

from dataclasses import dataclass
from datetime import date, timedelta

from ppcfetch.news_kinds import NEWS, CopyChangeKind, Weight

SMALL_CHANGE = 0.05
"""Price changes up to this fraction are routine in product feeds; outliers may be OCR errors."""
MANY = 3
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
CONFIRMED_KINDS = {
    CopyChangeKind.LOWER_PRICE: CopyChangeKind.PRICE_CUT,
    CopyChangeKind.HIGHER_PRICE: CopyChangeKind.PRICE_RISE,
}
"""Maps a provisional kind to its confirmed kind, used once the old price is no longer shown."""
UNDIRECTED = frozenset({CopyChangeKind.OFFER_CHANGED, CopyChangeKind.ALSO_ADVERTISED})
"""Changes with no proven direction. They may gain one once the old amount has stopped."""
ENDINGS = frozenset(
    {CopyChangeKind.OFFER_ENDED, CopyChangeKind.OFFER_UNSEEN, CopyChangeKind.PHRASE_ENDED}
)

_EVIDENCE_LEVELS = {
    **dict.fromkeys(
        (*PRICE_CHANGE_KINDS, CopyChangeKind.BIGGER_DISCOUNT, CopyChangeKind.SMALLER_DISCOUNT), 1
    ),
    **dict.fromkeys(UNDIRECTED, 2),
    **dict.fromkeys(
        (CopyChangeKind.NEW_OFFER, CopyChangeKind.NEW_AMOUNT, CopyChangeKind.OFFER_SPREAD), 3
    ),
}
REPLACING_KINDS = frozenset(
    {
        CopyChangeKind.OFFER_CHANGED,
        *(kind for kind in _EVIDENCE_LEVELS if _EVIDENCE_LEVELS[kind] == 1),
    }
)
"""The copy changes after which the old amount is no longer shown in the same words."""

MIN_IMPACT = 0.005
"""News with less impact is minor. This is a 10% cut in one ad of 20, or anything in one of 220."""
CAPPED_KINDS = UNDIRECTED | {CopyChangeKind.PRICE_RESTORED}
"""Kinds capped at their default size: the amounts may be for two products, or a cut just ended."""
PERK_SIZE = 0.05
"""A perk, such as free delivery, ranks like a price cut by this fraction."""


@dataclass(frozen=True, slots=True)
class CopyChange:
    """One change to a phrase or offer. The IDs refer to the domain's stored phrases."""

    kind: CopyChangeKind
    phrase_id: int
    topic: int
    old_phrase_id: int | None = None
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
        """What the ads prove about an amount; None for other copy changes, such as endings.

        1: it went up or down. 2: an old and a new ad differ. 3: only that a new ad shows it.
        """
        return _EVIDENCE_LEVELS.get(self.kind)

    @property
    def is_minor(self) -> bool:
        """Whether the copy change is only counted, not described, where space is short."""
        return NEWS[self.kind].weight >= Weight.OTHER

    @property
    def is_further_subject(self) -> bool:
        """Whether an existing offer was only extended to another product."""
        return self.kind is CopyChangeKind.VARIANT and self.family == self.topic

    @property
    def changes_price(self) -> bool:
        """Whether a price differs from an older one, with or without a proven direction."""
        return (self.kind in PRICE_CHANGE_KINDS or self.kind in UNDIRECTED) and self.size > 0

    @property
    def is_small(self) -> bool:
        """Whether a price changed only slightly. Only legacy report links use this."""
        return (self.kind in PRICE_CHANGE_KINDS or self.changes_price) and self.size <= SMALL_CHANGE


def size_for_impact(copy_change: CopyChange) -> float:
    """Return a copy change's size for ranking: its relative change, or else its kind's default."""
    default = NEWS[copy_change.kind].size
    if copy_change.is_perk:
        return min(default, PERK_SIZE)
    max_size = default if copy_change.kind in CAPPED_KINDS else 1
    return min(copy_change.size or default, max_size)


def copy_change_impact(copy_change: CopyChange, ads: int = 0, read_ads: int | None = None) -> float:
    """Return a copy change's impact: its size times the fraction of the domain's ads affected.

    If only `read_ads` ads had their text read, the fraction is at least `ads / read_ads`.
    `news.queries.biggest_changes` has the same rule in SQL.
    """
    if copy_change.is_single_day:
        return 0
    fraction_of_read = min(1, ads / read_ads) if read_ads else 0
    return size_for_impact(copy_change) * max(copy_change.share, fraction_of_read)
