"""Post signed notifications to webhook URLs that users supply.

To prevent server-side request forgery, only public HTTPS hosts are contacted, unless the operator
allows a private network. Signatures follow https://www.standardwebhooks.com, so receivers can
verify them with that standard's libraries.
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
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure import http
from ppcfetch.notifications.chat import Service, service_of

DEADLINE = timedelta(seconds=15)
"""The total time allowed for DNS resolution, connecting, sending and reading the response."""
MAX_RESPONSE_BYTES = 64 * 1024
MAX_URL_LENGTH = 2_000
MAX_REASON_LENGTH = 200
MAX_RETRY_AFTER = timedelta(days=1)
MIN_SECRET_LENGTH = 6  # URL parts of at least this length are removed from error messages.
SECRET_BYTES = 24
SECRET_PREFIX = "whsec_"  # noqa: S105 -- the beginning of every secret

_RETRYABLE_STATUSES = frozenset(
    {
        HTTPStatus.NOT_FOUND,  # as during a deployment
        HTTPStatus.REQUEST_TIMEOUT,
        HTTPStatus.MISDIRECTED_REQUEST,
        HTTPStatus.TOO_EARLY,
        HTTPStatus.TOO_MANY_REQUESTS,
    }
)
_HOSTED_SERVICES = frozenset({Service.SLACK, Service.TEAMS, Service.DISCORD, Service.GOOGLE_CHAT})
"""For these services, 404 is permanent: it means that the webhook was deleted."""
_NAT64_NETWORK = IPv6Network("64:ff9b::/96")
"""IPv6 addresses that lead to the IPv4 address in their last bytes."""

_LOOPBACK = (IPv4Address("127.0.0.1"), IPv6Address("::1"))
_GLOBAL_UNICAST = IPv6Network("2000::/3")
_PATH_KEY_PATTERN = re.compile(r"[^/]{16,}")
# Matches a query's values and bare parameters: "abc" and "xyz" in "key=abc&xyz".
_QUERY_VALUE_PATTERN = re.compile(r"(?<==)[^&]+|(?<![^&])[^&=]+(?![^&])")
_APPS_SCRIPT_OUTPUT_PATTERN = re.compile(r"(?:https?://[^/]+)?/(?:macros|a/macros/[^/]+)/echo\?")
"""Matches the URL of a Google Apps Script's output, to which Google redirects after running it.

The path is `/macros/echo`, or `/a/macros/agency.example/echo` in a Google Workspace."""

type Network = IPv4Network | IPv6Network


@dataclass(frozen=True, slots=True)
class Webhook:
    """A webhook's URL, and the secret that signs requests to it."""

    url: str = field(repr=False)
    """Any part of the URL may be a credential, so error messages name only the host."""
    secret: str = field(repr=False)
    networks: Sequence[Network] = ()
    """Private networks that may be reached, also without TLS."""

    @property
    def host(self) -> str:
        """The URL's host name."""
        return urlsplit(self.url).hostname or ""

    def allows_address(self, address: IPv4Address | IPv6Address) -> bool:
        """Return whether connecting to this IP address of the host is allowed."""
        if any(address in network for network in self.networks):
            return True
        return self.url.lower().startswith("https:") and is_public(address)

    @property
    def is_certainly_refused(self) -> bool:
        """Whether the URL is certain to be refused, as far as is known without a DNS lookup."""
        top_level_name = self.host.rstrip(".").rpartition(".")[2]
        if top_level_name == "localhost":
            return not any(self.allows_address(address) for address in _LOOPBACK)
        try:
            address = ip_address(self.host)
        except ValueError:  # The host is a name, whose addresses are not known yet.
            return not self.networks and not self.url.lower().startswith("https:")
        return not self.allows_address(address)


def new_secret() -> str:
    """Return a random secret."""
    return SECRET_PREFIX + b64encode(secrets.token_bytes(SECRET_BYTES)).decode()


def needs_secret(url: str) -> bool:
    """Return whether a receiver may verify signatures. No chat does, but a Teams workflow might."""
    return service_of(url) in {Service.OTHER, Service.TEAMS}


def is_webhook(url: str) -> bool:
    """Return whether `url` is a well-formed HTTP or HTTPS URL of acceptable length."""
    try:
        parts = urlsplit(url)
        has_host = bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False
    is_clean = url.isascii() and url.isprintable() and " " not in url and "\\" not in url
    return (
        has_host and is_clean and parts.scheme in {"https", "http"} and len(url) <= MAX_URL_LENGTH
    )


def mask_webhook_url(url: str) -> str:
    """Return the URL for display, with `***` for its login, long path segments and query values."""
    parts = urlsplit(url)
    _, at, host = parts.netloc.rpartition("@")
    if at:
        host = f"***@{host}"
    return parts._replace(
        netloc=host,
        path=_PATH_KEY_PATTERN.sub("***", parts.path),
        query=_QUERY_VALUE_PATTERN.sub("***", parts.query),
    ).geturl()


