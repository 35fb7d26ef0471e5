"""What a client's rivals did in a period, in words that the client knows."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from enum import IntEnum, auto
from itertools import chain, compress, filterfalse

from babel.dates import format_date
from sqlalchemy import Connection

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import NEWS
from ppcfetch.reporting.reports.offers import Offer
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.tense import in_tense_of
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.ranked_news import BiggestEvents, read_ranked_news
from ppcfetch.tracking.news.reading.takedowns import read_takedowns
from ppcfetch.tracking.news.rows.move_rows import fold_wordings, without_doubted_parts
from ppcfetch.tracking.news.rows.ranking import BIGGEST, group, is_feed, is_minor, rank
from ppcfetch.tracking.news.rows.reach import reach_of
from ppcfetch.tracking.news.words.clause import Clause, grounds_of
from ppcfetch.tracking.news.words.line import Line
from ppcfetch.tracking.news.words.move_words import describe_move, quote_move, size_of, tell_move
from ppcfetch.tracking.news.words.sentences import describe_row
from ppcfetch.tracking.phrases.keys import key_of
from ppcfetch.verdicts import Verdict
from ppcfetch.words import LOCALE, _, isolate, number, plain

_OF_FURTHER_RIVALS = 2
_FOLDED = 10
"""Further changes of a rival that open on the page, if the rival is shown in detail."""
_OF_BEGINNINGS = (Kind.WORDING_NEW, Kind.WORDING_CHANGED, "running")
"""In the keys of the rows about one offer. New rules may turn one of these rows into another."""


class ChangeKind(IntEnum):
    """What a rival did, for programs. The product follows `news_kinds.NEWS`."""

    TAKEDOWN = auto()
    ADS_BACK = auto()
    PRICE_CUT = auto()
    BIGGER_DISCOUNT = auto()
    PRICE_RISE = auto()
    SMALLER_DISCOUNT = auto()
    CHANGED_OFFER = auto()
    NEW_OFFER = auto()
    CHANGED_HEADLINE = auto()
    NEW_HEADLINE = auto()
    ENDED_OFFER = auto()
    NEW_ADVERTISER = auto()
    ENDED_HEADLINE = auto()
    RUNNING_OFFER = auto()
    OTHER = auto()


_CHANGE_KINDS: Mapping[str, ChangeKind] = {
    "ads_back": ChangeKind.ADS_BACK,
    "ads_moved": ChangeKind.ADS_BACK,
    "price_cut": ChangeKind.PRICE_CUT,
    "price_rise": ChangeKind.PRICE_RISE,
    "bigger_discount": ChangeKind.BIGGER_DISCOUNT,
    "smaller_discount": ChangeKind.SMALLER_DISCOUNT,
    "new_offer": ChangeKind.NEW_OFFER,
    "taken_down": ChangeKind.TAKEDOWN,
    "lower_price": ChangeKind.PRICE_CUT,
    "higher_price": ChangeKind.PRICE_RISE,
    "price_restored": ChangeKind.ENDED_OFFER,
    "offer_changed": ChangeKind.CHANGED_OFFER,
    "also_advertised": ChangeKind.NEW_OFFER,
    "new_amount": ChangeKind.NEW_HEADLINE,
    "new_phrase": ChangeKind.NEW_HEADLINE,
    "offer_ended": ChangeKind.ENDED_OFFER,
    "advertiser_active": ChangeKind.NEW_ADVERTISER,
}


@dataclass(frozen=True, slots=True)
class Change:
    """One line about a rival."""

    kind: ChangeKind
    words: str
    day: date | None
    was: str = ""
    is_doubted: bool = False
    offer: Offer | None = None
    ad_key: tuple[str, str, str] | None = None
    """An ad that shows it."""
    paid_by: str = ""
    """Who pays for that ad, unless that advertiser speaks for the rival."""
    key: str = ""
    """Names the row for an author who unticks it."""
    label: str = ""
    note: str = ""
    sentence: str = ""
    """The whole change in words, if the change is a major move."""
    place: int = 0
    """Its rank among the changes of all rivals."""
    former_keys: Collection[str] = ()
    """What `key` may have been before the rules for phrases changed, or as a row of its own."""
    line: Line = Line("")  # noqa: RUF009 - it is frozen
    """The words that the client reads."""
    topics: Collection[int] = ()
    """Those of all offers that the row tells of."""
    under: Sequence["Change"] = ()
    """The first offers and messages of a launch, or endings of a stop, also unticked ones."""
    reach: float = 0
    event_ids: Sequence[int] = ()
    """The stored events that its words tell."""
    is_only_listed: bool = False
    """Whether the row is an act that leads the report of another period."""
    phrases: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The new phrases that the row tells of, by their grounds."""


