"""Serve news about ads as Atom or JSON Feed, for one domain or for all that a user follows.

An entry reports the changes that one check (a download of a domain's ads) has found, or the uses of
the user's brand that a brand alert has found.
"""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from uuid import UUID
from xml.etree import ElementTree as ET

from flask import Response, render_template, request, url_for
from markupsafe import escape

from ppcfetch.brand_alerts.news import BrandNews
from ppcfetch.catalogue.wordings import group_into_cards
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.events.kinds import MAX_AD_IDS
from ppcfetch.formatting import _
from ppcfetch.inbox.watched import read_feed_events
from ppcfetch.news.event import Event
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.feed import FeedEntry, read_feed_page, read_url_id_cutoff
from ppcfetch.news.queries.selection import read_events
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.news_kinds import Kind
from ppcfetch.watches.domain_status import read_now
from ppcfetch.watches.paused import read_paused_alerts
from web.http.long_lists import wait_for_news
from web.http.targets import parse_path_target
from web.http.visitor import keep_private, services
from web.inbox.selection import parse_whole_number
from web.inbox.summary import count_more, count_warnings, history_address
from web.pages import blueprint

DOMAIN_FEED_AGE, USER_FEED_AGE = timedelta(days=30), timedelta(days=7)
"""How far back a domain's feed and a user's feed look."""
MAX_ENTRY_ADS = 12
ATOM = "http://www.w3.org/2005/Atom"
JSON_FEED = "https://jsonfeed.org/version/1.1"
EMPTY_FEED_TIME = datetime(2026, 1, 1, tzinfo=UTC)
"""The fixed `updated` time of a feed without entries."""
ENTRY_ID_PREFIX = "http://ppcfetch.invalid"
"""The prefix of entry IDs. It is a dummy URL, because the site's real URL may change."""
_INVALID_XML_PATTERN = re.compile("[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")

ET.register_namespace("", ATOM)


@dataclass(frozen=True, slots=True)
class Feed:
    """One page of a feed, independent of the output format."""

    title: str
    page_url: str
    """The URL of the equivalent HTML page."""
    items: Sequence[FeedItem]
    next_url: str | None = None


@dataclass(frozen=True, slots=True)
class FeedItem:
    """One entry of a feed."""

    page_url: str
    """The URL of the equivalent HTML page."""
    title: str
    updated: datetime
    html: str
    entry_id: str | None = None
    """An explicit entry ID. By default, the ID is derived from `page_url` and `updated`."""


@blueprint.get("/domains/<domain>/new.<any(atom, json):kind>")
@blueprint.get("/advertisers/<advertiser:domain>/new.<any(atom, json):kind>")
def domain_feed(domain: str, kind: str) -> Response:
    """Serve the feed of a domain or advertiser."""
    target = parse_path_target(domain)
    progress = services().catalogue.progress(target)  # raises if nobody has looked it up
    read = services().catalogue.read  # `read(f, ...)` calls `f(connection, ...)`.
    start = read(read_now) - DOMAIN_FEED_AGE
    events = read(read_events, [target], EventFilter(known_after=start))
    page_url = url_for("domains.show", domain=target.name, _external=True)
    heading = _("New ads by {}") if target.advertiser_id else _("New ads for {}")
    feed = _build_feed(heading.format(progress.title), page_url, events, is_personal=False)
    response = FORMATS[kind](feed)
    if progress.is_unlisted:
        response.headers["X-Robots-Tag"] = "noindex"
    return response


@blueprint.get("/watch/<uuid:feed>.<any(atom, json):kind>")
def watch_feed(feed: UUID, kind: str) -> Response:
    """Serve a user's feed. It needs no login: the UUID in the URL is the secret."""
    keep_private()
    owner = services().visits.owner_of(feed)
    if owner is None:
        raise NotFound("there is no such feed")
    wait_for_news(owner)
    events = services().catalogue.read(read_feed_events, owner, USER_FEED_AGE)
    page_url = url_for("pages.home", _external=True)
    title = _("What is new on your domains")
    news = _build_feed(title, page_url, events, is_personal=True)
    paused_alerts = services().catalogue.read(read_paused_alerts, owner)
    pauses = [_pause_item(brand, active_at) for brand, active_at in paused_alerts.items()]
    return FORMATS[kind](replace(news, items=[*pauses, *news.items]))


