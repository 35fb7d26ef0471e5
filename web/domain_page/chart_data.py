"""Read the chart of a domain's running ads as data, for its CSV file and for the API."""

from collections.abc import Sequence

from flask import Response, request

from ppcfetch.ad_volume.store import read_activity
from ppcfetch.catalogue.export import format_cell
from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from web.domain_page.views import blueprint
from web.http.targets import parse_path_target
from web.http.visitor import services
from web.lists.download import csv_file
from web.lists.periods import parse_list_period
from web.rendering.activity_chart import ChartDay
from web.rendering.plotting import plot_counts, year_axis
from web.rendering.time_axis import TimeAxis


@blueprint.get("/domains/<domain>/running-ads.csv")
@blueprint.get("/advertisers/<advertiser:domain>/running-ads.csv")
def download_chart(domain: str) -> Response:
    """Send the running ads of each day from `from` to `to` as a file."""
    target = parse_path_target(domain)
    days = read_chart_days(target, request.args.get("from"), request.args.get("to"))
    rows = (map(format_cell, day) for day in days)
    return csv_file(ChartDay._fields, rows, f"{target.name} running ads")


def read_chart_days(target: DomainName, first: object, last: object) -> Sequence[ChartDay]:
    """Return what the chart shows for each day of a period, the oldest first.

    Without `first`, the period is the chart's year, which ends on `last` or else with the last
    counted check. Raises: InvalidFilter, NotFound.
    """
    period = parse_list_period(first, last, today=archive_today())  # A chart has only ads' days.
    catalogue = services().catalogue
    state = catalogue.state(target)
    if not state.is_looked_up:
        raise NotFound(f"nobody has looked up {target} yet")
    activity = catalogue.read(read_activity, [target]).get(target.name)
    if first:
        axis = TimeAxis(period.first, period.last)
    elif last:
        axis = year_axis(period.last)
    else:
        axis = year_axis(activity.checked_on if activity else archive_day(state.now))
    if activity is None:
        return [ChartDay(day, None, is_minimum=False) for day in axis.dates]
    return list(map(plot_counts(activity, axis).on, axis.dates))
