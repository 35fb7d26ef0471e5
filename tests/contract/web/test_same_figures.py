"""A list's page, its files and the API give the same figures, with the same marks of a minimum."""

import json
import re
from datetime import date, timedelta
from itertools import count
from random import Random

import pytest
from bs4 import BeautifulSoup

from ppcfetch.ad_volume.comparison import is_short_period
from ppcfetch.catalogue.export import format_cell
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day as format_day
from ppcfetch.reports.report import MAX_COMPARED
from tests.contract.pages_rig import ad, fetched
from tests.contract.web.test_offers import rows_in
from tests.support.past import ago
from tests.support.routes import store_list
from tests.support.site import ADA
from tests.support.tiers import sample
from tests.support.wordings import judge_now
from web.api.following import ListRows

pytestmark = pytest.mark.proof

STORIES = ("steady", "launch", "fall", "stop", "rare", "short", "held", "unread", "empty", "never")
HEADLINES = (
    *("Tents From $80", "Stoves From $25", "Boots From $60", "Sale: 20% Off", "Today 45% Off"),
    *("Free Delivery", "Made to Last"),
)
_GAPS = {
    "short": "UPDATE domains SET stays_short = true, gap_before = :since WHERE domain = :domain",
    "held": """
        WITH checks AS (UPDATE fetches SET has_recent_gap = true WHERE domain = :domain)
        UPDATE domains SET gap_after = checked_at WHERE domain = :domain""",
}
_COUNT_PATTERN = re.compile(r"(at least )?(\d+|No(?: known)?) running ads?( on average)?")
_START_PATTERN = re.compile(r"(?:from |\()(at least )?(\d+|none) on ")
_BEFORE_PATTERN = re.compile(r"(?:from|days:|[a-z]:|\() ?(at least )?(?:about )?(\d+|none)\b")


def plan_ads(story, random):
    """Return (ads, days since their first showing, since their last, share of days shown)."""
    many = random.randint(20, 40)
    changes = {
        "launch": [(many, random.randint(8, 25), 0, 1)],
        "fall": [(many, 400, random.randint(5, 9), 1)],
        "rare": [(many, 400, 50, 0.1), (many, 50, 0, 0.1)],
    }
    if story == "stop":
        return [(many, 400, random.randint(15, 25), 1)]
    return [] if story == "empty" else [(random.randint(8, 14), 400, 0, 1), *changes.get(story, ())]


def store_market(site, seed):
    """Store list 5 with one domain for each story. The steady shop is the client."""
    random, numbers = Random(seed), count()
    for place, story in enumerate(STORIES[:-1]):
        domain = f"{story}.example"
        payer = {"advertiser_id": f"AR{place:020}", "advertiser_name": f"{story} Ltd"}
        ads = []
        for size, first, last, share in plan_ads(story, random):
            shown = {"first_shown": ago(first), "last_shown": ago(last)}
            days_shown = int((first - last + 1) * share)
            ads += [ad(next(numbers), days_shown=days_shown, **shown, **payer) for _ in range(size)]
        fetched(site.engine, *ads, domain=domain)
        if story in _GAPS:
            site.run(_GAPS[story], domain=domain, since=ago(random.randint(35, 80)))
        for read_ad in ads[:3] if story == "unread" else ads:
            site.say(read_ad, domain=domain, headline=random.choice(HEADLINES))
    judge_now(site.engine)
    store_list(site, *(f"{story}.example" for story in STORIES))
    site.run("UPDATE list_domains SET is_rival = domain <> 'steady.example'")


class Reader:
    """Ada, in a browser and with a key that may only read."""

    def __init__(self, site):
        self.browser = site.signed_in()
        self._key = site.services.keys.create(ADA.id, "test", may_request=False)

    def page(self, path):
        return BeautifulSoup(self.browser.get(path).text, "lxml")

    def api(self, path):
        return self.browser.get(f"/api/v1{path}", headers={"Authorization": f"Bearer {self._key}"})

    def rows(self, query=""):
        response = self.api(f"/lists/5{query}")
        as_documented = ListRows.model_validate_json(response.data, strict=True)
        assert response.json == as_documented.model_dump(mode="json")
        return {row["domain"]: row for row in response.json["rows"]}


