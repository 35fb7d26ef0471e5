"""The sources of ads: Google's own site, its emulator, and providers that sell the same archive.

Start at `source`.

A provider is a folder here, with its description in `__init__.py` and a `client.py`.

To add one, copy such a folder and name it in `SOURCES`, `clients.CLIENTS` and `recording.reading`.
Its `features` decide what pages offer and which jobs send a request. Give it a module in
fixtures/emulator/providers, and add its name to `PROVIDERS` in tests/support/archives/sources.py,
which runs tests/contract/sources against it.
"""

from collections.abc import Mapping

from ppcfetch.archive.sources.searchapi import SEARCHAPI
from ppcfetch.archive.sources.serpapi import SERPAPI
from ppcfetch.archive.sources.source import Source

EMULATOR = Source("emulator", "the emulator", address="", is_invented=True)
GOOGLE = Source("google", "Google", address="https://adstransparency.google.com")

SOURCES: Mapping[str, Source] = {one.name: one for one in (EMULATOR, GOOGLE, SERPAPI, SEARCHAPI)}
