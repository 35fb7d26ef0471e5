"""What a notification says about the domains without news: whether they were checked at all."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, tzinfo

from ppcfetch.reporting.messages.notice import MAX_NAMES, Notice, isolate
from ppcfetch.reporting.messages.rhythm import Rhythm
from ppcfetch.tracking.news.words.descriptions import name_day
from ppcfetch.words import _, number, plural, with_one_full_stop

_SUBJECTS = {
    Rhythm.WEEKLY: _("Your week: {}"),
    Rhythm.DAILY: _("Your day: {}"),
    Rhythm.AT_ONCE: _("Your update: {}"),
}


@dataclass(frozen=True, slots=True)
class Coverage:
    """The state of a subscription's domains. Watched advertisers count among them."""

    since: datetime
    """The time of the notification before."""
    now: datetime
    zone: tzinfo = UTC
    followed: int = 0
    quiet_domains: int = 0
    """Those that were checked since, and have no news."""
    quiet_advertisers: int = 0
    has_advertisers: bool = False
    unchecked: Sequence[str] = ()
    """The names of those that have no news, were not checked since and are not failing."""
    failing: Mapping[str, datetime] = field(default_factory=dict, hash=False)
    """By name, since when each of them could not be checked completely."""
    unread: Sequence[str] = ()
    """The names of those without news so far, whose ads were checked but are not all read."""
    has_lesser: bool = False
    """Has no effect any more."""
    last_checks: Mapping[str, datetime | None] = field(default_factory=dict, hash=False)
    """By name, the last check of each `unchecked` one; None if it has had none."""
    checked_with_news: int = 0
    """The domains that were checked since, and have news, however minor."""
    rhythm: Rhythm = Rhythm.AT_ONCE

    @property
    def newly_failing(self) -> Sequence[str]:
        """The names of those whose failure is worth a notification. It is that only once."""
        return [name for name, began in self.failing.items() if self.is_recent(began)]

    @property
    def has_checks(self) -> bool:
        """Whether any domain was checked since the notification before."""
        return self._checked > 0

    @property
    def neutral_subject(self) -> str:
        """The subject of a notification that no event heads."""
        return _SUBJECTS[self.rhythm].format(plural(self.followed, "{} company", "{} companies"))

    @property
    def _checked(self) -> int:
        without_news = self.quiet_domains + self.quiet_advertisers + len(self.unread)
        return without_news + self.checked_with_news

    def is_recent(self, when: datetime) -> bool:
        """Return whether a time lies between the notification before and this one."""
        return self.since < when <= self.now

    def notes(self) -> tuple[str, ...]:
        """Return the sentences that follow the news."""
        return tuple(self._gaps())

    def notice(self) -> Notice:
        """Return a notification that tells what was checked, and never that nothing happened."""
        lead = self._describe_checks()
        if self.newly_failing:
            lead = _("{} cannot be checked.").format(isolate(self.newly_failing[0]))
        elif self.has_checks:
            return Notice(self.neutral_subject, lead, notes=self.notes())
        return Notice(lead.removesuffix("."), lead, notes=self.notes())

    def _gaps(self) -> Iterator[str]:
        if self.unchecked:
            yield with_one_full_stop(self._describe_unchecked())
        if self.unread:
            names = _list([isolate(name) for name in self.unread])
            yield with_one_full_stop(
                _("Not all ads are read, so news may be missing: {}.").format(names)
            )
        if self.failing:
            newest_first = sorted(self.failing.items(), key=lambda one: one[1], reverse=True)
            names = _list(
                [_("{} since {}").format(isolate(name), self._day(at)) for name, at in newest_first]
            )
            yield _("Could not be checked completely: {}. We keep trying.").format(names)

    def _describe_unchecked(self) -> str:
        times = {name: self.last_checks.get(name, self.since) for name in self.unchecked}
        days = {isolate(name): at and self._day(at) for name, at in times.items()}
        if len(set(days.values())) > 1:
            each = [
                _("{} since {}").format(name, day) if day else name for name, day in days.items()
            ]
            return _("Not checked: {}.").format(_list(each))
        names = _list(list(days))
        if day := next(iter(days.values())):
            return _("Not checked since {}: {}.").format(day, names)
        return _("Not checked yet: {}.").format(names)

    def _describe_checks(self) -> str:
        count, checked = self.followed, self._checked
        if not count:
            return _("There are no domains to tell you about yet.")
        if checked >= count:
            return plural(
                count,
                "We checked the company you follow.",
                "We checked the {} companies you follow.",
            )
        if checked:
            words = _("We checked {} of the {} companies you follow.")
            return words.format(number(checked), number(count))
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

    def _day(self, when: datetime) -> str:
        return name_day(when.astimezone(self.zone).date(), self.now.astimezone(self.zone).date())


def _list(names: Sequence[str]) -> str:
    if len(names) <= MAX_NAMES:
        return "; ".join(names)
    return _("{}; and {} more").format("; ".join(names[:MAX_NAMES]), number(len(names) - MAX_NAMES))
