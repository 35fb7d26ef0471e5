"""What is sent to SerpApi. It takes the key only in the URL, so no URL may be shown or logged."""

from collections.abc import Mapping
from functools import partial

from ppcfetch.archive.ad import Advertiser, ArchivePage, Query
from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.regions import REGIONS
from ppcfetch.archive.sources.client import Get, Parameters, ProviderClient
from ppcfetch.archive.sources.serpapi import responses
from ppcfetch.archive.sources.source import Account
from ppcfetch.archive.sources.values import require_cursor
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.errors import DetailsFailed
from ppcfetch.words import _

_SEARCH = "/search.json"
_LISTING = "google_ads_transparency_center"


class Client(ProviderClient):
    """The client of SerpApi, which repeats a response from its cache for an hour, for free."""

    def details(self, advertiser_id: str, creative_id: str, *, via: str | None = None) -> AdDetails:
        """Return an ad's countries. Raises: DetailsFailed; what `page` raises."""
        asked = {
            "engine": f"{_LISTING}_ad_details",
            "advertiser_id": advertiser_id,
            "creative_id": creative_id,
        }
        get: Get[AdDetails | None] = self._getter(*self._begin(via))
        found = get(_SEARCH, asked, responses.read_details)
        if found is None:
            # Its words for an unknown ad are the same as for a failure.
            raise DetailsFailed(_("SerpApi gave no details for this ad. Try again later."))
        return found

    def advertiser(self, advertiser_id: str, *, via: str | None = None) -> Advertiser | None:
        """Return an advertiser's profile, or None for an unknown ID. It counts as two searches."""
        egress, by = self._begin(via)
        asked: Parameters = {
            "engine": _LISTING,
            "advertiser_id": advertiser_id,
            "get_advertiser": "true",
            "num": 1,
        }
        get: Get[Advertiser | None] = self._getter(egress, by)
        found = get(_SEARCH, asked, partial(responses.read_advertiser, advertiser_id=advertiser_id))
        for _extra in range(self.source.profile_cost - 1):
            self._on_extra(egress.name)
        if found is None:
            self._confirm(egress, by)
        return found

    def _account(self, get: Get[Account]) -> Account:
        return get("/account.json", {}, responses.read_account)

    def _search(
        self, get: Get[ArchivePage], query: Query, cursor: str | None, *, any_domain: bool
    ) -> ArchivePage:
        asked = {
            "engine": _LISTING,
            "advertiser_id" if query.domain.advertiser_id else "text": query.domain.name,
            "region": query.region and REGIONS[query.region],
            "platform": query.platform and query.platform.upper(),
            "num": PAGE_SIZE,
            "next_page_token": cursor,
            "no_cache": "true" if query.bypasses_cache else None,
        }
        read = partial(responses.read_page, now=self._now(), query=None if any_domain else query)
        page = get(_SEARCH, {name: value for name, value in asked.items() if value}, read)
        if cursor is None:
            require_cursor(page, "serpapi_pagination.next_page_token")
        return page

    def _credentials(self) -> tuple[Parameters, Mapping[str, str]]:
        return {"api_key": self._key}, {}
