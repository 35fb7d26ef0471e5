"""Download the evidence of an ad or an advertiser, and have what it lacks read first."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import replace
from datetime import UTC, datetime
from http import HTTPStatus
from itertools import chain
from threading import BoundedSemaphore

from flask import Blueprint, Response, g, redirect, render_template, request, url_for
from werkzeug.utils import secure_filename
from werkzeug.wrappers import Response as Answer

from ppcfetch.archive.pace import read_ordinary_searches
from ppcfetch.archive.sources.source import Feature
from ppcfetch.content.request import DETAILS_AT_ONCE
from ppcfetch.errors import NotAllowedNow
from ppcfetch.fetching.refresh.price import describe_price, with_margin
from ppcfetch.infrastructure.database.spool import spooled
from ppcfetch.reporting.evidence.gaps import (
    Gaps,
    count_at_least,
    read_gaps,
    request_countries,
    request_unread,
)
from ppcfetch.reporting.evidence.kept import MAX_KEPT, read_keeping
from ppcfetch.reporting.evidence.stored import Choice, Subject, read_subject
from ppcfetch.wiring.addresses import PUBLIC_ARCHIVE
from ppcfetch.words import _, number
from web.http.requests import require_feature
from web.http.visitor import require_user, services, site
from web.inbox.selection import whole_number
from web.rendering.costs import allowance_left

MAX_ADS = 50_000
"""In a download. The command has no limit."""

blueprint = Blueprint("evidence", __name__)

_free = BoundedSemaphore(2)
"""Downloads at once in a process. Each takes a thread, and its size in temporary space."""


@blueprint.get("/advertisers/<advertiser_id>/evidence.zip")
def of_advertiser(advertiser_id: str) -> Response:
    """Send all stored ads of an advertiser."""
    return download(_subject(advertiser_id).advertiser_id)


@blueprint.get("/ads/<advertiser_id>/<creative_id>/evidence.zip")
def of_ad(advertiser_id: str, creative_id: str) -> Response:
    """Send one ad."""
    return download(advertiser_id, creative_id)


@blueprint.get("/advertisers/<advertiser_id>/evidence")
def prepare(advertiser_id: str) -> str:
    """Show what the evidence of an advertiser still lacks."""
    subject = _subject(advertiser_id)
    return render_template("brands/evidence.html", subject=subject, **gaps_of(advertiser_id))


@blueprint.post("/advertisers/<advertiser_id>/evidence")
def complete(advertiser_id: str) -> Answer:
    """Have what the ads of an advertiser lack read."""
    g.back = url_for("evidence.prepare", advertiser_id=advertiser_id)
    request_missing(_subject(advertiser_id).advertiser_id)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


def gaps_of(advertiser_id: str, ads: Sequence[str] | None = None) -> Mapping[str, object]:
    """Return what `brands/gaps.html` says about some ads of an advertiser, or all."""
    read = services().catalogue.read
    gaps = _gaps(advertiser_id, ads)
    count = len(gaps.next_countries)
    return {
        "gaps": gaps,
        "price": describe_price(count, max(with_margin(count), read(read_ordinary_searches))),
        "keeping": read(read_keeping, advertiser_id, require_user().id),
        "max_kept": MAX_KEPT,
        "at_once": DETAILS_AT_ONCE,
    }


def request_missing(advertiser_id: str, ads: Sequence[str] | None = None) -> None:
    """Have words, pictures and countries read, or `what` the form names. Raises: NotAllowedNow."""
    gaps, what = _gaps(advertiser_id, ads), request.form.get("what")
    if what == "countries":
        require_feature(Feature.DETAILS)
    if (shown := whole_number(request.form.get("priced_ads"))) is not None:
        gaps = replace(gaps, next_countries=gaps.next_countries[:shown])
    content, person = services().content, require_user().id
    try:
        if what != "countries":
            request_unread(gaps, content, person)
    finally:  # They have different limits, so the refusal of one does not hold back the other.
        if what != "ads":
            request_countries(gaps, content, person, site().pages_per_day)


def _gaps(advertiser_id: str, ads: Sequence[str] | None) -> Gaps:
    """Return what some ads lack, and what of that the source and the allowance can give next."""
    read, source = services().catalogue.read, site().source
    gaps, most = read(read_gaps, advertiser_id, ads), None
    if not source.offers(Feature.DETAILS):
        most = 0
    elif source.is_billed:
        # With none left, the request is refused with the reason.
        most = allowance_left(read(read_ordinary_searches)) or None
    return replace(gaps, next_countries=gaps.next_countries[:most])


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


def download(
    advertiser_id: str, creative_id: str | None = None, *, choice: Choice | None = None
) -> Response:
    """Send the ZIP of an advertiser, of one ad, or of chosen ads. Raises: NotAllowedNow."""
    write = services().write_evidence
    if write is None:
        raise NotAllowedNow(_("This site offers no evidence."))
    if not _free.acquire(blocking=False):
        raise NotAllowedNow(_("Other downloads are running. Please try again in a minute."))
    with ExitStack() as stack:
        stack.callback(_free.release)
        archive = site().archive_site or PUBLIC_ARCHIVE
        written = write(
            advertiser_id, creative_id, archive=archive, invented=site().invented, choice=choice
        )
        parts = stack.enter_context(closing(spooled(written)))
        response = Response(chain([next(parts)], parts), mimetype="application/zip")
        response.call_on_close(stack.pop_all().close)
    kind = "case" if choice else "evidence"
    name = secure_filename(f"{kind}-{creative_id or advertiser_id}-{datetime.now(UTC):%F}.zip")
    response.headers["Content-Disposition"] = f"attachment; filename={name}"
    return response
