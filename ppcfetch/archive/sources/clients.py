"""The client of each provider, by the name of its source."""

from collections.abc import Callable, Mapping

from ppcfetch.archive.sources.client import ProviderClient
from ppcfetch.archive.sources.searchapi import SEARCHAPI
from ppcfetch.archive.sources.searchapi.client import SearchApiClient
from ppcfetch.archive.sources.serpapi import SERPAPI
from ppcfetch.archive.sources.serpapi.client import SerpApiClient

CLIENTS: Mapping[str, Callable[..., ProviderClient]] = {
    SERPAPI.name: SerpApiClient,
    SEARCHAPI.name: SearchApiClient,
}
