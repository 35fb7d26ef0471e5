"""What the search and a domain's address tell people whom they redirect to a domain's page."""

from werkzeug.wrappers import Response

from ppcfetch.domains.domain_name import DomainName, subdomain_in
from ppcfetch.words import _
from web.http.notes import Note, leave_note

_WHOLE_DOMAIN = _(
    "The archive lists ads by whole domain, so this page covers all of {}, not only {}."
)


def with_subdomain_note(redirect: Response, typed: str, target: DomainName) -> Response:
    """Return the redirect, with a note for the page if `typed` names a subdomain of `target`."""
    if not target.advertiser_id and (subdomain := subdomain_in(typed)):
        leave_note(redirect, Note(_WHOLE_DOMAIN.format(target.unicode, subdomain)))
    return redirect
