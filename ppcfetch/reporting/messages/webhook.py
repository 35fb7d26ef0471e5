"""Post signed messages to addresses that people enter, and never into a private network.

Signatures follow https://www.standardwebhooks.com, so receivers can check them with its libraries.
"""

import hmac
import json
import re
import secrets
import time
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from http import HTTPStatus
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address
from urllib.parse import unquote, urlsplit

from ppcfetch.archive.wire.refusal import retry_after
from ppcfetch.errors import MessageNotSent, MessageRefused
from ppcfetch.infrastructure import http
from ppcfetch.reporting.messages.chat import Service, service_of
from ppcfetch.words import plain

DEADLINE = timedelta(seconds=15)
"""For looking up the name, connecting, sending and the answer together."""
MAX_ANSWER_BYTES = 64 * 1024
MAX_URL_LENGTH = 2_000
MAX_REASON_LENGTH = 200
MAX_RETRY_AFTER = timedelta(days=1)
MIN_SECRET_LENGTH = 6
SECRET_BYTES = 24
SECRET_PREFIX = "whsec_"  # noqa: S105 -- the beginning of every secret

_PASSING = frozenset(
    {
        HTTPStatus.NOT_FOUND,  # as during a deployment
        HTTPStatus.REQUEST_TIMEOUT,
        HTTPStatus.MISDIRECTED_REQUEST,
        HTTPStatus.TOO_EARLY,
        HTTPStatus.TOO_MANY_REQUESTS,
    }
)
"""Refusals that may pass."""
_HOSTED = frozenset({Service.SLACK, Service.TEAMS, Service.DISCORD, Service.GOOGLE_CHAT})
"""They answer 404 for a webhook that was deleted."""
_TRANSLATED = IPv6Network("64:ff9b::/96")
"""IPv6 addresses that lead to the IPv4 address in their last bytes."""

_LOOPBACK = (IPv4Address("127.0.0.1"), IPv6Address("::1"))
_GLOBAL_UNICAST = IPv6Network("2000::/3")
_KEY_IN_PATH = re.compile(r"[^/]{16,}")
_VALUE_IN_QUERY = re.compile(r"(?<==)[^&]+|(?<![^&])[^&=]+(?![^&])")

Network = IPv4Network | IPv6Network


@dataclass(frozen=True, slots=True)
class Webhook:
    """Where messages are posted, and the secret that signs them."""

    url: str = field(repr=False)
    """It may contain credentials anywhere, so only its host is ever named."""
    secret: str = field(repr=False)
    networks: Sequence[Network] = ()
    """Private networks that may be reached, also without TLS."""

    @property
    def host(self) -> str:
        """The name of the server."""
        return urlsplit(self.url).hostname or ""

    def may_reach(self, address: IPv4Address | IPv6Address) -> bool:
        """Return whether an address of that server may be connected."""
        return any(address in network for network in self.networks) or (
            self.url.lower().startswith("https:") and is_public(address)
        )

    @property
    def is_out_of_reach(self) -> bool:
        """Whether the URL alone, without a look-up of its name, shows that nothing is sent."""
        is_local = self.host.rstrip(".").rpartition(".")[2] == "localhost"
        try:
            addresses = _LOOPBACK if is_local else [ip_address(self.host)]
        except ValueError:
            return not self.networks and not self.url.lower().startswith("https:")
        return not any(map(self.may_reach, addresses))


def new_secret() -> str:
    """Return a random secret."""
    return SECRET_PREFIX + b64encode(secrets.token_bytes(SECRET_BYTES)).decode()


def is_webhook(url: str) -> bool:
    """Return whether this can be the address of a webhook."""
    try:
        parts = urlsplit(url)
        has_place = bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False
    is_plain = url.isascii() and url.isprintable() and " " not in url and "\\" not in url
    return (
        has_place and is_plain and parts.scheme in {"https", "http"} and len(url) <= MAX_URL_LENGTH
    )


def masked(url: str) -> str:
    """Return an address for its owner to recognize, without the login and the keys in it."""
    parts = urlsplit(url)
    _, at, place = parts.netloc.rpartition("@")
    return parts._replace(
        netloc=f"***@{place}" if at else place,
        path=_KEY_IN_PATH.sub("***", parts.path),
        query=_VALUE_IN_QUERY.sub("***", parts.query),
    ).geturl()


