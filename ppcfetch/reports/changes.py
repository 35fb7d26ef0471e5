"""Turn the news about a client's rivals into report rows, such as "Elm cut $80 to $60".

The input is `Event`s. An event is a volume change, such as a launch or stop, or a copy change, such
as a new offer. A copy change with `away_since` is an ending. Related events arrive merged into one,
which lists them in `parts`, `steps` and `members`. A topic is an offer ID.

Each output row has a key, such as `oak.example/event12`, by which the report's author can untick it
to leave it out. An unconfirmed row (`is_doubted`) has an amount that OCR may have misread.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from itertools import filterfalse

from babel.dates import format_date
from sqlalchemy import Connection

from ppcfetch.ad_copy.keys import ocr_key
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import LOCALE, _, isolate_bidi, number, sanitise_text
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.copy_rows import fold_wordings, without_doubted_parts
from ppcfetch.news.grouping.impact import impact_of
from ppcfetch.news.grouping.ranking import (
    MAX_RIVAL_ROWS,
    group_events,
    is_minor,
    is_price_feed,
    rank,
)
from ppcfetch.news.queries.ranked_news import BiggestEvents, read_ranked_news
from ppcfetch.news.queries.selection import PeriodRule
from ppcfetch.news.queries.takedowns import read_takedowns
from ppcfetch.news.sentences.clause import Clause, dependencies_of
from ppcfetch.news.sentences.copy_changes import (
    change_sentence,
    describe_copy_change,
    format_price_change,
    quote_copy_change,
)
from ppcfetch.news.sentences.line import EventText
from ppcfetch.news.sentences.sentences import describe_row
from ppcfetch.news_kinds import NEWS, CopyChangeKind, Kind
from ppcfetch.reports.offers import Offer
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.tense import in_tense_of
from ppcfetch.verdicts import Verdict

_MAX_SHORT_ROWS = 2
"""A rival that is not shown in detail gets at most this many rows."""
_MAX_COLLAPSED_ROWS = 10
"""A rival shown in detail gets up to this many extra rows in an expandable section."""
_OFFER_ENDINGS = (CopyChangeKind.OFFER_ENDED, CopyChangeKind.PRICE_RESTORED)
_OFFER_KEY_KINDS = (Kind.WORDING_NEW, Kind.WORDING_CHANGED, "running")
"""The kinds in the row keys of one offer. New phrase rules may turn one kind into another."""


@dataclass(frozen=True, slots=True)
class RivalChange:
    """One row of a report: something that a rival did."""

    words: str
    day: date | None
    was: str = ""
    """The phrase before the change."""
    is_doubted: bool = False
    offer: Offer | None = None
    ad_key: tuple[str, str, str] | None = None
    """The domain, advertiser ID and creative ID of an example ad."""
    key: str = ""
    """Identifies the row when the author unticks it."""
    label: str = ""
    note: str = ""
    sentence: str = ""
    """The whole change in words, if it is a major one."""
    place: int = 0
    """The row's rank among the changes of all rivals; lower is more important."""
    former_keys: Collection[str] = ()
    """Keys that the row may have had before phrases were regrouped or rows were merged."""
    line: EventText = EventText("")  # noqa: RUF009 - it is frozen
    """The words that the client reads."""
    topics: Collection[int] = ()
    """The topics of all offers that the row reports."""
    under: Sequence[RivalChange] = ()
    """Nested rows, ticked or not: a launch's first offers and ad messages, or a stop's endings."""
    impact: float = 0
    """The size of the change times the fraction of ads affected."""
    event_ids: Sequence[int] = ()
    """The stored events that the row reports."""
    is_only_listed: bool = False
    """Whether the row belongs to another period too, and must not open this one's report."""
    phrases: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The new phrases that the row reports, keyed by their event, as in `event:12`."""
    is_takedown: bool = False
    is_ended_offer: bool = False
    """Whether the row reports that an offer or a temporary price has ended."""
    found_on: date | None = None
    """The day on which the change was found, if it happened before the report's period."""


@dataclass(frozen=True, slots=True)
class RivalChanges:
    """The report rows about one rival."""

    domain: DomainName
    listed: Sequence[RivalChange]
    more: int
    """How many changes are not in `listed`."""
    further: Sequence[RivalChange] = ()
    """The first of the unlisted changes, for the expandable section."""

    @property
    def key_of_further(self) -> str:
        """The key of the checkbox that unticks all unlisted changes together."""
        return f"{self.domain.name}/further"


