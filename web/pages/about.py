"""What people should know about the data and about this site."""

from contextlib import suppress

from flask import render_template

from ppcfetch.catalogue.backlog import read_awaited_models, read_transcriber
from ppcfetch.content.model import install_command
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.operations.verification import last_verification
from web.http.visitor import services, site
from web.pages import blueprint


@blueprint.get("/about/data")
def about() -> str:
    """Explain where the data comes from and what is missing."""
    verified = transcriber = None
    awaited: dict[str, int] = {}
    with suppress(DatabaseUnavailable):
        verified = services().catalogue.read(last_verification)
        transcriber = services().catalogue.read(read_transcriber)
        awaited = services().catalogue.read(read_awaited_models)
    return render_template(
        "pages/about.html",
        window=site().stale_window,
        verified=verified,
        transcriber=transcriber,
        awaited=awaited,
        command=install_command(awaited),
    )
