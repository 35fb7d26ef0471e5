"""The latest checks and their largest changes, which the start page no longer shows."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.catalogue.ads import newest_ads
from ppcfetch.catalogue.domain_index import read_recently_checked
from ppcfetch.catalogue.figures import RECENT_PERIOD, AsOf, Figures, Shown
from ppcfetch.catalogue.several import figures_of_all
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.catalogue.views import AdQuery, AdSort
from ppcfetch.catalogue.wordings import SameAds, group_into_cards
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql

CHECKS_LOOKED_AT = 200
"""The latest checks among which those with the largest changes are looked for."""
MOST = 8
"""Domains in a list."""
NEWEST = 30
"""The newest ads of a domain among which the largest group of equal ones is looked for."""

IS_RECENT = f"""
domains.checked_at > clock_timestamp() - interval '{RECENT_PERIOD.days} days' AS is_recent
"""

_CHECKED = text(f"""
SELECT domains.domain, domains.ads, domains.checked_at, summary.active, summary.new, summary.quiet,
    {IS_RECENT}
FROM (
    SELECT domain, max(finished_at) AS at FROM (
        SELECT domain, finished_at FROM fetches
        WHERE state <> 'active' ORDER BY finished_at DESC, id DESC LIMIT :looked_at
    ) ended GROUP BY domain
) latest JOIN domains USING (domain)
LEFT JOIN domain_summaries summary
    ON summary.domain = domains.domain AND summary.attempted_at = domains.attempted_at
WHERE domains.ads > 0 AND domains.checked_at IS NOT NULL AND {is_domain_sql("domains.domain")}
ORDER BY latest.at DESC, domains.domain
""")

_RUNNING = text(f"""
SELECT domain, found FROM fetches
WHERE state = 'active' AND reason <> 'import' AND {is_domain_sql("domain")} LIMIT :count
""")


@dataclass(frozen=True, slots=True)
class CheckedDomain:
    """A domain that was checked lately."""

    domain: DomainName
    ads: int
    checked_at: datetime
    figures: Figures
    is_recent: bool
    """Whether its check is so recent that its changes are news."""
    newest: Sequence[SameAds] = ()
    """Its new ads, the largest group of equal ones first."""


@dataclass(frozen=True, slots=True)
class Checks:
    """What has been checked lately."""

    now: datetime
    running: Sequence[tuple[DomainName, int]]
    """Domains that are being checked, with the ads found so far."""
    latest: Sequence[CheckedDomain]
    changed: Sequence[CheckedDomain]
    """Those with the most ads that are new or have gone quiet."""
    twins: Mapping[str, str] = field(default_factory=dict, hash=False)
    """What to call the advertisers of their new ads whose name another one has too."""


def read_checks(connection: Connection) -> Checks:
    """Return the latest checks, and which of them found the largest changes."""
    now: datetime = connection.execute(text("SELECT clock_timestamp()")).scalar_one()
    running = connection.execute(_RUNNING, {"count": MOST}).all()
    checked = _checked(connection)
    changed = _changed(connection, checked, MOST)
    named = {same.face.ad.advertiser_id for one in changed for same in one.newest}
    return Checks(
        now=now,
        running=[(DomainName(row.domain), row.found) for row in running],
        latest=checked[:MOST],
        changed=changed,
        twins=read_disambiguated_names(connection, named),
    )


def latest_checks(connection: Connection, count: int) -> Sequence[tuple[DomainName, datetime]]:
    """Return what `read_recently_checked` does."""
    return read_recently_checked(connection, count)


def _checked(connection: Connection) -> Sequence[CheckedDomain]:
    """Return the domains of the latest checks. Only those without a summary are counted."""
    rows = connection.execute(_CHECKED, {"looked_at": CHECKS_LOOKED_AT}).all()
    unknown = [DomainName(row.domain) for row in rows if row.quiet is None]
    counted = figures_of_all(connection, unknown)
    return [
        CheckedDomain(domain, row.ads, row.checked_at, figures, row.is_recent)
        for row in rows
        for domain in [DomainName(row.domain)]
        for figures in [counted.get(domain) or Figures(0, row.active, row.new, row.quiet)]
    ]


def _changed(
    connection: Connection, checked: Iterable[CheckedDomain], count: int
) -> Sequence[CheckedDomain]:
    """Return the domains with the largest changes, with their new ads."""
    changed = [one for one in checked if one.is_recent and (one.figures.new or one.figures.quiet)]
    changed.sort(key=lambda one: one.figures.new + one.figures.quiet, reverse=True)
    return [_with_newest(connection, one) for one in changed[:count]]


def _with_newest(connection: Connection, checked: CheckedDomain) -> CheckedDomain:
    as_of = AsOf(archive_day(checked.checked_at))
    query = AdQuery(checked.domain, sort=AdSort.FIRST_SHOWN)
    ads = newest_ads(connection, query, NEWEST) if checked.figures.new else ()
    new = group_into_cards(stored for stored in ads if Shown.NEW in as_of.kinds(stored.ad))
    visible = [same for same in new if same.content.picture or same.content.wording]
    newest = sorted(visible, key=lambda same: len(same.ads), reverse=True)
    return replace(checked, newest=newest)
