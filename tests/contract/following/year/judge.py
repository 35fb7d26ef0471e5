"""Compare what people get through each door with the model."""

import csv
import re
from io import StringIO

from lxml import html

from tests.contract.following.year.installation import BEGINNING, DAY
from tests.contract.following.year.model import BRAND, DOMAINS, RECENT, target_of

KEPT_DAYS = 60
"""How long checks and jobs are kept."""
WORDS = {
    "own": "Own account",
    "partner": "Partner",
    "other": "Somebody else",
    "unknown": "Not reviewed",
}


def expect(promise, found, wanted):
    assert found == wanted, f"{promise}: {found!r} instead of {wanted!r}"


def _table(response):
    return {row["domain"]: row for row in csv.DictReader(StringIO(response.text.lstrip("\ufeff")))}


def _numbers(row, *names):
    return tuple(None if row.get(name) in {None, ""} else int(row[name]) for name in names)


def _names(advertisers):
    return {one["name"] for one in advertisers}


def judge_domain(model, who, person, name):
    """Its page and the API."""
    domain = model.domains[name]
    if not (domain.checks and domain.ads):
        return
    active, new, ads = domain.figures()
    page = html.fromstring(person.get(f"/domains/{name}").text)
    shown = [int(one.text_content()) for one in page.xpath("//dd[@class='big']")[:3]]
    expect("the page has the figures", shown, [active, len(domain.paying()), new])
    answer = person.get(f"/api/v1/domains/{name}").json
    expect("the API has the figures", _numbers(answer, "active", "new", "ads"), (active, new, ads))
    warned = {one["advertiser"] for one in answer["advertisers"] if one["account"] == "other"}
    expect(
        "nobody silences a warning", warned & domain.paying(), model.paying_as("other", who, name)
    )


def judge_list(model, who, person, list_id, *, running):
    """Its table, its file and the API. Rows of running checks may still show the check before."""
    kept = model.lists[list_id]
    paths = (f"/lists/{list_id}", f"/lists/{list_id}/domains.csv", f"/api/v1/lists/{list_id}")
    page, file, answer = responses = list(map(person.get, paths))
    status = 200 if kept.is_visible_to(who) else 404
    expect("a list is seen if own or shared", {one.status_code for one in responses}, {status})
    if page.status_code != 200:
        return
    expect("a list has its owner", answer.json["is_own"], kept.owner == who)
    table = {
        row[0].text_content().strip(): row.text_content()
        for row in html.fromstring(page.text).xpath("//tbody/tr")
    }
    lines, rows = _table(file), {row["domain"]: row for row in answer.json["rows"]}
    expect("a list has its domains", [set(table), set(lines), set(rows)], [set(kept.domains)] * 3)
    expect("table and file have one order", list(table), list(lines))
    for name in set(kept.domains) - set(running):
        figures, unreviewed = model.domains[name].figures(), model.paying_as("unknown", who, name)
        for row in (lines[name], rows[name]):
            expect("a list has the figures", _numbers(row, "active", "ads"), figures[::2])
            expect("a list counts new ads", _numbers(row, "new"), figures[1:2])
            expect("a list counts the unreviewed", int(row.get("unreviewed") or 0), len(unreviewed))
        named = set(filter(None, lines[name].get("unreviewed_advertisers", "").split("; ")))
        expect("the file names the unreviewed", named, unreviewed)
        expect(
            "the table names one", any(one in table[name] for one in unreviewed), bool(unreviewed)
        )
        is_warning = bool(model.paying_as("other", who, name))
        expect("nobody silences a warning", bool(lines[name]["active_of_other"]), is_warning)


