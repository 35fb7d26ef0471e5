"""The JSON format of a recording: the redacted requests to the ad archive and their responses.

fixtures/emulator/playback.py reads the same keys.
"""

import json
from datetime import datetime
from typing import Annotated, Any

import msgspec

from ppcfetch.archive.sources import SOURCES
from ppcfetch.errors import PpcFetchError

FORMAT_KEY = "ppcfetch_recording"
_FORMAT_VERSION = 1


class RecordedRequest(msgspec.Struct):
    """A request without its host."""

    method: str
    path: str
    parameters: dict[str, str]
    """The decoded parameters of the query string and the form."""
    headers: dict[str, str] = {}


class RecordedResponse(msgspec.Struct):
    """A response as the client saw it."""

    status: int
    headers: dict[str, str]
    body: str | None
    """The decompressed body, or None if that failed. Non-UTF-8 bytes use ``surrogateescape``."""


class Exchange(msgspec.Struct):
    """One request and its result."""

    request: RecordedRequest
    response: RecordedResponse | None = None
    failure: str | None = None
    """Why the response or its body is missing."""


class Recording(msgspec.Struct, kw_only=True):
    """The requests of one check or verification, in order."""

    release: str
    source: str
    domain: str
    recorded_at: Annotated[datetime, msgspec.Meta(tz=True)]
    failure: str | None = None
    """The error that ended the check."""
    is_cut_short: bool = False
    """Whether the request limit or Ctrl-C stopped the check."""
    exchanges: list[Exchange]

    def to_bytes(self) -> bytes:
        """Return the content of the file."""
        content = {FORMAT_KEY: _FORMAT_VERSION, **msgspec.to_builtins(self)}
        return f"{json.dumps(content, indent=2)}\n".encode()

    @classmethod
    def from_json(cls, content: dict[str, Any]) -> Recording:
        """Return the recording in a decoded file. Raises: PpcFetchError with the reason."""
        if content[FORMAT_KEY] != _FORMAT_VERSION:
            raise PpcFetchError(
                f"the recording is not in format {_FORMAT_VERSION}: use a newer release"
            )
        try:
            recording = msgspec.convert(content, cls)
        except (msgspec.ValidationError, UnicodeError) as error:
            raise PpcFetchError(f"the recording is damaged: {error}") from None
        if recording.source not in SOURCES:
            raise PpcFetchError(f"the recording's source is none of {', '.join(SOURCES)}")
        return recording
