"""Every reader says the same about a domain whose stored ads are only a part of the archive's.

One test per state of the domain asks all readers, and compares their answers as one table.
"""

import csv
import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass
from io import BytesIO, StringIO
from zipfile import ZipFile

import pytest
from click.testing import CliRunner
from lxml import html

from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.faults import Reply
from ppcfetch.ad_volume.comparison_sentences import LATE_ADS_NOTE
from ppcfetch.catalogue.extent import EXTENT_FIELDS
from ppcfetch.cli.results import export, show
from ppcfetch.days import archive_day
from ppcfetch.notifications.notice import Notice
from ppcfetch.notifications.running_ads import with_running_ads
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import MORNING, SHOP, Checker, SteadyShop
from tests.contract.web.test_competitor_report import link_of
from tests.support.links import store_as_earlier
from tests.support.site import send
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

PAGE, API, CLIENT = f"/domains/{SHOP}", "/api/v1", "ads-0.example"
MOSTLY_OLD, MOSTLY_RUNNING = SteadyShop(20, 2), SteadyShop(450, 1)
NO_CURSOR = {"fault": "list_without_cursor"}
PANEL = f"//ul[@class='timelines']/li[contains(.//h3, '{SHOP}')]"
CAUSES = {
    "unfinished": "no check is complete yet",
    "short_list": "list of ads keeps breaking off",
    "delayed": "the last check was held up",
    "interrupted": "the last check read only the newest ads",
}
ENDINGS_PATTERN = re.compile(
    r"none since|stopped advertising|all gone quiet|\d ads? gone quiet(?! ×)|No running ads"
    r"|Nobody pays|lists no ads|no (?:running )?Google ads|at least 0|down from|provisional",
    re.IGNORECASE,
)


def whole(checker):
    checker.check()


def stopped_at_its_ceiling(checker):
    checker.site.look_up(SHOP)


def broke_off_once(checker):
    checker.check(**NO_CURSOR)


def broke_off_after_a_complete_check(checker):
    checker.check()
    checker.passes(2 * HOUR)
    checker.check(full=True, **NO_CURSOR)


def held_up(checker):
    checker.check(pause=(1, DAY))


def held_up_after_a_complete_check(checker):
    checker.check()
    checker.passes(40 * DAY)
    checker.check(full=True, pause=(1, DAY))


def broke_off_twice(checker):
    checker.check(**NO_CURSOR)
    checker.check(**NO_CURSOR)


def broke_off_twice_after_a_complete_check(checker):
    checker.check()
    checker.passes(40 * DAY)
    broke_off_twice(checker)


def gave_no_rows(checker):
    """Let the archive answer two checks with a total of 1,000 to 2,000 ads, but without rows."""
    emulator, answer = checker.site.emulator, checker.site.emulator.answer
    only_total = Reply(200, b'{"4": "1000", "5": "2000"}')
    emulator.answer = lambda request: (
        only_total if SHOP.encode() in (request.form or b"") else answer(request)
    )
    checker.check()
    checker.check()


def gave_no_rows_after_a_complete_check(checker):
    checker.check()
    checker.passes(40 * DAY)
    gave_no_rows(checker)


@dataclass(frozen=True)
class State:
    """How a domain comes into a state, and what its readers must then say."""

    produce: object
    shop: SteadyShop
    reason: str | None
    is_minimum: bool
    """Whether the count of running ads is a minimum."""
    ceiling: int = 1000

    @property
    def are_counts_minimums(self):
        return self.reason not in {None, "interrupted"}

    def __str__(self):
        kind = "running" if self.shop is MOSTLY_RUNNING else "old"
        return f"{self.produce.__name__}, mostly {kind} ads".replace("_", " ")


STATES = [
    State(whole, MOSTLY_OLD, None, is_minimum=False),
    State(stopped_at_its_ceiling, MOSTLY_OLD, "unfinished", is_minimum=False, ceiling=3),
    State(stopped_at_its_ceiling, MOSTLY_RUNNING, "unfinished", is_minimum=True, ceiling=3),
    State(broke_off_once, MOSTLY_OLD, "unfinished", is_minimum=True),
    State(broke_off_after_a_complete_check, MOSTLY_OLD, "interrupted", is_minimum=False),
    State(held_up, MOSTLY_RUNNING, "delayed", is_minimum=True),
    State(held_up_after_a_complete_check, MOSTLY_RUNNING, "delayed", is_minimum=True),
    State(broke_off_twice, MOSTLY_OLD, "short_list", is_minimum=True),
    State(broke_off_twice, MOSTLY_RUNNING, "short_list", is_minimum=True),
    State(broke_off_twice_after_a_complete_check, MOSTLY_RUNNING, "short_list", is_minimum=True),
]


