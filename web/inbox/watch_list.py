"""Routes under /watch: the inbox, its forms, and its news as a CSV download.

To *watch* a domain is to have it checked regularly, and to see the changes in the inbox.
"""

import csv
from collections.abc import Sequence
from datetime import datetime
from http import HTTPStatus
from io import StringIO

from flask import Blueprint, Response, abort, redirect, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.catalogue.export import escape_csv_cell, format_cell
from ppcfetch.catalogue.extent import EXTENT_FIELDS
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.entries import describe_doubt, split_entries
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import InvalidDomain, NotAllowedNow
from ppcfetch.formatting import _, number, plural
from ppcfetch.inbox.watched import WatchedDomainNews, read_news_page
from web.domain_page.download import BYTE_ORDER_MARK
from web.http.flash import FlashMessage, set_flash
from web.http.long_lists import wait_for_news
from web.http.requests import user_actions
from web.http.targets import submitted_role
from web.http.visitor import RefusedToGuest, is_guest, require_user, services
from web.inbox import page as inbox
from web.inbox.news_section import MAX_FORM_DOMAINS
from web.inbox.selection import parse_news_selection, parse_whole_number
from web.inbox.summary import event_sentences
from web.rendering.agreements import record_form_agreement
from web.rendering.costs import cost_of_watch

COLUMNS = (
    "domain",
    "what_is_new",
    "new",
    "gone_quiet",
    "active",
    "checked_at",
    "not_read_completely_since",
    "also_new",
    "tracked_since",
    "running_ads",
    *EXTENT_FIELDS,
    "known_until",
)

blueprint = Blueprint("watch_list", __name__)


@blueprint.get("/watch")
def show() -> str:
    """Show the inbox, which is also the start page."""
    return inbox.show()


@blueprint.get("/watch.csv")
def download() -> Response:
    """Return a CSV file with the news and ad counts of each followed domain."""
    user = require_user()
    visit = services().visits.read(user.id)
    since = inbox.news_start_time(visit)
    selection = parse_news_selection(visit)
    wait_for_news(user.id, selection.list_id)
    news = services().catalogue.read(read_news_page, user.id, selection, since)
    file = StringIO()
    writer = csv.writer(file, lineterminator="\n")
    writer.writerow(COLUMNS)
    for watched in news.domains:
        record = _csv_record(watched, news.now)
        writer.writerow(escape_csv_cell(record[column]) for column in COLUMNS)
    response = Response(BYTE_ORDER_MARK + file.getvalue().encode(), mimetype="text/csv")
    filename = f"watchlist-since-{since:%Y-%m-%d}.csv"
    response.headers["Content-Disposition"] = f"attachment; filename={filename}"
    return response


@blueprint.post("/watch")
def add() -> BaseResponse:
    """Watch the submitted domains and check the outdated ones. An invalid domain rejects all."""
    domains = _domains_in_form()
    role = submitted_role() if "role" in request.form else None
    cost = cost_of_watch(domains)
    refusal = user_actions().watch(domains, require_user().id, role)
    outcome = refusal or _("Added. Checks of the outdated ones have been requested.")
    return _redirect_to_inbox(FlashMessage(f"{outcome} {cost}".strip()))


@blueprint.post("/watch/agree")
def agree() -> BaseResponse:
    """Record the user's agreement to the cost of the first checks, as shown in the inbox."""
    record_form_agreement()
    message = _("Agreed. What fits your share is read now, the cheapest first.")
    return _redirect_to_inbox(FlashMessage(message))


@blueprint.post("/watch/read")
def mark_read() -> BaseResponse:
    """Mark news as read up to `position`, the newest event when the inbox was rendered."""
    user_id, position = require_user().id, parse_whole_number(request.form.get("position"))
    if position is None:
        abort(HTTPStatus.BAD_REQUEST)
    visit = services().visits.read(user_id)
    services().visits.mark_read(user_id, position)
    # The message links to the news that was just marked, in case the user wants to see it again.
    if visit.seen_position is None:  # The user has never marked anything before.
        reread_url = url_for("pages.home", since=archive_day(inbox.news_start_time(visit)))
    else:
        reread_url = url_for("pages.home", after=visit.seen_position, until=position)
    return _redirect_to_inbox(FlashMessage(_("Marked as read."), reread_url))


@blueprint.post("/watch/checks")
def check() -> BaseResponse:
    """Request checks of the submitted domains that are outdated, or whose last check failed."""
    domains = _domains_in_form()
    active_count = user_actions().check_now(domains, require_user().id)
    if active_count == 0:
        message = _("No check was started, because one has ended recently.")
    else:
        message = plural(
            active_count,
            "{} check will run ahead of background work.",
            "{} checks will run ahead of background work.",
        )
    return _redirect_to_inbox(FlashMessage(message))


@blueprint.post("/watch/feed")
def renew_feed() -> BaseResponse:
    """Replace the secret URL of the user's feed, in case it has leaked."""
    services().visits.renew_feed(require_user().id)
    message = _("The feed has a new address. The old one no longer works.")
    return _redirect_to_inbox(FlashMessage(message))


def _redirect_to_inbox(message: FlashMessage) -> BaseResponse:
    response = redirect(url_for("pages.home"), HTTPStatus.SEE_OTHER)
    set_flash(response, message)
    return response


def _csv_record(watched: WatchedDomainNews, now: datetime) -> dict[str, object]:
    """Return a domain's cells by column. A missing value is None or an empty string."""
    status = watched.status
    first_sentence, *other_sentences = event_sentences(watched, now) or [""]
    record: dict[str, object] = {
        "domain": status.domain.name,
        "what_is_new": first_sentence,
        "new": "",
        "gone_quiet": "",
        "active": "",
        "checked_at": _format_time(status.checked_at),
        "not_read_completely_since": _format_time(status.failing_since),
        "also_new": " | ".join(other_sentences),
        "tracked_since": watched.began.isoformat() if watched.began else None,
        "running_ads": status.running_ads,
        "known_until": format_cell(status.extent.known_until),
    }
    for column, value in status.extent.fields.items():
        record[column] = format_cell(value)
    if status.checked_at:
        record["active"] = status.active
        # Leave these counts blank where a zero could just mean that checks are missing or failing.
        may_miss_news = watched.warning or status.failing_since
        if status.new or not may_miss_news:
            record["new"] = status.new
            record["gone_quiet"] = status.quiet
    return record


def _format_time(when: datetime | None) -> str | None:
    return f"{when:%Y-%m-%dT%H:%M:%SZ}" if when else None


def _domains_in_form() -> Sequence[DomainName]:
    """Return the submitted domains without duplicates.

    Raises: InvalidDomain, NotAllowedNow; RefusedToGuest for an advertiser's ID.
    """
    typed = request.form.get("domains", "")
    if doubt := describe_doubt(typed):
        raise InvalidDomain(doubt)
    domains = list(dict.fromkeys(map(parse_target, split_entries(typed))))
    if not domains:
        raise InvalidDomain(_("Type a domain, such as example.com."))
    if is_guest() and any(domain.advertiser_id for domain in domains):
        raise RefusedToGuest
    if len(domains) > MAX_FORM_DOMAINS:
        raise NotAllowedNow(
            _("Please enter at most {} domains at once.").format(number(MAX_FORM_DOMAINS))
        )
    return domains