def read_changes(  # noqa: PLR0913 - options with defaults
    connection: Connection,
    rivals: Sequence[DomainName],
    period: ReportPeriod,
    author: int,
    *,
    names: Mapping[str, str] | None = None,
    in_detail: Collection[DomainName],
    with_volume_changes: bool = True,
    listed: int = MAX_RIVAL_ROWS,
    with_feeds: bool = True,
    unticked: Collection[str] = (),
    with_payers: bool = True,
    is_over: bool = False,
    rule: PeriodRule = PeriodRule.HAPPENED_OR_FOUND,
    filter_events: Callable[[Sequence[Event]], Sequence[Event]] = list,
) -> Sequence[RivalChanges]:
    """Return the changes of each rival that has any, the rival with the biggest news first.

    `listed` is the number of main rows for a rival that is `in_detail`. `unticked` has the keys of
    offers that a launch's row must not quote. `with_volume_changes` includes volume changes, and
    `with_payers` those of third-party advertisers too. `with_feeds` sums up many price changes in
    one row, and `is_over` forces the past tense.
    `filter_events` gets the events before they are merged into rows, and returns those to report.
    """
    query = BiggestEvents(
        {
            rival: listed + _MAX_COLLAPSED_ROWS if rival in in_detail else _MAX_SHORT_ROWS
            for rival in rivals
        },
        period.first,
        period.last,
        kinds={kind for kind in Kind if NEWS[kind].is_reported},
        rule=rule,
        with_volume_changes=with_volume_changes,
        with_payers=with_payers,
        of_any_impact=not with_feeds,
    )
    # If Google removed a rival's ads before the period, say so too: it explains the figures.
    takedowns = [event for event in read_takedowns(connection, rivals) if event.day < period.first]
    news = read_ranked_news(
        connection,
        query,
        author,
        beside=takedowns,
        adapt=lambda events: _for_client(filter_events(events)),
    )
    # `news.further` counts the smaller copy changes that were not loaded, by domain and kind.
    unloaded = Counter[str]()
    for (name, _kind), count in news.further.items():
        unloaded[name] += count
    ranked = _rank_major_rows(news.rows, with_feeds=with_feeds and with_volume_changes)
    events_by_rival = group_events(ranked, lambda row: row.domain)
    # Load the texts of the events that will be shown. Only detailed main rows get an example ad.
    main_events: list[NewsRow] = []
    collapsed_events: list[NewsRow] = []
    short_events: list[NewsRow] = []
    for domain, events in events_by_rival.items():
        if domain in in_detail:
            main_events += events[:listed]
            collapsed_events += events[listed : listed + _MAX_COLLAPSED_ROWS]
        else:
            short_events += events[:_MAX_SHORT_ROWS]
    [with_ad] = news.detailed(main_events)
    [without_ad] = news.detailed(collapsed_events + short_events, ads=0)
    shown_events = [
        _renamed(_without_current_count(in_tense_of(period, row, is_over=is_over)), names or {})
        for row in with_ad + without_ad
    ]
    # Long quotations could reveal an unticked offer, so shorten them for those rivals.
    edited_domains = {key.partition("/")[0] for key in unticked}
    shown_events = [
        _with_bare_messages(row) if row.domain.name in edited_domains else row
        for row in shown_events
    ]
    ranks = {row.id: index for index, row in enumerate(ranked)}
    rows = {
        domain: [replace(_build_row(row, period, unticked), place=ranks[row.id]) for row in events]
        for domain, events in group_events(shown_events, lambda row: row.domain).items()
    }
    return [
        _build_rival_changes(events, rows[domain], unloaded[domain.name], listed)
        for domain, events in events_by_rival.items()
    ]


def with_unticked_keys(changes: RivalChanges, unticked: Collection[str]) -> RivalChanges:
    """Give each row that was unticked under a former key that key again, so it stays unticked."""

    def rekey(row: RivalChange) -> RivalChange:
        key = next((former for former in row.former_keys if former in unticked), row.key)
        return replace(row, key=key, under=tuple(map(rekey, row.under)))

    listed = [rekey(row) for row in changes.listed]
    further = [rekey(row) for row in changes.further]
    return replace(changes, listed=listed, further=further)


def without_unticked(changes: RivalChanges, unticked: Collection[str]) -> RivalChanges:
    """Remove a rival's unticked rows, without moving up rows that the author has not seen."""
    changes = with_unticked_keys(changes, unticked)
    listed = [row for row in changes.listed if row.key not in unticked]
    further = [row for row in changes.further if row.key not in unticked]
    if changes.key_of_further in unticked:
        return RivalChanges(changes.domain, listed, 0)
    more = changes.more - len(changes.further) + len(further)
    return RivalChanges(changes.domain, listed, more, further)


