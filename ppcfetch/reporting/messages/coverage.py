"""What a notification says about the domains without news: whether they were checked at all."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, tzinfo

from ppcfetch.catalogue.words import count_followed
from ppcfetch.reporting.messages.notice import MAX_NAMES, Notice, isolate
from ppcfetch.tracking.news.words.descriptions import name_day
from ppcfetch.words import _, number, plural, with_one_full_stop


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
    """Whether some domains have changed without an update, so that "the others" is unclear."""
    last_checks: Mapping[str, datetime | None] = field(default_factory=dict, hash=False)
    """By name, the last check of each `unchecked` one; None if it has had none."""

    @property
    def newly_failing(self) -> Sequence[str]:
        """The names of those whose failure is worth a notification. It is that only once."""
        return [name for name, began in self.failing.items() if self.is_recent(began)]

    @property
    def has_checks(self) -> bool:
        """Whether any domain without news was checked since the notification before."""
        return bool(self.quiet_domains or self.quiet_advertisers or self.unread)

    def is_recent(self, when: datetime) -> bool:
        """Return whether a time lies between the notification before and this one."""
        return self.since < when <= self.now

    def notes(self) -> tuple[str, ...]:
        """Return the sentences that follow the news."""
        return (*(() if self.has_lesser else self._quiet()), *self._gaps())

    def notice(self) -> Notice:
        """Return a notification without news."""
        words = self._nothing()
        if self.newly_failing:
            words = _("{} cannot be checked.").format(isolate(self.newly_failing[0]))
        return Notice(words.removesuffix("."), words, notes=tuple(self._gaps()))

    def _quiet(self) -> Iterator[str]:
        count = self.quiet_domains
        if self.quiet_advertisers:
            yield _("Nothing is new for {}.").format(count_followed(count, self.quiet_advertisers))
        elif count and (self.failing or self.unread):
            yield plural(
                count, "Nothing new on {} other domain.", "Nothing new on {} other domains."
            )
        elif count:
            yield plural(
                count, "Nothing new on your other domain.", "Nothing new on your other {} domains."
            )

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

    def _nothing(self) -> str:
        """Return that nothing is new, as far as that is known."""
        count, quiet = self.followed, self.quiet_domains
        if not count:
            return _("There are no domains to tell you about yet.")
        if self.quiet_advertisers:
            return next(self._quiet())
        if self.unread and not quiet:
            return _("No news so far, but not all ads are read.")
        if self.has_advertisers:
            return _("Not everything that you follow was checked.")
        if not quiet and not self.failing:
            return plural(
                count,
                "The domain you follow was not checked.",
                "None of your {} domains was checked.",
            )
        if not quiet:
            return plural(
                count,
                "The domain you follow could not be checked.",
                "None of your {} domains could be checked.",
            )
        if quiet < count:
            return _("Nothing is new on {} of your {} domains.").format(
                number(quiet), number(count)
            )
        return plural(
            count, "Nothing is new on the domain you follow.", "Nothing is new on your {} domains."
        )

    def _day(self, when: datetime) -> str:
        return name_day(when.astimezone(self.zone).date(), self.now.astimezone(self.zone).date())


def _list(names: Sequence[str]) -> str:
    if len(names) <= MAX_NAMES:
        return "; ".join(names)
    return _("{}; and {} more").format("; ".join(names[:MAX_NAMES]), number(len(names) - MAX_NAMES))
