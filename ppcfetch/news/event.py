"""The types of a piece of news, on its way from the database to a page or an e-mail.

Suppose that Oak cuts the price of its tents from $80 to $60 in the ads for 42 towns, and a user
opens the inbox. The news passes through three stages, and each has a type that extends the last:

1. `selection.read_events` loads 42 `Event`s. They have IDs and numbers, which is enough to rank.
2. `ranking.merge` merges them into one `NewsRow`, because the user should read of the cut once.
3. If the row is on the requested page, `details.with_details` loads its names, phrases and ads.
   The result is a `DetailedRow`, from which "Oak cut a price from $80 to $60" can be written.

A *copy change* is a change to a phrase or offer, like that cut. A *volume change* is a launch, a
stop or a similar change in the number of ads. The *viewer* is the user for whom news is loaded.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, fields
from datetime import date, datetime, timedelta
from operator import attrgetter
from typing import Any, Protocol, Self, dataclass_transform, override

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


@dataclass_transform(frozen_default=True)
def _record[T](cls: type[T]) -> type[T]:
    """Make a dataclass that the type checker keeps frozen.

    `frozen=True` would make these large classes several times slower to build, and a page builds
    hundreds of them.
    """
    return dataclass(slots=True, unsafe_hash=True)(cls)


@_record
class Event:
    """One thing that happened to a domain's ads, as loaded for one viewer.

    Most events are rows of the table `events`, and `Kind` says what their columns mean. The others,
    such as a brand alert's findings, are built when they are read, and have the ID 0.
    """

    # The columns of `events`, in the order in which `selection` selects them.
    kind: Kind
    domain: DomainName
    """For a brand finding, the domain of the brand."""
    day: date
    known_at: datetime
    id: int = 0
    position: int | None = None
    """The serial number among all news; None for backfilled events."""
    check_id: int = 0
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

    # What exactly happened. An event has at most one of these three.
    copy_change: CopyChange | None = None
    volume_change: VolumeChange | None = None
    finding: BrandFindingNews | None = None

    # Who the advertiser is, in the viewer's eyes.
    verdict: Verdict | None = None
    """Whose account the advertiser is. None if that is unknown, or it is followed directly."""
    is_by_owner: bool = True
    """Whether the change came from an account that advertises for the domain's owner."""
    payer: str = ""
    """The name of an agency or other account that made a copy change for the owner.

    It is empty if the account is the owner's own, or is named after the domain.
    """
    may_be_reseller: bool = False
    """Whether it is only a guess that the `payer` works for the owner."""

    # What the domain's other checks and events say about this event.
    is_side_effect: bool = False
    """Whether a volume change implies this: an ending in a stop, or a new phrase in a launch."""
    is_day_approximate: bool = False
    """Whether the copy change is an edit, made at some time between two checks days apart."""
    running_ads: int | None = None
    """The domain's number of running ads at its last check.

    It is loaded for an advertiser that has gone quiet, and for a volume change's `DetailedRow`.
    """

    # Marks that a page, report or notification sets to change an event's rank or to hide it.
    concerns_client: bool = False
    """Whether this is a warning or an unreviewed advertiser at a client of the viewer."""
    is_at_rival: bool = False
    """Whether the viewer follows the domain only as a rival of a client."""
    is_known_to_viewer: bool = False
    """Whether the viewer already knows of this, from earlier news or because a client did it."""
    is_uncertain: bool = False
    """Whether a notification has deferred this copy change, and it is still not confirmed."""
    cannot_lead: bool = False
    """Whether the change must not lead: a stop confirmed in June is no top story in May."""
    found_on: date | None = None
    """The day on which it became news, if it happened before the period for which it is shown."""

    # `biggest_changes` loads only a domain's biggest copy changes, and counts the others here.
    unloaded_price_changes: int = 0
    """On the biggest of a product feed's price changes, how many others were not loaded."""
    unloaded_net_impact: float = 0
    """The impact of the cuts among `unloaded_price_changes`, minus that of the rises."""
    unloaded_nested_rows: int = 0
    """How many rows belong beneath this event (see `NewsRow.nested_rows`), but were not loaded."""

    @property
    def news_kind(self) -> NewsKind:
        """This kind's entry in `NEWS`, with its weight, label and sentence."""
        if self.copy_change:
            return NEWS[self.copy_change.kind]
        return NEWS[self.kind]

    @property
    def is_backfilled(self) -> bool:
        """Whether it was worked out from the domain's past, and so never announced as news."""
        return self.position is None

    @property
    def changed_on(self) -> date:
        """The first day with the new ad text or, for an ending, without the old text."""
        if self.away_since:
            return self.away_since + timedelta(days=1)
        return self.day

    @property
    def new_ads(self) -> int:
        """How many new ads it reports. Summed over any events, no ad counts twice."""
        if self.kind is Kind.NEW_ADS:
            return self.ads
        return 0

    @property
    def ends_takedown(self) -> bool:
        """Whether the domain has ads again, in the old accounts or in another of its owner."""
        return self.kind in {Kind.ADS_BACK, Kind.ADS_MOVED}

    @property
    def is_correction(self) -> bool:
        """Whether it is a return so early that the stop before was only a delay of the archive."""
        if self.kind is not Kind.ADS_RESUMED or self.volume_change is None:
            return False
        return self.volume_change.absent_days < SHORTEST_STOP

    @property
    def is_restoration(self) -> bool:
        """Whether it is the end of a temporary price cut."""
        change = self.copy_change
        return change is not None and change.kind is CopyChangeKind.PRICE_RESTORED

    @property
    def is_single_day(self) -> bool:
        """Whether it is about words that only one ad showed, and only on one day."""
        return self.copy_change is not None and self.copy_change.is_single_day

    @property
    def is_hidden(self) -> bool:
        """Whether it gets no row of its own. It may still be listed beneath a volume change."""
        return self.is_side_effect or self.is_uncertain