def keys_of_offers(all_changes: Iterable[RivalChanges], unticked: Collection[str]) -> set[str]:
    """Return the offer-table keys of the offers that unticked rows report."""
    return {
        f"{rival.domain.name}/running{topic}"
        for rival in all_changes
        for parent in (*rival.listed, *rival.further)
        for row in (parent, *parent.under)
        if any(key in unticked for key in (row.key, *row.former_keys))
        for topic in row.topics
    }


def unconfirmed_keys(all_changes: Iterable[RivalChanges]) -> set[str]:
    """Return the keys of the rows that a report has only if its author ticks them."""
    return {
        row.key
        for rival in all_changes
        for row in (*rival.listed, *rival.further)
        if row.is_doubted
    }


def _rank_major_rows(merged: Iterable[NewsRow], *, with_feeds: bool) -> Sequence[NewsRow]:
    """Return a row for each major change, the unconfirmed ones last.

    New advertisers rank low: they are warnings in brand protection, but matter less to a client.
    """
    major = filterfalse(is_minor, merged) if with_feeds else rank(_legacy_rows(merged))
    rows = map(without_doubted_parts, major)
    return sorted(rows, key=lambda row: (row.is_doubted, row.kind is Kind.ADVERTISER_ACTIVE))


def _for_client(events: Sequence[Event]) -> list[Event]:
    """Keep the reportable events, and flag new advertisers to merge into their volume changes."""
    reportable = [event for event in events if _is_reportable(event)]
    with_volume_change = {
        (event.domain, event.advertiser_id) for event in reportable if event.volume_change
    }
    adapted = []
    for event in reportable:
        is_new_advertiser = event.kind is Kind.ADVERTISER_ACTIVE
        if is_new_advertiser and (event.domain, event.advertiser_id) in with_volume_change:
            adapted.append(replace(event, is_at_rival=True, verdict=None))  # Not a warning.
        else:
            adapted.append(event)
    return adapted


def _legacy_rows(merged: Iterable[NewsRow]) -> Iterator[NewsRow]:
    """Yield rows as legacy links show them: one per price change or ending, however small."""
    for row in merged:
        events: Iterable[NewsRow] = (row,)
        if is_price_feed(row):
            events = fold_wordings(row.parts)
        elif row.copy_change and row.away_since and row.parts:
            events = row.parts
        for event in events:
            change = event.copy_change
            was_listed = change and event.is_owners and not (change.is_minor or change.is_small)
            if was_listed or not is_minor(event):
                yield event


def _build_rival_changes(
    events: Sequence[Event], rows: Sequence[RivalChange], unloaded: int, listed: int
) -> RivalChanges:
    more = len(events) - len(rows[:listed]) + unloaded
    return RivalChanges(events[0].domain, rows[:listed], more, rows[listed:])


def _is_reportable(event: Event) -> bool:
    """Return whether an event is news. A returning advertiser or a rival's own account is not."""
    if event.kind is Kind.ADVERTISER_ACTIVE:
        return event.away_since is None and event.verdict is not Verdict.OWN
    return event.news_kind.is_reported


def _without_current_count(row: DetailedRow) -> DetailedRow:
    """Drop the "now runs N ads" count from a volume change in a period that is over."""
    return replace(row, running_ads=None) if row.volume_change and row.is_past else row


def _with_bare_messages(event: DetailedRow) -> DetailedRow:
    """Quote a row's new slogans without the surrounding ad text, which may be unticked."""
    return replace(event, message_quote="", opened=[*map(_with_bare_messages, event.opened)])


def _renamed(event: DetailedRow, names: Mapping[str, str]) -> DetailedRow:
    """Return an event that uses the report's display name for its domain."""
    name = names.get(event.domain.name)
    return replace(event, brand=name, title=name) if name else event


def _row_key(event: Event) -> str:
    if event.copy_change is None:
        return f"{event.domain.name}/event{event.id}"
    if is_price_feed(event):
        return f"{event.domain.name}/prices"
    return f"{event.domain.name}/{event.kind}{event.copy_change.family or event.copy_change.topic}"


def _former_keys(event: Event) -> list[str]:
    """Return the keys that an event's row may have had under an earlier topic or kind."""
    kinds = [event.kind] if event.away_since else _OFFER_KEY_KINDS
    topics = sorted(event.former_topics) if isinstance(event, DetailedRow) else []
    keys = [f"{event.domain.name}/{kind}{topic}" for topic in topics for kind in kinds]
    # A launch becomes a cut when the old price ends.
    if event.copy_change and not event.away_since:
        current_ids = dict.fromkeys(
            (event.copy_change.topic, event.copy_change.family or event.copy_change.topic)
        )
        keys += [
            f"{event.domain.name}/{kind}{key_id}" for key_id in current_ids for kind in kinds[:2]
        ]
    return keys


