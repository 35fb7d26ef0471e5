"""Load the counts of a domain's running ads: those shown within three days of its last check."""

from dataclasses import replace
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.ad_volume.counting import group_running_ads
from ppcfetch.ad_volume.running import RunningAds
from ppcfetch.ad_volume.store import read_running
from ppcfetch.catalogue.figures import AsOf, Shown, read_as_of
from ppcfetch.days import ARCHIVE_LAG, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql


def with_running(connection: Connection, domain: DomainName, as_of: AsOf) -> AsOf:
    """Return `as_of` with `running` set from the stored count, or else from the daily counters."""
    running = read_running(connection, domain.name)
    if running is None:
        running = _count_recently_shown(connection, domain, as_of)
    return replace(as_of, running=running)


def read_as_of_for(connection: Connection, domain: DomainName, shown: Shown) -> AsOf:
    """Return a domain's `AsOf`, loading the running ads only if `shown` selects them."""
    as_of = read_as_of(connection, domain)
    if shown is Shown.RUNNING:
        return with_running(connection, domain, as_of)
    return as_of


def _count_recently_shown(connection: Connection, domain: DomainName, as_of: AsOf) -> RunningAds:
    first_day = as_of.day - ARCHIVE_LAG
    if as_of.removed_on:
        first_day = max(first_day, as_of.removed_on + timedelta(days=1))
    since = start_of(first_day)
    query = t"""
        SELECT advertiser_id, format, recent.ads
        FROM domain_advertisers
        CROSS JOIN LATERAL (
            SELECT format, CAST(sum(ended) AS bigint) AS ads
            FROM ad_days
            WHERE domain = {domain.name} AND advertiser_id = domain_advertisers.advertiser_id
                AND day >= {first_day}
            GROUP BY format
        ) recent
        WHERE domain = {domain.name} AND last_shown >= {since} AND recent.ads > 0
    """
    return RunningAds(since, group_running_ads(run_sql(connection, query)))
