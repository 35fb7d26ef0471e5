"""Static files, kept in memory and compressed once, when the site starts.

Their names contain a hash of their content, so browsers may cache them forever.
"""

import gzip
import hashlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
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

    def __call__(self, environ: Any, start_response: Any) -> Iterable[bytes]:
        """Answer a request."""
        file = self._files.get(environ["PATH_INFO"])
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