def _can_feature(event: DetailedRow, ad: StoredAd) -> bool:
    """Return whether a small card of an ad shows an event's phrase, and no raw placeholder."""
    headline = ad.content.words.headline or ""
    parts = event.phrase.split(" - ")
    return "{" not in headline and all(ocr_key(part) in ocr_key(headline) for part in parts)


def _build_row(row: DetailedRow, period: ReportPeriod, unticked: Collection[str]) -> RivalChange:
    """Build a row with its nested rows. Its text omits the unconfirmed and unticked ones."""
    # `under` has all copy changes nested under a volume change. `opened` has the first few of them,
    # with their texts loaded.
    members = row.opened if row.under else ()
    children = [
        _build_change(replace(child, brand=row.brand, title=row.title), period) for child in members
    ]
    included = []
    for member, child in zip(members, children, strict=True):
        is_unticked = any(key in unticked for key in child.former_keys)
        if not (is_unticked or member.is_doubted):
            included.append(member)
    if len(included) < len(children):
        # Drop the launch's ads (`shown`) too, because they show the same words.
        under = [*included, *row.under[len(children) :]]
        row = replace(row, under=under, opened=included, shown=(), shared_words="")
    change = replace(_build_change(row, period), under=children)
    if is_price_feed(row):
        # Unticking a summary of many prices hides only this month's, and none of its offers.
        key = f"{change.key}{period.last:%Y%m}"
        return replace(change, key=key, former_keys=[key, *change.former_keys], topics=())
    return change


def _keys_of_members(row: DetailedRow) -> list[str]:
    """Return the current and former keys of every event merged into a row.

    Stored drafts, report choices and legacy links may have unticked the row under a former key.
    """
    members = (row, *row.steps, *(row.opened if row.copy_change else ()), *row.members)
    return list(
        dict.fromkeys(key for event in members for key in (_row_key(event), *_former_keys(event)))
    )


def _topics(row: NewsRow) -> set[int]:
    return {
        event.copy_change.topic
        for part in (row, *row.under)
        for event in part.members
        if event.copy_change
    }


def _with_stop_first(line: EventText, takedown: DetailedRow, period: ReportPeriod) -> EventText:
    """Reword a takedown to lead with the stop that preceded it, if there was one."""
    stop = takedown.members[-1]
    if stop.volume_change is None or not stop.volume_change.before:
        return line
    date_pattern = "d MMMM" if stop.day.year == period.last.year else "d MMMM y"
    words = _("{} appears to have stopped advertising on {};").format(
        isolate_bidi(takedown.title), format_date(stop.day, date_pattern, LOCALE)
    )
    removal = _("Later, {} of its past ads left Google’s archive, which gives no reason.")
    return replace(
        line,
        event=words,
        subject=count_ads(stop.volume_change.before),
        rest=_(" had been running"),
        evidence=removal.format(number(takedown.ads)),
        has_days=True,
    )


def _build_change(event: DetailedRow, period: ReportPeriod) -> RivalChange:
    if event.copy_change:
        line = describe_copy_change(event, period.last)
    else:
        line = describe_row(replace(event, verdict=None))  # Verdicts are not for the client.
    if event.kind is Kind.TAKEN_DOWN:
        line = replace(_with_stop_first(line, event, period), is_warning=False)
        line = line.with_clauses(Clause((), dependencies_of(*event.members)), ())
    latest = event.latest
    ended_on = event.away_since if event.copy_change else None
    ad = None
    if event.has_current_ad and not ended_on:
        ad = next((stored for stored in latest.shown if _can_feature(latest, stored)), None)
    return RivalChange(
        words=quote_copy_change(event) or line.subject,
        day=ended_on or event.day,
        was=event.old_phrase,
        is_doubted=event.is_doubted,
        ad_key=(ad.domain.name, ad.ad.advertiser_id, ad.ad.creative_id) if ad else None,
        key=_row_key(event),
        label=line.label if event.copy_change else event.news_kind.label,
        note=format_price_change(event),
        sentence=change_sentence(event),
        former_keys=_keys_of_members(event),
        line=line,
        topics=_topics(event),
        impact=impact_of(event),
        is_only_listed=event.is_only_listed,
        phrases={
            dependencies_of(part)[0]: sanitise_text(part.phrases[0].text)
            for part in (event, *event.steps, *event.opened)
            if part.phrases and not part.away_since
        },
        event_ids=sorted({member.id for part in (event, *event.opened) for member in part.members}),
        found_on=event.found_on,
        is_takedown=event.kind is Kind.TAKEN_DOWN,
        is_ended_offer=event.copy_change is not None and event.copy_change.kind in _OFFER_ENDINGS,
    )
