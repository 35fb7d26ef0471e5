"""Find a domain's biggest changes of ad text in SQL, so that `biggest_changes` loads only those.

Oak cuts its tents from $80 to $60 in the ads for 42 towns, and raises them again a week later. A
report gives those 84 events one row, so they are ranked together, as one *story*. Each event has

- a *topic*: a number that stands for the offer's terms ("$60");
- a *wording*: a number that stands for the text around the amount ("Tents in Leeds …");
- an *impact*: the size of the change (25%) times the fraction of Oak's ads that it affects.

The statement has six stages, each written by one function below, and each selecting from the last.
It groups and scores events as `grouping.stories` and `grouping.impact` do in Python. `OFFSET 0`
stops the planner from inlining, and thus repeating, the expressions of a stage.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from functools import cache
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
"""Stories that would be listed beneath this parent are dropped. No stored event has this ID."""

# Conditions on an event. If neither holds, it is a *beginning*: a phrase or offer has appeared.
_IS_ENDING = t"(away_since IS NOT NULL)"  # The column has the day of the phrase's last showing.
_CHANGES_AMOUNT = t"(old_topic IS NOT NULL)"  # The column has the offer's previous terms.


@dataclass(frozen=True, slots=True)
class DomainScope:
    """Which of a domain's copy changes to rank."""

    domain: str
    first_day: date
    owner_accounts: Sequence[str]
    windows: Sequence[NestingWindow]
    """The days of the launches, stops and the like, beneath which copy changes are listed."""


class StoryGroup(NamedTuple):
    """One top story, or the totals of the other stories with the same section, parent and kind."""

    domain: str
    section: Literal["own_row", "nested", "price_feed"]
    """Where it goes: in a row, beneath a launch or stop, or in a summary of small price changes."""
    parent_id: int
    """For the section "nested", the ID of the volume change or takedown. Otherwise unused."""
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
    ranked_stories = _ranked_stories_sql(max_own_rows, with_low_impact=with_low_impact)
    statement = t"""
        SELECT asked.domain, story_groups.*
        FROM unnest(
            CAST({domains} AS text[]), CAST({first_days} AS date[]),
            CAST({accounts} AS text[]), CAST({windows} AS jsonb[])
        ) AS asked (domain, first_day, accounts, windows)
        CROSS JOIN string_to_array(asked.accounts, ' ') AS owner_accounts
        CROSS JOIN LATERAL (
            WITH copy_changes AS ({_copy_changes_sql(is_in_period)}),
                scored_changes AS ({_scored_changes_sql()}),
                summed_changes AS ({_summed_changes_sql()}),
                story_events AS ({_story_events_sql()}),
                stories AS ({_stories_sql()}),
                ranked_stories AS ({ranked_stories})
            SELECT section, parent_id, kind,
                CASE WHEN is_top THEN event_ids END AS top_event_ids,
                count(*),
                CAST(sum(price_changes) AS bigint),
                sum(net_cut_impact)
            FROM ranked_stories
            WHERE section <> 'minor'
            -- Each top story stays a group by itself. The others have no IDs, and are summed.
            GROUP BY section, parent_id, kind, top_event_ids
        ) story_groups
    """
    return [StoryGroup(*row) for row in run_sql(connection, statement, plan_once=True)]


def _copy_changes_sql(is_in_period: Template) -> Template:
    """Select one row per copy change of the domain's owner, with the JSON in `move` unpacked."""
    return t"""
        SELECT id, day, ads, is_doubted, away_since, creative_ids,
            move ->> 'kind' AS kind,
            CAST(move -> 'topic' AS bigint) AS topic,
            CAST(move ->> 'old_topic' AS bigint) AS old_topic,
            CAST(move ->> 'family' AS bigint) AS family,  -- Equal for similar phrases.
            -- An event without a wording gets its ID, so that it shares one with no other.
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


@cache
def _scored_changes_sql() -> Template:
    """Add each event's impact, the launch or stop that it came with, and `change_key`.

    Events with the same `change_key` and `old_topic` make the same change in different wordings.
    """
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
                -- Endings on one day are one change. The day becomes a negative number, so that it
                -- cannot be mistaken for a topic.
                WHEN {_IS_ENDING} THEN date 'epoch' - away_since
                WHEN {_CHANGES_AMOUNT} THEN topic
                ELSE coalesce(family, topic)
            END AS change_key,
            ad_fraction * CASE
                -- Something free, such as delivery, counts for little.
                WHEN is_perk THEN least(default_size, {PERK_SIZE:literal})
                WHEN kind = ANY(CAST({capped_kinds} AS text[])) THEN least(default_size, size)
                ELSE least(1, coalesce(size, default_size))
            END AS impact,
            -- The volume change or takedown that it came with, as in `NestingWindow.includes`.
            CASE WHEN NOT {_CHANGES_AMOUNT} OR kind = {CopyChangeKind.ALSO_ADVERTISED} THEN (
                SELECT max(parent_id)
                FROM jsonb_to_recordset(asked.windows) AS nesting (
                    parent_id bigint, of_endings boolean, first date, last date, only_ads text[]
                )
                WHERE nesting.of_endings = {_IS_ENDING}
                    AND coalesce(away_since, day) BETWEEN nesting.first AND nesting.last
                    AND (creative_ids && nesting.only_ads) IS NOT false  -- Null allows any ad.
            ) END AS parent_id
        FROM copy_changes
        CROSS JOIN LATERAL (
            SELECT CAST(CAST({default_sizes} AS jsonb) -> kind AS float) AS default_size
        ) defaults
        -- A minor change matters only if it may share the row of a similar phrase.
        WHERE kind = ANY(CAST({major_kinds} AS text[]))
            OR (family IS NOT NULL AND NOT {_CHANGES_AMOUNT})
        OFFSET 0
    """


