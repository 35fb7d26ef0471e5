"""Limit how many costly requests a process serves at once, so that it has threads left for pages.

A script asks thirty times at once for a list of 10,000 domains, which takes seconds each time. A
rate limit would admit all thirty. Here one of them runs, two wait for their turn, and the others
get status 429. Meanwhile, somebody else's long list runs beside the script's.

A request needs a *slot* to run. Whether it runs or waits, it occupies a thread and so needs a
*place*. Each process counts for itself, in memory, because the threads are its own.
`web.http.long_lists` says which requests are costly.
"""

from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import timedelta
from itertools import chain
from threading import Condition
from wsgiref.types import StartResponse, WSGIEnvironment

import structlog
from flask import Flask, current_app, g, request
from werkzeug.exceptions import TooManyRequests
from werkzeug.wsgi import ClosingIterator

from ppcfetch.formatting import _, duration

MAX_RUNNING = 2
"""A process runs Python on one core, so each further costly request only slows down the pages."""
MAX_WAIT = timedelta(seconds=10)
RETRY_AFTER = timedelta(seconds=10)
_HELD_SLOTS = "ppcfetch.held_slots"
"""The key in a request's WSGI environ of the ExitStack that frees its slots."""


@dataclass(eq=False, slots=True)
class _Place:
    requester: object
    is_running: bool = False


class Slots:
    """Lets up to `MAX_RUNNING` requests run, one for each requester, in order of their arrival."""

    def __init__(self, places: int, max_wait: timedelta = MAX_WAIT) -> None:
        self._place_count = places
        self._max_wait = max_wait
        self._places: list[_Place] = []
        self._changed = Condition()

    @property
    def taken_places(self) -> int:
        """The number of requests that are running or waiting."""
        return len(self._places)

    @contextmanager
    def hold(self, requester: object) -> Iterator[None]:
        """Wait for a slot, and hold it inside the block. Raises: TooManyRequests."""
        place = _Place(requester)
        with self._changed:
            # A requester gets a place only while it has fewer than are free. So of five places the
            # first requester gets at most three, and one who has a place never gets the last.
            own_count = sum(other.requester == requester for other in self._places)
            if own_count >= self._place_count - self.taken_places:
                raise _refusal()
            self._places.append(place)
            self._hand_out_slots()
        try:
            with self._changed:
                if not self._changed.wait_for(
                    lambda: place.is_running, self._max_wait.total_seconds()
                ):
                    raise _refusal()
            yield
        finally:
            with self._changed:
                self._places.remove(place)
                self._hand_out_slots()

    def _hand_out_slots(self) -> None:
        running = {place.requester for place in self._places if place.is_running}
        for place in self._places:
            if len(running) < MAX_RUNNING and place.requester not in running:
                place.is_running = True
                running.add(place.requester)
        self._changed.notify_all()


def _refusal() -> TooManyRequests:
    structlog.get_logger().warning("http.busy")
    message = _("The site is busy with long lists or downloads. Please try again in {}.")
    return TooManyRequests(message.format(duration(RETRY_AFTER)), retry_after=RETRY_AFTER.seconds)


def install(app: Flask, threads: int) -> None:
    """Create the slots of a process with this many threads, and free them after each response."""
    # Of the default eight threads, costly requests get five, and downloads two.
    app.extensions["ppcfetch.costly_slots"] = Slots(places=max(1, threads * 5 // 8))
    app.extensions["ppcfetch.download_slots"] = Slots(places=MAX_RUNNING)
    serve = app.wsgi_app

    # Flask's own hooks run before the response is sent, but a slow reader occupies the thread too.
    # The server closes the returned iterator even if the client has disconnected.
    def serve_and_free(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        with ExitStack() as held_slots:
            environ[_HELD_SLOTS] = held_slots
            body = serve(environ, start_response)
            if close_body := getattr(body, "close", None):
                held_slots.callback(close_body)
            # `chain` hides the body's `close`, whose failure would otherwise skip ours.
            return ClosingIterator(chain(body), held_slots.pop_all().close)

    app.wsgi_app = serve_and_free  # type: ignore[method-assign]


def take_costly_slot(requester: object) -> None:
    """Wait for this request's turn, unless it already has a slot. Raises: TooManyRequests."""
    if "has_costly_slot" not in g:
        slots: Slots = current_app.extensions["ppcfetch.costly_slots"]
        request.environ[_HELD_SLOTS].enter_context(slots.hold(requester))
        g.has_costly_slot = True


def take_download_slot() -> None:
    """Take a slot for a streamed download, without waiting. Raises: TooManyRequests.

    Downloads have slots of their own, because one can last for minutes.
    """
    slots: Slots = current_app.extensions["ppcfetch.download_slots"]
    requester = object()  # Each download counts as another requester, so one user can run two.
    request.environ[_HELD_SLOTS].enter_context(slots.hold(requester))
