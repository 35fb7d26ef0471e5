"""Describe in a notification which of the subscriber's domains were checked, and which were not.

Without these sentences, a reader could mistake a missed or failed check for "nothing happened". An
example is "Not checked since 3 May: Oak; Elm."

Each domain belongs to the first of these categories that applies:

1. *failing*: its checks fail.
2. It has news, or its watch is late. Other parts of the notification say so.
3. *unchecked*: it had no check since the previous notification.
4. *unread*: it was checked, but the text of some ads has not been read yet.
5. *quiet*: it was checked, and has no news.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, tzinfo

from ppcfetch.catalogue.titles import read_titles
from ppcfetch.days import archive_day, zone_named
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, day_in_words, isolate_bidi, number, plural, with_one_full_stop
from ppcfetch.news.sentences.descriptions import name_day
from ppcfetch.notifications.draft import Draft
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.notice import MAX_NAMES, Notice
from ppcfetch.watches.known_days import NewsLimits, read_news_limits

_SUBJECTS = {
    Frequency.WEEKLY: _("Your week: {}"),
    Frequency.DAILY: _("Your day: {}"),
    Frequency.AT_ONCE: _("Your update: {}"),
}


@dataclass(frozen=True, slots=True)
class SubscriptionCoverage:
    """The checks since a subscription's last notification. Watched advertisers count as domains."""

    since: datetime
    """The time of the previous notification."""
    now: datetime
    zone: tzinfo = UTC
    followed_count: int = 0
    quiet_domains: int = 0
    """The number of domains that were checked and have no news."""
    quiet_advertisers: int = 0
    has_advertisers: bool = False
    unchecked: Sequence[str] = ()
    """The domains that were not checked, have no news and are not failing."""
    failing: Mapping[str, datetime] = field(default_factory=dict, hash=False)
    """When each failing domain's checks began to fail, by name."""
    failing_known_until: Mapping[str, date | None] = field(default_factory=dict, hash=False)
    unread: Sequence[str] = ()
    """The checked domains without news so far, whose ad texts have not all been read yet."""
    warnings: Sequence[str] = ()
    """The sentences about the other domains whose news may be missing."""
    known_until: date | None = None
    """The day until which all checked domains are known."""
    last_checks: Mapping[str, datetime | None] = field(default_factory=dict, hash=False)
    """When each `unchecked` domain was last checked; None if never."""
    checked_with_news: int = 0
    """The number of domains that were checked and have news, however minor."""
    frequency: Frequency = Frequency.AT_ONCE

    @property
    def newly_failing(self) -> Sequence[str]:
        """The domains that began to fail in this period. Only new failures trigger sending."""
        return [name for name, began in self.failing.items() if self.since < began <= self.now]

    @property
    def has_checks(self) -> bool:
        """Whether any domain was checked since the previous notification."""
        return self._checked_count > 0

    @property
    def neutral_subject(self) -> str:
        """The subject line to use if no event is important enough to supply it."""
        return _SUBJECTS[self.frequency].format(
            plural(self.followed_count, "{} company", "{} companies")
        )

    @property
    def _checked_count(self) -> int:
        without_news = self.quiet_domains + self.quiet_advertisers + len(self.unread)
        return without_news + self.checked_with_news

    def notes(self) -> tuple[str, ...]:
        """Return the closing sentences about unchecked, partial, unread and failing domains."""
        return tuple(self._describe_gaps())

    def notice(self) -> Notice:
        """Return a notification that only reports checks. It never claims that nothing happened."""
        if self.newly_failing:
            lead = _("{} cannot be checked.").format(isolate_bidi(self.newly_failing[0]))
            return Notice(lead.removesuffix("."), lead, notes=self.notes())
        lead = self._describe_checks()
        notes = self.notes()
        if not self.has_checks:
            return Notice(lead.removesuffix("."), lead, notes=notes)
        if self.known_until:
            known_until = day_in_words(self.known_until, archive_day(self.now))
            notes = (_("This covers what Google had listed by {}.").format(known_until), *notes)
        return Notice(self.neutral_subject, lead, notes=notes)

    def _describe_gaps(self) -> Iterator[str]:
        if self.unchecked:
            yield with_one_full_stop(self._describe_unchecked())
        yield from self.warnings
        if self.unread:
            names = _join_names([isolate_bidi(name) for name in self.unread])
            yield with_one_full_stop(
                _("Not all ads are read, so news may be missing: {}.").format(names)
            )
        if self.failing:
            newest_first = sorted(self.failing.items(), key=lambda item: item[1], reverse=True)
            names = _join_names([self._describe_failing(name) for name, _at in newest_first])
            yield _("Could not be checked completely: {}. We keep trying.").format(names)

    def _describe_failing(self, name: str) -> str:
        if known_until := self.failing_known_until.get(name):
            day = day_in_words(known_until, archive_day(self.now))
            return _("{}, whose ads are known until {}").format(isolate_bidi(name), day)
        return _("{} since {}").format(isolate_bidi(name), self._format_day(self.failing[name]))

    def _describe_unchecked(self) -> str:
        """List the unchecked domains. If all were last checked on one day, name it only once."""
        days: dict[str, str | None] = {}  # By name: the day of the last check, or None if never.
        for name in self.unchecked:
            checked_at = self.last_checks.get(name, self.since)
            days[isolate_bidi(name)] = None
            if checked_at:
                days[isolate_bidi(name)] = self._format_day(checked_at)
        if len(set(days.values())) > 1:
            entries = []
            for name, day in days.items():
                if day:
                    entries.append(_("{} since {}").format(name, day))
                else:
                    entries.append(name)
            return _("Not checked: {}.").format(_join_names(entries))
        names = _join_names(list(days))
        if day := next(iter(days.values())):
            return _("Not checked since {}: {}.").format(day, names)
        return _("Not checked yet: {}.").format(names)

    def _describe_checks(self) -> str:
        count, checked = self.followed_count, self._checked_count
        if not count:
            return _("There are no domains to tell you about yet.")
        if checked >= count:
            return plural(
                count,
                "We checked the company you follow.",
                "We checked the {} companies you follow.",
            )
        if checked:
            template = _("We checked {} of the {} companies you follow.")
            return template.format(number(checked), number(count))
        if self.has_advertisers:
            return _("Not everything that you follow was checked.")
        if not self.failing:
            return plural(
                count,
                "The domain you follow was not checked.",
                "None of your {} domains was checked.",
            )
        return plural(
            count,
            "The domain you follow could not be checked.",
            "None of your {} domains could be checked.",
        )

    def _format_day(self, when: datetime) -> str:
        return name_day(when.astimezone(self.zone).date(), self.now.astimezone(self.zone).date())


