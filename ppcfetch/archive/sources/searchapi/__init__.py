"""SearchApi, a provider of the archive. Its details of ads have no confirmed shape.

Start at `client`.
"""

from ppcfetch.archive.sources.source import Feature, Source

SEARCHAPI = Source(
    "searchapi",
    "SearchApi",
    address="https://www.searchapi.io",
    features=frozenset({Feature.NAME_SEARCH}),
    is_billed=True,
    max_suggestions=100,
)
