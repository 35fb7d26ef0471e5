"""Which certificate authorities are trusted for HTTPS, mail and Redis.

HTTPS trusts the public authorities. Mail and Redis trust those of the system, to which a company
may have added its own.

A proxy or an office network may have an authority of its own. The operator names its file in the
variable SSL_CERT_FILE, and it is then trusted beside the public authorities.
"""

import os
import ssl
from pathlib import Path

import certifi

from ppcfetch.errors import ConfigurationError

SYSTEM_FILES = (
    "/etc/ssl/certs/ca-certificates.crt",  # Debian, Ubuntu, Arch
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  # Fedora, Red Hat
    "/etc/ssl/ca-bundle.pem",  # SUSE
    "/etc/ssl/cert.pem",  # macOS
)


def find_system_authorities() -> str | None:
    """Return the file with the system's certificate authorities, if there is one.

    Python's defaults are not enough, because a Python from conda-forge has its own OpenSSL, which
    reads only its own list of public authorities.
    """
    for file in SYSTEM_FILES:
        if os.access(file, os.R_OK) and Path(file).stat().st_size > 0:
            return file
    return None


def client_context(certificates: str | None, extra_file: str | None) -> ssl.SSLContext:
    """Return a context that trusts the authorities in both files.

    If `certificates` is None, the system's authorities take its place.
    Raises: ConfigurationError if `extra_file`, the value of SSL_CERT_FILE, is unusable.
    """
    context = ssl.create_default_context(cafile=certificates)
    if certificates is None and (system_file := find_system_authorities()):
        context.load_verify_locations(system_file)
    if certificates is None or extra_file:
        # Python's strict checks refuse some companies' own authorities, for example if their basic
        # constraints are not marked critical.
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    if not extra_file:
        return context
    if certificates is None:
        # OpenSSL has read SSL_CERT_FILE instead of its own file of public authorities.
        context.load_verify_locations(certifi.where())
    try:
        context.load_verify_locations(extra_file)
    except OSError as error:
        why = "no certificate in PEM format" if isinstance(error, ssl.SSLError) else error.strerror
        raise ConfigurationError(f"SSL_CERT_FILE: {extra_file}: {why}") from None
    return context
