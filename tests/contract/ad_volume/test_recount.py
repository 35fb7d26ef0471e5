"""Every figure about running ads, for every reader, equals a recount of the archive's listings.

Real workers check nine invented shops for five weeks: weekly for even seeds, daily for odd ones.
"""

import csv
import re
from calendar import monthrange
from collections import Counter, defaultdict
from datetime import date, timedelta
from http.server import HTTPServer
from io import StringIO
from math import ceil
from random import Random
from threading import Thread

import pytest
from lxml import html

from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from tests.contract.ad_volume.recount import DAY, Recount, period_before, whole, written
from tests.contract.ad_volume.statements import (
    acts_in,
    check_act,
    check_fact_line,
    check_line_since_start,
    read_day,
)
from tests.contract.ad_volume.stories import invent
from tests.contract.over_time.year.installation import Receiver
from tests.support.replay.output import mail_text
from tests.support.replay.player import IDLE_CLIENT, open_player
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

LAST_DAY = 35
FALLS = ("ads_cut_back", "ads_stopped")
ACTS = ("ads_launched", "format_new", *FALLS, "ads_resumed")
READERS = {"page", "list", "report", "mail", "webhook", "api"}
_WORDS = "//main//text()[not(ancestor::option)]"  # A menu cuts sentences short.


def texts(element, path):
    return [" ".join(one.text_content().split()) for one in element.xpath(path)]


def of_class(name):
    return f"*[contains(concat(' ', @class, ' '), ' {name} ')]"


def arrow_in(element):
    return len(element.xpath(f".//{of_class('up')}")) - len(element.xpath(f".//{of_class('down')}"))


