"""Let the days of some shops pass, for an agency that watches them in one list.

The database's clock is set to each day that has a listing, and the worker does what is due. On
other days the worker is off. A shop without a listing on such a day keeps its previous one. The
weekly e-mail goes out on Mondays, or as soon as the worker is back, and on the last day.
"""

from collections import Counter
from contextlib import contextmanager
from datetime import UTC, datetime, time
from types import SimpleNamespace
from unittest.mock import patch

from ppcfetch.accounts.passwords import Passwords
from tests.bench.market.agency import MONDAY, open_agency
from tests.bench.market.pictures import NumberedPictures
from tests.support.archives.emulated import InProcess
from tests.support.site import PASSWORD

IDLE_CLIENT = "client.example"
"""A client without ads. In a list without any client, a report takes the first rival for it."""
_CHECK_HOUR, _MAIL_HOUR = 21, 22
"""In UTC. A listing's ads have been shown by then, and the archive has the same date."""


class _DrawnPictures(NumberedPictures):
    """A listing has no screenshots to be read, so its pictures can be real ones."""

    answer = InProcess.answer

    def read(self, _picture):
        return None


class Player:
    def __init__(self, agency):
        self.agency, self.site, self.person = agency, agency.site, agency.person
        self.list_path = None
        self.searches = Counter()
        """The searches that the archive has answered, by domain."""
        self._followed = set()
        for limiter in self.site.app.extensions["limiter"]:
            limiter.enabled = False  # they count real minutes

    def play(self, shops, *, client=IDLE_CLIENT, every=1):
        """Yield each day with its e-mails. Checks are `every` days apart, but for the last."""
        days, previous = sorted({day for shop in shops for day in shop.listings}), None
        latest = {}
        for day in days:
            latest |= {shop.domain: shop.listings[day] for shop in shops if day in shop.listings}
            is_mail_day = day.weekday() == 0 and every < 7
            if previous is None or (day - previous).days >= every or is_mail_day or day == days[-1]:
                yield day, self.play_day(day, latest.values(), client, is_last=day == days[-1])
                previous = day

    def play_day(self, day, listings, client=IDLE_CLIENT, *, is_last=False, hour=_CHECK_HOUR):
        """Serve the listings on a day, follow their domains, and return the day's e-mails."""
        agency, emulator = self.agency, self.agency.emulator
        mailed = len(agency.box.mails)
        for listing in listings:
            emulator.calls.archive.show_listing(listing)
        agency.set_clock((day - MONDAY).days, hour)
        if new := {one.domain for one in listings} - self._followed:
            self._follow(new, client)
        if day.weekday() == 0 or is_last:
            mail_at = datetime.combine(day, time(_MAIL_HOUR), UTC)
            self.site.run("UPDATE subscriptions SET next_at = :at", at=mail_at)
            agency.work()
            agency.set_clock((day - MONDAY).days, _MAIL_HOUR)
        # An e-mail waits for the checks that are due, such as repeats, and so for a second sweep.
        agency.work()
        agency.work()
        self.searches.update(one["domain"] for one in emulator.calls.requests()["searches"])
        emulator.calls.clear()
        emulator.requests.clear()
        return agency.box.mails[mailed:]

    def allow_signing_in(self):
        """Give the person a password, and return their address with it."""
        self.site.run("UPDATE users SET password_hash = :hash", hash=Passwords().hash(PASSWORD))
        return self.person.email, PASSWORD

    def _follow(self, domains, client):
        rivals = "\n".join(sorted(domains - {client}))
        fields = {"domains": client if client in {*domains, IDLE_CLIENT} else "", "rivals": rivals}
        if self.list_path:
            response = self.person.post(f"{self.list_path}/add", **fields)
        else:
            response = self.person.post("/lists", name="Replay", watch=1, **fields)
            self.list_path = response.location
            self.person.post("/messages", time=1, hour=_MAIL_HOUR)
        assert response.status_code == 303, response.text
        self._followed |= domains


@contextmanager
def open_player(empty_database_url, redis_url):
    """Yield a player. Meanwhile pages take today's date from the database's clock too."""
    with open_agency(empty_database_url, redis_url, _DrawnPictures()) as agency:
        clock = SimpleNamespace(
            now=lambda _zone: agency.site.run("SELECT now()")[0][0], combine=datetime.combine
        )
        with patch("ppcfetch.days.datetime", clock):
            yield Player(agency)
