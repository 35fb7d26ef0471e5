"""Stream a domain's ads as a CSV or JSON Lines file, for the `download` view."""

from contextlib import ExitStack
from itertools import chain
from threading import BoundedSemaphore

from flask import Response, request

from ppcfetch.catalogue.cohort import Cohort
from ppcfetch.catalogue.export import ExportSelection, FileFormat
from ppcfetch.catalogue.extent import Extent, PartialReason, read_extent
from ppcfetch.catalogue.figures import Shown
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter, NotAllowedNow
from ppcfetch.formatting import _
from web.domain_page.every_ad import list_query
from web.domain_page.selection import selection_from
from web.http.visitor import services, site

TYPES = {FileFormat.CSV: "text/csv", FileFormat.JSONL: "application/jsonl"}
BYTE_ORDER_MARK = "\N{BYTE ORDER MARK}".encode()
"""Without it, Excel does not read a CSV file as UTF-8."""

_download_slots = BoundedSemaphore(2)
"""Limits concurrent downloads per process, so that slow clients leave threads for pages."""


def download_ads(domain: DomainName, file_format: FileFormat) -> Response:
    """Stream the ads that the URL selects. Raises: InvalidFilter, NotAllowedNow, NotFound."""
    services().catalogue.require_checked(domain)
    page_selection = selection_from(domain, {"shown": Shown.ALL, **request.args}, archive_today())
    query = page_selection.query
    if query.on:
        raise InvalidFilter(_("A download cannot look back at a past day. Use “from” and “to”."))
    ad_ids = None
    if query.country or query.place:  # country and landing page are known only for some ads
        outlines = services().catalogue.domain_page(query, outlined=True).matches.outlines
        ad_ids = [ad_id for outline in outlines for ad_id in outline.ids]
    ad_query = list_query(query, None)
    cohort = Cohort.parse(request.args)
    if cohort:
        ad_query = cohort.narrow(ad_query)
    selection = ExportSelection(
        domain=domain,
        advertiser_id=query.advertiser_id,
        format=query.format,
        bounds=ad_query.bounds,
        ads=ad_ids,
        period=ad_query.period,
        platform=query.platform,
        site=site().address,
    )
    suffix = _filename_suffix(services().catalogue.read(read_extent, domain))
    if not _download_slots.acquire(blocking=False):
        raise NotAllowedNow(_("Other downloads are running. Please try again in a minute."))
    with ExitStack() as stack:
        stack.callback(_download_slots.release)
        chunks = services().catalogue.export(selection, file_format)
        bom = BYTE_ORDER_MARK if file_format is FileFormat.CSV else b""
        # Read the first chunk now, so that an early failure still gets an error page.
        response = Response(chain([bom + next(chunks, b"")], chunks), mimetype=TYPES[file_format])
        response.call_on_close(stack.pop_all().close)
    filename = f"{domain.name}-{suffix}.{file_format}"
    response.headers["Content-Disposition"] = f"attachment; filename={filename}"
    return response


def _filename_suffix(extent: Extent) -> str:
    """Return the end of a file's name, which says whether the file has all ads."""
    if extent.reason is PartialReason.DELAYED:  # It is the newest ads that may be missing.
        return "some-ads"
    if extent.is_partial:
        return "newest-ads"
    return "ads"
