"""Find the URLs of PostgreSQL, Redis and the ad archive, for any process.

A user runs `ppcfetch up`, the all-in-one launcher, and then `ppcfetch status` in a second terminal.
The second command has no URLs in its settings, so it uses the URLs that the launcher has written to
the data folder. Explicit settings always win.

A *source* is a way to read Google's ad archive: directly, through a paid provider, or from the
demo's emulator. An emulator's ads are *invented*.
"""

from dataclasses import replace
from ipaddress import ip_address
from urllib.parse import urlsplit

from pydantic import SecretStr

from ppcfetch.archive.sources import EMULATOR, GOOGLE, SOURCES
from ppcfetch.archive.sources.source import Source
from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import running
from ppcfetch.infrastructure.local_servers.running import Addresses
from ppcfetch.settings import Settings

PUBLIC_ARCHIVE = GOOGLE.address


def find_addresses(settings: Settings) -> Addresses:
    """Return the configured server URLs, falling back to those of a running `ppcfetch up`.

    The archive's URL may be empty, because only workers need it. Raises: ConfigurationError if the
    database or Redis has no URL.
    """
    launcher = running.find(settings.data_dir)
    if launcher is None:
        launcher = Addresses(database="", redis="", archive="", emulated=False)
    # A process that is configured for the emulator must not inherit a real archive's URL.
    if settings.source == EMULATOR.name and not launcher.emulated:
        launcher = replace(launcher, archive="", source=EMULATOR.name)

    addresses = replace(
        launcher,
        database=_reveal(settings.database_url) or launcher.database,
        redis=_reveal(settings.redis_url) or launcher.redis,
    )
    if settings.source_address:
        addresses = replace(addresses, archive=settings.source_address, source=settings.source)
    if settings.source_address is not None:
        # Even an empty URL is an explicit setting, so the launcher's emulator does not count.
        addresses = replace(addresses, emulated=False)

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

    The source's ads are invented in three cases:

    - The source is the emulator.
    - The settings name a real source, but declare that an emulator plays its part.
    - Only a URL is configured, and `_is_emulator_host` takes it for an emulator's.

    Raises: ConfigurationError, as `find_addresses`.
    """
    name, address = _source_name_and_address(settings)
    host = urlsplit(address).hostname
    if name is None:  # Only a URL is configured.
        if not _is_emulator_host(host, settings):
            return replace(GOOGLE, address=address, only_country=settings.only_country)
        name = EMULATOR.name

    source = SOURCES[name]
    is_declared_emulated = bool(settings.source and settings.declares_emulated_ads)
    has_invented_ads = source.is_invented or is_declared_emulated
    # An emulator or local server also serves the ads' previews; otherwise Google's hosts do.
    preview_address = None
    if has_invented_ads or is_loopback(host or ""):
        preview_address = address
    return replace(
        source,
        address=address,
        is_invented=has_invented_ads,
        preview_address=preview_address,
        only_country=settings.only_country,
    )


def _source_name_and_address(settings: Settings) -> tuple[str | None, str]:
    """Return the source's name, or None if none was chosen, and its URL."""
    if settings.source_address is not None:
        return settings.source, settings.source_address
    addresses = find_addresses(settings)
    if addresses.emulated:
        return EMULATOR.name, addresses.archive
    return addresses.source, addresses.archive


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


def is_loopback(host: str) -> bool:
    """Return whether the host is `localhost` or a loopback IP address."""
    try:
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False


def _reveal(secret: SecretStr | None) -> str | None:
    if secret is None:
        return None
    return secret.get_secret_value()
