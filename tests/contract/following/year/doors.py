"""What a person reads in the inbox, a feed, a notification, History and the API.

Each function follows every link to what was left out, checks the count that the link states, and
returns all sentences in the order in which they are met.
"""

import re
from collections import Counter

from lxml import html


def expect(promise, found, wanted):
    assert found == wanted, f"{promise}: {found!r} instead of {wanted!r}"


def _text(element):
    for replaced in element.xpath(".//del"):
        replaced.drop_tree()
    return " ".join(element.text_content().split())


def _number(text):
    return int(re.search(r"\d[\d,]*", text)[0].replace(",", ""))


def _pages(person, address):
    while address:
        page = html.fromstring(person.get(address).text)
        yield page
        [address] = page.xpath("//a[@rel='next']/@href") or [None]


def _inbox_rows(part):
    """Return the rows, and each domain in the fold of routine new ads below them."""
    return list(map(_text, part.xpath("li | following-sibling::details[@class='routine']//a")))


def read_inbox(person, address="/"):
    """A domain in several lists is shown under one, but is on the own page of each."""
    rows, counted = Counter(), 0
    for page in _pages(person, address):
        for events in page.xpath("//ul[@class='inbox-events']"):
            shown = _inbox_rows(events)
            counted += len(shown)
            rows |= Counter(shown)
            for link in events.xpath("following-sibling::p/a"):
                counted += _number(_text(link))
                rows |= Counter(read_inbox(person, link.get("href")))
    expect("the inbox counts the rest", counted, rows.total())
    return list(rows.elements())


def mark_as_read(person):
    page = html.fromstring(person.get("/").text)
    for position in page.xpath("//input[@name='position']/@value"):
        person.post("/watch/read", position=position)


def read_feed(person):
    """Return the sentences of each entry by its ID."""
    [address] = html.fromstring(person.get("/").text).xpath("//a[text()='JSON']/@href")
    entries = {}
    while address:
        feed = person.get(address).json
        address = feed.get("next_url")
        for item in feed["items"][: -1 if address else None]:
            assert item["id"] not in entries, "an entry is on one page"
            lines = html.fromstring(f"<div>{item['content_html']}</div>").xpath("//li")
            entries[item["id"]] = list(map(_text, lines))
    return entries


def read_api(person, address):
    """Return the events, and the position after which the next ones are asked for."""
    events = []
    while address:
        answer = person.get(address).json
        events += answer["events"]
        address = answer["next"]
    expect("the API counts its events", answer["event_count"], len(events))
    return events, answer["position"]


def read_history(person, domain, first_day):
    pages = _pages(person, f"/domains/{domain}/history?from={first_day}")
    return [_text(row) for page in pages for row in page.xpath("//main/ul[@class='events']/li")]


def read_notification(person, message):
    """Return the sentences that a webhook names, and all that are on the page that it links."""
    lines = [line for line in message["text"].splitlines() if ".example" in line]
    named = [
        part
        for line in lines
        if not re.match("Not checked|Could not|.*: http", line)
        for part in re.split(r"(?<=\d); |(?<=example\)\.) ", line)
    ]
    link = message["links"][-1]
    whole = read_inbox(person, link["url"])
    counted = _number(link["text"]) if "more" in link["text"] else 0
    rows = whole
    if aside := re.search(r"Your inbox also has .*?([\d,]+) new ads?\.", message["text"]):
        routine = [row for row in whole if re.search(r" \+[\d,]+$", row)]
        ads = sum(_number(row.rpartition("+")[2]) for row in routine)
        if not any(re.search(r"\+\d|new ads? for", one) for one in named):
            expect("a notification counts the new ads", _number(aside[1]), ads)
            rows = [row for row in whole if row not in routine]
        else:  # It has nothing but new ads, and names the first domains.
            shown = re.findall(r"\+([\d,]+)|([\d,]+) new ads? for", " ".join(named))
            told = sum(_number(plus or lead) for plus, lead in shown)
            expect("a notification counts the new ads", told + _number(aside[1]), ads)
            counted = len(routine) - len(named)
    expect("a notification counts the rest", len(named) + counted, len(rows))
    domains = {re.search(r"[\w-]+\.example", row)[0] for row in whole}
    more = message.get("more", {"domains": 0})
    expect("its data counts the rest", len(message["domains"]) + more["domains"], len(domains))
    if more["domains"]:
        events, _ = read_api(person, more["api_url"])
        expect("its data links the rest", {one["domain"] for one in events}, domains)
    return named, whole