class Reader:
    """Somebody who reads all that the product says, with a recount of each domain at hand."""

    def __init__(self, player, shops):
        self.player, self.today = player, None
        self.seen = {shop.domain: Recount() for shop in shops}
        self.acts = {}
        """Today's volume changes as sentences, each with its day and counts before and after."""
        self.told = defaultdict(list)
        """The sentences that each kind of reader has met so far."""

    def get(self, path):
        response = self.player.person.get(path)
        assert response.status_code == 200, path
        return response

    def open(self, path):
        return html.fromstring(self.get(path).text)

    def read_acts(self, reader, text):
        self.told[reader] += acts_in(text, self.acts)

    def read_domains(self, past):
        """Read each domain's page, the ads behind each mark, and the page of a past day."""
        self.acts, pages = {}, []
        for domain, seen in self.seen.items():
            pages.append(page := self.open(f"/domains/{domain}"))
            self._read_year(page, seen, self.today)
            self._read_running(page, domain, seen)
            for mark in page.xpath(f"//{of_class('as-table')}/p/a[not(contains(@href, '.csv'))]"):
                sentence, link = " ".join(mark.text.split()), mark.get("href")
                opened = int(texts(self.open(link), "//h1")[0].split()[0].replace("No", "0"))
                self.acts[sentence] = check_act(sentence, link, seen, self.today, opened=opened)
            if past:
                pages.append(page := self.open(f"/domains/{domain}?on={past}"))
                self._read_year(page, seen, past)
        for page in pages:
            self.read_acts("page", " ".join(page.xpath(_WORDS)))

    def _read_running(self, page, domain, seen):
        """Formats and advertisers add up to the count, and its file has exactly those ads."""
        running = seen.running(seen.checked_on)
        formats = texts(page, f"//{of_class('keys')}//b")
        for numbers in (formats, texts(page, f"//{of_class('figure')}")):
            assert sum(map(int, numbers)) == len(running), domain
        rows = csv.DictReader(StringIO(self.get(f"/domains/{domain}/ads.csv?shown=running").text))
        listed = Counter((row["format"], row["first_shown"], row["last_shown"]) for row in rows)
        assert listed == Counter((ad.format, str(ad.first_day), str(ad.last_day)) for ad in running)

    def _read_year(self, page, seen, end):
        # The heading has the beginning of the line that "About these numbers" gives in full.
        [heading] = texts(page, "//*[@id='running']")
        [line] = texts(page, "//*[@id='comparison']/span") or [heading]
        heading = re.sub(r" \(a month or two \w+\)", "", heading.lower())
        short_line = re.sub(r" \([^()]* before\)", "", line.lower())  # Those have no arrow.
        assert re.sub(r"^no running", "0 running", short_line).startswith(heading)
        for days in re.findall(
            r"figure is the daily average from (.+?) to (.+?)\.", page.text_content()
        ):
            earlier = [end - 59 * DAY, end - 30 * DAY]
            assert list(map(read_day, days, earlier)) == earlier
        arrow = arrow_in(page.get_element_by_id("running"))
        check_fact_line(line, arrow, seen, (end - 29 * DAY, end), today=self.today)
        last = min(end, seen.checked_on)
        [table] = page.xpath(f"//{of_class('as-table')}/table")
        formats = [one.lower() for one in texts(table, ".//thead//th")[2:]]
        rows = [texts(row, "*") for row in table.xpath(".//tbody/tr")]
        assert len(rows) >= 45
        for week, (when, *cells) in enumerate(rows):
            day = last - 7 * week * DAY
            running = Counter(ad.format for ad in seen.running(day))
            counts = [running.total(), *(running[one] for one in formats)]
            assert read_day(when.split(",")[0], self.today) == day
            is_low = week == 0 and heading.startswith("at least")
            counts[0] = f"at least {counts[0]}" if is_low else counts[0]
            assert cells == ["–" if seen.count(day) is None else str(one) for one in counts], when
        assert self._last_column(page) == len(seen.running(last))

    def _last_column(self, chart):
        """Return the height at which the highest area of a chart ends."""
        paths = chart.xpath(".//path[starts-with(@class, 'as-')]/@d")
        return int(re.search(r"V-?(\d+)h\d+V0Z$", paths[0])[1]) if paths else 0

    def read_list(self, first=None, last=None):
        """Read the list and its report, for a period or else for the last 30 days."""
        query = f"?from={first}&to={last}" if first else ""
        period = (first, last) if first else (self.today - 29 * DAY, self.today)
        self._read_averages_in_file(query, *period)
        for reader, path in (("list", ""), ("report", "/report")):
            page = self.open(f"{self.player.list_path}{path}{query}")
            is_month = period[0].day == (period[1] + DAY).day == 1
            is_short = reader == "list" and period[1] - period[0] < 29 * DAY and not is_month
            self._read_timelines(page, *period, is_since_start=is_short)
            self.read_acts(reader, " ".join(page.xpath(_WORDS)))
            for row in page.xpath(f"//{of_class('sorted')}//tbody/tr[th]"):
                if seen := self._seen_of(texts(row, "th")[0]):
                    [cell] = texts(row, "td[contains(@data-after, 'running')]")
                    count = int(cell.removeprefix("at least ").split()[0])
                    assert count == seen.count(seen.checked_on)

    def _read_averages_in_file(self, query, first, last):
        file = self.get(f"{self.player.list_path}/domains.csv{query}").text.lstrip("\ufeff")
        periods = (first, last), period_before(first, last, is_over=last < self.today)
        rows = {row["domain"]: row for row in csv.DictReader(StringIO(file))}
        for domain, seen in self.seen.items():
            cells = [rows[domain][f"average_running_ads{end}"] for end in ("", "_before")]
            averages = (seen.average(*days) for days in periods)
            assert cells == ["" if ads is None else str(whole(ads)) for ads in averages], domain

    def read_inbox(self):
        """Read the rows of the six domains with the most running ads."""
        page, period = self.open("/"), (self.today - 29 * DAY, self.today)
        self._read_timelines(page, *period, rows=6)
        self.read_acts("inbox", " ".join(page.xpath(_WORDS)))
        ranked = (
            (self.today - one.checked_on > 14 * DAY, -one.count(one.checked_on))
            for one in self.seen.values()
        )
        with_idle_client = sorted([*ranked, (False, 0)])
        counts = [str(-ads) for _is_outdated, ads in with_idle_client[:6]]
        assert texts(page, f"//{of_class('tally')}//b") == counts

    def read_table_of_mail(self, mail):
        """Read the running ads in the HTML and in the plain text of a weekly e-mail."""
        page = html.fromstring(mail.get_body(["html"]).get_content())
        rows = [texts(row, "td/*") for row in page.xpath("//table[@id='running']//tr[td]")]
        own = [row for row in rows if row[1] in self.seen]
        assert len(own) == len(self.seen)
        for ads, domain, change in own:
            assert f" {ads} {domain}: {change} " in " ".join(mail_text(mail).split())
            joint = " " if change.startswith("on ") else ", "
            if re.match(r"none since|\d+ left", change):
                joint = "; "
            arrow, period = (
                ("up from" in change) - ("down from" in change),
                (self.today - 29 * DAY, self.today),
            )
            check_fact_line(
                f"{ads} running ads{joint}{change}",
                arrow,
                self.seen[domain],
                period,
                today=self.today,
            )

    def _seen_of(self, name):
        return self.seen.get(re.match(r"\w+", name)[0].lower() + ".example")

    def _read_timelines(self, page, first, last, rows=None, *, is_since_start=False):
        items = page.xpath(f"//{of_class('timelines')}/li")
        lines = [(seen, one) for one in items if (seen := self._seen_of(texts(one, ".//h3")[0]))]
        is_client_shown = IDLE_CLIENT in texts(page, f"//{of_class('timelines')}//h3")
        assert len(lines) == (rows - is_client_shown if rows else len(self.seen))
        numbers = []
        for seen, item in lines:
            shown = ". ".join(texts(item, "div/p")), arrow_in(item), seen, (first, last)
            if is_since_start:
                numbers.append(check_line_since_start(*shown, today=self.today))
            else:
                numbers.append(check_fact_line(*shown, today=self.today, is_over=last < self.today))
            assert self._last_column(item) == len(seen.running(min(last, seen.checked_on)))
        known = [ads for ads in numbers if ads is not None]
        bars = [
            bar
            for _seen, item in lines
            for bar in item.xpath(f".//{of_class('share')}/rect/@width")
        ]
        assert bars == [f"{ceil(100 * ads / max(known))}%" for ads in known]
        if last < self.today:
            assert known == sorted(known, reverse=True)
        [table] = page.xpath(f"//{of_class('as-table')}//table")
        months = [read_day(f"1 {one}", last) for one in texts(table, ".//thead//th")[1:]]
        ends = [
            min(month.replace(day=monthrange(month.year, month.month)[1]), last) for month in months
        ]
        starts = [max(month, last - 364 * DAY) for month in months]
        for name, *cells in (texts(row, "*") for row in table.xpath(".//tbody/tr")):
            if seen := self._seen_of(name):
                assert cells == list(map(written, map(seen.average, starts, ends))), name

    def read_files(self):
        path = self.player.list_path
        files = [
            self.get(one).text.lstrip("\ufeff") for one in (f"{path}/domains.csv", "/watch.csv")
        ]
        tables = [list(csv.DictReader(StringIO(one))) for one in files]
        tables.append(self.get(f"/api/v1{path}").json["rows"])
        tables.append([self.get(f"/api/v1/domains/{one}").json for one in self.seen])
        for rows in tables:
            assert self._read_counts(rows) == len(self.seen)
        self.read_acts("csv", files[1])
        news = self.get("/api/v1/news?after=0").json["events"]
        self._read_events("api", [one for one in news if one["kind"] in ACTS])

    def read_webhook(self, body):
        self._read_counts(body["domains"])
        acts_in(body["text"], self.acts)
        events = [event for one in body["domains"] for kind in ACTS for event in one[kind]]
        self._read_events("webhook", events)

    def _read_counts(self, rows):
        own = [(row, self.seen[row["domain"]]) for row in rows if row["domain"] in self.seen]
        for row, seen in own:
            assert int(row["running_ads"]) == seen.count(seen.checked_on), row
        return len(own)

    def _read_events(self, reader, events):
        for event in events:
            [sentence] = acts_in(event["sentence"], self.acts)
            figures = (
                date.fromisoformat(event["day"]),
                event["running_before"],
                event["running_after"],
            )
            assert figures == self.acts[sentence], event
            self.told[reader].append(sentence)


