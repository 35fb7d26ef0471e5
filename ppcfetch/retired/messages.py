"""Retired names of `ppcfetch.reporting.messages`."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import UTC, date, datetime, tzinfo
from typing import Any

from sqlalchemy import Connection, Engine

from ppcfetch.activity.store import read_activity
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.messages.coverage import SubscriptionCoverage
from ppcfetch.reporting.messages.finding import prepare
from ppcfetch.reporting.messages.layout import (
    NotificationItem,
    introduction_event,
    lay_out,
    select_items,
    with_item_text,
)
from ppcfetch.reporting.messages.notice import MAX_DOMAINS, MAX_FINDINGS, MAX_NAMES, Notice
from ppcfetch.reporting.messages.running_ads import read_differences
from ppcfetch.reporting.messages.subscriptions import Subscription
from ppcfetch.reporting.messages.webhook_data import advertisers_data, finding_data
from ppcfetch.retired.change_words import tell_difference
from ppcfetch.retired.news import DomainNews
from ppcfetch.retired.news_words import events_in, is_warning, said
from ppcfetch.tracking.brands.news import BrandNews
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.ranking import merge
from ppcfetch.tracking.watches.news import STATUS_BATCH_SIZE
from ppcfetch.words import _, plural


def is_worth_telling(news: DomainNews, told_until: datetime) -> bool:
    """Return whether a domain has news. That it cannot be read is told once."""
    failing = news.failing_since is not None and news.failing_since > told_until
    return bool(replace(news, failing_since=None).is_news or news.standing or failing)


def compose(
    every: Sequence[DomainNews],
    told_until: datetime,
    now: datetime,
    *,
    reason: str,
    zone: tzinfo = UTC,
    opening: Notice | None = None,
) -> Notice:
    """Return the notification about some domains, which follow an `opening` if there is one."""
    items = [
        NotificationItem(replace(event, title=news.title), is_standing=is_standing)
        for is_standing in (False, True)
        for news in every
        for event in (
            [introduction_event(news.domain, payer, now) for payer in news.standing]
            if is_standing
            else merge(events_in(news, now))
        )
    ]
    told = [news for news in every if is_worth_telling(news, told_until)]
    rest = [news for news in every if not (is_worth_telling(news, now) or news.failing_since)]
    quiet = [news.domain for news in rest if (news.checked_at or told_until) > told_until]
    advertisers = sum(1 for one in quiet if one.advertiser_id)
    coverage = SubscriptionCoverage(
        told_until,
        now,
        zone,
        followed=len(every),
        quiet_domains=len(quiet) - advertisers,
        quiet_advertisers=advertisers,
        has_advertisers=any(news.domain.advertiser_id for news in every),
        unchecked=[news.title for news in rest if news.domain not in quiet],
        failing={news.title: news.failing_since for news in every if news.failing_since},
    )
    notice = _laid_out(items, now, coverage.notes(), opening) if items else coverage.notice()
    if opening and not items:
        notice = replace(opening, notes=(*opening.notes, *notice.notes))
    return replace(notice, reason=reason, data=tuple(map(domain_data, told[:MAX_DOMAINS])))


def brand_notice(found: Sequence[BrandNews], full: Sequence[str] = ()) -> Notice:
    """Return a notification about findings. `full` are domains whose alerts are at a limit."""
    notes = [_("The alert for {} is full. Choose less common words.").format(one) for one in full]
    if not found:
        nothing = _("Your brand alerts have found nothing new")
        return Notice(nothing, f"{nothing}.", notes=tuple(notes))
    events = (
        Event(Kind.BRAND, one.domain, archive_day(one.found_at), one.found_at, finding=one)
        for one in found
    )
    items = [NotificationItem(replace(event, title=event.domain.unicode)) for event in events]
    findings = tuple(map(finding_data, found[:MAX_FINDINGS]))
    return replace(_laid_out(items, found[0].found_at, notes), findings=findings)


def _laid_out(
    items: Sequence[NotificationItem],
    now: datetime,
    notes: Sequence[str],
    opening: Notice | None = None,
) -> Notice:
    shown = [with_item_text(item, now) for item in select_items(items)]
    left_out = len(items) - len(shown)
    if left_out:
        notes = [plural(left_out, "There is {} more update.", "There are {} more updates."), *notes]
    notice = replace(lay_out(shown, left_out), notes=tuple(notes))
    if opening is None:
        return notice
    sections = (
        replace(section, news=tuple(replace(one, is_lead=False) for one in section.news))
        for section in notice.sections
    )
    return replace(opening, sections=(*opening.sections, *sections), notes=(*opening.notes, *notes))


def domain_data(news: DomainNews) -> Mapping[str, Any]:
    """Return the facts about one domain."""
    return {
        "domain": news.domain.name,
        "advertiser_id": news.domain.advertiser_id,
        "is_warning": is_warning(news),
        "checked_at": news.checked_at and news.checked_at.isoformat(),
        "new_ads": news.new,
        "active_ads": news.active,
        "new_advertisers": advertisers_data(news.newcomers),
        "new_wordings": [
            {
                "text": said(one.same),
                "replaces": one.replaced and said(one.replaced),
                "ads": len(one.same.ads),
            }
            for one in news.wordings[:MAX_NAMES]
        ],
        "more_wordings": len(news.wordings[MAX_NAMES:]),
        "returned": [
            one.advertiser_id for one in news.newcomers if one.advertiser_id in news.away_since
        ],
        "others_with_new_ads": advertisers_data(news.strangers),
        "lost_ads": news.lost,
        "read_ads": news.read_ads,
        "standing": advertisers_data(news.standing[:MAX_NAMES]),
        "more_standing": len(news.standing[MAX_NAMES:]),
        "gone_quiet": advertisers_data(news.gone),
        "unreadable_since": news.failing_since and news.failing_since.isoformat(),
    }


def find_news(
    database: Engine, subscription: Subscription, *, is_test: bool
) -> tuple[Notice | None, datetime]:
    """Return what to say, None for nothing, and the moment until which everything is said."""
    return prepare(database, subscription, is_test=is_test)[:2]


def with_biggest_difference(
    connection: Connection, notice: Notice, subscription_id: int, today: date
) -> Notice:
    """Open a notice that has no update with the numbers that differ most, if any differ much."""
    _size, name = max(read_differences(connection, subscription_id, today), default=(0, ""))
    if not name:
        return notice
    domain = DomainName(name)
    title, activity = read_titles(connection, [domain]), read_activity(connection, [domain])
    lead = tell_difference(title[domain], activity[name], today, today)
    named = (*notice.advertisers, *filter(None, [domain.advertiser_id]))
    return replace(notice, subject=lead.removesuffix("."), lead=lead, advertisers=named)


AT_ONCE = STATUS_BATCH_SIZE
