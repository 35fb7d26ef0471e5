"""Which certificate authorities are trusted by the HTTP client and when sending mail.

A proxy or an office network may have an authority of its own. The operator names its file in the
variable SSL_CERT_FILE, and it is then trusted beside the public authorities.
"""

import ssl

import certifi

from ppcfetch.errors import ConfigurationError


def client_context(certificates: str | None, extra_file: str | None) -> ssl.SSLContext:
    """Return a context that trusts the authorities in both files.

    If `certificates` is None, the system's authorities take its place.
    Raises: ConfigurationError if `extra_file`, the value of SSL_CERT_FILE, is unusable.
    """
    context = ssl.create_default_context(cafile=certificates)
    if not extra_file:
        return context
    if certificates is None:
        # OpenSSL has read SSL_CERT_FILE instead of the system's file of public authorities.
        context.load_verify_locations(certifi.where())
    # Python 3.13 and newer set this flag, which refuses some companies' own authorities, for
    # example if their basic constraints are not marked critical.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    # Older Pythons lack this flag, and so refuse an intermediate authority without its root.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    try:
        context.load_verify_locations(extra_file)
    except OSError as error:
        why = "no certificate in PEM format" if isinstance(error, ssl.SSLError) else error.strerror
        raise ConfigurationError(f"SSL_CERT_FILE: {extra_file}: {why}") from None
    return context
