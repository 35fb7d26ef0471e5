"""Collect a subscription's unreported news, and build the content of its next notification.

`delivery` calls `prepare_notification`, which reads the events after `notified_position`. Ad text
that is read too late for a notification (`due_rule` waits up to ten minutes) goes into the next.

When a domain is new to a subscription, its existing third-party advertisers are *introduced* once.
The webhook's JSON lists them under the key `standing`.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import cached_property
from typing import NamedTuple
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.only_country import country_note
from ppcfetch.archive.postgres.country import read_only_country
from ppcfetch.brand_alerts.alerts import IS_ALERT_FULL_SQL
from ppcfetch.brand_alerts.news import BrandNews, read_alert_events, read_mention_events
from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.catalogue.words import count_followed
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.formatting import _, isolate_bidi, plural, sanitise_text
from ppcfetch.infrastructure.database.snapshot import snapshot
from ppcfetch.lists.grouping import read_first_list_by_domain
from ppcfetch.lists.roles import read_rivals, with_roles
from ppcfetch.lists.third_parties import read_third_parties
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import is_routine, is_update, is_warning, rank
from ppcfetch.news.queries.ranked_news import AllEvents, RankedNews, read_ranked_news
from ppcfetch.news.queries.selection import (
    REPORTED_KINDS,
    EventFilter,
    read_last_position,
)
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.chat import Service, service_of
from ppcfetch.notifications.coverage import SubscriptionCoverage
from ppcfetch.notifications.deferred_events import (
    read_deferred_events,
    select_arrivals_to_defer,
    select_changes_to_defer,
)
from ppcfetch.notifications.due_rule import REMIND_EVERY
from ppcfetch.notifications.frequency import Frequency, is_time_zone
from ppcfetch.notifications.layout import (
    NotificationItem,
    describe_left_out,
    describe_minor_news,
    has_lead,
    introduction_event,
    lay_out,
    select_items,
    with_item_text,
)
from ppcfetch.notifications.notice import MAX_DOMAINS, MAX_FINDINGS, Notice
from ppcfetch.notifications.running_ads import with_running_ads
from ppcfetch.notifications.scope import (
    COVERED_ALERTS,
    COVERED_DOMAINS,
    HAS_EVENTS,
    IS_NEWLY_COVERED,
)
from ppcfetch.notifications.subscriptions import Channel, Subscription, describe_frequency
from ppcfetch.notifications.watch_notes import read_watch_notes
from ppcfetch.notifications.webhook_data import finding_data, read_domains_data
from ppcfetch.verdicts.names import Likeness
from ppcfetch.watches.domain_status import MAY_BE_FAILING, read_domain_statuses, read_now
from ppcfetch.watches.lateness.stoppages import read_stoppages

TEST_PERIOD = timedelta(days=7)
"""How far back a test notification looks."""

# The domains with ads whose text is not read yet. Without OCR, pictures stay unread permanently;
# with previews turned off, all ads do.
_UNREAD_DOMAINS_SQL = """
SELECT domain FROM preview_backlog WHERE ads > 0
UNION SELECT domain FROM wording_queue
UNION SELECT domain FROM ad_versions WHERE pending IS NOT NULL
UNION SELECT domain FROM followed
WHERE is_partly_read OR EXISTS (
    SELECT FROM ad_content
    WHERE domain = followed.domain AND to_transcribe AND picture IS NOT NULL OFFSET 0
) OR EXISTS (
    SELECT FROM facts
    WHERE name = 'settings of workers' AND CAST(value AS json) ->> 'PPCFETCH_PREVIEWS' = '0'
)
"""

# One row: counts of the subscription's domains, and arrays of those that need a closer look. The
# others are only counted, which is cheap.
_SELECT_DOMAIN_SUMMARY = text(f"""
WITH followed AS MATERIALIZED (
    SELECT wanted.domain, coalesce(checked_at, partly_read_at) AS checked_at,
        checked_at IS NULL AS is_partly_read,
        {IS_NEWLY_COVERED} AS is_added,
        -- A first check whose cost the user agreed to is not retried, so it is left out here. Its
        -- failure is reported with the new request for agreement.
        {MAY_BE_FAILING} AND wanted.domain NOT IN (
            SELECT domain FROM watch_agreements WHERE user_id = :user AND fetch_id IS NOT NULL
            UNION ALL
            SELECT domain FROM watch_notices
            WHERE user_id = :user AND kind = 'asking' AND reason IS NOT NULL
        ) AS may_be_failing
    FROM subscriptions CROSS JOIN LATERAL ({COVERED_DOMAINS}) AS wanted
    LEFT JOIN domains ON domains.domain = wanted.domain
    WHERE subscriptions.id = :id
)
SELECT count(*) AS total, count(*) FILTER (WHERE NOT {is_domain_sql("domain")}) AS advertisers,
    coalesce(array_agg(domain) FILTER (WHERE is_added OR :is_test), '{{}}') AS added,
    coalesce(array_agg(domain) FILTER (WHERE may_be_failing), '{{}}') AS maybe_failing,
    -- Not checked since the last notification, or never checked.
    coalesce(array_agg(domain) FILTER (WHERE (checked_at > :since) IS NOT true), '{{}}')
        AS unchecked,
    coalesce(array_agg(checked_at) FILTER (WHERE (checked_at > :since) IS NOT true), '{{}}')
        AS last_checks,
    coalesce(array_agg(domain) FILTER (
        WHERE checked_at > :since AND domain IN ({_UNREAD_DOMAINS_SQL})
    ), '{{}}') AS unread,
    ARRAY(SELECT domain FROM followed domains WHERE {HAS_EVENTS.format(after=":after")})
        AS with_events