def judge_watchlist(model, who, person):
    """The inbox, its file, its feed and the API, for the last week."""
    first = model.today - RECENT + 1
    since, moment = f"?since={BEGINNING + first * DAY:%F}", model.moment_before(first)
    news = {name: model.domains[name].news(moment) for name in model.watched_by(who)}
    wanted = {name: new for name, (new, *_) in news.items() if new}
    page = html.fromstring(person.get(f"/watch{since}").text)
    lines = _table(person.get(f"/watch.csv{since}"))
    answer = person.get(f"/api/v1/news{since}").json["domains"]
    expect("the watchlist has every domain", set(lines), set(news))
    rows = _rows(page)
    for found in (
        {name: row[2].text_content().strip() for name, row in rows.items() if name in news},
        {name: line["new"] for name, line in lines.items()},
        {one["domain"]: str(one["new"]) for one in answer},
    ):
        counts = {name: int(new) for name, new in found.items() if new.isdigit() and int(new)}
        expect("the watchlist counts new ads", counts, wanted)
    [address] = page.xpath("//a[text()='JSON']/@href")
    entries = [one for one in person.get(address).json["items"] if "/brands/" not in one["id"]]
    sentences = {one["domain"]: "\n".join(one["sentences"]) for one in answer}
    for name, (_, came, _, lost) in news.items():
        domain = model.domains[name]
        own = [entry["content_html"] for entry in entries if name in entry["id"]]
        latest_loss = [check for _, check in domain.since(moment) if check.lost][-1:]
        checks = [
            check
            for before, check in domain.since(moment)
            if check.new_since(before) or check in latest_loss or domain.came_in(before, check)
        ]
        worded = {(known, check.moment) for known, check, _ in domain.wordings if known > moment}
        expect("the feed has an entry for each time with news", len(own), len(checks) + len(worded))
        wanted = sorted(came), sorted(domain.new_wordings(moment)), bool(lost)
        expect("the feed tells each piece of news once", _told("\n".join(own)), wanted)
        expect("the API tells each piece of news once", _told(sentences.get(name, "")), wanted)
        _judge_row(rows.get(name), sentences.get(name, "").splitlines(), wanted)


def judge_visit(model, who, person, before):
    """The inbox names the wordings that became known since the visit before, and no others."""
    rows = _rows(html.fromstring(person.get("/").text))
    followed = model.in_inbox_of(who)
    expect("the inbox is about what a person follows", rows.keys() - followed, set())
    for name in followed if before else ():
        (lines, more), wanted = _lines(rows.get(name)), model.domains[name].new_wordings(before)
        _, named, _ = _told("\n".join(lines))
        wanted = wanted.intersection(named) if more else wanted
        expect("each wording is new at one visit", named, sorted(wanted))


def _rows(page):
    return {
        target_of(row[0].text_content().strip()): row
        for row in page.xpath("//section[@aria-labelledby='new']//tbody/tr")
    }


def _lines(row):
    """Return the news that a row names, and its link to the others."""
    if row is None:
        return [], []
    for replaced in row.xpath(".//del"):
        replaced.drop_tree()
    lines = [" ".join(one.text_content().split()) for one in row[1].xpath("span")]
    return lines, row[1].xpath("a/text()")


def _judge_row(row, sentences, wanted):
    """The inbox names the three weightiest pieces of a domain's news, and counts the others."""
    lines, more = _lines(row)
    folded = [one for one in sentences if not re.match(r"\d+ new ads?$|Could not", one)][3:]
    expect("the inbox counts the rest", more, [f"{len(folded)} more"] if folded else [])
    expect("the inbox tells each piece of news once", _told("\n".join(lines + folded)), wanted)


def _told(text):
    """Return who became active, the numbers of the new wordings, and whether ads are lost."""
    events = "New advertiser|Advertiser is back|Somebody else pays(?: again)?"
    return (
        sorted(re.findall(rf"(?:{events}): ([^,(]*[^,( ])", text)),
        sorted(map(int, re.findall(r"(?:New wording|Reworded): \S+ offer number (\d+)", text))),
        "No longer in the archive" in text,
    )


def judge_alert(model, who, person):
    shown = model.alerts[who].shown()
    for review in {"unknown", *(model.review(who, name) for name in shown)}:
        wanted = {name: len(shown[name].ads) for name in shown if model.review(who, name) == review}
        answer = person.get(f"/api/v1/brands/{BRAND}/findings?review={review}").json["findings"]
        expect("an alert finds each ad once", {one["name"]: one["ads"] for one in answer}, wanted)
        page = html.fromstring(person.get(f"/brands/{BRAND}?review={review}").text)
        named = page.xpath("//bdi[@class='suspect']/text()")
        expect("the page has each finding once", sorted(named), sorted(wanted))


