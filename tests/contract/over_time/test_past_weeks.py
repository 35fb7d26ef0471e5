"""What a list's rows, its page, its report, a client's table and the assistant say about a week."""

import csv
import re
from dataclasses import dataclass
from io import StringIO

import pytest
from msgspec.structs import replace

from tests.contract.over_time.test_weekly_changes import Shop, day_of
from tests.support.assistant import Assistant
from tests.support.replay.output import page_text
from tests.support.replay.player import Player, open_player

pytestmark = pytest.mark.proof

WARNING = "may be missing, because"


@pytest.fixture
def player(empty_database_url, redis_url):
    with open_player(empty_database_url, redis_url) as player:
        yield player


def rows_of(response):
    assert response.status_code == 200
    text = re.sub("[\ufeff\u2066-\u2069]", "", response.text)
    return {row.get("domain") or row["Domain"]: row for row in csv.DictReader(StringIO(text))}


def create_client_address(player, client):
    player.person.post(f"{player.list_path}/table/address", client=client)
    return re.search(r"/reports/\w+/table\.csv", player.person.get(player.list_path).text)[0]


@dataclass
class Week:
    """The places that tell about the seven days from a numbered day on."""

    player: Player
    first: int

    @property
    def query(self):
        return f"from={day_of(self.first)}&to={day_of(self.first + 6)}"

    def get(self, suffix="", *, prefix=""):
        return self.player.person.get(f"{prefix}{self.player.list_path}{suffix}?{self.query}")

    def row(self, shop):
        rows = self.get(prefix="/api/v1").json["rows"]
        return next(row for row in rows if row["domain"] == shop.domain)

    def cells(self, shop):
        return rows_of(self.get("/domains.csv"))[shop.domain]

    def page(self, suffix=""):
        return re.sub("[\u2066-\u2069]", "", page_text(self.get(suffix)))

    def load(self, address):
        return rows_of(self.player.site.visitor().get(f"{address}?{self.query}"))

    def answer(self, shop):
        list_id = int(self.player.list_path.rpartition("/")[2])
        days = {"from": str(day_of(self.first)), "to": str(day_of(self.first + 6))}
        assistant = Assistant(self.player.site, self.player.person.key)
        answer = assistant.ask("get_list", list_id=list_id, **days)
        return re.search(rf"(?m)^- {shop.domain}.*(\n  .*)*", answer)[0]


def edited(listing, headline):
    return replace(listing, ads=tuple(replace(ad, headline=headline) for ad in listing.ads))


def test_weeks_that_nobody_read_stay_unknown_after_the_checks_recover(player):
    oak, pine, elm = Shop("Oak"), Shop("Pine"), Shop("Elm")
    oak.runs(12, "Sofas From £1,499")
    pine.runs(12, "Made to Last")
    elm.runs(5, "Beds From £299")
    for today in (0, 7):
        player.play_day(day_of(today), [shop.listing(today) for shop in (oak, pine, elm)])
    for today in (13, 20):
        broken = [shop.listing(today, withheld=550) for shop in (oak, pine)]
        player.play_day(day_of(today), [*broken, elm.listing(today)])
    address = create_client_address(player, "client.example")
    partly_read, unread = Week(player, 7), Week(player, 14)

    assert partly_read.row(oak)["changes"] is None
    assert partly_read.cells(pine)["main_offers"] == "none found (as of 9 June)"
    assert partly_read.load(address)[oak.domain]["Running ads after"] == "at least 12 (on 9 June)"
    assert unread.row(oak)["running_ads_at_end"] is None

    cheaper = edited(oak.listing(21), "Sofas From £1,199")
    player.play_day(day_of(21), [cheaper, pine.listing(21), elm.listing(21)])

    for week in (partly_read, unread):
        row, table = week.row(oak), week.load(address)
        assert row["main_offers"] == "Sofas From £1,499 (as of 9 June)"
        assert (row["changes"], row["are_offers_compared"]) == (None, False)
        assert (row["running_ads_at_start"], row["running_ads_at_end"]) == (12, 12)
        assert table[oak.domain]["Main offers"] == row["main_offers"]
        assert table[oak.domain]["Changes"] == "unknown"
        assert f"News about Oak since 9 June {WARNING}" in table[oak.domain]["Warnings"]
        assert "(as of 9 June)" in week.answer(oak)
        assert WARNING in week.answer(oak)
        for page in (week.page(), week.page("/report")):
            assert re.search(rf"(?i)News about Oak.* since 9 June {WARNING}", page)
            assert re.search(r"Oak (as of|fully read until) 9 Jun", page)
        assert re.search(r"£1,199\s+edited later", week.page())
        assert WARNING in week.get("/offers.csv").text

        # Elm was checked on each week's last day.
        assert (week.cells(elm)["changes"], week.row(elm)["are_offers_compared"]) == ("", True)
        assert list(table[elm.domain].values())[-5:] == [
            *("5", "5", "Beds From £299", "none found", "")
        ]
    assert unread.cells(pine)["main_offers"] == "unknown"


