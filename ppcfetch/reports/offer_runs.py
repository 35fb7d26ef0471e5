"""Build the SQL fragments from which `OfferSelection` composes its queries of offers.

Suppose that Oak advertised "Tents $80" from January until 9 March, and "Tents $60" since. These are
two offers, each with an ID called its *topic*. Each has one *run*: a row of `offer_runs`, which
says that one advertiser showed one offer from `first_day` to `last_day`. A run counts as ended from
`ends_on`, up to 30 days later. While it is shown, `last_day` and `ends_on` are 'infinity'.

- A *shop* is a domain whose offers are read.
- The run's column `moves` lists the events that introduced the offer, such as the cut to $60.
- A run is *steady* if nothing about it changed in the period. Most of a retailer's runs are. They
  are only counted and sorted by stored columns, so a query's cost depends mainly on what changed.

Each query begins with `WITH shops AS (shops_sql)`. The other fragments select the runs of one row
of `shops`, and belong in a LATERAL join to it.

Three idioms only steer the planner. `domain || ''` chooses the index on that expression and rules
out others, `IS true` keeps a condition from using an index, and `OFFSET 0` keeps a subquery from
being merged into the outer query.
"""

from collections.abc import Mapping, Sequence
from datetime import date
from string.templatelib import Template

from ppcfetch.ad_volume.known_until import known_until_sql
from ppcfetch.days import ARCHIVE_LAG, archive_day_sql
from ppcfetch.reports.period import ReportPeriod

IS_OWNERS_SQL = t"(advertiser_id = ANY(shops.owner_ids)) IS true"
"""Whether a run's advertiser is the shop's owner, or advertises for the owner."""

_MAY_STILL_RUN_SQL = t"""(
    -- An offer that was seen to change has ended, even if that check missed other ads.
    NOT is_replaced
    AND ends_on > CASE
        -- Only an edit closes a run that was shown this recently.
        WHEN last_day > shops.known_until - {ARCHIVE_LAG.days:literal} THEN shops.checked_on
        ELSE shops.known_until
    END
)"""
"""Whether a run does not count as ended yet. After `known_until`, being unseen proves nothing."""

STEADY_RUNS_SQL = t"""
    SELECT *, {IS_OWNERS_SQL} AS is_owners
    FROM offer_runs
    WHERE domain || '' = shops.domain
        AND ends_on = 'infinity'
        AND steady_from <= shops.steady_since
"""
"""Selects the steady runs of a shop."""


def shops_sql(
    domains: Sequence[str],
    owner_ids: Mapping[str, Sequence[str]],
    period: ReportPeriod,
    steady_since: date | None,
) -> Template:
    """Select one row for each of the domains that has been checked since the period began.

    `owner_ids` has the advertiser IDs of each domain's owner. A run counts as steady if it has not
    changed after the day `steady_since`. If that is None, no run does.
    """
    # PostgreSQL has no array of arrays of different lengths, so the IDs travel as one text.
    joined_ids = [" ".join(owner_ids[domain]) for domain in domains]
    steady_day = str(steady_since or "-infinity")  # No run has been steady since '-infinity'.
    return t"""
        SELECT requested.domain,
            string_to_array(requested.joined_ids, ' ') AS owner_ids,
            checked_on,
            known_until,  -- The last day up to which checks have found all its ads.
            removed_on,  -- The day of Google's latest removal of its ads, up to the period's end.
            -- The last day on which the texts of all its ads were known.
            (SELECT all_read_on FROM phrase_rules WHERE domain = requested.domain),
            CASE
                WHEN removed_on IS NULL THEN least(CAST({steady_day} AS date), known_until)
                ELSE '-infinity'  -- After a removal, no run counts as steady.
            END AS steady_since
        FROM unnest(CAST({domains} AS text[]), CAST({joined_ids} AS text[]))
            AS requested (domain, joined_ids)
        CROSS JOIN LATERAL (
            SELECT checked_on,
                coalesce({known_until_sql(t"requested.domain")}, checked_on) AS known_until
            FROM (
                SELECT {archive_day_sql(t"checked_at")} AS checked_on
                FROM domains
                WHERE domain = requested.domain
            ) last_check
            OFFSET 0
        ) checked
        CROSS JOIN LATERAL (
            SELECT max(day) AS removed_on
            FROM removals
            WHERE domain = requested.domain AND day <= {period.last}
        ) removal
        WHERE checked_on >= {period.first}
    """


def lasts_until_sql(day: date) -> Template:
    """Return the condition that a run was shown on or after a day, or may still be running."""
    return t"(last_day >= {day} OR {_MAY_STILL_RUN_SQL})"


def ads_in_period_sql(period: ReportPeriod) -> Template:
    """Count a run's ads in a period, or its last ads if it was last shown before the period."""
    started = _ads_started_by_sql(t"{period.last}")
    stopped_before = _ads_stopped_by_sql(t"least({period.first}, last_day)")
    return t"({started} - coalesce({stopped_before}, 0))"


# A run counts its ads in three parallel arrays. If two ads began on 1 March and one of them was
# gone on 10 March, `days` is [1 March, 10 March], `started` is [2, 2] and `stopped` is [0, 1].
# `width_bucket(day, days)` is the position of the last entry up to that day: 1 for 5 March.
def _ads_started_by_sql(day: Template) -> Template:
    return t"started[width_bucket({day}, days)]"