def _build_feed(title: str, page_url: str, events: Sequence[Event], *, is_personal: bool) -> Feed:
    """Build the requested feed page. If more pages follow, a last entry counts their events.

    A personal feed covers all the domains that a user follows, and any other feed one domain.
    """
    page_number = parse_whole_number(request.args.get("page")) or 1
    feed_page = services().catalogue.read(read_feed_page, events, page_number, ads=MAX_AD_IDS)
    items = []
    for entry in feed_page.entries:
        if entry.events[0].kind is Kind.BRAND:
            items.append(_brand_item(entry))
        else:
            items.append(_check_item(entry, is_personal=is_personal))
    if not feed_page.rest:  # No events are left for later pages.
        return Feed(title, page_url, items)
    next_url = f"{request.base_url}?page={page_number + 1}"
    overflow = _overflow_item(feed_page.rest, is_personal=is_personal)
    return Feed(title, page_url, [*items, overflow], next_url)


def _check_item(entry: FeedEntry, *, is_personal: bool) -> FeedItem:
    """Return the entry for one check, titled after its first event and showing example ads."""
    first = entry.events[0]
    lines = [describe(event, first.known_at) for event in entry.events]
    # Several events may show the same ad. The last of them supplies its advertiser's name.
    ads_by_id = {}
    event_by_ad_id = {}
    for event in entry.events:
        for ad in event.example_ads:
            ads_by_id[ad.ids] = ad
            event_by_ad_id[ad.ids] = event
    html = render_template(
        "inbox/feed_entry.html",
        lines=lines,
        more=count_more(entry.more) if entry.more else "",
        more_address=history_address(first.domain),
        ads=group_into_cards(list(ads_by_id.values()))[:MAX_ENTRY_ADS],
        names={event.advertiser_id: event.advertiser for event in event_by_ad_id.values()},
    )
    title = str(lines[0])
    if is_personal and not lines[0].is_sentence:  # Say which domain the entry is about.
        title = f"{first.title}: {lines[0]}"
    return FeedItem(
        page_url=url_for(
            "pages.fetch", domain=first.domain.name, fetch_id=first.check_id, _external=True
        ),
        title=title,
        updated=first.known_at,
        html=html,
    )


def _brand_item(entry: FeedEntry) -> FeedItem:
    """Return the entry for uses of the user's brand, linked to the alert or to a rival's ad."""
    findings = [event.finding for event in entry.events if isinstance(event.finding, BrandNews)]
    first, count = findings[0], len(findings) + entry.more
    if count == 1:
        summary = f"{first.label} {first.claim}"
    else:
        summary = _("{} findings").format(count)
    timestamp = _id_timestamp(first.found_at)
    if first.rival and first.quote:
        title = _("A rival names {}: {}").format(first.domain.unicode, summary)
        page_url = url_for(
            "pages.ad",
            advertiser_id=first.target.name,
            creative_id=first.quote.creative_id,
            found=timestamp,
            _external=True,
        )
    else:
        title = _("Brand alert for {}: {}").format(first.domain.unicode, summary)
        page_url = url_for("brands.show", domain=first.domain.name, found=timestamp, _external=True)
    return FeedItem(
        page_url=page_url,
        title=title,
        updated=first.found_at,
        html=render_template("inbox/brand_entry.html", found=findings),
    )


def _pause_item(brand: DomainName, active_at: datetime) -> FeedItem:
    """Return the entry for a paused brand alert. Feed readers show it once for each pause."""
    text = _("Only the team can use brand alerts. Ask an operator to make you a colleague.")
    return FeedItem(
        page_url=url_for("pages.home", _anchor="paused", _external=True),
        title=_("Your brand alert for {} is paused").format(brand.unicode),
        updated=active_at,
        html=escape(text),
        entry_id=f"{ENTRY_ID_PREFIX}/brands/{brand.name}#paused-{_id_timestamp(active_at)}",
    )


