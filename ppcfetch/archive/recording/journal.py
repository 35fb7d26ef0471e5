"""Captures HTTP traffic for `ppcfetch archive record` and `ppcfetch archive verify`.

Archive clients get their transports from `Journal.connect`. The journal limits the number of
requests, and can export them as a `Recording`, redacted so that an operator can share it.
"""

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
from ppcfetch.archive.transport import ArchiveRequest, ArchiveResponse, Transport, decompress
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnavailable, PpcFetchError
from ppcfetch.infrastructure import http

MAX_REQUESTS = 20
MAX_NAME_LENGTH = 60


class _LimitReached(ArchiveUnavailable):
    """A request was not sent, because the journal's request limit was reached."""


@dataclass(frozen=True, slots=True)
class _RawExchange:
    """A request and its result. Redaction waits, as later exchanges may reveal more secrets."""

    request: ArchiveRequest
    sent: http.HttpRequest
    result: http.Response | Exception


class Journal:
    """Counts and captures the requests of several clients, with their responses."""

    def __init__(self, max_requests: int = MAX_REQUESTS) -> None:
        self.requests = 0
        self.bodies: dict[str, bytes] = {}
        """Response bodies by file name, such as ``01-SearchCreatives.json``."""
        self._max_requests = max_requests
        self._entries: list[_RawExchange] = []
        self._redactor = Redactor()

    def connect(self, proxy: Proxy | None) -> Transport:
        """Return a transport that reports its requests to this journal."""
        if proxy:
            self._redactor.add_proxy(proxy)
        return _RecordingTransport(self, proxy, self._add_entry)

    def count_request(self) -> None:
        """Count a request. Raises: ArchiveUnavailable if there were too many."""
        if self.requests >= self._max_requests:
            raise _LimitReached(f"not requested: {self._max_requests} requests are the limit")
        self.requests += 1

    def save_body(self, request: ArchiveRequest, response: ArchiveResponse) -> None:
        """Add a non-empty response body to `bodies`, redacted unless it is an ad's preview."""
        if not response.body:
            return
        name = f"{self.requests:02}-{urlsplit(request.url).path.rpartition('/')[2]}"
        if _is_for_preview(request):
            self.bodies[name[:MAX_NAME_LENGTH]] = response.body
        else:
            name = f"{name.removesuffix('.json')}.json"
            self.bodies[name] = self._redactor.redact_body(request, response.body)

    def recording(
        self, source: Source, domain: DomainName, error: BaseException | None
    ) -> Recording:
        """Return the redacted exchanges; `error` is what stopped the requests, if anything did."""
        is_cut_short = isinstance(error, _LimitReached | KeyboardInterrupt)
        failure = None
        if error and not is_cut_short:
            failure = self._redactor.redact_text(str(error))
        return Recording(
            release=version("ppcfetch"),
            source=source.name,
            domain=self._redactor.redact_text(domain.name),
            recorded_at=datetime.now(UTC).replace(microsecond=0),
            failure=failure,
            is_cut_short=is_cut_short,
            exchanges=[_redact_exchange(entry, self._redactor) for entry in self._entries],
        )

    def _add_entry(self, entry: _RawExchange) -> None:
        """Register an exchange's secrets with the redactor, and store the exchange."""
        self._redactor.add_secret((entry.request.secret or "").encode())
        if isinstance(entry.result, http.Response):
            self._redactor.add_cookie(entry.result.headers.get("set-cookie", ""))
            if _is_for_preview(entry.request) and entry.result.status == HTTPStatus.OK:
                return  # Omit previews: an ad's text and pictures identify its advertiser.
        self._entries.append(entry)


def _is_for_preview(request: ArchiveRequest) -> bool:
    """Return whether a request downloads an ad's preview. All others have a form or an API key."""
    return not (request.form or request.secret)


def _redact_exchange(entry: _RawExchange, redactor: Redactor) -> Exchange:
    request, result, url = entry.request, entry.result, urlsplit(entry.request.url)
    parameters = parse_qsl(url.query) + parse_qsl((request.form or b"").decode())
    recorded_request = RecordedRequest(
        "POST" if request.form else "GET",
        redactor.redact_text(url.path),
        {name: redactor.redact_parameter(request, name, value) for name, value in parameters},
        redactor.redact_headers(entry.sent.headers),
    )
    if isinstance(result, Exception):
        return Exchange(recorded_request, failure=redactor.redact_text(str(result)))
    headers, encoding = (
        redactor.redact_headers(result.headers),
        result.headers.get("content-encoding", ""),
    )
    try:
        body = decompress(result.body, encoding, request.max_bytes)
    except PpcFetchError as error:  # An undecodable body cannot be redacted, so omit it.
        response = RecordedResponse(result.status, headers, None)
        return Exchange(recorded_request, response, redactor.redact_text(str(error)))
    text = redactor.redact_body(request, body).decode(errors="surrogateescape")
    return Exchange(recorded_request, RecordedResponse(result.status, headers, text))


class _RecordingTransport(Transport):
    def __init__(
        self, journal: Journal, proxy: Proxy | None, on_exchange: Callable[[_RawExchange], None]
    ) -> None:
        super().__init__(proxy)
        self._journal = journal
        self._on_exchange = on_exchange

    @contextmanager
    def exchange(self, request: ArchiveRequest, *, within: timedelta) -> Iterator[ArchiveResponse]:
        self._journal.count_request()
        with super().exchange(request, within=within) as response:
            self._journal.save_body(request, response)
            yield response

    def _send(
        self,
        client: http.HttpClient,
        request: ArchiveRequest,
        sent: http.HttpRequest,
        within: timedelta,
    ) -> http.Response:
        """Send and capture a request. Error bodies are read too: they reveal who blocks us."""
        try:
            # `read` lists the HTTP statuses whose body is downloaded: here, all of them.
            response = super()._send(client, request, replace(sent, read=range(1000)), within)
        except PpcFetchError as error:
            self._on_exchange(_RawExchange(request, sent, error))
            raise
        self._on_exchange(_RawExchange(request, sent, response))
        return response
