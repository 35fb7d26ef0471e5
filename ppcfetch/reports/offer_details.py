"""Look up the days, the latest ads and the last change of the offers that a page will show.

For "Tents $60", that may be: shown since 10 March in 12 ads, after a cut from $80. A *run* is a row
of `offer_runs`, a time in which one advertiser showed one offer. Its `first_day` is '-infinity' if
unknown, and its `last_day` is 'infinity' while it is shown. The table `offer_ads` has such a time
for each single ad.
"""

from collections.abc import Sequence
from datetime import date
from string.templatelib import Template
from typing import NamedTuple

import msgspec
from sqlalchemy import Connection

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_volume.known_until import known_until_sql
from ppcfetch.days import ACTIVE_PERIOD, archive_day_sql
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.offer_rows import OfferRow
from ppcfetch.reports.offer_runs import ads_in_period_sql
from ppcfetch.reports.period import ReportPeriod

_MAX_LATEST_ADS = 16
_COPY_CHANGE_DECODER = msgspec.json.Decoder(CopyChange)

_IS_REQUESTED_OFFER_SQL = t"""
    domain = requested.domain
    AND topic = requested.topic
    AND advertiser_id = requested.advertiser_id
"""


class OfferEvent(NamedTuple):
    """The stored event that launched, changed or ended an offer."""

    change: CopyChange
    day: date
    is_doubted: bool
    """Whether OCR may have misread the new amount."""
    creative_id: str | None
    """An ad in which the change was seen."""


class LatestAd(NamedTuple):
    """One of the last ads that made an offer."""

    phrase_id: int
    creative_id: str
    first_day: date
    is_shown: bool
    """Whether the ad lasted until the end of the run or of the period, whichever came first."""


class OfferDetails(NamedTuple):
    """What is stored about an offer's latest run."""

    first_day: date | None
    since: date | None
    """Like `first_day`, but going back over short gaps that were not reported as an end."""
    last_day: date
    ads: int
    """The ads that made the offer in the period, from any advertiser."""
    event: OfferEvent | None
    latest_ads: Sequence[LatestAd]


def read_offer_details(
    connection: Connection, offers: Sequence[OfferRow], period: ReportPeriod
) -> list[OfferDetails]:
    """Return the details of each offer, in the given order."""
    if not offers:
        return []
    rows = run_sql(connection, _details_sql(offers, period), plan_once=True).all()
    details = []
    for row in as_named_tuples(rows):
        event = None
        if row.copy_change:
            change = _COPY_CHANGE_DECODER.decode(row.copy_change)
            event = OfferEvent(change, row.day, row.is_doubted, row.creative_id)
        ad_columns = (row.phrase_ids, row.creative_ids, row.first_days, row.are_shown)
        latest_ads = [LatestAd(*values) for values in zip(*ad_columns, strict=True)]
        details.append(
            OfferDetails(
                first_day=row.first_day,
                since=row.since,
                last_day=row.last_day,
                ads=row.ads,
                event=event,
                latest_ads=latest_ads,
            )
        )
    return details


def _details_sql(offers: Sequence[OfferRow], period: ReportPeriod) -> Template:
    """Select one row per offer. The functions below refer to its `requested` and `latest_run`."""
    domains = [offer.domain for offer in offers]
    topics = [offer.topic for offer in offers]
    advertiser_ids = [offer.advertiser_id for offer in offers]
    event_ids = [offer.event_id for offer in offers]
    last_known_day = t"""
        SELECT coalesce({known_until_sql(t"requested.domain")}, {archive_day_sql(t"checked_at")})
        FROM domains
        WHERE domain = requested.domain
    """
    return t"""
        SELECT nullif(latest_run.first_day, '-infinity') AS first_day,
            nullif(beginning.since, '-infinity') AS since,
            -- An open run lasts until its ads were last seen, or else until the last known day.
            coalesce(
                nullif(latest_run.last_day, 'infinity'), latest_ads.seen_on, ({last_known_day})
            ) AS last_day,
            {_count_ads_sql(period)} AS ads,
            latest_ads.*,
            event.*
        FROM unnest(
            CAST({domains} AS text[]), CAST({topics} AS integer[]),
            CAST({advertiser_ids} AS text[]), CAST({event_ids} AS bigint[])
        ) WITH ORDINALITY AS requested (domain, topic, advertiser_id, event_id, ordinal)
        CROSS JOIN LATERAL (
            SELECT first_day, last_day, move_days, moves
            FROM offer_runs
            WHERE {_IS_REQUESTED_OFFER_SQL} AND first_day <= {period.last}
            ORDER BY first_day DESC
            LIMIT 1
        ) latest_run
        CROSS JOIN LATERAL ({_beginning_sql(period)}) beginning
        CROSS JOIN LATERAL ({_latest_ads_sql(period)}) latest_ads
        LEFT JOIN LATERAL ({_event_sql(period)}) event ON true
        ORDER BY requested.ordinal
    """


