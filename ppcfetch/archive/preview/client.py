"""Downloads ad previews and extracts their text and pictures, for the jobs in `ad_content`.

A preview is the script, picture or web page with which Google's ad archive shows an ad. Only the
archive's known hosts are contacted. `via` names the egress: a proxy, or the direct connection.
"""

import re
import time
from collections.abc import Callable, Sequence
from datetime import UTC, datetime, timedelta
from http import HTTPStatus
from typing import Self
from urllib.parse import urlsplit

from ppcfetch.archive.ad import Preview, PreviewKind
from ppcfetch.archive.client import validate_base_url
from ppcfetch.archive.content import AdContent, Picture
from ppcfetch.archive.egress import DIRECT, Proxy
from ppcfetch.archive.preview.hosts import PREVIEW_URL_PREFIXES, is_picture
from ppcfetch.archive.preview.picture import MAX_BYTES as MAX_PICTURE_BYTES
from ppcfetch.archive.preview.picture import reencode_picture
from ppcfetch.archive.preview.script import ScriptedAd, read_script, read_web_page
from ppcfetch.archive.transport import ArchiveRequest, ArchiveResponse, Transport
from ppcfetch.archive.wire.refusal import raise_for_archive_error
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveUnavailable,
    ArchiveUnreadable,
    PreviewForbidden,
    PreviewGone,
    PreviewUnreadable,
    Retryable,
)
from ppcfetch.formatting import _

MAX_SCRIPT_BYTES = 2 * 1024 * 1024

_SCRIPT_URL_PREFIX = "https://displayads-formats.googleusercontent.com/ads/preview/content.js?"
_GONE_STATUSES = frozenset({HTTPStatus.BAD_REQUEST, HTTPStatus.NOT_FOUND, HTTPStatus.GONE})
"""The statuses of a preview that is gone. A script URL with an expired signature gives 400."""
_HTML_PREFIXES = (b"<!doctype html", b"<html")
_HTML_PREFIX_LENGTH = max(map(len, _HTML_PREFIXES))
_YOUTUBE_MIRROR_PATTERN = re.compile(r"^https://i[1-9]\.ytimg\.com/")
_CAPTCHA_TEXT = b"detected unusual traffic from your computer network"


