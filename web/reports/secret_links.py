"""Create the secret link to a client report, and show the report to whoever has the link.

A link stores the rendered HTML, its stylesheet and the report options. If we later withdraw a
claim, such as a misread price, the page shows a dated correction instead.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from http import HTTPStatus
from uuid import UUID

from flask import Response, current_app, render_template, request, url_for
from markupsafe import Markup

from ppcfetch.days import archive_today
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.formatting import _, day_in_words
from ppcfetch.news.queries.history import describe_wording_limit
from ppcfetch.reports.competitor_report import CompetitorReport, read_competitor_report
from ppcfetch.reports.corrections import Correction
from ppcfetch.reports.cover_mail import write_mailto
from ppcfetch.reports.links import ReportLink
from ppcfetch.reports.report import ReportOptions, read_report
from ppcfetch.reports.stored_page import show_page, store_page
from ppcfetch.verdicts.words import VERDICT_LABELS
from web.http.assets import CACHE_FOREVER, FOLDER
from web.http.visitor import keep_private, services, site
from web.lists.periods import is_over
from web.reports import blueprint
from web.reports.context import content_context
from web.reports.preview_fingerprint import fingerprint, has_changed

_LOGO_PLACEHOLDER = UUID(int=0)
"""Reserves the logo's position in a stored page. Each visit shows the author's current logo."""
_HASH_PATTERN = re.compile(r"[0-9a-f]{64}")
_STYLESHEET_PATTERN = re.compile(r'<link rel="stylesheet" href="([^"]+)">')


@blueprint.get("/reports/styles/<name>.css")
def show_style(name: str) -> Response:
    """Send the stylesheet of stored reports. Its name is a hash of its content."""
    css = None
    if _HASH_PATTERN.fullmatch(name):
        css = services().reports.find_style(bytes.fromhex(name))
    if css is None:
        raise NotFound("there is no such stylesheet")
    return Response(css, mimetype="text/css", headers={"Cache-Control": CACHE_FOREVER})


@blueprint.get("/reports/<path:secret>")
def show(secret: str) -> tuple[str, int]:
    """Show a report to whoever has its link, without the site's navigation."""
    keep_private()
    link = services().reports.open(secret)
    if link is None:
        return _show_legacy_link(secret)
    logo_secret = services().logos.secret_of(link.author)
    logo = ""
    if logo_secret:
        logo = url_for("reports.show_logo", secret=logo_secret)
    # `removed` names the parts to omit, such as a rival that has since left the author's list.
    body = show_page(
        link.page, removed=link.removed, pictures=link.pictures, root=site().prefix, logo=logo
    )
    # The template inserts the corrections directly after the opening <main> tag, so it gets the
    # page in three parts: what precedes that tag, the tag, and what follows.
    parts = [Markup(part) for part in body.partition("<main>")]  # noqa: S704 - escaped
    html = render_template(
        "reports/stored.html",
        parts=parts,
        title=link.page.texts[0],  # A stored page keeps its texts in a list, with the title first.
        style=link.style,
        logo=logo,
        corrections=_with_date_headings(link.corrections),
    )
    return html, HTTPStatus.OK


def read_corrections(list_id: int, user_id: int) -> Mapping[int, Sequence[tuple[str, str]]]:
    """Return (heading, text) for each correction in a user's links, by link ID."""
    by_link = services().reports.corrections_in(list_id, user_id)
    return {link_id: _with_date_headings(corrections) for link_id, corrections in by_link.items()}


def read_mailtos(links: Sequence[ReportLink], options: ReportOptions) -> Mapping[int, str]:
    """Return the `mailto:` URL of the newest link to a report's client and period, by link ID."""
    for link in links:
        if (link.options.client, link.options.period) != (options.client, options.period):
            continue
        if opened := services().reports.open(link.secret):
            address = url_for("reports.show", secret=link.secret, _external=True)
            return {link.id: write_mailto(opened, address)}
    return {}


def _with_date_headings(corrections: Sequence[Correction]) -> Sequence[tuple[str, str]]:
    heading, today = _("Correction of {}:"), archive_today()
    return [(heading.format(day_in_words(day, today)), words) for day, words in corrections]


def _show_legacy_link(secret: str) -> tuple[str, int]:
    """Rebuild the report of a link that has no stored page, or respond with 404."""
    options, read = services().reports.find(secret), services().catalogue.read
    if options is None:
        return render_template("reports/shared.html", report=None), HTTPStatus.NOT_FOUND
    if options.with_changes:  # False in the oldest links, which have no news about rivals.
        context = report_context(read(read_competitor_report, options))
    else:
        context = {"report": read(read_report, options), "verdicts": VERDICT_LABELS}
    logo = services().logos.secret_of(options.user_id)
    return render_template("reports/shared.html", logo=logo, **context), HTTPStatus.OK


def create_link(options: ReportOptions) -> None:
    """Render a report and store it under a new link.

    The posted field `seen` is a fingerprint of the preview that the author read. Raises:
    NotAllowedNow if the report has changed since, or the link is refused.
    """
    report = services().catalogue.read(
        read_competitor_report, options, is_over=is_over(options.period)
    )
    if has_changed(report, request.form.get("seen", "")):
        raise NotAllowedNow(
            _("The report has changed meanwhile. Read it, then create the link again.")
        )
    # `is_drill=False` keeps the banner of a backup-restore rehearsal out of the stored page.
    document = render_template(
        "reports/shared.html", logo=_LOGO_PLACEHOLDER, is_drill=False, **report_context(report)
    )
    domains = {domain.name for domain in (options.client, *(options.rivals or ()))}
    link_options = replace(options, edits=options.edits.of_domains(domains))
    services().reports.create(
        link_options, store_page(document, site().prefix), _read_styles(document)
    )


def _read_styles(document: str) -> str:
    """Return the concatenated CSS of the stylesheets that an HTML document links to."""
    assets = current_app.extensions["ppcfetch.assets"]
    names = {site().prefix + url: name for name, url in assets.items()}
    files = (FOLDER / names[url] for url in _STYLESHEET_PATTERN.findall(document))
    return "".join(file.read_text(encoding="utf-8") for file in files)


def report_context(report: CompetitorReport, *, in_form: bool = False) -> dict[str, object]:
    """Return a report's template context, with hidden advertiser names redacted.

    `in_form` adds the author's editing controls.
    """
    # The site reads the text of at most `previews` ads per domain. Warn if a domain has more.
    max_ads = max(report.compared.values(), default=0)
    wording_limit = describe_wording_limit(site().previews, max_ads)
    # `create_link` compares this with the fingerprint of a report that is not redacted either.
    preview_fingerprint = fingerprint(report)
    redacted = _without_hidden_names(report)
    return {
        "report": redacted,
        "wording_limit": wording_limit,
        "seen": preview_fingerprint,
        **content_context(redacted, in_form=in_form),
    }


def _without_hidden_names(report: CompetitorReport) -> CompetitorReport:
    """Redact hidden advertisers' names in the author's texts, and in the notes on saved ads."""
    options = services().reports.without_hidden_names(report.options)
    # The report's examples hold copies of the saved ads' notes, which need the same redaction.
    redacted_notes = {}
    for original, redacted in zip(report.options.saved, options.saved, strict=True):
        redacted_notes[original.note] = redacted.note
    examples = [replace(example, note=redacted_notes[example.note]) for example in report.examples]
    return replace(report, options=options, examples=examples)
