"""An analyst who loads last week's rows every Monday is told each change exactly once."""

import os
import subprocess
import sys
from collections import Counter
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta
from random import Random
from threading import Thread
from zoneinfo import ZoneInfo

import pytest
from werkzeug.serving import make_server

from fixtures.emulator.listings import DomainListing, ListedAd
from tests.e2e.test_api import program_under
from tests.support.replay.output import page_text
from tests.support.replay.player import open_player
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

FIRST_MONDAY = date(2025, 6, 2)
REPLACED = "22 replaced on 6 June"
LONG_AGO, FOR_EVER = -200, 1_000


def day_of(number):
    return FIRST_MONDAY + timedelta(number)


@dataclass
class Shop:
    """A shop whose ads are planned ahead. Days are numbered from the first Monday."""

    name: str
    planned: list = field(default_factory=list)

    @property
    def domain(self):
        return f"{self.name.lower()}.example"

    def runs(self, ads, headline, first=LONG_AGO, last=FOR_EVER, *, listed_from=LONG_AGO):
        self.planned += [(headline, first, last, max(first, listed_from))] * ads

    def listing(self, today, withheld=0):
        ads = tuple(
            ListedAd(
                number=number,
                advertiser=f"{self.name} Ltd",
                first_day=day_of(first),
                last_day=day_of(min(last, today)),
                headline=headline,
            )
            for number, (headline, first, last, listed_from) in enumerate(self.planned)
            if listed_from <= today
        )
        return DomainListing(domain=self.domain, ads=ads, withheld=withheld)


@pytest.fixture
def player(empty_database_url, redis_url):
    with open_player(empty_database_url, redis_url) as player:
        yield player


def plan_market(random):
    """Return three shops, and for each of their changes the words that only its sentence has."""
    oak, elm, fir = shops = Shop("Oak"), Shop("Elm"), Shop("Fir")
    oak.runs(4, "Made to Last")
    changes = []
    for place, product in enumerate(("Tents", "Stoves", "Kettles", "Lamps", "Boots", "Maps")):
        day, price = random.randint(2, 20), 100 + 30 * place
        listed_from = day + random.choice((0, 0, 3, 8))
        if place % 3 == 0:
            oak.runs(2, f"{product}: {20 + place}% Off", day, listed_from=listed_from)
        elif place % 3 == 1:
            oak.runs(2, f"{product} From £{price}", last=day - 1)
            oak.runs(2, f"{product} From £{price // 2}", day, listed_from=min(listed_from, day + 3))
        else:
            oak.runs(2, f"{product} From £{price}", last=day)
        changes.append(product)
    launch = random.randint(2, 18)
    elm.runs(5, "Made to Last")
    elm.runs(12, "Made to Last", launch, listed_from=launch + random.choice((0, 6)))
    fir.runs(6, "Made to Last", last=random.randint(2, 14))
    return shops, [*changes, "Elm launched", "Fir appears to have stopped"]


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(sample(1, soak=10)))
@pytest.mark.parametrize("zone_name", ["Australia/Sydney", "Pacific/Honolulu"])
def test_each_change_that_became_news_is_in_exactly_one_week(player, zone_name, seed):
    random, zone = Random(seed), ZoneInfo(zone_name)
    shops, changes = plan_market(random)
    player.site.run("UPDATE users SET time_zone = :zone", zone=zone_name)
    weeks = []

    for today in range(37):
        is_near_monday = today % 7 in {6, 0, 1}
        if not is_near_monday and random.random() < 0.8:
            continue  # The site is switched off.
        # Now and then, a listing breaks off.
        listings = [
            shop.listing(today, 3 * (today > 0 and random.random() < 0.1)) for shop in shops
        ]
        # At 08:00 UTC it is still yesterday in Honolulu, and at 21:00 already tomorrow in Sydney.
        hour = 8 if today % 7 == 0 and today else 21
        player.play_day(day_of(today), listings, hour=hour)
        now = datetime.combine(day_of(today), time(hour), UTC)
        monday = 7 * (len(weeks) + 1)
        if now.astimezone(zone).date() >= day_of(monday):
            rows = player.person.get(f"/api/v1{player.list_path}?period=last-week").json["rows"]
            assert {(row["from"], row["to"]) for row in rows} == {
                (str(day_of(monday - 7)), str(day_of(monday - 1)))
            }
            weeks.append(" ".join(sentence for row in rows for sentence in row["changes"] or ()))

    events = player.person.get("/api/v1/news?after=0").json["events"]
    last_week_ends = datetime.combine(day_of(35), time.min, zone)
    news = ""
    for event in events:
        if datetime.fromisoformat(event["known_at"]) < last_week_ends:
            news += event["sentence"]
    told = Counter(change for week in weeks for change in changes if change in week)
    assert told == {change: 1 for change in changes if change in news}, weeks
    assert len(told) >= len(changes) - 2, "most changes have become news"


