"""SerpApi, a provider of the archive. Start at `client`."""

from ppcfetch.archive.sources.source import Feature, Source

SERPAPI = Source(
    "serpapi",
    "SerpApi",
    address="https://serpapi.com",
    features=frozenset({Feature.DETAILS, Feature.PROFILES}),
    is_billed=True,
    profile_cost=2,
)
