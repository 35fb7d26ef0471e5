"""Rank a domain's copy changes in SQL, so that `biggest_changes` need not load them all.

A *story* is the copy changes that may end up in one news row. If Oak cuts its tents from $80 to $60
in the ads for 42 towns, and raises them again a week later, those 84 events are one story. The
statement groups and scores events as `grouping.stories` and `grouping.impact` do in Python.

The column `events.move` holds a `CopyChange` as JSON. Of the copy changes,

- an *ending* has `away_since`, the day of its last showing;
- a *change of amount* has an `old_topic`, the key of the offer's previous terms;
- a *beginning* has neither.

Each function below `read_stories` writes one stage of the statement. `OFFSET 0` stops the planner
from inlining, and thus repeating, the expressions of a stage.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from string.templatelib import Template
from typing import Literal, NamedTuple

import msgspec
from sqlalchemy import Connection

from ppcfetch.ad_copy.copy_changes import (
    CAPPED_KINDS,
    MIN_GROUP_SIZE,
    MIN_IMPACT,
    PERK_SIZE,
    PRICE_CHANGE_KINDS,
    SMALL_CHANGE,
    UNDIRECTED_KINDS,
)
from ppcfetch.days import RECENT_PERIOD
from ppcfetch.events.kinds import MAX_EXPANDED
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.grouping.volume_rows import NestingWindow
from ppcfetch.news_kinds import NEWS, CopyChangeKind, Weight

HIDDEN_PARENT_ID = 0
"""The `parent_id` of a nesting window whose stories are dropped. No stored event has this ID."""


@dataclass(frozen=True, slots=True)
class DomainScope:
    """Which of a domain's copy changes to rank."""

    domain: str
    first_day: date
    owner_accounts: Sequence[str]
    """The IDs of the accounts that advertise for the domain's owner."""
    windows: Sequence[NestingWindow]
    """The days of the launches, stops and the like, beneath which copy changes are listed."""


class StoryGroup(NamedTuple):
    """One top story, or the totals of the other stories with the same section, parent and kind."""

    domain: str
    section: Literal["own", "under", "feed"]
    """Where it goes: in its own row, under a volume change, or in a product feed's summary."""
    parent_id: int
    """For the section "under", the ID of the volume change or takedown. Otherwise unused."""
    kind: str
    event_ids: list[int] | None
    """The events of a top story; None for totals."""
    story_count: int
    price_changes: int
    net_cut_impact: float
    """The impact of the price cuts minus that of the rises."""


def read_stories(
    connection: Connection,
    scopes: Sequence[DomainScope],
    is_in_period: Template,
    *,
    max_own_rows: int,
    with_low_impact: bool,
) -> list[StoryGroup]:
    """Return each domain's top stories, and the totals of its other stories that are not minor.

    `is_in_period` is a condition on `events`, which may use `asked.domain` and `asked.first_day`.
    """
    domains = [scope.domain for scope in scopes]
    first_days = [scope.first_day for scope in scopes]
    # PostgreSQL has no arrays of arrays of different lengths, so each domain's lists go as text.
    accounts = [" ".join(scope.owner_accounts) for scope in scopes]
    windows = [msgspec.json.encode(scope.windows).decode() for scope in scopes]
    statement = t"""
        SELECT asked.domain, story_groups.*
        FROM unnest(
            CAST({domains} AS text[]), CAST({first_days} AS date[]),
            CAST({accounts} AS text[]), CAST({windows} AS jsonb[])
        ) AS asked (domain, first_day, accounts, windows)
        CROSS JOIN string_to_array(asked.accounts, ' ') AS owner_accounts
        CROSS JOIN LATERAL (
            WITH copy_changes AS ({_copy_changes_sql(is_in_period)}),
                measured AS ({_measured_sql()}),
                totalled AS ({_totalled_sql()}),
                steps AS ({_steps_sql()}),
                stories AS ({_stories_sql()}),
                placed AS ({_placed_sql(max_own_rows, with_low_impact=with_low_impact)})
            SELECT section, parent_id, kind,
                CASE WHEN is_top THEN event_ids END AS top_event_ids,
                count(*),
                CAST(sum(price_changes) AS bigint),
                sum(net_cut_impact)
            FROM placed
            WHERE section <> 'minor'
            GROUP BY section, parent_id, kind, top_event_ids
        ) story_groups
    """
    return [StoryGroup(*row) for row in run_sql(connection, statement)]