@dataclass(frozen=True, slots=True)
class Changes:
    """What one rival did."""

    domain: DomainName
    listed: Sequence[Change]
    counts: Mapping[ChangeKind, int]
    """Of all its changes, listed or not, except minor ones."""
    more: int
    """How many are not listed."""
    further: Sequence[Change] = ()
    """The first of those."""

    @property
    def key_of_further(self) -> str:
        """Names all changes that are not listed, for an author who unticks them."""
        return f"{self.domain.name}/further"


def read_changes(  # noqa: PLR0913 - its released arguments stay
    connection: Connection,
    rivals: Sequence[DomainName],
    period: Period,
    author: int,
    *,
    names: Mapping[str, str] | None = None,
    in_detail: Collection[DomainName],
    with_acts: bool = True,
    listed: int = BIGGEST,
    with_feeds: bool = True,
    unticked: Collection[str] = (),
    with_payers: bool = True,
    is_over: bool = False,
) -> Sequence[Changes]:
    """Return the rivals of which there is something to say, the one with the most important first.

    An earlier takedown that still lasts is among the changes, since it explains the figures.
    No launch quotes an `unticked` offer. `with_feeds` allows a row for many price changes together,
    and `with_payers` rows for the acts of other accounts than a rival's own.
    """
    wanted = BiggestEvents(
        {one: listed + _FOLDED if one in in_detail else _OF_FURTHER_RIVALS for one in rivals},
        period.first,
        period.last,
        kinds={kind for kind in Kind if NEWS[kind].is_reported},
        with_acts=with_acts,
        with_payers=with_payers,
        of_any_reach=not with_feeds,
    )
    takedowns = [one for one in read_takedowns(connection, rivals) if one.day < period.first]
    news = read_ranked_news(connection, wanted, author, beside=takedowns, adapt=_for_client)
    unread = defaultdict[str, Counter[ChangeKind]](Counter)
    for (name, kind), count in news.further.items():
        unread[name][_CHANGE_KINDS.get(kind, ChangeKind.OTHER)] += count
    ranked = _ranked(news.rows, with_feeds=with_feeds and with_acts)
    found = group(ranked, lambda one: one.domain)
    # Only the rows that are listed in detail get an ad beside them.
    detailed = [own for domain, own in found.items() if domain in in_detail]
    brief = (own[:_OF_FURTHER_RIVALS] for domain, own in found.items() if domain not in in_detail)
    others = chain(*(own[listed : listed + _FOLDED] for own in detailed), *brief)
    [with_ad] = news.detailed([one for own in detailed for one in own[:listed]])
    [without_ad] = news.detailed(list(others), ads=0)
    shown = [
        _renamed(_without_later_count(in_tense_of(period, row, is_over=is_over)), names or {})
        for row in with_ad + without_ad
    ]
    edited = {key.partition("/")[0] for key in unticked}
    shown = [_with_bare_messages(one) if one.domain.name in edited else one for one in shown]
    places = {one.id: place for place, one in enumerate(ranked)}
    rows = {
        domain: [replace(_of_row(one, period, unticked), place=places[one.id]) for one in own]
        for domain, own in group(shown, lambda one: one.domain).items()
    }
    return [
        _changes(own, rows[domain], unread[domain.name], listed) for domain, own in found.items()
    ]


def with_unticked_keys(changes: Changes, unticked: Collection[str]) -> Changes:
    """Return a rival's changes, where a row that was unticked by a former key has that key."""

    def keyed(row: Change) -> Change:
        key = next((one for one in row.former_keys if one in unticked), row.key)
        return replace(row, key=key, under=tuple(map(keyed, row.under)))

    listed, further = ([*map(keyed, rows)] for rows in (changes.listed, changes.further))
    return replace(changes, listed=listed, further=further)


