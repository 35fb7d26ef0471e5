"""Feeds of what is new: for a domain, and for all that a person follows. Atom or JSON Feed."""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any
from uuid import UUID
from xml.etree import ElementTree as ET

from flask import Response, render_template, request, url_for

from ppcfetch.catalogue.wordings import fold_ads
from ppcfetch.errors import NotFound
from ppcfetch.reporting.inbox.watched import read_feed_events
from ppcfetch.tracking.brands.news import BrandNews
from ppcfetch.tracking.events.kinds import SHOWN, Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.feed import FeedEntry, read_addresses_until, read_feed_page
from ppcfetch.tracking.news.reading.selection import Span, read_events
from ppcfetch.tracking.news.words.descriptions import describe
from ppcfetch.tracking.watches.news import read_now
from ppcfetch.words import _
from web.http.targets import target_of
from web.http.visitor import keep_private, services
from web.inbox.selection import whole_number
from web.inbox.summary import count_more, count_warnings, history_address
from web.pages import blueprint

DOMAIN_DAYS, LIST_DAYS = timedelta(days=30), timedelta(days=7)
"""How far feeds look back."""
ADS = 12
"""Different ads in an entry."""
ATOM = "http://www.w3.org/2005/Atom"
JSON_FEED = "https://jsonfeed.org/version/1.1"
BEGINNING = datetime(2026, 1, 1, tzinfo=UTC)
"""When a feed without entries was updated."""
IDS = "http://ppcfetch.invalid"
"""What IDs begin with instead of the site's address, which may change. It leads nowhere."""
_NOT_XML = re.compile("[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")

ET.register_namespace("", ATOM)


@dataclass(frozen=True, slots=True)
class Feed:
    """What both formats say."""

    title: str
    page: str
    """The address of the page that shows the same."""
    items: Sequence["Item"]
    next: str | None = None
    """The address of the feed's next page."""


@dataclass(frozen=True, slots=True)
class Item:
    """An entry, as readers show it."""

    address: str
    """Of the page that shows the same."""
    title: str
    updated: datetime
    html: str
    name: str | None = None
    """Its ID, unless that comes from its address and time."""


@blueprint.get("/domains/<domain>/new.<any(atom, json):kind>")
@blueprint.get("/advertisers/<advertiser:domain>/new.<any(atom, json):kind>")
def domain_feed(domain: str, kind: str) -> Response:
    """Return what the last checks of a domain have found."""
    name = target_of(domain)
    progress = services().catalogue.progress(name)  # raises if nobody has looked it up
    read = services().catalogue.read
    events = read(read_events, [name], Span(known_after=read(read_now) - DOMAIN_DAYS))
    page = url_for("domains.show", domain=name.name, _external=True)
    heading = _("New ads by {}") if name.advertiser_id else _("New ads for {}")
    response = FORMATS[kind](_feed(heading.format(progress.title), page, events, with_domain=False))
    if progress.is_unlisted:
        response.headers["X-Robots-Tag"] = "noindex"
    return response


@blueprint.get("/watch/<uuid:feed>.<any(atom, json):kind>")
def watch_feed(feed: UUID, kind: str) -> Response:
    """Return what is new on a person's domains to anyone who knows the secret address."""
    keep_private()
    owner = services().visits.owner_of(feed)
    if owner is None:
        raise NotFound("there is no such feed")
    events = services().catalogue.read(read_feed_events, owner, LIST_DAYS)
    page = url_for("pages.home", _external=True)
    return FORMATS[kind](_feed(_("What is new on your domains"), page, events, with_domain=True))


def _feed(title: str, page: str, events: Sequence[Event], *, with_domain: bool) -> Feed:
    """Return the page of a feed that the address asks for. Its last entry counts the rest."""
    number = whole_number(request.args.get("page")) or 1
    found = services().catalogue.read(read_feed_page, events, number, ads=SHOWN)
    items = [
        _brand_item(entry)
        if entry.events[0].kind is Kind.BRAND
        else _item(entry, with_domain=with_domain)
        for entry in found.entries
    ]
    if not found.rest:
        return Feed(title, page, items)
    following = f"{request.base_url}?page={number + 1}"
    return Feed(title, page, [*items, _rest_item(found.rest, with_domain=with_domain)], following)


def _item(entry: FeedEntry, *, with_domain: bool) -> Item:
    first = entry.events[0]
    lines = [describe(event, first.known_at) for event in entry.events]
    ads = {ad.ids: (ad, event) for event in entry.events for ad in event.shown}.values()
    html = render_template(
        "inbox/feed_entry.html",
        lines=lines,
        more=count_more(entry.more) if entry.more else "",
        more_address=history_address(first.domain),
        ads=fold_ads(ad for ad, _event in ads)[:ADS],
        names={event.advertiser_id: event.advertiser for _ad, event in ads},
    )
    return Item(
        address=url_for(
            "pages.fetch", domain=first.domain.name, fetch_id=first.fetch_id, _external=True
        ),
        title=f"{first.title}: {lines[0]}"
        if with_domain and not lines[0].is_sentence
        else str(lines[0]),
        updated=first.known_at,
        html=html,
    )


