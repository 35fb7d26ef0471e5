"""Stream a domain's ads as a CSV or JSON Lines file, for the `download` view."""

from itertools import chain

from flask import Response, request

from ppcfetch.catalogue.cohort import Cohort
from ppcfetch.catalogue.export import ExportSelection, FileFormat
from ppcfetch.catalogue.extent import PartialReason, read_extent
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.words import UNKNOWN_FILTER_REFUSAL
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter, NotAllowedNow
from ppcfetch.formatting import _
from web.domain_page.every_ad import list_query
from web.domain_page.selection import selection_from
from web.http.slots import take_download_slot
from web.http.visitor import services, site

TYPES = {FileFormat.CSV: "text/csv", FileFormat.JSONL: "application/jsonl"}
BYTE_ORDER_MARK = "\N{BYTE ORDER MARK}".encode()
"""Without it, Excel does not read a CSV file as UTF-8."""


def download_ads(domain: DomainName, file_format: FileFormat) -> Response:
    """Stream the ads that the URL selects. Raises: InvalidFilter, NotAllowedNow, NotFound."""
    services().catalogue.require_checked(domain)
    page_selection = selection_from(domain, {"shown": Shown.ALL, **request.args}, archive_today())
    query = page_selection.query
    if query.on:
        raise InvalidFilter(_("A download cannot look back at a past day. Use “from” and “to”."))
    ad_ids = None
    may_lack_matches = False
    if query.needs_content:  # Country, platform and landing page are known only for some ads.
        page = services().catalogue.domain_page(query, outlined=True)
        if domain.advertiser_id and not page.ads:  # Its ads on other domains were not counted.
            raise NotAllowedNow(UNKNOWN_FILTER_REFUSAL)
        for facet, (known, total) in page.matches.coverage.items():
            if getattr(query, facet) and known < total:
                if not known:
                    raise NotAllowedNow(UNKNOWN_FILTER_REFUSAL)
                may_lack_matches = True
        if query.country or query.place:
            ad_ids = [ad_id for outline in page.matches.outlines for ad_id in outline.ids]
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
    extent = services().catalogue.read(read_extent, domain)
    suffix = "ads"
    if may_lack_matches or extent.reason is PartialReason.DELAYED:  # The newest may be missing.
        suffix = "some-ads"
    elif extent.is_partial:
        suffix = "newest-ads"
    take_download_slot()
    chunks = services().catalogue.export(selection, file_format)
    bom = BYTE_ORDER_MARK if file_format is FileFormat.CSV else b""
    # Read the first chunk now, so that an early failure still gets an error page.
    response = Response(chain([bom + next(chunks, b"")], chunks), mimetype=TYPES[file_format])
    filename = f"{domain.name}-{suffix}.{file_format}"
    response.headers["Content-Disposition"] = f"attachment; filename={filename}"
    return response