def is_public(address: IPv4Address | IPv6Address) -> bool:
    """Return whether an address belongs to the public internet."""
    if isinstance(address, IPv6Address):
        inner = address.ipv4_mapped or address.sixtofour or (address.teredo or (None, None))[1]
        if address in _TRANSLATED:
            inner = IPv4Address(address.packed[-4:])
        if inner is not None:
            return is_public(inner)
        if address not in _GLOBAL_UNICAST:
            return False
    return address.is_global and not address.is_multicast


def sign(secret: str, message_id: str, timestamp: int, body: bytes) -> str:
    """Return the signature of a message, as in the header `webhook-signature`."""
    key = b64decode(secret.removeprefix(SECRET_PREFIX))
    signed = f"{message_id}.{timestamp}.".encode() + body
    return f"v1,{b64encode(hmac.digest(key, signed, 'sha256')).decode()}"


def post(webhook: Webhook, body: bytes, *, message_id: str, within: timedelta = DEADLINE) -> None:
    """Post a message as JSON. Redirects are not followed.

    Raises: MessageRefused if trying again does not help; MessageNotSent if it may.
    """
    timestamp = int(time.time())
    headers = {
        "webhook-id": message_id,
        "webhook-timestamp": str(timestamp),
        "webhook-signature": sign(webhook.secret, message_id, timestamp, body),
    }
    send_json(webhook.url, body, within=within, headers=headers, allow=webhook.may_reach)


def send_json(
    url: str,
    body: bytes,
    *,
    within: timedelta,
    allow: Callable[[IPv4Address | IPv6Address], bool] | None,
    headers: Mapping[str, str] | None = None,
) -> None:
    """Post a message or an alarm. `allow` is None only for an address that an operator has set.

    Raises: MessageRefused if trying again does not help; MessageNotSent if it may, with the delay
    that the receiver asks for. Both quote its reason, and nothing of the address but the host.
    """
    parts = urlsplit(url)
    if service_of(url) is Service.DISCORD and "wait=" not in parts.query:
        # Otherwise Discord reports success for a message that it has not saved.
        parts = parts._replace(query=f"{parts.query}&wait=true".lstrip("&"))
    request = http.Request(
        parts._replace(fragment="").geturl(),
        {"content-type": "application/json", **(headers or {})},
        body,
        MAX_ANSWER_BYTES,
        read=range(HTTPStatus.BAD_REQUEST, 600),
        allow=allow,
    )
    try:
        response = http.send(request, within=within)
    except http.AddressRefused:
        raise MessageRefused(
            f"{parts.hostname} is not a public https:// address, so nothing is sent there"
        ) from None
    except http.RequestFailed as failure:
        raise MessageNotSent(f"{parts.hostname}: {failure}") from None
    _judge(url, response)


def _judge(url: str, response: http.Response) -> None:
    """Raise unless the status says that the message was received."""
    host, status = urlsplit(url).hostname, response.status
    if HTTPStatus.OK <= status < HTTPStatus.MULTIPLE_CHOICES:
        return
    if HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST:
        raise MessageRefused(
            f"{host} redirects to another address (status {status}); enter that one instead"
        )
    problem = f"{host} answered with status {status}"
    if reason := _without_secrets(_reason(response.body), url):
        problem += f": “{reason}”"
    is_deleted = status == HTTPStatus.NOT_FOUND and service_of(url) in _HOSTED
    if is_deleted or (status < HTTPStatus.INTERNAL_SERVER_ERROR and status not in _PASSING):
        raise MessageRefused(problem)
    asked = response.headers.get("retry-after")
    raise MessageNotSent(
        problem, retry_after=retry_after(asked, now=datetime.now(UTC), longest=MAX_RETRY_AFTER)
    )


def _reason(body: bytes) -> str:
    """Return what a response says: the message in its JSON, or its text unless that is a page."""
    text = body.decode(errors="replace").strip()
    with suppress(ValueError, RecursionError):
        match json.loads(text):
            case {"error": {"message": str(said)}} | {"message": str(said)} | {"error": str(said)}:
                return said.encode(errors="replace").decode()
    return "" if text.startswith("<") else text


def _without_secrets(reason: str, url: str) -> str:
    """Return one short line. Servers like to repeat the address, any part of which may be a key."""
    parts = urlsplit(url)
    pieces = re.split("[/&=]", f"{parts.path}/{parts.query}/{parts.username or ''}")
    secret = {one for one in pieces if len(one) >= MIN_SECRET_LENGTH}
    secret |= {one for one in (parts.path, parts.query, parts.password or "") if one.strip("/")}
    for piece in sorted(secret | {*map(unquote, secret)}, key=len, reverse=True):
        reason = reason.replace(piece, "…")
    return plain(" ".join(reason.split()), MAX_REASON_LENGTH)
