"""The archive's client: one request, one answer, within one deadline."""

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from types import TracebackType
from typing import Self
from urllib.parse import urlsplit

from ppcfetch.archive.ad import Advertiser, ArchivePage, Query, TotalRange
from ppcfetch.archive.control_query import Control, ControlHistory
from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.egress import DIRECT, Proxy
from ppcfetch.archive.only_country import why_no_look_up
from ppcfetch.archive.suggestions import Suggestions
from ppcfetch.archive.transport import Request, Transport
from ppcfetch.archive.wire.answer import EmptyBody
from ppcfetch.archive.wire.details import details_of
from ppcfetch.archive.wire.names import advertiser_of, suggestions_for
from ppcfetch.archive.wire.page import PATH, read_page, request_body, says_nothing
from ppcfetch.archive.wire.question import Answer, Question
from ppcfetch.archive.wire.refusal import refuse
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveUnavailable,
    ConfigurationError,
    ControlHasNoAds,
    NotOffered,
    PreviewGone,
)
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.words import _

KNOWN_TO_ADVERTISE = DomainName("google.com")


@dataclass(frozen=True, slots=True)
class Route:
    """An egress with its connections and its own control query: one alone can be blocked."""

    name: str
    transport: Transport
    control: Control


class ArchiveClient:
    """Asks the archive at one address and no other; threads can share it.

    It never repeats a request, except after an empty answer.
    """

    def __init__(  # noqa: PLR0913 - all but one are optional
        self,
        address: str,
        *,
        proxies: Sequence[Proxy] = (),
        connect: Callable[[Proxy | None], Transport] = Transport,
        deadline: timedelta = timedelta(seconds=30),
        control: DomainName = KNOWN_TO_ADVERTISE,
        control_memory: timedelta = timedelta(minutes=1),
        now: Callable[[], datetime] = lambda: datetime.now(UTC),
        on_extra: Callable[[str], None] = lambda _via: None,
        is_on_trial: Callable[[str], bool] = lambda _via: False,
        clock: Clock | None = None,
        rest_after_change: timedelta | None = None,
        only_country: str | None = None,
        control_history: ControlHistory | None = None,
    ) -> None:
        """Prepare an egress for each proxy, or a direct one if there are none.

        Args:
            deadline: bounds each call of a method, control query included.
            control: a domain that certainly has ads at this address.
            on_extra: is told the egress of each request beyond the first of a call.
            is_on_trial: says whether an egress may still be blocked. The control query then comes
                first, so that even a silent block costs one request.
            rest_after_change: if given, the control query follows a page that we do not understand.
                If it fails as well, the domain is not to blame: the archive counts as unavailable
                for this long.
            only_country: the ISO code that every search for ads carries.
            control_history: what other clients know of the control domain in that country.
        """
        self.only_country = only_country
        self._address = checked_address(address)
        self._egresses = {
            proxy.name if proxy else DIRECT: Route(
                proxy.name if proxy else DIRECT,
                connect(proxy),
                Control(control, control_memory, clock, control_history),
            )
            for proxy in proxies or (None,)
        }
        self._deadline = deadline
        self._now = now
        self._on_extra = on_extra
        self._is_on_trial = is_on_trial
        self._rest_after_change = rest_after_change

    def page(self, query: Query, cursor: str | None, *, via: str | None = None) -> ArchivePage:
        """Request one page over an egress, by default the first; cursor None is the first page.

        `{}` can mean "no ads" or a silent block, so it is believed only if the control query finds
        ads over the same egress. An empty body can also be an accident: it must come twice.

        Raises: the errors that the protocol `Archive` lists; with an only country, also
        ControlHasNoAds, and NotOffered for a query in another one.
        """
        if country := self.only_country:
            if reason := why_no_look_up(country, query.region or country):
                raise NotOffered(reason)
            query = replace(query, region=country)
        egress, by = self._begin(via)
        try:
            return self._believable_page(egress, query, cursor, by)
        except ArchiveChanged:
            if self._rest_after_change:
                self._confirm(egress, by, afresh=True)
            raise

    def _believable_page(
        self, egress: Route, query: Query, cursor: str | None, by: float
    ) -> ArchivePage:
        try:
            found = self._page(egress, query, cursor, by)
        except EmptyBody:
            self._confirm(egress, by, afresh=query.expects_ads)
            self._on_extra(egress.name)
            try:
                found = self._page(egress, query, cursor, by)
            except EmptyBody:
                found = ArchivePage((), None, None)
        if not says_nothing(found):
            return found
        self._confirm_no_ads(egress, by, afresh=query.expects_ads)
        return found if cursor is not None else replace(found, total=TotalRange(0, 0))

    def details(self, advertiser_id: str, creative_id: str, *, via: str | None = None) -> AdDetails:
        """Return what the archive's own page of an ad says.

        Raises: PreviewGone if it has none; the errors that the protocol `Archive` lists.
        """
        egress, by = self._begin(via)
        found = self._ask(egress, details_of(advertiser_id, creative_id), by)
        if found is None:
            self._confirm(egress, by)
            raise PreviewGone(_("The archive gives no details for this ad."))
        return found

    def advertiser(self, advertiser_id: str, *, via: str | None = None) -> Advertiser | None:
        """Return an advertiser, with or without ads; None if the archive does not know the ID.

        It says so with `{}` or with an empty body, and `page` describes when each is believed.
        Raises: the errors that the protocol `Archive` lists.
        """
        egress, by = self._begin(via)
        question = advertiser_of(advertiser_id)
        try:
            return self._look_up(egress, question, by, afresh=True)
        except EmptyBody:
            self._on_extra(egress.name)
        try:
            return self._ask(egress, question, by)
        except EmptyBody:
            return None

    def suggestions(
        self, text: str, *, via: str | None = None, expects_some: bool = False
    ) -> Suggestions:
        """Return the advertisers and domains whose names contain a text.

        With `expects_some`, an empty answer is checked however recent the last control query was.
        Raises: the errors that the protocol `Archive` lists.
        """
        egress, by = self._begin(via)
        found = self._look_up(egress, suggestions_for(text), by, afresh=expects_some)
        return found or Suggestions()

    def _look_up(
        self, egress: Route, question: Question[Answer | None], by: float, *, afresh: bool
    ) -> Answer | None:
        """Return an answer; an empty one only if the control query rules out a silent block."""
        try:
            found = self._ask(egress, question, by)
        except EmptyBody:
            self._confirm(egress, by, afresh=afresh)
            raise
        if found is None:
            self._confirm(egress, by, afresh=afresh)
        return found

    def hurry(self) -> None:
        """Note that the worker is stopping. This client's deadline is short enough as it is."""

    def close(self) -> None:
        """Close the connections."""
        for egress in self._egresses.values():
            egress.transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def _begin(self, via: str | None) -> tuple[Route, float]:
        """Return an egress, and the time of the monotonic clock at which the call must end."""
        egress = self._egresses[via or next(iter(self._egresses))]
        by = time.monotonic() + self._deadline.total_seconds()
        if self._is_on_trial(egress.name):
            self._confirm(egress, by, afresh=True)
        return egress, by

    def _confirm(self, egress: Route, by: float, *, afresh: bool = False) -> None:
        """Rule out a silent block, for which the control domain's ads in any country will do."""
        with suppress(ControlHasNoAds):
            self._confirm_no_ads(egress, by, afresh=afresh)

    def _confirm_no_ads(self, egress: Route, by: float, *, afresh: bool) -> None:
        def search(query: Query, until: float) -> ArchivePage:
            self._on_extra(egress.name)
            # Ads for any domain show that the archive answers, so none is left out.
            return self._page(egress, query, None, until, any_domain=True)

        if afresh:
            egress.control.forget()
        try:
            egress.control.confirm(search, by=by, country=self.only_country)
        except ArchiveChanged as change:
            if self._rest_after_change is None:
                raise
            message = f"the archive's answers have changed for all domains ({change})"
            raise ArchiveUnavailable(message, retry_after=self._rest_after_change) from change

    def _page(
        self,
        egress: Route,
        query: Query,
        cursor: str | None,
        by: float,
        *,
        any_domain: bool = False,
    ) -> ArchivePage:
        searched = None if any_domain else query

        def read(body: bytes) -> ArchivePage:
            return read_page(body, query=searched, now=self._now())

        return self._ask(egress, Question(PATH, request_body(query, cursor), read), by)

    def _ask(self, egress: Route, question: Question[Answer], by: float) -> Answer:
        left = timedelta(seconds=by - time.monotonic())
        if left <= timedelta(0):
            raise ArchiveUnavailable("no time was left to ask the archive")
        request = Request(self._address + question.path, question.form)
        with egress.transport.exchange(request, within=left) as reply:
            refuse(reply, now=self._now())
            return question.read(reply.body)


def checked_address(address: str) -> str:
    """Return the address without a slash at its end. Raises: ConfigurationError."""
    try:
        parts = urlsplit(address)
        is_valid = parts.scheme in {"http", "https"} and parts.hostname and parts.port != 0
    except ValueError:
        is_valid = False
    if not is_valid or "@" in address:
        # Without the address itself: it may contain a password.
        raise ConfigurationError("the archive's address must be http(s)://host without a password")
    return address.rstrip("/")
