"""Serve a list's two CSV files at secret URLs, from which a spreadsheet loads them by itself.

A URL needs no sign-in, and shows what the user who created it would download.
"""

from typing import NamedTuple

from flask import Response, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.catalogue.export import FileFormat
from ppcfetch.lists.lists import UserDomainList
from ppcfetch.reports.offer_links import ListFile
from web.http.visitor import require_user, services, site
from web.lists import blueprint
from web.lists.download import domains_file
from web.lists.offers import offers_file
from web.lists.responses import redirect_to


class SpreadsheetUrls(NamedTuple):
    """A user's secret URLs for one list."""

    offers: str
    domains: str | None
    """None if the user has only a URL from a release that had none for the table of domains."""


@blueprint.get("/reports/<secret>/offers.csv")
def load_offers(secret: str) -> Response:
    """Send a list's offers to anybody who has the secret URL, without revealing the list's name."""
    list_id, user_id = services().offer_links.find(secret, ListFile.OFFERS)
    return offers_file(list_id, user_id, "offers", may_name=False)


@blueprint.get("/reports/<secret>/domains.csv")
def load_domains(secret: str) -> Response:
    """Send a list's rows to anybody who has the secret URL, without revealing the list's name."""
    list_id, user_id = services().offer_links.find(secret, ListFile.DOMAINS)
    return domains_file(list_id, user_id, "domains", FileFormat.CSV)


@blueprint.post("/lists/<int:list_id>/offers/address")
def replace_address(list_id: int) -> BaseResponse:
    """Replace the user's secret URLs for a list, `revoke` them, or `add` the missing one."""
    links, user_id = services().offer_links, require_user().id
    if "add" in request.form:
        links.add_domains_url(list_id, user_id)
    else:
        links.replace(list_id, user_id, is_wanted="revoke" not in request.form)
    return redirect_to(url_for("lists.show", list_id=list_id, address="open", _anchor="address"))


def read_spreadsheet_urls(domain_list: UserDomainList) -> SpreadsheetUrls | None:
    """Return the signed-in user's secret URLs for a list; None if there are none."""
    if not domain_list.can_edit:
        return None
    secrets = services().offer_links.secrets_of(domain_list.id, require_user().id)
    urls = {
        file: f"{site().address}/reports/{secret}/{file}.csv" for file, secret in secrets.items()
    }
    if not urls:
        return None
    return SpreadsheetUrls(urls[ListFile.OFFERS], urls.get(ListFile.DOMAINS))
