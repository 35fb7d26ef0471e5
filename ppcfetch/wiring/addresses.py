"""Where database, Redis and archive are, and the key that signs forms."""

import secrets
from pathlib import Path
from urllib.parse import urlsplit

from pydantic import SecretStr

from ppcfetch.embedded import folder as files
from ppcfetch.embedded import running
from ppcfetch.embedded.running import Addresses
from ppcfetch.errors import ConfigurationError
from ppcfetch.settings import Settings

PUBLIC_ARCHIVE = "https://adstransparency.google.com"
EXAMPLES = (
    "bluebird-outdoor.example",
    "meridian-travel.example",
    "xn--bcherstube-9db.example",
    "ads-2350.example",
    "quiet-orchard.example",
)
"""Domains that the emulator has ads for, and one without."""
SECRET_FILE = "secret-key"  # noqa: S105 - the name of the file


def find_addresses(settings: Settings) -> Addresses:
    """Return the addresses that are set, or else those of a running `ppcfetch up`.

    The archive's is empty if there is none, because only workers need one.
    Raises: ConfigurationError that names what is neither set nor running.
    """
    nothing = Addresses(database="", redis="", archive="", emulated=False)
    found = running.find(settings.data_dir) or nothing
    addresses = Addresses(
        database=_plain(settings.database_url) or found.database,
        redis=_plain(settings.redis_url) or found.redis,
        archive=settings.archive_url or found.archive,
        emulated=settings.archive_url is None and found.emulated,
    )
    needed = {
        "PPCFETCH_DATABASE_URL": addresses.database,
        "PPCFETCH_REDIS_URL": addresses.redis,
    }
    missing = [name for name, value in needed.items() if not value]
    if missing:
        raise ConfigurationError(
            f"{' and '.join(missing)} not set, and no `ppcfetch up` is running in"
            f" {settings.data_dir}: start it, or set them"
        )
    return addresses


def is_invented(settings: Settings) -> bool:
    """Return whether the archive is an emulator, so that pages can say that its data is invented.

    Any address but that of the public archive counts as an emulator, unless
    PPCFETCH_ARCHIVE_EMULATED says otherwise.
    Raises: ConfigurationError, as `find_addresses`.
    """
    address = settings.archive_url
    if address is None:
        found = find_addresses(settings)
        if found.emulated:
            return True
        address = found.archive
    if settings.archive_emulated is not None:
        return settings.archive_emulated
    host = urlsplit(address).hostname
    return host is not None and host != urlsplit(PUBLIC_ARCHIVE).hostname


def may_transcribe(settings: Settings) -> bool:
    """Return whether words that are read in pictures may be stored."""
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


def _plain(secret: SecretStr | None) -> str | None:
    return secret.get_secret_value() if secret is not None else None
