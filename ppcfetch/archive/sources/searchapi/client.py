"""What is sent to SearchApi. The key goes into a header."""

from collections.abc import Mapping
from functools import partial

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.details import Platform
from ppcfetch.archive.sources.client import Get, Parameters, ProviderClient
from ppcfetch.archive.sources.searchapi import responses
from ppcfetch.archive.sources.source import Account
from ppcfetch.archive.sources.values import require_cursor
from ppcfetch.archive.suggestions import Suggestions
from ppcfetch.archive.wire.page import PAGE_SIZE

_SEARCH = "/api/v1/search"
_LISTING = "google_ads_transparency_center"
_PLATFORMS = {str(one): f"google_{one}" for one in Platform} | {"youtube": "youtube"}


class Client(ProviderClient):
    """The client of SearchApi, which documents no cache and no way past one."""

    def suggestions(
        self, text: str, *, via: str | None = None, expects_some: bool = False
    ) -> Suggestions:
        """Return the advertisers and domains whose names contain a text, up to 100 of each."""
        egress, by = self._begin(via)
        asked: Parameters = {
            "engine": f"{_LISTING}_advertiser_search",
            "q": text,
            "num_advertisers": responses.MAX_SUGGESTIONS,
            "num_domains": responses.MAX_SUGGESTIONS,
        }
        get: Get[Suggestions | None] = self._getter(egress, by)
        found = get(_SEARCH, asked, responses.read_suggestions)
        if found is None:
            self._confirm(egress, by, afresh=expects_some)
        return found or Suggestions()

    def _account(self, get: Get[Account]) -> Account:
        return get("/api/v1/me", {}, responses.read_account)

    def _search(
        self, get: Get[ArchivePage], query: Query, cursor: str | None, *, any_domain: bool
    ) -> ArchivePage:
        asked = {
            "engine": _LISTING,
            "advertiser_id" if query.domain.advertiser_id else "domain": query.domain.name,
            "region": query.region,
            "platform": query.platform and _PLATFORMS[query.platform],
            "num": PAGE_SIZE,
            "next_page_token": cursor,
        }
        read = partial(responses.read_page, now=self._now(), query=None if any_domain else query)
        page = get(_SEARCH, {name: value for name, value in asked.items() if value}, read)
        if cursor is None:
            require_cursor(page, "pagination.next_page_token")
        return page

    def _credentials(self) -> tuple[Parameters, Mapping[str, str]]:
        return {}, {"authorization": f"Bearer {self._key}"}
