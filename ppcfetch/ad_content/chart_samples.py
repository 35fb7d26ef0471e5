"""On the demo site, download previews for the first few ads behind each chart marker.

A marker links to the ads of a launch, a cutback or a similar change in the number of ads.
Workers normally download only active ads and those that a signed-in user opens, so a visitor who
clicks an old marker would find blank cards. Sites with real ads do not use this module, because
their requests to the ad archive are scarce.
"""

from collections.abc import Iterator

from sqlalchemy import Connection, Engine

from ppcfetch.ad_content.request import queue_content
from ppcfetch.ad_content.window import AdKey, due_among, mark_opened
from ppcfetch.ad_volume.volume_changes import VolumeChange
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.ads import list_ads
from ppcfetch.catalogue.cohort import Cohort
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import AdQuery, AdSort
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.selection import read_all_volume_changes
from ppcfetch.news.sentences.volume_changes import filters_for_volume_change

_SAMPLE_SIZE = 4
"""Ads per marker: one row of cards. More would delay the news, which waits for the active ads."""

_MAX_CHARTS = 20
"""Keeps each call short during a large import.

For the skipped domains, markers lead to a page that says that the ads are unread, as on a site with
real ads.
"""


class ChartSampler:
    """Queues the sample ads of newly checked domains. Workers call it periodically."""

    def __init__(self, database: Engine, *, previews: int) -> None:
        """`previews` limits the ads read automatically per domain (`PPCFETCH_PREVIEWS`)."""
        self._database = database
        self._previews = previews
        self._sampled_checks: set[int] = set()

    def queue_samples(self) -> None:
        """Queue the unread samples of the charts that were drawn since the last call.

        Raises: DatabaseUnavailable.
        """
        latest_charts_query = t"""
            SELECT domain, fetch_id
            FROM domains
            JOIN domain_activity USING (domain)
            WHERE checked_at IS NOT NULL
            ORDER BY checked_at DESC
            LIMIT {_MAX_CHARTS:literal}
        """
        with translate_db_errors(), self._database.connect() as connection:
            charts = run_sql(connection, latest_charts_query).all()
        for chart in charts:
            if chart.fetch_id not in self._sampled_checks:
                self._queue_for_domain(chart.domain)
        self._sampled_checks = {chart.fetch_id for chart in charts}

    def _queue_for_domain(self, domain: str) -> None:
        with translate_db_errors(), self._database.begin() as connection:
            samples = set(_read_samples(connection, DomainName(domain)))
            if unread := due_among(connection, domain, samples):
                # Treat the ads as opened by a user, so they are downloaded however old they are.
                mark_opened(connection, domain, unread)
                queue_content(connection, domain, previews=self._previews, with_countries=False)


def _read_samples(connection: Connection, domain: DomainName) -> Iterator[AdKey]:
    events = read_all_volume_changes(connection, [domain], viewer=None)
    for event in with_details(connection, events, ads=0):
        if event.volume_change:
            marker_query = _marker_query(event, event.volume_change)
            for stored in list_ads(connection, marker_query, _SAMPLE_SIZE).ads:
                yield stored.ad.advertiser_id, stored.ad.creative_id


def _marker_query(event: DetailedRow, volume_change: VolumeChange) -> AdQuery:
    """Return the query for the ads that an event's chart marker links to."""
    filters = filters_for_volume_change(event, volume_change)
    if cohort := Cohort.parse(filters):
        ad_format = None
        if "format" in filters:
            ad_format = AdFormat(filters["format"])
        return cohort.narrow(AdQuery(event.domain, ad_format))
    period = Period.parse(filters["from"], filters["to"])
    return AdQuery(event.domain, sort=AdSort.natural(Shown.ALL, period), period=period)
