"""The HTTP client for Google's ad archive, and the base class of the paid providers' clients.

A user looks up shop.example, and the archive answers `{}`. That may mean "no ads", but it is also
what the archive sends to a client that it has silently blocked. So before the client believes an
empty response, it sends a *control query*: a search for a domain that is known to have ads. If that
is empty too, the client raises ArchiveBlocked.

A successful control query is cached for a short time. Where an empty response would be surprising,
the methods here pass `ignore_cache`, which sends the control query anyway.

`{}` is parsed as a page without ads, or as None for other requests. A body with no content at all
raises `EmptyBody` instead. That may be a glitch, so a page or an advertiser is requested once more.

Each request uses an *egress* (a proxy, or the direct connection), which callers name with `via`.
A `deadline` is a time on the monotonic clock.
"""

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Self
from urllib.parse import urlsplit

from ppcfetch.archive.ad import Advertiser, ArchivePage, Query, TotalRange
from ppcfetch.archive.control_query import ControlHistory, ControlQuery
from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.egress import DIRECT, Proxy
from ppcfetch.archive.only_country import placement_restriction
from ppcfetch.archive.suggestions import Suggestions
from ppcfetch.archive.transport import ArchiveRequest, Transport
from ppcfetch.archive.wire.details import details_request
from ppcfetch.archive.wire.names import advertiser_request, suggestions_request
from ppcfetch.archive.wire.page import PATH, is_empty_response, read_page, request_body
from ppcfetch.archive.wire.refusal import raise_for_archive_error
from ppcfetch.archive.wire.request import WireRequest
from ppcfetch.archive.wire.response import EmptyBody
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveUnavailable,
    ConfigurationError,
    ControlHasNoAds,
    NotOffered,
    PreviewGone,
)
from ppcfetch.formatting import _
from ppcfetch.infrastructure.clock import Clock

DEFAULT_CONTROL_DOMAIN = DomainName("google.com")


@dataclass(frozen=True, slots=True)
class Route:
    """An egress's connections and control query. Each egress can be blocked separately."""

    name: str
    transport: Transport
    control: ControlQuery