@pytest.fixture
def receiver():
    with HTTPServer(("127.0.0.1", 0), Receiver) as server:
        server.received = []
        Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize("seed", range(sample(2, soak=30)))
def test_every_figure_equals_a_recount(empty_database_url, redis_url, receiver, seed):
    random, every = Random(seed), 1 if seed % 2 else 7
    start = date(2025, 1, 1) + timedelta(random.randrange(365))
    shops = invent(random, start)
    days = range(0, LAST_DAY + 1, every)
    read_on = {LAST_DAY, *random.sample(days[1:-1], 3)}
    stops_told = defaultdict(list)

    with open_player(empty_database_url, redis_url) as player:
        reader = Reader(player, shops)
        for day in days:
            reader.today = today = start + timedelta(day)
            listings = [shop.listing(day) for shop in shops]
            mails = player.play_day(today, listings, is_last=day == LAST_DAY)
            if not day:
                hook = f"http://127.0.0.1:{receiver.server_port}/"
                choice = SubscriptionOptions(frequency=Frequency.DAILY, hour=22)
                player.site.services.subscriptions.add(player.person.id, choice, hook)
            for listing in listings:
                assert player.searches.pop(listing.domain), "each domain is checked"
                reader.seen[listing.domain].see(today, listing.ads)
            hooks, receiver.received = [body for _path, body in receiver.received], []
            has_acts = any(one[kind] for body in hooks for one in body["domains"] for kind in ACTS)
            past = today - random.choice((1, 2, random.randint(3, 30))) * DAY
            if day in read_on or mails or has_acts:
                reader.read_domains(past if day in read_on else None)
                reader.read_files()
            if day in read_on:
                reader.read_inbox()
                reader.read_list()
                reader.read_list(past - random.randint(6, 40) * DAY, past)
            month = today.replace(day=1)
            for _ in range(4 * (day == LAST_DAY)):
                month, end = (month - DAY).replace(day=1), month - DAY
                reader.read_list(month, end)
            for body in hooks:
                reader.read_webhook(body)
                stops_told["webhook"] += [
                    (one["domain"], day) for one in body["domains"] for _ in one["ads_stopped"]
                ]
            for mail in mails:
                reader.read_table_of_mail(mail)
                reader.read_acts("mail", mail["Subject"])
                body = " ".join(mail_text(mail).split("\n", 1)[1].split())
                reader.read_acts("mail", body)
                stops_told["mail"] += re.findall(r"(\w+) appears to have|last seen with", body)

    [stopped] = [shop for shop in shops if shop.stop is not None]
    [(domain, told_on)] = stops_told["webhook"]
    assert (domain, stops_told["mail"]) == (stopped.domain, [stopped.name])
    assert 0 <= told_on - (stopped.stop + 14) <= every
    assert {one for one, sentences in reader.told.items() if sentences} >= READERS
    subjects = Counter(
        one.split()[0] for one, (day, *_) in reader.acts.items() if day > start - 60 * DAY
    )
    assert (subjects["Oak"], subjects["Bright"], subjects["Rowan"]) == (1, 1, 0), reader.acts
    assert [one for one in reader.acts if re.match(r"(Elm|Teak) (?!launched)", one)] == []
