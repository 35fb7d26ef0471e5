"""Turn the news about a client's rivals into report rows, such as "Elm cut $80 to $60".

Ada prepares a monthly report for her client. Each of the biggest rivals gets a few main rows and an
expandable section with some more, and any other rival gets up to two rows. Every row has a key (see
`change_keys`), by which Ada can *untick* it to leave it out.

A *volume change* is a change in the number of ads, such as a launch or a stop. A *copy change* is a
change in their words, such as a new offer, whose ID is its *topic*. Related events arrive merged
into one piece of news. Here, `event` is such a piece of news, and `row` is a row of the report.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date

from sqlalchemy import Connection

from ppcfetch.ad_copy.keys import ocr_key
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, day_in_pattern, isolate_bidi, number, sanitise_text
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.impact import impact_of
from ppcfetch.news.grouping.ranking import MAX_RIVAL_ROWS, group_events, is_price_feed
from ppcfetch.news.queries.event_filter import PeriodRule
from ppcfetch.news.queries.ranked_news import BiggestEvents, RankedNews, read_ranked_news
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
from ppcfetch.reports.change_keys import all_row_keys, row_key
from ppcfetch.reports.change_ranking import events_for_client, rank_major_rows
from ppcfetch.reports.offers import Offer
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.tense import in_tense_of

_MAX_SHORT_ROWS = 2
"""A rival that is not shown in detail gets at most this many rows."""
_MAX_COLLAPSED_ROWS = 10
"""A rival shown in detail gets up to this many extra rows in an expandable section."""
_OFFER_ENDINGS = (CopyChangeKind.OFFER_ENDED, CopyChangeKind.PRICE_RESTORED)


@dataclass(frozen=True, slots=True)
class ReportRow:
    """One row of a report: something that a rival did."""

    subject: str
    """The quoted phrase, or else the subject of the row's sentence."""
    day: date | None

    # What the row says and shows.
    line: EventText = EventText("")  # noqa: RUF009 - it is frozen
    """The words that the client reads."""
    sentence: str = ""
    """The change as a full sentence for the report's summary; empty unless it is a major one."""
    label: str = ""
    """The kind of news in a word or two."""
    note: str = ""
    """An addition to the line, such as "+28%" for a price change."""
    old_phrase: str = ""
    found_on: date | None = None
    """The day on which the change was found, if it happened before the report's period."""
    offer: Offer | None = None
    ad_key: tuple[str, str, str] | None = None
    """The domain, advertiser ID and creative ID of an example ad."""
    nested_rows: Sequence[ReportRow] = ()
    """Nested rows, ticked or not: a launch's first offers and ad messages, or a stop's endings."""

    # What kind of row it is, and how important.
    is_doubted: bool = False
    """Whether OCR may have misread its amount. Such a row is called unconfirmed."""
    is_takedown: bool = False
    is_ended_offer: bool = False
    """Whether the row reports that an offer or a temporary price has ended."""
    cannot_lead: bool = False
    """Whether the row belongs to another period too, and must not open this one's report."""
    rank: int = 0
    """The row's rank among the changes of all rivals; lower is more important."""
    impact: float = 0
    """The size of the change times the fraction of ads affected."""

    # What identifies the row and its sources.
    key: str = ""
    """Identifies the row when the author unticks it."""
    former_keys: Collection[str] = ()
    """Keys that the row may have had before phrases were regrouped or rows were merged."""
    topics: Collection[int] = ()
    """The topics of all offers that the row reports."""
    event_ids: Sequence[int] = ()
    """The stored events that the row reports."""
    phrases: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The new phrases that the row reports, keyed by their event, as in `event:12`."""


@dataclass(frozen=True, slots=True)
class RivalRows:
    """The report rows about one rival."""

    domain: DomainName
    main_rows: Sequence[ReportRow]
    more: int
    """How many changes are not among the main rows, whether they have a collapsed row or none."""
    collapsed_rows: Sequence[ReportRow] = ()
    """The first of those other changes, for the expandable section."""

    @property
    def rows(self) -> list[ReportRow]:
        """The main rows, and then the collapsed ones."""
        return [*self.main_rows, *self.collapsed_rows]

    @property
    def collapsed_rows_key(self) -> str:
        """The key of the checkbox that unticks all changes but the main rows together."""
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
    main_row_limit: int = MAX_RIVAL_ROWS,
    with_feeds: bool = True,
    unticked: Collection[str] = (),
    with_payers: bool = True,
    is_over: bool = False,
    rule: PeriodRule = PeriodRule.HAPPENED_OR_FOUND,
    filter_events: Callable[[Sequence[Event]], Sequence[Event]] = list,
) -> Sequence[RivalRows]:
    """Return the changes of each rival that has any, the rival with the biggest news first.

    Args:
        names: The names to print instead of the rivals' own, by domain.
        in_detail: The rivals that get `main_row_limit` main rows and an expandable section.
        with_payers: Whether to report the volume changes of third-party advertisers too.
        with_feeds: Whether to sum up many price changes in one row.
        unticked: The keys of offers that the row of a launch must not quote.
        is_over: Whether to force the past tense.
        rule: Whether a change belongs to the period in which it happened or was found.
        filter_events: Gets the events before they are merged, and returns those to report.
    """
    limits = {}
    for rival in rivals:
        if rival in in_detail:
            limits[rival] = main_row_limit + _MAX_COLLAPSED_ROWS
        else:
            limits[rival] = _MAX_SHORT_ROWS
    biggest_events = BiggestEvents(
        limits,
        period.first,
        period.last,
        kinds={kind for kind in Kind if NEWS[kind].is_reported},
        rule=rule,
        with_volume_changes=with_volume_changes,
        with_payers=with_payers,
        with_low_impact=not with_feeds,
    )
    # If Google removed a rival's ads before the period, say so too: it explains the figures.
    takedowns = [event for event in read_takedowns(connection, rivals) if event.day < period.first]
    news = read_ranked_news(
        connection,
        biggest_events,
        author,
        extra_events=takedowns,
        prepare=lambda events: events_for_client(filter_events(events)),
    )
    ranked_events = rank_major_rows(news.rows, with_feeds=with_feeds and with_volume_changes)
    events_by_rival = group_events(ranked_events, lambda event: event.domain)

    # Build a row for each event that will be shown.
    ranks = {event.id: rank for rank, event in enumerate(ranked_events)}
    rivals_with_unticked = {key.partition("/")[0] for key in unticked}
    rows_by_rival: dict[DomainName, list[ReportRow]] = {}
    for loaded_event in _load_shown_events(news, events_by_rival, in_detail, main_row_limit):
        event = in_tense_of(period, loaded_event, is_over=is_over)
        event = _without_current_count(event)
        event = _renamed(event, names or {})
        if event.domain.name in rivals_with_unticked:
            event = _with_bare_messages(event)
        row = replace(_build_row(event, period, unticked), rank=ranks[event.id])
        rows_by_rival.setdefault(event.domain, []).append(row)

    # `news.unloaded_row_counts` counts the smaller copy changes that were not even loaded.
    unloaded_counts = Counter[str]()
    for (name, _kind), count in news.unloaded_row_counts.items():
        unloaded_counts[name] += count

    all_changes = []
    for rival, events in events_by_rival.items():
        main_rows = rows_by_rival[rival][:main_row_limit]
        collapsed_rows = rows_by_rival[rival][main_row_limit:]
        more = len(events) - len(main_rows) + unloaded_counts[rival.name]
        all_changes.append(RivalRows(rival, main_rows, more, collapsed_rows))
    return all_changes


def _load_shown_events(
    news: RankedNews,
    events_by_rival: Mapping[DomainName, Sequence[NewsRow]],
    in_detail: Collection[DomainName],
    main_row_limit: int,
) -> list[DetailedRow]:
    """Load the texts of the events that get a row. Only detailed main rows get an example ad."""
    main_events: list[NewsRow] = []
    collapsed_events: list[NewsRow] = []
    short_events: list[NewsRow] = []
    for rival, events in events_by_rival.items():
        if rival in in_detail:
            main_events += events[:main_row_limit]
            collapsed_events += events[main_row_limit : main_row_limit + _MAX_COLLAPSED_ROWS]
        else:
            short_events += events[:_MAX_SHORT_ROWS]
    [with_ad] = news.detailed(main_events)
    [without_ad] = news.detailed(collapsed_events + short_events, ads=0)
    return with_ad + without_ad


def with_unticked_keys(changes: RivalRows, unticked: Collection[str]) -> RivalRows:
    """Give each row that was unticked under a former key that key again, so it stays unticked."""

    def rekey(row: ReportRow) -> ReportRow:
        unticked_keys = [key for key in row.former_keys if key in unticked]
        key = unticked_keys[0] if unticked_keys else row.key
        return replace(row, key=key, nested_rows=tuple(rekey(nested) for nested in row.nested_rows))

    main_rows = [rekey(row) for row in changes.main_rows]
    collapsed_rows = [rekey(row) for row in changes.collapsed_rows]
    return replace(changes, main_rows=main_rows, collapsed_rows=collapsed_rows)


def without_unticked(changes: RivalRows, unticked: Collection[str]) -> RivalRows:
    """Remove a rival's unticked rows, without moving up rows that the author has not seen."""
    changes = with_unticked_keys(changes, unticked)
    main_rows = [row for row in changes.main_rows if row.key not in unticked]
    if changes.collapsed_rows_key in unticked:
        return RivalRows(changes.domain, main_rows, more=0)
    collapsed_rows = [row for row in changes.collapsed_rows if row.key not in unticked]
    removed_count = len(changes.collapsed_rows) - len(collapsed_rows)
    return RivalRows(changes.domain, main_rows, changes.more - removed_count, collapsed_rows)


