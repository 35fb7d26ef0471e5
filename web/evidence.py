"""Download the evidence of an ad or an advertiser, and have what it lacks read first."""

from contextlib import ExitStack, closing
from datetime import UTC, datetime
from http import HTTPStatus
from itertools import chain
from threading import BoundedSemaphore

from flask import Blueprint, Response, g, redirect, render_template, request, url_for
from werkzeug.utils import secure_filename
from werkzeug.wrappers import Response as Answer

from ppcfetch.database.spool import spooled
from ppcfetch.errors import NotAllowedNow
from ppcfetch.evidence.gaps import count_at_least, read_gaps, request_countries, request_unread
from ppcfetch.evidence.kept import MAX_KEPT, read_keeping
from ppcfetch.evidence.stored import Subject, read_subject
from ppcfetch.wiring.addresses import PUBLIC_ARCHIVE
from ppcfetch.words import _, number
from web.http.visitor import require_user, services, site

MAX_ADS = 50_000
"""In a download. The command has no limit."""

blueprint = Blueprint("evidence", __name__)

_free = BoundedSemaphore(2)
"""Downloads at once in a process. Each takes a thread, and its size in temporary space."""


@blueprint.get("/advertisers/<advertiser_id>/evidence.zip")
def of_advertiser(advertiser_id: str) -> Response:
    """Send all stored ads of an advertiser."""
    return _download(_subject(advertiser_id).advertiser_id, None)


@blueprint.get("/ads/<advertiser_id>/<creative_id>/evidence.zip")
def of_ad(advertiser_id: str, creative_id: str) -> Response:
    """Send one ad."""
    return _download(advertiser_id, creative_id)


@blueprint.get("/advertisers/<advertiser_id>/evidence")
def prepare(advertiser_id: str) -> str:
    """Show what the evidence of an advertiser still lacks."""
    read = services().catalogue.read
    return render_template(
        "evidence.html",
        subject=_subject(advertiser_id),
        gaps=read(read_gaps, advertiser_id),
        keeping=read(read_keeping, advertiser_id, require_user().id),
        max_kept=MAX_KEPT,
    )


@blueprint.post("/advertisers/<advertiser_id>/evidence")
def complete(advertiser_id: str) -> Answer:
    """Have the next unread ads read, or their countries."""
    g.back = url_for("evidence.prepare", advertiser_id=advertiser_id)
    gaps = services().catalogue.read(read_gaps, _subject(advertiser_id).advertiser_id)
    ask = request_countries if request.form.get("what") == "countries" else request_unread
    ask(gaps, services().content, require_user().id)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


def _subject(advertiser_id: str) -> Subject:
    """Return an advertiser that is small enough. Raises: NotFound, NotAllowedNow."""
    read = services().catalogue.read
    if read(count_at_least, advertiser_id) <= MAX_ADS:
        subject = read(read_subject, advertiser_id, None)
        if subject.ads <= MAX_ADS:
            return subject
    sentence = _(
        "This advertiser has more than {} ads, too many for one download. Download the evidence"
        " of single ads, or ask an operator to run “ppcfetch evidence”."
    )
    raise NotAllowedNow(sentence.format(number(MAX_ADS)))


def _download(advertiser_id: str, creative_id: str | None) -> Response:
    write = services().write_evidence
    if write is None:
        raise NotAllowedNow(_("This site offers no evidence."))
    if not _free.acquire(blocking=False):
        raise NotAllowedNow(_("Other downloads are running. Please try again in a minute."))
    with ExitStack() as stack:
        stack.callback(_free.release)
        archive = site().archive_site or PUBLIC_ARCHIVE
        written = write(advertiser_id, creative_id, archive=archive, invented=site().invented)
        parts = stack.enter_context(closing(spooled(written)))
        response = Response(chain([next(parts)], parts), mimetype="application/zip")
        response.call_on_close(stack.pop_all().close)
    name = secure_filename(f"evidence-{creative_id or advertiser_id}-{datetime.now(UTC):%F}.zip")
    response.headers["Content-Disposition"] = f"attachment; filename={name}"
    return response