class Readers:
    """Ada's view of the shop, which is the rival in a list that she watches."""

    def __init__(self, start, produce, shop, *, ceiling=1000, source="serpapi"):
        plan = {"per_month": 30_000, "per_hour": 6_000}
        self.site = site = start(source, {"ask_above_pages": ceiling}, start=MORNING, **plan)
        self.checker = Checker(site, shop)
        self.list = f"/lists/{self._make_list()}"
        site.subscribe()
        produce(self.checker)

    def _make_list(self):
        site = self.site
        body = {"name": "Shops", "domains": [CLIENT], "watch": True}
        key = {"Authorization": f"Bearer {site.ada.key}"}
        list_id = site.ada.browser.post(f"{API}/lists", json=body, headers=key).json["id"]
        site.worker.work()
        site.postgres.run(
            "INSERT INTO list_domains (list_id, domain, is_rival) VALUES (:list, :shop, true)",
            list=list_id,
            shop=SHOP,
        )
        return list_id

    def text(self, address, path="//main"):
        parts = html.fromstring(self.site.ada.get(address).text).xpath(path)
        return " ".join(word for part in parts for word in part.text_content().split())

    def json(self, address):
        return self.site.ada.get(API + address).json

    def csv(self, address):
        return list(csv.DictReader(StringIO(self.site.ada.get(address).text.lstrip("\ufeff"))))

    @property
    def environment(self):
        return {
            "PPCFETCH_DATABASE_URL": self.site.postgres.url,
            "PPCFETCH_REDIS_URL": self.site.product.redis_url,
            "COLUMNS": "200",
        }

    def command(self, command, *arguments):
        return CliRunner().invoke(command, arguments, env=self.environment, catch_exceptions=False)

    def report(self):
        today = archive_day(self.site.now)
        form = self.site.ada.get(f"{self.list}/report?from={today - 29 * DAY}&to={today}")
        return link_of(self.site.ada.browser, form)

    def weekly_table(self):
        [(subscription_id,)] = self.site.postgres.run("SELECT id FROM subscriptions")
        notice = self.site.site.services.catalogue.read(
            with_running_ads, Notice("", ""), subscription_id, archive_day(self.site.now)
        )
        rows = [row for row in notice.running if SHOP in row.domain.path]
        return " ".join([*(f"{row.figure} {row.change}" for row in rows), notice.more_running])

    def running_counts(self):
        """Return the text in which each page gives the count of running ads."""
        row, panel = f"//tr[th/a='{SHOP}']", f"{PANEL}//*[@class='tally']"
        return {
            "page": self.text(PAGE, "//h2[@id='running']"),
            "summary": re.split(" (?:runs?|ran) ", self.text(PAGE, "//*[@id='summary']"))[1],
            "heading of the ads": self.text(f"{PAGE}?shown=running", "//h2[@id='ads']"),
            "list of ads": self.text(f"{PAGE}/ads?shown=running", "//h1"),
            "compare": self.text(f"/compare?domains={SHOP}", "//tr[th='Running ads']/td"),
            "index": self.text("/domains?by=name", f"{row}/td[1]"),
            "list's table": self.text(self.list, f"{row}/td[contains(@class, 'key')]"),
            "list's overview": self.text(self.list, panel),
            "show": re.split("[│|]", self.command(show, SHOP).stdout.split(SHOP)[1])[1].strip(),
        }

    def chart_counts(self):
        """Return the same for the readers that show only domains with a chart."""
        start_page = html.fromstring(self.site.site.visitor().get("/").text)
        return {
            "start page": start_page.xpath("string(//p[@class='running'])").strip(),
            "inbox": self.text("/", f"{PANEL}//*[@class='tally']"),
            "weekly e-mail": self.weekly_table(),
        }

    def other_counts(self):
        """Return texts that begin with another count of the shop's ads."""
        compare, advertiser = f"/compare?domains={SHOP}", self.advertiser_id()
        return {
            "list of ads": self.text(f"{PAGE}/ads?shown=active", "//h1"),
            "heading of the ads": self.text(f"{PAGE}?shown=all", "//h2[@id='ads']"),
            "filter": self.text(f"{PAGE}?shown=all", "//option[@value='active']").split("(")[1],
            "compare, 30 days": self.text(compare, "(//tr[th='Shown in the last 30 days'])[1]/td"),
            "compare, formats": self.text(compare, "//tr[th='Formats in the last 30 days']/td"),
            "search": self.text("/search?q=oak", "//section[h2='Domains']//span"),
            "suggestions": self.site.ada.get("/suggest?q=oak").json[0]["note"],
            "advertiser": self.text(f"/advertisers/{advertiser}", "//td[@data-after=' in all']"),
        }

    def explanations(self):
        """Return the texts that must say why the ads are only a part."""
        return {
            "list of ads": self.text(f"{PAGE}/ads"),
            "compare": self.text(f"/compare?domains={SHOP}"),
            "show": self.command(show, SHOP).stdout,
            "export": self.command(export, SHOP).stderr,
            "export --all": self.command(export, "--all").stderr,
        }

    def records(self):
        """Return what each reader for programs says about the shop."""

        def of_shop(records):
            return next(record for record in records if record["domain"] == SHOP)

        def typed(record):
            return {
                key: json.loads(cell) if re.fullmatch(r"true|false|\d+", cell) else cell or None
                for key, cell in record.items()
            }

        lookup = self.site.ada.browser.post(f"{API}/lookup", json={"domains": [SHOP]}).json
        shown = csv.DictReader(StringIO(self.command(show, SHOP, "--csv").stdout))
        return {
            "/domains": self.json(PAGE),
            "/ads": self.json(f"{PAGE}/ads"),
            "/lookup": of_shop(lookup["domains"]),
            "/search": of_shop(self.json("/search?q=oak")["domains"]),
            "/lists": of_shop(self.json(self.list)["rows"]),
            "/advertisers": of_shop(self.json(f"/advertisers/{self.advertiser_id()}")["domains"]),
            "list's file": typed(of_shop(self.csv(f"{self.list}/domains.csv"))),
            "inbox's file": typed(of_shop(self.csv("/watch.csv"))),
            "show --json": of_shop(json.loads(self.command(show, SHOP, "--json").stdout)),
            "show --csv": typed(of_shop(shown)),
        }

    def advertiser_id(self):
        return self.json(PAGE)["advertisers"][0]["advertiser_id"]

    def pages(self):
        """Return the whole text of the pages that could claim that ads have stopped."""
        addresses = [PAGE, f"{PAGE}?shown=quiet", f"{PAGE}/ads?shown=quiet", "/search?q=oak"]
        addresses += [f"/compare?domains={SHOP}", "/domains?by=name"]
        texts = {address: self.text(address) for address in addresses}
        rival = f"{PANEL} | //tr[th//*[contains(., 'oak') or contains(., 'Oak')]]"
        texts |= {address: self.text(address, rival) for address in (self.list, "/", self.report())}
        return texts | {"weekly e-mail": self.weekly_table()}


