"""Builds requests to SerpApi, a paid provider of the ad archive.

SerpApi accepts the API key only in the URL, so request URLs must never be shown or logged.
"""

from collections.abc import Mapping
from functools import partial

from ppcfetch.archive.ad import PAGE_SIZE, Advertiser, ArchivePage, Query
from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.regions import REGIONS
from ppcfetch.archive.sources.client import Get, Parameters, ProviderClient
from ppcfetch.archive.sources.serpapi import responses
from ppcfetch.archive.sources.source import ProviderAccount
from ppcfetch.archive.sources.values import require_cursor
from ppcfetch.errors import DetailsFailed
from ppcfetch.formatting import _

_SEARCH_PATH = "/search.json"
_ENGINE = "google_ads_transparency_center"


class SerpApiClient(ProviderClient):
    """The client of SerpApi, which caches responses for an hour and serves them again for free."""

    def details(self, advertiser_id: str, creative_id: str, *, via: str | None = None) -> AdDetails:
        """Return an ad's countries. Raises: DetailsFailed; what `page` raises."""
        parameters = {
            "engine": f"{_ENGINE}_ad_details",
            "advertiser_id": advertiser_id,
            "creative_id": creative_id,
        }
        get: Get[AdDetails | None] = self._getter(*self._start_call(via))
        details = get(_SEARCH_PATH, parameters, responses.read_details)
        if details is None:
            # SerpApi reports an unknown ad and a failure with the same message.
            raise DetailsFailed(_("SerpApi gave no details for this ad. Try again later."))
        return details

    def advertiser(self, advertiser_id: str, *, via: str | None = None) -> Advertiser | None:
        """Return an advertiser's profile, or None for an unknown ID. It counts as two searches."""
        route, deadline = self._start_call(via)
        parameters: Parameters = {
            "engine": _ENGINE,
            "advertiser_id": advertiser_id,
            "get_advertiser": "true",
            "num": 1,
        }
        get: Get[Advertiser | None] = self._getter(route, deadline)
        parse = partial(responses.read_advertiser, advertiser_id=advertiser_id)
        profile = get(_SEARCH_PATH, parameters, parse)
        # The rate limiter has counted one search for this call, so report the others.
        for _extra in range(self.source.profile_cost - 1):
            self._report_extra_request(route.name)
        # Before trusting "unknown", make sure that SerpApi finds ads for a well-known domain.
        if profile is None:
            self._rule_out_block(route, deadline)
        return profile

    def _fetch_account(self, get: Get[ProviderAccount]) -> ProviderAccount:
        return get("/account.json", {}, responses.read_account)

    def _search(
        self, get: Get[ArchivePage], query: Query, cursor: str | None, *, is_control_query: bool
    ) -> ArchivePage:
        target_parameter = "advertiser_id" if query.domain.advertiser_id else "text"
        parameters = {
            "engine": _ENGINE,
            target_parameter: query.domain.name,
            "region": query.region and REGIONS[query.region],
            "platform": query.platform and query.platform.upper(),
            "num": PAGE_SIZE,
            "next_page_token": cursor,
            "no_cache": "true" if query.bypasses_cache else None,
        }
        must_match = None if is_control_query else query
        parse = partial(responses.read_page, now=self._now(), query=must_match)
        non_empty = {name: value for name, value in parameters.items() if value}
        page = get(_SEARCH_PATH, non_empty, parse)
        if cursor is None:
            require_cursor(page, "serpapi_pagination.next_page_token")
        return page

    def _credentials(self) -> tuple[Parameters, Mapping[str, str]]:
        return {"api_key": self._key}, {}