def _summed_changes_sql() -> Template:
    """Add the impact of the same change in all its wordings, such as one cut in 42 towns."""
    return t"""
        SELECT *,
            min(wording) OVER same_change AS first_wording,
            CASE
                WHEN NOT {_CHANGES_AMOUNT} THEN sum(impact) OVER same_change
                -- Changes of amount add up only if they are at most a week apart.
                ELSE sum(impact) OVER (
                    same_change ORDER BY day
                    RANGE BETWEEN {RECENT_PERIOD:literal} PRECEDING
                        AND {RECENT_PERIOD:literal} FOLLOWING
                )
            END AS total_impact
        FROM scored_changes
        CROSS JOIN LATERAL (
            -- Say that an offer of tents ended, but had also begun or changed in the period. The
            -- ending belongs with those events, and not with the day's other endings. Likewise,
            -- a beginning belongs with a change of amount in its wording.
            SELECT CASE
                WHEN {_IS_ENDING}
                    THEN wording IN (SELECT wording FROM scored_changes WHERE NOT {_IS_ENDING})
                WHEN NOT {_CHANGES_AMOUNT}
                    THEN wording IN (SELECT wording FROM scored_changes WHERE {_CHANGES_AMOUNT})
            END AS joins_other_story
        ) role
        WINDOW same_change AS (
            -- Its own ID puts such an event into a partition by itself, so that it is not summed.
            PARTITION BY change_key, old_topic, CASE WHEN joins_other_story THEN id END
        )
    """


def _story_events_sql() -> Template:
    """Add `story_key`, which is the `first_wording` of the change that leads the event's story."""
    return t"""
        SELECT *,
            coalesce(
                -- A change of amount leads a story.
                CASE WHEN {_CHANGES_AMOUNT} THEN first_wording END,
                -- Any other event joins a change of amount in the same wording,
                min(first_wording) FILTER (WHERE {_CHANGES_AMOUNT}) OVER same_wording,
                -- or else the beginning of that wording,
                min(first_wording) FILTER (WHERE NOT {_IS_ENDING}) OVER same_wording,
                -- or else the other endings of its day.
                first_wording
            ) AS story_key
        FROM summed_changes
        WINDOW same_wording AS (PARTITION BY wording)
    """


def _stories_sql() -> Template:
    """Select one row per story, except for stories whose events are all of minor kinds."""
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
            -- The launch or stop beneath which the whole story is listed, if any.
            CASE
                WHEN bool_and({_IS_ENDING}) THEN max(parent_id)
                -- Otherwise endings are ignored, and each major event must have come with a parent.
                WHEN bool_and(parent_id IS NOT NULL) FILTER (WHERE NOT {_IS_ENDING} AND is_major)
                    THEN max(parent_id) FILTER (WHERE NOT {_IS_ENDING})
            END AS parent_id
        FROM story_events
        GROUP BY story_key
        HAVING bool_or(is_major)
    """


def _ranked_stories_sql(max_own_rows: int, *, with_low_impact: bool) -> Template:
    return t"""
        SELECT *,
            row_number() OVER (
                PARTITION BY parent_id, section
                ORDER BY is_doubted, impact DESC, ads DESC, day DESC, id
            ) <= CASE section
                WHEN 'own_row' THEN {max_own_rows}
                WHEN 'price_feed' THEN {MIN_GROUP_SIZE}
                WHEN 'nested' THEN {MAX_EXPANDED:literal}
                ELSE 0
            END AS is_top
        FROM stories
        CROSS JOIN LATERAL (
            SELECT CASE
                WHEN parent_id IS NOT NULL THEN 'nested'
                WHEN impact >= {MIN_IMPACT:literal} OR ({with_low_impact} AND NOT is_small)
                    THEN 'own_row'
                WHEN price_changes > 0 THEN 'price_feed'
                ELSE 'minor'
            END COLLATE "C" AS section
        ) sections
        WHERE parent_id IS DISTINCT FROM {HIDDEN_PARENT_ID:literal}
    """