def leading_count(text):
    """Parse "At least 1,200 ads" into (True, 1200)."""
    match = re.match(r"(at least )?([\d,]+)", text, re.IGNORECASE)
    return (bool(match[1]), int(match[2].replace(",", ""))) if match else text


def claimed_endings(readers):
    found = {name: ENDINGS_PATTERN.findall(text) for name, text in readers.pages().items()}
    return {name: claims for name, claims in found.items() if claims}


@pytest.mark.ci_cases("held up, mostly running ads")
@pytest.mark.parametrize("state", STATES, ids=str)
def test_every_reader_says_the_same(start, state):
    readers = Readers(start, state.produce, state.shop, ceiling=state.ceiling)
    stored, has_chart = readers.checker.count, state.reason != "unfinished"
    running = stored.running_ads if has_chart else stored.early_count

    texts = readers.running_counts() | (readers.chart_counts() if has_chart else {})
    counts = {name: leading_count(text) for name, text in texts.items()}
    assert counts == dict.fromkeys(counts, (state.is_minimum, running))

    # A report on a period that is over gives the average, if there is a chart.
    in_report = readers.text(readers.report(), f"{PANEL}//*[@class='tally']")
    assert leading_count(in_report)[0] is state.is_minimum

    minimums = {name: leading_count(text)[0] for name, text in readers.other_counts().items()}
    assert minimums == dict.fromkeys(minimums, state.are_counts_minimums)

    texts = readers.explanations()
    if has_chart and state.is_minimum:
        places = {"page": PAGE, "list": readers.list, "inbox": "/", "report": readers.report()}
        texts |= {name: readers.text(address, "//body") for name, address in places.items()}
        texts["weekly e-mail"] = readers.weekly_table()
        assert LATE_ADS_NOTE not in texts["page"] + texts["weekly e-mail"]
    reasons = {
        name: [reason for reason, cause in CAUSES.items() if cause in text]
        for name, text in texts.items()
    }
    assert reasons == {name: [state.reason] if state.reason else [] for name in texts}

    [total] = readers.site.postgres.run(
        "SELECT total_lower, total_upper FROM domains WHERE domain = :shop", shop=SHOP
    )
    early_day = None if has_chart else stored.early_count_day.isoformat()
    expected = (running, bool(state.reason), state.reason, state.is_minimum, early_day, *total)
    fields = {
        name: (record.get("running_ads", running), *(record[key] for key in EXTENT_FIELDS))
        for name, record in readers.records().items()
    }
    assert total.total_lower >= 700
    assert fields == dict.fromkeys(fields, expected)
    assert readers.json(f"/advertisers/{readers.advertiser_id()}")["is_partial"] is expected[1]
    assert readers.json("/search?q=oak")["advertisers"][0]["is_partial"] is expected[1]
    assert readers.json(f"{PAGE}/checks")["checks"][0]["is_partial"] is expected[1]
    with readers.site.ada.get(f"{PAGE}/ads.csv") as file:
        assert file.headers["Content-Disposition"].endswith(f"{SHOP}-ads.csv") is not expected[1]

    if state.reason in {"delayed", "unfinished"} or stored.checked_on > MORNING.date():
        assert claimed_endings(readers) == {}
        assert not any(record.get("gone_quiet") for record in readers.records().values())


