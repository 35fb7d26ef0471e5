"""The reference of the API, for people."""

from flask import render_template

from web.api import OPERATIONS
from web.http.visitor import site
from web.pages import blueprint
from web.rendering.formatting import with_code


@blueprint.get("/api")
def api() -> str:
    """Show what the API can do, and how to begin."""
    return render_template(
        "pages/api.html", operations=OPERATIONS, address=site().address, with_code=with_code
    )