def without_unticked(changes: Changes, unticked: Collection[str]) -> Changes:
    """Return a rival's changes without some rows. No row that the author has not seen moves up."""
    changes = with_unticked_keys(changes, unticked)
    listed = [one for one in changes.listed if one.key not in unticked]
    further = [one for one in changes.further if one.key not in unticked]
    counts = Counter(changes.counts)
    if changes.key_of_further in unticked:
        return Changes(changes.domain, listed, counts & Counter(one.kind for one in listed), 0)
    counts -= Counter(
        one.kind for one in (*changes.listed, *changes.further) if one.key in unticked
    )
    more = changes.more - len(changes.further) + len(further)
    return Changes(changes.domain, listed, counts, more, further)


def keys_of_offers(every: Iterable[Changes], unticked: Collection[str]) -> set[str]:
    """Return the keys of the running offers that unticked rows tell of."""
    return {
        f"{own.domain.name}/running{topic}"
        for own in every
        for top in (*own.listed, *own.further)
        for row in (top, *top.under)
        if any(key in unticked for key in (row.key, *row.former_keys))
        for topic in row.topics
    }


def unconfirmed_keys(every: Iterable[Changes]) -> set[str]:
    """Return the keys of the rows that a report has only if its author ticks them."""
    return {one.key for own in every for one in (*own.listed, *own.further) if one.is_doubted}


def _ranked(merged: Iterable[Event], *, with_feeds: bool) -> Sequence[Event]:
    """Return a row for each major change, the unconfirmed ones last.

    A new advertiser is a warning to a brand's guardian, but to a client it is less than a move.
    """
    major = filterfalse(is_minor, merged) if with_feeds else rank(_rows_of_older_link(merged))
    rows = map(without_doubted_parts, major)
    return sorted(rows, key=lambda one: (one.is_doubted, one.kind is Kind.ADVERTISER_ACTIVE))


def _for_client(events: Sequence[Event]) -> list[Event]:
    return list(_with_arrivals_at_rivals(list(filter(_is_told, events))))


def _with_arrivals_at_rivals(events: Sequence[Event]) -> Iterator[Event]:
    """Yield the events so that the arrival of an act's payer joins the act, and warns nobody."""
    payers = {(one.domain, one.advertiser_id) for one in events if one.act}
    for one in events:
        has_act = one.kind is Kind.ADVERTISER_ACTIVE and (one.domain, one.advertiser_id) in payers
        yield replace(one, is_at_rival=True, verdict=None) if has_act else one


def _rows_of_older_link(merged: Iterable[Event]) -> Iterator[Event]:
    """Yield what an earlier release listed: each price and ending alone, however few its ads."""
    for row in merged:
        singles = row.parts if row.move and row.away_since else ()
        for one in fold_wordings(row.parts) if is_feed(row) else singles or (row,):
            move = one.move
            was_listed = move and one.is_owners and not (move.is_minor or move.is_small)
            if was_listed or not is_minor(one):
                yield one


def _changes(
    events: Sequence[Event], rows: Sequence[Change], unread: Counter[ChangeKind], listed: int
) -> Changes:
    counts = Counter(_kind(one) for one in events if one.verdict is not Verdict.OTHER)
    more = len(events) - len(rows[:listed]) + unread.total()
    return Changes(events[0].domain, rows[:listed], counts + unread, more, rows[listed:])


def _is_told(event: Event) -> bool:
    """A rival's own account, or one that is back, is no news."""
    if event.kind is Kind.ADVERTISER_ACTIVE:
        return event.away_since is None and event.verdict is not Verdict.OWN
    return event.row.is_reported


def _without_later_count(row: Event) -> Event:
    """Return a row whose sentence does not speak of now, if the period is over."""
    return replace(row, running_ads=None) if row.act and row.is_past else row


def _with_bare_messages(event: Event) -> Event:
    """Return a row that quotes messages without their ads' other words, which may be unticked."""
    return replace(event, message_quote="", opened=[*map(_with_bare_messages, event.opened)])


def _renamed(event: Event, names: Mapping[str, str]) -> Event:
    """Return an event whose sentence calls its domain as the report does."""
    name = names.get(event.domain.name)
    return replace(event, brand=name, title=name) if name else event


def _kind(event: Event) -> ChangeKind:
    return _CHANGE_KINDS.get(event.move.kind if event.move else event.kind, ChangeKind.OTHER)


def _key(event: Event) -> str:
    if event.move is None:
        return f"{event.domain.name}/event{event.id}"
    if is_feed(event):
        return f"{event.domain.name}/prices"
    return f"{event.domain.name}/{event.kind}{event.move.family or event.move.topic}"