def _overflow_item(events: Sequence[Event], *, is_personal: bool) -> FeedItem:
    """Return the "N more events" entry. Its ID is per day, so feed readers show it once a day."""
    latest = max(event.known_at for event in events).astimezone(UTC)
    if is_personal:
        first_day = min(event.day for event in events)
        url = url_for("pages.home", since=first_day, _external=True)
    else:
        url = history_address(events[0].domain)
    counts = count_more(len(events)), count_warnings(events)
    title = ", ".join(count for count in counts if count)
    html = render_template("inbox/feed_entry.html", lines=(), more=title, more_address=url, ads=())
    day = latest.replace(hour=0, minute=0, second=0, microsecond=0)
    entry_id = f"{ENTRY_ID_PREFIX}{request.path}#more-{day:%Y%m%d}"
    return FeedItem(url, title, day, html, entry_id)


def _with_ids(feed: Feed) -> Iterator[tuple[str, FeedItem]]:
    """Yield (ID, entry) pairs. IDs are stable, so that feed readers show each entry only once.

    The timestamp distinguishes checks with the same number on two sites, or after a restore.
    """
    legacy_until = services().catalogue.read(read_url_id_cutoff)
    for item in feed.items:
        if item.entry_id:
            yield item.entry_id, item
        elif legacy_until is not None and item.updated <= legacy_until:
            # Feed readers have stored this entry with its URL as the ID.
            yield item.page_url, item
        else:
            path = item.page_url.removeprefix(request.root_url)
            yield f"{ENTRY_ID_PREFIX}/{path}#{_id_timestamp(item.updated)}", item


def _render_atom(feed: Feed) -> Response:
    root = ET.Element(_atom_tag("feed"))
    _add_child(root, "id", request.base_url)
    _add_child(root, "title", feed.title)
    updated = max((item.updated for item in feed.items), default=EMPTY_FEED_TIME)
    _add_child(root, "updated", _rfc3339(updated))
    _add_child(_add_child(root, "author"), "name", "ppcfetch")
    _add_child(root, "link", rel="self", href=request.base_url, type="application/atom+xml")
    _add_child(root, "link", rel="alternate", href=feed.page_url, type="text/html")
    if feed.next_url:
        _add_child(root, "link", rel="next", href=feed.next_url, type="application/atom+xml")
    for entry_id, item in _with_ids(feed):
        entry = _add_child(root, "entry")
        _add_child(entry, "id", entry_id)
        _add_child(entry, "title", item.title)
        _add_child(entry, "updated", _rfc3339(item.updated))
        _add_child(entry, "link", rel="alternate", href=item.page_url, type="text/html")
        _add_child(entry, "content", item.html, type="html")
    body = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return Response(body, mimetype="application/atom+xml")


def _render_json(feed: Feed) -> Response:
    document: dict[str, object] = {
        "version": JSON_FEED,
        "title": feed.title,
        "home_page_url": feed.page_url,
        "feed_url": request.base_url,
    }
    if feed.next_url:
        document["next_url"] = feed.next_url
    document["items"] = [
        {
            "id": entry_id,
            "url": item.page_url,
            "title": item.title,
            "date_published": _rfc3339(item.updated),
            "content_html": item.html,
        }
        for entry_id, item in _with_ids(feed)
    ]
    return Response(json.dumps(document, ensure_ascii=False), mimetype="application/feed+json")


FORMATS: Mapping[str, Callable[[Feed], Response]] = {"atom": _render_atom, "json": _render_json}


def _add_child(
    parent: ET.Element, name: str, text: str | None = None, **attributes: str
) -> ET.Element:
    """Add an element, without characters that XML does not allow."""
    element = ET.SubElement(parent, _atom_tag(name), attributes)
    element.text = text and _INVALID_XML_PATTERN.sub("", text)
    return element


def _atom_tag(name: str) -> str:
    return f"{{{ATOM}}}{name}"


def _id_timestamp(when: datetime) -> str:
    return f"{when.astimezone(UTC):%Y%m%d%H%M%S%f}"


def _rfc3339(when: datetime) -> str:
    return f"{when.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}"