def words(element):
    return " ".join(element.text.split())


def as_cell(column, value):
    """Write a value of the API as a CSV file has it."""
    if column == "checked_at" and value:
        return f"{value[:19]}Z"
    if isinstance(value, list):
        return {"countries": " ", "changes": " | "}.get(column, "; ").join(value)
    if value is None and column in {"main_offers", "changes"}:
        return "unknown"
    return format_cell(value) or ""


def check_file(reader, query, rows):
    in_file = rows_in(reader.browser.get(f"/lists/5/domains.csv{query}"))
    lines = reader.browser.get(f"/lists/5/domains.jsonl{query}").text.splitlines()
    assert len(in_file) == len(rows)
    for cells, line in zip(in_file, map(json.loads, lines), strict=True):
        assert cells == {name: as_cell(name, rows[cells["domain"]][name]) for name in cells}
        assert cells == {name: as_cell(name, value) for name, value in line.items()}


def check_table(page, rows):
    cells = {
        words(row.th.a): row.select_one("td.key") for row in page.select(".sorted tr:has(.key)")
    }
    assert cells.keys() == rows.keys()
    for domain, row in rows.items():
        mark = "at least " * row["is_running_ads_minimum"]
        count = "–" if row["running_ads"] is None else f"{mark}{row['running_ads']}"
        assert words(cells[domain]) == count, domain


def check_panels(page, rows):
    """Compare the two numbers beside each chart with the domain's row."""
    panels = page.select(".timelines > li:has(.tally)")
    assert len(panels) == len(STORIES) - 1
    for panel in panels:
        row, line = rows[panel["data-rests-on"]], words(panel.select_one(".tally"))
        is_short = is_short_period(*(date.fromisoformat(row[end]) for end in ("from", "to")))
        said = _COUNT_PATTERN.match(line)
        if said is None:
            assert (line[:8], row["average_running_ads"]) == ("No count", None)
            continue
        ads = int(said[2]) if said[2].isdigit() else 0
        is_minimum = bool(said[1]) or said[2] == "No known"
        if is_short and (row["known_until"] or row["to"]) < row["from"]:
            # The page has the minimum that a later check saw. The chart has no day of the period.
            assert (is_minimum, row["running_ads_at_end"]) == (True, None), line
        elif is_short:
            assert (ads, is_minimum) == (row["running_ads_at_end"], row["is_end_minimum"]), line
            if start := _START_PATTERN.search(line):
                at_start = int(start[2].replace("none", "0")), bool(start[1])
                assert at_start == (row["running_ads_at_start"], row["is_start_minimum"]), line
            assert start or row["is_partial"] or not (ads or row["running_ads_at_start"]), line
            continue
        if not said[3]:
            assert (ads, is_minimum) == (row["running_ads"], row["is_running_ads_minimum"]), line
        elif is_minimum and not row["is_partial"]:
            assert row["average_running_ads"] is None, line
        else:
            assert (ads, is_minimum) == (row["average_running_ads"], row["is_partial"]), line
        if before := _BEFORE_PATTERN.search(line):
            exact = None if before[1] else int(before[2].replace("none", "0"))
            assert row["average_running_ads_before"] == exact, line
        elif not row["is_partial"]:
            assert not row["average_running_ads_before"], line