FROM followed
""")  # noqa: S608 -- our own text

# The domains that an upgrade added to the subscription. Their earlier events are not sent.
_SELECT_SKIPPED_DOMAINS = text("""
SELECT unnest(skipped_domains) AS domain, skipped_until FROM subscriptions
WHERE id = :id AND told_until < skipped_until AND (chosen_at > skipped_until) IS NOT true
""")

_SELECT_ALERTS = text(f"""
SELECT own.id, own.told_position, domain, {IS_ALERT_FULL_SQL} AS is_full
FROM subscriptions CROSS JOIN LATERAL ({COVERED_ALERTS}) own
JOIN brand_alerts ON brand_alerts.id = own.id
WHERE subscriptions.id = :id ORDER BY own.id
""")  # noqa: S608 -- our own text


class Prepared(NamedTuple):
    """The notice to send (None for nothing), and the time and position up to which it reports."""

    notice: Notice | None
    now: datetime
    position: int


def prepare_notification(
    database: Engine, subscription: Subscription, *, is_test: bool
) -> tuple[Prepared, Sequence[int]]:
    """Return a subscription's next notification, and the IDs of events deferred to a later one."""
    with snapshot(database) as connection:
        draft = _Draft(connection, subscription, is_test=is_test)
        return Prepared(draft.notice(), draft.now, draft.position), draft.deferred_event_ids()


def _looks_like_owner(advertiser: PayingAdvertiser) -> bool:
    """Return whether an unreviewed advertiser is named like the domain and long ran most ads."""
    record = advertiser.account.record
    is_main = record.has_most_ads and record.is_established and not record.is_newcomer
    return advertiser.verdict is None and is_main and record.likeness >= Likeness.BEGINS


