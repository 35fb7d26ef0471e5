"""Load only each domain's most important copy changes, and count the others, for lists and reports.

A retailer makes thousands of copy changes, such as price cuts, in a month. SQL groups the changes
that may share a news row, and returns the groups of most impact (see `grouping.impact`).
`ranking.merge` then builds and ranks the rows. Copy changes that came with a volume change, such as
a launch, are grouped under it.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from typing import Any

import msgspec
from sqlalchemy import Connection, Row, text

from ppcfetch.ad_copy.copy_changes import (
    CAPPED_KINDS,
    MANY,
    MIN_IMPACT,
    PERK_SIZE,
    PRICE_CHANGE_KINDS,
    SMALL_CHANGE,
    UNDIRECTED,
)
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import MAX_EXPANDED
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.copy_rows import biggest_first
from ppcfetch.news.grouping.volume_rows import NestingWindow, nesting_window
from ppcfetch.news.queries.owner_advertisers import read_change_advertisers
from ppcfetch.news.queries.selection import PeriodRule, found_between, read_events_by_id
from ppcfetch.news.queries.volume_details import read_stop_days
from ppcfetch.news_kinds import NEWS, CopyChangeKind, Weight
from ppcfetch.verdicts.accounts import read_verdicts_and_owners

# An ending is stored under the day it became known, but belongs to `away_since`, its last showing.
_IN_PERIOD_SQL = f"""
domain = name AND move IS NOT NULL AND NOT is_superseded AND NOT is_withdrawn AND (
    (
        :if_happened AND day BETWEEN first_day AND CAST(:last AS date) + {ACTIVE_PERIOD.days}
        AND coalesce(away_since, day) BETWEEN first_day AND :last
    ) OR (:if_found AND is_news AND known_at >= :found_from AND known_at < :found_until)
)
"""

# One row per domain and advertiser with copy changes in the period, with the days of those changes.
_SELECT_ADVERTISERS = text(f"""
SELECT name, advertiser_id, days
FROM unnest(CAST(:domains AS text[]), CAST(:first_days AS date[])) AS asked (name, first_day)
CROSS JOIN LATERAL (
    SELECT advertiser_id, array_agg(DISTINCT coalesce(away_since, day)) AS days FROM events
    WHERE {_IN_PERIOD_SQL} GROUP BY advertiser_id
) advertisers
WHERE advertiser_id IS NOT NULL
""")


# Ranks each domain's *stories*: the changes of one offer, such as a price cut and its end. A result
# row is either one top story with its event `ids`, or has no `ids` and counts the other stories of
# one section, volume change (`parent_id`) and kind. `IS NOT false` lets NULL pass. `OFFSET 0` stops
# the planner from inlining, and thus repeating, the expressions of a CTE.
_SELECT_BIGGEST_CHANGES = text(f"""
SELECT name AS domain, chosen.*
FROM unnest(
    CAST(:domains AS text[]), CAST(:first_days AS date[]), CAST(:owners AS text[]),
    CAST(:windows AS jsonb[])
) AS asked (name, first_day, accounts, windows)
CROSS JOIN string_to_array(accounts, ' ') AS owners
CROSS JOIN LATERAL (
    WITH copy_changes AS (  -- One row per copy change of the owner, with its JSON unpacked.
        SELECT id, day, ads, is_doubted, away_since,  -- Only an ending has away_since.
            creative_ids, move ->> 'kind' AS kind,
            CAST(move -> 'topic' AS bigint) AS topic,  -- Identifies the terms of an offer.
            CAST(move ->> 'old_topic' AS bigint) AS old_topic,  -- The offer before the change.
            CAST(move ->> 'family' AS bigint) AS family,  -- Equal for similar phrases.
            -- Identifies the text around the amount.
            coalesce(nullif(CAST(move -> 'wording' AS bigint), 0), id) AS wording,
            nullif(CAST(move -> 'size' AS float), 0) AS size,
            CAST(move -> 'is_perk' AS boolean) AS is_perk,
            CAST(move -> 'is_lower' AS boolean) AS is_lower,
            CASE WHEN CAST(move -> 'is_single_day' AS boolean) THEN 0 ELSE greatest(
                CAST(move -> 'share' AS float),
                CASE WHEN read_ads > 0 THEN least(1, CAST(ads AS float) / read_ads) ELSE 0 END
            ) END AS ad_fraction
        FROM events WHERE {_IN_PERIOD_SQL} AND advertiser_id = ANY(owners) IS NOT false OFFSET 0
    ), measured AS (  -- Adds the impact, and a key that all wordings of one change share.
        SELECT id, day, ads, is_doubted, away_since, kind, wording, old_topic, is_lower,
            kind = ANY(CAST(:major AS text[])) AS is_major,
            kind = ANY(CAST(:of_prices AS text[])) AND size IS NOT NULL AS changes_price,
            size <= {SMALL_CHANGE} AS is_small,
            -- An ending is keyed by its negated day number, which cannot collide with a topic.
            CASE WHEN away_since IS NOT NULL THEN date 'epoch' - away_since
                WHEN old_topic IS NULL THEN coalesce(family, topic) ELSE topic END AS change_key,
            ad_fraction * CASE WHEN is_perk THEN least(fixed_size, {PERK_SIZE})
                WHEN kind = ANY(CAST(:capped AS text[])) THEN least(fixed_size, size)
                ELSE least(1, coalesce(size, fixed_size)) END AS impact,
            -- The volume change or takedown in whose days the copy change falls.
            CASE WHEN old_topic IS NULL OR kind = '{CopyChangeKind.ALSO_ADVERTISED}' THEN (
                SELECT max(parent_id) FROM jsonb_to_recordset(windows) AS days (
                    parent_id bigint, of_endings boolean, first date, last date, only_ads text[]
                )
                WHERE of_endings = (away_since IS NOT NULL)
                    AND coalesce(away_since, day) BETWEEN first AND last
                    AND creative_ids && only_ads IS NOT false
            ) END AS parent_id
        FROM copy_changes,
            LATERAL (SELECT CAST(CAST(:sizes AS jsonb) -> kind AS float) AS fixed_size) defaults
        WHERE kind = ANY(CAST(:major AS text[])) OR family IS NOT NULL AND old_topic IS NULL
        OFFSET 0
    ), grouped AS (  -- Adds the first wording and the total impact of the same change.
        SELECT *, min(wording) OVER same AS first_wording,
            -- The impact of the same change in all wordings, such as one cut in 42 towns in a week.
            CASE WHEN old_topic IS NULL THEN sum(impact) OVER same ELSE sum(impact) OVER (
                same ORDER BY day
                RANGE BETWEEN '{RECENT_PERIOD.days} days' PRECEDING
                    AND '{RECENT_PERIOD.days} days' FOLLOWING
            ) END AS total_impact
        FROM measured, LATERAL (
            -- A beginning or ending that is only a step in the story of its wording is not summed.
            SELECT CASE WHEN away_since IS NOT NULL
                THEN wording IN (SELECT wording FROM measured WHERE away_since IS NULL)
                WHEN old_topic IS NULL
                THEN wording IN (SELECT wording FROM measured WHERE old_topic IS NOT NULL)
            END AS is_step
        ) role
        WINDOW same AS (PARTITION BY change_key, old_topic, CASE WHEN is_step THEN id END)
    ), steps AS (  -- Assigns each copy change to a story.
        SELECT *, coalesce(
            CASE WHEN old_topic IS NOT NULL THEN first_wording END,
            min(first_wording) FILTER (WHERE old_topic IS NOT NULL) OVER same_wording,
            min(first_wording) FILTER (WHERE away_since IS NULL) OVER same_wording,
            first_wording
        ) AS story
        FROM grouped WINDOW same_wording AS (PARTITION BY wording)
    ), stories AS (  -- One row per story with a step that is not minor.
        SELECT array_agg(id) AS ids, min(id) AS id, min(kind COLLATE "C") AS kind,
            max(total_impact) AS impact, sum(ads) AS ads, max(day) AS day,
            bool_and(is_doubted) AS is_doubted, count(*) FILTER (WHERE changes_price) AS changes,
            bool_and(changes_price AND is_small) AS is_small,
            sum(CASE WHEN NOT changes_price THEN 0 WHEN is_lower THEN impact ELSE -impact END)
                AS fall,  -- The impact of the price cuts minus that of the rises.
            CASE WHEN bool_and(away_since IS NOT NULL) THEN max(parent_id)
                WHEN bool_and(parent_id IS NOT NULL) FILTER (WHERE away_since IS NULL AND is_major)
                THEN max(parent_id) FILTER (WHERE away_since IS NULL) END AS parent_id
        FROM steps GROUP BY story HAVING bool_or(is_major)
    ), placed AS (  -- Marks the top stories of each section.
        SELECT *, row_number() OVER (
            PARTITION BY parent_id, section ORDER BY is_doubted, impact DESC, ads DESC, day DESC, id
        ) <= CASE section WHEN 'own' THEN :of_each WHEN 'feed' THEN :of_feed
            WHEN 'under' THEN {MAX_EXPANDED} ELSE 0 END AS is_top
        FROM stories, LATERAL (
            -- A story goes under a volume change, in its own row, among the many price changes of a
            -- product feed, or is dropped as minor.
            SELECT CASE WHEN parent_id IS NOT NULL THEN 'under'
                WHEN impact >= {MIN_IMPACT} OR :of_any_impact AND NOT is_small THEN 'own'
                WHEN changes > 0 THEN 'feed' ELSE 'minor' END COLLATE "C" AS section
        ) sorted
        WHERE parent_id IS DISTINCT FROM 0  -- The ID 0 hides the endings that a stop explains.
    )
    SELECT section, parent_id, kind, CASE WHEN is_top THEN ids END AS ids, count(*) AS stories,
        CAST(sum(changes) AS bigint) AS changes, sum(fall) AS fall
    FROM placed WHERE section <> 'minor' GROUP BY 1, 2, 3, 4
) chosen
""")


@dataclass(frozen=True, slots=True)
class _BiggestChanges:
    events: list[Event]
    """The loaded copy changes and the events passed as `beside`, unordered and not yet merged."""
    further: Counter[tuple[str, str]] = field(default_factory=Counter)
    """How many non-minor news rows were not loaded, by (domain, kind of copy change)."""
    changed: frozenset[str] = frozenset()
    """The domains that have made any copy change, if only a minor one."""


def read_biggest_changes(  # noqa: PLR0913 - options with defaults
    connection: Connection,
    first_days: Mapping[DomainName, date],
    last_day: date,
    viewer: int | None,
    *,
    of_each: int,
    with_explained: bool = False,
    beside: Sequence[Event] = (),
    of_any_impact: bool = False,
    rule: PeriodRule = PeriodRule.HAPPENED,
) -> _BiggestChanges:
    """Return the owners' biggest copy changes from `first_days` to `last_day`, confirmed first.

    - `of_each`: for how many news rows per domain to load copy changes.
    - `with_explained`: include offers that ended only because all ads stopped.
    - `beside`: events already loaded. What is listed beneath them does not count for `of_each`.
    - `of_any_impact`: include copy changes of little impact too, except small price changes.
    - `rule`: which changes belong to the days. To be found, they count from the earliest first day.
    """
    names = list(map(str, first_days))
    found_from, found_until = found_between(min(first_days.values(), default=last_day), last_day)
    values = {
        "domains": names,
        "first_days": list(first_days.values()),
        "last": last_day,
        "if_happened": rule is not PeriodRule.FOUND,
        "if_found": rule is not PeriodRule.HAPPENED,
        "found_from": found_from,
        "found_until": found_until,
    }
    advertisers = connection.execute(_SELECT_ADVERTISERS, values).all() if first_days else ()
    if not advertisers:
        return _BiggestChanges([*beside])
    owners = _read_owner_accounts(connection, names, advertisers, viewer)
    values |= {
        "owners": owners,
        "windows": _read_windows(connection, names, beside, with_explained=with_explained),
        "of_each": of_each,
        "of_feed": MANY,
        "of_any_impact": of_any_impact,
        **_kind_parameters(),
    }
    rows = connection.execute(_SELECT_BIGGEST_CHANGES, values).all()
    top_ids = [event_id for row in rows for event_id in row.ids or ()]
    loaded = read_events_by_id(connection, top_ids, viewer)
    loaded = _with_feed_totals(loaded, [row for row in rows if row.section == "feed"])

    unloaded_by_kind, unloaded_by_parent = Counter[tuple[str, str]](), Counter[int]()
    for row in rows:
        if not row.ids and row.section == "under":
            unloaded_by_parent[row.parent_id] += row.stories
        elif not row.ids and row.section == "own":
            unloaded_by_kind[row.domain, row.kind] += row.stories
    parents = [
        replace(event, more_under=unloaded_by_parent[event.id])
        if event.id in unloaded_by_parent
        else event
        for event in beside
    ]
    changed = frozenset(row.name for row in advertisers)
    return _BiggestChanges(parents + loaded, unloaded_by_kind, changed)


def _with_feed_totals(loaded: Sequence[Event], feed_rows: Sequence[Row[Any]]) -> list[Event]:
    """Add the totals of a product feed's unloaded price changes to its biggest loaded change.

    The feed's changes become one news row, which quotes that change as its example.
    """
    events = {event.id: event for event in loaded}
    in_feeds = (events[event_id] for row in feed_rows for event_id in row.ids or ())
    changes = biggest_first(
        event for event in in_feeds if event.copy_change and event.copy_change.changes_price
    )
    example_ids = {event.domain.name: event.id for event in reversed(changes)}
    for row in feed_rows:
        if not row.ids:
            example = events[example_ids[row.domain]]
            events[example.id] = replace(
                example,
                unread=example.unread + row.changes,
                unloaded_net_impact=example.unloaded_net_impact + row.fall,
            )
    return list(events.values())


def _read_owner_accounts(
    connection: Connection,
    domains: Sequence[str],
    advertisers: Sequence[Sequence[Any]],
    viewer: int | None,
) -> list[str]:
    """Return, per domain, the space-separated IDs of the accounts that advertise for its owner."""
    days = {(domain, account): dates for domain, account, dates in advertisers if account != domain}
    verdicts, _main = read_verdicts_and_owners(connection, days, viewer)
    change_days = [(key, day) for key, dates in days.items() for day in dates]
    # An advertiser that is followed directly has its ID in `domain`, and is its own owner.
    owners = {domain: domain for domain in domains}
    for domain, account in read_change_advertisers(connection, change_days, verdicts, viewer):
        owners[domain] += f" {account}"
    return list(owners.values())


def _read_windows(
    connection: Connection, domains: Sequence[str], events: Iterable[Event], *, with_explained: bool
) -> list[str]:
    """Return each domain's nesting windows as JSON. The ID 0 hides endings that a stop explains."""
    windows: dict[str, list[NestingWindow]] = {name: [] for name in domains}
    for event in events:
        if event.domain.name in windows and (window := nesting_window(event)):
            windows[event.domain.name].append(window)
    if not with_explained:
        for name, day, _is_news in read_stop_days(connection, domains):
            windows[name].append(NestingWindow(0, day - ARCHIVE_LAG, day, of_endings=True))
    return [msgspec.json.encode(domain_windows).decode() for domain_windows in windows.values()]


def _kind_parameters() -> Mapping[str, object]:
    return {
        # Default sizes, for copy changes without an amount. `capped` kinds never exceed theirs.
        "sizes": msgspec.json.encode({kind: NEWS[kind].size for kind in CopyChangeKind}).decode(),
        "major": [kind.value for kind in CopyChangeKind if NEWS[kind].weight < Weight.OTHER],
        "capped": list(map(str, CAPPED_KINDS)),
        "of_prices": list(map(str, PRICE_CHANGE_KINDS | UNDIRECTED)),
    }
