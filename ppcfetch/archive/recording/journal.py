"""Counts the requests of a verification or a check, and keeps them for a recording."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from http import HTTPStatus
from importlib.metadata import version
from urllib.parse import parse_qsl, urlsplit

from ppcfetch.archive.egress import Proxy
from ppcfetch.archive.recording.file import Exchange, RecordedRequest, RecordedResponse, Recording
from ppcfetch.archive.recording.redaction import Redactor
from ppcfetch.archive.sources.source import Source
from ppcfetch.archive.transport import Reply, Request, Transport, decompress
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnavailable, PpcFetchError
from ppcfetch.infrastructure import http

MAX_REQUESTS = 20
MAX_NAME_LENGTH = 60


class _LimitReached(ArchiveUnavailable):
    """A request was not sent, because the journal is full."""


@dataclass(frozen=True, slots=True)
class _Entry:
    """An exchange with its secrets, of which a later exchange may reveal more."""

    request: Request
    sent: http.Request
    result: http.Response | Exception


class Journal:
    """Counts the requests of several clients, and keeps the answers."""

    def __init__(self, max_requests: int = MAX_REQUESTS) -> None:
        self.requests = 0
        self.answers: dict[str, bytes] = {}
        """The bodies by file names, which say what was requested."""
        self._max_requests = max_requests
        self._entries: list[_Entry] = []
        self._redactor = Redactor()

    def connect(self, proxy: Proxy | None) -> Transport:
        """Return a transport whose requests are counted."""
        if proxy:
            self._redactor.add_proxy(proxy)
        return _Recorded(self, proxy, self._note)

    def begin(self) -> None:
        """Count a request. Raises: ArchiveUnavailable if there were too many."""
        if self.requests >= self._max_requests:
            raise _LimitReached(f"not requested: {self._max_requests} requests are the limit")
        self.requests += 1

    def keep(self, request: Request, reply: Reply) -> None:
        """Keep the body of an answer, if it has one; redacted, unless it is a preview."""
        if not reply.body:
            return
        name = f"{self.requests:02}-{urlsplit(request.url).path.rpartition('/')[2]}"
        if _is_for_preview(request):
            self.answers[name[:MAX_NAME_LENGTH]] = reply.body
        else:
            name = f"{name.removesuffix('.json')}.json"
            self.answers[name] = self._redactor.body(request, reply.body)

    def recording(self, source: Source, domain: DomainName, end: BaseException | None) -> Recording:
        """Return the redacted exchanges; `end` is what stopped the requests, if anything did."""
        is_cut_short = isinstance(end, _LimitReached | KeyboardInterrupt)
        return Recording(
            release=version("ppcfetch"),
            source=source.name,
            domain=self._redactor.text(domain.name),
            recorded_at=datetime.now(UTC).replace(microsecond=0),
            failure=self._redactor.text(str(end)) if end and not is_cut_short else None,
            is_cut_short=is_cut_short,
            exchanges=[_redacted(entry, self._redactor) for entry in self._entries],
        )

    def _note(self, entry: _Entry) -> None:
        self._redactor.add_secret((entry.request.secret or "").encode())
        if isinstance(entry.result, http.Response):
            self._redactor.add_cookie(entry.result.headers.get("set-cookie", ""))
            if _is_for_preview(entry.request) and entry.result.status == HTTPStatus.OK:
                return  # An ad's words and pictures name its advertiser.
        self._entries.append(entry)


def _is_for_preview(request: Request) -> bool:
    return not (request.form or request.secret)


def _redacted(entry: _Entry, redactor: Redactor) -> Exchange:
    request, result, url = entry.request, entry.result, urlsplit(entry.request.url)
    parameters = parse_qsl(url.query) + parse_qsl((request.form or b"").decode())
    asked = RecordedRequest(
        "POST" if request.form else "GET",
        redactor.text(url.path),
        {name: redactor.parameter(request, name, value) for name, value in parameters},
        redactor.headers(entry.sent.headers),
    )
    if isinstance(result, Exception):
        return Exchange(asked, failure=redactor.text(str(result)))
    headers, encoding = redactor.headers(result.headers), result.headers.get("content-encoding", "")
    try:
        body = decompress(result.body, encoding, request.max_bytes)
    except PpcFetchError as error:  # What cannot be read cannot be redacted either.
        response = RecordedResponse(result.status, headers, None)
        return Exchange(asked, response, redactor.text(str(error)))
    text = redactor.body(request, body).decode(errors="surrogateescape")
    return Exchange(asked, RecordedResponse(result.status, headers, text))


class _Recorded(Transport):
    def __init__(
        self, journal: Journal, proxy: Proxy | None, note: Callable[[_Entry], None]
    ) -> None:
        super().__init__(proxy)
        self._journal = journal
        self._note = note

    @contextmanager
    def exchange(self, request: Request, *, within: timedelta) -> Iterator[Reply]:
        self._journal.begin()
        with super().exchange(request, within=within) as reply:
            self._journal.keep(request, reply)
            yield reply

    def _send(
        self, client: http.Client, request: Request, sent: http.Request, within: timedelta
    ) -> http.Response:
        """Read the body of every status, since the page of a block says who blocks."""
        try:
            response = super()._send(client, request, replace(sent, read=range(1000)), within)
        except PpcFetchError as error:
            self._note(_Entry(request, sent, error))
            raise
        self._note(_Entry(request, sent, response))
        return response