def _copy_changes_sql(is_in_period: Template) -> Template:
    """Select one row per copy change of the domain's owner, with its JSON unpacked."""
    return t"""
        SELECT id, day, ads, is_doubted, away_since, creative_ids,
            move ->> 'kind' AS kind,
            CAST(move -> 'topic' AS bigint) AS topic,  -- The key of the offer's terms.
            CAST(move ->> 'old_topic' AS bigint) AS old_topic,
            CAST(move ->> 'family' AS bigint) AS family,  -- Equal for similar phrases.
            -- The key of the text around the amount.
            coalesce(nullif(CAST(move -> 'wording' AS bigint), 0), id) AS wording,
            nullif(CAST(move -> 'size' AS float), 0) AS size,
            CAST(move -> 'is_perk' AS boolean) AS is_perk,
            CAST(move -> 'is_lower' AS boolean) AS is_lower,
            CASE
                WHEN CAST(move -> 'is_single_day' AS boolean) THEN 0
                ELSE greatest(
                    CAST(move -> 'share' AS float),
                    CASE WHEN read_ads > 0 THEN least(1, CAST(ads AS float) / read_ads) ELSE 0 END
                )
            END AS ad_fraction
        FROM events
        WHERE {is_in_period}
            -- An event without an advertiser counts as the owner's.
            AND (advertiser_id = ANY(owner_accounts)) IS NOT false
        OFFSET 0
    """


def _measured_sql() -> Template:
    """Add each change's impact, its parent, and a key that all wordings of the change share."""
    major_kinds = [kind.value for kind in CopyChangeKind if NEWS[kind].weight < Weight.OTHER]
    price_kinds = [kind.value for kind in PRICE_CHANGE_KINDS | UNDIRECTED_KINDS]
    capped_kinds = [kind.value for kind in CAPPED_KINDS]
    # A change without an amount has the default size of its kind.
    default_sizes = msgspec.json.encode({kind: NEWS[kind].size for kind in CopyChangeKind}).decode()
    return t"""
        SELECT id, day, ads, is_doubted, away_since, kind, wording, old_topic, is_lower,
            kind = ANY(CAST({major_kinds} AS text[])) AS is_major,
            (kind = ANY(CAST({price_kinds} AS text[])) AND size IS NOT NULL) AS changes_price,
            size <= {SMALL_CHANGE:literal} AS is_small,
            CASE
                -- Endings on one day belong together. A negative key cannot collide with a topic.
                WHEN away_since IS NOT NULL THEN date 'epoch' - away_since
                WHEN old_topic IS NULL THEN coalesce(family, topic)
                ELSE topic
            END AS change_key,
            ad_fraction * CASE
                WHEN is_perk THEN least(default_size, {PERK_SIZE:literal})
                WHEN kind = ANY(CAST({capped_kinds} AS text[])) THEN least(default_size, size)
                ELSE least(1, coalesce(size, default_size))
            END AS impact,
            -- The volume change or takedown that it came with, as in `NestingWindow.includes`.
            CASE WHEN old_topic IS NULL OR kind = {CopyChangeKind.ALSO_ADVERTISED} THEN (
                SELECT max(parent_id)
                FROM jsonb_to_recordset(asked.windows) AS nesting (
                    parent_id bigint, of_endings boolean, first date, last date, only_ads text[]
                )
                WHERE nesting.of_endings = (away_since IS NOT NULL)
                    AND coalesce(away_since, day) BETWEEN nesting.first AND nesting.last
                    AND (creative_ids && nesting.only_ads) IS NOT false  -- Null allows any ad.
            ) END AS parent_id
        FROM copy_changes
        CROSS JOIN LATERAL (
            SELECT CAST(CAST({default_sizes} AS jsonb) -> kind AS float) AS default_size
        ) defaults
        -- A minor change matters only if it may share the row of a similar phrase.
        WHERE kind = ANY(CAST({major_kinds} AS text[]))
            OR (family IS NOT NULL AND old_topic IS NULL)
        OFFSET 0
    """


