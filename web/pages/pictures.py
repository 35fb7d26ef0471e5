"""Serve ad pictures from our own host, so that no third party learns who views them."""

import re

from flask import Blueprint, Response, url_for

from ppcfetch.errors import NotFound
from web.http.assets import CACHE_FOREVER
from web.http.visitor import services

_HASH_PATTERN = re.compile(r"[0-9a-f]{64}")

blueprint = Blueprint("pictures", __name__)


@blueprint.get("/pictures/<name>.webp")
def show(name: str) -> Response:
    """Send a picture. Its name is a hash of its content, so browsers may keep it forever."""
    if not _HASH_PATTERN.fullmatch(name):
        raise NotFound("there is no such picture")
    body = services().catalogue.picture(bytes.fromhex(name))
    return Response(body, mimetype="image/webp", headers={"Cache-Control": CACHE_FOREVER})


def picture_address(digest: bytes) -> str:
    """Return the URL of the stored picture with this content hash."""
    return url_for("pictures.show", name=digest.hex())