def drawn_days(readers):
    """Return the weekly counts of the chart on the shop's page, newest first."""
    page = html.fromstring(readers.site.ada.get(PAGE).text)
    assert page.xpath("//svg[@class='levels minimum']//rect[@class='gap']")
    return [int(cell) for cell in page.xpath("//details[@class='as-table small']//tr/td[1]/text()")]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("produce", "shop"),
    [(broke_off_twice, MOSTLY_OLD), (broke_off_twice_after_a_complete_check, MOSTLY_RUNNING)],
)
def test_a_gap_puts_no_rise_or_fall_into_the_chart_of_a_steady_shop(start, produce, shop):
    readers = Readers(start, produce, shop)

    counts = drawn_days(readers)

    assert len(counts) > 5
    assert min(counts) >= 0.9 * max(counts)


@pytest.mark.soak
def test_the_chart_of_a_first_check_that_was_held_up_is_marked_as_a_minimum(start):
    readers = Readers(start, held_up, MOSTLY_RUNNING)

    assert len(drawn_days(readers)) > 50
    assert "A fall in the chart may be due to missed ads." in readers.text(PAGE)


@pytest.mark.soak
def test_a_check_that_finds_no_running_ad_in_a_gap_claims_no_stop(start):
    readers = Readers(start, gave_no_rows_after_a_complete_check, MOSTLY_OLD, source="emulator")

    assert (readers.checker.count.running_ads, readers.checker.count.is_minimum) == (0, True)
    assert claimed_endings(readers) == {}
    assert readers.text(PAGE, "//h2[@id='running']") == "No known running ads"
    assert "last seen" in readers.text(PAGE, "//ul[contains(@class, 'ads')]")
    assert "some may be missing" in readers.text(f"/advertisers/{readers.advertiser_id()}")
    assert readers.json(readers.list)["rows"][1]["state"] == "unread"
    assert SHOP not in readers.text(f"{readers.list}?show=quiet", "//table[@class='rows sorted']")
    assert SHOP in readers.text(f"{readers.list}?show=unread", "//table[@class='rows sorted']")
    assert "0 of 1 checked domain" in readers.text(readers.list)


@pytest.mark.soak
def test_a_list_does_not_count_a_domain_among_the_idle_if_its_running_ads_were_missed(start):
    readers = Readers(start, whole, MOSTLY_OLD, source="emulator")
    readers.checker.passes(10 * DAY)
    gave_no_rows(readers.checker)

    # A search builds the totals in Python instead of SQL.
    for address in (readers.list, f"{readers.list}?q=oak"):
        assert re.search(r"0 of 1 checked domain .* 1 more is not counted", readers.text(address))


