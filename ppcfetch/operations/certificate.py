"""Detect that the site's TLS certificate is about to expire, for `ppcfetch doctor` and an alarm.

The certificate is read by connecting to the site: workers cannot read its file, and a proxy may
still serve the old certificate after a renewal.
"""

import re
import socket
import ssl
from datetime import UTC, datetime, timedelta
from time import monotonic
from urllib.parse import urlsplit

from ppcfetch.errors import Unavailable
from ppcfetch.operations.servers import Diagnosis, good, warn

_TOPIC = "certificate"
_WARNING_PERIOD = timedelta(days=14)
_MAX_WARNING_FRACTION = 1 / 6
"""The warning period is at most this fraction of a certificate's lifetime. ACME clients renew
earlier, when a third is left."""
_TIMEOUT_SECONDS = 3
_CACHE_SECONDS = 600
_DER_SEQUENCE = rb"\x30[\x1e\x20\x22]"  # The tag, and the possible lengths of two times.
_DER_TIME = rb"(?:\x17\x0d|\x18\x0f)(\d{12}|\d{14})Z"  # A UTCTime or a GeneralizedTime.
_VALIDITY_PATTERN = re.compile(_DER_SEQUENCE + _DER_TIME + _DER_TIME)
"""Matches the start and end time in a DER certificate (`Validity` in RFC 5280). Python's `ssl`
decodes only certificates that it has verified."""


class SiteCertificate:
    """The certificate that an HTTPS URL serves, whoever has issued it."""

    def __init__(self, address: str) -> None:
        self._url = address
        self._cached_result: Diagnosis | str = ""
        """The last diagnosis, or an error message if the certificate could not be read."""
        self._cache_expires_at = 0.0

    def finding(self) -> Diagnosis:
        """Return the diagnosis for `ppcfetch doctor`; an unreachable site is a warning."""
        try:
            return self._diagnose()
        except Unavailable as error:
            advice = "let this machine reach it, or watch its expiry yourself"
            return warn(_TOPIC, str(error), advice)

    def problem(self) -> str | None:
        """Return an alarm's message, or None. Raises: Unavailable if the site does not answer."""
        diagnosis = self._diagnose()
        if diagnosis.advice:
            return f"{diagnosis.found}; {diagnosis.advice}"
        return None

    def _diagnose(self) -> Diagnosis:
        if monotonic() >= self._cache_expires_at:
            self._cache_expires_at = monotonic() + _CACHE_SECONDS
            try:
                self._cached_result = _diagnose_expiry(self._url, *_read_validity(self._url))
            except (OSError, ValueError) as error:
                self._cached_result = f"the certificate of {self._url} cannot be read: {error}"
        if isinstance(self._cached_result, str):
            raise Unavailable(self._cached_result)
        return self._cached_result


def _diagnose_expiry(address: str, start: datetime, end: datetime) -> Diagnosis:
    remaining = end - datetime.now(UTC)
    verb = "expires" if remaining > timedelta(0) else "expired"
    summary = f"the certificate of {address} {verb} on {end:%Y-%m-%d %H:%M} UTC"
    if remaining > min(_WARNING_PERIOD, (end - start) * _MAX_WARNING_FRACTION):
        return good(_TOPIC, summary)
    return warn(_TOPIC, summary, "renew it and reload the proxy; `certbot renew` says what fails")


def _read_validity(address: str) -> tuple[datetime, datetime]:
    """Return when the certificate begins and ends. Nothing is sent after the handshake."""
    url = urlsplit(address)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with (
        socket.create_connection((url.hostname, url.port or 443), _TIMEOUT_SECONDS) as tcp,
        context.wrap_socket(tcp, server_hostname=url.hostname) as connection,
    ):
        match = _VALIDITY_PATTERN.search(connection.getpeercert(binary_form=True) or b"")
    if match is None:
        raise ValueError("it has no dates")
    return _parse_der_time(match[1]), _parse_der_time(match[2])


def _parse_der_time(digits: bytes) -> datetime:
    """Parse YYYYMMDDhhmmss, or YYMMDDhhmmss in this century."""
    century = "20" if len(digits) == len("YYMMDDhhmmss") else ""
    return datetime.strptime(f"{century}{digits.decode()}Z", "%Y%m%d%H%M%S%z")
