"""The addresses of the MCP server. `web.http.visitor` reads the API key of both."""

from flask import Blueprint, Response, request
from werkzeug.exceptions import Forbidden

from web.assistants.protocol import answer_request
from web.http.forms import is_cross_site
from web.http.visitor import MCP_PATH

blueprint = Blueprint("assistants", __name__)


@blueprint.post(MCP_PATH)
@blueprint.post(f"{MCP_PATH}/<key>")
def serve(key: str | None = None) -> Response:  # noqa: ARG001 - it was checked before this view
    """Answer one MCP message."""
    # The protocol requires this, so that a web page cannot use a server on the reader's network.
    if is_cross_site(request):
        raise Forbidden("A page of another site may not use this address.")
    return answer_request()
