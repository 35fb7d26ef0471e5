"""Load the counts of a domain's running ads: those shown within three days of its last check."""

from dataclasses import replace
from datetime import date, timedelta

from sqlalchemy import Connection, text

from ppcfetch.ad_volume.counting import group_running_ads
from ppcfetch.ad_volume.running import RunningAds
from ppcfetch.ad_volume.store import read_running
from ppcfetch.catalogue.figures import AsOf, Shown, read_as_of
from ppcfetch.days import ARCHIVE_LAG, start_of
from ppcfetch.domains.domain_name import DomainName

_COUNT_RECENTLY_SHOWN = text("""
SELECT advertiser_id, format, lately.ads FROM domain_advertisers payer CROSS JOIN LATERAL (
    SELECT format, CAST(sum(ended) AS bigint) AS ads FROM ad_days
    WHERE domain = :domain AND advertiser_id = payer.advertiser_id AND day >= :first
    GROUP BY format
) lately
WHERE domain = :domain AND last_shown >= :since AND lately.ads > 0
""")


def with_running(connection: Connection, domain: DomainName, as_of: AsOf) -> AsOf:
    """Return `as_of` with `running` set from the stored count, or else from the daily counters."""
    running = read_running(connection, domain.name)
    if running is None:
        first_day = max(as_of.day - ARCHIVE_LAG, (as_of.removed_on or date.min) + timedelta(days=1))
        parameters = {"domain": domain.name, "first": first_day, "since": start_of(first_day)}
        rows = connection.execute(_COUNT_RECENTLY_SHOWN, parameters)
        running = RunningAds(start_of(first_day), group_running_ads(rows))
    return replace(as_of, running=running)


def read_as_of_for(connection: Connection, domain: DomainName, shown: Shown) -> AsOf:
    """Return a domain's `AsOf`, loading the running ads only if `shown` selects them."""
    as_of = read_as_of(connection, domain)
    return with_running(connection, domain, as_of) if shown is Shown.RUNNING else as_of
