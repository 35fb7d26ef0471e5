"""SearchApi, a paid provider of the ad archive. Start at `client`.

Ad details are not supported, because their response format is unconfirmed.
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