def keys_of_offers(all_changes: Iterable[RivalRows], unticked: Collection[str]) -> set[str]:
    """Return the keys, in the table of offers, of the offers that unticked rows report."""
    offer_keys: set[str] = set()
    for rival in all_changes:
        rows = []
        for row in rival.rows:
            rows += [row, *row.nested_rows]
        for row in rows:
            if any(key in unticked for key in (row.key, *row.former_keys)):
                offer_keys.update(f"{rival.domain.name}/running{topic}" for topic in row.topics)
    return offer_keys


def unconfirmed_keys(all_changes: Iterable[RivalRows]) -> set[str]:
    """Return the keys of the rows that a report has only if its author ticks them."""
    keys = set()
    for rival in all_changes:
        for row in rival.rows:
            if row.is_doubted:
                keys.add(row.key)
    return keys


def _without_current_count(event: DetailedRow) -> DetailedRow:
    """Drop the "now runs N ads" count from a volume change in a period that is over."""
    if event.volume_change and event.is_past:
        return replace(event, running_ads=None)
    return event


def _with_bare_messages(event: DetailedRow) -> DetailedRow:
    """Quote new slogans without the ad text around them, which could reveal an unticked offer."""
    nested_events = [_with_bare_messages(nested) for nested in event.listed_rows]
    return replace(event, message_quote="", listed_rows=nested_events)