def check_main_offers(reader, query, page):
    on_page = {
        link["href"] + words(link) for link in page.select("table.current li a:not(.further)")
    }
    offers = reader.api(f"/lists/5/offers{query}").json["offers"]
    main = [offer for offer in offers if offer["is_main"]]
    assert len(offers) > len(main) == len(on_page) > 0
    assert on_page == {f"/ads/{o['advertiser_id']}/{o['creative_id']}{o['headline']}" for o in main}
    in_file = rows_in(reader.browser.get(f"/lists/5/offers.csv{query}"))
    for domain, row in reader.rows(query).items():
        phrases = {offer["phrase"] for offer in main if offer["domain"] == domain}
        text = re.sub(r" \((last seen on|as of) .*?\)", "", row["main_offers"] or "")
        assert set(filter(None, text.split("; "))) == phrases, domain
    marks = [row["is_main"] for row in in_file if row["domain"]]
    assert marks == [format_cell(offer["is_main"]) for offer in offers]


def check_start_and_end(reader, rows):
    for story in STORIES[:-1]:
        row = rows[f"{story}.example"]
        start = date.fromisoformat(row["from"]) - timedelta(1)
        end = max(row["from"], min(row["to"], row["known_until"] or row["to"]))
        chart = reader.api(f"/domains/{story}.example/running-ads").json["days"]
        by_day = {day["day"]: (day["running_ads"], day["is_minimum"]) for day in chart}
        assert by_day[str(start)] == (row["running_ads_at_start"], bool(row["is_start_minimum"]))
        assert by_day[end] == (row["running_ads_at_end"], bool(row["is_end_minimum"]))


def check_chart(reader, domain):
    """Compare the days with the chart's outline, its table and its file."""
    page = reader.page(f"/domains/{domain}")
    days = reader.api(f"/domains/{domain}/running-ads").json["days"]
    assert (len(days), days[-1]["day"]) == (365, str(archive_today()))
    [outline] = page.select(".levels path")
    drawn = [None] * int(re.match(r"M(\d+)", outline["d"])[1])
    for ads, length in re.findall(r"V-?(\d+)h(\d+)", outline["d"]):
        drawn += [int(ads)] * int(length)
    assert [day["running_ads"] for day in days] == drawn
    are_all_minimums = "at least" in words(page.select_one(".as-table thead"))
    for week, row in enumerate(page.select(".as-table tbody tr")):
        day, cell = days[-1 - 7 * week], words(row.td)
        assert words(row.th).startswith(format_day(archive_today() - timedelta(weeks=week)))
        is_marked = are_all_minimums or not cell.isdigit()
        assert (day["is_minimum"], str(day["running_ads"])) == (is_marked, cell.split()[-1])
    file = reader.browser.get(page.select_one(".as-table a[download]")["href"])
    assert rows_in(file) == [{name: as_cell(name, day[name]) for name in day} for day in days]
    return days


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(sample(2, soak=20)))
def test_the_page_the_files_and_the_api_agree(site, seed):
    store_market(site, seed)
    reader, today, random = Reader(site), archive_today(), Random(seed)
    last = today - timedelta(random.randint(2, 60))
    past = f"?from={last - timedelta(random.randint(6, 40))}&to={last}"

    for query in (f"?to={today}", f"?from={today - timedelta(7)}&to={today}", past):
        page, rows = reader.page(f"/lists/5{query}"), reader.rows(query)
        check_file(reader, query, rows)
        check_table(page, rows)
        check_panels(page, rows)
        check_start_and_end(reader, rows)
        check_main_offers(reader, query, page)
    for story in STORIES[:-2]:
        latest, row = check_chart(reader, f"{story}.example")[-1], rows[f"{story}.example"]
        assert latest["running_ads"] == row["running_ads"]
        assert latest["is_minimum"] == row["is_running_ads_minimum"]
    minimums = {domain for domain, row in rows.items() if row["is_running_ads_minimum"]}
    assert minimums == {"fall.example", "short.example", "held.example"}


@pytest.fixture
def reader(site):
    store_market(site, seed=0)
    return Reader(site)


