"""Requests previews: scripts and pictures, from the archive's own hosts only."""

import re
import time
from collections.abc import Callable, Sequence
from datetime import UTC, datetime, timedelta
from http import HTTPStatus
from types import TracebackType
from typing import Self
from urllib.parse import urlsplit

from ppcfetch.archive.ad import Preview, PreviewKind
from ppcfetch.archive.client import checked_address
from ppcfetch.archive.content import AdContent, Picture
from ppcfetch.archive.egress import DIRECT, Proxy
from ppcfetch.archive.preview.hosts import HOSTS, is_picture
from ppcfetch.archive.preview.picture import MAX_BYTES as MAX_PICTURE_BYTES
from ppcfetch.archive.preview.picture import save_picture
from ppcfetch.archive.preview.script import ScriptedAd, read_bundle, read_script
from ppcfetch.archive.transport import Reply, Request, Transport
from ppcfetch.archive.wire.refusal import refuse
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveUnavailable,
    ArchiveUnreadable,
    PreviewForbidden,
    PreviewGone,
    PreviewUnreadable,
    Retryable,
)
from ppcfetch.words import _

MAX_SCRIPT_BYTES = 2 * 1024 * 1024

_SCRIPT = "https://displayads-formats.googleusercontent.com/ads/preview/content.js?"
_GONE = frozenset({HTTPStatus.BAD_REQUEST, HTTPStatus.NOT_FOUND, HTTPStatus.GONE})
"""A script whose signature has expired is a bad request."""
_WEB_PAGE = (b"<!doctype html", b"<html")
_POSTER_MIRROR = re.compile(r"^https://i[1-9]\.ytimg\.com/")
_CAPTCHA = b"detected unusual traffic from your computer network"


class PreviewClient:
    """The protocol `Previews` over the same egresses as the archive; threads can share it."""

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
        """Prepare an egress for each proxy, or a direct one if there are none.

        Args:
            emulator: the address of an emulated archive. It then has the previews of all hosts, and
                no other host is asked.
            deadline: bounds each call of `read`.
            pictures: returns the picture at a URL from a store, or by calling its second argument.
            on_extra: is told the egress of each second request, for the rate limit.
            on_response: is told each host that gives a file, or says that the file is gone.
            on_failure: is told the host of each request that fails or is refused.
        """
        self._emulator = checked_address(emulator) if emulator else None
        self._transports = {
            proxy.name if proxy else DIRECT: connect(proxy) for proxy in proxies or (None,)
        }
        self._deadline = deadline
        self._now = now
        self._pictures = pictures
        self._on_extra = on_extra
        self._on_response, self._on_failure = on_response, on_failure

    def read(self, preview: Preview, *, via: str) -> AdContent:
        """Return what a preview shows; the main picture of a scripted ad is a second request.

        Words are returned without their picture if that is gone or cannot be read.
        Raises: the errors that the protocol `Previews` lists.
        """
        by = time.monotonic() + self._deadline.total_seconds()
        url = preview.url or ""
        if preview.kind is PreviewKind.NONE:
            return AdContent()
        if preview.kind is PreviewKind.IMAGE:
            return AdContent(picture=self._picture(url, via, by, has_text=True))
        read = self._page if preview.kind is PreviewKind.PAGE else self._script
        ad = read(url, via, by)
        if ad.picture_url is None:
            return AdContent(ad.words)
        try:
            return AdContent(ad.words, self._picture(ad.picture_url, via, by, has_text=False))
        except (PreviewGone, PreviewUnreadable):
            if ad.words is None:
                raise
            return AdContent(ad.words)

    def read_script(self, preview: Preview, *, via: str) -> ScriptedAd:
        """Return what a preview script would draw, without requesting the picture in it.

        Raises: the errors that the protocol `Previews` lists.
        """
        by = time.monotonic() + self._deadline.total_seconds()
        return self._script(preview.url or "", via, by)

    def close(self) -> None:
        """Close the connections."""
        for transport in self._transports.values():
            transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def _script(self, url: str, via: str, by: float) -> ScriptedAd:
        if not url.startswith(_SCRIPT):
            raise PreviewUnreadable(_("Its preview is not on a known host of the archive."))
        return read_script(self._get(Request(url, max_bytes=MAX_SCRIPT_BYTES), via, by))

    def _page(self, url: str, via: str, by: float) -> ScriptedAd:
        if not url.startswith(HOSTS[PreviewKind.PAGE]):
            raise PreviewUnreadable(_("Its preview is not on a known host of the archive."))
        request = Request(url, max_bytes=MAX_SCRIPT_BYTES)
        return read_bundle(self._get(request, via, by, is_page=True))

    def _picture(self, url: str, via: str, by: float, *, has_text: bool) -> Picture:
        if not is_picture(url):
            raise PreviewUnreadable(_("Its picture is not on a known host of the archive."))

        def fetch() -> Picture:
            if not has_text:
                self._on_extra(via)
            body = self._get(Request(url, max_bytes=MAX_PICTURE_BYTES), via, by)
            return save_picture(body, has_text=has_text)

        return self._pictures(_POSTER_MIRROR.sub("https://i.ytimg.com/", url), fetch)

    def _get(self, request: Request, via: str, by: float, *, is_page: bool = False) -> bytes:
        """Return a file; `by` is a time of the monotonic clock."""
        left = timedelta(seconds=by - time.monotonic())
        if left <= timedelta(0):
            raise ArchiveUnavailable("no time was left to ask for a preview")
        host = urlsplit(request.url).netloc
        if self._emulator:
            path = request.url.removeprefix("https://").partition("/")[2]
            request = Request(f"{self._emulator}/{path}", max_bytes=request.max_bytes)
        try:
            with self._transports[via].exchange(request, within=left) as reply:
                self._refuse(reply, is_page=is_page)
                body = reply.body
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

    def _refuse(self, reply: Reply, *, is_page: bool) -> None:
        """Raise unless the answer can be a preview."""
        if reply.status in _GONE:
            raise PreviewGone(_("The archive no longer shows this ad."))
        if reply.status == HTTPStatus.FORBIDDEN:
            raise PreviewForbidden("the archive refuses this address (403)")
        if reply.status != HTTPStatus.OK:
            refuse(reply, now=self._now())
        if not reply.body:
            raise ArchiveUnavailable("the archive answers with an empty preview")
        is_html = reply.body.lstrip()[:14].lower().startswith(_WEB_PAGE)
        if is_html and (not is_page or _CAPTCHA in reply.body):
            raise ArchiveBlocked("the archive answers with a web page instead of a preview")
