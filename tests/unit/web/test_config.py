"""The site's settings: invented data is never presented as the archive's own."""

import fcntl
from datetime import timedelta
from pathlib import Path

import pytest

from ppcfetch.infrastructure.local_servers import running
from ppcfetch.infrastructure.local_servers.running import Addresses
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import PUBLIC_ARCHIVE
from ppcfetch.wiring.site_server import gunicorn_arguments
from web.config import build_site_config
from web.http.permissions import is_trusted


def settings_of(folder: Path, **given: object) -> Settings:
    values = {
        "data_dir": folder,
        "database_url": "postgresql://localhost/none",
        "redis_url": "redis://localhost",
        "secret_key": "x" * 32,
    }
    return Settings(**(values | given))  # type: ignore[arg-type]  # pydantic checks them


@pytest.mark.parametrize(
    ("address", "said", "invented"),
    [
        ("http://archive:8100", None, True),
        (PUBLIC_ARCHIVE, None, False),
        (f"{PUBLIC_ARCHIVE}/", None, False),
        ("https://adstransparency.google.com.elsewhere.example", None, True),
        # a relay to the public archive
        ("http://relay.example", False, False),
        (PUBLIC_ARCHIVE, True, True),
        # no address at all
        (None, None, False),
    ],
)
def test_other_addresses_than_the_public_archives_are_emulators_unless_a_setting_says_so(
    tmp_path: Path, address: str | None, *, said: bool | None, invented: bool
) -> None:
    settings = settings_of(tmp_path, archive_url=address, archive_emulated=said)

    site = build_site_config(settings, "memory://")

    assert site.invented is invented
    assert (site.archive_site is None) is invented


def test_the_embedded_emulator_is_always_recognised(tmp_path: Path) -> None:
    running.announce(tmp_path, Addresses("", "", "http://127.0.0.1:1", emulated=True))
    with (tmp_path / "lock").open("wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)

        site = build_site_config(
            settings_of(tmp_path, archive_emulated=False, schedule_hours=6), "memory://"
        )

    assert site.invented
    assert site.schedule_every == timedelta(hours=6)


@pytest.mark.parametrize(
    ("host", "names", "asked", "answers"),
    [
        ("127.0.0.1", "", "localhost:8000", True),
        ("127.0.0.1", "", "evil.example", False),
        ("127.0.0.2", "", "127.0.0.2:8000", True),
        ("127.0.0.2", "", "evil.example", False),
        ("::1", "", "[::1]:8000", True),
        ("::1", "", "[::2]", False),
        ("192.0.2.1", "", "shop.example", True),
        ("web", "", "web:8000", True),
        ("192.0.2.1", "Shop.example, other.example:8443", "shop.example:8443", True),
        ("192.0.2.1", "shop.example, other.example:8443", "other.example", True),
        ("192.0.2.1", "shop.example", "evil.shop.example", False),
        ("192.0.2.1", "shop.example", "", False),
    ],
)
def test_the_site_answers_to_its_names(
    tmp_path: Path, host: str, names: str, asked: str, *, answers: bool
) -> None:
    settings = settings_of(tmp_path, host=host, trusted_hosts=names)

    assert is_trusted(asked, build_site_config(settings, "memory://").trusted_hosts) is answers


@pytest.mark.parametrize(("host", "bind"), [("127.0.0.1", "127.0.0.1:8000"), ("::1", "[::1]:8000")])
def test_gunicorn_gets_the_address(host: str, bind: str) -> None:
    assert bind in gunicorn_arguments(host, 8000, workers=2, threads=8)
