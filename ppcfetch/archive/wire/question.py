"""What every request to the archive has in common."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Generic, TypeVar
from urllib.parse import urlencode

CONTEXT = {"1": 1, "2": 0, "3": 2840}
"""Commercial ads, as seen from the United States. Political ads are topic 2, which is not read."""

Answer = TypeVar("Answer")


@dataclass(frozen=True, slots=True)
class Question(Generic[Answer]):
    """A form, where to send it, and how to read the body of the answer."""

    path: str
    form: bytes
    read: Callable[[bytes], Answer]


def form(request: Mapping[str, object]) -> bytes:
    """Return a request as the archive expects it."""
    return urlencode({"f.req": json.dumps(request, separators=(",", ":"))}).encode()
