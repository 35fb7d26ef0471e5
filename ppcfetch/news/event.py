"""`Event`: one item of news about a domain's ads, such as "Oak cut a price from $80 to $60".

A change to a phrase or offer, like that cut, is a *copy change*. A launch, stop or similar change
in the number of ads is a *volume change*. Related events are merged into one *row*, which is also
an `Event`:

- `parts` are events that share the row's sentence, such as the same cut in the ads for 42 towns.
- `steps` are one offer's successive changes: $80 to $60, and then back to $80.
- `under` has the copy changes listed beneath a volume change, such as a launch's new offers, the
  biggest first.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import Protocol

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_volume.thresholds import SHORTEST_STOP
from ppcfetch.ad_volume.volume_changes import VolumeChange
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import NEWS, CopyChangeKind, Kind, NewsKind
from ppcfetch.verdicts import Verdict


class BrandFindingNews(Protocol):
    """A brand alert's entry about a suspect, which uses the brand's words."""

    @property
    def target(self) -> DomainName:
        """The suspect: an advertiser or a domain."""

    @property
    def label(self) -> str:
        """The suspect's display name."""

    @property
    def claim(self) -> str:
        """The text after the name in a sentence, which says what the suspect does."""

    @property
    def quotation(self) -> str:
        """The ad text that ends the sentence, if any."""

    @property
    def path(self) -> str:
        """The URL path of the page with the suspect's ads."""


