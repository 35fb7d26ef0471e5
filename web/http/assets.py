"""Serve static files from memory, compressed once when the site starts.

Their URLs contain a content hash, as in `/static/site.0123456789ab.css`, so browsers may cache them
forever. During a deploy, a page from another release may request a different hash. It gets this
release's file, marked as not cacheable.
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
UNHASHED_FILES = frozenset({"htmx.LICENSE.txt"})
TYPES = {
    ".css": "text/css",
    ".js": "text/javascript",
    ".svg": "image/svg+xml",
    ".txt": "text/plain",
}
CACHE_FOREVER = f"public, max-age={YEAR_SECONDS}, immutable"
CACHE_REVALIDATE = "public, max-age=0, must-revalidate"
_HASH_PATTERN = re.compile(r"\.[0-9a-f]{12}\.")


@dataclass(frozen=True, slots=True)
class StaticFile:
    """A file ready to send. `kind` is its MIME type and `caching` its Cache-Control header."""

    kind: str
    caching: str
    body: bytes
    compressed: bytes


class StaticFiles:
    """WSGI middleware that serves static files. `addresses` maps file names to URL paths."""

    def __init__(self, application: Any, addresses: Mapping[str, str], *, https: bool) -> None:
        self._application = application
        self._headers = static_headers(https=https)
        self._files = {url: _load_file(FOLDER / name) for name, url in addresses.items()}
        # Keyed by the parts around the hash, such as ("/static/site", "css").
        self._for_any_hash = {
            tuple(_HASH_PATTERN.split(url)): replace(file, caching="no-store")
            for url, file in self._files.items()
        }

    def __call__(self, environ: Any, start_response: Any) -> Iterable[bytes]:
        """Serve a static file, or pass the request to the wrapped application."""
        path = environ["PATH_INFO"]
        file = self._files.get(path) or self._for_any_hash.get(tuple(_HASH_PATTERN.split(path)))
        if file is None or environ["REQUEST_METHOD"] not in {"GET", "HEAD"}:
            body: Iterable[bytes] = self._application(environ, start_response)
            return body
        request = Request(environ)
        response = Response(file.body, headers=dict(self._headers), mimetype=file.kind)
        response.headers["Cache-Control"] = file.caching
        response.vary.add("Accept-Encoding")
        if request.accept_encodings.quality("gzip") > 0:
            response.data = file.compressed
            response.content_encoding = "gzip"
        response.add_etag()
        return response.make_conditional(request)(environ, start_response)


def hashed_static_urls() -> Mapping[str, str]:
    """Return the URL path of each static file, by file name."""
    return {file.name: _static_url(file) for file in sorted(FOLDER.glob("[!.]*")) if file.is_file()}


def _load_file(file: Path) -> StaticFile:
    body = file.read_bytes()
    caching = CACHE_REVALIDATE if file.name in UNHASHED_FILES else CACHE_FOREVER
    return StaticFile(TYPES[file.suffix], caching, body, _compressed(body))


@cache
def _compressed(body: bytes) -> bytes:
    return gzip.compress(body, mtime=0)


def _static_url(file: Path) -> str:
    if file.name in UNHASHED_FILES:
        return f"/static/{file.name}"
    digest = hashlib.sha256(file.read_bytes()).hexdigest()[:12]
    return f"/static/{file.stem}.{digest}{file.suffix}"
