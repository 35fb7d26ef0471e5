"""The sources of ads: Google's own site, our emulator of it, and paid providers.

A *source* is a way to read Google's ad archive. A *provider*, such as SerpApi, is a source that
bills each request (a *search*). Start at `source`.

Each provider has a folder here, with its description in `__init__.py` and a `client.py`. To add a
provider, copy such a folder and register it in `SOURCES`, `clients.CLIENTS` and
`recording.reading`. Its `features` decide what pages offer and which jobs send a request. Give it a
module in fixtures/emulator/providers, and add its name to `PROVIDERS` in
tests/support/archives/sources.py, which runs tests/contract/sources against it.
"""

from collections.abc import Mapping

from ppcfetch.archive.sources.searchapi import SEARCHAPI
from ppcfetch.archive.sources.serpapi import SERPAPI
from ppcfetch.archive.sources.source import Source

EMULATOR = Source("emulator", "the emulator", address="", is_invented=True)
GOOGLE = Source("google", "Google", address="https://adstransparency.google.com")

SOURCES: Mapping[str, Source] = {
    source.name: source for source in (EMULATOR, GOOGLE, SERPAPI, SEARCHAPI)
}
