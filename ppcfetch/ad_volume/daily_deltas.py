"""The query that says by how many ads each of a domain's daily series changes on each day.

Counting a million ads again for each of 365 days would be slow. So each ad contributes only on the
few days when something happens to it, which are its *milestones*. Five ads that were shown from
day 10 to day 20 have these:

| Milestone    | Day | Delta | Meaning                                                     |
| ------------ | --- | ----- | ----------------------------------------------------------- |
| start        | 10  | +5    | They are first shown.                                       |
| last showing | 20  | +5    | Only the series `ended` and `came_and_went` use this.       |
| end          | 21  | -5    | They leave the *level*, the number of ads shown on a day.   |
| expiry       | 24  | -5    | They leave the *count*, which allows for three days of lag. |

Each field of `counts.Series` is the sum of certain milestones of certain ads. Days are indexes,
from 0 (a year ago) to `TODAY_INDEX`. An ad is *listed* if Google's archive still has it, and *rare*
if it was shown on under a third of the days of its lifetime.

The archive forgets an ad's pause when the ad resumes. A trigger therefore stores in `ad_pauses` the
pauses of a week or more that a check has seen. An ad stops counting three days into such a pause.
"""

from datetime import date, datetime, timedelta
from functools import lru_cache
from string.templatelib import Template
from typing import NamedTuple

from ppcfetch.ad_volume.check_depths import CheckDepths
from ppcfetch.ad_volume.counts import TODAY_INDEX
from ppcfetch.ad_volume.thresholds import (
    DAILY_SHARE,
    LAG_DAYS,
    MIN_DAYS_BEHIND,
    MONTH,
    RARE_SHARE,
    WEEK,
)
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import archive_day_sql, start_of

_TOO_EARLY_INDEX = -LAG_DAYS - 1
"""The index of all days that are too early to affect the count of day 0."""


class AdBatch(NamedTuple):
    """The ads that were last shown in a range of time. The latest batch ends at "infinity"."""

    since: datetime
    until: datetime | str


def daily_deltas_sql(
    domain: str, first_day: date, batch: AdBatch, depths: CheckDepths, *, days_since_count: int
) -> Template:
    """Return a query with one row for each format and day on which a batch has milestones.

    The columns after `format` and `day` are named like the fields of `Series`.
    """
    # A removed ad has "only just left" the archive if it was still shown on this day or later.
    just_left_from = TODAY_INDEX - days_since_count - MONTH
    return t"""
        WITH vanished_advertisers AS MATERIALIZED (
            -- The advertisers that Google has removed, with all their ads.
            SELECT advertiser_id
            FROM domain_advertisers
            WHERE domain = {domain} AND {depths.proves_removal_sql(t"seen_in")}
        ),
        ad_groups AS ({_ad_groups_sql(domain, first_day, depths, batch)}),
        removal_days AS MATERIALIZED ({_removal_days_sql(domain, first_day)}),
        counted_groups AS ({_counted_groups_sql()}),
        milestones AS ({_milestones_sql()})
        SELECT format, greatest(day, 0) AS day,
            sum(delta) FILTER (WHERE changes_level AND is_listed) AS listed_level,
            sum(delta) FILTER (WHERE changes_level AND is_listed AND NOT is_rare) AS regular_level,
            sum(delta) FILTER (
                WHERE changes_level AND NOT is_listed AND NOT is_rare
            ) AS removed_level,
            -- All ads. One that has only just left the archive may still run, so it never ends.
            sum(delta) FILTER (
                WHERE changes_level
                    AND (is_listed OR milestone <> 'end' OR last_index < {just_left_from})
            ) AS stored_level,
            -- Like `regular_level`, but running ads that skip days are included, and never end.
            sum(delta) FILTER (
                WHERE changes_level AND is_listed AND CASE
                    WHEN skips_days AND is_running THEN milestone <> 'end'
                    ELSE NOT is_rare
                END
            ) AS regular_and_running_level,

            -- The count that users see.
            sum(delta) FILTER (
                WHERE is_counted
                    AND milestone IN ('start', 'expiry', 'expiry in pause', 'resumption')
            ) AS running_count,
            -- Removed ads that may have run on. An expiry adds to them, so the sign is reversed.
            -sum(delta) FILTER (
                WHERE ran_until_removed AND milestone IN ('expiry', 'removal')
            ) AS maybe_running,
            sum(delta) FILTER (
                WHERE ended_in_first_week AND milestone IN ('last showing', 'a week old')
            ) AS came_and_went,

            -- The rest say what happened on the day itself, so days before the year are left out.
            sum(delta) FILTER (WHERE milestone = 'start' AND day >= 0) AS all_starts,
            sum(delta) FILTER (
                WHERE is_listed AND milestone = 'start' AND day >= 0
            ) AS listed_starts,
            sum(delta) FILTER (
                WHERE is_counted AND day >= 0 AND (
                    (milestone = 'last showing' AND NOT ran_until_removed)
                    OR milestone = 'last before pause'
                )
            ) AS ended,
            sum(delta) FILTER (
                WHERE is_counted AND milestone = 'resumption' AND day >= 0
            ) AS resumed,
            sum(delta) FILTER (WHERE milestone = 'removal' AND day >= 0) AS removed
        FROM milestones,
            LATERAL (
                SELECT milestone IN ('start', 'end', 'pause', 'resumption') AS changes_level
            ) AS effect
        WHERE day <= {TODAY_INDEX}
        GROUP BY 1, 2
    """


