"""Render the inbox, the start page of a signed-in user.

Somebody who follows oak.example and its rivals opens the site on Monday. From top to bottom, they
see warnings about late checks, the unread news about those domains' ads, the companies that await
their review, and what they watch. `news_section` prepares the news.

`?all=decisions` expands the companies to review (`reviews` in the code), and
`?all=watched` the watched domains.
"""

from collections.abc import Sequence
from datetime import datetime

from flask import render_template, request, url_for

from ppcfetch.brand_alerts.alerts import read_full_alerts
from ppcfetch.catalogue.reader import Read
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.checks.billing.user_limits import pages_read
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.inbox import decisions
from ppcfetch.inbox.followed import FollowedDomains, read_domains, read_followed_domains
from ppcfetch.inbox.news import limit_unread, read_inbox_news
from ppcfetch.inbox.waiting import read_pending_decisions
from ppcfetch.lists.grouping import read_checked_lists
from ppcfetch.lists.roles import read_rivals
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
from ppcfetch.watches.watches import WatchedDomain
from web.http.long_lists import open_list, wait_if_many
from web.http.visitor import is_guest, require_user, services, site
from web.inbox.due_reports import read_due_section
from web.inbox.menu import cache_for_menu, count_pending_reviews
from web.inbox.messages import problem_of
from web.inbox.news_section import (
    MAX_NEWLY_TRACKED,
    build_news_section,
    is_unread_selected,
    news_functions,
    wants_all_counted,
)
from web.inbox.rivals import read_busiest_rows
from web.inbox.selection import chosen_day, parse_news_selection
from web.inbox.summary import start_day_choices
from web.rendering.agreements import checks_awaiting_agreement
from web.review import rows

INBOX_REVIEW_ROWS = 2
"""The number of companies to review that are shown beside the news."""
WATCH_ROWS = 10
"""The number of watched domains that are listed until their section is expanded."""
EXPANDED_WATCH_ROWS = 500


def show() -> str:
    """Render the inbox. Viewing it does not mark anything as read."""
    expanded = request.args.get("all")
    review_limit = INBOX_REVIEW_ROWS
    if expanded == "decisions":
        review_limit = decisions.REVIEW_PAGE_SIZE
    if rows.is_htmx_request():  # The page's script is reloading only the companies to review.
        reviews = count_pending_reviews(review_limit)
        return render_template(
            "inbox/update.html", reviews=reviews, expanded=expanded, is_update=True
        )

    user_id = require_user().id
    visit = _record_visit(user_id)
    selection = parse_news_selection(visit)
    chosen_list = None
    if selection.list_id:
        chosen_list = open_list(selection.list_id, user_id)
    with services().catalogue.snapshot() as read:
        since = read(read_news_start, chosen_day(), visit.before)
        now = read(read_now)
        followed = read(read_followed_domains, user_id, since, now - site().stale_window)
    today = archive_day(now)
    wait_if_many(followed.count, user_id)  # A waiting request must not hold a connection.

    watch_limit = EXPANDED_WATCH_ROWS if expanded == "watched" else WATCH_ROWS
    watched = services().watches.of(user_id, watch_limit + 1)  # An extra row reveals "more".
    # First checks that have not run, because their cost needs the user's agreement.
    agreement_form = checks_awaiting_agreement()
    awaiting_agreement = []
    if agreement_form:
        awaiting_agreement = [check.domain for check in agreement_form.checks]

    with services().catalogue.snapshot() as read:
        reviews = read(read_pending_decisions, user_id, review_limit)
        cache_for_menu(reviews)

        # The news, of all followed domains or of the one list that the URL names.
        if is_unread_selected(selection) and not wants_all_counted():
            # After a long absence, counting every new ad would make the page slow.
            selection = read(limit_unread, user_id, followed.domains, selection, since=since)
        news = read(read_inbox_news, user_id, followed.domains, selection)
        shown_domains = followed.domains
        if chosen_list:
            shown_domains = read(read_domains, user_id, chosen_list.id)
        news_limits = read(read_news_limits, shown_domains, since.date(), today)
        lists_with_news = {news_list.list_id for news_list in news.lists}
        due = read_due_section(read, selection.list_id or None, lists_with_news)

        watch_context, watch_domains = _read_watch_section(read, watched, watch_limit)
        account_context = _read_account(read, user_id, followed)
        overdue = _explain_overdue_checks(read, user_id, followed)
        paused = []
        if is_guest():
            paused = [DomainName(name) for name in read(read_paused, user_id)]

        # One query reads the display name of every domain that the sections mention.
        mentioned_domains = [
            *paused,
            *(event.domain for event in news.tracking_starts[:MAX_NEWLY_TRACKED]),
            *(failure.domain for failure in followed.failures),
            *watch_domains,
            *awaiting_agreement,
            *followed.unchecked_names,
        ]
        titles = read(read_titles, mentioned_domains)

    busiest = None
    if selection.page == 1 and expanded != "decisions":
        busiest = read_busiest_rows(
            shown_domains,
            user_id,
            today,
            partly_read=followed.partly_read,
            explained=_explained_domains(awaiting_agreement, overdue),
        )
    return render_template(
        "inbox/page.html",
        now=now,
        expanded=expanded,
        followed=followed,
        reviews=reviews,
        agreement_form=agreement_form,
        overdue=overdue,
        paused=paused,
        busiest=busiest,
        due=due,
        news=news,
        selection=selection,
        chosen_list=chosen_list,
        news_limits=news_limits,
        titles=titles,
        feed=visit.feed,
        csv_url=url_for("watch_list.download", since=selection.span.first_day),
        start_days=start_day_choices(since, visit.before, now),
        examples=[DomainName(example) for example in site().examples],
        **watch_context,
        **account_context,
        subscriptions=services().subscriptions.of(user_id),
        news_section=build_news_section(news, followed, selection, since=since, now=now),
        **news_functions(selection, today),
    )