def _totalled_sql() -> Template:
    """Add the impact of the same change in all its wordings, such as one cut in 42 towns."""
    return t"""
        SELECT *,
            min(wording) OVER same_change AS first_wording,
            CASE
                WHEN old_topic IS NULL THEN sum(impact) OVER same_change
                -- Changes of amount add up only if they are at most a week apart.
                ELSE sum(impact) OVER (
                    same_change ORDER BY day
                    RANGE BETWEEN {RECENT_PERIOD:literal} PRECEDING
                        AND {RECENT_PERIOD:literal} FOLLOWING
                )
            END AS total_impact
        FROM measured
        CROSS JOIN LATERAL (
            -- An ending is only a step if its wording also began or changed in the period. So is a
            -- beginning if its amount also changed. A step is not summed with other wordings.
            SELECT CASE
                WHEN away_since IS NOT NULL
                    THEN wording IN (SELECT wording FROM measured WHERE away_since IS NULL)
                WHEN old_topic IS NULL
                    THEN wording IN (SELECT wording FROM measured WHERE old_topic IS NOT NULL)
            END AS is_step
        ) role
        WINDOW same_change AS (PARTITION BY change_key, old_topic, CASE WHEN is_step THEN id END)
    """


def _steps_sql() -> Template:
    """Assign each change to a story, whose key is the first wording of its leading change."""
    return t"""
        SELECT *,
            coalesce(
                -- A change of amount leads a story.
                CASE WHEN old_topic IS NOT NULL THEN first_wording END,
                -- Any other change joins a change of amount in the same wording,
                min(first_wording) FILTER (WHERE old_topic IS NOT NULL) OVER same_wording,
                -- or else the beginning of that wording.
                min(first_wording) FILTER (WHERE away_since IS NULL) OVER same_wording,
                first_wording
            ) AS story
        FROM totalled
        WINDOW same_wording AS (PARTITION BY wording)
    """


def _stories_sql() -> Template:
    """Select one row per story that has a step that is not minor."""
    return t"""
        SELECT array_agg(id) AS event_ids,
            min(id) AS id,
            min(kind COLLATE "C") AS kind,
            max(total_impact) AS impact,
            sum(ads) AS ads,
            max(day) AS day,
            bool_and(is_doubted) AS is_doubted,
            count(*) FILTER (WHERE changes_price) AS price_changes,
            bool_and(changes_price AND is_small) AS is_small,
            sum(
                CASE WHEN NOT changes_price THEN 0 WHEN is_lower THEN impact ELSE -impact END
            ) AS net_cut_impact,
            CASE
                WHEN bool_and(away_since IS NOT NULL) THEN max(parent_id)
                -- A story that has more than endings is placed by its other steps.
                WHEN bool_and(parent_id IS NOT NULL) FILTER (WHERE away_since IS NULL AND is_major)
                    THEN max(parent_id) FILTER (WHERE away_since IS NULL)
            END AS parent_id
        FROM steps
        GROUP BY story
        HAVING bool_or(is_major)
    """


def _placed_sql(max_own_rows: int, *, with_low_impact: bool) -> Template:
    """Put each story into a section, and mark the top stories of each section."""
    return t"""
        SELECT *,
            row_number() OVER (
                PARTITION BY parent_id, section
                ORDER BY is_doubted, impact DESC, ads DESC, day DESC, id
            ) <= CASE section
                WHEN 'own' THEN {max_own_rows}
                WHEN 'feed' THEN {MIN_GROUP_SIZE}
                WHEN 'under' THEN {MAX_EXPANDED:literal}
                ELSE 0
            END AS is_top
        FROM stories
        CROSS JOIN LATERAL (
            SELECT CASE
                WHEN parent_id IS NOT NULL THEN 'under'
                WHEN impact >= {MIN_IMPACT:literal} OR ({with_low_impact} AND NOT is_small)
                    THEN 'own'
                WHEN price_changes > 0 THEN 'feed'
                ELSE 'minor'
            END COLLATE "C" AS section
        ) sections
        WHERE parent_id IS DISTINCT FROM {HIDDEN_PARENT_ID:literal}
    """
