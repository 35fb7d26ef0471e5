"""A move is what an advertiser did to a phrase or an offer. One function weighs all moves."""

from dataclasses import dataclass
from datetime import date, timedelta

from ppcfetch.news_kinds import NEWS, Weight
from ppcfetch.news_kinds import MoveKind as MoveKind  # noqa: PLC0414 - offered here too

SMALL = 0.05
"""The usual step of a product feed, beside which a big step may be a misreading."""
MANY = 3
"""So many small moves of one domain, or phrases that differ in one slot, share a row."""
LEAST_SPREAD = 5
"""An offer in fewer ads has not spread, even if its share has doubled."""
LINGERING = timedelta(days=14)
"""An offer that is last seen within this time of its replacement has no end of its own."""


PRICE_MOVES = frozenset(
    {
        MoveKind.PRICE_CUT,
        MoveKind.LOWER_PRICE,
        MoveKind.PRICE_RISE,
        MoveKind.HIGHER_PRICE,
        MoveKind.PRICE_RESTORED,
    }
)
SETTLED = {MoveKind.LOWER_PRICE: MoveKind.PRICE_CUT, MoveKind.HIGHER_PRICE: MoveKind.PRICE_RISE}
"""What a move is called once the old price is no longer seen."""
UNDIRECTED = frozenset({MoveKind.OFFER_CHANGED, MoveKind.ALSO_ADVERTISED})
"""The claims of the second level. They may rise to the first once the old amount has stopped."""
ENDINGS = frozenset({MoveKind.OFFER_ENDED, MoveKind.OFFER_UNSEEN, MoveKind.PHRASE_ENDED})

_LEVELS = {
    **dict.fromkeys((*PRICE_MOVES, MoveKind.BIGGER_DISCOUNT, MoveKind.SMALLER_DISCOUNT), 1),
    **dict.fromkeys(UNDIRECTED, 2),
    **dict.fromkeys((MoveKind.NEW_OFFER, MoveKind.NEW_AMOUNT, MoveKind.OFFER_SPREAD), 3),
}
REPLACING = frozenset({MoveKind.OFFER_CHANGED, *(one for one in _LEVELS if _LEVELS[one] == 1)})
"""The moves after which the old amount is no longer shown in the same words."""

LEAST_REACH = 0.005
"""A row with less is minor. That is a cut of 10% in one ad of 20, or anything in one ad of 220."""
CAPPED = UNDIRECTED | {MoveKind.PRICE_RESTORED}
"""These have at most their fixed size: two amounts may be of two products, or a cut just ends."""
PERK_SIZE = 0.05
"""Something free, such as delivery, ranks like a cut by this share."""


@dataclass(frozen=True, slots=True)
class Move:
    """What an event says about words. The IDs are those of the domain's phrases."""

    kind: MoveKind
    phrase_id: int
    topic: int
    old_phrase_id: int | None = None
    old_topic: int | None = None
    family: int | None = None
    """Equal for phrases that differ in one slot, and for one change in several wordings."""
    size: float = 0
    """By which share an amount has changed, or which share a new offer takes off."""
    share: float = 0
    """Of the domain's running ads, the share with the old or the new words, whichever is larger."""
    is_inferred: bool = False
    """Whether no check saw the move, so that its day is only the first day of an ad."""
    is_perk: bool = False
    """Whether the offer is something free, such as delivery."""
    follows_pause: bool = False
    """Whether the old phrase was last seen before this one began, when the move was found."""
    wording: int = 0
    """Equal for the same words with any amount. Two products with one price differ in this."""
    old_first_day: date | None = None
    old_last_day: date | None = None
    """When the old phrase was first shown, and last shown if it has stopped."""
    is_lower: bool = False
    """Whether the new price is the lower one. It serves ranking, and claims no cut."""
    is_earliest: bool = False
    """Whether no older ad is known, so that nothing shows a time without the offer."""
    is_single_day: bool = False
    """Whether only one ad showed the words, and only on one day. Such a move has no reach."""

    @property
    def level(self) -> int | None:
        """How much is claimed of an amount: 1 a direction, 2 an old and a new ad, 3 a new ad."""
        return _LEVELS.get(self.kind)

    @property
    def is_minor(self) -> bool:
        """Whether the move is only counted where room is short."""
        return NEWS[self.kind].weight >= Weight.OTHER

    @property
    def is_further_subject(self) -> bool:
        """Whether a running offer has only gained a subject, so that no topic begins."""
        return self.kind is MoveKind.VARIANT and self.family == self.topic

    @property
    def changes_price(self) -> bool:
        """Whether a price differs from an older one, with or without a proven direction."""
        return (self.kind in PRICE_MOVES or self.kind in UNDIRECTED) and self.size > 0

    @property
    def is_small(self) -> bool:
        """Whether a price has moved little. Only the links of earlier releases go by this."""
        return (self.kind in PRICE_MOVES or self.changes_price) and self.size <= SMALL


def size_for_reach(move: Move) -> float:
    """Return by which share a move changes an amount, or else the fixed size of its kind."""
    fixed = NEWS[move.kind].size
    if move.is_perk:
        return min(fixed, PERK_SIZE)
    return min(move.size or fixed, fixed if move.kind in CAPPED else 1)


def weigh_move(move: Move, ads: int = 0, read_ads: int | None = None) -> float:
    """Return the reach of one move: its size, times its share of the domain's ads.

    If only `read_ads` of the domain's ads were read, the move's `ads` are a share of those.
    `news.reading.biggest_moves` has the same rule in SQL.
    """
    if move.is_single_day:
        return 0
    share_of_read = min(1, ads / read_ads) if read_ads else 0
    return size_for_reach(move) * max(move.share, share_of_read)
