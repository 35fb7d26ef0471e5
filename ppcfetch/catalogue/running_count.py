"""The count of running ads that a domain's page opens with, for the pages that repeat it.

The count is a minimum if checks may have missed ads (see `extent`), or if it has just fallen and
the archive may still list ads late (see `ppcfetch.ad_volume.comparison`).
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import date

from sqlalchemy import Connection

from ppcfetch.ad_volume.activity import Activity
from ppcfetch.ad_volume.comparison import compare_last_30_days
from ppcfetch.ad_volume.store import read_activity
from ppcfetch.catalogue.extent import Extent, format_minimum, read_extents
from ppcfetch.domains.domain_name import DomainName


@dataclass(frozen=True, slots=True)
class RunningCount:
    """The ads that were running on a day. As a string it is "12" or "at least 12"."""

    ads: int
    day: date
    is_lower_bound: bool

    def __str__(self) -> str:
        return format_minimum(self.ads, is_lower_bound=self.is_lower_bound)


def running_count(activity: Activity | None, extent: Extent, today: date) -> RunningCount | None:
    """Return the count of the last complete check, or else the early count, if there is one."""
    if activity:
        is_lower_bound = compare_last_30_days(activity, today).is_lower_bound
        return RunningCount(activity.running_ads, activity.checked_on, is_lower_bound)
    early = extent.early_count
    if early:
        return RunningCount(early.ads, early.day, extent.is_running_lower_bound)
    return None


def read_running_counts(
    connection: Connection, domains: Collection[DomainName], today: date
) -> Mapping[DomainName, RunningCount | None]:
    """Return the counts for the rows of one page. This loads a year of figures for each domain."""
    activities = read_activity(connection, domains)
    return {
        domain: running_count(activities.get(domain.name), extent, today)
        for domain, extent in read_extents(connection, domains).items()
    }