def judge_report(model, path, visitor):
    """What a client reads: the chosen domains, with the verdicts that count for the author."""
    link, response = model.links.get(path), visitor.get(path)
    is_open = link is not None and link.who not in model.disabled
    expect("a link lasts as promised", response.status_code, 200 if is_open else 404)
    named = {name for name in DOMAINS if name in response.text}
    expect("a report names the chosen domains", named, model.named_by(link) if is_open else set())
    for row in html.fromstring(response.text).xpath("//*[@id='payers']//tbody/tr"):
        account = model.account(link.who, link.client, row.findtext(".//bdi"))
        expect("a report has its author's verdicts", row[1].text_content().strip(), WORDS[account])


def statements(model, people, visitor):
    """Return what people read about who pays: reports, headlines, figures and lists."""

    def read(browser, path, parts):
        return [one.text_content() for one in html.fromstring(browser.get(path).text).xpath(parts)]

    report = "//article/*[not(@id='basis')]"
    headline = "//*[@class='lead' or @class='big' or @class='warn'] | //*[@data-keep='payers']"
    ada = visitor if "ada" in model.disabled else people["ada"]
    return [
        *(read(visitor, path, report) for path in model.links),
        *(read(browser, f"/domains/{BRAND}", headline) for browser in (ada, visitor)),
        *(ada.get(f"/lists/{key}/domains.csv").text for key in _seen_by(model, "ada")[:1]),
    ]


def _seen_by(model, who):
    lists = () if who in model.disabled else model.lists.items()
    return [key for key, one in lists if one.is_visible_to(who)]


def judge_command(model, product):
    for row in product.show(DOMAINS):
        if (domain := model.domains[row["domain"]]).day is not None:
            expect("show has the figures", _numbers(row, "active", "new", "ads"), domain.figures())


def judge_message(model, subscription, received):
    """What a subscription got when its time came: all that it had not been told, and no more."""
    followed, wanted = model.followed_by(subscription), {}
    for name, since in followed.items():
        domain, told = model.domains[name], subscription.told
        first_check = domain.checks[0].moment if domain.checks else 0
        standing = set()
        if subscription.is_first or max(since, first_check) > told:
            standing = model.paying_as("unknown", subscription.who, name)
            standing |= model.paying_as("other", subscription.who, name)
        news = (*domain.news(told), standing, domain.new_wordings(told))
        if any(news) or (domain.failing or 0) > told:
            wanted[name] = news
    findings = model.findings_for(subscription)
    heard = [
        (one["name"], one["ads"]) for message in received for one in message.get("findings", ())
    ]
    expect("each finding is told once", sorted(heard), sorted(findings.items()))
    if model.today - model.days[subscription.told] >= KEPT_DAYS:
        return  # the checks to compare with are gone
    has_alert = subscription.list_id is None and subscription.who in model.alerts
    is_sent = wanted or findings or (subscription.even_if_nothing and (followed or has_alert))
    expect("a message is sent when there is news", len(received), int(bool(is_sent)))
    for message in received:
        found = {
            one["domain"]: (
                one["new_ads"],
                _names(one["new_advertisers"]),
                _names(one["gone_quiet"]),
                one["lost_ads"],
                _names(one["standing"]),
                {int(said["text"].split()[-1]) for said in one["new_wordings"]},
            )
            for one in message["domains"]
        }
        expect("each piece of news is told once", found, wanted)
        for one in message["domains"]:
            for payer in one["new_advertisers"]:
                account = model.account(subscription.who, one["domain"], payer["name"])
                expect("nobody silences a warning", payer["account"], account)
                assert one["is_warning"] or account != "other", "somebody else is a warning"
        if any(model.domains[name].failing for name in followed):
            is_calm = "Nothing is new on your" in message["text"]
            expect("what cannot be read is not called nothing new", is_calm, wanted=False)