def is_public(address: IPv4Address | IPv6Address) -> bool:
    """Return whether an IP address is public. IPv4 embedded in IPv6 is judged as IPv4."""
    if isinstance(address, IPv6Address):
        _teredo_server, teredo_client = address.teredo or (None, None)
        ipv4 = address.ipv4_mapped or address.sixtofour or teredo_client
        if address in _NAT64_NETWORK:
            ipv4 = IPv4Address(address.packed[-4:])
        if ipv4 is not None:
            return is_public(ipv4)
        if address not in _GLOBAL_UNICAST:
            return False
    return address.is_global and not address.is_multicast


def sign(secret: str, message_id: str, timestamp: int, body: bytes) -> str:
    """Return the signature of a message, as in the header `webhook-signature`."""
    key = b64decode(secret.removeprefix(SECRET_PREFIX))
    signed = f"{message_id}.{timestamp}.".encode() + body
    return f"v1,{b64encode(hmac.digest(key, signed, 'sha256')).decode()}"


def post(webhook: Webhook, body: bytes, *, message_id: str, within: timedelta = DEADLINE) -> None:
    """Sign and post a JSON body, with the timeout `within`. Redirects are not followed.

    Raises: MessageRefused for a permanent failure; MessageNotSent if a retry may succeed.
    """
    timestamp = int(time.time())
    headers = {
        "webhook-id": message_id,
        "webhook-timestamp": str(timestamp),
        "webhook-signature": sign(webhook.secret, message_id, timestamp, body),
    }
    send_json(webhook.url, body, within=within, headers=headers, allow=webhook.allows_address)


def send_json(
    url: str,
    body: bytes,
    *,
    within: timedelta,
    allow: Callable[[IPv4Address | IPv6Address], bool] | None,
    headers: Mapping[str, str] | None = None,
) -> None:
    """Post the JSON of a notification or an operator alarm.

    `allow` approves each IP address. Pass None only for a URL that an operator has configured.

    Raises: MessageRefused for a permanent failure; MessageNotSent, with any Retry-After delay, if a
    retry may succeed. Both quote the receiver's error, and reveal only the host of the URL.
    """
    parts = urlsplit(url)
    if service_of(url) is Service.DISCORD and "wait=" not in parts.query:
        # Otherwise Discord reports success for a message that it has not saved.
        parts = parts._replace(query=f"{parts.query}&wait=true".lstrip("&"))
    request = http.HttpRequest(
        parts._replace(fragment="").geturl(),
        {"content-type": "application/json", **(headers or {})},
        body,
        MAX_RESPONSE_BYTES,
        read=range(HTTPStatus.BAD_REQUEST, 600),  # Only error responses have their body read.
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
    _raise_for_status(url, response)


def _raise_for_status(url: str, response: http.Response) -> None:
    """Raise MessageRefused (permanent) or MessageNotSent (retryable) if the delivery failed."""
    host, status = urlsplit(url).hostname, response.status
    if HTTPStatus.OK <= status < HTTPStatus.MULTIPLE_CHOICES:
        return
    location = response.headers.get("location", "")
    if status == HTTPStatus.FOUND and _APPS_SCRIPT_OUTPUT_PATTERN.match(location):
        return
    if HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST:
        raise MessageRefused(
            f"{host} redirects to another address (status {status}); enter the receiver's final"
            " address, and make sure that it needs no sign-in"
        )
    problem = f"{host} answered with status {status}"
    if reason := _redact(_error_text(response.body), url):
        problem += f": “{reason}”"
    is_deleted = status == HTTPStatus.NOT_FOUND and service_of(url) in _HOSTED_SERVICES
    is_retryable = status >= HTTPStatus.INTERNAL_SERVER_ERROR or status in _RETRYABLE_STATUSES
    if is_deleted or not is_retryable:
        raise MessageRefused(problem)
    header = response.headers.get("retry-after")
    raise MessageNotSent(
        problem, retry_after=retry_after(header, now=datetime.now(UTC), longest=MAX_RETRY_AFTER)
    )


def _error_text(body: bytes) -> str:
    """Extract the error message from a JSON or plain-text response; "" for an HTML page."""
    text = body.decode(errors="replace").strip()
    with suppress(ValueError, RecursionError):
        match json.loads(text):
            case (
                {"error": {"message": str(error)}} | {"message": str(error)} | {"error": str(error)}
            ):
                return error.encode(errors="replace").decode()
    if text.startswith("<"):
        return ""
    return text


def _redact(reason: str, url: str) -> str:
    """Shorten an error to one line without the URL, which servers echo and which may hold keys."""
    parts = urlsplit(url)
    pieces = re.split("[/&=]", f"{parts.path}/{parts.query}/{parts.username or ''}")
    sensitive = {part for part in pieces if len(part) >= MIN_SECRET_LENGTH}
    sensitive |= {
        part for part in (parts.path, parts.query, parts.password or "") if part.strip("/")
    }
    for piece in sorted(sensitive | {*map(unquote, sensitive)}, key=len, reverse=True):
        reason = reason.replace(piece, "…")
    return sanitise_text(" ".join(reason.split()), MAX_REASON_LENGTH)