def _count_ads_sql(period: ReportPeriod) -> Template:
    ads_of_all_runs = t"""
        SELECT sum({ads_in_period_sql(period)})
        FROM offer_runs
        WHERE domain = requested.domain
            AND topic = requested.topic
            AND first_day <= {period.last}
            AND last_day >= least({period.first}, latest_run.last_day)
    """
    # The runs count an ad twice if it dropped the offer and resumed it in the period.
    ads_counted_twice = t"""
        SELECT count(*)
        FROM offer_ads
        WHERE topic = requested.topic
            AND domain || '' = requested.domain  -- Rules out the index that begins with domain.
            AND previous_day >= {period.first}
            AND first_day <= {period.last}
    """
    return t"({ads_of_all_runs}) - ({ads_counted_twice})"


def _beginning_sql(period: ReportPeriod) -> Template:
    """Select `since`: the first day of the latest run that does not just resume an earlier run."""
    return t"""
        SELECT max(first_day) AS since
        FROM (
            SELECT first_day,
                -- The last day of the previous run, unless it was reported as ended or replaced.
                lag(CASE WHEN ending IS NULL AND NOT is_replaced THEN last_day END)
                    OVER (ORDER BY first_day) AS paused_on
            FROM offer_runs
            WHERE {_IS_REQUESTED_OFFER_SQL} AND first_day <= {period.last}
        ) runs
        WHERE paused_on IS NULL OR first_day > paused_on + {ACTIVE_PERIOD.days:literal}
    """


def _latest_ads_sql(period: ReportPeriod) -> Template:
    """Select one row of arrays about the latest ads. It refers to `beginning` too."""
    # This is null for an ad that no longer shows the offer.
    last_sighting_of_ad = t"""
        SELECT greatest(latest.first_day, {archive_day_sql(t"last_shown")})
        FROM ads
        WHERE ads.domain = requested.domain
            AND ads.advertiser_id = requested.advertiser_id
            AND ads.creative_id = latest.creative_id
            AND latest.last_day = 'infinity'
    """
    return t"""
        SELECT array_agg(phrase_id) AS phrase_ids,
            array_agg(creative_id) AS creative_ids,
            array_agg(last_day >= least({period.last}, latest_run.last_day)) AS are_shown,
            -- Python has no date for an unknown start, so its earliest date stands in.
            array_agg(greatest(first_day, beginning.since, '0001-01-01')) AS first_days,
            max(({last_sighting_of_ad})) AS seen_on
        FROM (
            SELECT *
            FROM offer_ads
            WHERE {_IS_REQUESTED_OFFER_SQL}
                AND last_day <= latest_run.last_day
                AND first_day <= {period.last}
            ORDER BY last_day DESC, creative_id DESC
            LIMIT {_MAX_LATEST_ADS:literal}
        ) latest
    """


def _event_sql(period: ReportPeriod) -> Template:
    """Select the requested event, or else the run's last launch or change by the period's end."""
    # `moves` lists those events as JSON, which counts from 0, and `move_days` has their days. If
    # none has happened yet, the index is null, because -1 would mean the last entry.
    events_so_far = t"width_bucket({period.last}, latest_run.move_days)"
    last_event = t"latest_run.moves -> (nullif({events_so_far}, 0) - 1)"
    return t"""
        SELECT day, is_doubted, creative_ids[1] AS creative_id, CAST(move AS text) AS copy_change
        FROM events
        WHERE id = coalesce(requested.event_id, CAST({last_event} -> 'id' AS bigint))
            AND NOT is_withdrawn
        OFFSET 0  -- Makes the planner look up each event by its ID.
    """