@dataclass(frozen=True, slots=True)
class Event:
    """Something that happened to a domain. `Kind` says what the stored fields mean."""

    # Columns of the table `events`, in the order in which queries select them.
    kind: Kind
    domain: DomainName
    """For a brand finding, the domain of the brand."""
    day: date
    known_at: datetime
    id: int = 0
    position: int | None = None
    """The serial number among all news; None for backfilled events."""
    check_id: int = 0
    """The ID of the check with which the event was stored."""
    advertiser_id: str | None = None
    ads: int = 0
    creative_ids: Sequence[str] = ()
    old_creative_id: str | None = None
    away_since: date | None = None
    """When an advertiser or phrase was last shown before its absence, or a takedown began."""
    read_ads: int | None = None
    """How many of the domain's active ads had their text read; None if all did."""
    is_doubted: bool = False
    """Whether an amount comes from a single picture, which OCR may have misread."""
    is_offer: bool = False

    # Set when events are loaded for a viewer (`queries`) and folded (`grouping.ranking.merge`).
    verdict: Verdict | None = None
    """Whose account the advertiser is, for the viewer. None if unknown or followed directly."""
    finding: BrandFindingNews | None = None
    parts: Sequence[Event] = ()

    # For display. These four fields are empty until `selection.with_details` loads them.
    title: str = ""
    """The display name of the domain, or of the advertiser that is followed in its place."""
    advertiser: str = ""
    """The advertiser's display name."""
    shown: Sequence[StoredAd] = ()
    """The example ads to display."""
    old: StoredAd | None = None
    """The ad with the headline from before a change."""

    concerns_client: bool = False
    """Whether this is a warning or an unreviewed advertiser at a client of the viewer."""

    copy_change: CopyChange | None = None
    is_owners: bool = True
    """Whether the change came from an account advertising for the domain's owner."""
    # For display. `with_details` loads the six fields from `phrase` to `phrases`.
    phrase: str = ""
    old_phrase: str = ""
    variants: Sequence[str] = ()
    """The first phrases of the other `parts`."""
    former_topics: Sequence[int] = ()
    """The topic IDs that its phrases had under earlier versions of the phrase rules."""
    brand: str = ""
    """The display name of the business behind the domain."""
    phrases: Sequence[Phrase] = ()
    """The parsed phrase, followed by the old phrase if there is one."""

    steps: Sequence[Event] = ()
    has_rough_day: bool = False
    """Whether the copy change is an edit, made at some time between two checks days apart."""
    unread: int = 0
    """In a summary of many price changes, how many more were counted but not loaded."""

    volume_change: VolumeChange | None = None
    is_explained: bool = False
    """Whether a volume change implies this: an ending in a stop, or a new phrase in a launch."""
    is_uncertain: bool = False
    """Whether a notification has deferred this copy change, and it is still not confirmed."""
    # For display. `with_details` loads these four fields for volume changes.
    shared_words: str = ""
    """The text that most ads of a launch have in common."""
    running_ads: int | None = None
    """The domain's number of running ads at its last check."""
    is_lower_bound: bool = False
    """Whether checks have missed ads of the domain, so that its counts are minimums."""
    resumed_on: date | None = None
    """The day on which a stop ended."""

    under: Sequence[Event] = ()
    more_under: int = 0
    """How many more rows belong in `under`, but were not loaded."""
    unloaded_net_impact: float = 0
    """The impact of the price cuts that `unread` counts, minus that of the rises."""
    is_at_rival: bool = False
    """Whether the viewer follows the domain only as a rival of a client."""
    is_known: bool = False
    """Whether the viewer already knows of this, from earlier news or because a client did it."""
    opened: Sequence[Event] = ()
    """The first events of `parts` or `under`, for the expanded row. Set by `with_details`."""
    message_quote: str = ""
    """A new phrase, quoted with its ad's headline or opening. Set by `with_details`."""
    is_only_listed: bool = False
    """Whether the change must not lead: a stop confirmed in June is no top story in May."""
    later_ads: int = 0
    """In the row of a third-party advertiser's arrival, the number of ads that it started later."""
    payer: str = ""
    """The name of the account that made a copy change for the owner, unless the names match."""
    may_be_reseller: bool = False
    """Whether it is only a guess that the `payer` works for the owner."""
    is_past: bool = False
    """Whether the row is shown for a period that has ended, so that no sentence may say "now"."""
    replaces_stop: bool = False
    """Whether this cutback also corrects a stop that was reported wrongly."""
    found_on: date | None = None
    """The day on which it became news, if it happened before the period for which it is shown."""

    @property
    def is_correction(self) -> bool:
        """Whether it is a return so early that the stop before was only a delay of the archive."""
        is_return = self.kind is Kind.ADS_RESUMED
        return (
            is_return
            and self.volume_change is not None
            and self.volume_change.absent_days < SHORTEST_STOP
        )

    @property
    def first_day(self) -> date:
        """The day of the earliest event in a folded row."""
        return min(event.day for event in (*self.members, *self.under))

    @property
    def changed_on(self) -> date:
        """The first day with the new ad text or, for an ending, without the old text."""
        return self.away_since + timedelta(days=1) if self.away_since else self.day

    @property
    def members(self) -> list[Event]:
        """The stored events that the row's sentence covers: all `steps` of all `parts`."""
        return [step for part in self.parts or (self,) for step in part.steps or (part,)]

    @property
    def ends_takedown(self) -> bool:
        """Whether the domain has ads again, in the old accounts or in another of its owner."""
        return self.kind in {Kind.ADS_BACK, Kind.ADS_MOVED}

    @property
    def is_restoration(self) -> bool:
        """Whether it is the end of a temporary price cut."""
        return (
            self.copy_change is not None and self.copy_change.kind is CopyChangeKind.PRICE_RESTORED
        )

    @property
    def is_single_day(self) -> bool:
        """Whether it is about words that only one ad showed, and only on one day."""
        return self.copy_change is not None and self.copy_change.is_single_day

    @property
    def is_hidden(self) -> bool:
        """Whether it gets no row of its own. It may still be listed beneath a volume change."""
        return self.is_explained or self.is_uncertain

    @property
    def has_current_ad(self) -> bool:
        """Whether the latest step's ad still shows the offer: it has not ended or been undone."""
        return not (self.steps and (self.latest.is_restoration or self.latest.away_since))

    @property
    def news_kind(self) -> NewsKind:
        """This kind's entry in `NEWS`, with its weight, label and sentence."""
        return NEWS[self.copy_change.kind if self.copy_change else self.kind]

    @property
    def latest(self) -> Event:
        """The last of `steps`, or the event itself if there are none."""
        return self.steps[-1] if self.steps else self

    @property
    def count(self) -> int:
        """The number of events that this row represents."""
        return sum(1 + part.unread for part in self.parts or (self,))

    @property
    def new_ads(self) -> int:
        """How many new ads it reports. Summed over any events, no ad counts twice."""
        return sum(part.ads for part in self.parts or (self,) if part.kind is Kind.NEW_ADS)

    @property
    def ad_keys(self) -> Iterator[tuple[str, str]]:
        """The (advertiser ID, creative ID) of each ad that the row names."""
        for part in self.parts or (self,):
            yield from ((part.advertiser_id or "", creative) for creative in part.creative_ids)
