"""The inbox: the unread news by list, what is to decide, and what is not working."""

from datetime import date, datetime
from functools import cache, partial

from babel.dates import format_date
from flask import render_template, request, url_for

from ppcfetch.activity.acts import FALLS
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.catalogue.wordings import changes
from ppcfetch.catalogue.words import count_targets
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.postgres.budget import pages_read
from ppcfetch.reporting.inbox import decisions
from ppcfetch.reporting.inbox.followed import Scope, read_domains, read_scope
from ppcfetch.reporting.inbox.news import InboxNews, Selection, bound_unread, read_inbox_news
from ppcfetch.reporting.messages.subscriptions import describe_rhythm
from ppcfetch.tracking.brands.alerts import read_full_alerts
from ppcfetch.tracking.lateness.late_reasons import explain_late
from ppcfetch.tracking.lateness.lateness import read_late_watches
from ppcfetch.tracking.lateness.stoppages import read_stoppages
from ppcfetch.tracking.lists.grouping import read_checked_lists
from ppcfetch.tracking.lists.roles import read_rivals
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.ranking import group, is_routine, is_update, set_aside
from ppcfetch.tracking.news.words.descriptions import name_day, since_tracking_began
from ppcfetch.tracking.news.words.move_words import tell_opening
from ppcfetch.tracking.news.words.sentences import count_rows, describe_row
from ppcfetch.tracking.shares.share import DAY
from ppcfetch.tracking.shares.watch_cost import read_growth
from ppcfetch.tracking.watches.news import read_now
from ppcfetch.tracking.watches.visits import Visit
from ppcfetch.tracking.watches.watch_list import read_look_ups, read_since
from ppcfetch.tracking.watches.watches import MAX_WATCHES
from ppcfetch.words import LOCALE, _
from web.deciding import rows
from web.http.visitor import require_user, services, site
from web.inbox.menu import count_waiting
from web.inbox.messages import problem_of
from web.inbox.rivals import read_busiest_rows
from web.inbox.selection import chosen_day, selection_of
from web.inbox.summary import choices, count_new_ads, count_warnings, title_of
from web.rendering.agreements import open_questions

DECISIONS = 2
"""Rows beside the news."""
WATCHED, MORE_WATCHED = 10, 500
"""Watched domains with a button of their own."""
AT_ONCE = 20
"""Domains that a form may name."""
_FIRST_CHECKS = 5
"""Domains that are named with the day when their tracking began."""


def show() -> str:
    """Show the news, what to decide, and what is not working. Looking marks nothing as read."""
    whole = request.args.get("all")
    waiting = count_waiting(decisions.PAGE if whole == "decisions" else DECISIONS)
    if rows.is_in_place():
        return render_template("inbox/update.html", waiting=waiting, whole=whole, is_update=True)
    user, read = require_user().id, services().catalogue.read
    visit = _visit(user)
    selection, since, now = selection_of(visit), since_of(visit), read(read_now)
    chosen_list = services().lists.get(selection.list_id, user) if selection.list_id else None
    found = read(read_scope, user, since, now - site().stale_window)
    if _is_unread(selection) and "count" not in request.args:
        selection = read(bound_unread, user, found.domains, selection, since=since)
    news = read(read_inbox_news, user, found.domains, selection)
    compared = read(read_domains, user, chosen_list.id) if chosen_list else found.domains
    has_rows = selection.page == 1 and whole != "decisions"
    listed = MORE_WATCHED if whole == "watched" else WATCHED
    watched = services().watches.of(user, listed + 1)
    watched_lists = read(read_checked_lists, user, listed + 1)
    look_ups = read(read_look_ups, user)
    every = site().schedule_every
    may_be_late = found.longest_unchecked > 2 * min(every or DAY, DAY)
    late = read(read_late_watches, user, every) if may_be_late else ()
    began = news.began[:_FIRST_CHECKS]
    named = [one.domain for some in (began, found.failures, watched, look_ups) for one in some]
    questions = open_questions()
    asked = [check.domain for check in questions.checks] if questions else []
    explanations = read(explain_late, user, late) if late else ()
    late_notes = [note for note in explanations if not note.interval]
    explained = {*asked, *(domain for note in late_notes for domain in note.titles)}
    busiest = None
    if has_rows:
        busiest = read_busiest_rows(
            compared, user, archive_day(now), partly_read=found.partly_read, explained=explained
        )
    return render_template(
        "inbox/page.html",
        questions=questions,
        waiting=waiting,
        whole=whole,
        found=found,
        stoppages=read(read_stoppages, user, follows=bool(found.count)),
        late=late_notes,
        growth=read(read_growth, user) if site().source.is_billed else "",
        news=news,
        busiest=busiest,
        now=now,
        chosen_list=chosen_list,
        titles=read(read_titles, [*named, *asked, *found.unchecked_names]),
        watched=watched[:listed],
        rivals=read(read_rivals, user, [one.domain for one in watched]) if watched else (),
        watched_lists=watched_lists[:listed],
        has_more_watched=max(len(watched), len(watched_lists)) > listed,
        look_ups=look_ups,
        feed=visit.feed,
        subscriptions=services().subscriptions.of(user),
        describe_rhythm=describe_rhythm,
        problem_of=problem_of,
        sends_mail=site().sends_mail,
        full_alerts=read(read_full_alerts, user),
        most_pages=site().pages_per_day,
        pages_read=read(pages_read, user, site().pages_per_day) if site().pages_per_day else 0,
        schedule=every,
        examples=[DomainName(example) for example in site().examples],
        title=_title(selection, since, now),
        choices=choices(since, visit.before, now),
        **_news(news, found, selection, now),
    )