class ArchiveClient:
    """A thread-safe client that sends all its requests to one base URL.

    It never retries a request, except after an empty response.
    """

    def __init__(  # noqa: PLR0913 - all but one are optional
        self,
        address: str,
        *,
        proxies: Sequence[Proxy] = (),
        connect: Callable[[Proxy | None], Transport] = Transport,
        timeout: timedelta = timedelta(seconds=30),
        control: DomainName = DEFAULT_CONTROL_DOMAIN,
        control_ttl: timedelta = timedelta(minutes=1),
        now: Callable[[], datetime] = lambda: datetime.now(UTC),
        on_extra: Callable[[str], None] = lambda _via: None,
        is_on_trial: Callable[[str], bool] = lambda _via: False,
        clock: Clock | None = None,
        format_change_delay: timedelta | None = None,
        only_country: str | None = None,
        control_history: ControlHistory | None = None,
    ) -> None:
        """Set up an egress for each proxy, or a direct egress if there are no proxies.

        Args:
            timeout: the time limit for each method call, including any control query.
            control: the domain that the control query searches for.
            control_ttl: how long a successful control query stays valid.
            on_extra: called with the egress name for each request after a call's first, such as a
                control query. The caller's rate limiter has counted only the first request.
            is_on_trial: returns whether an egress may still be blocked. If so, the control query is
                sent first, so that even a silent block costs only one request.
            format_change_delay: if set, an unparsable page triggers the control query. If that is
                unparsable too, the format has changed for all domains, and ArchiveUnavailable is
                raised with this retry delay.
            only_country: the ISO code of a country to which every search for ads is restricted.
            control_history: a shared record of whether the control domain has had ads in a country.
        """
        self.only_country = only_country
        self._address = validate_base_url(address)
        self._routes: dict[str, Route] = {}
        for proxy in proxies or (None,):
            name = proxy.name if proxy else DIRECT
            control_query = ControlQuery(control, control_ttl, clock, control_history)
            self._routes[name] = Route(name, connect(proxy), control_query)
        self._timeout = timeout
        self._now = now
        self._report_extra_request = on_extra
        self._is_on_trial = is_on_trial
        self._format_change_delay = format_change_delay

    def page(self, query: Query, cursor: str | None, *, via: str | None = None) -> ArchivePage:
        """Request one page of ads; the first page if `cursor` is None.

        `via` defaults to the first egress. A response of `{}` is accepted as "no ads" only if the
        control query finds ads over the same egress. An empty body may be a glitch, so it must also
        occur twice.

        Raises: the errors listed in the `Archive` protocol. With `only_country`, also
        ControlHasNoAds, and NotOffered for a query in another country.
        """
        country = self.only_country
        if country:
            reason = placement_restriction(country, query.region or country)
            if reason:
                raise NotOffered(reason)
            query = replace(query, region=country)
        route, deadline = self._start_call(via)
        try:
            return self._fetch_verified_page(route, query, cursor, deadline)
        except ArchiveChanged:
            # Find out whether only this page is unparsable. If the control query is too, the
            # archive's format has changed, and ArchiveUnavailable replaces this error.
            if self._format_change_delay:
                self._rule_out_block(route, deadline, ignore_cache=True)
            raise

    def details(self, advertiser_id: str, creative_id: str, *, via: str | None = None) -> AdDetails:
        """Request an ad's details, such as its countries and audience.

        Raises: PreviewGone if the archive has none; the errors listed in the `Archive` protocol.
        """
        route, deadline = self._start_call(via)
        details = self._send(route, details_request(advertiser_id, creative_id), deadline)
        if details is None:
            self._rule_out_block(route, deadline)
            raise PreviewGone(_("The archive gives no details for this ad."))
        return details

    def advertiser(self, advertiser_id: str, *, via: str | None = None) -> Advertiser | None:
        """Return an advertiser, with or without ads; None if the archive does not know the ID.

        An unknown ID gives `{}` or an empty body, which are verified as in `page`.
        Raises: the errors listed in the `Archive` protocol.
        """
        route, deadline = self._start_call(via)
        request = advertiser_request(advertiser_id)
        try:
            return self._send_verified(route, request, deadline, ignore_cache=True)
        except EmptyBody:
            pass  # It may be a glitch, so ask once more. A block has just been ruled out.

        self._report_extra_request(route.name)
        try:
            return self._send(route, request, deadline)
        except EmptyBody:
            return None  # Two empty bodies mean an unknown ID.

    def suggestions(
        self, text: str, *, via: str | None = None, expects_some: bool = False
    ) -> Suggestions:
        """Return the advertisers and domains whose names contain `text`.

        With `expects_some`, an empty response always triggers a new control query.
        Raises: the errors listed in the `Archive` protocol.
        """
        route, deadline = self._start_call(via)
        request = suggestions_request(text)
        suggestions = self._send_verified(route, request, deadline, ignore_cache=expects_some)
        return suggestions or Suggestions()

    def hurry(self) -> None:
        """Prepare for the worker's shutdown. A no-op, since this client's timeout is short."""

    def close(self) -> None:
        """Close the connections."""
        for route in self._routes.values():
            route.transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exc_info: object) -> None:
        self.close()

    def _start_call(self, via: str | None) -> tuple[Route, float]:
        """Return the route for a call, and the call's deadline on the monotonic clock."""
        route = self._route(via)
        deadline = time.monotonic() + self._timeout.total_seconds()
        if self._is_on_trial(route.name):
            self._rule_out_block(route, deadline, ignore_cache=True)
        return route, deadline

    def _route(self, via: str | None) -> Route:
        first_egress = next(iter(self._routes))
        return self._routes[via or first_egress]

    def _fetch_verified_page(
        self, route: Route, query: Query, cursor: str | None, deadline: float
    ) -> ArchivePage:
        """Request a page, repeat the request if necessary, and verify an empty result."""
        try:
            page = self._fetch_page(route, query, cursor, deadline)
        except EmptyBody:
            page = None  # This may be a glitch, so the request is always repeated.

        if page is None or (query.repeats_if_empty and is_empty_response(page)):
            # Do not repeat a request over an egress that is blocked.
            self._rule_out_block(route, deadline, ignore_cache=query.expects_ads)
            self._report_extra_request(route.name)
            try:
                page = self._fetch_page(route, query, cursor, deadline)
            except EmptyBody:
                page = ArchivePage((), None, None)  # After a repeat, this counts as `{}`.

        return self._verify_if_empty(route, page, cursor, deadline, ignore_cache=query.expects_ads)

    def _verify_if_empty(
        self,
        route: Route,
        page: ArchivePage,
        cursor: str | None,
        deadline: float,
        *,
        ignore_cache: bool,
    ) -> ArchivePage:
        """Return a page that has content at once, and an empty page after the control query."""
        if not is_empty_response(page):
            return page
        self._run_control_query(route, deadline, ignore_cache=ignore_cache)
        if cursor is None:
            # Only an empty first page means that the total is zero.
            return replace(page, total=TotalRange(0, 0))
        return page

    def _send_verified[Parsed](
        self,
        route: Route,
        request: WireRequest[Parsed | None],
        deadline: float,
        *,
        ignore_cache: bool,
    ) -> Parsed | None:
        """Send a request, and rule out a silent block if the response is empty."""
        try:
            result = self._send(route, request, deadline)
        except EmptyBody:
            self._rule_out_block(route, deadline, ignore_cache=ignore_cache)
            raise
        if result is None:
            self._rule_out_block(route, deadline, ignore_cache=ignore_cache)
        return result

    def _rule_out_block(self, route: Route, deadline: float, *, ignore_cache: bool = False) -> None:
        """Raise if the egress is blocked. Control ads in any country prove that it is not."""
        with suppress(ControlHasNoAds):
            self._run_control_query(route, deadline, ignore_cache=ignore_cache)

    def _run_control_query(self, route: Route, deadline: float, *, ignore_cache: bool) -> None:
        """Raise unless the control query finds ads, in `only_country` if that is set."""

        def search(query: Query, until: float) -> ArchivePage:
            self._report_extra_request(route.name)
            return self._fetch_page(route, query, None, until, is_control_query=True)

        if ignore_cache:
            route.control.forget()
        try:
            route.control.confirm(search, deadline=deadline, country=self.only_country)
        except ArchiveChanged as error:
            if self._format_change_delay is None:
                raise
            message = f"the archive's answers have changed for all domains ({error})"
            raise ArchiveUnavailable(message, retry_after=self._format_change_delay) from error

    def _fetch_page(
        self,
        route: Route,
        query: Query,
        cursor: str | None,
        deadline: float,
        *,
        is_control_query: bool = False,
    ) -> ArchivePage:
        """Request a page without verifying it."""
        # Ads of other domains are dropped, but in a control query any ad proves the point.
        must_match = None if is_control_query else query

        def parse(body: bytes) -> ArchivePage:
            return read_page(body, query=must_match, now=self._now())

        return self._send(route, WireRequest(PATH, request_body(query, cursor), parse), deadline)

    def _send[Parsed](self, route: Route, request: WireRequest[Parsed], deadline: float) -> Parsed:
        timeout = timedelta(seconds=deadline - time.monotonic())
        if timeout <= timedelta(0):
            raise ArchiveUnavailable("no time was left to ask the archive")
        http_request = ArchiveRequest(self._address + request.path, request.form)
        with route.transport.exchange(http_request, within=timeout) as response:
            raise_for_archive_error(response, now=self._now())
            return request.read(response.body)


def validate_base_url(address: str) -> str:
    """Validate a base URL and return it without a trailing slash. Raises: ConfigurationError."""
    try:
        parts = urlsplit(address)
        is_valid = parts.scheme in {"http", "https"} and parts.hostname and parts.port != 0
    except ValueError:
        is_valid = False
    if not is_valid or "@" in address:
        # Do not quote the URL: it may contain a password.
        raise ConfigurationError("the archive's address must be http(s)://host without a password")
    return address.rstrip("/")
