"""Explain a redirect from a subdomain, typed in the search field or URL, to its domain's page."""

from werkzeug.wrappers import Response

from ppcfetch.domains.domain_name import DomainName, subdomain_in
from ppcfetch.formatting import _
from web.http.flash import FlashMessage, set_flash

_SUBDOMAIN_NOTE = _(
    "The archive lists ads by whole domain, so this page covers all of {}, not only {}."
)


def with_subdomain_note(redirect: Response, typed: str, target: DomainName) -> Response:
    """Attach a flash message to the redirect if `typed` names a subdomain of `target`."""
    if not target.advertiser_id and (subdomain := subdomain_in(typed)):
        set_flash(redirect, FlashMessage(_SUBDOMAIN_NOTE.format(target.unicode, subdomain)))
    return redirect
