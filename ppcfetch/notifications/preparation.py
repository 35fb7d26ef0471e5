"""Decide whether a subscription gets a notification, and what the notification opens with.

Monday's e-mail opens with the week's biggest news. If there is none, it opens with a problem, such
as checks that have stopped. With neither, it is sent only if the user wants every notification.

Nothing is sent or stored here: `delivery` does that, and then advances the subscription. Ad text
that is read too late for one notification (`due_rule` waits up to ten minutes) goes into the next.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from typing import NamedTuple

from sqlalchemy import Engine

from ppcfetch.archive.only_country import country_note
from ppcfetch.archive.postgres.country import read_only_country
from ppcfetch.catalogue.words import count_followed
from ppcfetch.days import archive_day
from ppcfetch.formatting import _, isolate_bidi, sanitise_text
from ppcfetch.infrastructure.database.snapshot import snapshot
from ppcfetch.news.grouping.ranking import is_routine, is_update
from ppcfetch.notifications.coverage import SubscriptionCoverage, read_coverage
from ppcfetch.notifications.draft import Draft, read_draft
from ppcfetch.notifications.due_reports import with_due_reports
from ppcfetch.notifications.due_rule import REMIND_EVERY
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.news_notice import write_news_notice
from ppcfetch.notifications.notice import Notice
from ppcfetch.notifications.running_ads import with_running_ads
from ppcfetch.notifications.subscriptions import Channel, Subscription, describe_frequency
from ppcfetch.notifications.webhook_data import with_webhook_data
from ppcfetch.watches.lateness.stoppages import read_stoppages


class Prepared(NamedTuple):
    """A notification's content, and how far the subscription advances once it is sent."""

    notice: Notice | None  # None if there is no reason to send anything.
    until: datetime
    position: int  # The serial number of the last event covered.
    deferred_ids: Sequence[int]  # The events that are kept for a later notification.


def prepare_notification(
    database: Engine, subscription: Subscription, *, is_test: bool
) -> Prepared:
    """Return a subscription's next notification, from a single snapshot of the database."""
    with snapshot(database) as connection:
        draft = read_draft(connection, subscription, is_test=is_test)
        notice = _choose_content(draft)
        if notice:
            notice = _with_closing(draft, with_webhook_data(draft, notice))
            notice = _with_list_name(subscription, notice)
    return Prepared(notice, draft.period.now, draft.period.last_position, draft.news.deferred_ids)


def _choose_content(draft: Draft) -> Notice | None:
    """Open with news, or else with a problem. Without either, send only on the user's request."""
    coverage = read_coverage(draft)
    outages = _describe_outages(draft)
    problems = [*outages, *draft.pause_notes.sentences, *draft.watch_notes.sentences]
    if _has_news(draft):
        notice = write_news_notice(draft, coverage)
        return replace(notice, notes=(*problems, *notice.notes))
    if problems:
        subject, is_warning = draft.watch_notes.subject, draft.watch_notes.is_warning
        if outages:
            subject, is_warning = _("Something has stopped working"), True
        elif draft.pause_notes.sentences:
            subject, is_warning = draft.pause_notes.subject, True
        notes = (*problems[1:], *coverage.notes())
        return Notice(subject=subject, lead=problems[0], is_warning=is_warning, notes=notes)
    if coverage.newly_failing:
        return coverage.notice()  # "Oak cannot be checked."
    return _without_news(draft, coverage)


def _without_news(draft: Draft, coverage: SubscriptionCoverage) -> Notice | None:
    """Return the content for a user who wants a notification although nothing notable happened."""
    follows_anything = draft.followed.total or draft.brands.has_alerts
    wants_every_notification = draft.subscription.choice.even_if_nothing and follows_anything
    if not (wants_every_notification or draft.period.is_test):
        return None
    if draft.items:  # There is news, but too little to justify a notification by itself.
        return write_news_notice(draft, coverage)
    if draft.brands.has_alerts and not draft.followed.total:
        nothing = _("Your brand alerts have found nothing new")
        return Notice(subject=nothing, lead=f"{nothing}.")
    return coverage.notice()  # "We checked the 5 companies you follow."


def _has_news(draft: Draft) -> bool:
    """Return whether the items alone justify sending.

    An update is something like a price cut, and a routine item only reports new ads.
    """
    events = [item.row for item in draft.items]
    if draft.subscription.is_json_webhook:
        return bool(events)
    if draft.subscription.is_digest:
        return any(map(is_update, events))
    return any(is_update(event) or is_routine(event) for event in events)


def _describe_outages(draft: Draft) -> Sequence[str]:
    """Describe what has stopped working on the site, such as the checks or the sending of mail."""
    subscription, period = draft.subscription, draft.period
    if not draft.followed.total:
        return ()
    # An outage alone causes at most one "at once" notification a day.
    sent_recently = subscription.sent_at and period.now - subscription.sent_at < REMIND_EVERY
    is_sent_anyway = period.is_test or _has_news(draft)
    if subscription.is_at_once and sent_recently and not is_sent_anyway:
        return ()
    # The sentences can name the site's operators, but not in a chat that a client may read.
    reader_id: int | None = subscription.user_id
    if subscription.may_reach_client:
        reader_id = None
    # An e-mail about a failing mail server would not arrive, so only webhooks mention that outage.
    by_webhook = subscription.channel is Channel.WEBHOOK
    return read_stoppages(draft.connection, reader_id, with_mail=by_webhook)


def _with_closing(draft: Draft, notice: Notice) -> Notice:
    """Add the last notes, the link to the inbox, the footer and the weekly e-mail's tables."""
    subscription = draft.subscription
    is_weekly = subscription.choice.frequency is Frequency.WEEKLY
    is_weekly_mail = is_weekly and subscription.channel is Channel.MAIL
    footer = _describe_reason(draft)
    country = read_only_country(draft.connection)
    if country or is_weekly_mail:  # Without a country, the weekly e-mail says "All countries."
        footer = f"{country_note(country)} {footer}"
    alert_full = _("The alert for {} is full. Choose less common words.")
    notice = replace(
        notice,
        notes=(*notice.notes, *map(alert_full.format, draft.brands.full_alerts)),
        reason=footer,
        is_test=draft.period.is_test,
        path=f"/watch?{draft.query_string}",
        position=draft.period.last_position,
        watch_position=draft.watch_notes.position,
        paused_alert_ids=draft.pause_notes.alert_ids,
    )
    if not is_weekly_mail:
        return notice
    notice = with_due_reports(draft, notice)
    return with_running_ads(
        draft.connection, notice, subscription.id, archive_day(draft.period.now)
    )


def _with_list_name(subscription: Subscription, notice: Notice) -> Notice:
    name = isolate_bidi(sanitise_text(subscription.list_name))
    if not name or notice.list_name:  # A subject about an event has the name already.
        return notice
    return replace(notice, subject=f"[{name}] {notice.subject}", list_name=name)


def _describe_reason(draft: Draft) -> str:
    if draft.period.is_test:
        return _("You asked for this test notification. It covers the last seven days.")
    total, advertisers = draft.followed.total, draft.followed.advertisers
    if name := draft.subscription.list_name:
        cause = _("you chose the list “{}”").format(isolate_bidi(sanitise_text(name)))
    elif total:
        cause = _("you follow {}").format(count_followed(total - advertisers, advertisers))
    else:
        cause = _("you have brand alerts")
    options = draft.subscription.choice
    reason = _("You get this {} because {}.").format(describe_frequency(options), cause)
    if options.even_if_nothing:
        return reason
    return f"{reason} {_('When nothing is new, nothing is sent.')}"
