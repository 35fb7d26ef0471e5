"""The base client for providers: paid services, such as SerpApi, that search Google's ad archive.

An empty result is verified with a control query, a search for a domain known to have ads. If ads
were expected, the search is first retried; both requests bypass SerpApi's cache. Otherwise the
control query is skipped if this worker has seen ads within an hour. An unrecognised response is
always an error, never "no ads".

Providers echo the API key, so the transport strips it from every response before parsing. Redirects
and links in responses are never followed. `via` names the proxy or direct connection to use.

A search, its retry and its control query share one timeout, which ends one lease period before the
job would count as stalled. A worker has only 60 seconds to shut down, so during shutdown it
abandons a slow search after 30 seconds. At most that search is lost.
"""

import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import timedelta
from http import HTTPStatus
from math import inf
from typing import Any, NoReturn
from urllib.parse import urlencode

from ppcfetch.archive.ad import Advertiser, ArchivePage, Query
from ppcfetch.archive.client import ArchiveClient, Route
from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.only_country import country_phrase
from ppcfetch.archive.sources.failures import raise_for_provider_error
from ppcfetch.archive.sources.source import ARCHIVE_TIMEOUT, Feature, ProviderAccount, Source
from ppcfetch.archive.suggestions import Suggestions
from ppcfetch.archive.transport import ArchiveRequest
from ppcfetch.archive.wire.page import MAX_ROWS, is_empty_response
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveChanged,
    ArchiveUnavailable,
    ArchiveUnreached,
    ArchiveUnreadable,
    NotOffered,
    NotYet,
    ProxyFailed,
)

_CONTROL_QUERY_TTL = timedelta(hours=1)
"""This is longer than for Google: control queries are billed, and no provider blocks silently."""
_FIRST_COOLDOWN = timedelta(minutes=1)
_MAX_COOLDOWN = timedelta(hours=6)
"""Cooldowns double up to this limit while the control query fails, since each attempt is billed."""
_MAX_WASTED_SEARCHES = 5
"""Cooldowns also start after this many billed but unusable responses since the last page of ads."""
_MAX_JSON_VALUES = 100 * MAX_ROWS
"""The limit on JSON values, counted by commas. Millions of empty rows would take gigabytes."""

type Parameters = Mapping[str, str | int]
type Get[T] = Callable[[str, Parameters, Callable[[bytes], T]], T]
"""``get(path, parameters, parse)`` sends a request and returns ``parse(body)``."""
type Pay = Callable[[int], Callable[[], None]]
"""``pay(searches)`` charges for a request or raises, and returns a function that refunds it."""


