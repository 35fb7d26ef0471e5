"""Serve a list's CSV files at secret URLs, from which a spreadsheet loads them by itself.

A URL needs no sign-in. Those of the offers and of the domains show what the user who created them
would download, except for the rivals that name a client. A client's URL shows that client's table.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from flask import Response, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.catalogue.export import FileFormat
from ppcfetch.days import RollingPeriod, zone_named
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.lists.clients import read_first_clients
from ppcfetch.lists.lists import UserDomainList
from ppcfetch.reports.client_table import HEADINGS, read_client_table
from ppcfetch.reports.offer_links import ListFile
from ppcfetch.reports.report import ReportOptions
from web.http.long_lists import open_list
from web.http.visitor import require_user, services, site
from web.lists import blueprint
from web.lists.download import csv_file, domains_file
from web.lists.offers import offers_file
from web.lists.periods import parse_list_period, parse_period_in_url, read_local_date
from web.lists.responses import redirect_to

_MAX_CLIENT_CHOICES = 50
"""The form offers this many clients in a menu. With more, the user types the client's domain."""


@dataclass(frozen=True, slots=True)
class SpreadsheetSection:
    """A user's secret URLs for one list, and the clients for which she can create one."""

    clients_without_url: Sequence[DomainName]
    has_more_clients: bool
    time_zone: str
    """The user's, which decides when last week turns for whoever opens her URLs."""
    client_urls: Mapping[DomainName, str]
    offers_url: str | None
    domains_url: str | None
    """None also if the user has only a URL from a release that had none for this file."""


@blueprint.get("/reports/<secret>/offers.csv")
def load_offers(secret: str) -> Response:
    """Send a list's offers to anybody who has the secret URL, without revealing the list's name."""
    list_id, user_id = services().offer_links.find(secret, ListFile.OFFERS)
    open_list(list_id, user_id)
    return offers_file(list_id, user_id, "offers", may_name=False)


@blueprint.get("/reports/<secret>/domains.csv")
def load_domains(secret: str) -> Response:
    """Send a list's rows to anybody who has the secret URL, without revealing the list's name."""
    list_id, user_id = services().offer_links.find(secret, ListFile.DOMAINS)
    open_list(list_id, user_id)
    return domains_file(list_id, user_id, "domains", FileFormat.CSV, with_mentions=False)


@blueprint.get("/reports/<secret>/table.csv")
def load_client_table(secret: str) -> Response:
    """Send a client's table to anybody who has its secret URL, by default that of last week."""
    list_id, user_id, client = services().offer_links.find_client(secret)
    open_list(list_id, user_id)
    today = read_local_date(user_id)
    if any(request.args.get(name) for name in ("from", "to", "period")):
        period = parse_period_in_url(today)
    else:
        period = parse_list_period(None, None, RollingPeriod.LAST_WEEK, today=today)
    options = ReportOptions(user_id, list_id, client, period)
    rows = services().catalogue.read(read_client_table, options, is_over=period.is_over(today))
    return csv_file(HEADINGS, rows, "table")


@blueprint.post("/lists/<int:list_id>/offers/address")
def replace_address(list_id: int) -> BaseResponse:
    """Replace the user's secret URLs for a list, `revoke` them, or `add` the missing one."""
    links, user_id = services().offer_links, require_user().id
    message = ""
    if "add" in request.form:
        links.add_domains_url(list_id, user_id)
    elif "revoke" in request.form:
        links.revoke(list_id, user_id)
        message = _("The addresses are revoked. They no longer work.")
    else:
        if links.secrets_of(list_id, user_id).of_files:
            message = _("The addresses are replaced. Earlier ones no longer work.")
        links.replace(list_id, user_id)
    return _back_to_addresses(list_id, message)


@blueprint.post("/lists/<int:list_id>/table/address")
def change_client_address(list_id: int) -> BaseResponse:
    """Create the secret URL of the table for a `client`, or `revoke` it."""
    links, user_id = services().offer_links, require_user().id
    services().lists.get(list_id, user_id)  # A stranger learns nothing from a mistyped domain.
    client = DomainName.parse(request.form.get("client", ""))
    if "revoke" in request.form:
        links.revoke_client_url(list_id, user_id, client)
        return _back_to_addresses(list_id, _("The address is revoked. It no longer works."))
    links.add_client_url(list_id, user_id, client)
    return _back_to_addresses(list_id)


def _back_to_addresses(list_id: int, message: str = "") -> BaseResponse:
    url = url_for("lists.show", list_id=list_id, address="open", _anchor="address")
    return redirect_to(url, message)


def read_spreadsheet_section(domain_list: UserDomainList) -> SpreadsheetSection | None:
    """Return what *Load in a spreadsheet* shows; None if the user may not edit the list."""
    if not domain_list.can_edit:
        return None
    read = services().catalogue.read
    clients = read(read_first_clients, [domain_list.id], _MAX_CLIENT_CHOICES)[domain_list.id]
    has_more_clients = domain_list.domains - domain_list.rivals > _MAX_CLIENT_CHOICES
    user = require_user()
    time_zone = zone_named(user.time_zone).key
    secrets = services().offer_links.secrets_of(domain_list.id, user.id)

    address = f"{site().address}/reports"
    file_urls = {file: f"{address}/{key}/{file}.csv" for file, key in secrets.of_files.items()}
    client_urls = {}
    for client, secret in sorted(secrets.of_clients.items()):
        client_urls[DomainName(client)] = f"{address}/{secret}/table.csv"
    return SpreadsheetSection(
        [DomainName(client) for client in clients if client not in secrets.of_clients],
        has_more_clients,
        time_zone,
        client_urls,
        offers_url=file_urls.get(ListFile.OFFERS),
        domains_url=file_urls.get(ListFile.DOMAINS),
    )
