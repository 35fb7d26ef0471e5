"""Pictures of ads, served from our own host, so that nobody else learns who looks at them."""

import re

from flask import Blueprint, Response, url_for

from ppcfetch.errors import NotFound
from web.http.responses import YEAR_SECONDS
from web.http.visitor import services

FOREVER = f"public, max-age={YEAR_SECONDS}, immutable"
_HASH = re.compile(r"[0-9a-f]{64}")

blueprint = Blueprint("pictures", __name__)


@blueprint.get("/pictures/<name>.webp")
def show(name: str) -> Response:
    """Send a picture. Its name is a hash of its content, so browsers may keep it forever."""
    if not _HASH.fullmatch(name):
        raise NotFound("there is no such picture")
    body = services().catalogue.picture(bytes.fromhex(name))
    return Response(body, mimetype="image/webp", headers={"Cache-Control": FOREVER})


def picture_address(digest: bytes) -> str:
    """Return the address of a stored picture."""
    return url_for("pictures.show", name=digest.hex())