def _explained_domains(
    awaiting_agreement: Sequence[DomainName], overdue: Sequence[Stoppage]
) -> set[DomainName]:
    """Return the domains whose missing checks a warning explains, so that tables need not."""
    domains = set(awaiting_agreement)
    for stoppage in overdue:
        domains.update(stoppage.titles)  # Its keys are the domains.
    return domains


def news_start_time(visit: Visit) -> datetime:
    """Return when the news starts: at `?since=`, else when last marked as read, else a week ago."""
    return services().catalogue.read(read_news_start, chosen_day(), visit.before)


def _read_watch_section(
    read: Read, watched: Sequence[WatchedDomain], watch_limit: int
) -> tuple[dict[str, object], list[DomainName]]:
    """Return the template variables of the watchlist section, and the domains that it names."""
    user_id = require_user().id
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


def _read_account(read: Read, user_id: int, followed: FollowedDomains) -> dict[str, object]:
    """Return the template variables about the user's notifications, limits and halted checks."""
    stoppage_sentences = read(read_stoppages, user_id, follows=bool(followed.count))
    cost_warning = ""  # It names the watched domains that have grown, and so cost more to check.
    if site().source.is_billed:
        cost_warning = read(read_growth, user_id)
    full_alerts = read(read_full_alerts, user_id)
    daily_page_limit = site().pages_per_day
    pages_used = 0
    if daily_page_limit:
        pages_used = read(pages_read, user_id, daily_page_limit)
    return {
        "stoppages": stoppage_sentences,
        "cost_warning": cost_warning,
        "describe_frequency": describe_frequency,
        "problem_of": problem_of,
        "sends_mail": site().sends_mail,
        "full_alerts": full_alerts,
        "most_pages": daily_page_limit,
        "pages_read": pages_used,
    }


def _explain_overdue_checks(
    read: Read, user_id: int, followed: FollowedDomains
) -> Sequence[Stoppage]:
    """Return the watches whose checks are overdue, grouped by the reason."""
    interval = site().schedule_every
    # Skip the query for late checks if every domain was checked recently.
    if followed.longest_unchecked <= 2 * min(interval or DAY, DAY):
        return []
    late_watches = read(read_late_watches, user_id, interval)
    if not late_watches:
        return []
    stoppages = read(explain_late, user_id, late_watches)
    # A stoppage with an `interval` is about checks that are merely less frequent, not overdue.
    return [stoppage for stoppage in stoppages if not stoppage.interval]


def _record_visit(user_id: int) -> Visit:
    """Return the user's visit state, and record this visit unless the browser is prefetching."""
    is_prefetch = request.method == "HEAD" or "prefetch" in request.headers.get("Sec-Purpose", "")
    if is_prefetch:
        return services().visits.read(user_id)
    return services().visits.note(user_id)
