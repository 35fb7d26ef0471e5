"""What this release makes of a recording, or of one saved response, from any source."""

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
from ppcfetch.archive.transport import Reply
from ppcfetch.archive.wire import page as google
from ppcfetch.archive.wire import refusal
from ppcfetch.archive.wire.answer import json_text
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnreadable, InvalidDomain, PpcFetchError

_PROVIDERS = {SERPAPI.name: serpapi.read_page, SEARCHAPI.name: searchapi.read_page}


def read_saved(content: bytes, *, now: datetime) -> Recording | ArchivePage:
    """Return the recording in a file, or else the page of ads in a response's body.

    Raises: PpcFetchError with the reason why the file is neither.
    """
    try:
        found = json.loads(content if b"\0" in content else json_text(content))  # UTF-16 has NULs
    except (ValueError, RecursionError):
        if FORMAT_KEY.encode() in content:
            raise PpcFetchError("the recording is cut or damaged JSON") from None
        found = None
    if isinstance(found, dict) and FORMAT_KEY in found:
        return Recording.from_json(found)
    if not (isinstance(found, dict) and found) or any(key.isdecimal() for key in found):
        refusal.refuse(Reply(HTTPStatus.OK, body=content), now=now)
        return google.read_page(content, now=now)
    reasons = []
    for name, read_page in _PROVIDERS.items():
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
    reply = Reply(response.status, response.headers, body)
    if "engine" in exchange.request.parameters:
        failures.refuse(reply, provider=source.title, now=now)
    else:
        refusal.refuse(reply, now=now)
    if not _lists_ads_of(recording.domain, exchange.request):
        return None
    try:
        query = Query(DomainName(recording.domain))
    except InvalidDomain:  # A proxy's login was a part of the name.
        query = None
    return _PROVIDERS.get(source.name, google.read_page)(body, now=now, query=query)


def _lists_ads_of(domain: str, request: RecordedRequest) -> bool:
    asked = request.parameters
    if request.path.endswith(urlsplit(google.PATH).path):
        return f'"{domain}"' in asked.get("f.req", "")
    return domain in asked.values() and "get_advertiser" not in asked