def _ad_groups_sql(domain: str, first_day: date, depths: CheckDepths, batch: AdBatch) -> Template:
    """Step 1. One row for each group of ads with the same format, days and flags."""
    tomorrow = start_of(first_day + timedelta(days=TODAY_INDEX + 1))
    first_index = _day_index_sql(t"first_shown", first_day)
    last_index = _day_index_sql(t"last_shown", first_day)
    return t"""
        SELECT format, pauses, last_fetch_id, count(*) AS ads,
            -- An ad without a first showing is taken to have started before the year.
            coalesce({first_index}, {_TOO_EARLY_INDEX:literal}) AS first_index,
            {last_index} AS last_index,
            -- `days_shown` may be unknown. Such an ad is taken to run daily.
            (days_shown < {RARE_SHARE} * unpaused_days) IS true AS is_rare,
            (days_shown < {DAILY_SHARE} * unpaused_days) IS true AS skips_days,
            (
                advertiser_id NOT IN (SELECT advertiser_id FROM vanished_advertisers)
                -- This is NULL if no check has run since the last one that found the ad.
                AND ({depths.proves_removal_sql(t"last_fetch_id")}) IS NOT true
            ) AS is_listed
        FROM ads
        LEFT JOIN LATERAL (
            -- The ad's pauses, as ranges of day indexes.
            SELECT
                array_agg(int4range(first_day - {first_day}, last_day - {first_day} + 1)) AS pauses,
                sum(last_day - first_day + 1) AS paused_days
            FROM ad_pauses
            WHERE ads.resumed_after IS NOT NULL
                AND domain = {domain}
                AND advertiser_id = ads.advertiser_id
                AND creative_id = ads.creative_id
        ) AS paused ON true,
        LATERAL (
            SELECT date_part('day', last_shown - first_shown) + 1 - coalesce(paused_days, 0)
                AS unpaused_days
        ) AS lifetime
        WHERE format = ANY(CAST({sorted(FORMATS_BY_CODE)} AS smallint[]))
            AND domain = {domain}
            AND last_shown >= {batch.since}
            AND last_shown < CAST({batch.until} AS timestamptz)
            AND (first_shown >= {tomorrow}) IS NOT true
        GROUP BY
            format, pauses, last_fetch_id, first_index, last_index, is_rare, skips_days, is_listed
    """


