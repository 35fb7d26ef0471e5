"""Feeds of what is new: for a domain, and for all that a person watches. Atom or JSON Feed."""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from uuid import UUID
from xml.etree import ElementTree as ET

from flask import Response, render_template, request, url_for

from ppcfetch.brands.news import BrandNews, read_brand_feed
from ppcfetch.catalogue.wordings import fold_ads
from ppcfetch.errors import NotFound
from ppcfetch.following.feed import Entry, read_addresses_until, read_recent
from ppcfetch.following.news_words import headline, lines
from ppcfetch.inbox.feed import read_own_feed
from ppcfetch.words import _
from web.http.targets import target_of
from web.http.visitor import keep_private, services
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


@dataclass(frozen=True, slots=True)
class Item:
    """An entry, as readers show it."""

    address: str
    """Of the page that shows the same."""
    title: str
    updated: datetime
    html: str


@blueprint.get("/domains/<domain>/new.<any(atom, json):kind>")
@blueprint.get("/advertisers/<advertiser:domain>/new.<any(atom, json):kind>")
def domain_feed(domain: str, kind: str) -> Response:
    """Return what the last checks of a domain have found."""
    name = target_of(domain)
    title = services().catalogue.progress(name).title  # raises if nobody has looked it up
    entries = services().catalogue.read(read_recent, [name], DOMAIN_DAYS)
    page = url_for("domains.show", domain=name.name, _external=True)
    items = [_item(entry, with_domain=False) for entry in entries]
    heading = _("New ads by {}") if name.advertiser_id else _("New ads for {}")
    return FORMATS[kind](Feed(heading.format(title), page, items))


@blueprint.get("/watch/<uuid:feed>.<any(atom, json):kind>")
def watch_feed(feed: UUID, kind: str) -> Response:
    """Return what is new on a person's domains to anyone who knows the secret address."""
    keep_private()
    owner = services().visits.owner_of(feed)
    if owner is None:
        raise NotFound("there is no such feed")
    entries = services().catalogue.read(read_own_feed, owner, LIST_DAYS)
    page = url_for("pages.home", _external=True)
    items = [_item(entry, with_domain=True) for entry in entries]
    items += map(_brand_item, services().catalogue.read(read_brand_feed, owner, LIST_DAYS))
    items.sort(key=lambda item: item.updated, reverse=True)
    return FORMATS[kind](Feed(_("What is new on your domains"), page, items))


def _item(entry: Entry, *, with_domain: bool) -> Item:
    news = entry.news
    title = headline(news, entry.checked_at)
    address = url_for(
        "pages.fetch", domain=news.domain.name, fetch_id=entry.fetch_id, _external=True
    )
    html = render_template(
        "inbox/feed_entry.html",
        lines=lines(news, entry.checked_at),
        ads=fold_ads(news.ads)[:ADS],
        twins=news.twins,
    )
    return Item(
        address=address,
        title=f"{news.title}: {title}" if with_domain else title,
        updated=entry.checked_at,
        html=html,
    )


def _brand_item(found: Sequence[BrandNews]) -> Item:
    first = found[0]
    moment = _moment(first.found_at)
    said = (
        f"{first.label} {first.claim}" if len(found) == 1 else _("{} findings").format(len(found))
    )
    return Item(
        address=url_for("brands.show", domain=first.domain.name, found=moment, _external=True),
        title=_("Brand alert for {}: {}").format(first.domain.unicode, said),
        updated=first.found_at,
        html=render_template("inbox/brand_entry.html", found=found[:ADS]),
    )


def _with_ids(feed: Feed) -> Iterator[tuple[str, Item]]:
    """Yield the entries with IDs that stay the same, so that readers show each once.

    The time tells apart the checks of two sites, or from before and after a restore.
    """
    until = services().catalogue.read(read_addresses_until)
    for item in feed.items:
        if until is not None and item.updated <= until:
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
