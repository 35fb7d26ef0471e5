"""The base client for providers: paid services, such as SerpApi, that search Google's ad archive.

A provider bills each search, so this client charges for a request before it sends it, and avoids
requests that `ArchiveClient` would send freely. Suppose that a search for shop.example is empty:

- If the domain had ads before, the client repeats the search. If that is empty too, it sends the
  *control query*, a search for a domain known to have ads. Both bypass SerpApi's cache.
- If no ads were expected, the control query is sent only if none of this worker's searches over
  the same egress has found ads within the last hour.

A response that is not recognised is always an error, never "no ads".

The inherited `page` calls `_fetch_verified_page`, which sends each search with `_fetch_page`. For
an empty result, the inherited `_verify_if_empty` calls `_run_control_query`. Each provider's
subclass supplies the abstract methods, and sends its requests through `_get`, which pays for them.

Providers echo the API key, so the transport strips it from every response before parsing. Redirects
and links in responses are never followed. `via` names the proxy or direct connection to use.
"""

import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import timedelta
from functools import partial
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

        A search, its repeat and its control query share one timeout, the option `timeout`. Workers
        set it to end one lease period before the job would count as stalled.

        `stop_within` is how long requests may continue after `hurry` is called. A worker has only
        60 seconds to shut down, so it abandons a slow search. At most that search is lost.
        """
        options.setdefault("timeout", source.deadline)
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
        self, get: Get[ArchivePage], query: Query, cursor: str | None, *, is_control_query: bool
    ) -> ArchivePage:
        """Request a page. Except in a control query, drop ads that the query did not ask for."""

    @abstractmethod
    def _credentials(self) -> tuple[Parameters, Mapping[str, str]]:
        """Return the parameters and the headers that carry the key."""

    def _fetch_verified_page(
        self, route: Route, query: Query, cursor: str | None, deadline: float
    ) -> ArchivePage:
        """Request a page, repeat the request if ads were expected, and verify an empty result."""
        page = self._fetch_page(route, query, cursor, deadline)

        if cursor is not None and query.is_retried:
            # The caller repeats an empty page itself, so pay for no more than is necessary.
            return self._verify_if_empty(route, page, cursor, deadline, ignore_cache=False)

        # An empty page is worth a second search if the domain had ads before, if no later check
        # would doubt the result, or if the previous page has promised more ads with a cursor.
        deserves_repeat = query.expects_ads or query.repeats_if_empty or bool(cursor)
        if deserves_repeat and is_empty_response(page):
            self._report_extra_request(route.name)
            page = self._fetch_page(route, replace(query, bypasses_cache=True), cursor, deadline)
        return self._verify_if_empty(route, page, cursor, deadline, ignore_cache=query.expects_ads)

    def _fetch_page(
        self,
        route: Route,
        query: Query,
        cursor: str | None,
        deadline: float,
        *,
        is_control_query: bool = False,
    ) -> ArchivePage:
        country = self.only_country
        if country and not self.source.can_search(country):
            raise NotOffered(f"{self.source.title} cannot search in {country_phrase(country)}")
        if is_control_query:
            # A cached response would not prove that the provider works now.
            query = replace(query, bypasses_cache=True)

        get = self._getter(route, deadline)
        page = self._search(get, query, cursor, is_control_query=is_control_query)

        # Finding ads proves that the provider works, so it counts as a successful control query.
        # If we read only one country, the ads must have been found there.
        if page.ads and (country is None or query.region == country):
            route.control.remember()
            self._next_cooldown = _FIRST_COOLDOWN
            self._wasted_searches = 0
        return page

    def _run_control_query(self, route: Route, deadline: float, *, ignore_cache: bool) -> None:
        """Run the control query, treating an empty or unparsable result as a provider outage."""
        try:
            super()._run_control_query(route, deadline, ignore_cache=ignore_cache)
        except ArchiveBlocked as error:
            # Plain ArchiveBlocked means "no ads". Subclasses, such as ProxyFailed, pass unchanged.
            if type(error) is ArchiveBlocked:
                self._raise_with_cooldown(f"{self.source.title} finds no ads for any domain", error)
            raise
        except ArchiveUnavailable as failure:
            # The base class wraps the error of an unparsable response in ArchiveUnavailable.
            parse_error = failure.__cause__
            if isinstance(parse_error, ArchiveChanged):
                self._raise_with_cooldown(str(failure), parse_error)
            raise

    def _raise_with_cooldown(self, reason: str, cause: Exception) -> NoReturn:
        """Raise ArchiveUnavailable with a retry delay, and double the delay for the next time."""
        cooldown = self._next_cooldown
        self._next_cooldown = min(cooldown * 2, _MAX_COOLDOWN)
        raise ArchiveUnavailable(reason, retry_after=cooldown) from cause

    def _getter(self, route: Route, deadline: float) -> Get[Any]:
        """Return the function through which a subclass sends the requests of one call."""
        return partial(self._get, route=route, deadline=deadline)

    def _get[T](
        self,
        path: str,
        parameters: Parameters,
        parse: Callable[[bytes], T],
        *,
        route: Route,
        deadline: float,
    ) -> T:
        """Pay for a request, send it and parse the response. `deadline` is a monotonic time.

        The payment is refunded if the provider returns an HTTP error, or is never reached.
        """
        timeout = min(timedelta(seconds=deadline - time.monotonic()), self.source.deadline)
        if timeout <= timedelta(0):
            raise ArchiveUnavailable(f"no time was left to ask {self.source.title}")

        searches = self._cost_in_searches(parameters)
        refund: Callable[[], None] = _refund_nothing
        if self._pay and searches:
            refund = self._pay(searches)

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

    def _cost_in_searches(self, parameters: Parameters) -> int:
        """Return how many searches a request is billed as. Reading the account is free."""
        # Both providers take an `engine` parameter in every search, and in no other request.
        if "engine" not in parameters:
            return 0
        if "get_advertiser" in parameters:
            return self.source.profile_cost
        return 1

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
        url = self._address + path
        if query:
            url += f"?{query}"
        return ArchiveRequest(
            url, headers=headers, secret=self._key, is_abandoned=self._has_given_up
        )

    def _has_given_up(self) -> bool:
        return time.monotonic() >= self._give_up_at


def _refund_nothing() -> None:
    """Stand in for the refund of a request that was not charged."""
