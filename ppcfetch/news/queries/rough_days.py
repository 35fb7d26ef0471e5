"""Find the edits of ads whose day is unknown, so that news and tables say only "noticed on".

Google's archive does not date an edit, so ppcfetch uses the day of the check that found it. That
day is *rough* if the previous check was over three days earlier. For example, a price that differs
between checks on 1 March and 1 May may have changed on any day in between.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import date

from sqlalchemy import Connection

from ppcfetch.days import ARCHIVE_LAG, archive_day_sql, start_of_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event

type AdKey = tuple[str, str, str]
"""A domain, an advertiser ID and a creative ID."""


def read_rough_days(connection: Connection, ads: Collection[AdKey]) -> Mapping[AdKey, set[date]]:
    """Return the rough days of those ads that have any."""
    if not ads:
        return {}
    domains, advertisers, creatives = map(list, zip(*ads, strict=True))
    # One row per rough day of a requested ad.
    query = t"""
        SELECT name, advertiser, creative, edited_on
        FROM unnest(CAST({domains} AS text[]), CAST({advertisers} AS text[]),
            CAST({creatives} AS text[]))
            AS asked (name, advertiser, creative)
        CROSS JOIN LATERAL (
            SELECT edited_on, fetch_id FROM ad_versions
            WHERE domain = name AND creative_id = creative AND advertiser_id = advertiser
                AND edited_on IS NOT NULL
            OFFSET 0  -- One index lookup per ad.
        ) edit
        LEFT JOIN LATERAL (
            SELECT {archive_day_sql(t"checked_at")} AS day FROM complete_checks
            WHERE domain = name AND id <= edit.fetch_id
                AND checked_at < {start_of_sql(t"edited_on")}
                AND NOT has_recent_gap  -- Such a check may have missed the ad.
            ORDER BY id DESC LIMIT 1
        ) previous_check ON true
        -- Without a previous check, the day is rough too.
        WHERE (edited_on - previous_check.day <= {ARCHIVE_LAG.days:literal}) IS NOT true
    """
    days_by_ad = defaultdict[AdKey, set[date]](set)
    for domain, advertiser_id, creative_id, day in run_sql(connection, query, plan_once=True):
        days_by_ad[domain, advertiser_id, creative_id].add(day)
    return dict(days_by_ad)


def with_rough_days(connection: Connection, events: list[Event]) -> list[Event]:
    """Set `is_day_approximate` on copy changes whose quoted ad was edited on a rough day."""
    quoted_ads = {
        event.id: (event.domain.name, event.advertiser_id or "", event.creative_ids[0])
        for event in events
        if event.copy_change and event.creative_ids and not event.copy_change.is_inferred
    }
    days_by_ad = read_rough_days(connection, set(quoted_ads.values()))

    def is_rough(event: Event) -> bool:
        ad = quoted_ads.get(event.id)
        return ad is not None and event.changed_on in days_by_ad.get(ad, ())

    return [
        replace(event, is_day_approximate=True) if is_rough(event) else event for event in events
    ]