@pytest.mark.quick
def test_a_row_says_how_much_is_known_about_its_offers(reader):
    rows = reader.rows(f"?to={archive_today()}")

    not_compared = {domain for domain, row in rows.items() if row["are_offers_compared"] is False}
    assert not_compared == {"held.example", "unread.example", "never.example"}
    steady, unread = rows["steady.example"], rows["unread.example"]
    assert steady["words_known"] == steady["ads_in_period"] == steady["active"]
    assert (unread["words_known"], unread["ads_in_period"]) == (3, unread["active"])
    assert rows["never.example"]["words_known"] is None


@pytest.mark.soak
def test_only_the_figures_of_a_period_need_one(reader):
    with_period, without = reader.api(f"/lists/5?to={archive_today()}"), reader.api("/lists/5")

    steady = [
        next(row for row in answer.json["rows"] if row["role"] == "client")
        for answer in (with_period, without)
    ]
    assert {name: value for name, value in steady[1].items() if value != steady[0][name]} == {
        "average_running_ads": None,
        "average_running_ads_before": None,
        "are_offers_compared": None,
        "ads_in_period": None,
        "words_known": None,
        "from": None,
        "to": None,
        **dict.fromkeys(("running_ads_at_start", "is_start_minimum", "main_offers", "changes")),
        **dict.fromkeys(("running_ads_at_end", "is_end_minimum")),
    }
    assert list(reader.rows().values()) == without.json["rows"]
    first = str(archive_today() - timedelta(29))
    assert (with_period.json["first_day"], without.json["first_day"]) == (first, None)


@pytest.mark.soak
def test_a_domain_whose_offers_are_left_out_has_its_averages_but_no_word_on_offers(site, reader):
    fillers = [DomainName(f"a{number}.example") for number in range(MAX_COMPARED - 2)]
    site.services.lists.add(5, ADA.id, fillers)

    rows = reader.rows(f"?to={archive_today()}")

    last_compared, left_out = rows["empty.example"], rows["fall.example"]
    assert (last_compared["are_offers_compared"], left_out["are_offers_compared"]) == (True, None)
    assert min(left_out["average_running_ads"], left_out["running_ads_at_start"]) > 0
    assert (last_compared["main_offers"], last_compared["changes"]) == ("", [])
    assert (left_out["main_offers"], left_out["changes"]) == (None, None)
    check_file(reader, f"?to={archive_today()}", rows)


def test_a_day_without_a_count_is_null_and_a_day_without_ads_is_0(site, reader):
    def counts(domain, first, last):
        query = f"from={archive_today() - timedelta(first)}&to={archive_today() - timedelta(last)}"
        days = reader.api(f"/domains/{domain}/running-ads?{query}").json["days"]
        assert not any(day["is_minimum"] for day in days if day["running_ads"] is None)
        return [day["running_ads"] for day in days]

    fetched(site.engine, domain="stale.example", at=ago(2))
    judge_now(site.engine)
    site.run("INSERT INTO domains (domain) VALUES ('asked.example')")

    assert counts("stale.example", 3, 0) == [0, 0, None, None]
    assert counts("stop.example", 1, 0) == [0, 0]
    for domain, days_ago in {"steady": 500, "short": 100, "asked": 1}.items():
        assert counts(f"{domain}.example", days_ago, days_ago - 1) == [None, None]
    assert reader.api("/domains/never.example/running-ads").status_code == 404
    assert reader.browser.get("/domains/never.example/running-ads.csv").status_code == 404


@pytest.mark.parametrize("path", ["/lists/5", "/domains/steady.example/running-ads"])
def test_a_wrong_period_is_refused_with_its_reason(site, path):
    store_list(site, "steady.example")
    reader, today = Reader(site), archive_today()

    for query, reason in {
        "from=soon": "from",
        f"from={today}&to={today - timedelta(1)}": "ends before it begins",
        f"from={today - timedelta(366)}": "at most 366 days",
        f"from={today + timedelta(3)}": "must begin by",
    }.items():
        refusal = reader.api(f"{path}?{query}")
        assert refusal.status_code in {400, 422}
        assert reason in refusal.json["detail"]
