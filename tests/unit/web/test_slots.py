"""Who runs, who waits and who is refused when costly requests arrive at once."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import timedelta
from threading import Event

import pytest
from werkzeug.exceptions import TooManyRequests

from tests.support.waiting import wait_until
from web.http.slots import Slots


class Crowd:
    """Requests that each keep their slot until the test ends them."""

    def __init__(self, threads):
        self.slots = Slots(places=5, max_wait=timedelta(minutes=1))
        self.threads = threads
        self.started, self.ends = [], {}

    def arrive(self, *names):
        """Send requests such as "a1", the first of requester "a". Return the refused ones."""
        return [name for name in names if not self._is_admitted(name)]

    def _is_admitted(self, name):
        self.ends[name] = Event()
        before = self.slots.taken_places
        request = self.threads.submit(self._run, name)
        wait_until(lambda: request.done() or self.slots.taken_places > before, describe=name)
        if request.done():
            assert request.exception().retry_after == 10
        return not request.done()

    def _run(self, name):
        with self.slots.hold(name[0]):
            self.started.append(name)
            self.ends[name].wait(60)

    def expect_started(self, *names):
        wait_until(lambda: len(self.started) >= len(names), describe=f"{names} have started")
        assert sorted(self.started) == sorted(names)


@pytest.fixture
def crowd():
    with ThreadPoolExecutor(8) as threads:
        crowd = Crowd(threads)
        yield crowd
        for end in crowd.ends.values():
            end.set()


def test_a_flood_leaves_a_slot_and_places_to_others(crowd):
    refused = crowd.arrive("a1", "a2", "a3", "a4", "b1", "b2", "c1", "d1")

    assert refused == ["a4", "b2", "d1"]
    crowd.expect_started("a1", "b1")


def test_a_free_slot_goes_to_the_first_in_line_whose_requester_has_none(crowd):
    assert crowd.arrive("a1", "a2", "b1", "c1", "d1") == []

    crowd.ends["b1"].set()
    crowd.expect_started("a1", "b1", "c1")
    crowd.ends["a1"].set()
    crowd.expect_started("a1", "b1", "c1", "a2")


def test_a_wait_ends_and_gives_up_its_place():
    slots = Slots(places=3, max_wait=timedelta(milliseconds=1))

    with slots.hold("a"), slots.hold("b"), pytest.raises(TooManyRequests), ExitStack() as held:
        held.enter_context(slots.hold("c"))

    assert slots.taken_places == 0
