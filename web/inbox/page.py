"""The inbox. Opening it notes the visit, so that the next one shows what is new since then."""

from contextlib import suppress
from datetime import date, datetime

from flask import render_template, request

from ppcfetch.brands.alerts import read_full_alerts
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.catalogue.wordings import changes
from ppcfetch.catalogue.words import count_targets
from ppcfetch.domain_name import DomainName
from ppcfetch.following.news_words import lines
from ppcfetch.following.visits import Visit
from ppcfetch.following.watch_list import read_look_ups, read_since
from ppcfetch.following.watches import MAX_WATCHES
from ppcfetch.inbox import decisions
from ppcfetch.inbox.followed import PAGE, Followed, read_followed
from ppcfetch.messages.subscriptions import describe_rhythm
from ppcfetch.refresh.postgres.budget import pages_read
from ppcfetch.words import _, number
from web.deciding import rows
from web.http.visitor import require_user, services, site
from web.inbox.menu import count_waiting
from web.inbox.messages import problem_of
from web.inbox.summary import cards_of, choices, groups_of, outdated, sum_up, title_of

DECISIONS = 5
"""Rows before the news."""
CARDS, MORE_CARDS = 4, 60
WATCHED, MORE_WATCHED = 10, 500
"""Watched domains with a button of their own."""
AT_ONCE = 20
"""Domains that a form may name."""


def show() -> str:
    """Show what to decide, what is new since the last visit, and what is not working."""
    whole = request.args.get("all")
    waiting = count_waiting(decisions.PAGE if whole == "decisions" else DECISIONS)
    if rows.is_in_place():
        return render_template("inbox/update.html", waiting=waiting, whole=whole, is_update=True)
    user, read = require_user().id, services().catalogue.read
    visit = _visit(user)
    since = since_of(visit)
    page = min(max(1, request.args.get("page", 1, type=int)), MAX_WATCHES)
    found = read(read_followed, user, since, page)
    listed = MORE_WATCHED if whole == "watched" else WATCHED
    watched = services().watches.of(user, listed + 1)
    look_ups = read(read_look_ups, user)
    named = [one.domain for some in (found.news, found.failures, watched, look_ups) for one in some]
    return render_template(
        "inbox/page.html",
        waiting=waiting,
        whole=whole,
        found=found,
        titles=read(read_titles, named),
        watched=watched[:listed],
        has_more_watched=len(watched) > listed,
        look_ups=look_ups,
        feed=visit.feed,
        subscriptions=services().subscriptions.of(user),
        describe_rhythm=describe_rhythm,
        problem_of=problem_of,
        sends_mail=site().sends_mail,
        full_alerts=read(read_full_alerts, user),
        most_pages=site().pages_per_day,
        pages_read=read(pages_read, user) if site().pages_per_day else 0,
        schedule=site().schedule_every,
        examples=[DomainName(example) for example in site().examples],
        **_news(found, visit, since, page),
    )


def since_of(visit: Visit) -> datetime:
    """Return the day in the address, otherwise the last visit. Invalid days are ignored."""
    day = None
    with suppress(ValueError):
        day = date.fromisoformat(request.args.get("since", ""))
    return services().catalogue.read(read_since, day, visit.before)


def _news(found: Followed, visit: Visit, since: datetime, page: int) -> dict[str, object]:
    cards, is_all = cards_of(found.rows), len(found.news) == found.count
    due = outdated(found.news, since, found.now - site().stale_window)
    requested = services().requesters.active_of(require_user().id, MAX_WATCHES) if due else ()
    some = _("{} of your {} domains were checked")
    return {
        "title": title_of(since, found.now),
        "since": since,
        "is_last_visit": since == visit.before,
        "choices": choices(since, visit.before, found.now),
        "sentence": sum_up(found.news, since, found.count)
        if is_all
        else some.format(number(found.checked), number(found.count)),
        "rows": [(news, lines(news, found.now)) for news in found.rows],
        "groups": groups_of(found.news, since),
        "outdated": [domain for domain in due if domain not in requested][:AT_ONCE],
        "page": page,
        "pages": -(-found.count // PAGE),
        "cards": cards[: MORE_CARDS if request.args.get("all") == "ads" else CARDS],
        "card_count": len(cards),
        "twins": found.news[0].twins if found.news else {},
        "changes": changes,
        "count_targets": count_targets,
    }


def _visit(user_id: int) -> Visit:
    """Return the present visit, and note it if a person looks, not a browser that looks ahead."""
    is_ahead = request.method == "HEAD" or "prefetch" in request.headers.get("Sec-Purpose", "")
    return services().visits.read(user_id) if is_ahead else services().visits.note(user_id)