class _Draft:
    """Builds one notification from a single database snapshot."""

    def __init__(
        self, connection: Connection, subscription: Subscription, *, is_test: bool
    ) -> None:
        self._connection = connection
        self._subscription = subscription
        self._is_test = is_test
        self._viewer = subscription.user_id
        self._is_at_once = subscription.choice.frequency is Frequency.AT_ONCE
        self.now, self.position = read_now(connection), read_last_position(connection)
        # A test covers the last week; a real notification continues where the previous one ended.
        self._since = self.now - TEST_PERIOD if is_test else subscription.notified_until
        after = 0 if is_test else subscription.notified_position
        self._event_filter = (
            EventFilter(known_after=self._since) if is_test else EventFilter(after=after)
        )
        params = {"id": subscription.id, "since": self._since, "after": after, "is_test": is_test}
        self._domains = connection.execute(
            _SELECT_DOMAIN_SUMMARY, {**params, "user": self._viewer}
        ).one()
        self._alerts = connection.execute(_SELECT_ALERTS, params).all()
        self._skipped_until: Mapping[str, datetime] = {}
        self._deferred: Sequence[Event] = []
        if not is_test:
            rows = connection.execute(_SELECT_SKIPPED_DOMAINS, params)
            self._skipped_until = {row.domain: row.skipped_until for row in rows}
            self._deferred = read_deferred_events(connection, subscription.id, self._viewer)
        self._news = self._read_news()
        self._events = [*self._news.stored, *self._deferred]
        self._watch_notes = read_watch_notes(connection, subscription.id, self._viewer)

    def _read_news(self) -> RankedNews:
        """Return the unreported news, without the backlog of domains added by an upgrade."""
        connection, viewer = self._connection, self._viewer
        alert_filters = {
            alert.id: EventFilter(after=None if self._is_test else alert.told_position)
            for alert in self._alerts
        }
        list_id = self._subscription.choice.list_id
        extra_events = [
            *self._deferred,
            *read_alert_events(connection, viewer, alert_filters, list_id),
            *read_mention_events(connection, viewer, self._event_filter, list_id),
        ]
        query = AllEvents(
            self._domains.with_events, self._event_filter, skipped_until=self._skipped_until
        )
        return read_ranked_news(
            connection, query, viewer, beside=extra_events, adapt=self._prepare_events
        )

    def _prepare_events(self, events: Sequence[Event]) -> Sequence[Event]:
        """Add client and rival roles to the events.

        Events that an earlier stop explains are normally suppressed. A JSON webhook still gets them
        for domains that have no other news.
        """
        if self._is_json_webhook:
            with_news = {
                event.domain
                for event in events
                if event.kind in REPORTED_KINDS and not event.is_explained
            }
            events = [
                event if event.domain in with_news else replace(event, is_explained=False)
                for event in events
            ]
        return with_roles(self._connection, self._viewer, events)

    def deferred_event_ids(self) -> Sequence[int]:
        """Return the IDs of the events to defer. Nothing is deferred for a JSON webhook."""
        if self._is_json_webhook:
            return ()
        unreported = [event for event in self._events if event.id not in self._reported_ids]
        return [
            *select_changes_to_defer(self._connection, unreported, self._viewer),
            *self._deferred_arrivals,
        ]

    @cached_property
    def _deferred_arrivals(self) -> Sequence[int]:
        """The IDs of "new advertiser" events that wait until a launch of ads is confirmed."""
        if self._is_json_webhook or self._is_test:
            return ()
        return select_arrivals_to_defer(self._connection, self._news.rows)

    @cached_property
    def _reported_ids(self) -> Collection[int]:
        """The IDs of all events in the items' rows, except ad text seen on only one day."""
        rows = (row for item in self._items for row in (item.event, *item.event.under))
        return {event.id for row in rows for event in row.members if not event.is_single_day}

    def notice(self) -> Notice | None:
        """Return the notification's content, or None if there is no reason to send anything."""
        items, options = self._items, self._subscription.choice
        coverage = self._coverage()
        always_send = options.even_if_nothing and (coverage.followed or self._alerts)
        outages = self._describe_outages()
        problems = [*outages, *self._watch_notes.sentences]
        has_problems = bool(coverage.newly_failing or problems)
        if not (self._has_news or has_problems or always_send or self._is_test):
            return None

        # Open with the news, else with a problem, else with a statement of what was checked.
        if items and (self._has_news or not has_problems):
            return self._complete(self._lay_out_news(coverage), coverage, problems)
        if problems:
            lead, *other_problems = problems
            subject = _("Something has stopped working") if outages else self._watch_notes.subject
            has_failed = bool(outages) or self._watch_notes.is_warning
            notice = Notice(subject, lead, is_warning=has_failed, notes=coverage.notes())
            return self._complete(notice, coverage, other_problems)
        if self._alerts and not coverage.followed:
            nothing = _("Your brand alerts have found nothing new")
            return self._complete(Notice(nothing, f"{nothing}."), coverage, problems=())
        return self._complete(coverage.notice(), coverage, problems=())

    def _complete(
        self, notice: Notice, coverage: SubscriptionCoverage, problems: Sequence[str]
    ) -> Notice:
        """Add webhook data, closing notes, the footer and the weekly e-mail's table of ads."""
        subscription = self._subscription
        alert_full = _("The alert for {} is full. Choose less common words.")
        notes = (alert_full.format(alert.domain) for alert in self._alerts if alert.is_full)
        notice = replace(
            self._with_webhook_data(notice, coverage),
            notes=(*problems, *notice.notes, *notes),
            reason=self._describe_reason(),
            path=f"/watch?{self._query_string}",
            position=self.position,
            watch_position=self._watch_notes.position,
        )
        is_weekly = subscription.choice.frequency is Frequency.WEEKLY
        is_weekly_mail = is_weekly and subscription.channel is Channel.MAIL
        country = read_only_country(self._connection)
        if country or is_weekly_mail:
            notice = replace(notice, reason=f"{country_note(country)} {notice.reason}")
        if is_weekly_mail:
            today = archive_day(self.now)
            notice = with_running_ads(self._connection, notice, subscription.id, today)
        return notice if notice.list_name else self._with_list_name(notice)

    def _describe_outages(self) -> Sequence[str]:
        """Describe what has stopped working. Without news, this is reported at most once a day."""
        sent_at = self._subscription.sent_at
        was_sent_recently = sent_at is not None and self.now - sent_at < REMIND_EVERY
        is_too_soon = self._is_at_once and was_sent_recently
        if is_too_soon and not (self._has_news or self._is_test):
            return ()
        if not self._domains.total:
            return ()
        by_webhook = self._subscription.channel is Channel.WEBHOOK
        return read_stoppages(self._connection, self._viewer, with_mail=by_webhook)

    @cached_property
    def _items(self) -> Sequence[NotificationItem]:
        """Everything to report: ranked news, then introductions. Items that share a row go last."""
        news = [
            # Marking a deferred advertiser as already known keeps it out of the updates.
            replace(row, is_known=True, parts=()) if row.id in self._deferred_arrivals else row
            for row in self._news.rows
        ]
        introductions = self._introductions(news)
        lists = self._list_names({event.domain.name for event in (*news, *introductions)})
        items = [NotificationItem(event, lists.get(event.domain.name, "")) for event in news]
        items += [
            NotificationItem(event, lists.get(event.domain.name, ""), is_introduction=True)
            for event in introductions
        ]
        return sorted(items, key=lambda item: bool(item.shared_label))

    def _introductions(self, news: Sequence[Event]) -> list[Event]:
        """Return an event for each advertiser to introduce, unless `news` reports it already."""
        updates = [event for event in news if is_update(event) and not event.volume_change]
        in_news = {(event.domain, event.advertiser_id) for event in updates}
        events = []
        for domain, advertisers in self._introduced.items():
            for advertiser in advertisers:
                if (domain, advertiser.advertiser_id) in in_news:
                    continue
                if self._is_json_webhook or not _looks_like_owner(advertiser):
                    events.append(introduction_event(domain, advertiser, self.now))
        # Newest first: the largest advertiser is often a long-standing agency, not an outsider.
        return sorted(
            rank(events), key=lambda event: (not is_warning(event), -event.day.toordinal())
        )

    @property
    def _is_json_webhook(self) -> bool:
        """Whether the receiver is a program that takes structured data, not a mailbox or chat."""
        is_webhook = self._subscription.channel is Channel.WEBHOOK
        return is_webhook and service_of(self._subscription.address) is Service.OTHER

    @cached_property
    def _has_news(self) -> bool:
        """Whether the items justify sending. New ads alone justify no daily or weekly digest."""
        if self._is_json_webhook:
            return bool(self._items)
        return any(
            is_update(item.event) or (self._is_at_once and is_routine(item.event))
            for item in self._items
        )

    @cached_property
    def _introduced(self) -> Mapping[DomainName, Sequence[PayingAdvertiser]]:
        """The existing third-party advertisers of each domain that is new to the subscription."""
        connection = self._connection
        added = (name for name in self._domains.added if name not in self._skipped_until)
        new_domains = {
            *map(DomainName, added),
            *(event.domain for event in self._news.began),
            *self._watch_notes.partly_read,
        }
        if not new_domains:
            return {}
        rivals = read_rivals(connection, self._viewer, [*new_domains])
        by_domain = defaultdict(list)
        for domain, advertiser in read_third_parties(connection, [*new_domains], self._viewer):
            if advertiser.verdict or domain not in rivals:  # Nobody reviews a rival's advertisers.
                by_domain[domain].append(advertiser)
        return dict(by_domain)

    @cached_property
    def _failing_since(self) -> Mapping[DomainName, datetime]:
        maybe_failing = list(map(DomainName, self._domains.maybe_failing))
        statuses = read_domain_statuses(self._connection, maybe_failing, self._since)
        return {status.domain: status.failing_since for status in statuses if status.failing_since}

    @property
    def _query_string(self) -> str:
        """The URL query that selects the same events in the inbox and the API."""
        params: dict[str, object]
        if self._is_test:
            params = {"since": self._since.date()}
        else:
            # If deferred events are reported now, the range starts just before the earliest.
            reported = [event for event in self._deferred if event.id in self._reported_ids]
            starts = [event.position - 1 for event in reported if event.position]
            after = min(starts, default=self._event_filter.after)
            params = {"after": after, "until": self.position}
        if list_id := self._subscription.choice.list_id:
            params["list"] = list_id
        return urlencode(params)

    def _list_names(self, domains: set[str]) -> Mapping[str, str]:
        if self._subscription.list_name or not domains:
            return dict.fromkeys(domains, sanitise_text(self._subscription.list_name))
        lists = read_first_list_by_domain(self._connection, self._viewer, domains)
        return {domain: sanitise_text(name) for domain, (_id, name) in lists.items()}

    def _lay_out_news(self, coverage: SubscriptionCoverage) -> Notice:
        """Return a notice with the items that fit, and notes that count the omitted items."""
        chosen = select_items(self._items)
        shown = self._with_text(chosen)
        chosen_ids = set(map(id, chosen))
        omitted = [item for item in self._items if id(item) not in chosen_ids]
        omitted_news = [item.event for item in omitted if not item.is_introduction]
        omitted_updates = sum(map(is_update, omitted_news))
        is_digest = not (self._is_json_webhook or self._is_at_once)
        notice = lay_out(shown, omitted_updates, is_digest=is_digest)
        if coverage.followed and not has_lead(shown, is_digest=is_digest):
            lead = coverage.notice().lead if coverage.has_checks else notice.lead
            notice = replace(notice, subject=coverage.neutral_subject, lead=lead)
        if warnings := sum(map(is_warning, omitted_news)):
            suffix = plural(warnings, ", with {} warning", ", with {} warnings")
            notice = replace(notice, more=notice.more + suffix)
        to_count = [item.event for item in omitted]
        if any(is_update(item.event) for item in shown):
            to_count = [event for event in to_count if not is_routine(event)]
        notes = (*notice.notes, *describe_left_out(omitted), describe_minor_news(to_count))
        return replace(notice, notes=(*filter(None, notes), *coverage.notes()))

    def _with_text(self, items: Sequence[NotificationItem]) -> list[NotificationItem]:
        """Load the details of the items' events, and write their sentences."""
        [events] = self._news.detailed([item.event for item in items])
        rivals = read_rivals(self._connection, self._viewer, [event.domain for event in events])
        return [
            with_item_text(replace(item, event=event, is_rival=event.domain in rivals), self.now)
            for item, event in zip(items, events, strict=True)
        ]

    def _coverage(self) -> SubscriptionCoverage:
        """Summarise which domains were checked since the previous notification."""
        domains, zone = self._domains, self._subscription.time_zone
        # Each domain is described once. Those left over are "quiet": checked, but without news.
        mentioned = {*self._reported_domains, *self._failing_since, *self._watch_notes.late}
        unchecked = set(map(DomainName, domains.unchecked)) - mentioned
        unread = set(map(DomainName, domains.unread)) - mentioned
        titles = read_titles(self._connection, unchecked.union(unread, self._failing_since))
        not_quiet = mentioned | unchecked | unread
        quiet_advertisers = domains.advertisers - sum(
            1 for target in not_quiet if target.advertiser_id
        )
        coverage = SubscriptionCoverage(
            self._since,
            self.now,
            ZoneInfo(zone if is_time_zone(zone) else "UTC"),
            domains.total,
            has_advertisers=domains.advertisers > 0,
            failing={titles[domain]: began for domain, began in self._failing_since.items()},
        )
        if self._is_at_once and (self._items or self._watch_notes.sentences):
            return coverage  # This notification covers the latest checks, not a period.
        last_checks = dict(zip(domains.unchecked, domains.last_checks, strict=True))
        with_news = set(self._reported_domains).difference(self._failing_since)
        return replace(
            coverage,
            last_checks={titles[domain]: last_checks[domain.name] for domain in unchecked},
            quiet_domains=domains.total - len(not_quiet) - quiet_advertisers,
            quiet_advertisers=quiet_advertisers,
            unchecked=sorted(titles[domain] for domain in unchecked),
            unread=sorted(titles[domain] for domain in unread),
            checked_with_news=sum(domain.name not in last_checks for domain in with_news),
            frequency=Frequency.WEEKLY if self._is_test else self._subscription.choice.frequency,
        )

    @cached_property
    def _reported_domains(self) -> Sequence[DomainName]:
        """The domains with something to report besides brand findings, the most important first."""
        ranked = (item.event.domain for item in self._items if item.event.kind is not Kind.BRAND)
        return list(dict.fromkeys([*ranked, *self._introduced]))

    def _with_webhook_data(self, notice: Notice, coverage: SubscriptionCoverage) -> Notice:
        """Add the structured data for webhooks, with counts of what exceeds the limits."""
        failed = (
            domain for domain, began in self._failing_since.items() if coverage.is_recent(began)
        )
        domains = list(dict.fromkeys([*self._reported_domains, *failed]))
        findings = [
            event.finding
            for item in self._items
            for event in item.event.members
            if isinstance(event.finding, BrandNews)
        ]
        statuses = read_domain_statuses(self._connection, domains[:MAX_DOMAINS], self._since)
        data = read_domains_data(
            self._connection, statuses, self._events, self._viewer, standing=self._introduced
        )
        omitted = {"domains": len(domains[MAX_DOMAINS:]), "findings": len(findings[MAX_FINDINGS:])}
        more_data: Mapping[str, object] = {}
        if any(omitted.values()):
            more_data = {**omitted, "api_url": f"/api/v1/news?{self._query_string}"}
        list_id, name = self._subscription.choice.list_id, self._subscription.list_name
        return replace(
            notice,
            data=data,
            findings=tuple(map(finding_data, findings[:MAX_FINDINGS])),
            more_data=more_data,
            subscribed_list={"id": list_id, "name": name} if name else {},
        )

    def _with_list_name(self, notice: Notice) -> Notice:
        name = isolate_bidi(sanitise_text(self._subscription.list_name))
        if not name:
            return notice
        return replace(notice, subject=f"[{name}] {notice.subject}", list_name=name)

    def _describe_reason(self) -> str:
        """Return the footer that explains why the user receives the notification."""
        if self._is_test:
            return _("You asked for this test notification. It covers the last seven days.")
        count, advertisers = self._domains.total, self._domains.advertisers
        if name := self._subscription.list_name:
            cause = _("you chose the list “{}”").format(isolate_bidi(sanitise_text(name)))
        elif count:
            cause = _("you follow {}").format(count_followed(count - advertisers, advertisers))
        else:
            cause = _("you have brand alerts")
        options = self._subscription.choice
        reason = _("You get this {} because {}.").format(describe_frequency(options), cause)
        if options.even_if_nothing:
            return reason
        return f"{reason} {_('When nothing is new, nothing is sent.')}"
