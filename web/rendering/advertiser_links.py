"""Link an advertiser's name to its page, for templates and for sentences that are built in code."""

from flask import url_for
from markupsafe import Markup

from web.http.visitor import is_guest


def link_to_advertiser(advertiser_id: str, name: str) -> Markup:
    """Return the name as a link, or as plain text for a guest, who cannot open the page."""
    text = Markup("<bdi>{}</bdi>").format(name)
    if is_guest():
        return text
    url = url_for("pages.advertiser", advertiser_id=advertiser_id)
    return Markup('<a href="{}">{}</a>').format(url, text)