def _renamed(event: DetailedRow, names: Mapping[str, str]) -> DetailedRow:
    """Return an event that uses the report's display name for its domain."""
    name = names.get(event.domain.name)
    if not name:
        return event
    return replace(event, brand=name, title=name)


def _build_row(event: DetailedRow, period: ReportPeriod, unticked: Collection[str]) -> ReportRow:
    """Build a row with its nested rows. Its own text omits the unconfirmed and unticked ones."""
    # A launch, say, has all the copy changes that came with it in `nested_rows`. The first few are
    # in `listed_rows` too, with their texts loaded, and only those get a row in the report.
    nested_events = event.listed_rows if event.nested_rows else ()
    nested_rows = []
    quotable_events = []
    for nested_event in nested_events:
        named_event = replace(nested_event, brand=event.brand, title=event.title)
        nested_row = _build_single_row(named_event, period)
        nested_rows.append(nested_row)
        is_unticked = any(key in unticked for key in nested_row.former_keys)
        if not is_unticked and not nested_event.is_doubted:
            quotable_events.append(nested_event)

    if len(quotable_events) < len(nested_events):
        event = _quoting_only(event, quotable_events)

    row = replace(_build_single_row(event, period), nested_rows=nested_rows)
    if is_price_feed(event):
        # Unticking a summary of many prices hides only this month's, and none of its offers.
        key = f"{row.key}{period.last:%Y%m}"
        return replace(row, key=key, former_keys=[key, *row.former_keys], topics=())
    return row


