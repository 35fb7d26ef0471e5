"""Render the inbox, the start page of a signed-in user.

It shows unread news about the followed domains' ads, companies that await the user's review, and
problems with checks. `web.inbox.selection` parses the URL's filters.
`?all=decisions` and `?all=watched` expand one section.
"""

from collections.abc import Sequence
from datetime import date, datetime
from functools import cache, partial

from flask import render_template, request, url_for

from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.brand_alerts.alerts import read_full_alerts
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.catalogue.wordings import diff_words
from ppcfetch.catalogue.words import count_targets
from ppcfetch.checks.billing.user_limits import pages_read
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.inbox import decisions
from ppcfetch.inbox.followed import FollowedDomains, read_domains, read_followed_domains
from ppcfetch.inbox.news import InboxNews, NewsSelection, limit_unread, read_inbox_news
from ppcfetch.lists.grouping import read_checked_lists
from ppcfetch.lists.roles import read_rivals
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import group_events, is_routine, is_update, split_minor
from ppcfetch.news.sentences.copy_changes import opening_sentence
from ppcfetch.news.sentences.descriptions import name_day, since_tracking_began
from ppcfetch.news.sentences.sentences import count_rows, describe_row
from ppcfetch.notifications.subscriptions import describe_frequency
from ppcfetch.watches.budget.share import DAY
from ppcfetch.watches.budget.watch_cost import read_growth
from ppcfetch.watches.domain_status import read_now
from ppcfetch.watches.known_days import read_news_limits
from ppcfetch.watches.lateness.late_reasons import Stoppage, explain_late
from ppcfetch.watches.lateness.lateness import read_late_watches
from ppcfetch.watches.lateness.stoppages import read_stoppages
from ppcfetch.watches.paused import read_paused
from ppcfetch.watches.visits import Visit
from ppcfetch.watches.watch_list import read_look_ups, read_news_start
from ppcfetch.watches.watches import MAX_WATCHES
from web.http.visitor import is_guest, require_user, services, site
from web.inbox.menu import count_pending_reviews
from web.inbox.messages import problem_of
from web.inbox.rivals import read_busiest_rows
from web.inbox.selection import chosen_day, parse_news_selection
from web.inbox.summary import count_new_ads, count_warnings, start_day_choices, title_of
from web.rendering.agreements import checks_awaiting_agreement
from web.rendering.formatting import day_near
from web.review import rows

INBOX_REVIEW_ROWS = 2
"""The number of companies to review that are shown beside the news."""
WATCH_ROWS, EXPANDED_WATCH_ROWS = 10, 500
"""How many watched domains are listed, normally and in the expanded section."""
MAX_FORM_DOMAINS = 20
_MAX_NEWLY_TRACKED = 5
"""How many domains are listed with the day on which their tracking began."""


def show() -> str:
    """Render the inbox. Viewing it does not mark anything as read."""
    expanded = request.args.get("all")
    review_limit = decisions.REVIEW_PAGE_SIZE if expanded == "decisions" else INBOX_REVIEW_ROWS
    reviews = count_pending_reviews(review_limit)
    # The page's script is reloading only the review rows.
    if rows.is_htmx_request():
        return render_template("inbox/update.html", waiting=reviews, whole=expanded, is_update=True)
    # `read(f, ...)` calls `f(connection, ...)` in a database snapshot.
    user_id, read = require_user().id, services().catalogue.read
    visit = _record_visit(user_id)
    selection = parse_news_selection(visit)
    since, now = news_start_time(visit), read(read_now)
    chosen_list = services().lists.get(selection.list_id, user_id) if selection.list_id else None
    followed = read(read_followed_domains, user_id, since, now - site().stale_window)
    if _selects_unread(selection) and "count" not in request.args:
        # After a long absence, skip counting old ads unless `?count=all` asks for them.
        selection = read(limit_unread, user_id, followed.domains, selection, since=since)
    news = read(read_inbox_news, user_id, followed.domains, selection)
    table_domains = read(read_domains, user_id, chosen_list.id) if chosen_list else followed.domains
    watch_context, watch_domains = _read_watch_section(user_id, is_expanded=expanded == "watched")

    # Large domains whose first check waits for the user to agree to its cost.
    agreement_form = checks_awaiting_agreement()
    need_agreement = [check.domain for check in agreement_form.checks] if agreement_form else []
    overdue = _explain_overdue_checks(user_id, followed)
    busiest = None
    if selection.page == 1 and expanded != "decisions":
        overdue_domains = {domain for stoppage in overdue for domain in stoppage.titles}
        busiest = read_busiest_rows(
            table_domains,
            user_id,
            archive_day(now),
            partly_read=followed.partly_read,
            explained=overdue_domains.union(need_agreement),
        )
    paused = [DomainName(name) for name in read(read_paused, user_id)] if is_guest() else []
    named_domains = [
        *paused,
        *(event.domain for event in news.began[:_MAX_NEWLY_TRACKED]),
        *(failure.domain for failure in followed.failures),
        *watch_domains,
        *need_agreement,
        *followed.unchecked_names,
    ]
    return render_template(
        "inbox/page.html",
        questions=agreement_form,
        waiting=reviews,
        whole=expanded,
        found=followed,
        late=overdue,
        paused=paused,
        news=news,
        news_limits=read(read_news_limits, table_domains, since.date(), archive_day(now)),
        busiest=busiest,
        now=now,
        chosen_list=chosen_list,
        titles=read(read_titles, named_domains),
        feed=visit.feed,
        examples=[DomainName(example) for example in site().examples],
        title=_title(selection, since, now),
        choices=start_day_choices(since, visit.before, now),
        **watch_context,
        **_account_context(user_id, followed),
        **_news_context(news, followed, selection, now),
    )


