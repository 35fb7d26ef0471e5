"""Create the secret link to a client report, and show the report to whoever has the link."""

from dataclasses import replace
from http import HTTPStatus

from flask import render_template

from ppcfetch.errors import NotFound
from ppcfetch.reporting.reports.competitor_report import CompetitorReport, read_competitor_report
from ppcfetch.reporting.reports.links import ReportLinks
from ppcfetch.reporting.reports.logos import Logos
from ppcfetch.reporting.reports.report import Brief, read_report
from ppcfetch.tracking.events.history import describe_wording_limit
from ppcfetch.verdicts.words import VERDICTS
from web.http.visitor import keep_private, services, site
from web.reports import blueprint
from web.reports.words import words_of


@blueprint.get("/reports/<path:secret>")
def show(secret: str) -> tuple[str, int]:
    """Show a report to whoever has its link, without anything else of the site."""
    keep_private()
    brief, read = report_links().find(secret), services().catalogue.read
    if brief is None:
        return render_template("reports/shared.html", report=None), HTTPStatus.NOT_FOUND
    if brief.with_changes:
        about = values_of(read(read_competitor_report, brief))
    else:
        about = {"report": read(read_report, brief), "verdicts": VERDICTS}
    logo = report_logos().secret_of(brief.user_id)
    return render_template("reports/shared.html", logo=logo, **about), HTTPStatus.OK


def create_link(brief: Brief) -> None:
    """Store a link to the report that its author sees. Raises: NotAllowedNow."""
    named = {one.name for one in (brief.client, *(brief.rivals or ()))}
    report_links().create(replace(brief, edits=brief.edits.of_domains(named)))


def values_of(report: CompetitorReport) -> dict[str, object]:
    """Return what the template of a report needs."""
    most = max((one.trend.active for one in report.compared.values()), default=0)
    limit = describe_wording_limit(site().previews, most)
    return {"report": report, "wording_limit": limit, **words_of(report)}


def report_links() -> ReportLinks:
    """Return the site's links. Raises: NotFound if the site has no reports."""
    links = services().reports
    if links is None:
        raise NotFound("this site has no reports")
    return links


def report_logos() -> Logos:
    """Return the site's logos. Raises: NotFound if the site has no reports."""
    logos = services().logos
    if logos is None:
        raise NotFound("this site has no reports")
    return logos