def test_a_listing_with_a_total_but_no_rows_is_not_a_domain_without_ads(start):
    readers = Readers(start, gave_no_rows, MOSTLY_OLD, source="emulator")

    assert claimed_endings(readers) == {}
    assert "The archive reports ads, but has listed none of them." in readers.text(PAGE)
    record = readers.json(PAGE)
    assert (record["partial_reason"], record["archive_total_min"]) == ("short_list", 1000)
    assert readers.json(readers.list)["rows"][1]["state"] == "unread"


@pytest.mark.soak
def test_a_checks_page_and_a_webhook_say_that_ads_were_missed(start):
    readers = Readers(start, held_up_after_a_complete_check, MOSTLY_RUNNING)
    check = readers.json(f"{PAGE}/checks")["checks"][0]

    page = readers.text(f"{PAGE}/fetches/{check['id']}")
    messages = [message for _name, message in readers.site.product.deliver()]

    assert re.search(r"At least \d+ new ads since .* This check was held up", page)
    for entry in (messages[-1]["domains"][0], readers.json("/news")["domains"][0]):
        assert (entry["partial_reason"], entry["is_running_ads_minimum"]) == ("delayed", True)


@pytest.mark.soak
@pytest.mark.parametrize("as_json", [False, True])
def test_a_command_that_waits_for_a_check_says_that_its_listing_stays_short(start, as_json):
    readers = Readers(start, broke_off_once, MOSTLY_OLD)
    site = readers.site
    site.emulator.calls.director.put(Behaviour(domain=SHOP, **NO_CURSOR))

    command = [sys.executable, "-m", "ppcfetch", "fetch", SHOP, "--wait", *["--json"] * as_json]

    def has_ended():
        site.worker.work()
        return process.poll() is not None

    environment = os.environ | readers.environment
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            wait_until(has_ended, describe="the end of the command")
        finally:
            process.kill()
        printed = process.stdout.read()

    assert process.returncode == 0
    if as_json:
        assert json.loads(printed)["partial_reason"] == "short_list"
    else:
        assert CAUSES["short_list"] in printed


@pytest.mark.soak
def test_offers_warn_of_ads_whose_words_are_unread(start):
    readers = Readers(start, held_up, MOSTLY_RUNNING)
    today = archive_day(readers.site.now)
    offers = f"{readers.list}/offers?from={today - 29 * DAY}&to={today}"

    warning = readers.json(offers)["warning"]

    assert re.search(r"The words of only 0 of \d{3} ads have been read", warning)
    assert "Checks may have missed ads of 1 domain." in warning
    assert readers.csv(offers.replace("?", ".csv?"))[-1]["warning"] == warning


@pytest.mark.parametrize("layout", ["with_changes = true", "with_changes = false"])
def test_a_link_without_a_stored_page_gives_minimums(start, layout):
    readers = Readers(start, held_up_after_a_complete_check, MOSTLY_RUNNING)
    link = readers.report()
    store_as_earlier(readers.site.postgres, layout)

    report = readers.text(link, "//article")

    assert re.search(r"at least \d{3}", report)
    assert CAUSES["delayed"] in report
    assert not re.search(r"down from|none since|stopped advertising", report)


@pytest.mark.soak
@pytest.mark.parametrize(
    ("produce", "reason"), [(held_up, "delayed"), (broke_off_twice, "short_list")]
)
def test_an_advertiser_its_evidence_and_its_brand_finding_admit_a_gap(start, produce, reason):
    readers = Readers(start, lambda _checker: None, MOSTLY_RUNNING)
    site, checker = readers.site, Checker(readers.site, MOSTLY_RUNNING, by_advertiser=True)
    produce(checker)
    page, brand = f"/advertisers/{checker.target}", "/brands/oak-shoes.example"
    send(site.ada.browser, f"{brand}/settings", "/account", words="oak")
    site.postgres.run(
        "INSERT INTO brand_findings (alert_id, target, name, named, found_at)"
        " SELECT id, :target, 'Oak', 'oak', now() FROM brand_alerts ON CONFLICT DO NOTHING",
        target=checker.target,
    )

    texts = [readers.text(page + path) for path in ("", "/ads", "/evidence")]
    with site.ada.get(f"{page}/evidence.zip") as file, ZipFile(BytesIO(file.data)) as evidence:
        texts.append(evidence.read("index.html").decode())

    assert [CAUSES[reason] in text for text in texts] == [True] * 4
    assert leading_count(readers.text(page, "//h2[@id='running']"))[0]
    assert readers.json(page)["all_ads"]["partial_reason"] == reason
    assert "Some of its ads may be missing." in readers.text(brand)
