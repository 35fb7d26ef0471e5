"""What a replay has told and stored, as text."""

from collections import Counter

from lxml import html

from ppcfetch.days import archive_day
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import REPORTED_KINDS, read_events
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.news_kinds import Kind
from ppcfetch.watches.domain_status import read_now

_BLOCKS = ("h1", "h2", "h3", "h4", "p", "li", "tr", "div", "dt", "summary", "figcaption", "br")
_UNREAD = (
    "//script | //style | //svg | //select | //button | //nav | //*[contains(@class, 'editing')]"
)
_STORED = "SELECT count(*) FROM ads WHERE domain = :domain"
_CHECKS = """
SELECT concat_ws(' ', replace(kind, 'refresh', 'short'), state,
    CASE WHEN is_doubted OR shrunk THEN 'but doubted' END)
FROM fetches WHERE domain = :domain ORDER BY id
"""


def mail_text(mail):
    return f"Subject: {mail['Subject']}\n\n{mail.get_body(['plain']).get_content()}"


def page_text(response):
    """Return the main part of a page with a line for each block. A CSV or JSON stays as it is."""
    if response.mimetype != "text/html":
        return response.text
    page = html.fromstring(" ".join(response.text.split()))
    for element in page.xpath(_UNREAD):
        element.drop_tree()
    main = (page.xpath("//article[contains(@class, 'report')]") or page.xpath("//main") or [page])[
        0
    ]
    for element in main.iter("td", "th", *_BLOCKS):
        element.tail = ("\n" if element.tag in _BLOCKS else " | ") + (element.tail or "")
    lines = (" ".join(line.split()).strip("| ") for line in main.text_content().split("\n"))
    return "\n".join(filter(None, lines))


def event_lines(player, shop):
    """Yield a shop's stored events, takedowns among them, but not the routine new ads."""
    with player.site.engine.connect() as connection:
        kinds, now = REPORTED_KINDS - {Kind.NEW_ADS}, read_now(connection)
        events = read_events(
            connection, [shop.domain], EventFilter(), player.person.id, kinds=kinds
        )
        events = with_details(connection, sorted(events, key=lambda one: (one.day, one.id)))
    for event in events:
        told = f"news on {archive_day(event.known_at) - shop.moved}" if event.position else "past"
        yield f"{event.day - shop.moved}  {told:18}  {event.kind:17}  {describe(event, now)}"


def totals_line(player, shop):
    listed = {ad.number for listing in shop.listings.values() for ad in listing.ads}
    [(stored,)] = player.site.run(_STORED, domain=shop.domain)
    checks = Counter(kind for (kind,) in player.site.run(_CHECKS, domain=shop.domain))
    return (
        f"{shop.domain}: {len(listed)} ads listed, {stored} stored;"
        f" {player.searches[shop.domain]} searches;"
        f" checks: {', '.join(f'{count} {kind}' for kind, count in checks.items())}"
    )
