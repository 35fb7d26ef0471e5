"""What the clients of all providers share: the key, the deadline, and when "no ads" is believed.

For a domain that had ads, an empty result is repeated and the control query sent, both past
SerpApi's cache. For another domain only the control query follows, unless this worker has seen ads
within an hour. An unknown response is an error, never "no ads".

A provider's rows become Google's rows, so that one reader applies all limits. Providers repeat the
key, so the transport removes it from every response before anything reads it. Redirects and links
in responses are not followed.

A search with its repeat and control query gets the stall limit less a lease. A stopping worker
gives a slow search up after 30 seconds and loses at most that one, since deployments allow it only
60 seconds to stop.
"""

import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import timedelta
from http import HTTPStatus
from math import inf
from typing import Any, NoReturn, TypeVar
from urllib.parse import urlencode

from ppcfetch.archive.ad import Advertiser, ArchivePage, Query, TotalRange
from ppcfetch.archive.client import ArchiveClient, Route
from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.only_country import country_phrase
from ppcfetch.archive.sources.failures import refuse
from ppcfetch.archive.sources.source import DEADLINE, Account, Feature, Source
from ppcfetch.archive.suggestions import Suggestions
from ppcfetch.archive.transport import Request
from ppcfetch.archive.wire.page import MAX_ROWS, says_nothing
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

_CONTROL_MEMORY = timedelta(hours=1)
"""Longer than for Google: each control query is billed, and a provider blocks nobody silently."""
_FIRST_REST = timedelta(minutes=1)
_LONGEST_REST = timedelta(hours=6)
"""While the control query fails. Useless responses are billed too, so the rests grow quickly."""
_MAX_WASTED = 5
"""Billed responses without a result, since the last one with ads. Then the same rests begin."""
_MAX_VALUES = 100 * MAX_ROWS
"""Of a response, counted by commas. Decoding millions of empty rows would take gigabytes."""

_T = TypeVar("_T")
Parameters = Mapping[str, str | int]
Get = Callable[[str, Parameters, Callable[[bytes], _T]], _T]
"""Requests a path with parameters, and returns what its last argument reads in the body."""
Pay = Callable[[int], Callable[[], None]]
"""Counts the searches of a request or raises, and returns what takes them back."""


