"""A transport that answers from a function or a list, without a socket."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import timedelta
from json import loads
from typing import Any
from urllib.parse import parse_qs

from ppcfetch.archive.egress import Proxy
from ppcfetch.archive.transport import ArchiveRequest, ArchiveResponse, Transport, decompress

URL = "https://archive.example"


@dataclass
class Script:
    """Answers in order, the last one again and again; remembers what was requested."""

    answers: list[ArchiveResponse | Exception]
    requests: list[Any] = field(default_factory=list)
    urls: list[str] = field(default_factory=list)
    limits: list[timedelta] = field(default_factory=list)

    def connect(self, _proxy: Proxy | None) -> Transport:
        """Return the transport that a client asks for."""
        return _ScriptedTransport(self)


class _ScriptedTransport(Transport):
    def __init__(self, script: Script) -> None:
        super().__init__()
        self._script = script

    @contextmanager
    def exchange(self, request: ArchiveRequest, *, within: timedelta) -> Iterator[ArchiveResponse]:
        """Return the next answer."""
        script = self._script
        script.urls.append(request.url)
        if request.form:
            script.requests.append(loads(parse_qs(request.form.decode("ascii"))["f.req"][0]))
        script.limits.append(within)
        answer = script.answers.pop(0) if len(script.answers) > 1 else script.answers[0]
        if isinstance(answer, Exception):
            raise answer
        encoding = answer.headers.get("content-encoding", "")
        body = decompress(answer.body, encoding, request.max_bytes)
        yield ArchiveResponse(answer.status, answer.headers, body)