@contextmanager
def serving(app):
    server = make_server("127.0.0.1", 0, app)
    thread = Thread(target=server.serve_forever)
    thread.start()
    try:
        yield f"http://localhost:{server.port}"
    finally:
        server.shutdown()
        thread.join()
        server.server_close()


def run_weekly_program(player):
    """Return the lines that the manual's program prints, each split into its cells."""
    key = player.site.services.keys.create(player.person.id, "weekly", may_request=False)
    with serving(player.site.app) as address:
        settings = {"SITE": address, "KEY": key, "LIST": player.list_path.rpartition("/")[2]}
        printed = subprocess.check_output(
            [sys.executable, "-c", program_under("Print a weekly table of rivals")],
            env=os.environ | settings | {"NO_PROXY": "localhost", "PYTHONUTF8": "1"},
            encoding="utf-8",
        )
    return [line.split("\t") for line in printed.splitlines()]


@pytest.mark.soak
def test_the_manuals_program_prints_the_table_of_two_mondays(player):
    oak, elm = Shop("Oak"), Shop("Elm")
    oak.runs(3, "Tents From £80", last=2)
    oak.runs(3, "Tents From £60", 3)
    oak.runs(2, "Sale: 20% Off", 4, listed_from=9)
    elm.runs(22, "Made to Last", last=4)
    elm.runs(22, "Made to Last", 5)
    tables = []

    for today in (0, 4, 7, 9, 13, 14):
        player.play_day(day_of(today), [oak.listing(today), elm.listing(today)])
        if today in {7, 14}:
            tables.append(run_weekly_program(player))

    (_header, first_elm, first_oak), (_header, second_elm, second_oak) = tables
    assert first_elm == [elm.domain, "2025-06-08", "2025-06-09", f"22 → 44, {REPLACED}", "", ""]
    assert second_elm == [elm.domain, "2025-06-15", "2025-06-16", f"44 → 22, {REPLACED}", "", ""]
    assert first_oak[3:] == [
        "3 → 3",
        "Tents From £60",
        "Oak cut a price from £80 to £60 (−25%): “Tents From £60” (5 June).",
    ]
    assert second_oak[3:] == [
        "5 → 5",
        "Tents From £60; Sale: 20% Off",
        "Oak began to advertise: “Sale: 20% Off” (6 June).",
    ]
    for path in (player.list_path, f"{player.list_path}/report"):
        page = page_text(player.person.get(f"{path}?from={day_of(7)}&to={day_of(13)}"))
        assert "20% Off" in page
        assert "This happened before the period, but was found only on 11 Jun 2025." in page


def test_the_manuals_program_says_unknown_of_a_week_that_nobody_has_read(player):
    oak, elm = Shop("Oak"), Shop("Elm")
    oak.runs(3, "Tents From £80")
    elm.runs(22, "Made to Last")
    player.play_day(day_of(0), [oak.listing(0), elm.listing(0)])
    player.play_day(day_of(14), [oak.listing(14), elm.listing(14, 22)])

    _header, unread_elm, _oak = run_weekly_program(player)

    assert unread_elm[3].startswith("unknown → ")
    assert unread_elm[4:] == ["unknown", "unknown"]
