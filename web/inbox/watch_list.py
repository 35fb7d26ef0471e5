"""The forms that change what a person watches, and the file of what is new there."""

import csv
import re
from collections.abc import Sequence
from http import HTTPStatus
from io import StringIO

from flask import Blueprint, Response, redirect, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.catalogue.export import harmless
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import InvalidDomain, NotAllowedNow
from ppcfetch.following.news_words import headline
from ppcfetch.following.watch_list import read_watch_list
from ppcfetch.targets import parse_target
from ppcfetch.words import _, number
from web.domain_page.download import BYTE_ORDER_MARK
from web.http.notes import Note, leave_note
from web.http.requests import requests
from web.http.visitor import require_user, services
from web.inbox import page as inbox

COLUMNS = (
    *("domain", "what_is_new", "new", "gone_quiet", "active"),
    *("checked_at", "not_read_completely_since"),
)
_BETWEEN = re.compile(r"[\s,;]+")


blueprint = Blueprint("watch_list", __name__)


@blueprint.get("/watch")
def show() -> str:
    """Show the inbox, which is also the start page."""
    return inbox.show()


@blueprint.get("/watch.csv")
def download() -> Response:
    """Return the table as a file, with all watched domains."""
    user = require_user()
    since = inbox.since_of(services().visits.read(user.id))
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
    response = redirect(url_for("pages.home"), HTTPStatus.SEE_OTHER)
    refusal = requests().watch(_domains_in_form(), require_user().id)
    leave_note(
        response, Note(refusal or _("Added. Outdated ones are being checked in the background."))
    )
    return response


@blueprint.post("/watch/checks")
def check() -> Answer:
    """Have the outdated ones among some domains checked."""
    requests().check_outdated(_domains_in_form(), require_user().id)
    response = redirect(url_for("pages.home"), HTTPStatus.SEE_OTHER)
    leave_note(response, Note(_("They are being checked, ahead of background work.")))
    return response


@blueprint.post("/watch/feed")
def renew_feed() -> Answer:
    """Change the address of the person's feed, because others may know the old one."""
    services().visits.renew_feed(require_user().id)
    return redirect(url_for("pages.home", _anchor="feed"), HTTPStatus.SEE_OTHER)


def _domains_in_form() -> Sequence[DomainName]:
    """Return the domains that were typed, each once. Raises: InvalidDomain, NotAllowedNow."""
    typed = filter(None, _BETWEEN.split(request.form.get("domains", "")))
    domains = list(dict.fromkeys(map(parse_target, typed)))
    if not domains:
        raise InvalidDomain(_("Type a domain, such as example.com."))
    if len(domains) > inbox.AT_ONCE:
        raise NotAllowedNow(
            _("Please enter at most {} domains at once.").format(number(inbox.AT_ONCE))
        )
    return domains