@_record
class NewsRow(Event):
    """One item in a list of news: an event, and the related events that were merged into it.

    The inherited fields are those of the leading event, except that merging adjusts a few, such as
    `ads` and `known_at`, to cover the whole row. An event without relatives is a row by itself.

    A row holds other events in three ways: side by side (`parts`), one after another (`steps`), and
    in a list beneath its sentence (`nested_rows`).
    """

    parts: Sequence[NewsRow] = ()
    """The events that share the row's sentence, such as the same cut in the ads for 42 towns.

    They include the leading event. A row that has absorbed no other has no parts.
    """
    steps: Sequence[NewsRow] = ()
    """One offer's successive changes, if it has several: $80 to $60, and then back to $80."""
    nested_rows: Sequence[NewsRow] = ()
    """The copy changes listed beneath the row, such as a launch's new offers, the biggest first."""
    later_ads: int = 0
    """In the row of a third-party advertiser's arrival, the number of ads that it started later."""
    replaces_stop: bool = False
    """Whether this cutback also corrects a stop that was reported wrongly."""
    resumed_on: date | None = None
    """The day on which a stop ended. `merge` knows it only if the return is among its events."""

    @property
    def parts_or_self(self) -> Sequence[NewsRow]:
        """The row's `parts`, or just the row if it has absorbed no other."""
        return self.parts or [self]

    @property
    def single_events(self) -> list[NewsRow]:
        """The single events that the row's sentence covers: all `steps` of all `parts`."""
        events: list[NewsRow] = []
        for part in self.parts_or_self:
            events += part.steps or [part]
        return events

    @property
    def latest(self) -> NewsRow:
        """The last of `steps`, or the row itself if there are none."""
        return self.steps[-1] if self.steps else self

    @property
    def first_day(self) -> date:
        """The day of the row's earliest event, including those listed beneath it."""
        return min(event.day for event in (*self.single_events, *self.nested_rows))

    @property
    def count(self) -> int:
        """The number of the row's parts, including those that were not loaded; at least 1."""
        return sum(1 + part.unloaded_price_changes for part in self.parts_or_self)

    @property
    @override
    def new_ads(self) -> int:
        """How many new ads the row's parts report together."""
        return sum(part.ads for part in self.parts_or_self if part.kind is Kind.NEW_ADS)

    @property
    def ad_keys(self) -> Iterator[tuple[str, str]]:
        """The (advertiser ID, creative ID) of each ad that the row names."""
        for part in self.parts_or_self:
            for creative_id in part.creative_ids:
                yield part.advertiser_id or "", creative_id

    @property
    def has_current_ad(self) -> bool:
        """Whether the latest step's ad still shows the offer: it has not ended or been undone."""
        if not self.steps:
            return True
        return not (self.latest.is_restoration or self.latest.away_since)


@_record
class DetailedRow(NewsRow):
    """A news row with the names, phrases and example ads that its sentence needs.

    Its `steps` have their details too. Its `parts` and `nested_rows` have none, as there may be
    hundreds of them.
    """

    steps: Sequence[DetailedRow] = ()
    listed_rows: Sequence[DetailedRow] = ()
    """What an expanded row lists: the first `parts` of a copy change, or the first `nested_rows`.

    Of their details, only the phrases are loaded, and their own `steps` have none.
    """

    # Display names.
    title: str = ""
    """The name of the domain, or of the advertiser that is followed in its place."""
    brand: str = ""
    """The name of the business behind the domain. It may be empty if the sentence needs none."""
    advertiser: str = ""

    # Example ads.
    example_ads: Sequence[StoredAd] = ()
    old_ad: StoredAd | None = None

    # The phrases of a copy change.
    phrase: str = ""
    old_phrase: str = ""
    phrases: Sequence[Phrase] = ()
    """The parsed phrase, followed by the old phrase if there is one."""
    variants: Sequence[str] = ()
    """The phrases of the next few `parts`."""
    former_topics: Sequence[int] = ()
    """The topic IDs that its phrases had under earlier versions of the phrase rules."""
    message_quote: str = ""
    """A new phrase, quoted with its ad's headline or opening."""

    # The details of a volume change.
    shared_words: str = ""
    """The text that most ads of a launch have in common."""
    is_lower_bound: bool = False
    """Whether checks have missed ads of the domain, so that its counts are minimums."""

    is_past: bool = False
    """Whether the row is shown for a period that has ended, so that no sentence may say "now"."""

    @classmethod
    def of(cls, row: NewsRow, **details: Any) -> Self:
        """Return a row with the given details, for `details.with_details`. The others are empty."""
        values = dict(zip(_ROW_FIELDS, _row_values(row), strict=True))
        values["steps"] = tuple(cls.of(step) for step in row.steps)
        return cls(**values | details)

    @property
    @override
    def latest(self) -> DetailedRow:
        """The last of `steps`, or the row itself if there are none."""
        return self.steps[-1] if self.steps else self


_event_values = attrgetter(*(field.name for field in fields(Event)))
_ROW_FIELDS = [field.name for field in fields(NewsRow)]
_row_values = attrgetter(*_ROW_FIELDS)


def as_row(event: Event) -> NewsRow:
    """Return an event as a row by itself. A row is returned as it is."""
    if isinstance(event, NewsRow):
        return event
    return NewsRow(*_event_values(event))
