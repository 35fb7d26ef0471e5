"""Views for downloading evidence: a ZIP file with one stored ad, or with an advertiser's ads.

A user wants to complain about an advertiser that uses a client's brand, and needs copies of its
ads. Before the download, a page shows the *gaps*: ads whose text, picture or countries are not
stored yet. The user can ask the workers to fill them, which may cost searches at a paid provider.

`web.brands.cases` reuses these functions for a selection of an advertiser's ads.
"""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import replace
from datetime import UTC, datetime
from http import HTTPStatus
from itertools import chain

from flask import Blueprint, Response, g, redirect, render_template, request, url_for
from werkzeug.utils import secure_filename
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.ad_content.request import MAX_DETAILS_ADS
from ppcfetch.archive.pace import read_default_ceiling
from ppcfetch.archive.sources.source import Feature
from ppcfetch.checks.billing.price import describe_price, with_margin
from ppcfetch.errors import NotAllowedNow
from ppcfetch.evidence.gaps import (
    EvidenceGaps,
    min_ad_count,
    read_gaps,
    request_countries,
    request_unread,
)
from ppcfetch.evidence.kept import MAX_KEPT_PICTURES, read_picture_retention
from ppcfetch.evidence.stored import BrandAds, EvidenceSubject, read_subject
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.spool import spooled
from ppcfetch.wiring.addresses import PUBLIC_ARCHIVE
from web.http.requests import require_feature
from web.http.slots import take_download_slot
from web.http.visitor import require_user, services, site
from web.inbox.selection import parse_whole_number
from web.rendering.costs import allowance_left

MAX_ADS = 50_000
"""A download contains at most this many ads. The command `ppcfetch evidence` has no limit."""

blueprint = Blueprint("evidence", __name__)


@blueprint.get("/advertisers/<advertiser_id>/evidence.zip")
def of_advertiser(advertiser_id: str) -> Response:
    """Send the ZIP with all stored ads of an advertiser."""
    return download(_require_downloadable(advertiser_id).advertiser_id)


@blueprint.get("/ads/<advertiser_id>/<creative_id>/evidence.zip")
def of_ad(advertiser_id: str, creative_id: str) -> Response:
    """Send the ZIP with a single ad."""
    return download(advertiser_id, creative_id)


@blueprint.get("/advertisers/<advertiser_id>/evidence")
def prepare(advertiser_id: str) -> str:
    """Show what the evidence of an advertiser still lacks."""
    subject = _require_downloadable(advertiser_id)
    return render_template("brands/evidence.html", subject=subject, **gaps_context(advertiser_id))


@blueprint.post("/advertisers/<advertiser_id>/evidence")
def complete(advertiser_id: str) -> BaseResponse:
    """Request the data that is still missing from an advertiser's ads."""
    g.back = url_for("evidence.prepare", advertiser_id=advertiser_id)
    request_missing(_require_downloadable(advertiser_id).advertiser_id)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


def gaps_context(advertiser_id: str, ads: Sequence[str] | None = None) -> Mapping[str, object]:
    """Return the template context of `brands/gaps.html` for the given ad IDs, by default all."""
    read = services().catalogue.read
    gaps = _read_capped_gaps(advertiser_id, ads)
    # `next_countries` has the IDs of the next ads whose countries would be requested.
    expected_searches = len(gaps.next_countries)
    # The job may spend a margin more than expected, or as much as any job may without agreement.
    max_searches = max(with_margin(expected_searches), read(read_default_ceiling))
    return {
        "gaps": gaps,
        "price": describe_price(expected_searches, max_searches),
        "picture_retention": read(read_picture_retention, advertiser_id, require_user().id),
        "max_kept": MAX_KEPT_PICTURES,
        "max_ads_per_request": MAX_DETAILS_ADS,
    }


def request_missing(advertiser_id: str, ads: Sequence[str] | None = None) -> None:
    """Request the missing text, pictures and countries of ads. Raises: NotAllowedNow.

    The form field `what` can restrict this to "ads" (text and pictures) or to "countries".
    """
    gaps = _read_capped_gaps(advertiser_id, ads)
    scope = request.form.get("what")
    if scope == "countries":
        require_feature(Feature.DETAILS)
    # Never request more than the number of ads whose cost the page showed.
    priced_count = parse_whole_number(request.form.get("priced_ads"))
    if priced_count is not None:
        gaps = replace(gaps, next_countries=gaps.next_countries[:priced_count])
    content, user_id = services().content, require_user().id
    if scope == "ads":
        request_unread(gaps, content, user_id)
    elif scope == "countries":
        request_countries(gaps, content, user_id, site().pages_per_day)
    else:
        try:
            request_unread(gaps, content, user_id)
        finally:  # The two requests have separate limits, so refusing one must not block the other.
            request_countries(gaps, content, user_id, site().pages_per_day)


def _read_capped_gaps(advertiser_id: str, ads: Sequence[str] | None) -> EvidenceGaps:
    """Return the ads' gaps, capping country requests by data source and the user's allowance."""
    read, source = services().catalogue.read, site().source
    gaps = read(read_gaps, advertiser_id, ads)
    if not source.offers(Feature.DETAILS):  # This source does not say where an ad was shown.
        return replace(gaps, next_countries=gaps.next_countries[:0])
    if not source.is_billed:
        return gaps
    searches_left = allowance_left(read(read_default_ceiling))
    if searches_left is None:  # The user has no limit.
        return gaps
    if searches_left == 0:  # Set no cap, so that the request is refused with an explanation.
        return gaps
    return replace(gaps, next_countries=gaps.next_countries[:searches_left])


def _require_downloadable(advertiser_id: str) -> EvidenceSubject:
    """Return the advertiser, if it has at most `MAX_ADS` ads. Raises: NotFound, NotAllowedNow."""
    read = services().catalogue.read
    # Test a cheap lower bound first, to avoid counting the ads of a huge advertiser.
    if read(min_ad_count, advertiser_id) <= MAX_ADS:
        subject = read(read_subject, advertiser_id, None)
        if subject.ads <= MAX_ADS:
            return subject
    message = _(
        "This advertiser has more than {} ads, too many for one download. Download the evidence"
        " of single ads, or ask an operator to run “ppcfetch evidence”."
    )
    raise NotAllowedNow(message.format(number(MAX_ADS)))


def download(
    advertiser_id: str, creative_id: str | None = None, *, case_ads: BrandAds | None = None
) -> Response:
    """Send the ZIP of an advertiser, of one ad, or of a case's ads. Raises: TooManyRequests."""
    take_download_slot()  # Each download takes a thread, and its size in temporary space.
    with ExitStack() as stack:
        archive = site().archive_site or PUBLIC_ARCHIVE
        zip_stream = services().write_evidence(
            advertiser_id, creative_id, archive=archive, invented=site().invented, choice=case_ads
        )
        chunks = stack.enter_context(closing(spooled(zip_stream)))
        # Take the first chunk now, so that an early error is raised before the response starts.
        response = Response(chain([next(chunks)], chunks), mimetype="application/zip")
        # From here on the response frees the stream, once it has been sent.
        response.call_on_close(stack.pop_all().close)
    kind = "case" if case_ads else "evidence"
    name = secure_filename(f"{kind}-{creative_id or advertiser_id}-{datetime.now(UTC):%F}.zip")
    response.headers["Content-Disposition"] = f"attachment; filename={name}"
    return response