def _brand_item(entry: FeedEntry) -> Item:
    found = [one.finding for one in entry.events if isinstance(one.finding, BrandNews)]
    first, count = found[0], len(found) + entry.more
    said = f"{first.label} {first.claim}" if count == 1 else _("{} findings").format(count)
    moment = _moment(first.found_at)
    page, title = "brands.show", _("Brand alert for {}: {}")
    place: dict[str, Any] = {"domain": first.domain.name}
    if first.rival and first.quote:
        page, title = "pages.ad", _("A rival names {}: {}")
        place = {"advertiser_id": first.target.name, "creative_id": first.quote.creative_id}
    return Item(
        address=url_for(page, **place, found=moment, _external=True),
        title=title.format(first.domain.unicode, said),
        updated=first.found_at,
        html=render_template("inbox/brand_entry.html", found=found),
    )


def _rest_item(events: Sequence[Event], *, with_domain: bool) -> Item:
    """Return the entry that counts what a page leaves out. Readers show one such entry a day."""
    latest = max(one.known_at for one in events).astimezone(UTC)
    address = history_address(events[0].domain)
    if with_domain:
        first_day = min(one.day for one in events)
        address = url_for("pages.home", since=first_day, _external=True)
    title = ", ".join(filter(None, (count_more(len(events)), count_warnings(events))))
    html = render_template(
        "inbox/feed_entry.html", lines=(), more=title, more_address=address, ads=()
    )
    day = latest.replace(hour=0, minute=0, second=0, microsecond=0)
    return Item(address, title, day, html, name=f"{IDS}{request.path}#more-{day:%Y%m%d}")


def _with_ids(feed: Feed) -> Iterator[tuple[str, Item]]:
    """Yield the entries with IDs that stay the same, so that readers show each once.

    The time tells apart the checks of two sites, or from before and after a restore.
    """
    until = services().catalogue.read(read_addresses_until)
    for item in feed.items:
        if item.name:
            yield item.name, item
        elif until is not None and item.updated <= until:
            yield item.address, item
        else:
            path = item.address.removeprefix(request.root_url)
            yield f"{IDS}/{path}#{_moment(item.updated)}", item


def _atom(feed: Feed) -> Response:
    root = ET.Element(_name("feed"))
    _add(root, "id", request.base_url)
    _add(root, "title", feed.title)
    _add(root, "updated", _time(max((item.updated for item in feed.items), default=BEGINNING)))
    _add(_add(root, "author"), "name", "ppcfetch")
    _add(root, "link", rel="self", href=request.base_url, type="application/atom+xml")
    _add(root, "link", rel="alternate", href=feed.page, type="text/html")
    if feed.next:
        _add(root, "link", rel="next", href=feed.next, type="application/atom+xml")
    for name, item in _with_ids(feed):
        entry = _add(root, "entry")
        _add(entry, "id", name)
        _add(entry, "title", item.title)
        _add(entry, "updated", _time(item.updated))
        _add(entry, "link", rel="alternate", href=item.address, type="text/html")
        _add(entry, "content", item.html, type="html")
    body = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return Response(body, mimetype="application/atom+xml")


def _json(feed: Feed) -> Response:
    found = {
        "version": JSON_FEED,
        "title": feed.title,
        "home_page_url": feed.page,
        "feed_url": request.base_url,
        **({"next_url": feed.next} if feed.next else {}),
        "items": [
            {
                "id": name,
                "url": item.address,
                "title": item.title,
                "date_published": _time(item.updated),
                "content_html": item.html,
            }
            for name, item in _with_ids(feed)
        ],
    }
    return Response(json.dumps(found, ensure_ascii=False), mimetype="application/feed+json")


FORMATS: Mapping[str, Callable[[Feed], Response]] = {"atom": _atom, "json": _json}


def _add(parent: ET.Element, name: str, text: str | None = None, **attributes: str) -> ET.Element:
    """Add an element, without characters that XML does not allow."""
    element = ET.SubElement(parent, _name(name), attributes)
    element.text = text and _NOT_XML.sub("", text)
    return element


def _name(name: str) -> str:
    return f"{{{ATOM}}}{name}"


def _moment(when: datetime) -> str:
    return f"{when.astimezone(UTC):%Y%m%d%H%M%S%f}"


def _time(when: datetime) -> str:
    return f"{when.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}"