@pytest.mark.parametrize(("checked_on", "is_read"), [(9, False), (10, True)])
def test_a_week_counts_as_read_if_a_check_lies_in_its_last_four_days(player, checked_on, is_read):
    oak = Shop("Oak")
    oak.runs(3, "Tents From £80")
    for today in (0, checked_on, 14):  # The last check is one day after the week.
        player.play_day(day_of(today), [oak.listing(today)])

    row = Week(player, 7).row(oak)

    if is_read:
        assert (row["main_offers"], row["changes"]) == ("Tents From £80", [])
    else:
        assert (row["main_offers"], row["changes"]) == ("Tents From £80 (as of 11 June)", None)
    assert row["are_offers_compared"] == is_read
    assert (WARNING in Week(player, 7).page()) != is_read


def test_a_weekly_list_dates_its_cells_but_gets_no_warning(player):
    oak = Shop("Oak")
    oak.runs(3, "Tents From £80")
    oak.runs(1, "Free Delivery", 9)
    for today in (1, 8, 15):
        player.play_day(day_of(today), [oak.listing(today)])
    # The daily watch has only served to make the checks fall on these Tuesdays.
    player.site.run("DELETE FROM list_watches")
    player.site.run("UPDATE lists SET refresh_every = '7 days'")

    week = Week(player, 7)
    row = week.row(oak)

    assert row["main_offers"] == (
        "Tents From £80 (as of 10 June); Free Delivery (first seen on 11 June)"
    )
    assert row["changes"] == ["No change was found until 10 June."]
    assert row["are_offers_compared"]
    assert "Change:" not in week.answer(oak)
    table = week.load(create_client_address(player, "client.example"))
    assert {row["Warnings"] for row in table.values()} == {""}
    for text in (week.page(), week.page("/report"), week.answer(oak)):
        assert WARNING not in text


def test_a_first_check_tells_each_change_in_the_week_of_its_own_date(player):
    oak, elm, fir = shops = Shop("Oak"), Shop("Elm"), Shop("Fir")
    oak.runs(5, "Made to Last")
    oak.runs(26, "Made to Last", 9)
    elm.runs(5, "Beds From £299")
    elm.runs(2, "Sale: 20% Off", 12)
    fir.runs(5, "Lamps From £19", -500)
    for today in (14, 20, 21):
        player.play_day(day_of(today), [shop.listing(today) for shop in shops])
    before, first = Week(player, 7), Week(player, 14)

    assert "launched 26" in before.cells(oak)["changes"]
    assert "20% Off" in before.cells(elm)["changes"]
    assert before.cells(fir)["changes"] == (
        "Our first check on 16 June found no launch or confirmed stop in this period. The ads’"
        " words before that check are unknown."
    )
    assert before.row(fir)["main_offers"] == "Lamps From £19"
    assert [first.row(shop)["changes"] for shop in shops] == [[], [], []]
    assert "found only on" not in first.page()

    # The archive had dropped these ads a week before the first check.
    expired = Week(player, 14 - 365 - 14)
    row = expired.row(fir)
    assert (row["main_offers"], row["changes"], row["are_offers_compared"]) == (None, None, False)
    assert "Main offers: unknown." in expired.answer(fir)
    assert "We have no data for this period." in expired.page()
    assert "found no offer" not in expired.page()
    assert "had dropped the ads of this period" in expired.get("/offers.csv").text
    assert Week(player, 14 - 365 - 6).row(fir)["main_offers"] == "Lamps From £19"


