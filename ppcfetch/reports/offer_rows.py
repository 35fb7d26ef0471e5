"""The columns of the rows that `OfferSelection` returns. `offers_from_rows` adds the ad text."""

from collections.abc import Mapping
from typing import Protocol


class OfferRow(Protocol):
    """One offer of a domain, such as "Tents $80", and what became of it in a period."""

    domain: str
    topic: int
    """The offer's ID within its domain."""
    advertiser_id: str
    is_owners: bool
    """Whether the advertiser is the domain's owner, or advertises for the owner."""
    has_ended: bool
    state: str
    """The value of an `OfferState`."""
    event_id: int | None
    """The launch, change or ending that caused the state, if there is one."""


class CurrentOfferRow(OfferRow, Protocol):
    """An offer that a domain's owner makes on the last day of a period."""

    benefit: str
    """The value of a `Benefit`: price, discount, trial or perk."""
    ads: int
    is_doubted: bool
    """Whether OCR may have misread the amount. Such offers are ranked and counted separately."""
    rank: int
    """Its place among the domain's offers with this benefit and unit; 1 is best for the buyer."""
    offers_with_benefit: int
    """How many of the domain's offers have this benefit, whether selected or not."""


class TopOfferRow(OfferRow, Protocol):
    """One of the most newsworthy offers. Every row repeats the same three totals."""

    is_listable: bool
    """Whether a page may list it. After a cut from $80 to $60, only the offer at $60 is listed."""
    total_offers: int
    total_listable: int
    rival_change_counts: Mapping[str, int] | None
    """The number of major changes by rivals, by state; None if there are none."""
