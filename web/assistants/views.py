"""The addresses of the MCP server. `web.http.visitor` reads the API key of both."""

from flask import Blueprint, Response, request
from werkzeug.exceptions import Forbidden

from web.assistants.protocol import answer_request
from web.http.forms import is_cross_site
from web.http.visitor import MCP_PATH

blueprint = Blueprint("assistants", __name__)


@blueprint.post(MCP_PATH, strict_slashes=False)
@blueprint.post(f"{MCP_PATH}/<key>", strict_slashes=False)
def serve(key: str | None = None) -> Response:  # noqa: ARG001 - it was checked before this view
    """Answer one MCP message."""
    # The protocol requires a test of the origin, so that a web page cannot use a server on the
    # reader's network. Claude's servers send their https origin. Allowing that is safe, because
    # only a key opens this address, never a cookie, and no CORS header lets a page read the answer.
    has_https_origin = (request.origin or "").startswith("https://")
    if is_cross_site(request) and not has_https_origin:
        raise Forbidden("Another site may use this address only if that site uses https.")
    return answer_request()
