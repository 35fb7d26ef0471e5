"""Runs the current parsers on a recording or a saved response, for the command line.

The file may come from Google or from any provider.
"""

import json
from datetime import datetime
from http import HTTPStatus
from urllib.parse import urlsplit

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.recording.file import FORMAT_KEY, Exchange, RecordedRequest, Recording
from ppcfetch.archive.sources import SOURCES, failures
from ppcfetch.archive.sources.searchapi import SEARCHAPI
from ppcfetch.archive.sources.searchapi import responses as searchapi
from ppcfetch.archive.sources.serpapi import SERPAPI
from ppcfetch.archive.sources.serpapi import responses as serpapi
from ppcfetch.archive.transport import ArchiveResponse
from ppcfetch.archive.wire import page as google
from ppcfetch.archive.wire import refusal
from ppcfetch.archive.wire.response import json_text
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnreadable, InvalidDomain, PpcFetchError

_PROVIDER_PARSERS = {SERPAPI.name: serpapi.read_page, SEARCHAPI.name: searchapi.read_page}


def read_saved(content: bytes, *, now: datetime) -> Recording | ArchivePage:
    """Return the recording in a file, or else the page of ads in a response's body.

    Raises: PpcFetchError with the reason why the file is neither.
    """
    try:
        data = json.loads(content if b"\0" in content else json_text(content))  # UTF-16 has NULs
    except ValueError, RecursionError:
        if FORMAT_KEY.encode() in content:
            raise PpcFetchError("the recording is cut or damaged JSON") from None
        data = None
    if isinstance(data, dict) and FORMAT_KEY in data:
        return Recording.from_json(data)
    # Google's JSON has numbered keys. Its parser also handles empty and malformed bodies.
    keys = list(data) if isinstance(data, dict) else []
    if not keys or any(key.isdecimal() for key in keys):
        refusal.raise_for_archive_error(ArchiveResponse(HTTPStatus.OK, body=content), now=now)
        return google.read_page(content, now=now)
    reasons = []
    for name, read_page in _PROVIDER_PARSERS.items():
        try:
            return read_page(content, now=now)
        except ArchiveUnreadable as error:
            reasons.append(f"{SOURCES[name].title} ({error})")
    raise PpcFetchError(f"not a recording, nor a page of ads from Google, {' or '.join(reasons)}")


def read_exchange(recording: Recording, exchange: Exchange) -> ArchivePage | None:
    """Return a page of the recorded domain, or None for the response to any other request.

    Raises: the error that a client raises for such a response.
    """
    response, source, now = exchange.response, SOURCES[recording.source], recording.recorded_at
    if response is None or response.body is None:
        raise PpcFetchError(exchange.failure or "no response was recorded")
    try:
        body = response.body.encode(errors="surrogateescape")
    except UnicodeError:
        raise PpcFetchError("the recorded body is damaged") from None
    reply = ArchiveResponse(response.status, response.headers, body)
    # Only searches at a provider have this parameter.
    if "engine" in exchange.request.parameters:
        failures.raise_for_provider_error(reply, provider=source.title, now=now)
    else:
        refusal.raise_for_archive_error(reply, now=now)
    if not _is_ad_search_for(recording.domain, exchange.request):
        return None
    try:
        query = Query(DomainName(recording.domain))
    except InvalidDomain:  # Redaction altered the name, because it contained a proxy's login.
        query = None
    return _PROVIDER_PARSERS.get(source.name, google.read_page)(body, now=now, query=query)


def _is_ad_search_for(domain: str, request: RecordedRequest) -> bool:
    parameters = request.parameters
    if request.path.endswith(urlsplit(google.PATH).path):
        return f'"{domain}"' in parameters.get("f.req", "")
    return domain in parameters.values() and "get_advertiser" not in parameters