def _former_keys(event: Event) -> list[str]:
    kinds = [event.kind] if event.away_since else _OF_BEGINNINGS
    topics = sorted(event.former_topics)
    keys = [f"{event.domain.name}/{kind}{topic}" for topic in topics for kind in kinds]
    if event.move and not event.away_since:  # A launch becomes a cut when the old price ends.
        own = dict.fromkeys((event.move.topic, event.move.family or event.move.topic))
        keys += [f"{event.domain.name}/{kind}{one}" for one in own for kind in kinds[:2]]
    return keys


def _can_feature(event: Event, ad: StoredAd) -> bool:
    """Return whether a small card of an ad shows an event's phrase, and no raw placeholder."""
    headline = ad.content.words.headline or ""
    parts = event.phrase.split(" - ")
    return "{" not in headline and all(key_of(one) in key_of(headline) for one in parts)


def _of_row(row: Event, period: Period, unticked: Collection[str]) -> Change:
    """Return a row whose words have nothing that is unconfirmed, or unticked under an act."""
    members = row.opened if row.under else ()
    under = [_of_event(replace(one, brand=row.brand, title=row.title), period) for one in members]
    if under:
        ticked = (not any(key in unticked for key in one.former_keys) for one in under)
        kept = [one for one in compress(row.opened, ticked) if not one.is_doubted]
        if len(kept) < len(under):  # The launch's ads show the same words.
            rest = row.under[len(under) :]
            row = replace(row, under=[*kept, *rest], opened=kept, shown=(), shared_words="")
    change = replace(_of_event(row, period), under=under)
    if is_feed(row):  # Its box is for this month's row, and not for the offers that it counts.
        key = f"{change.key}{period.last:%Y%m}"
        return replace(change, key=key, former_keys=[key, *change.former_keys], topics=())
    return change


def _keys_of_members(row: Event) -> list[str]:
    members = (row, *row.steps, *(row.opened if row.move else ()), *row.members)
    return list(dict.fromkeys(key for one in members for key in (_key(one), *_former_keys(one))))


def _topics(row: Event) -> set[int]:
    return {one.move.topic for part in (row, *row.under) for one in part.members if one.move}


def _with_stop_first(line: Line, takedown: Event, period: Period) -> Line:
    """Return a takedown's words. If the rival had stopped before, the stop is the client's news."""
    stop = takedown.members[-1]
    if stop.act is None or not stop.act.before:
        return line
    words = _("{} appears to have stopped advertising on {};").format(
        isolate(takedown.title),
        format_date(stop.day, "d MMMM" + " y" * (stop.day.year != period.last.year), LOCALE),
    )
    removal = _("Later, {} of its past ads left Google’s archive, which gives no reason.")
    return replace(
        line,
        event=words,
        subject=count_ads(stop.act.before),
        rest=_(" had been running"),
        evidence=removal.format(number(takedown.ads)),
        has_days=True,
    )


def _of_event(event: Event, period: Period) -> Change:
    # The author's verdicts are not for the client.
    line = (
        describe_move(event, period.last)
        if event.move
        else describe_row(replace(event, verdict=None))
    )
    if event.kind is Kind.TAKEN_DOWN:
        line = replace(_with_stop_first(line, event, period), is_warning=False)
        line = line.with_clauses(Clause((), grounds_of(*event.members)), ())
    last = event.latest
    is_current = event.has_current_ad and not (event.move and event.away_since)
    ad = next((one for one in last.shown if is_current and _can_feature(last, one)), None)
    return Change(
        _kind(event),
        quote_move(event) or line.subject,
        event.away_since if event.move and event.away_since else event.day,
        event.old_phrase,
        event.is_doubted,
        ad_key=(ad.domain.name, ad.ad.advertiser_id, ad.ad.creative_id) if ad else None,
        key=_key(event),
        label=event.row.label,
        note=size_of(event),
        sentence=tell_move(event),
        former_keys=_keys_of_members(event),
        line=line,
        topics=_topics(event),
        reach=reach_of(event),
        is_only_listed=event.is_only_listed,
        phrases={
            grounds_of(move)[0]: plain(move.phrases[0].text)
            for move in (event, *event.steps, *event.opened)
            if move.phrases and not move.away_since
        },
        event_ids=sorted({one.id for part in (event, *event.opened) for one in part.members}),
    )
