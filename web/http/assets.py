"""Static files, kept in memory and compressed once, when the site starts.

Their names contain a hash of their content, so browsers may cache them forever. During a deploy, a
page of another release asks with another hash, and gets this release's file for that one time.
"""

import gzip
import hashlib
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

from werkzeug.wrappers import Request, Response

from web.http.responses import YEAR_SECONDS, static_headers

FOLDER = Path(__file__).parents[1] / "static"
PLAIN_NAMES = frozenset({"htmx.LICENSE.txt"})
TYPES = {
    ".css": "text/css",
    ".js": "text/javascript",
    ".svg": "image/svg+xml",
    ".txt": "text/plain",
}
FOREVER = f"public, max-age={YEAR_SECONDS}, immutable"
CHECKED = "public, max-age=0, must-revalidate"
_HASH = re.compile(r"\.[0-9a-f]{12}\.")


@dataclass(frozen=True, slots=True)
class StaticFile:
    """A file as it is sent."""

    kind: str
    caching: str
    body: bytes
    compressed: bytes


class StaticFiles:
    """A WSGI application in front of another one, which requests for static files never reach."""

    def __init__(self, application: Any, addresses: Mapping[str, str], *, https: bool) -> None:
        self._application = application
        self._headers = static_headers(https=https)
        self._files = {address: _read(FOLDER / name) for name, address in addresses.items()}
        self._for_any_hash = {
            tuple(_HASH.split(address)): replace(file, caching="no-store")
            for address, file in self._files.items()
        }

    def __call__(self, environ: Any, start_response: Any) -> Iterable[bytes]:
        """Answer a request."""
        path = environ["PATH_INFO"]
        file = self._files.get(path) or self._for_any_hash.get(tuple(_HASH.split(path)))
        if file is None or environ["REQUEST_METHOD"] not in {"GET", "HEAD"}:
            answer: Iterable[bytes] = self._application(environ, start_response)
            return answer
        request = Request(environ)
        response = Response(file.body, headers=dict(self._headers), mimetype=file.kind)
        response.headers["Cache-Control"] = file.caching
        response.vary.add("Accept-Encoding")
        if request.accept_encodings.quality("gzip") > 0:
            response.data = file.compressed
            response.content_encoding = "gzip"
        response.add_etag()
        return response.make_conditional(request)(environ, start_response)


def hashed_addresses() -> Mapping[str, str]:
    """Return the address of each static file."""
    return {file.name: _address(file) for file in sorted(FOLDER.iterdir()) if file.is_file()}


def _read(file: Path) -> StaticFile:
    body = file.read_bytes()
    caching = CHECKED if file.name in PLAIN_NAMES else FOREVER
    return StaticFile(TYPES[file.suffix], caching, body, _compressed(body))


@cache
def _compressed(body: bytes) -> bytes:
    return gzip.compress(body, mtime=0)


def _address(file: Path) -> str:
    if file.name in PLAIN_NAMES:
        return f"/static/{file.name}"
    digest = hashlib.sha256(file.read_bytes()).hexdigest()[:12]
    return f"/static/{file.stem}.{digest}{file.suffix}"