class ProviderClient(ArchiveClient, ABC):
    """Reads the archive through a provider, and sends the key to the source's address only.

    Every billed request is paid for first, and each beyond the first of a call is reported to
    `on_extra`. All methods may raise ProviderRefused and the errors of `pay`, and none raises
    ArchiveBlocked unless a proxy of ours fails.
    """

    def __init__(
        self,
        source: Source,
        key: str,
        *,
        stop_within: timedelta = DEADLINE,
        pay: Pay | None = None,
        **options: Any,
    ) -> None:
        """Take the options of `ArchiveClient`; within its `deadline`, a request has the source's.

        `stop_within` is how long requests may still take after `hurry`.
        """
        defaults: dict[str, Any] = {"deadline": source.deadline, "control_memory": _CONTROL_MEMORY}
        super().__init__(source.address, **(defaults | options))
        self.source = source
        self._key = key
        self._pay = pay
        self._stop_within = stop_within
        self._give_up_at = inf
        self._rest, self._wasted = _FIRST_REST, 0

    def account(self, *, via: str | None = None) -> Account:
        """Return what is left of the plan. This request is free, also when nothing is left.

        Raises: KeyRefused, ArchiveUnavailable, ArchiveChanged.
        """
        egress = self._egresses[via or next(iter(self._egresses))]
        return self._account(self._getter(egress, time.monotonic() + DEADLINE.total_seconds()))

    def details(self, advertiser_id: str, creative_id: str, *, via: str | None = None) -> AdDetails:  # noqa: ARG002 - for providers that have them
        """Raise NotOffered, unless the provider overrides this."""
        raise NotOffered(self.source.lacking(Feature.DETAILS))

    def advertiser(self, advertiser_id: str, *, via: str | None = None) -> Advertiser | None:  # noqa: ARG002 - as above
        """Return the bare ID without a request, unless the provider overrides this.

        None would claim that the archive does not know it.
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
        """Give up requests that would keep a stopping worker beyond its time, with NotYet."""
        self._give_up_at = time.monotonic() + self._stop_within.total_seconds()

    @abstractmethod
    def _account(self, get: Get[Account]) -> Account:
        """Request the account."""

    @abstractmethod
    def _search(
        self, get: Get[ArchivePage], query: Query, cursor: str | None, *, any_domain: bool
    ) -> ArchivePage:
        """Request a page; unless `any_domain`, leave out ads that the query did not ask for."""

    @abstractmethod
    def _credentials(self) -> tuple[Parameters, Mapping[str, str]]:
        """Return the parameters and the headers that carry the key."""

    def _believable_page(
        self, egress: Route, query: Query, cursor: str | None, by: float
    ) -> ArchivePage:
        """Return a page. Where ads were expected, none must be the answer twice, past the cache."""
        found = self._page(egress, query, cursor, by)
        if cursor is not None and query.is_retried:
            query = replace(query, expects_ads=False)
        elif says_nothing(found) and (query.expects_ads or cursor is not None):
            self._on_extra(egress.name)
            found = self._page(egress, replace(query, bypasses_cache=True), cursor, by)
        if not says_nothing(found):
            return found
        self._confirm_no_ads(egress, by, afresh=query.expects_ads)
        return found if cursor is not None else replace(found, total=TotalRange(0, 0))

    def _page(
        self,
        egress: Route,
        query: Query,
        cursor: str | None,
        by: float,
        *,
        any_domain: bool = False,
    ) -> ArchivePage:
        if (country := self.only_country) and not self.source.can_search(country):
            raise NotOffered(f"{self.source.title} cannot search in {country_phrase(country)}")
        if any_domain:  # the control query, which a stored response would not answer
            query = replace(query, bypasses_cache=True)
        found = self._search(self._getter(egress, by), query, cursor, any_domain=any_domain)
        if found.ads and self.only_country in {None, query.region}:
            egress.control.remember()
            self._rest, self._wasted = _FIRST_REST, 0
        return found

    def _confirm_no_ads(self, egress: Route, by: float, *, afresh: bool) -> None:
        try:
            super()._confirm_no_ads(egress, by, afresh=afresh)
        except ArchiveBlocked as nothing:
            if type(nothing) is not ArchiveBlocked:
                raise
            self._leave_alone(f"{self.source.title} finds no ads for any domain", nothing)
        except ArchiveUnavailable as failure:
            if not isinstance(failure.__cause__, ArchiveChanged):
                raise
            self._leave_alone(str(failure), failure.__cause__)

    def _leave_alone(self, why: str, cause: Exception) -> NoReturn:
        rest, self._rest = self._rest, min(self._rest * 2, _LONGEST_REST)
        raise ArchiveUnavailable(why, retry_after=rest) from cause

    def _getter(self, egress: Route, by: float) -> Get[Any]:
        """Return what sends the requests of one call, which ends at `by` on the monotonic clock."""

        def get(path: str, parameters: Parameters, read: Callable[[bytes], _T]) -> _T:
            left = min(timedelta(seconds=by - time.monotonic()), self.source.deadline)
            if left <= timedelta(0):
                raise ArchiveUnavailable(f"no time was left to ask {self.source.title}")
            searches = self._searches(parameters)
            refund = self._pay(searches) if self._pay and searches else lambda: None
            try:
                with egress.transport.exchange(self._request(path, parameters), within=left) as got:
                    if got.status != HTTPStatus.OK:
                        refund()
                    refuse(got, provider=self.source.title, now=self._now())
                    return self._read_billed(got.body, read)
            except (ArchiveUnreached, ProxyFailed):
                refund()
                raise
            except ArchiveUnavailable:
                if self._has_given_up():
                    raise NotYet("its worker stopped before the response came") from None
                raise

        return get

    def _searches(self, parameters: Parameters) -> int:
        """Return how many searches a request is billed as. Reading the account is free."""
        if "engine" not in parameters:
            return 0
        return self.source.profile_cost if "get_advertiser" in parameters else 1

    def _read_billed(self, body: bytes, read: Callable[[bytes], _T]) -> _T:
        if body.count(b",") > _MAX_VALUES:
            raise ArchiveUnreadable(f"{self.source.title}'s response is too long", field="body")
        try:
            return read(body)
        except ArchiveUnavailable as failure:
            self._wasted += 1
            if self._wasted >= _MAX_WASTED:
                self._leave_alone(str(failure), failure)
            raise

    def _request(self, path: str, parameters: Parameters) -> Request:
        in_query, headers = self._credentials()
        query = urlencode({**parameters, **in_query})
        return Request(
            f"{self._address}{path}{'?' if query else ''}{query}",
            headers=headers,
            secret=self._key,
            is_abandoned=self._has_given_up,
        )

    def _has_given_up(self) -> bool:
        return time.monotonic() >= self._give_up_at