def _quoting_only(event: DetailedRow, quotable_events: Sequence[DetailedRow]) -> DetailedRow:
    """Return a volume change that no longer quotes its other loaded copy changes."""
    loaded_count = len(event.listed_rows)
    events_without_text = event.nested_rows[loaded_count:]
    return replace(
        event,
        nested_rows=[*quotable_events, *events_without_text],
        listed_rows=quotable_events,
        example_ads=(),  # The launch's example ads would show the omitted words.
        shared_words="",
    )


def _build_single_row(event: DetailedRow, period: ReportPeriod) -> ReportRow:
    if event.copy_change:
        line = describe_copy_change(event, period.last)
        label = line.label
        ended_on = event.away_since  # A copy change has this day only if it is an ending.
    else:
        line = describe_row(replace(event, verdict=None))  # Verdicts are not for the client.
        label = event.news_kind.label
        ended_on = None
    if event.kind is Kind.TAKEN_DOWN:
        line = replace(_with_stop_first(line, event, period), is_warning=False)
        # The whole sentence relies on the events merged into this one, and no part has its own.
        sentence_frame = Clause((), dependencies_of(*event.single_events))
        line = line.with_clauses(sentence_frame, ())

    ad_key = None
    if event.has_current_ad and not ended_on:
        ad_key = _choose_example_ad(event.latest)
    return ReportRow(
        subject=quote_copy_change(event) or line.subject,
        day=ended_on or event.day,
        line=line,
        sentence=change_sentence(event),
        label=label,
        note=format_price_change(event),
        old_phrase=event.old_phrase,
        found_on=event.found_on,
        ad_key=ad_key,
        is_doubted=event.is_doubted,
        is_takedown=event.kind is Kind.TAKEN_DOWN,
        is_ended_offer=event.copy_change is not None and event.copy_change.kind in _OFFER_ENDINGS,
        cannot_lead=event.cannot_lead,
        impact=impact_of(event),
        key=row_key(event),
        former_keys=all_row_keys(event),
        topics=_topics(event),
        event_ids=_stored_event_ids(event),
        phrases=_new_phrases(event),
    )


def _choose_example_ad(event: DetailedRow) -> tuple[str, str, str] | None:
    """Return the key of the first ad whose small card would show the event's whole phrase."""
    for stored in event.example_ads:
        headline = stored.content.words.headline or ""
        if "{" in headline:
            continue  # The card would show a raw placeholder.
        if all(ocr_key(part) in ocr_key(headline) for part in event.phrase.split(" - ")):
            return stored.domain.name, stored.ad.advertiser_id, stored.ad.creative_id
    return None


def _topics(event: NewsRow) -> set[int]:
    topics = set()
    for part in (event, *event.nested_rows):
        for stored_event in part.single_events:
            if stored_event.copy_change:
                topics.add(stored_event.copy_change.topic)
    return topics


def _stored_event_ids(event: DetailedRow) -> list[int]:
    event_ids: set[int] = set()
    for part in (event, *event.listed_rows):
        event_ids.update(stored_event.id for stored_event in part.single_events)
    return sorted(event_ids)


def _new_phrases(event: DetailedRow) -> dict[str, str]:
    phrases = {}
    for part in (event, *event.steps, *event.listed_rows):
        if part.phrases and not part.away_since:
            phrases[dependencies_of(part)[0]] = sanitise_text(part.phrases[0].text)
    return phrases


def _with_stop_first(line: EventText, takedown: DetailedRow, period: ReportPeriod) -> EventText:
    """Reword a takedown to lead with the stop that preceded it, if there was one."""
    stop = takedown.single_events[-1]
    if stop.volume_change is None or not stop.volume_change.before:
        return line
    date_pattern = "d MMMM" if stop.day.year == period.last.year else "d MMMM y"
    words = _("{} appears to have stopped advertising on {};").format(
        isolate_bidi(takedown.title), day_in_pattern(stop.day, date_pattern)
    )
    removal = _("Later, {} of its past ads left Google’s archive, which gives no reason.")
    return replace(
        line,
        prefix=words,
        subject=count_ads(stop.volume_change.before),
        suffix=_(" had been running"),
        evidence=removal.format(number(takedown.ads)),
        has_days=True,
    )
