"""The site's secret key, and checks of the host names under which the site is reached."""

import secrets
from pathlib import Path
from urllib.parse import urlsplit

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import is_loopback

SECRET_FILE = "secret-key"  # noqa: S105 - the name of the file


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


def any_host_warning(settings: Settings) -> tuple[str, str] | None:
    """Return `(risk, advice)` if the site is exposed and accepts any `Host` header; else None."""
    if settings.trusted_hosts or is_loopback(settings.host):
        return None
    return (
        "the site answers to any host name, so another site's page may reach it through a browser",
        "set PPCFETCH_TRUSTED_HOSTS to the names that people open, such as localhost,127.0.0.1",
    )


def is_local_link(url: str) -> bool:
    """Return whether a URL leads to whichever computer opens it, and so cannot be shared."""
    host = (urlsplit(url).hostname or "").removesuffix(".")
    is_unspecified = host in {"0.0.0.0", "::"}  # noqa: S104 - compared, not bound
    return is_loopback(host) or is_unspecified or host.endswith(".localhost")
