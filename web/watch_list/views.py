"""The watchlist and its forms.

Opening it notes the visit, so that the next one shows what is new since then. No other page
changes anything when it is opened.
"""

import csv
import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import date, datetime
from http import HTTPStatus
from io import StringIO

from flask import Blueprint, Response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.brands.alerts import read_alerts
from ppcfetch.catalogue.export import harmless
from ppcfetch.catalogue.figures import RECENT
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.catalogue.wordings import changes
from ppcfetch.catalogue.words import count_targets
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import InvalidDomain, NotAllowedNow
from ppcfetch.following.news_words import headline, lines
from ppcfetch.following.visits import Visit
from ppcfetch.following.watch_list import MOST, read_since, read_watch_list
from ppcfetch.targets import parse_target
from ppcfetch.words import _, number
from web.domain_page.download import BYTE_ORDER_MARK
from web.http.notes import Note, leave_note
from web.http.requests import requests
from web.http.visitor import require_user, services, site
from web.watch_list.summary import cards_of, choices, groups_of, outdated, sum_up, title_of

WEEK = RECENT
"""How far the first visit looks back."""
CARDS, MORE_CARDS, LISTS = 4, 60, 5
MAX_LISTED = 500
"""Watched domains with a button of their own."""
AT_ONCE = 20
"""Domains that a form may name."""
COLUMNS = (
    *("domain", "what_is_new", "new", "gone_quiet", "active"),
    *("checked_at", "not_read_completely_since"),
)
_BETWEEN = re.compile(r"[\s,;]+")

blueprint = Blueprint("watch_list", __name__)


@blueprint.get("/watch")
def show() -> str:
    """Show what is new since the last visit, or since another day."""
    user = require_user()
    visit = _visit(user.id)
    since = _since(visit)
    found = services().catalogue.read(read_watch_list, user.id, since)
    rows = [news for news in found.news if news.is_news]
    is_whole = request.args.get("all") == "ads"
    cards = cards_of(rows)
    targets = [news.domain for news in found.news] + [one.domain for one in found.look_ups]
    return render_template(
        "watch_list.html",
        found=found,
        titles=services().catalogue.read(read_titles, targets),
        title=title_of(since, found.now) if found.count else _("Watchlist"),
        since=since,
        is_last_visit=since == visit.before,
        choices=choices(since, visit.before, found.now),
        rows=[(news, lines(news, found.now)) for news in rows[:MOST]],
        more_rows=len(rows[MOST:]),
        sentence=sum_up(found.news, since, found.count),
        groups=groups_of(found.news, since),
        outdated=outdated(found.news, since, found.now - site().stale_window)[:AT_ONCE],
        cards=cards[: MORE_CARDS if is_whole else CARDS],
        card_count=len(cards),
        twins=found.news[0].twins if found.news else {},
        is_whole=is_whole,
        watched=services().watches.of(user.id, MAX_LISTED),
        lists=services().lists.visible_to(user.id)[:LISTS],
        alerts=services().catalogue.read(read_alerts, user.id),
        feed=visit.feed,
        changes=changes,
        count_targets=count_targets,
        window=site().stale_window,
        schedule=site().schedule_every,
        most_pages=site().pages_per_day,
    )


@blueprint.get("/watch.csv")
def download() -> Response:
    """Return the table as a file, with all watched domains."""
    user = require_user()
    since = _since(services().visits.read(user.id))
    found = services().catalogue.read(read_watch_list, user.id, since)
    file = StringIO()
    writer = csv.writer(file, lineterminator="\n")
    writer.writerow(COLUMNS)
    for news in found.news:
        is_known = news.checked_at and (news.new or not news.failing_since)
        row = (
            news.domain.name,
            headline(news, found.now) if news.is_news else "",
            news.new if is_known else "",
            news.quiet if is_known else "",
            news.active if news.checked_at else "",
            *(
                when and f"{when:%Y-%m-%dT%H:%M:%SZ}"
                for when in (news.checked_at, news.failing_since)
            ),
        )
        writer.writerow(map(harmless, row))
    response = Response(BYTE_ORDER_MARK + file.getvalue().encode(), mimetype="text/csv")
    name = f"watchlist-since-{since:%Y-%m-%d}.csv"
    response.headers["Content-Disposition"] = f"attachment; filename={name}"
    return response


@blueprint.post("/watch")
def add() -> Answer:
    """Add domains, and have those checked that are outdated. If one is invalid, none is added."""
    response = redirect(url_for("watch_list.show"), HTTPStatus.SEE_OTHER)
    refusal = requests().watch(_domains_in_form(), require_user().id)
    leave_note(response, Note(refusal or _("Added. Whatever is outdated is being checked.")))
    return response


@blueprint.post("/watch/checks")
def check() -> Answer:
    """Have the outdated ones among some domains checked."""
    requests().check_outdated(_domains_in_form(), require_user().id)
    return redirect(url_for("watch_list.show"), HTTPStatus.SEE_OTHER)


@blueprint.post("/watch/feed")
def renew_feed() -> Answer:
    """Change the address of the person's feed, because others may know the old one."""
    services().visits.renew_feed(require_user().id)
    return redirect(url_for("watch_list.show", _anchor="feed"), HTTPStatus.SEE_OTHER)


def _domains_in_form() -> Sequence[DomainName]:
    """Return the domains that were typed, each once. Raises: InvalidDomain, NotAllowedNow."""
    typed = filter(None, _BETWEEN.split(request.form.get("domains", "")))
    domains = list(dict.fromkeys(map(parse_target, typed)))
    if not domains:
        raise InvalidDomain(_("Type a domain, such as example.com."))
    if len(domains) > AT_ONCE:
        raise NotAllowedNow(_("Please enter at most {} domains at once.").format(number(AT_ONCE)))
    return domains


def _visit(user_id: int) -> Visit:
    """Return the present visit, and note it if a person looks, not a browser that looks ahead."""
    is_ahead = request.method == "HEAD" or "prefetch" in request.headers.get("Sec-Purpose", "")
    return services().visits.read(user_id) if is_ahead else services().visits.note(user_id)


def _since(visit: Visit) -> datetime:
    """Return the day in the address, otherwise the last visit. Invalid days are ignored."""
    day = None
    with suppress(ValueError):
        day = date.fromisoformat(request.args.get("since", ""))
    return services().catalogue.read(read_since, day, visit.before)