def read_coverage(draft: Draft) -> SubscriptionCoverage:
    """Sort a subscription's domains into the categories that the module's docstring lists."""
    subscription, period, followed = draft.subscription, draft.period, draft.followed
    failing = set(followed.failing_since)
    with_news = set(draft.reported_domains) - failing
    late = set(draft.watch_notes.late)
    mentioned = failing | with_news | late
    unchecked = set(followed.unchecked) - mentioned
    unread = set(followed.with_unread_text) - mentioned

    titles = read_titles(draft.connection, failing | unchecked | unread)
    zone = zone_named(subscription.time_zone)
    coverage = SubscriptionCoverage(
        since=period.since,
        now=period.now,
        zone=zone,
        followed_count=followed.total,
        has_advertisers=followed.advertisers > 0,
        failing={titles[domain]: began for domain, began in followed.failing_since.items()},
        failing_known_until={
            titles[domain]: followed.failing_known_until[domain] for domain in failing
        },
    )
    # An "at once" notification with something to say is about the latest checks, not about all
    # domains. It mentions only the failures.
    if subscription.is_at_once and (draft.items or draft.watch_notes.sentences):
        return coverage

    not_quiet = mentioned | unchecked | unread
    quiet_count = followed.total - len(not_quiet)
    not_quiet_advertisers = [domain for domain in not_quiet if domain.advertiser_id]
    quiet_advertisers = followed.advertisers - len(not_quiet_advertisers)

    limits = _read_limits(draft, with_last_check_given=failing | late | unchecked)

    frequency = subscription.choice.frequency
    if period.is_test:
        frequency = Frequency.WEEKLY  # A test covers the last week.
    return replace(
        coverage,
        warnings=limits.warnings,
        known_until=limits.known_until,
        last_checks={titles[domain]: followed.unchecked[domain] for domain in unchecked},
        quiet_domains=quiet_count - quiet_advertisers,
        quiet_advertisers=quiet_advertisers,
        unchecked=sorted(titles[domain] for domain in unchecked),
        unread=sorted(titles[domain] for domain in unread),
        checked_with_news=len(with_news.difference(followed.unchecked)),
        frequency=frequency,
    )


def _read_limits(draft: Draft, *, with_last_check_given: set[DomainName]) -> NewsLimits:
    followed = draft.followed
    # "Not checked since 3 May" is warning enough, unless earlier checks have missed ads too.
    without_warning = with_last_check_given - set(followed.with_gap)
    without_warning.update(followed.without_complete_check)
    skipped_names = {domain.name for domain in without_warning}
    return read_news_limits(
        draft.connection,
        [name for name in followed.names if name not in skipped_names],
        archive_day(draft.period.since),
        archive_day(draft.period.now),
    )


def _join_names(names: Sequence[str]) -> str:
    if len(names) <= MAX_NAMES:
        return "; ".join(names)
    return _("{}; and {} more").format("; ".join(names[:MAX_NAMES]), number(len(names) - MAX_NAMES))
