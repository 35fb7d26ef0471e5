"""Create the secret link to a client report, and show the report to whoever has the link."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from http import HTTPStatus
from uuid import UUID

from flask import Response, current_app, render_template, request, url_for
from markupsafe import Markup

from ppcfetch.days import archive_today
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.reporting.reports.competitor_report import CompetitorReport, read_competitor_report
from ppcfetch.reporting.reports.corrections import Correction
from ppcfetch.reporting.reports.links import ReportLinks
from ppcfetch.reporting.reports.logos import Logos
from ppcfetch.reporting.reports.report import Brief, read_report
from ppcfetch.reporting.reports.stored_page import show_page, store_page
from ppcfetch.tracking.news.reading.history import describe_wording_limit
from ppcfetch.verdicts.words import VERDICTS
from ppcfetch.words import _, day_in_words
from web.http.assets import FOLDER, FOREVER
from web.http.visitor import keep_private, services, site
from web.lists.periods import is_over
from web.reports import blueprint
from web.reports.seen import fingerprint, has_changed
from web.reports.words import words_of

_ANY_LOGO = UUID(int=0)
"""Keeps the place of the logo, since a link shows the one that its author has at each visit."""
_HASH = re.compile(r"[0-9a-f]{64}")
_STYLESHEET = re.compile(r'<link rel="stylesheet" href="([^"]+)">')


@blueprint.get("/reports/styles/<name>.css")
def show_style(name: str) -> Response:
    """Send the stylesheet of stored reports. Its name is a hash of its content."""
    css = report_links().find_style(bytes.fromhex(name)) if _HASH.fullmatch(name) else None
    if css is None:
        raise NotFound("there is no such stylesheet")
    return Response(css, mimetype="text/css", headers={"Cache-Control": FOREVER})


@blueprint.get("/reports/<path:secret>")
def show(secret: str) -> tuple[str, int]:
    """Show a report to whoever has its link, without anything else of the site."""
    keep_private()
    link = report_links().open(secret)
    if link is None:
        return _show_earlier_link(secret)
    has_logo = report_logos().secret_of(link.author)
    logo = url_for("reports.show_logo", secret=has_logo) if has_logo else ""
    body = show_page(
        link.page, fallen=link.fallen, pictures=link.pictures, root=site().prefix, logo=logo
    )
    values = {"title": link.page.texts[0], "style": link.style, "logo": logo}
    values["corrections"] = _dated(link.corrections)
    parts = [Markup(part) for part in body.partition("<main>")]  # noqa: S704 - escaped
    return render_template("reports/stored.html", parts=parts, **values), HTTPStatus.OK


def read_corrections(list_id: int, user_id: int) -> Mapping[int, Sequence[tuple[str, str]]]:
    """Return the heading and the words of each correction in a person's links, by the link's ID."""
    found = report_links().corrections_in(list_id, user_id)
    return {link_id: _dated(corrections) for link_id, corrections in found.items()}


def _dated(corrections: Sequence[Correction]) -> Sequence[tuple[str, str]]:
    heading, today = _("Correction of {}:"), archive_today()
    return [(heading.format(day_in_words(day, today)), words) for day, words in corrections]


def _show_earlier_link(secret: str) -> tuple[str, int]:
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
    """Store a link with the report that the request's form has shown. Raises: NotAllowedNow."""
    report = services().catalogue.read(read_competitor_report, brief, is_over=is_over(brief.period))
    if has_changed(report, request.form.get("seen", "")):
        raise NotAllowedNow(
            _("The report has changed meanwhile. Read it, then create the link again.")
        )
    document = render_template(
        "reports/shared.html", logo=_ANY_LOGO, is_drill=False, **values_of(report)
    )
    named = {one.name for one in (brief.client, *(brief.rivals or ()))}
    own = replace(brief, edits=brief.edits.of_domains(named))
    report_links().create(own, store_page(document, site().prefix), _read_styles(document))


def _read_styles(document: str) -> str:
    """Return the stylesheets that a page loads, as one."""
    assets = current_app.extensions["ppcfetch.assets"]
    names = {site().prefix + address: name for name, address in assets.items()}
    files = (FOLDER / names[address] for address in _STYLESHEET.findall(document))
    return "".join(one.read_text(encoding="utf-8") for one in files)


def values_of(report: CompetitorReport, *, in_form: bool = False) -> dict[str, object]:
    """Return what the template of a report needs. `in_form` adds the author's fields."""
    most = max((one.trend.active for one in report.compared.values()), default=0)
    limit = describe_wording_limit(site().previews, most)
    seen, brief = fingerprint(report), report_links().without_hidden_names(report.brief)
    notes = {
        one.note: shown.note for one, shown in zip(report.brief.saved, brief.saved, strict=True)
    }
    examples = [replace(one, note=notes[one.note]) for one in report.examples]
    report = replace(report, brief=brief, examples=examples)
    words = words_of(report, in_form=in_form)
    return {"report": report, "wording_limit": limit, "seen": seen, **words}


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