def _removal_days_sql(domain: str, first_day: date) -> Template:
    """Step 2. One row for each check that was the last to find some removed ads.

    `last_found_on` is the day of that check. The next check, on `missed_on`, lacked the ads.
    """
    # Retention deletes old rows of `fetches`, and keeps only their times in `fetch_times`.
    last_found_at = t"coalesce(last_check.as_of, last_check.finished_at, fetch_times.finished_at)"
    next_check_day = t"""
        SELECT {archive_day_sql(t"coalesce(as_of, finished_at)")} - {first_day}
        FROM fetches
        WHERE domain = {domain} AND id > last_check.id AND state = 'done' AND NOT has_recent_gap
        ORDER BY id
        LIMIT 1
    """
    return t"""
        SELECT last_fetch_id, last_found_on,
            -- If the next check is unknown, the ads are missed on the following day.
            least(coalesce(missed_on, last_found_on + 1), {TODAY_INDEX}) AS missed_on
        FROM (SELECT DISTINCT last_fetch_id FROM ad_groups WHERE NOT is_listed) AS last_checks
        LEFT JOIN fetches AS last_check ON last_check.id = last_fetch_id
        LEFT JOIN fetch_times ON fetch_times.fetch_id = last_fetch_id,
        LATERAL (
            SELECT {archive_day_sql(last_found_at)} - {first_day} AS last_found_on,
                ({next_check_day}) AS missed_on
        ) AS check_days
    """


def _counted_groups_sql() -> Template:
    """Step 3. Each group again, with whether its ads are in the count, and until when."""
    is_running = t"last_index >= {TODAY_INDEX} - {LAG_DAYS}"
    return t"""
        SELECT ad_groups.*, missed_on, ran_until_removed,
            {is_running} AS is_running,
            -- A rare ad counts only if it still runs, or did when it was removed.
            (NOT is_rare OR ran_until_removed OR (is_listed AND {is_running})) AS is_counted,
            least(last_index + {LAG_DAYS} + 1, missed_on) AS expiry_index,
            -- The ads of the last days may still run, and only seem to have ended.
            last_index < first_index + {WEEK:literal}
                AND last_index <= {TODAY_INDEX - MIN_DAYS_BEHIND:literal} AS ended_in_first_week
        FROM ad_groups
        LEFT JOIN removal_days
            ON NOT is_listed AND removal_days.last_fetch_id = ad_groups.last_fetch_id,
        LATERAL (
            SELECT (last_index >= last_found_on - {LAG_DAYS}) IS true AS ran_until_removed
        ) AS removal
    """


def _milestones_sql() -> Template:
    """Step 4. One row for each group and `milestone`, with its `day` and `delta`."""
    return t"""
        SELECT counted_groups.*, point.*
        FROM counted_groups, LATERAL (
            VALUES
                ('start', least(first_index, last_index), ads),
                ('end', last_index + 1, -ads),
                ('last showing', last_index, ads),
                ('expiry', greatest(expiry_index, least(first_index, last_index)), -ads)
        ) AS point (milestone, day, delta)

        UNION ALL
        SELECT counted_groups.*, 'removal', missed_on, ads
        FROM counted_groups
        WHERE ran_until_removed

        UNION ALL
        SELECT counted_groups.*, 'a week old', first_index + {WEEK:literal}, -ads
        FROM counted_groups
        WHERE ended_in_first_week

        UNION ALL
        -- A pause has four similar milestones, with a resumption in place of the start.
        SELECT counted_groups.*, milestone, least(day, last_index), delta
        FROM counted_groups, unnest(pauses) AS pause, LATERAL (
            VALUES
                ('pause', lower(pause), -ads),
                ('resumption', upper(pause), ads),
                ('last before pause', lower(pause) - 1, ads),
                ('expiry in pause', least(lower(pause) + {LAG_DAYS}, upper(pause)), -ads)
        ) AS point (milestone, day, delta)
        WHERE pauses IS NOT NULL
    """


def _day_index_sql(time: Template, first_day: date) -> Template:
    """Return SQL for the index of the day that contains `time`."""
    # `width_bucket` counts how many of the days in the array have begun, by binary search.
    days_begun = t"width_bucket({time}, CAST({_day_starts_array(first_day)} AS timestamptz[]))"
    return t"({days_begun} - 1 - {LAG_DAYS})"


@lru_cache(maxsize=4)
def _day_starts_array(first_day: date) -> str:
    """Return the first instant of each day whose ads count, as an array for PostgreSQL."""
    instants = []
    for index in range(-LAG_DAYS, TODAY_INDEX + 1):
        day = first_day + timedelta(days=index)
        instants.append(start_of(day).isoformat())
    return "{" + ",".join(instants) + "}"