class ProviderClient(ArchiveClient, ABC):
    """Reads the archive through a provider. The API key is sent only to the provider's URL.

    Each billed request is charged with `pay` before it is sent, and any after a call's first is
    reported to `on_extra`. All methods may raise ProviderRefused and the errors of `pay`. They
    raise ArchiveBlocked only if one of our proxies fails.
    """

    def __init__(
        self,
        source: Source,
        key: str,
        *,
        stop_within: timedelta = ARCHIVE_TIMEOUT,
        pay: Pay | None = None,
        **options: Any,
    ) -> None:
        """Pass `options` on to `ArchiveClient`. Each request is also limited to `source.deadline`.

        `stop_within` is how long requests may continue after `hurry` is called.
        """
        options.setdefault("deadline", source.deadline)
        options.setdefault("control_ttl", _CONTROL_QUERY_TTL)
        super().__init__(source.address, **options)
        self.source = source
        self._key = key
        self._pay = pay
        self._stop_within = stop_within
        self._give_up_at = inf
        self._next_cooldown = _FIRST_COOLDOWN
        self._wasted_searches = 0

    def account(self, *, via: str | None = None) -> ProviderAccount:
        """Request the account's remaining searches. This is free, and works with none left.

        Raises: KeyRefused, ArchiveUnavailable, ArchiveChanged.
        """
        route = self._route(via)
        deadline = time.monotonic() + ARCHIVE_TIMEOUT.total_seconds()
        return self._fetch_account(self._getter(route, deadline))

    def details(self, advertiser_id: str, creative_id: str, *, via: str | None = None) -> AdDetails:  # noqa: ARG002 - for providers that have them
        """Raise NotOffered, unless the provider overrides this."""
        raise NotOffered(self.source.lacking(Feature.DETAILS))

    def advertiser(self, advertiser_id: str, *, via: str | None = None) -> Advertiser | None:  # noqa: ARG002 - as above
        """Return an advertiser with only its ID, unless the provider overrides this.

        No request is sent. Returning None would wrongly mean that the archive does not know the ID.
        """
        return Advertiser(advertiser_id, None)

    def suggestions(
        self,
        text: str,  # noqa: ARG002 - as above
        *,
        via: str | None = None,  # noqa: ARG002
        expects_some: bool = False,  # noqa: ARG002
    ) -> Suggestions:
        """Raise NotOffered, unless the provider overrides this."""
        raise NotOffered(self.source.lacking(Feature.NAME_SEARCH))

    def hurry(self) -> None:
        """Prepare for shutdown: requests still running after `stop_within` raise NotYet."""
        self._give_up_at = time.monotonic() + self._stop_within.total_seconds()

    @abstractmethod
    def _fetch_account(self, get: Get[ProviderAccount]) -> ProviderAccount:
        """Request the account."""

    @abstractmethod
    def _search(
        self, get: Get[ArchivePage], query: Query, cursor: str | None, *, any_domain: bool
    ) -> ArchivePage:
        """Request a page; unless `any_domain`, leave out ads that the query did not ask for."""

    @abstractmethod
    def _credentials(self) -> tuple[Parameters, Mapping[str, str]]:
        """Return the parameters and the headers that carry the key."""

    def _fetch_verified_page(
        self, route: Route, query: Query, cursor: str | None, deadline: float
    ) -> ArchivePage:
        """Request a page. If it is empty, verify that, after a retry if ads were expected."""
        page = self._fetch_page(route, query, cursor, deadline)
        # A caller that retries by itself needs neither our retry nor a fresh control query.
        if cursor is not None and query.is_retried:
            return self._confirm_if_empty(route, page, cursor, deadline, force=False)
        if is_empty_response(page) and (query.expects_ads or query.repeats_if_empty or cursor):
            self._on_extra(route.name)
            page = self._fetch_page(route, replace(query, bypasses_cache=True), cursor, deadline)
        return self._confirm_if_empty(route, page, cursor, deadline, force=query.expects_ads)

    def _fetch_page(
        self,
        route: Route,
        query: Query,
        cursor: str | None,
        deadline: float,
        *,
        any_domain: bool = False,
    ) -> ArchivePage:
        country = self.only_country
        if country and not self.source.can_search(country):
            raise NotOffered(f"{self.source.title} cannot search in {country_phrase(country)}")
        if any_domain:  # the control query, for which a cached response proves nothing
            query = replace(query, bypasses_cache=True)
        page = self._search(self._getter(route, deadline), query, cursor, any_domain=any_domain)
        # Finding ads proves that the provider works, so it counts as a successful control query.
        if page.ads and country in {None, query.region}:
            route.control.remember()
            self._next_cooldown = _FIRST_COOLDOWN
            self._wasted_searches = 0
        return page

    def _confirm_no_ads(self, route: Route, deadline: float, *, force: bool) -> None:
        """Run the control query, treating an empty or unparsable result as a provider outage."""
        try:
            super()._confirm_no_ads(route, deadline, force=force)
        except ArchiveBlocked as error:
            # An empty control query raises exactly this class. Subclasses are other failures.
            if type(error) is not ArchiveBlocked:
                raise
            self._raise_with_cooldown(f"{self.source.title} finds no ads for any domain", error)
        except ArchiveUnavailable as failure:
            # The base class reports an unparsable control query with this cause.
            if not isinstance(failure.__cause__, ArchiveChanged):
                raise
            self._raise_with_cooldown(str(failure), failure.__cause__)

    def _raise_with_cooldown(self, reason: str, cause: Exception) -> NoReturn:
        """Raise ArchiveUnavailable with a retry delay, and double the delay for the next time."""
        cooldown = self._next_cooldown
        self._next_cooldown = min(cooldown * 2, _MAX_COOLDOWN)
        raise ArchiveUnavailable(reason, retry_after=cooldown) from cause

    def _getter(self, route: Route, deadline: float) -> Get[Any]:
        """Return a `Get` function that charges for requests, and stops at a monotonic deadline."""

        def get[T](path: str, parameters: Parameters, parse: Callable[[bytes], T]) -> T:
            timeout = min(timedelta(seconds=deadline - time.monotonic()), self.source.deadline)
            if timeout <= timedelta(0):
                raise ArchiveUnavailable(f"no time was left to ask {self.source.title}")
            searches = self._cost_in_searches(parameters)
            # Pay first. Refund if the provider returns an HTTP error, or is never reached.
            refund = self._pay(searches) if self._pay and searches else lambda: None
            request = self._build_request(path, parameters)
            try:
                with route.transport.exchange(request, within=timeout) as response:
                    if response.status != HTTPStatus.OK:
                        refund()
                    raise_for_provider_error(response, provider=self.source.title, now=self._now())
                    return self._parse_response(response.body, parse)
            except ArchiveUnreached, ProxyFailed:
                refund()
                raise
            except ArchiveUnavailable:
                if self._has_given_up():
                    raise NotYet("its worker stopped before the response came") from None
                raise

        return get

    def _cost_in_searches(self, parameters: Parameters) -> int:
        """Return how many searches a request is billed as. Reading the account is free."""
        # Both providers take an `engine` parameter in every search, and in no other request.
        if "engine" not in parameters:
            return 0
        return self.source.profile_cost if "get_advertiser" in parameters else 1

    def _parse_response[T](self, body: bytes, parse: Callable[[bytes], T]) -> T:
        if body.count(b",") > _MAX_JSON_VALUES:
            raise ArchiveUnreadable(f"{self.source.title}'s response is too long", field="body")
        try:
            return parse(body)
        except ArchiveUnavailable as failure:
            self._wasted_searches += 1
            if self._wasted_searches >= _MAX_WASTED_SEARCHES:
                self._raise_with_cooldown(str(failure), failure)
            raise

    def _build_request(self, path: str, parameters: Parameters) -> ArchiveRequest:
        key_parameters, headers = self._credentials()
        query = urlencode({**parameters, **key_parameters})
        url = f"{self._address}{path}?{query}" if query else self._address + path
        return ArchiveRequest(
            url, headers=headers, secret=self._key, is_abandoned=self._has_given_up
        )

    def _has_given_up(self) -> bool:
        return time.monotonic() >= self._give_up_at