def _ads_stopped_by_sql(day: Template) -> Template:
    return t"stopped[width_bucket({day}, days)]"


def _changing_runs_sql(period: ReportPeriod) -> Template:
    """Select a shop's runs in the period that are not steady.

    A run still looks open for some days after Google has removed the shop's ads, or after the offer
    got a new amount. `is_interrupted` marks such a run, unless one of its ads has been shown since.
    """
    # `move_days` has the day of each entry of `moves`. It counts from 1, and JSON counts from 0.
    moves_so_far = t"width_bucket({period.last}, move_days)"
    is_shown_after_interruption = t"""EXISTS (
        SELECT FROM offer_ads
        WHERE offer_ads.domain = shops.domain
            AND offer_ads.topic = offer_runs.topic
            AND offer_ads.advertiser_id = offer_runs.advertiser_id
            AND offer_ads.last_day > interrupted_on
            AND offer_ads.last_day <= offer_runs.last_day
            AND (
                SELECT {archive_day_sql(t"last_shown")} > interrupted_on
                FROM ads
                WHERE ads.domain = shops.domain
                    AND ads.advertiser_id = offer_runs.advertiser_id
                    AND ads.creative_id = offer_ads.creative_id
            )
    )"""
    return t"""
        SELECT *,
            {IS_OWNERS_SQL} AS is_owners,
            {ads_in_period_sql(period)} AS ads,
            -- The last event in the period that introduced the offer, if there was one.
            CASE
                WHEN move_days[{moves_so_far}] >= {period.first} THEN moves -> ({moves_so_far} - 1)
            END AS introduction,
            interrupted_on IS NOT NULL AND NOT {is_shown_after_interruption} AS is_interrupted
        FROM offer_runs
        CROSS JOIN LATERAL (
            -- The day of the removal or the day before the change of amount, whichever is later.
            SELECT greatest(
                shops.removed_on, CASE WHEN changed_on <= {period.last} THEN changed_on - 1 END
            ) AS interrupted_on
        ) interruption
        WHERE domain || '' = shops.domain
            AND ends_on > {period.first}
            AND first_day <= {period.last}
            AND steady_from > shops.steady_since
            AND {lasts_until_sql(period.first)}
    """


def changing_offers_sql(period: ReportPeriod) -> Template:
    """Select one row for each offer of a shop that is not steady, with what became of it.

    `state` is an `OfferState`, and `news` is the event that caused that state, as JSON. "Tents $80"
    is left out if its only news is that it gave way to "Tents $60", whose row reports the cut.
    """
    # `is_replaced` is stored, and says that another amount replaced the offer at any time.
    has_ended_by_itself = t"""CASE
        WHEN is_replaced THEN ends_on <= {period.last}
        -- Any other run has ended only if all ads were read up to its end.
        ELSE coalesce(last_day <= {period.last} AND ends_on <= shops.all_read_on, false)
    END"""
    # What interrupted the run was no removal of ads, so it was a new amount.
    is_interrupted_by_new_amount = t"""
        is_interrupted AND interrupted_on IS DISTINCT FROM shops.removed_on
    """
    latest_run_of_each_offer = t"""
        SELECT DISTINCT ON (topic)
            topic, advertiser_id, first_day, is_owners, is_offer, ads,
            is_interrupted, ending, introduction,
            (is_replaced AND ends_on <= {period.last}) OR ({is_interrupted_by_new_amount})
                AS has_given_way,
            is_interrupted OR {has_ended_by_itself} AS has_ended
        FROM ({_changing_runs_sql(period)} OFFSET 0) changing_runs
        -- Prefer the owner's run to a reseller's.
        ORDER BY topic, is_owners DESC, last_day DESC, ads DESC, advertiser_id
    """
    return t"""
        SELECT *,
            CASE
                WHEN introduction IS NULL AND has_ended THEN 'ended'
                WHEN introduction IS NULL THEN 'running'
                WHEN CAST(introduction -> 'is_change' AS boolean) THEN 'changed'
                ELSE 'new'
            END AS state,
            coalesce(introduction, CASE WHEN has_ended AND NOT is_interrupted THEN ending END)
                AS news
        FROM ({latest_run_of_each_offer}) latest_runs
        WHERE introduction IS NOT NULL OR NOT has_given_way
    """


def current_offers_sql(period: ReportPeriod) -> Template:
    """Select one row for each offer that a shop's owner makes on the period's last day."""
    final_day = t"least({period.last}, last_day)"
    return t"""
        -- The changing runs of an offer are merged over all the owner's advertisers.
        SELECT topic, benefit, unit,
            (array_agg(advertiser_id ORDER BY last_day DESC, advertiser_id))[1] AS advertiser_id,
            min(cost) AS cost,
            bool_and(is_doubted) AS is_doubted,
            sum({_ads_started_by_sql(final_day)} - {_ads_stopped_by_sql(final_day)}) AS ads
        FROM ({_changing_runs_sql(period)}) changing_runs
        WHERE is_owners
            AND NOT is_interrupted
            AND benefit IS NOT NULL
            AND {lasts_until_sql(period.last)}
        GROUP BY topic, benefit, unit
        UNION ALL
        -- A steady offer has a single run, and its stored figures still apply.
        SELECT topic, benefit, unit, advertiser_id, cost, is_doubted, last_ads AS ads
        FROM ({STEADY_RUNS_SQL}) steady_runs
        WHERE is_owners AND benefit IS NOT NULL
    """
