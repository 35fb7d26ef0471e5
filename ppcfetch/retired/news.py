"""The retired form of news: the events of a domain, gathered into one `DomainNews`."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from datetime import UTC, datetime

from sqlalchemy import Connection

from ppcfetch.catalogue.figures import AsOf
from ppcfetch.catalogue.payers import PayingAdvertiser, read_domain_advertisers
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.days import archive_day, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.retired.replaced import read_replaced
from ppcfetch.tracking.events.kinds import MAX_AD_IDS, Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import EventFilter, read_events, with_details
from ppcfetch.tracking.news.rows.ranking import group_events, is_warning, merge, rank
from ppcfetch.tracking.watches.news import read_domain_statuses
from ppcfetch.words import sanitise_text


@dataclass(frozen=True, slots=True)
class Wording:
    """A new wording."""

    same: SameAds
    replaced: SameAds | None = None
    """What the same advertiser said until then; one ad stands for all that said it."""
    fetch_id: int = 0
    """The check that found it."""
    known_at: datetime = datetime(9999, 1, 1, tzinfo=UTC)
    """When it became news."""


@dataclass(frozen=True, slots=True)
class Window:
    """How many new ads of a domain are read. All of them are counted."""

    recent: int = 2_000
    """Without effect."""
    new: int = 300


@dataclass(frozen=True, slots=True)
class DomainNews:
    """What is new on a domain."""

    domain: DomainName
    checked_at: datetime | None
    """End of the last complete check; None if there was none."""
    compared: datetime | None
    """End of the check that it is compared with; None after the first check."""
    active: int = 0
    new: int = 0
    """Ads that were not there before."""
    quiet: int = 0
    """Ads that have gone quiet since."""
    newcomers: Sequence[PayingAdvertiser] = ()
    """Advertisers that became active, strangers first."""
    wordings: Sequence[Wording] = ()
    """New wordings, those with the most ads first."""
    gone: Sequence[PayingAdvertiser] = ()
    """Advertisers without active ads since."""
    failing_since: datetime | None = None
    """It could not be read completely since then."""
    ads: Sequence[StoredAd] = ()
    """The new ads, the newest first, at most a few hundred."""
    found_in: Mapping[str, int] = field(default_factory=dict, hash=False)
    """The check in which each newcomer became active."""
    has_first_check: bool = False
    """Whether the domain was first read to its end since then."""
    standing: Sequence[PayingAdvertiser] = ()
    """Strangers who pay, new or not. For a person who hears of the domain for the first time."""
    name: str | None = None
    """Of the advertiser that stands in place of the domain."""
    twins: Mapping[str, str] = field(default_factory=dict, hash=False)
    """What to call advertisers with equal names. All news that were read together share it."""
    away_since: Mapping[str, datetime] = field(default_factory=dict, hash=False)
    """When those newcomers were last shown that are back."""
    strangers: Sequence[PayingAdvertiser] = ()
    """Somebody else who was active all along, and has new ads."""
    lost: int = 0
    """Ads that the archive no longer lists, if next to none are left."""
    lost_in: int | None = None
    """The check that confirmed it."""
    read_ads: int | None = None
    """How many active ads are read, if there are more. New wordings rest on those."""
    events: Sequence[Event] = ()
    """What the other fields come from, ranked and with details."""
    running_ads: int | None = None

    @property
    def title(self) -> str:
        """What people call the domain or advertiser."""
        return self.twins.get(self.domain.name) or sanitise_text(self.name) or self.domain.unicode

    def ads_of(self, payer: PayingAdvertiser) -> Sequence[StoredAd]:
        """Return the new ads of one advertiser."""
        return [one for one in self.ads if one.ad.advertiser_id == payer.advertiser_id]

    @property
    def is_news(self) -> bool:
        """Whether there is anything to say. Ads go quiet all the time."""
        told = (self.new, self.newcomers, self.wordings, self.lost, self.gone, self.failing_since)
        return bool(self.events) or any(told)


def read_news(
    connection: Connection,
    domains: Sequence[DomainName],
    since: datetime,
    window: Window = Window(),
    *,
    viewer: int | None = None,
    with_first: bool = True,
) -> Sequence[DomainNews]:
    """Return what became known of each domain since a moment, as `gather_news` does.

    Verdicts are those that count for the viewer. Unless `with_first`, nothing is new in a first
    check.
    """
    span = EventFilter(known_after=since)
    events = read_events(connection, domains, span, viewer)
    if not with_first:
        began = read_events(connection, domains, span, kinds=[Kind.TRACKING_BEGAN])
        first_checks = {one.fetch_id for one in began}
        events = [one for one in events if one.fetch_id not in first_checks]
    statuses = read_statuses(connection, domains, since, with_first=with_first)
    return gather_news(connection, statuses, events, viewer, ads=window.new)


def read_statuses(
    connection: Connection,
    domains: Sequence[DomainName],
    since: datetime,
    *,
    with_first: bool = True,
) -> Sequence[DomainNews]:
    """Return each domain without events: its checks since a moment, its active and quiet ads."""
    return [
        DomainNews(**{one.name: getattr(status, one.name) for one in fields(status)})
        for status in read_domain_statuses(connection, domains, since, with_first=with_first)
    ]


def gather_news(
    connection: Connection,
    statuses: Sequence[DomainNews],
    events: Iterable[Event],
    viewer: int | None,
    *,
    ads: int = Window().new,
    payers: Iterable[tuple[DomainName, PayingAdvertiser]] = (),
) -> Sequence[DomainNews]:
    """Return the statuses with their events, the worst first, then those without any.

    At most `ads` new ads of a domain are read, those of somebody else first. Advertisers are read
    domain by domain, unless they are among the `payers` that the caller has read together.
    """
    known = {(domain, payer.advertiser_id): payer for domain, payer in payers}
    by_domain = group_events(events, lambda one: one.domain)
    chosen = (one for own in by_domain.values() for one in _with_few_ads(own, ads))
    detailed = with_details(connection, rank(chosen), MAX_AD_IDS)
    twins = read_disambiguated_names(
        connection, {key for one in detailed for key, _creative in one.ad_keys}
    )
    twins = {**twins, **(statuses[0].twins if statuses else {})}
    by_domain, wordings = (
        group_events(detailed, lambda one: one.domain),
        _wordings(connection, detailed),
    )
    places = {
        one: at for at, one in enumerate(group_events(merge(detailed), lambda one: one.domain))
    }
    found = [
        replace(
            _with_events(connection, status, by_domain.get(status.domain, ()), viewer, known=known),
            wordings=wordings.get(status.domain.name, ()),
            twins=twins,
        )
        for status in statuses
    ]
    return sorted(
        found,
        key=lambda one: (places.get(one.domain, len(places)), not one.failing_since, one.title),
    )


def _with_few_ads(events: Sequence[Event], most: int) -> Iterator[Event]:
    """Yield the events of a domain, naming at most so many new ads together."""
    for event in sorted(events, key=lambda one: (is_warning(one), one.day), reverse=True):
        if event.kind is Kind.NEW_ADS:
            yield replace(event, creative_ids=event.creative_ids[:most])
            most = max(0, most - len(event.creative_ids))
        else:
            yield event


def _wordings(connection: Connection, events: Sequence[Event]) -> Mapping[str, Sequence[Wording]]:
    """Return the new and changed wordings of each domain, with what they have replaced."""
    kinds = {Kind.WORDING_NEW, Kind.WORDING_CHANGED}
    worded = [one for one in events if one.kind in kinds and one.shown]
    by_domain = group_events(worded, lambda one: one.domain.name)
    new = {name: [SameAds(tuple(one.shown)) for one in own] for name, own in by_domain.items()}
    return {
        name: [
            Wording(same, SameAds((one.old,)) if one.old else similar, one.fetch_id, one.known_at)
            for one, same, similar in zip(by_domain[name], new[name], replaced, strict=True)
        ]
        for name, replaced in read_replaced(connection, new).items()
    }


def _with_events(
    connection: Connection,
    status: DomainNews,
    events: Sequence[Event],
    viewer: int | None,
    *,
    known: Mapping[tuple[DomainName, str], PayingAdvertiser],
) -> DomainNews:
    """Return a status with what its events say about ads and advertisers."""
    if not events:
        return status
    by_kind = group_events(events, lambda one: one.kind)
    new, takedowns = by_kind.get(Kind.NEW_ADS, ()), by_kind.get(Kind.TAKEN_DOWN, ())
    came = {one.advertiser_id or "": one for one in by_kind.get(Kind.ADVERTISER_ACTIVE, ())}
    gone = dict.fromkeys(one.advertiser_id or "" for one in by_kind.get(Kind.ADVERTISER_QUIET, ()))
    others = dict.fromkeys(one.advertiser_id or "" for one in new if is_warning(one))
    named = {*came, *gone, *others}
    payers = {key: known[status.domain, key] for key in named if (status.domain, key) in known}
    if status.checked_at and (asked := named - payers.keys()):
        as_of = AsOf(archive_day(status.checked_at))
        found = read_domain_advertisers(
            connection, status.domain, as_of, count=0, also=asked, viewer=viewer
        )
        payers |= {one.advertiser_id: one for one in found}
    latest_first = sorted(new, key=lambda one: one.day, reverse=True)
    return replace(
        status,
        events=events,
        new=sum(one.ads for one in new),
        ads=[ad for one in latest_first for ad in one.shown],
        newcomers=[payers[key] for key in came if key in payers],
        found_in={key: one.fetch_id for key, one in came.items()},
        away_since={key: start_of(one.away_since) for key, one in came.items() if one.away_since},
        strangers=[payers[key] for key in others if key in payers and key not in came],
        gone=[payers[key] for key in gone if key in payers],
        lost=max((one.ads for one in takedowns), default=0),
        lost_in=max((one.fetch_id for one in takedowns), default=None),
        read_ads=next((one.read_ads for one in events if one.read_ads is not None), None),
    )
