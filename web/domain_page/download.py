"""The ads of a domain as a file."""

from contextlib import ExitStack
from itertools import chain
from threading import BoundedSemaphore

from flask import Response, request

from ppcfetch.catalogue.cohort import Cohort
from ppcfetch.catalogue.export import FileFormat, Selection
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.partial import read_partly_read
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.words import _
from web.domain_page.every_ad import list_query
from web.domain_page.selection import selection_from
from web.http.visitor import services, site

TYPES = {FileFormat.CSV: "text/csv", FileFormat.JSONL: "application/jsonl"}
BYTE_ORDER_MARK = "\N{BYTE ORDER MARK}".encode()
"""Without it, Excel does not read a CSV file as UTF-8."""

_free = BoundedSemaphore(2)
"""Downloads at once in a process, so that slow ones leave threads for pages."""


def download_ads(domain: DomainName, file_format: FileFormat) -> Response:
    """Return the ads that the address chooses as a file. Raises: InvalidFilter, NotAllowedNow."""
    chosen = selection_from(domain, {"shown": Shown.ALL, **request.args}, archive_today())
    query, ads = chosen.query, None
    if query.country or query.place:  # only known of the ads that were read
        found = services().catalogue.domain_page(query, outlined=True).choice.outlines
        ads = [creative for one in found for creative in one.ids]
    listed = list_query(query, None)
    if cohort := Cohort.parse(request.args):
        listed = cohort.narrow(listed)
    selection = Selection(
        domain=domain,
        advertiser_id=query.advertiser_id,
        format=query.format,
        bounds=listed.bounds,
        ads=ads,
        period=listed.period,
        platform=query.platform,
        site=site().address,
    )
    which = "newest-ads" if services().catalogue.read(read_partly_read, [domain]) else "ads"
    if not _free.acquire(blocking=False):
        raise NotAllowedNow(_("Other downloads are running. Please try again in a minute."))
    with ExitStack() as stack:
        stack.callback(_free.release)
        parts = services().catalogue.export(selection, file_format)
        start = BYTE_ORDER_MARK if file_format is FileFormat.CSV else b""
        # What fails before the first part gets a page that says so.
        response = Response(chain([start + next(parts, b"")], parts), mimetype=TYPES[file_format])
        response.call_on_close(stack.pop_all().close)
    name = f"{domain.name}-{which}.{file_format}"
    response.headers["Content-Disposition"] = f"attachment; filename={name}"
    return response
