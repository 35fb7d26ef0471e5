"""An event as its readers get it."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Protocol

from ppcfetch.activity.acts import Act
from ppcfetch.activity.thresholds import SHORTEST_STOP
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import NEWS, MoveKind, NewsKind
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.phrases.moves import Move
from ppcfetch.tracking.phrases.phrase import Phrase
from ppcfetch.verdicts import Verdict


class BrandFinding(Protocol):
    """What a brand alert says about one suspect."""

    @property
    def target(self) -> DomainName:
        """The suspect: an advertiser or a domain."""

    @property
    def label(self) -> str:
        """What people read as the suspect's name."""

    @property
    def claim(self) -> str:
        """What follows that name in a sentence."""

    @property
    def quotation(self) -> str:
        """The words of an ad, if the sentence ends with them."""

    @property
    def path(self) -> str:
        """The page with the evidence."""


@dataclass(frozen=True, slots=True)
class Event:
    """Something that happened to a domain. `Kind` says what the stored fields mean."""

    kind: Kind
    domain: DomainName
    """For a brand finding, the brand's."""
    day: date
    known_at: datetime
    id: int = 0
    position: int | None = None
    fetch_id: int = 0
    advertiser_id: str | None = None
    ads: int = 0
    creative_ids: Sequence[str] = ()
    old_creative_id: str | None = None
    away_since: date | None = None
    read_ads: int | None = None
    is_doubted: bool = False
    is_offer: bool = False
    verdict: Verdict | None = None
    """Whose account the advertiser is for the viewer. None if an advertiser is itself followed."""
    finding: BrandFinding | None = None
    parts: Sequence["Event"] = ()
    """The events that `ranking.merge` has put together in this one."""

    # Only `selection.with_details` fills in these:
    title: str = ""
    """What people call the domain, or the advertiser in its place."""
    advertiser: str = ""
    """What people call the advertiser."""
    shown: Sequence[StoredAd] = ()
    old: StoredAd | None = None
    """The ad with the headline from before a change."""

    concerns_client: bool = False
    """Whether it is a warning or a stranger at a client of the viewer; see `with_clients`."""

    move: Move | None = None
    is_owners: bool = True
    """Whether the advertiser of a move advertised for the domain's owner on the move's day."""
    # Only `selection.with_details` fills in these:
    phrase: str = ""
    old_phrase: str = ""
    variants: Sequence[str] = ()
    """The first phrases of the other `parts`."""
    former_topics: Sequence[int] = ()
    """Those of its phrase under earlier rules."""
    brand: str = ""
    """What people call the business behind the domain."""
    phrases: Sequence[Phrase] = ()
    """Its phrase as it was read, and the old phrase if there is one."""

    steps: Sequence["Event"] = ()
    """All moves of one offer in their order, if the event is one of them and tells all."""
    has_rough_day: bool = False
    """Whether a price was restored at some time between two checks that were days apart."""
    unread: int = 0
    """Further moves of the same summary that `biggest_moves` has only counted."""

    act: Act | None = None
    is_explained: bool = False
    """Whether an advertiser or a phrase ended with a stop, or a message began with a launch."""
    # Only `selection.with_details` fills in these, for acts:
    shared_words: str = ""
    running_ads: int | None = None
    """Of the domain, at its last check."""
    resumed_on: date | None = None
    """The day on which a stop ended."""

    under: Sequence["Event"] = ()
    """The offers and messages of a launch, or the endings of a stop, the biggest first."""
    more_under: int = 0
    """Further ones that were only counted."""
    net_reach_of_rest: float = 0
    """The reach of the cuts among the `unread` moves, less that of the rises."""
    is_at_rival: bool = False
    """Whether the viewer follows the domain only as a rival; see `with_clients`."""
    is_known: bool = False
    """Whether the viewer knows of the move or launch: from an earlier update, or as a client's."""
    opened: Sequence["Event"] = ()
    """The first of the `parts` or of those `under` it. Only `with_details` fills in these."""
    message_quote: str = ""
    """A new message with its ad's headline or opening. Only `with_details` fills this in."""
    is_only_listed: bool = False
    """Whether the act leads another period than the one that is viewed; see `acts.lead_day`."""
    later_ads: int = 0
    """The ads that a stranger has started since the arrival, if they share the arrival's row."""
    payer: str = ""
    """The name of an account that has made a move for the owner, if the owner has another name."""
    is_past: bool = False
    """Whether the row is told for a period that has ended, so that no sentence may say "now"."""
    replaces_stop: bool = False
    """Whether the row of a cutback also stands for the correction of a false stop."""

    @property
    def is_correction(self) -> bool:
        """Whether it is a return so early that the stop before was only a delay of the archive."""
        is_return = self.kind is Kind.ADS_RESUMED
        return is_return and self.act is not None and self.act.absent_days < SHORTEST_STOP

    @property
    def first_day(self) -> date:
        """The day of the earliest event in a folded row."""
        return min(one.day for one in (*self.members, *self.under))

    @property
    def members(self) -> list["Event"]:
        """The stored events that a row's own sentence tells: all steps of all wordings."""
        return [step for part in self.parts or (self,) for step in part.steps or (part,)]

    @property
    def ends_takedown(self) -> bool:
        """Whether the domain has ads again, in the old accounts or in another of its owner."""
        return self.kind in {Kind.ADS_BACK, Kind.ADS_MOVED}

    @property
    def is_restoration(self) -> bool:
        """Whether it is the end of a temporary cut."""
        return self.move is not None and self.move.kind is MoveKind.PRICE_RESTORED

    @property
    def is_single_day(self) -> bool:
        """Whether it is about words that only one ad showed, and only on one day."""
        return self.move is not None and self.move.is_single_day

    @property
    def has_current_ad(self) -> bool:
        """Whether the ad of its last step would show what its words are about."""
        return not (self.steps and (self.latest.is_restoration or self.latest.away_since))

    @property
    def row(self) -> NewsKind:
        """How its kind is ranked and told."""
        return NEWS[self.move.kind if self.move else self.kind]

    @property
    def latest(self) -> "Event":
        """The last step of its story, or else the event itself."""
        return self.steps[-1] if self.steps else self

    @property
    def count(self) -> int:
        """How many events it stands for."""
        return sum(1 + one.unread for one in self.parts or (self,))

    @property
    def new_ads(self) -> int:
        """How many new ads it reports. Summed over any events, no ad counts twice."""
        return sum(one.ads for one in self.parts or (self,) if one.kind is Kind.NEW_ADS)

    @property
    def ad_keys(self) -> Iterator[tuple[str, str]]:
        """The IDs of advertiser and creative of each ad that it names."""
        for one in self.parts or (self,):
            yield from ((one.advertiser_id or "", creative) for creative in one.creative_ids)
