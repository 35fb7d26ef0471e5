"""The page that explains the site's data. It also works while the database is down."""

from contextlib import suppress

from flask import render_template

from ppcfetch.ad_content.model import install_command
from ppcfetch.catalogue.transcriber import count_pictures_awaiting_models, read_transcriber
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.operations.verification import last_verification
from web.http.visitor import services, site
from web.pages import blueprint


@blueprint.get("/about/data")
def about() -> str:
    """Explain where the data comes from and what is missing."""
    verification = transcriber = None
    missing_ocr_models: dict[str, int] = {}
    with suppress(DatabaseUnavailable):
        verification = services().catalogue.read(last_verification)
        transcriber = services().catalogue.read(read_transcriber)
        missing_ocr_models = services().catalogue.read(count_pictures_awaiting_models)
    return render_template(
        "pages/about.html",
        window=site().stale_window,
        verified=verification,
        transcriber=transcriber,
        awaited=missing_ocr_models,
        command=install_command(missing_ocr_models),
    )
