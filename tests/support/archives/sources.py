"""Each source of ads in front of an emulator: its settings, its client and its account."""

from contextlib import ExitStack, contextmanager
from dataclasses import replace

from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.providers.billing import Plan
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.sources import SOURCES
from ppcfetch.archive.sources.clients import CLIENTS
from tests.support.archives.emulated import NOW

KEY = "canary0key0f1e2d3c4b5a69788796a5b4c3d2e1f0"
PROVIDERS = ("serpapi", "searchapi")
REAL_SOURCES = ("google", *PROVIDERS)


def settings_for(source, url, key=KEY):
    """Return the settings that lead to a source at an emulator's address."""
    return {"source": source, "source_url": url, "source_key": key}


def environment_for(source, url, key=KEY):
    """Return the same as variables of a process."""
    return {f"PPCFETCH_{name.upper()}": one for name, one in settings_for(source, url, key).items()}


@contextmanager
def client_of(source, url, key=KEY, **options):
    """Yield the client of a source at an emulator's address."""
    options = {"now": lambda: NOW} | options
    with ExitStack() as stack:
        if source in CLIENTS:
            client = CLIENTS[source](replace(SOURCES[source], address=url), key, **options)
        else:
            client = ArchiveClient(url, **options)
        yield stack.enter_context(client)


def set_plan(server, **plan):
    """Give the providers' account a plan, and count from zero."""
    server.providers.billing.put(Plan(**plan))


def billed(server):
    """Return how many searches the providers have billed since the plan was set."""
    return server.providers.billing.state()["billed"]


def behave_as_provider(server, **behaviour):
    """Set how the providers behave; without arguments, well."""
    server.calls.behave("providers", Behaviour(**behaviour))
