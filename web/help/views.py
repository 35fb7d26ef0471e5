"""The pages of the help. They show no stored data, so they never require signing in."""

from functools import cache

from flask import Blueprint, render_template
from werkzeug.exceptions import NotFound

from web.help.contents import GUIDE_SUMMARIES, guide_titles, read_guide
from web.help.markdown import RenderedGuide, render_markdown
from web.http.visitor import site

blueprint = Blueprint("help", __name__)


@blueprint.get("/help")
def index() -> str:
    """List the guides."""
    return render_template("help/index.html", titles=guide_titles(), summaries=GUIDE_SUMMARIES)


@blueprint.get("/help/<name>")
def show(name: str) -> str:
    """Show one guide, with the list of all guides beside it."""
    if name not in GUIDE_SUMMARIES:
        raise NotFound
    return render_template(
        "help/guide.html",
        name=name,
        guide=_render_guide(name, site().prefix),
        summary=GUIDE_SUMMARIES[name],
        titles=guide_titles(),
    )


@cache
def _render_guide(name: str, prefix: str) -> RenderedGuide:
    return render_markdown(read_guide(name), prefix)
