"""Which source the settings choose, and where its key and its previews go. Nothing is sent."""

import os
from contextlib import ExitStack

import pytest

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import folder, running
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import find_source
from ppcfetch.wiring.connections import open_client
from tests.support.archives.sources import KEY

GOOGLE, COMPOSE = "https://adstransparency.google.com", "http://archive:8100"
LOOPBACK, GATEWAY = "http://127.0.0.1:1", "https://gateway.example/serp"


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({"archive_url": GOOGLE}, ("google", GOOGLE, False, None)),
        ({"archive_url": COMPOSE}, ("emulator", COMPOSE, True, COMPOSE)),
        ({"archive_url": LOOPBACK, "archive_emulated": False}, ("google", LOOPBACK, False, None)),
        ({"source": "emulator", "archive_url": COMPOSE}, ("emulator", COMPOSE, True, COMPOSE)),
        ({"source": "google", "archive_url": COMPOSE}, ("google", GOOGLE, False, None)),
        ({"source": "google", "source_url": LOOPBACK}, ("google", LOOPBACK, False, LOOPBACK)),
        (
            {"source": " SerpApi", "archive_url": COMPOSE, "archive_emulated": True},
            ("serpapi", "https://serpapi.com", False, None),
        ),
        (
            {"source": "searchapi", "archive_url": GOOGLE},
            ("searchapi", "https://www.searchapi.io", False, None),
        ),
        ({"source": "serpapi", "source_url": f"{GATEWAY}/"}, ("serpapi", GATEWAY, False, None)),
        ({"source": "serpapi", "source_url": LOOPBACK}, ("serpapi", LOOPBACK, False, LOOPBACK)),
        (
            {"source": "serpapi", "source_url": COMPOSE, "archive_emulated": True},
            ("serpapi", COMPOSE, True, COMPOSE),
        ),
    ],
)
def test_the_source_its_address_its_kind_and_its_previews(settings, expected):
    source = find_source(load_settings(**settings))

    assert (source.name, source.address, source.is_invented, source.preview_address) == expected


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"source": KEY}, "PPCFETCH_SOURCE: must be one of emulator, google, serpapi, searchapi"),
        ({"source": "serpapi", "source_key": f"{KEY}\nmore"}, "without spaces or line breaks"),
        ({"source": "serpapi", "source_url": f"{GATEWAY}?api_key={KEY}"}, "password or query"),
        ({"source": "serpapi", "source_url": "http://[::1"}, "PPCFETCH_SOURCE_URL: must be"),
        ({"source": "serpapi", "source_url": "http://host:port"}, "PPCFETCH_SOURCE_URL: must be"),
        ({"source_url": GATEWAY, "source_key": KEY}, "also needs PPCFETCH_SOURCE"),
        ({"source": "emulator", "archive_url": GOOGLE}, "unset PPCFETCH_ARCHIVE_URL"),
    ],
)
def test_a_mistake_is_named_without_the_key(settings, message):
    with pytest.raises(ConfigurationError, match=message) as refused:
        load_settings(**settings)

    assert KEY not in str(refused.value)


def test_printed_settings_hide_the_key():
    settings = load_settings(source="serpapi", source_key=KEY)

    assert KEY not in repr(settings) + settings.model_dump_json()


def test_a_second_terminal_finds_the_provider_of_a_running_site_but_needs_the_key(tmp_path):
    running.announce(
        tmp_path, running.Addresses("db", "redis", LOOPBACK, emulated=False, source="serpapi")
    )

    with ExitStack() as stack:
        stack.callback(os.close, folder.lock(tmp_path))
        with pytest.raises(ConfigurationError, match="API key of your SerpApi account"):
            open_client(stack, load_settings(data_dir=tmp_path), LOOPBACK)
        client = open_client(stack, load_settings(data_dir=tmp_path, source_key=KEY), LOOPBACK)

    assert client.source.name == "serpapi"