def since_of(visit: Visit) -> datetime:
    """Return the day in the address, otherwise when the news was last marked as read."""
    return services().catalogue.read(read_since, chosen_day(), visit.before)


def _title(selection: Selection, since: datetime, now: datetime) -> str:
    if selection.span.first_day:
        return _("New since {}").format(name_day(selection.span.first_day, archive_day(now)))
    return _("What was new") if "after" in request.args else title_of(since, now)


def _is_unread(selection: Selection) -> bool:
    return not selection.span.first_day and "after" not in request.args


def _news(news: InboxNews, found: Scope, selection: Selection, now: datetime) -> dict[str, object]:
    """Return what the template needs to show the news."""
    due, is_whole = found.unchecked_names, selection.list_id is None
    requested = services().requesters.active_of(require_user().id, MAX_WATCHES) if due else ()
    first_day, counted_from = selection.span.first_day, selection.span.counted_from
    is_unread = _is_unread(selection)
    # Further pages end where this one does, so that nothing is marked that was on none of them.
    kept = {
        "since": first_day,
        "after": None if is_unread else selection.span.after,
        "until": None if first_day else news.position,
        "list": selection.list_id,
        "count": "all" if "count" in request.args else None,
    }
    began = group(news.began[:_FIRST_CHECKS], lambda one: one.day)
    return {
        "here_with": lambda **changed: url_for("pages.home", **kept | changed),
        "file": url_for("watch_list.download", since=first_day),
        "selection": selection,
        "can_mark": is_unread and is_whole and bool(news.events or news.began or counted_from),
        "counted_from": counted_from and name_day(counted_from, archive_day(now)),
        "new_ads": count_new_ads(news.events, found.count if is_whole else None),
        "began": {since_tracking_began(day, archive_day(now)): own for day, own in began.items()},
        "more_began": len(news.began[_FIRST_CHECKS:]),
        "outdated": [domain for domain in due if domain not in requested][:AT_ONCE],
        "opening": tell_opening(news.opening, news.events),
        "set_aside": set_aside,
        "describe": describe_row,
        "count_rows": count_rows,
        "updates": sum(map(is_update, news.events)),
        "short_day": cache(partial(format_date, format="d MMM", locale=LOCALE)),
        "noticed_on": partial(_noticed_on, selection),
        "routine_of": lambda events: list(filter(is_routine, events)),
        "count_warnings": count_warnings,
        "changes": changes,
        "count_targets": count_targets,
    }


def _noticed_on(selection: Selection, event: Event) -> date | None:
    """Return when a stop or a cutback became news, which is weeks after the day that it names."""
    is_late = event.kind in FALLS and not selection.span.first_day
    return archive_day(event.known_at) if is_late else None


def _visit(user_id: int) -> Visit:
    """Return the present visit, and note it if a person looks, not a browser that looks ahead."""
    is_ahead = request.method == "HEAD" or "prefetch" in request.headers.get("Sec-Purpose", "")
    return services().visits.read(user_id) if is_ahead else services().visits.note(user_id)
