"""Which ads of a domain are running: as they were counted, or as far as they are known before."""

from dataclasses import replace
from datetime import date, timedelta

from sqlalchemy import Connection, text

from ppcfetch.activity.counting import running_from
from ppcfetch.activity.running import RunningAds
from ppcfetch.activity.store import read_running
from ppcfetch.catalogue.figures import AsOf, Shown, read_as_of
from ppcfetch.days import LAG, start_of
from ppcfetch.domains.domain_name import DomainName

_SHOWN_LATELY = text("""
SELECT advertiser_id, format, lately.ads FROM domain_advertisers payer CROSS JOIN LATERAL (
    SELECT format, CAST(sum(ended) AS bigint) AS ads FROM ad_days
    WHERE domain = :domain AND advertiser_id = payer.advertiser_id AND day >= :first
    GROUP BY format
) lately
WHERE domain = :domain AND last_shown >= :since AND lately.ads > 0
""")


def with_running(connection: Connection, domain: DomainName, as_of: AsOf) -> AsOf:
    """Return a day with its running ads. Before the first count, the counters of days give them."""
    running = read_running(connection, domain.name)
    if running is None:
        first = max(as_of.day - LAG, (as_of.removed_on or date.min) + timedelta(days=1))
        values = {"domain": domain.name, "first": first, "since": start_of(first)}
        rows = connection.execute(_SHOWN_LATELY, values)
        running = RunningAds(start_of(first), running_from(rows))
    return replace(as_of, running=running)


def read_as_of_for(connection: Connection, domain: DomainName, shown: Shown) -> AsOf:
    """Return the day of a domain's last check, with the running ads if those are to be `shown`."""
    as_of = read_as_of(connection, domain)
    return with_running(connection, domain, as_of) if shown is Shown.RUNNING else as_of
