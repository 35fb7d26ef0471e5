"""Resolve the URLs of PostgreSQL, Redis and the ad archive, and the secret keys, for any process.

Explicit settings win; otherwise the values come from a `ppcfetch up` (the all-in-one launcher) that
runs in the same data folder. A *source* is a way to read Google's ad archive: directly, through a
paid provider, or from the demo's emulator, whose ads are *invented*.
"""

import secrets
from dataclasses import replace
from ipaddress import ip_address
from pathlib import Path
from urllib.parse import urlsplit

from pydantic import SecretStr

from ppcfetch.archive.sources import EMULATOR, GOOGLE, SOURCES
from ppcfetch.archive.sources.source import Source
from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.infrastructure.local_servers import running
from ppcfetch.infrastructure.local_servers.running import Addresses
from ppcfetch.settings import Settings

PUBLIC_ARCHIVE = GOOGLE.address
DEMO_RIVALS = ("cobblecrow.example", "fernhide.example", "stout-welt.example")
"""Competing shops in the emulator. Whatever the date, one of them has recently changed a price."""
DEMO_CLIENT = "tarnside.example"
"""The shop that the demo's user works for, which competes with `DEMO_RIVALS`."""
DEMO_EMAIL = "demo@ppcfetch.example"
DEMO_LIST = "Tarnside Boots"
EXAMPLE_DOMAINS = (
    DEMO_RIVALS[0],
    DEMO_CLIENT,
    DEMO_RIVALS[2],
    "xn--bcherstube-9db.example",
    "quiet-orchard.example",
)
"""Example domains that the demo checks on its first start. One of them has no ads.

They have few ads, because checking a large domain would delay the demo's first news."""
SECRET_FILE = "secret-key"  # noqa: S105 - the name of the file


def find_addresses(settings: Settings) -> Addresses:
    """Return the configured server URLs, falling back to those of a running `ppcfetch up`.

    The archive's URL may be empty, because only workers need it. Raises: ConfigurationError if the
    database or Redis has no URL.
    """
    empty = Addresses(database="", redis="", archive="", emulated=False)
    local = running.find(settings.data_dir) or empty
    # A process that is configured for the emulator must not inherit a real archive's URL.
    if settings.source == EMULATOR.name and not local.emulated:
        local = replace(local, archive="", source=EMULATOR.name)
    addresses = Addresses(
        database=_reveal(settings.database_url) or local.database,
        redis=_reveal(settings.redis_url) or local.redis,
        archive=settings.source_address or local.archive,
        emulated=settings.source_address is None and local.emulated,
        source=settings.source if settings.source_address else local.source,
    )
    required = {"PPCFETCH_DATABASE_URL": addresses.database, "PPCFETCH_REDIS_URL": addresses.redis}
    missing = [name for name, value in required.items() if not value]
    if missing:
        raise ConfigurationError(
            f"{' and '.join(missing)} not set, and no `ppcfetch up` is running in"
            f" {settings.data_dir}: start it, or set them"
        )
    running.ignore_libpq_variables(addresses.database)
    return addresses


def find_source(settings: Settings) -> Source:
    """Return the configured source, falling back to that of a running `ppcfetch up`.

    Raises: ConfigurationError, as `find_addresses`.
    """
    name, address = settings.source, settings.source_address
    if address is None:
        urls = find_addresses(settings)
        name = EMULATOR.name if urls.emulated else urls.source
        address = urls.archive
    host = urlsplit(address).hostname
    if name is None:
        if not _is_emulator_host(host, settings):
            return replace(GOOGLE, address=address, only_country=settings.only_country)
        name = EMULATOR.name
    invented = SOURCES[name].is_invented or bool(settings.source and settings.declares_emulated_ads)
    # An emulator or local server also serves the ads' previews; otherwise Google's hosts do.
    preview_url = address if invented or is_loopback(host or "") else None
    return replace(
        SOURCES[name],
        address=address,
        is_invented=invented,
        preview_address=preview_url,
        only_country=settings.only_country,
    )


def _is_emulator_host(host: str | None, settings: Settings) -> bool:
    """Classify a source that is configured by URL alone.

    Any host but Google's is an emulator, unless PPCFETCH_ARCHIVE_EMULATED says otherwise.
    """
    if settings.archive_emulated is not None:
        return settings.archive_emulated
    return host is not None and host != urlsplit(PUBLIC_ARCHIVE).hostname


def is_invented(settings: Settings) -> bool:
    """Return whether the source's ads are invented. Raises: ConfigurationError."""
    return find_source(settings).is_invented


def source_key(settings: Settings, source: Source) -> str:
    """Return a paid provider's API key. Raises: ConfigurationError if it is not set."""
    if settings.source_key is None:
        raise ConfigurationError(
            f"PPCFETCH_SOURCE_KEY is not set: set it to the API key of your {source.title} account"
        )
    return settings.source_key.get_secret_value()


def any_host_warning(settings: Settings) -> tuple[str, str] | None:
    """Return `(risk, advice)` if the site is exposed and accepts any `Host` header; else None."""
    if settings.trusted_hosts or is_loopback(settings.host):
        return None
    return (
        "the site answers to any host name, so another site's page may reach it through a browser",
        "set PPCFETCH_TRUSTED_HOSTS to the names that people open, such as localhost,127.0.0.1",
    )


def is_loopback(host: str) -> bool:
    """Return whether the host is `localhost` or a loopback IP address."""
    try:
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False


def is_local_link(url: str) -> bool:
    """Return whether a URL leads to whichever computer opens it, and so cannot be shared."""
    host = (urlsplit(url).hostname or "").removesuffix(".")
    is_unspecified = host in {"0.0.0.0", "::"}  # noqa: S104 - compared, not bound
    return is_loopback(host) or is_unspecified or host.endswith(".localhost")


def may_transcribe(settings: Settings) -> bool:
    """Return whether text recognised in pictures of ads (OCR) may be stored."""
    return settings.transcribe is not False


def ensure_secret_key(data_dir: Path) -> None:
    """Create the key that signs forms, once per data folder; only this user can read it."""
    if files.read(data_dir / SECRET_FILE) is None:
        files.write(data_dir / SECRET_FILE, secrets.token_urlsafe(48))


def secret_key(settings: Settings) -> str:
    """Return the key that signs forms. Raises: ConfigurationError if there is none."""
    if settings.secret_key is not None:
        return settings.secret_key.get_secret_value()
    stored = files.read(settings.data_dir / SECRET_FILE)
    if stored is None:
        raise ConfigurationError("PPCFETCH_SECRET_KEY is not set: set 32 or more random characters")
    return stored


def _reveal(secret: SecretStr | None) -> str | None:
    return secret.get_secret_value() if secret is not None else None
