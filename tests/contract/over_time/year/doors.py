"""What a person reads in the inbox, a feed, a notification, History and the API.

Each function follows every link to what was left out, checks the count that the link states, and
returns all sentences in the order in which they are met.
"""

import re
from collections import Counter

from lxml import html

_ROUTINE = re.compile(r"(?<= \+)\d[\d,]*")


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


def _inbox_rows(section):
    """Return the rows, folded or not, and each domain in the fold of routine new ads."""
    return list(map(_text, section.xpath(".//li | details[@class='routine']//a")))


def _count(rows):
    """Return how many rows there are, where one of routine new ads counts as its ads."""
    return sum(_number(ads[0]) if (ads := _ROUTINE.search(row)) else 1 for row in rows)


def read_inbox(person, address="/"):
    """A domain in several lists is shown under one, but is on the own page of each."""
    rows, counted = Counter(), 0
    for page in _pages(person, address):
        for section in page.xpath("//section[ul[@class='inbox-events']]"):
            shown = _inbox_rows(section)
            counted += _count(shown)
            rows |= Counter(shown)
            for link in section.xpath("p/a"):
                counted += sum(
                    map(_number, re.findall(r"[\d,]+ (?:update|minor|new ad)", _text(link)))
                )
                rows |= Counter(read_inbox(person, link.get("href")))
    expect("the inbox counts the rest", counted, _count(rows.elements()))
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
    new_ad_lines = [line for line in lines if re.match(r"New ads: |(\[.*] )?[\d,]+ new ad", line)]
    named = [
        part
        for line in lines
        if line not in new_ad_lines
        and not re.match("Not checked|Not all ads|Could not|News about|.*: http", line)
        for part in re.split(r"(?<=\d); (?!other accounts)|(?<=\.) (?=\[|A new|Somebody)", line)
    ]
    link = message["links"][-1]
    whole = read_inbox(person, link["url"])
    counted = _number(link["text"]) if "more" in link["text"] else 0
    routine = list(filter(_ROUTINE.search, whole))
    rows = [row for row in whole if row not in routine]
    if minor := re.search(r"Your inbox also has ([\d,]+) minor", message["text"]):
        counted += _number(minor[1])
    new_ad_lines += re.findall(r"Your inbox also has .*", message["text"])
    told = re.findall(r"\+\d[\d,]*|[\d,]+ new ad", " ".join(new_ad_lines))
    expect("a notification counts the new ads", sum(map(_number, told)), _count(routine))
    expect(f"a notification counts the rest, {message['text']}", len(named) + counted, len(rows))
    domains = {re.search(r"[\w-]+\.example", row)[0] for row in whole}
    more = message.get("more", {"domains": 0})
    expect("its data counts the rest", len(message["domains"]) + more["domains"], len(domains))
    if more["domains"]:
        events, _ = read_api(person, more["api_url"])
        expect("its data links the rest", {one["domain"] for one in events}, domains)
    return named, whole