class PreviewClient:
    """A thread-safe implementation of `Previews` that uses the same egresses as searches."""

    def __init__(  # noqa: PLR0913 - all but one are named
        self,
        emulator: str | None = None,
        *,
        proxies: Sequence[Proxy] = (),
        connect: Callable[[Proxy | None], Transport] = Transport,
        deadline: timedelta = timedelta(seconds=30),
        now: Callable[[], datetime] = lambda: datetime.now(UTC),
        pictures: Callable[[str, Callable[[], Picture]], Picture] = lambda _url, fetch: fetch(),
        on_extra: Callable[[str], None] = lambda _via: None,
        on_response: Callable[[str], None] = lambda _host: None,
        on_failure: Callable[[str], None] = lambda _host: None,
    ) -> None:
        """Set up an egress for each proxy, or a direct egress if there are no proxies.

        Args:
            emulator: the URL of an archive emulator, which then receives all requests.
            deadline: the timeout for each call of `read`.
            pictures: a cache, called with a picture's URL and a function that downloads it.
            on_extra: called with the egress name for a call's second request, for rate limiting.
            on_response: called with each host that returns a file, or reports it as gone.
            on_failure: called with the host of each request that fails or is refused.
        """
        self._emulator = validate_base_url(emulator) if emulator else None
        self._transports = {
            proxy.name if proxy else DIRECT: connect(proxy) for proxy in proxies or (None,)
        }
        self._timeout = deadline
        self._now = now
        self._cached_picture = pictures
        self._on_extra = on_extra
        self._on_response = on_response
        self._on_failure = on_failure

    def read(self, preview: Preview, *, via: str) -> AdContent:
        """Download a preview and, in a second request, any main picture that it links to.

        If that picture is gone or unreadable, the ad's text is returned without it.
        Raises: the errors listed in the `Previews` protocol.
        """
        deadline = time.monotonic() + self._timeout.total_seconds()
        url = preview.url or ""
        if preview.kind is PreviewKind.NONE:
            return AdContent()
        if preview.kind is PreviewKind.IMAGE:
            return AdContent(picture=self._fetch_picture(url, via, deadline, is_linked=False))
        if preview.kind is PreviewKind.PAGE:
            ad = self._fetch_page(url, via, deadline)
        else:
            ad = self._fetch_script(url, via, deadline)
        if ad.picture_url is None:
            return AdContent(ad.words)
        try:
            picture = self._fetch_picture(ad.picture_url, via, deadline, is_linked=True)
        except PreviewGone, PreviewUnreadable:
            if ad.words is None:
                raise
            return AdContent(ad.words)
        return AdContent(ad.words, picture)

    def read_script(self, preview: Preview, *, via: str) -> ScriptedAd:
        """Download and parse a preview script, without downloading its picture.

        Raises: the errors listed in the `Previews` protocol.
        """
        deadline = time.monotonic() + self._timeout.total_seconds()
        return self._fetch_script(preview.url or "", via, deadline)

    def close(self) -> None:
        """Close the connections."""
        for transport in self._transports.values():
            transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exc_info: object) -> None:
        self.close()

    def _fetch_script(self, url: str, via: str, deadline: float) -> ScriptedAd:
        if not url.startswith(_SCRIPT_URL_PREFIX):
            raise PreviewUnreadable(_("Its preview is not on a known host of the archive."))
        request = ArchiveRequest(url, max_bytes=MAX_SCRIPT_BYTES)
        return read_script(self._download(request, via, deadline))

    def _fetch_page(self, url: str, via: str, deadline: float) -> ScriptedAd:
        if not url.startswith(PREVIEW_URL_PREFIXES[PreviewKind.PAGE]):
            raise PreviewUnreadable(_("Its preview is not on a known host of the archive."))
        request = ArchiveRequest(url, max_bytes=MAX_SCRIPT_BYTES)
        return read_web_page(self._download(request, via, deadline, is_page=True))

    def _fetch_picture(self, url: str, via: str, deadline: float, *, is_linked: bool) -> Picture:
        """Return a picture. It is either linked from a script or page, or is the whole preview."""
        if not is_picture(url):
            raise PreviewUnreadable(_("Its picture is not on a known host of the archive."))

        def fetch() -> Picture:
            if is_linked:
                self._on_extra(via)
            body = self._download(ArchiveRequest(url, max_bytes=MAX_PICTURE_BYTES), via, deadline)
            return reencode_picture(body, has_text=not is_linked)

        # YouTube's mirror hosts serve the same thumbnails, so they share a cache key.
        return self._cached_picture(_YOUTUBE_MIRROR_PATTERN.sub("https://i.ytimg.com/", url), fetch)

    def _download(
        self, request: ArchiveRequest, via: str, deadline: float, *, is_page: bool = False
    ) -> bytes:
        """Return a response's body. `deadline` is on the monotonic clock."""
        timeout = timedelta(seconds=deadline - time.monotonic())
        if timeout <= timedelta(0):
            raise ArchiveUnavailable("no time was left to ask for a preview")
        host = urlsplit(request.url).netloc
        if self._emulator:
            path = request.url.removeprefix("https://").partition("/")[2]
            request = ArchiveRequest(f"{self._emulator}/{path}", max_bytes=request.max_bytes)
        try:
            with self._transports[via].exchange(request, within=timeout) as response:
                self._raise_for_error(response, is_page=is_page)
                body = response.body
        except ArchiveUnreadable as exc:
            raise PreviewUnreadable(_("Its preview is too large or damaged.")) from exc
        except PreviewGone:
            self._on_response(host)
            raise
        except Retryable:
            self._on_failure(host)
            raise
        self._on_response(host)
        return body

    def _raise_for_error(self, response: ArchiveResponse, *, is_page: bool) -> None:
        """Raise if the response is an error. Unless `is_page`, HTML means that we are blocked."""
        if response.status in _GONE_STATUSES:
            raise PreviewGone(_("The archive no longer shows this ad."))
        if response.status == HTTPStatus.FORBIDDEN:
            raise PreviewForbidden("the archive refuses this address (403)")
        if response.status != HTTPStatus.OK:
            raise_for_archive_error(response, now=self._now())
        if not response.body:
            raise ArchiveUnavailable("the archive answers with an empty preview")
        is_html = response.body.lstrip()[:_HTML_PREFIX_LENGTH].lower().startswith(_HTML_PREFIXES)
        if is_html and (not is_page or _CAPTCHA_TEXT in response.body):
            raise ArchiveBlocked("the archive answers with a web page instead of a preview")