def test_a_new_clients_table_does_not_deny_a_provisional_stop(player):
    oak = Shop("Oak")
    oak.runs(40, "Made to Last", last=8)
    player.play_day(day_of(14), [oak.listing(14)])

    table = Week(player, 7).load(create_client_address(player, "client.example"))

    assert table[oak.domain]["Changes"] == (
        "Running ads: none since 10 June (provisional). Our first check on 16 June found no launch"
        " or confirmed stop in this period. The ads’ words before that check are unknown."
    )


def test_a_row_tells_a_provisional_stop_and_once_a_rival_that_names_the_client(player):
    client, oak, elm = shops = Shop("Fernhill"), Shop("Oak"), Shop("Elm")
    client.runs(3, "Made to Last")
    oak.runs(40, "Made to Last", last=8)
    elm.runs(5, "Made to Last")
    elm.runs(2, "Cheaper Than Fernhill", 10)
    elm.runs(1, "Cheaper Than Fernhill", 16)
    weeks = Week(player, 7), Week(player, 14)
    for today in (0, 6, 11, 14):
        player.play_day(day_of(today), [shop.listing(today) for shop in shops], client.domain)

    assert "none since 10 June (provisional)" in weeks[0].page()
    assert weeks[0].row(oak)["running_ads_remark"] == "none since 10 June (provisional)"
    assert "none since 10 June (provisional)" in weeks[0].answer(oak)

    player.play_day(day_of(20), [shop.listing(20) for shop in shops], client.domain)
    mention = "Elm uses “Fernhill” in 2 ads: “Cheaper Than Fernhill”"
    assert f"{mention} (12 June)." in weeks[0].cells(elm)["changes"]
    assert mention in weeks[0].page()
    assert "uses “Fernhill”" not in weeks[1].cells(elm)["changes"] + weeks[1].page()
    assert "Cheaper Than Fernhill" in weeks[1].get("/report").text

    table_address = create_client_address(player, client.domain)
    player.person.post(f"{player.list_path}/offers/address")
    page = player.person.get(player.list_path).text
    for address in (table_address, re.search(r"/reports/\w+/domains\.csv", page)[0]):
        assert "uses “Fernhill”" not in str(weeks[0].load(address))


@pytest.mark.parametrize(
    ("zone", "day", "hour", "found_in_week"),
    [
        pytest.param("Australia/Sydney", 13, 21, 14, id="Pacific Sunday is Monday in Sydney"),
        pytest.param("Pacific/Honolulu", 14, 8, 7, id="Pacific Monday is Sunday in Honolulu"),
    ],
)
def test_the_readers_zone_decides_in_which_week_a_change_was_found(
    player, *, zone, day, hour, found_in_week
):
    oak = Shop("Oak")
    oak.runs(5, "Tents From £80")
    player.play_day(day_of(0), [oak.listing(0)])
    player.site.run("UPDATE users SET time_zone = :zone", zone=zone)
    oak.runs(26, "Tents From £80", 3, listed_from=day)
    player.play_day(day_of(6), [oak.listing(6)])
    player.play_day(day_of(day), [oak.listing(day)], hour=hour)
    player.play_day(day_of(20), [oak.listing(20)])
    address = create_client_address(player, "client.example")

    for week in (Week(player, 7), Week(player, 14)):
        is_told = week.first == found_in_week
        assert ("launched 26" in week.cells(oak)["changes"]) == is_told
        assert ("launched 26" in week.load(address)[oak.domain]["Changes"]) == is_told
    assert "launched 26" in Week(player, found_in_week).page("/report")