def news_start_time(visit: Visit) -> datetime:
    """Return when the news starts: at `?since=`, else when last marked as read, else a week ago."""
    return services().catalogue.read(read_news_start, chosen_day(), visit.before)


def _read_watch_section(
    user_id: int, *, is_expanded: bool
) -> tuple[dict[str, object], list[DomainName]]:
    """Return the template variables of the watchlist section, and the domains that it names."""
    read = services().catalogue.read
    watch_limit = EXPANDED_WATCH_ROWS if is_expanded else WATCH_ROWS
    watched = services().watches.of(user_id, watch_limit + 1)  # An extra row reveals "more".
    watched_lists = read(read_checked_lists, user_id, watch_limit + 1)
    look_ups = read(read_look_ups, user_id)  # Domains that the user has checked by hand.
    domains = [watch.domain for watch in watched]
    context: dict[str, object] = {
        "watched": watched[:watch_limit],
        "rivals": read(read_rivals, user_id, domains) if watched else (),
        "watched_lists": watched_lists[:watch_limit],
        "has_more_watched": max(len(watched), len(watched_lists)) > watch_limit,
        "look_ups": look_ups,
        "schedule": site().schedule_every,
    }
    return context, domains + [look_up.domain for look_up in look_ups]


def _account_context(user_id: int, followed: FollowedDomains) -> dict[str, object]:
    """Return the template variables about the user's notifications, limits and halted checks."""
    read, daily_pages = services().catalogue.read, site().pages_per_day
    return {
        "stoppages": read(read_stoppages, user_id, follows=bool(followed.count)),
        "growth": read(read_growth, user_id) if site().source.is_billed else "",
        "subscriptions": services().subscriptions.of(user_id),
        "describe_frequency": describe_frequency,
        "problem_of": problem_of,
        "sends_mail": site().sends_mail,
        "full_alerts": read(read_full_alerts, user_id),
        "most_pages": daily_pages,
        "pages_read": read(pages_read, user_id, daily_pages) if daily_pages else 0,
    }


def _explain_overdue_checks(user_id: int, followed: FollowedDomains) -> Sequence[Stoppage]:
    read, interval = services().catalogue.read, site().schedule_every
    # Skip the query for late checks if every domain was checked recently.
    may_be_late = followed.longest_unchecked > 2 * min(interval or DAY, DAY)
    late_watches = read(read_late_watches, user_id, interval) if may_be_late else ()
    if not late_watches:
        return []
    stoppages = read(explain_late, user_id, late_watches)
    # A stoppage with an `interval` is about checks that are merely less frequent, not overdue.
    return [stoppage for stoppage in stoppages if not stoppage.interval]


def _title(selection: NewsSelection, since: datetime, now: datetime) -> str:
    if selection.span.first_day:
        return _("New since {}").format(name_day(selection.span.first_day, archive_day(now)))
    return _("What was new") if "after" in request.args else title_of(since, now)


def _selects_unread(selection: NewsSelection) -> bool:
    return not selection.span.first_day and "after" not in request.args


def _news_context(
    news: InboxNews, followed: FollowedDomains, selection: NewsSelection, now: datetime
) -> dict[str, object]:
    unchecked, is_all_lists = followed.unchecked_names, selection.list_id is None
    requested = (
        services().requesters.requested_domains(require_user().id, MAX_WATCHES) if unchecked else ()
    )
    first_day, counted_from = selection.span.first_day, selection.span.counted_from
    is_unread = _selects_unread(selection)
    # Pin `until` in links to further pages, so that news that arrives meanwhile is not marked read.
    url_args = {
        "since": first_day,
        "after": None if is_unread else selection.span.after,
        "until": None if first_day else news.position,
        "list": selection.list_id,
        "count": "all" if "count" in request.args else None,
    }
    today = archive_day(now)
    newly_tracked = group_events(news.began[:_MAX_NEWLY_TRACKED], lambda event: event.day)
    return {
        "here_with": lambda **overrides: url_for("pages.home", **url_args | overrides),
        "file": url_for("watch_list.download", since=first_day),
        "selection": selection,
        "can_mark": is_unread and is_all_lists and bool(news.events or news.began or counted_from),
        "counted_from": name_day(counted_from, today) if counted_from else None,
        "new_ads": count_new_ads(news.events, followed.count if is_all_lists else None),
        "began": {
            since_tracking_began(day, today): events for day, events in newly_tracked.items()
        },
        "more_began": len(news.began[_MAX_NEWLY_TRACKED:]),
        "outdated": [domain for domain in unchecked if domain not in requested][:MAX_FORM_DOMAINS],
        "opening": opening_sentence(news.opening, news.events),
        "set_aside": split_minor,
        "describe": describe_row,
        "count_rows": count_rows,
        "updates": sum(map(is_update, news.events)),
        "short_day": cache(partial(day_near, known=today)),
        "noticed_on": partial(_noticed_on, selection),
        "routine_of": lambda events: list(filter(is_routine, events)),
        "count_warnings": count_warnings,
        "changes": diff_words,
        "count_targets": count_targets,
    }


def _noticed_on(selection: NewsSelection, event: Event) -> date | None:
    """Return the day on which a stop or cutback was detected, often weeks after it happened.

    Return None for other events, and if the user has selected news by date.
    """
    is_late = event.kind in FALL_KINDS and not selection.span.first_day
    return archive_day(event.known_at) if is_late else None


def _record_visit(user_id: int) -> Visit:
    """Return the user's visit state, and record this visit unless the browser is prefetching."""
    is_prefetch = request.method == "HEAD" or "prefetch" in request.headers.get("Sec-Purpose", "")
    return services().visits.read(user_id) if is_prefetch else services().visits.note(user_id)
