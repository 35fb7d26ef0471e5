"""The request type and form encoding that all endpoints of Google's ad archive share."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from urllib.parse import urlencode

REQUEST_CONTEXT = {"1": 1, "2": 0, "3": 2840}
"""Selects commercial ads, as seen from the United States. Political ads (topic 2) are not read."""


@dataclass(frozen=True, slots=True)
class WireRequest[Parsed]:
    """A form, the path to post it to, and the function that parses the response body."""

    path: str
    form: bytes
    read: Callable[[bytes], Parsed]


def encode_form(request: Mapping[str, object]) -> bytes:
    """Encode a request as JSON in the form field ``f.req``."""
    return urlencode({"f.req": json.dumps(request, separators=(",", ":"))}).encode()
