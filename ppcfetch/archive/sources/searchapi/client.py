"""Builds requests to SearchApi, a paid provider of the ad archive. The API key goes in a header."""

from collections.abc import Mapping
from functools import partial

from ppcfetch.archive.ad import PAGE_SIZE, ArchivePage, Query
from ppcfetch.archive.details import Platform
from ppcfetch.archive.sources.client import Get, Parameters, ProviderClient
from ppcfetch.archive.sources.searchapi import responses
from ppcfetch.archive.sources.source import ProviderAccount
from ppcfetch.archive.sources.values import require_cursor
from ppcfetch.archive.suggestions import Suggestions

_SEARCH_PATH = "/api/v1/search"
_ENGINE = "google_ads_transparency_center"
_PLATFORMS = {str(name): f"google_{name}" for name in Platform} | {"youtube": "youtube"}


class SearchApiClient(ProviderClient):
    """The client of SearchApi, which documents neither a cache nor a way to bypass one."""

    def suggestions(
        self, text: str, *, via: str | None = None, expects_some: bool = False
    ) -> Suggestions:
        """Return the advertisers and domains whose names contain a text, up to 100 of each."""
        route, deadline = self._start_call(via)
        parameters: Parameters = {
            "engine": f"{_ENGINE}_advertiser_search",
            "q": text,
            "num_advertisers": responses.MAX_SUGGESTIONS,
            "num_domains": responses.MAX_SUGGESTIONS,
        }
        get: Get[Suggestions | None] = self._getter(route, deadline)
        suggestions = get(_SEARCH_PATH, parameters, responses.read_suggestions)
        # Before trusting "no matches", make sure that SearchApi finds ads for a well-known domain.
        if suggestions is None:
            self._rule_out_block(route, deadline, ignore_cache=expects_some)
        return suggestions or Suggestions()

    def _fetch_account(self, get: Get[ProviderAccount]) -> ProviderAccount:
        return get("/api/v1/me", {}, responses.read_account)

    def _search(
        self, get: Get[ArchivePage], query: Query, cursor: str | None, *, is_control_query: bool
    ) -> ArchivePage:
        target_parameter = "advertiser_id" if query.domain.advertiser_id else "domain"
        parameters = {
            "engine": _ENGINE,
            target_parameter: query.domain.name,
            "region": query.region,
            "platform": query.platform and _PLATFORMS[query.platform],
            "num": PAGE_SIZE,
            "next_page_token": cursor,
        }
        must_match = None if is_control_query else query
        parse = partial(responses.read_page, now=self._now(), query=must_match)
        non_empty = {name: value for name, value in parameters.items() if value}
        page = get(_SEARCH_PATH, non_empty, parse)
        if cursor is None:
            require_cursor(page, "pagination.next_page_token")
        return page

    def _credentials(self) -> tuple[Parameters, Mapping[str, str]]:
        return {}, {"authorization": f"Bearer {self._key}"}
